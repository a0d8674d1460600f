/** Audits a few runs, and shows that the audit notices false statements. */

import { beforeAll, describe, expect, test } from "vitest";
import type { StoryStep } from "../../src/result/diagnosis/story.js";
import { longTest } from "../support/long-tests.js";
import { rounds } from "../support/rounds.js";
import { auditOutput, auditRuns } from "./audit.js";
import { type Output, produceOutput } from "./output.js";
import { PLAIN, type Scenario, WALKS } from "./scenario.js";
import { observeRun, type Truth } from "./truth.js";

longTest("kvtest says nothing false about a few simulated runs and their twins", async () => {
  const tallies = await auditRuns({ runs: Math.max(2, rounds(6)), twins: 1, seed: 2 });

  expect(tallies.filter(({ wrong }) => wrong > 0)).toEqual([]);
  expect(tallies.length).toBeGreaterThanOrEqual(20);
});

longTest.each([
  ["a correct store", { mode: "raft" }, true],
  ["a store with two leaders", { failover: "naive", writeQuorum: 0 }, false],
])("kvtest says nothing false about the walks of %s", async (_, store, isCorrect) => {
  const options = { ...store, ...WALKS, expect: "linearizable", rate: 20, seed: 1 };
  const truth = await observeRun({ ...PLAIN, options, isCorrect });
  const output = produceOutput(truth);

  expect(output.status).toBe(isCorrect ? "valid" : "invalid");
  expect(auditOutput(truth, output).filter(({ isTrue }) => !isTrue)).toEqual([]);
});

describe("with two leaders in one trial, and no running node in the next", () => {
  let truth: Truth;
  let output: Output;
  beforeAll(async () => {
    truth = await observeRun({
      ...PLAIN,
      options: { failover: "naive", writeQuorum: 0, expect: "linearizable", rate: 80, seed: 1 },
      routing: "forward",
      schedules: ["at 300ms isolate n1 for 2s", "at 300ms kill all for 1s"],
    });
    output = produceOutput(truth);
  });

  const listFalseKinds = (changes: Partial<Output>): readonly string[] =>
    auditOutput(truth, { ...output, ...changes })
      .filter(({ isTrue }) => !isTrue)
      .map(({ kind }) => kind);

  test("the audit accepts the real output", () => {
    expect(listFalseKinds({})).toEqual([]);
  });

  test("the audit rejects a pass", () => {
    expect(listFalseKinds({ status: "valid" })).toContain("verdict: pass");
  });

  test.each([
    ["linearizable", { answer: "yes" }, "linearizable, yes"],
    ["stale reads", { answer: "none" }, "stale reads"],
    ["stale reads", { detail: "(99.0 %)" }, "share of stale reads"],
    ["lost writes", { answer: "none" }, "lost writes, none"],
    ["lost writes", { answer: "1,000" }, "lost writes, some"],
    ["converges", { answer: "yes" }, "converges, yes"],
  ])("the audit rejects %s with %j", (name, change, kind) => {
    const scorecard = output.scorecard.map((row) =>
      row.name === name ? { ...row, ...change } : row,
    );
    expect(listFalseKinds({ scorecard })).toContain(`scorecard: ${kind}`);
  });

  test("the audit rejects a table whose trials are swapped", () => {
    const rows = output.table!.rows.map((row, i) => ({ ...row, name: `trial ${2 - i}` }));
    expect(listFalseKinds({ table: { ...output.table!, rows } })).toEqual(
      expect.arrayContaining([
        "table: stale reads",
        "table: lost writes, none",
        "table: available, yes",
      ]),
    );
  });

  test("the audit rejects a shortened outage", () => {
    const write = { ...output.performance.write!, longestOutageMs: 500 };
    expect(listFalseKinds({ performance: { ...output.performance, write } })).toEqual([
      "availability: longest outage",
    ]);
  });

  test("the audit rejects an outage of another node", () => {
    const outages = output.outages.map((outage) => ({ ...outage, nodes: ["n2"] }));
    expect(listFalseKinds({ outages })).toContain("outage: nodes away");
  });

  test("the audit rejects a situation that did not happen", () => {
    const situations = output.situations.map((situation) => ({ ...situation, count: 1 }));
    expect(listFalseKinds({ situations })).toContain("situation: resumed-read");
  });

  const changeSteps = (change: (step: StoryStep) => Partial<StoryStep>): Partial<Output> => {
    const { story, ...violation } = output.violations[0]!;
    const steps = story!.steps.map((step) => ({ ...step, ...change(step) }));
    return { violations: [{ ...violation, story: { ...story!, steps } }] };
  };

  test("the audit rejects a diagnosis that names the wrong fault, or none", () => {
    const wrong = { kind: "fault", id: "f2", text: "n1 paused" } as const;
    expect(listFalseKinds(changeSteps(({ faults }) => ({ faults: [...faults, wrong] })))).toEqual(
      expect.arrayContaining(["story: time of a fault", "story: nodes of a fault"]),
    );

    const circumstances = "It was seen at 2.00 s, before any fault.";
    expect(listFalseKinds({ violations: [{ ...output.violations[0]!, circumstances }] })).toEqual([
      "diagnosis: before any fault",
    ]);
  });

  test("the audit rejects a story that drops a partition, or a part of its proof", () => {
    expect(listFalseKinds(changeSteps(() => ({ faults: ["No fault."] })))).toEqual(
      expect.arrayContaining(["story: every fault", "story: partition"]),
    );
    expect(listFalseKinds(changeSteps(() => ({ events: [] })))).toEqual(["story: whole proof"]);
  });
});

test.each<[string, Partial<Scenario>]>([
  [
    "two reads of one key are held at once",
    {
      options: {
        mode: "raft",
        bug: "raft-no-election-restriction",
        workload: "unique-register",
        seed: 392582207,
        rate: 80,
        replicationDelay: "0..60",
        expect: "linearizable",
        nemesis: "pause",
      },
      schedules: [],
      stall: { afterMs: 50, forMs: 2018 },
    },
  ],
  [
    "a slow leader answers only after the partition",
    {
      options: {
        mode: "raft",
        workload: "register",
        seed: 206274152,
        rate: 80,
        replicationDelay: "0..0",
        expect: "linearizable",
      },
      schedules: [
        "at 842ms disk n3 slow=write/50ms for 1227ms; at 496ms isolate n3 for 560ms",
        "at 739ms disk n3 slow=write/50ms for 984ms; at 258ms isolate n1 for 1379ms",
      ],
      stall: { afterMs: 0, forMs: 1930 },
    },
  ],
  [
    "the first write that is served is not the first that was sent",
    {
      options: {
        mode: "quorum",
        nodes: 5,
        replicas: 3,
        antiEntropy: 200,
        readQuorum: 1,
        writeQuorum: 3,
        workload: "unique-register",
        seed: 251082513,
        rate: 40,
        replicationDelay: "0..60",
        expect: "linearizable",
      },
      schedules: [
        "at 697ms wipe n1 for 1454ms; at 251ms isolate n2 for 907ms",
        "at 801ms wipe all for 1554ms; at 799ms isolate n1 for 668ms",
      ],
      stall: null,
    },
  ],
])("kvtest says nothing false about blocked keys if %s", async (_, scenario) => {
  const truth = await observeRun({ ...PLAIN, ...scenario });
  expect(auditOutput(truth, produceOutput(truth)).filter(({ isTrue }) => !isTrue)).toEqual([]);
});
