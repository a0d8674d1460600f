/** Triggers and known defects, on generated stores whose defects and their triggers the test knows. */

import { difference } from "es-toolkit";
import { expect, test } from "vitest";
import { parse } from "yaml";
import { draw } from "../../../checker/base/random.js";
import { suiteSchema } from "../../../src/config/suite.js";
import type { KnownDefect } from "../../../src/core/traits.js";
import {
  describeCount,
  type Failure,
  formatKnownList,
} from "../../../src/result/diagnosis/defects.js";
import { concludeSearch } from "../../../src/search/gate/conclusion.js";
import { listDetours } from "../../../src/search/gate/go-around.js";
import type { ClusterSummary } from "../../../src/search/record/cluster.js";
import type { SearchRecord } from "../../../src/search/record/records.js";
import type { TrialRecord } from "../../../src/search/record/trial.js";
import { groupFailures } from "../../../src/search/record/triggers.js";
import { longTest } from "../../support/long-tests.js";
import { rounds } from "../../support/rounds.js";
import { recordCluster, recordTrial } from "../pool/search-records.js";

/** The share of the walks that have each trait, unless they avoid it. */
const TRAITS = {
  restart: 0.45,
  "competing-clients": 0.3,
  pause: 0.4,
  delay: 0.4,
  "long-absence": 0.1,
};
const SIGNATURES = ["lost-writes", "wrong-answers"];

interface Bug {
  readonly signature: string;
  readonly trigger?: string;
  /** The share of the walks in which it shows, on a cluster that has had its trigger. */
  readonly rate: number;
}

function summarize(
  cluster: number,
  signatures: readonly string[],
  trials: readonly TrialRecord[],
): ClusterSummary {
  const findings = signatures.map((signature) => ({
    violation: { signature, title: signature },
    signatures: [signature],
    trials: [trials.length - 1],
    proofFaults: ["f1"],
    traits: trials.at(-1)!.traits,
    observations: [{ signature, kind: "stale read", traits: trials.at(-1)!.traits }],
    text: { steps: [], conclusion: `in cluster ${cluster}`, excerpt: [] },
  })) as unknown as readonly Failure[];
  const outline = {
    title: "",
    reason: "",
    expected: [],
    reached: null,
    scorecard: [],
    untested: [],
  };
  const run = {
    dir: `${cluster}`,
    command: `like ${cluster}`,
    proven: findings[0] ? "invalid" : "valid",
  };
  return { ...run, outline, findings, trials: trials.length } as unknown as ClusterSummary;
}

/** Runs clusters of up to six walks one after the other, and avoids traits as a gate does. */
function search(
  seed: number,
  bugs: readonly Bug[],
  {
    known = [] as readonly KnownDefect[],
    walks = 90,
    goesAround = true,
    shares: usual = TRAITS,
  } = {},
) {
  const records: SearchRecord[] = [];
  const shown: { readonly bug: Bug; readonly traits: readonly string[] }[] = [];
  for (let cluster = 0, number = 0; number < walks; cluster++) {
    const trials: TrialRecord[] = [];
    let hits: readonly Bug[] = [];
    const isFull = !goesAround || cluster % 6 === 5;
    const triggers = isFull ? [] : listDetours(records, known).avoids;
    while (hits.length === 0 && trials.length < 6) {
      const had = trials.at(-1)?.traits ?? [];
      const suspects = isFull ? [] : difference(listDetours(records, known).suspects, had);
      const avoids = [...triggers, ...suspects];
      const drawn = Object.entries(usual).filter(
        ([name, share]) => !avoids.includes(name) && draw(seed, number, name) < share,
      );
      const traits = [...new Set([...had, ...drawn.map(([name]) => name)])];
      hits = bugs.filter(
        ({ trigger, rate }, i) =>
          (!trigger || traits.includes(trigger)) && draw(seed, number, `bug ${i}`) < rate,
      );
      shown.push(...hits.map((bug) => ({ bug, traits })));
      trials.push(
        recordTrial(cluster, {
          number: number++,
          traits,
          avoids,
          suspects,
          isLast: hits.length > 0,
        }),
      );
      records.push(trials.at(-1)!);
    }
    const summary = summarize(
      cluster,
      [...new Set(hits.map(({ signature }) => signature))],
      trials,
    );
    records.push(recordCluster(cluster, summary.proven, { summary }));
  }
  const shares = [{ name: "usual", subject: "0", share: 1, effects: [] }];
  return {
    records,
    shown,
    conclude: () => concludeSearch({ shares, untested: [], known }, records, new Map()),
  };
}

/** Up to four defects. Half of them have a trigger, and are frequent with it. */
function drawStore(seed: number): readonly Bug[] {
  const pick = <T>(values: readonly T[], i: number, label: string): T =>
    values[Math.floor(draw(seed, i, label) * values.length)]!;
  return Array.from({ length: pick([1, 2, 3, 4], 0, "count") }, (_, i) => {
    const signature = pick(SIGNATURES, i, "signature");
    return draw(seed, i, "kind") < 0.5
      ? {
          signature,
          trigger: pick(Object.keys(TRAITS), i, "trigger"),
          rate: pick([0.4, 0.7, 1], i, "rate"),
        }
      : { signature, rate: pick([0.03, 0.1, 0.3], i, "rate") };
  });
}

const SEEDS = Array.from({ length: 1000 }, (_, i) => i);

longTest("a trigger is invented in at most one search of twenty", () => {
  const seeds = SEEDS.slice(0, Math.max(300, rounds(1000)));
  const invented = seeds.filter((seed) => {
    const bugs = drawStore(seed);
    return groupFailures(search(seed, bugs).records).some(
      ({ signature, trigger }) =>
        trigger &&
        !bugs.some((bug) => bug.signature === signature && bug.trigger === trigger.trait),
    );
  });
  expect(invented.length).toBeLessThanOrEqual(seeds.length / 20);
});

const FREQUENT: readonly Bug[] = [
  { signature: "wrong-answers", trigger: "restart", rate: 0.8 },
  { signature: "wrong-answers", trigger: "competing-clients", rate: 0.7 },
];
const RARE: Bug = { signature: "wrong-answers", rate: 0.05 };
const toKnown = (bugs: readonly Bug[]): readonly KnownDefect[] =>
  bugs.map(({ signature, trigger }) => ({ defect: signature, trigger }));

longTest(
  "two frequent defects with one signature get their triggers, and going around them shows a rare one more often",
  () => {
    const count = (goesAround: boolean) =>
      SEEDS.slice(0, 100).filter((seed) => {
        const groups = groupFailures(search(seed, [...FREQUENT, RARE], { goesAround }).records);
        return (
          groups
            .map(({ trigger }) => trigger?.trait ?? "none")
            .toSorted()
            .join() === "competing-clients,none,restart"
        );
      }).length;
    expect(count(true)).toBeGreaterThan(Math.max(90, count(false)));
  },
);

longTest("a trait that nearly every walk has is found to be a trigger by leaving it out", () => {
  const bugs = [{ signature: "wrong-answers", trigger: "competing-clients", rate: 0.5 }];
  const shares = { ...TRAITS, "competing-clients": 0.9 };
  const count = (goesAround: boolean) =>
    SEEDS.slice(0, 100).filter((seed) => {
      const [group] = groupFailures(search(seed, bugs, { goesAround, shares, walks: 40 }).records);
      return group?.trigger?.trait === "competing-clients";
    }).length;
  expect(count(true)).toBeGreaterThan(Math.max(80, 2 * count(false)));
});

test("a gate is red just if a failure has shown outside of the known defects and their triggers", () => {
  for (const seed of SEEDS.slice(0, rounds(1000))) {
    const bugs = drawStore(seed);
    const known = toKnown(bugs.filter((_, i) => draw(seed, i, "known") < 0.7));
    const { shown, conclude } = search(seed, bugs, { known, walks: 30 });
    const isNew = shown.some(
      ({ bug, traits }) =>
        !known.some(
          ({ defect, trigger }) =>
            defect === bug.signature && (!trigger || traits.includes(trigger)),
        ),
    );
    const { status, defects } = conclude();

    expect([seed, status, defects.length > 0]).toEqual([seed, isNew ? "invalid" : "valid", isNew]);
  }
});

test("the list that a failed gate prints makes the same records pass, and the pass says what it may hide", () => {
  const { records, conclude } = search(1, FREQUENT);
  const { defects } = conclude();
  expect(defects.map(describeCount)).toEqual([
    expect.stringMatching(
      /^wrong-answers, in \d+ of \d+ trials with a restart, and \d+ of \d+ without$/,
    ),
    expect.stringMatching(
      /^wrong-answers, in \d+ of \d+ trials with competing clients, and 0 of \d+ without, none with a restart$/,
    ),
  ]);

  const { known } = suiteSchema.parse(
    parse(formatKnownList([{ defect: "hang", note: "see: #12" }], defects)),
  );
  const shares = [{ name: "usual", subject: "0", share: 1, effects: [] }];
  const { status, outline } = concludeSearch({ shares, untested: [], known }, records, new Map());
  expect([status, outline.title]).toEqual(["valid", "no new defect, 2 known ones"]);
  expect(outline.known![0]).toMatchObject({ defect: "hang", note: "see: #12", count: 0 });
  expect(outline.untested[0]!.what).toContain("other wrong-answers (stale read) with a restart");
});

test("the story, the report and the line to reproduce a defect are those of one failure", () => {
  for (const { text, dir, command } of search(1, [...FREQUENT, RARE]).conclude().defects) {
    expect([text.conclusion, command]).toEqual([`in cluster ${dir}`, `like ${dir}`]);
  }
});

const CRASH = [{ defect: "crash-3fa2c1" }];
function concludeWithCrash(others: readonly SearchRecord[], more = {}) {
  const crashed = recordTrial(0, { share: "busy", end: "cut", isLast: true, traits: ["restart"] });
  const cluster = recordCluster(0, "invalid", {
    summary: summarize(0, ["crash-3fa2c1"], [crashed]),
    ...more,
  });
  const shares = ["usual", "busy"].map((name) => ({ name, subject: "0", share: 1, effects: [] }));
  return concludeSearch(
    { shares, untested: [], known: CRASH },
    [crashed, cluster, ...others],
    new Map(),
  );
}
const PASSED = [recordTrial(1), recordCluster(1, "valid", { summary: summarize(1, [], []) })];

test("what a known crash keeps a search from is listed as not tested", () => {
  const { status, outline } = concludeWithCrash(PASSED);

  expect(status).toBe("valid");
  expect(outline.untested).toContainEqual({
    what: ["what the mix busy is for"],
    why: "a known defect has ended its walks",
  });
});

test("a known defect gives no pass if it has ended every trial, or beside a wait without a verdict", () => {
  const waited = { end: { kind: "judged", sign: "wait-in-vain" } };

  for (const { status, outline } of [concludeWithCrash([]), concludeWithCrash(PASSED, waited)]) {
    expect([status, outline.nextStep]).toEqual(["unknown", "a-known-defect-was-in-the-way"]);
  }
});
