/** The audit objects to forged statements. `audit.test.ts` has further ones, about a broken store. */

import { beforeAll, describe, expect, test } from "vitest";
import { SITUATION_IDS } from "../../checker/run/situations.js";
import { PROBE_KEYS } from "../../src/run/prober.js";
import { auditOutput } from "./audit.js";
import { type Output, produceOutput } from "./output.js";
import { PLAIN, type Scenario } from "./scenario.js";
import { listReplicas } from "./service.js";
import { observeRun, type Truth } from "./truth.js";
import { compareVerdicts } from "./twins.js";

type Forgery = (output: Output, truth: Truth) => Partial<Output>;

function describeForgeries(
  title: string,
  scenario: Partial<Scenario>,
  forgeries: readonly (readonly [kind: string, forge: Forgery])[],
): void {
  describe(`when ${title}`, () => {
    let truth: Truth;
    let output: Output;
    beforeAll(async () => {
      truth = await observeRun({ ...PLAIN, ...scenario });
      output = produceOutput(truth);
    });
    const listFalse = (changes: Partial<Output>) =>
      auditOutput(truth, { ...output, ...changes }).filter(({ isTrue }) => !isTrue);

    test("the audit accepts the real output", () => {
      expect(listFalse({})).toEqual([]);
    });

    test.each(forgeries)("the audit rejects a forged %s", (kind, forge) => {
      expect(listFalse(forge(output, truth)).map((statement) => statement.kind)).toContain(kind);
    });
  });
}

const available =
  (text: string): Forgery =>
  ({ table }) => ({
    table: { ...table!, rows: table!.rows.map((row) => ({ ...row, available: text })) },
  });

const cell =
  (name: string, text: string): Forgery =>
  ({ table }) => ({
    table: {
      columns: [{ name, isRequired: true }],
      rows: table!.rows.map((row) => ({ ...row, cells: [{ text, status: "invalid" }] })),
    },
  });

const score =
  (name: string, changes: object): Forgery =>
  ({ scorecard }) => ({
    scorecard: scorecard.map((row) => (row.name === name ? { ...row, ...changes } : row)),
  });

const limitsHold =
  (holds: boolean): Forgery =>
  ({ limits }) => ({ limits: limits.map((limit) => ({ ...limit, holds })) });

const writes =
  (changes: object): Forgery =>
  ({ performance }) => ({
    availability: "",
    performance: { ...performance, write: { ...performance.write!, ...changes } },
  });

const takeover: Forgery = ({ outages }) => {
  const keys = { served: [{ key: "p", node: "n2", ms: 5, index: 1, refusedMs: 0 }], blocked: [] };
  return { outages: outages.map((outage) => ({ ...outage, keys })) };
};

/** Both nodes hold a copy of this key, so one does not take the place of the other. */
const takeoverByCopy: Forgery = ({ outages }, truth) => {
  const key = PROBE_KEYS.find((one) =>
    ["n1", "n2"].every((node) => listReplicas(truth, one).includes(node)),
  )!;
  const keys = { served: [{ key, node: "n2", ms: 5, index: 1, refusedMs: 0 }], blocked: [] };
  return { outages: outages.map((outage) => ({ ...outage, keys })) };
};

const situationsTwice: Forgery = ({ situations }) => ({
  situations: situations.map((situation) => ({ ...situation, count: 2 })),
});

// The audit reads no other fields of a violation.
const diagnosis =
  (pattern: string, circumstances = "", more = {}): Forgery =>
  () => ({
    violations: [
      {
        pattern,
        title: "A defect",
        circumstances,
        why: [],
        operations: [],
        time: 0,
        ...more,
      } as never,
    ],
  });

/** A story of one step, at the event with the index 100. */
const story = (faults: readonly unknown[], note = "", checker = ""): Forgery => {
  const events = [{ kind: "note", index: 100, node: "n2", text: note }];
  return diagnosis("", "", {
    checker,
    story: { steps: [{ time: 0, index: 100, faults, events }] },
  });
};

const HIDDEN_OUTAGE = [
  ["table: available, yes", available("yes")],
  ["table: available, after", available("after 300 ms")],
  ["availability: longest outage", writes({ longestOutageMs: 300 })],
  ["limit: met", limitsHold(true)],
] as const;

const LOAD = { rate: 40, seed: 1 };
const RING = { ...LOAD, mode: "quorum", nodes: 5, replicas: 3, antiEntropy: 200, readQuorum: 1 };

describeForgeries(
  "the only leader is dead for 5 s",
  { options: LOAD, schedules: ["at 300ms kill n1 for 5s"] },
  HIDDEN_OUTAGE,
);

describeForgeries(
  "some keys have no quorum",
  { options: { ...RING, writeQuorum: 3 }, schedules: ["at 300ms kill n1 for 4s"] },
  HIDDEN_OUTAGE,
);

describeForgeries(
  "every key keeps its quorum",
  { options: { ...RING, writeQuorum: 2 }, schedules: ["at 300ms kill n1 for 2s"] },
  [
    ["table: available, some keys stop", available("writes of some keys stop")],
    ["outage: takeover", takeoverByCopy],
    ["availability: longest outage", writes({ longestOutageMs: 10_000 })],
  ],
);

describeForgeries(
  "a correct store loses a follower",
  {
    options: { ...LOAD, expect: "linearizable" },
    isCorrect: true,
    schedules: ["at 300ms kill n3 for 1s"],
  },
  [
    ["limit: missed", limitsHold(false)],
    ["availability: some keys", writes({ isPartial: true })],
    ["figures: operations", writes({ ok: 0 })],
    ["availability: time of an outage", writes({ outages: [{ fromMs: 300, toMs: 1300 }] })],
    ["table: available, stop", available("reads and writes stop")],
    ["outage: probe keys", takeover],
    ["outage: takeover", takeover],
    ...SITUATION_IDS.map((id) => [`situation: ${id}`, situationsTwice] as const),
    ["verdict: correct store", () => ({ status: "invalid" })],
    ["scorecard: correct store", score("linearizable", { status: "invalid" })],
    ["scorecard: linearizable, no", score("linearizable", { answer: "no" })],
    ["scorecard: converges, no", score("converges", { answer: "no" })],
    ["scorecard: age of stale reads", score("stale reads", { detail: "up to 5 ms" })],
    ["scorecard: number of reads", score("stale reads", { total: 1 })],
    ["scorecard: writes read back", score("lost writes", { total: 1000 })],
    ["table: correct store", cell("linearizable", "no")],
    ["table: linearizable", cell("linearizable", "no")],
    ["table: lost writes, some", cell("lost writes", "3")],
    ["table: replicas agree, no", cell("replicas agree", "no")],
    ...["stale read", "lost write", "diverged replicas", "split brain"].map(
      (pattern) => [`diagnosis: ${pattern}`, diagnosis(pattern)] as const,
    ),
    ["diagnosis: no doubled word or mark", diagnosis("", "It was was seen.")],
    ["story: new leader", story([], "n2 is the new leader.")],
    ["story: takeover", story([], "n2 serves in place of n3.")],
    ["story: exists", diagnosis("", "", { checker: "linearizable" })],
    ["diagnosis: first stale read", diagnosis("stale read", "It was first seen at 500 ms.")],
  ],
);

const FIRST_FAULT = { kind: "fault", id: "f1", text: "n1 cut off" };

const turnScores: Forgery = ({ scorecard }) => ({
  scorecard: scorecard.map((row) => ({
    ...row,
    answer: "yes",
    status: row.status === "valid" ? "invalid" : "valid",
  })),
});

describeForgeries(
  "two leaders diverge in the first of two trials",
  {
    options: { failover: "naive", writeQuorum: 0, expect: "linearizable", rate: 80, seed: 1 },
    routing: "forward",
    schedules: ["at 300ms isolate n1 for 2s", "at 300ms kill all for 1s"],
  },
  [
    ["table: replicas agree, yes", cell("replicas agree", "yes")],
    ["story: trial", story(['No fault (trial "trial 2").'])],
    [
      "diagnosis: stale nodes",
      diagnosis("stale read", "It was seen at 2 s. Only n9 returned old values."),
    ],
    ["story: fault of a recovery", story([FIRST_FAULT], "", "recovered")],
    ["twin: renamed, scorecard", turnScores],
  ],
);

describeForgeries(
  "a bank loses money",
  {
    options: { workload: "bank", isolation: "read-committed", rate: 400, seed: 1 },
    schedules: ["at 300ms pause n1 for 300ms"],
  },
  [["scorecard: broken workload", turnScores]],
);

test("the audit rejects a twin of any kind that passes where the first one fails", () => {
  const judged = (status: Output["status"]) => ({ status, because: "" }) as Output;
  expect(compareVerdicts("stall", judged("invalid"), judged("valid")).isTrue).toBe(false);
  expect(compareVerdicts("stall", judged("invalid"), judged("unknown")).isTrue).toBe(true);
});
