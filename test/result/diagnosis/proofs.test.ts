/** The slow checkers get only the operations that a finding shows, and must reject them too. */

import { expect, test } from "vitest";
import { checkHistory } from "../../../checker/check-history.js";
import type { Json, OpEvent } from "../../../checker/history/event.js";
import type { History, Operation } from "../../../checker/history/operation.js";
import { pairEvents } from "../../../checker/history/pair.js";
import { judgeHistory, type RunVerdict } from "../../../checker/judge.js";
import { createModel } from "../../../checker/model/models.js";
import { explainFindings } from "../../../src/result/diagnosis/diagnosis-text.js";
import { diagnose, proofOf } from "../../../src/result/diagnosis/violations.js";
import { describeExample } from "../../../src/result/report/sections.js";
import { BRUTE } from "../../checker/consistency/brute.js";
import { bruteSequential, programs, randomPrograms } from "../../checker/consistency/programs.js";
import { events as formatEvents, inTurn } from "../../checker/history/in-turn.js";
import {
  bruteForceOf,
  randomObjectEvents,
  SIMULATED,
} from "../../checker/linearizability/objects.js";
import { bruteForce, randomEvents } from "../../checker/linearizability/random.js";
import { call, note, toHistory } from "../../checker/run/complete-run.js";
import { between, type Draw, drawn, forAll, oneOf } from "../../support/drawn.js";
import { longTest } from "../../support/long-tests.js";
import { rounds } from "../../support/rounds.js";

interface Judged {
  readonly history: History;
  readonly verdict: RunVerdict;
}

/** Lists each finding as it is printed, with the operations of its picture. */
const listProofs = ({ history, verdict }: Judged) =>
  diagnose({ history, verdict }).violations.map((found) => ({
    text: explainFindings([found], 100).join("\n"),
    operations: proofOf(found).operations.map(({ invoked, isReadBack, f, key, value }) => {
      const op = [...history.operations, ...(history.dumps ?? [])].find(
        (one) => one.invoked === invoked,
      )!;
      return isReadBack ? { ...op, f, key, result: value } : op;
    }),
  }));

function expectProofs<Case extends Judged>(
  count: number,
  judge: (draw: Draw, length: number) => Case,
  isAllowed: (operations: readonly Operation[], judged: Case) => boolean,
): void {
  let proofs = 0;
  forAll(
    drawn((draw, shorten) => judge(draw, shorten(12))),
    count,
    (judged) => {
      for (const { text, operations } of listProofs(judged)) {
        expect(isAllowed(operations, judged), text).toBe(false);
        proofs++;
      }
    },
  );
  expect(proofs).toBeGreaterThan(count / 20);
}

const judge = (history: History, options: Parameters<typeof judgeHistory>[1]): Judged => ({
  history,
  verdict: judgeHistory(history, { ...options, allowUntested: true, statistics: false }),
});

/** Adds a dump that has this value. */
function addDump(events: readonly OpEvent[], value: Json): History {
  const dump = { process: 99, f: "dump", key: null };
  const all = [
    ...events.map((event) => ({ ...event, key: "x" })),
    { ...dump, type: "invoke", value: null } as const,
    { ...dump, type: "ok", value: { x: [value] } } as const,
  ];
  return pairEvents(all.map((event, index) => ({ ...event, node: "n1", index, time: index })));
}

test.each([[["linearizable"]], [["fresh"]], [["durable"]], [["linearizable", "durable"]]] as const)(
  "no register allows what is shown against %s",
  (checks) => {
    const judgeRegister = (draw: Draw, operations: number): Judged => {
      const values = oneOf(draw, [3, "distinct"]);
      const shape = { processes: 3, cas: draw() < 0.3, info: 0.1, fail: 0, wrong: 0.4 };
      const events = randomEvents(draw, { ...shape, values, operations });
      return judge(addDump(events, between(draw, 0, 2) || null), {
        expectedChecks: checks,
      });
    };
    expectProofs(rounds(400), judgeRegister, bruteForce);
  },
);

test.each(Object.keys(SIMULATED) as (keyof typeof SIMULATED)[])(
  "no %s allows what is shown against it",
  (model) => {
    const judgeObject = (draw: Draw, operations: number): Judged => {
      const shape = { processes: 3, operations, values: 3, info: 0.1, wrong: 0.6 };
      return judge(pairEvents(randomObjectEvents(draw, model, shape)), {
        model,
        expectedChecks: ["linearizable"],
      });
    };
    expectProofs(20 + rounds(150), judgeObject, (shown) => bruteForceOf(createModel(model), shown));
  },
);

test("a queue that loses many elements is shown with the dequeue that found it empty", () => {
  const enqueues = Array.from({ length: 12 }, (_, i) => `enqueue ${i}`);
  const [proof] = listProofs(
    checkHistory(inTurn(...enqueues, "dequeue nil"), { workload: { name: "total-queue" } }),
  );
  expect(proof!.operations.map(({ f }) => f)).toEqual(["enqueue", "dequeue"]);
});

test.each([0, 1, 20])("a lock that had %i holders before is shown with its last", (count) => {
  const earlier = Array.from({ length: count }, () => ["acquire nil", "release nil"]).flat();
  const judged = checkHistory(inTurn(...earlier, "acquire nil", "acquire nil"), { model: "lock" });
  const [proof] = listProofs(judged);
  const lastTwo = proof!.operations.slice(-2).map(({ invoked }) => invoked);
  expect(lastTwo, proof!.text).toEqual([4 * count, 4 * count + 2]);
});

longTest("each weaker model forbids what is shown against it", () => {
  const models = Object.entries({ ...BRUTE, sequential: bruteSequential });
  const judgePrograms = (draw: Draw, operations: number) => {
    const [model, isAllowed] = oneOf(draw, models);
    const shape = { operations, processes: 3, keys: 2, values: 0, cas: 0, info: 0, wrong: 0.4 };
    const options = { expectedChecks: ["consistency"], consistency: [model] } as const;
    return { ...judge(randomPrograms(draw, shape), options), isAllowed };
  };
  expectProofs(rounds(2000), judgePrograms, (operations, { history, isAllowed }) =>
    isAllowed({ ...history, operations }),
  );
});

test("a write in the causal past of a read is shown with the chain between them", () => {
  const history = programs("wx1 wz9 wy2", "rz_ ry2 wz3", "ry_ rz3 rx_");
  const [proof] = listProofs(checkHistory(history, { expect: "causal" }));
  const steps = proof!.operations.map(({ process, f, key }) => `${process} ${f} ${key}`);
  expect(steps.sort().join(", ")).toBe(
    "0 write x, 0 write y, 1 read y, 1 write z, 2 read x, 2 read z",
  );
});

const explainFirst = (judged: Judged) => diagnose(judged).violations[0]!.violation;

longTest("a causal chain that is too long to pick out is called an excerpt", () => {
  // Each client reads what the one before it wrote, so no link can be left out.
  const length = 1200;
  const request = (process: number, f: string, key: string, value: Json) =>
    ["invoke", "ok"].map((type) => ({ process, type, f, key, value }));
  const lines = [
    request(0, "write", "k0", 1),
    ...Array.from({ length }, (_, i) => [
      ...request(i + 1, "read", `k${i}`, 1),
      ...request(i + 1, "write", `k${i + 1}`, 1),
    ]),
    request(length, "read", "k0", null),
  ].flat();
  const history = pairEvents(
    lines.map((event, index) => ({ ...event, index, time: index }) as OpEvent),
  );
  const { why } = explainFirst(
    judge(history, { expectedChecks: ["consistency"], consistency: ["causal"] }),
  );
  expect(why).toMatchInlineSnapshot(`
    [
      "Only an excerpt of the proof is shown. The operations that connect its parts are in the history; picking them out took too long.",
    ]
  `);
});

test("a sum of many additions is called an excerpt, with the place of the whole", () => {
  const history = inTurn(...Array<string>(60).fill("add 1"), "read nil -> 59");
  const [counter, eventual] = (["counter", "eventual-counter"] as const).map(
    (name) => explainFirst(checkHistory(history, { workload: { name } })).why,
  );
  expect(eventual).toEqual(counter);
  expect(counter).toMatchInlineSnapshot(`
    [
      "Only an excerpt of the proof is shown. Its 61 operations are among the events 0 to 121 of the history.",
    ]
  `);
});

test("a counter that is too high is shown with its additions, and not as a decrease", () => {
  const history = [formatEvents("1 invoke add 1"), inTurn("read nil -> 1", "read nil -> 5")].join(
    "\n",
  );
  expect(explainFirst(checkHistory(history, { workload: { name: "counter" } })).operations).toEqual(
    [0, 3],
  );
});

test.each(["dump", "reads"])("only a dump supports words about replicas: %s", (source) => {
  const history = toHistory(
    note("start", { nodes: ["n1", "n2"], hasRegisters: true }),
    call("n1", "write", 1),
    call("n1", "dump", { k: [1] }),
    call("n2", "dump", { k: [9] }),
    note("replicas", { nodes: ["n1", "n2"], source, expectsConvergence: true, outcome: "stalled" }),
  );
  const judged = judge(history, { expectedChecks: ["converges"] });
  const texts = [judged.verdict.because, ...listProofs(judged).map(({ text }) => text)];

  const claims = texts.map((text) => /replica|n\d\s(has|holds|held)/.test(text));
  expect(claims, texts.join("\n")).toEqual(Array(3).fill(source === "dump"));
});

test("a refused write that only the read-back finds is shown with that read-back", () => {
  const write = { process: 0, f: "write", key: "x", value: 7, index: 0, time: 0 };
  const history = addDump(
    [
      { ...write, type: "invoke" },
      { ...write, type: "fail" },
    ],
    7,
  );
  const [proof] = listProofs(judge(history, { expectedChecks: ["converges"] }));
  expect(proof!.operations).toMatchObject([
    { f: "write", type: "fail" },
    { f: "read", result: 7 },
  ]);
});

test("the page does not call a proof minimal, since it may be an excerpt", () => {
  const [heading] = describeExample({ picture: { kind: "intervals", operations: [] } });
  expect(heading).toMatchInlineSnapshot(`"Counterexample"`);
});

test("the end of a long proof about a queue is called an excerpt", () => {
  const earlier = Array.from({ length: 6 }, () => ["enqueue 1", "dequeue nil -> 1"]).flat();
  const history = inTurn(...earlier, "dequeue nil -> 1");
  const { why } = explainFirst(checkHistory(history, { model: "queue" }));
  expect(explainFirst(checkHistory(history, { workload: { name: "queue" } })).why).toEqual(why);
  expect(why).toMatchInlineSnapshot(`
    [
      "Only an excerpt of the proof is shown. Its 13 operations are among the events 0 to 25 of the history.",
    ]
  `);
});
