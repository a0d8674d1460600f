/** Which smaller series are proposed, and what a rerun of them does. */

import { range } from "es-toolkit";
import * as fc from "fast-check";
import { expect, test } from "vitest";
import type { Operation } from "../../../checker/history/operation.js";
import { wait } from "../../../src/core/plan/cast.js";
import { addSlowWalks } from "../../../src/core/plan/repeat-walk.js";
import { formatStep } from "../../../src/core/plan/walk-text.js";
import { listFaults, type Trial } from "../../../src/core/trial.js";
import { inspectRun } from "../../../src/library/run.js";
import { readTrials } from "../../../src/result/directory/run-directory.js";
import { runResolvedTest } from "../../../src/run/placement/run-test.js";
import type { Parts } from "../../../src/search/rerun/reruns.js";
import {
  keepParts,
  listParts,
  proposeLikely,
  proposeSmaller,
  type Series,
} from "../../../src/search/rerun/shrink.js";
import { freshDir } from "../../cli/kvtest.js";
import { planReference } from "../../config/plan-test.js";
import { longTest } from "../../support/long-tests.js";
import { rounds } from "../../support/rounds.js";
import { DefectFolder, LOST, shapeWalk } from "./play-reruns.js";

const OPTIONS = { simulate: true, mode: "raft", nodes: 3 };
const PLANNED = planReference(OPTIONS);

const STEPS = [
  "n3 paused, until read at n1 n2",
  "n2 cannot send, until write at n1 n3, 6 reads",
  "n1 cut off, restart n2, slow links, 8 writes to it, until write at n2 n3, 6 reads",
  "n3 cannot receive, until read at n1 n2",
  "n2 killed, 3 writes to it, until read at n1 n3",
  "n1 paused, until write at n2 n3",
];

const planWalk = (steps: readonly string[]): Series =>
  planReference({ ...OPTIONS, faults: ["walk with waits of 1000ms", ...steps].join(";") }).written!;
const listSteps = (series: Series) => series[0]!.walk!.steps.map(formatStep);

/** The smallest series that the reruns find, if each rerun that `hasDefect` shows it. */
function shrink(series: Series, hasDefect: (kept: Series) => boolean): Series {
  const shape = shapeWalk(listParts(series).length, {
    likely: proposeLikely(series, []),
    proposeSmaller: (parts) => proposeSmaller(series, parts),
  });
  const keep = (parts: Parts): Series => keepParts(series, parts, PLANNED);
  const { smallest } = new DefectFolder(shape).like(({ parts }) =>
    hasDefect(keep(parts)) ? { signatures: [LOST] } : {},
  );
  return keep(smallest!);
}

test("a walk keeps only the steps that it needs", () => {
  const hasDefect = (kept: Series): boolean => /n1 cut off.*n2 killed/.test(listSteps(kept).join());

  expect(listSteps(shrink(planWalk(STEPS), hasDefect))).toEqual([STEPS[2], STEPS[4]]);
});

test("a walk whose defect needs no fault is shrunk to none", () => {
  const series = shrink(planWalk(STEPS), () => true);

  expect([listSteps(series).length, listFaults(series)]).toEqual([1, []]);
});

test("earlier trials are repeated only if the defect needs them", () => {
  const trials = "abcdefg"
    .split("")
    .map((name): Trial => ({ name, purpose: "named", actions: [wait(9)] }));
  const join = (series: Series): string => series.map(({ name }) => name).join("");

  const shorten = (needed: RegExp): string =>
    join(shrink(trials, (kept) => needed.test(join(kept))));

  expect([/g/, /d.*g/, /b/].map(shorten)).toEqual(["g", "dg", "b"]);
});

test("a schedule is shrunk to the faults that matter, which may be none", () => {
  const nodes = fc.array(fc.constantFrom("n1", "n2", "n3"), { minLength: 1, maxLength: 20 });
  const check = (killed: string[], places: number[]): void => {
    const faults = killed.map((node, i) => `at ${i + 1}s kill ${node} for 100ms`).join("; ");
    const trials = planReference({ ...OPTIONS, timeLimit: 30, faults }).written!;
    const listIds = (series: Series) => listFaults(series).map(({ id }) => id);
    const needed = listIds(trials).filter((_, i) => places.includes(i));

    const smallest = shrink(trials, (kept) => needed.every((id) => listIds(kept).includes(id)));
    expect(listIds(smallest)).toEqual(needed);
  };
  fc.assert(fc.property(nodes, fc.array(fc.nat(19), { maxLength: 3 }), check), {
    numRuns: rounds(100),
    examples: [[["n1", "n2"], []]],
  });
});

test("the steps that end at the counterexample are tried first, and the whole walk last", () => {
  const walk = planWalk(STEPS);
  const { id } = listFaults(walk).find(({ fault }) => fault.f === "kill" && fault.who[0] === "n2")!;
  const proposals = proposeLikely(walk, [id]);

  expect(proposals.slice(0, 3)).toEqual([[2], [1, 2], [0, 1, 2]]);
  expect(proposals.at(-1)).toEqual(range(STEPS.length));
});

test("a slow copy of a walk waits for the takeover, and then for its answers, before its faults end", () => {
  const trials = planWalk(["n1 cut off, until write at n2 n3", "n2 paused, until write at n1 n3"]);
  const [plain, slow] = addSlowWalks(trials, PLANNED);
  const listKinds = ({ actions }: Trial) =>
    actions.map(({ kind }) => kind).filter((kind) => /await|inject|revert/.test(kind));

  expect(plain).toBe(trials[0]);
  expect(listKinds(slow!).join(" ")).toBe(
    "inject await-recovery await-answers inject revert await-recovery revert await-answers",
  );
  expect(slow!.walk!.isSlow).toBe(true);
});

test("a slow copy does not wait for a minority to take over, since a correct one never does", () => {
  const [, slow] = addSlowWalks(planWalk(["n1 n3 killed, until a moment at n2"]), PLANNED);
  const waits = slow!.actions.map(({ kind }) => kind).filter((kind) => kind.startsWith("await"));
  expect(waits).toEqual(["await-answers"]);
});

/** Runs a walk. Resolves with the trial as it was recorded, and its writes, with keys numbered as they appear. */
async function runWalk(written: Series, seed: number) {
  const resolved = {
    ...planReference({ ...OPTIONS, set: { "workload.deleteRate": "0.1" } }, seed),
    written,
  };
  const { dir } = await runResolvedTest(resolved, { out: freshDir() });
  const { history } = await inspectRun(dir);
  const read = readTrials(dir, resolved.test);

  const end = history.run!.find(({ f }) => f === "reverted")!.index;
  const writes = history.operations.filter((op) => op.f !== "read" && op.invoked < end);
  const keys = [...new Set(writes.map(({ key }) => key))];
  const describe = ({ f, key, value }: Operation): string =>
    `${value === null ? "delete" : f} ${keys.indexOf(key)}`;
  return { recorded: read.ok ? read.value : [], writes: writes.map(describe) };
}

longTest(
  "a rerun sends the requests that the walk has sent, although its seed would draw others",
  async () => {
    const walk = planWalk(range(30).map(() => "n1 up, until write at n2 n3"));
    const first = await runWalk(walk, 1);
    expect(first.writes.join()).toMatch(/cas.*cas/);

    const rerun = keepParts(first.recorded, range(30), PLANNED, 1);
    expect((await runWalk(rerun, 2)).writes).toEqual(first.writes);
    expect((await runWalk(walk, 2)).writes).not.toEqual(first.writes);

    // A step that is left on its own still has its compare-and-set, on the key that there is.
    const step = first.writes.findLastIndex((write) => write.startsWith("cas")) - 2;
    const alone = await runWalk(keepParts(first.recorded, [step], PLANNED), 2);
    expect(alone.writes.at(-1)).toBe("cas 0");
  },
);
