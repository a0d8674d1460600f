/** How a defect is measured, and when it counts as fixed. */

import { countBy } from "es-toolkit";
import * as fc from "fast-check";
import { expect, test } from "vitest";
import {
  computeLuck,
  countPassesAgainstHalfFix,
  countPassesAgainstLuck,
} from "../../../src/search/record/fisher.js";
import { describeMeasured } from "../../../src/search/rerun/confirm.js";
import {
  type DefectShape,
  listChangedVariables,
  type Version,
} from "../../../src/search/rerun/reruns.js";
import { listNeeds } from "../../../src/search/rerun/target.js";
import { rounds } from "../../support/rounds.js";
import { createVersion } from "./made-up-reruns.js";
import {
  CORRECT,
  DefectFolder,
  type Ending,
  LOST,
  loseWrites,
  type Store,
  shapeWalk,
} from "./play-reruns.js";

const NEW = { code: "new" };
const CRASH = { signatures: ["crash-01"], isEarly: true };
const STALE = { signatures: ["wrong-answers"] };

/** Its reruns end as these letters say, again and again. */
function spell(letters: string): Store {
  const endings: Record<string, Ending> = {
    p: {},
    l: { signatures: [LOST] },
    s: STALE,
    c: CRASH,
    u: { isUnknown: true },
    m: { hasNoFailover: true },
  };
  let count = 0;
  return () => endings[letters[count++ % letters.length]!]!;
}

/** A folder with a complete baseline. By default, every other rerun has lost a write. */
function measure(store = spell("lp"), shape?: DefectShape): DefectFolder {
  const folder = new DefectFolder(shape);
  expect(folder.like(store).baseline).toMatchObject({ isComplete: true });
  return folder;
}

test("the chance of luck is that of all the ways to spread the hits over the reruns", () => {
  const frequency = fc
    .tuple(fc.nat(5), fc.nat(5))
    .map(([hits, passes]) => ({ hits, reruns: hits + passes }));
  const countBits = (bits: number): number => bits.toString(2).replaceAll("0", "").length;

  const property = fc.property(frequency, frequency, (earlier, later) => {
    fc.pre(earlier.reruns + later.reruns <= 12);
    const ways = [...Array(2 ** (earlier.reruns + later.reruns)).keys()].filter(
      (bits) => countBits(bits) === earlier.hits + later.hits,
    );
    const lucky = ways.filter((bits) => countBits(bits % 2 ** later.reruns) <= later.hits);
    expect(computeLuck(earlier, later)).toBeCloseTo(lucky.length / ways.length, 9);
  });
  fc.assert(property, { numRuns: rounds(400) });
});

test("the rarer a defect was, the more passes it takes, and about twice as many to rule out half a fix", () => {
  // C(10, 5) / C(22, 5) is 0.0096, C(30, 5) / C(73, 5) is 0.0095, and 1 / 100 is exactly the risk.
  const baselines = [
    { hits: 5, reruns: 10 },
    { hits: 5, reruns: 30 },
    { hits: 1, reruns: 1 },
  ];
  expect(baselines.map((one) => countPassesAgainstLuck(one))).toEqual([12, 43, 99]);
  expect(baselines.map((one) => countPassesAgainstHalfFix(one))).toEqual([26, 87, 199]);
});

test("a baseline is complete after six hits, and a fix takes the passes that it announces", () => {
  const shape = shapeWalk(1);
  const folder = measure(spell("lp"), shape);
  const { baseline, reruns, status } = folder.like(CORRECT, NEW);

  expect(baseline).toMatchObject({ hits: 6, reruns: 12 });
  expect(status).toBe("valid");
  expect(reruns).toHaveLength(describeMeasured(shape, folder.log, baseline!).passes);
});

test("a walk is shrunk to the steps that matter, although two of three reruns pass", () => {
  const counts = new Map<string, number>();
  const store: Store = ({ parts }) => {
    counts.set(parts.join(), (counts.get(parts.join()) ?? 0) + 1);
    const shows = parts.includes(2) && parts.includes(4) && counts.get(parts.join())! % 3 === 0;
    return shows ? { signatures: [LOST] } : {};
  };
  const { smallest, baseline } = new DefectFolder(shapeWalk(6)).like(store);

  expect([smallest, baseline!.parts]).toEqual([
    [2, 4],
    [2, 4],
  ]);
});

test("a short walk that has failed only once tells the story, and a longer one is counted", () => {
  let count = 0;
  const store: Store = ({ parts }) =>
    count++ === 0 || parts.length === 3 ? { signatures: [LOST] } : {};
  const { smallest, baseline } = new DefectFolder(shapeWalk(3)).like(store);

  expect(smallest).toEqual([2]);
  expect(baseline).toMatchObject({ parts: [0, 1, 2], hits: 6, reruns: 6 });
});

test("a short walk that has failed twice is counted without a comparison", () => {
  const store: Store = () => ({ signatures: [LOST] });
  const folder = new DefectFolder(shapeWalk(3, { likely: [[2]] }));
  const { baseline, reruns } = folder.like(store, { forMs: 1 });
  expect([baseline, reruns.map(({ kind }) => kind)]).toEqual([null, ["shrink"]]);

  const hit = { ...reruns[0]!, result: "failed", signatures: [LOST] } as const;
  folder.log = { ...folder.log, reruns: [hit, { ...hit, id: "again" }] };
  expect(folder.like(store).reruns.map(({ kind }) => kind)).not.toContain("compare");
});

const HANG = shapeWalk(3, { signature: "hang", foundWith: ["hang"] });
const LIMIT_MS = 60_000;

test("a hang is shrunk and measured while its limit runs, and not in one limit after the other", () => {
  const store: Store = ({ parts }) =>
    parts.includes(1) ? { signatures: ["hang"], isEarly: true, parkedMs: LIMIT_MS } : {};
  const command = { clusters: 2, forMs: 1.5 * LIMIT_MS };
  const { baseline, reruns } = new DefectFolder(HANG).like(store, command);

  expect(baseline).toMatchObject({ parts: [1], isComplete: true });
  expect(reruns.filter(({ kind }) => kind === "count").length).toBeLessThanOrEqual(7);
});

test("a short walk that is only slow to recover is no story, and does not stay the test walk", () => {
  const store: Store = ({ parts }) =>
    parts.length === 3
      ? { signatures: ["hang"], isEarly: true, parkedMs: 8000 }
      : { parkedMs: 4000 };
  const { baseline, smallest } = new DefectFolder(HANG).like(store, { forMs: 2 * LIMIT_MS });

  expect(smallest).toEqual([0, 1, 2]);
  expect(baseline).toMatchObject({ parts: [0, 1, 2], isComplete: true });
});

test("another signature neither shrinks the walk nor counts as a hit", () => {
  const store: Store = ({ parts }) => (parts.length === 3 ? { signatures: [LOST] } : STALE);

  expect(new DefectFolder(shapeWalk(3)).like(store).smallest).toEqual([0, 1, 2]);
  expect(new DefectFolder().like(spell("lsc")).baseline).toMatchObject({ hits: 6, reruns: 12 });
});

test.each<[string, Store, string]>([
  ["the defect shows once more", spell("pppppppppl"), "shown"],
  ["the store crashes at once", spell("c"), "uncounted"],
  ["it crashes where it used to lose a write", spell("cp"), "uncounted"],
  ["it has no verdict where it used to lose a write", spell("up"), "uncounted"],
  ["no rerun has the failover that each hit had", spell("m"), "unreached"],
  ["hardly any has it", spell(`${"m".repeat(19)}p`), "unreached"],
])("no fix is confirmed if %s", (_, store, kind) => {
  const { isConfirmed, confirmation, isFinished } = measure().like(store, NEW);

  expect([isConfirmed, confirmation!.obstacle?.kind, isFinished]).toEqual([false, kind, true]);
});

test("no fix is confirmed without a baseline", () => {
  const played = new DefectFolder().like(CORRECT, { forMs: 60_000 });

  expect(played).toMatchObject({ status: "unknown", baseline: null, isFinished: false });
});

test("one rerun without a verdict only makes a confirmation longer", () => {
  const usual = measure().like(CORRECT, NEW).reruns.length;
  const { status, reruns } = measure().like(spell(`u${"p".repeat(99)}`), NEW);

  expect(status).toBe("valid");
  expect(reruns.length).toBeGreaterThan(usual + 1);
});

test("a fix is confirmed although another defect remains, and the verdict is still invalid", () => {
  expect(measure().like(spell("sp"), NEW)).toMatchObject({ status: "invalid", isConfirmed: true });

  // The reruns that a known crash cuts short are made up for.
  const usual = measure(spell("lpc")).like(CORRECT, NEW).reruns.length;
  const { isConfirmed, reruns } = measure(spell("lpc")).like(spell("ppc"), NEW);
  expect([isConfirmed, reruns.filter(({ end }) => end === "whole").length]).toEqual([true, usual]);
  expect(measure(spell("lpc")).like(spell("c"), NEW).isConfirmed).toBe(false);
});

test("an attempt that makes things worse does not lower the bar", () => {
  const folder = measure(spell("lppppp"));
  const usual = measure(spell("lppppp")).like(CORRECT, NEW).reruns.length;

  expect(folder.like(spell("l"), { code: "typo" })).toMatchObject({ baseline: { reruns: 36 } });
  expect(folder.like(spell("l"), { setup: "STALE=1" })).toMatchObject({ baseline: { reruns: 36 } });
  expect(folder.like(CORRECT, NEW).reruns).toHaveLength(usual);
});

test("other code adds nothing to an incomplete baseline either, but the same code does", () => {
  const folder = new DefectFolder();
  const { baseline } = folder.like(spell("lpp"), { forMs: 8000 });
  expect(baseline).toMatchObject({ isComplete: false });

  expect(folder.like(spell("l"), { code: "typo" }).baseline).toEqual(baseline);
  expect(folder.like(spell("lpp")).baseline).toMatchObject({ version: baseline!.version, hits: 6 });
});

test("the same code on another machine gets a baseline of its own, unless it passes", () => {
  const begin = (): DefectFolder => {
    const folder = new DefectFolder();
    folder.like(spell("lpp"), { forMs: 12_000 });
    return folder;
  };
  const setup = "laptop";

  expect(begin().like(spell("l"), { setup }).baseline).toMatchObject({ hits: 6, reruns: 6 });
  expect(begin().like(CORRECT, { setup }).status).toBe("valid");
});

test("a version that has shown the defect is not confirmed by trying again", () => {
  const folder = measure();
  expect(folder.like(spell("l"), NEW).status).toBe("invalid");

  const again = folder.like(CORRECT, NEW);
  expect([again.status, again.confirmation!.obstacle]).toEqual(["unknown", { kind: "unchanged" }]);
  expect(folder.like(CORRECT, { code: "newer" }).status).toBe("valid");
});

test("a confirmation that runs out of time goes on, unless the store has changed meanwhile", () => {
  const usual = measure().like(CORRECT, NEW).reruns.length;
  const countPassesAfterStop = (code: string): number => {
    const folder = measure();
    const first = folder.like(CORRECT, { ...NEW, forMs: 10_000 });
    expect([first.status, first.isFinished]).toEqual(["unknown", false]);

    const all = [...first.reruns, ...folder.like(CORRECT, { code }).reruns];
    return all.filter(({ result }) => result === "passed").length;
  };

  expect(countPassesAfterStop("new")).toBe(usual);
  expect(countPassesAfterStop("newer")).toBeGreaterThan(usual);
});

test("reruns that are stopped count as passes in a baseline, and as nothing in a confirmation", () => {
  const { baseline, reruns } = new DefectFolder().like(spell("l"), { forMs: 2200, clusters: 3 });
  const { failed, stopped } = countBy(
    reruns.filter(({ kind }) => kind === "count"),
    ({ result }) => result,
  );

  expect(stopped).toBeGreaterThan(0);
  expect(baseline).toMatchObject({ hits: failed, reruns: failed + stopped });
});

test("a rerun that still waits for the store when the time is over is a doubt", () => {
  const hangsOnce = (): Store => {
    let count = 0;
    return () => ({ isParked: count++ === 0 });
  };
  const { reruns, isConfirmed } = measure().like(hangsOnce(), { ...NEW, clusters: 2 });

  expect(reruns.filter(({ result }) => result === "unknown")).toHaveLength(1);
  expect(isConfirmed).toBe(false);
});

const FULL = shapeWalk(3, { hasSlowCopy: () => true, hasPowerWalk: true });

test.each(["slow", "found", "power"])(
  "a change that fails only in the %s walk is no fix",
  (only) => {
    const store: Store = ({ kind }) => (kind === only ? { signatures: [LOST] } : {});

    expect(measure(spell("lp"), FULL).like(store, NEW)).toMatchObject({ status: "invalid" });
  },
);

test("a confirmation has the walk as it was found, and the gate's power failure, in each turn", () => {
  const { reruns, status, baseline } = measure(spell("lp"), FULL).like(CORRECT, NEW);
  const listTurns = (wanted: string) =>
    reruns.flatMap(({ kind, turn }) => (kind === wanted ? turn : []));

  expect([status, listTurns("found"), listTurns("power")]).toEqual(["valid", [0, 1, 2], [0, 1, 2]]);
  expect(listTurns("slow")).toHaveLength(countPassesAgainstLuck(baseline!));
  expect(new Set(listTurns("count")).size).toBe(3);
});

test("a slow copy in which nobody takes over confirms nothing", () => {
  const store: Store = ({ kind }) => (kind === "slow" ? { hasStalled: true } : {});
  const { confirmation } = measure(spell("lp"), FULL).like(store, NEW);

  expect(confirmation!.obstacle).toMatchObject({
    example: { because: expect.stringContaining("no node took over") },
  });
});

test("a defect that shows only in new clusters is looked for only in those", () => {
  const folder = measure(({ age }) => (age === 0 ? { signatures: [LOST] } : {}));

  expect(folder.like(CORRECT, NEW).reruns.filter(({ age }) => age > 0)).toEqual([]);
  expect(
    measure()
      .like(CORRECT, NEW)
      .reruns.filter(({ age }) => age > 0),
  ).not.toEqual([]);
});

test("a defect that only the final check finds gets a cluster for each rerun", () => {
  const store: Store = ({ parts }) =>
    parts.includes(0) ? { signatures: [LOST], isLate: true } : {};
  const { baseline } = new DefectFolder(shapeWalk(3)).like(store);

  expect(baseline).toMatchObject({ parts: [0], hits: 6, reruns: 6, rerunsPerCluster: 1 });
});

test("reruns that have no verdict are given up", () => {
  const { reruns, isFinished } = new DefectFolder().like(spell("u"));

  expect([reruns.length, isFinished]).toEqual([10, true]);
});

test("a confirmation is expected to take the time of its reruns, divided among the clusters", () => {
  const shape = shapeWalk(1);
  const folder = measure(spell("lp"), shape);
  const { baseline } = folder.like(spell("l"), NEW);
  const reruns = folder.log.reruns.map((one) => ({ ...one, clusters: 4, overheadMs: 2000 }));
  const { passes, confirmMs } = describeMeasured(shape, { ...folder.log, reruns }, baseline!);

  // A rerun takes 1 s, and every other one also 2 s for its cluster. The first and the last run alone.
  expect(baseline!.rerunsPerCluster).toBe(2);
  expect(confirmMs).toBe((passes * 2000) / 4 + 3000);
});

test("a measurement is the same whether or not it is stopped in between", () => {
  const property = fc.property(fc.integer({ min: 1000, max: 30_000 }), (forMs) => {
    const folder = new DefectFolder(shapeWalk(3));
    const store: Store = ({ parts }) => (parts.includes(1) ? { signatures: [LOST] } : {});
    let played = folder.like(store, { forMs });
    while (!played.isFinished) played = folder.like(store, { forMs: forMs + 1000 });

    expect(played.baseline).toMatchObject({ parts: [1], hits: 6 });
    expect(folder.log.versions).toHaveLength(1);
  });
  fc.assert(property, { numRuns: rounds(100), examples: [[1000], [4000]] });
});

test("a rare defect is measured, and its fix is confirmed, on many clusters at once", () => {
  const folder = new DefectFolder(shapeWalk(4));
  folder.like(loseWrites(0.1), { clusters: 6 });

  expect(folder.like(CORRECT, { ...NEW, clusters: 6 }).status).toBe("valid");
});

test("a fix may refuse the requests during a takeover, and prevent the conflicts that are the defect", () => {
  const failed = [{ seen: ["early-read", "open-write", "conflict", "isolated-write"] }];

  expect(listNeeds(failed, failed[0]!.seen, { expectedChecks: ["linearizable"] })).toEqual([
    "isolated-write",
  ]);
  expect(listNeeds(failed, failed[0]!.seen, { expectedChecks: ["converges"] })).toEqual([
    "conflict",
    "isolated-write",
  ]);
});

test("only effects, and situations that the first run had too, are needed", () => {
  const failed = [{ seen: ["kill", "all-down", "far-behind"] }];

  expect(listNeeds(failed, ["all-down"], { expectedChecks: [] })).toEqual(["kill", "all-down"]);
});

test("a split brain needs a takeover if the first run had one, even if no failed rerun saw it", () => {
  const list = (first: string[]) =>
    listNeeds([{ seen: [] }, { seen: ["conflict"] }], first, { expectedChecks: ["linearizable"] });

  expect([list(["failover"]), list([])]).toEqual([["failover"], []]);
});

test("the variables that keep the reruns of the same code from going on are named", () => {
  const earlier = { ...createVersion("a", "old", "1"), variables: { HOME: "0a", PANE: "1b" } };
  const variables = { HOME: "0a", PANE: "2c", DEBUG: "3d" };
  const list = (now: Version) =>
    listChangedVariables({ versions: [earlier, now], reruns: [] }, now);

  expect(list({ ...createVersion("b", "old", "2"), variables })).toEqual(["PANE", "DEBUG"]);
  expect(list({ ...earlier, id: "b", setup: "another host" })).toEqual([]);
  expect(list({ ...createVersion("b", "fixed", "2"), variables })).toBeNull();
  expect(list({ ...earlier, id: "b" })).toBeNull();
});

const LIKE = { countsFirst: true };
const losesInLastStep: Store = ({ parts }) => (parts.includes(9) ? { signatures: [LOST] } : {});

test("the first few reruns leave a baseline, with which a fix is confirmed", () => {
  const folder = new DefectFolder(shapeWalk(10));
  const { baseline } = folder.like(losesInLastStep, { ...LIKE, forMs: 3200 });

  expect(baseline).toMatchObject({ isAsFound: true, parts: { length: 10 } });
  expect(folder.like(CORRECT, { ...LIKE, ...NEW }).isConfirmed).toBe(true);
});

test("after three hits as it was found, the story is shortened and gets the baseline", () => {
  const { reruns, baseline } = new DefectFolder(shapeWalk(10)).like(losesInLastStep, LIKE);

  expect(reruns.slice(0, 4).map(({ kind }) => kind)).toEqual(["found", "found", "found", "shrink"]);
  expect(baseline).toMatchObject({ isAsFound: false, isComplete: true, parts: [9] });
});

test.each([
  ["has a fix", CORRECT],
  ["still has the defect", losesInLastStep],
])("nothing is shortened on changed code that %s", (_, store) => {
  const folder = new DefectFolder(shapeWalk(10));
  expect(folder.like(losesInLastStep, { forMs: 1500 }).baseline).toBeNull();
  const { reruns, isConfirmed } = folder.like(store, { ...LIKE, ...NEW, forMs: 60_000 });

  expect([...new Set(reruns.map(({ parts }) => parts.length))]).toEqual([10]);
  expect(isConfirmed).toBe(false);
});
