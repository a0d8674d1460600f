/** The account of what each key must hold, compared with stores that really execute the writes. */

import * as fc from "fast-check";
import { expect, test } from "vitest";
import type { Json } from "../../checker/base/json.js";
import { type MicroOp, runMicroOp } from "../../checker/base/micro-op.js";
import type { OpEvent } from "../../checker/history/event.js";
import { workloads } from "../../src/core/workload/presets.js";
import { Ledger } from "../../src/run/ledger.js";
import { chooseSeed, rounds } from "../support/rounds.js";

/**
 * applied and skipped: the client gets no reply. lost: it gets an acknowledgement, but the write
 * does not happen.
 */
type Fate = "ok" | "fail" | "applied" | "skipped" | "lost";

/** Executes one step after the other on the key "k". */
function createStore() {
  const ledger = new Ledger(workloads.listAppend());
  let value: Json = null;
  let index = 0;
  return {
    ledger,
    read: () => [value],
    write: (step: MicroOp, fate: Fate): void => {
      const event = { time: 0, process: 0, f: "txn", key: null };
      ledger.invoke({ ...event, index: index++, type: "invoke", value: [step] });
      const ran = runMicroOp(step, value);
      if (!ran.ok) throw new Error(ran.why);
      if ((fate === "ok" || fate === "applied") && ran.write !== null) ({ value } = ran.write);
      let type: OpEvent["type"] = "info";
      if (fate === "fail") type = "fail";
      else if (fate === "ok" || fate === "lost") type = "ok";

      ledger.complete({ ...event, index: index++, type, value: ran.done[2] ?? null });
    },
  };
}

const STEPS: { readonly [kind: string]: (n: number) => MicroOp } = {
  register: (n) => ["w", "k", n % 4 === 0 ? null : n],
  list: (n) => ["append", "k", n],
  set: (n) => ["include", "k", n],
  queue: (n) => (n % 3 === 0 ? ["pop", "k"] : ["append", "k", n]),
  sum: (n) => ["add", "k", (n % 7) - 3],
};

const fates = fc.array(fc.constantFrom<Fate>("ok", "ok", "fail", "applied", "skipped"), {
  maxLength: 80,
});
const seed = chooseSeed("ledger");
const withExamples = <Case extends Fate[][]>(examples: Case[]): fc.Parameters<Case> => ({
  seed,
  examples,
  numRuns: examples.length + rounds(300),
});

test.each(Object.entries(STEPS))(
  "a correct %s never lacks a write, whatever becomes of those without a reply",
  (_, stepOf) => {
    fc.assert(
      fc.property(fates, (all) => {
        const { ledger, read, write } = createStore();
        for (const [n, fate] of all.entries()) {
          write(stepOf(n), fate);
          expect(ledger.compare("k", read())).toBeNull();
          if (ledger.isPresent("k")) expect(read()).not.toEqual([null]);
        }
      }),
      withExamples<[Fate[]]>([
        [[]],
        [["skipped", "skipped"]],
        [["applied", "applied"]],
        // The fourth or fifth step is a pop or a delete. It gets no reply, with and without an effect.
        [["ok", "ok", "ok", "applied", "applied", "ok"]],
        [["ok", "ok", "ok", "skipped", "skipped", "ok"]],
        [["ok", "ok", "ok", "fail", "fail"]],
      ]),
    );
  },
);

test.each<[string, (n: number) => MicroOp]>([
  ["list", STEPS["list"]!],
  ["set", STEPS["set"]!],
  ["counter", () => ["add", "k", 2]],
  ["counter that falls", () => ["add", "k", -2]],
])("every lost write of a %s is counted, and counted once", (_, stepOf) => {
  const lossy = fc.array(fc.constantFrom<Fate>("ok", "fail", "lost"));
  fc.assert(
    fc.property(lossy, lossy, (first, second) => {
      const { ledger, read, write } = createStore();
      let n = 0;
      for (const trial of [first, second]) {
        for (const fate of trial) write(stepOf(n++), fate);
        expect(ledger.compare("k", read())?.lost ?? 0).toBe(
          trial.filter((fate) => fate === "lost").length,
        );
        ledger.accept("k", read());
      }
    }),
    withExamples<[Fate[], Fate[]]>([
      [[], []],
      [["lost"], []],
      [["ok", "lost"], ["ok"]],
      [
        ["lost", "lost"],
        ["lost", "fail", "ok"],
      ],
    ]),
  );
});

test("a dequeue without a reply explains one missing element, and no more", () => {
  const { ledger, write } = createStore();
  for (const n of [1, 2, 3]) write(["append", "k", n], "ok");
  write(["pop", "k"], "applied");
  expect([[2, 3], [3]].map((queue) => ledger.compare("k", [queue]))).toEqual([null, { lost: 1 }]);
});

test("a register that is empty has lost its write, and one with an earlier value may have", () => {
  const { ledger, write } = createStore();
  for (const n of [1, 2]) write(["w", "k", n], "ok");
  expect([2, 1, null].map((value) => ledger.compare("k", [value]))).toEqual([
    null,
    { lost: 0, isOlder: true },
    { lost: 1, invoked: 2 },
  ]);
});
