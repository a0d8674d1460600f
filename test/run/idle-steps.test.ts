/** A step that has no effect is no pass, whatever its kind, and whatever other steps have done. */

import { expect, test } from "vitest";
import { findDetails } from "../../checker/checks.js";
import { type Fault, nameFault } from "../../nemesis/fault.js";
import type { System } from "../../nemesis/system.js";
import { RESTARTS, WAYS } from "../../src/core/plan/walk.js";
import type { Instruction } from "../../src/core/trial.js";
import { createNoOpSystem, FAULTS } from "../nemesis/no-op-system.js";
import { oneIn } from "../support/long-tests.js";
import { runService } from "./virtual-service.js";

/** The only step that works. It must not make up for any other. */
const WORKING: Fault = { f: "action", name: "works", who: ["n2"] };

/** Runs the faults one after the other against a correct store that they cannot reach. */
async function runFaults(faults: readonly Fault[]) {
  const noOp = createNoOpSystem();
  const system: System = {
    ...noOp,
    actions: { ...noOp.actions, works: { run: async () => "done" } },
  };
  const actions = [WORKING, ...faults].flatMap((fault, i): Instruction[] => [
    { kind: "inject", fault, id: `f${i}` },
    { kind: "sleep", ms: 300 },
  ]);

  const values = new Map<string, number>();
  const { verdict } = await runService(
    ({ call }) => ({
      read: (key) => call(() => values.get(key) ?? null),
      write: (key, value) => call(() => void values.set(key, Number(value))),
    }),
    { nodes: "2", rate: "50", workload: "register" },
    {
      trials: [
        {
          name: "steps",
          purpose: "named",
          actions: [{ kind: "await-writes", count: 5 }, ...actions],
        },
      ],
      fields: { failover: "never", edgeCases: [], scans: false },
      system: () => system,
    },
  );
  return { status: verdict.status, reasons: findDetails(verdict.verdicts, "tested")!.reasons };
}

test("the store passes if every step has an effect", async () => {
  expect(await runFaults([])).toEqual({ status: "valid", reasons: [] });
});

const SIDES = { away: ["n1"], present: ["n2"], lagMs: 15 };
const STEPS: readonly (readonly [string, readonly Fault[]])[] = [
  ...FAULTS.map((fault) => [`the fault ${nameFault(fault)}`, [fault]] as const),
  ...Object.entries(WAYS).map(([name, way]) => [`n1 ${name}`, way.faults(SIDES, 100)] as const),
  ...Object.entries(RESTARTS).map(
    ([name, restart]) => [`${name} of n1`, [restart(["n1"])]] as const,
  ),
];

oneIn(8).each(STEPS.filter(([, faults]) => faults.length > 0))(
  "%s without an effect is no pass",
  async (_, faults) => {
    expect(await runFaults(faults)).toEqual({
      status: "unknown",
      reasons: faults.map(() => expect.stringContaining("had no effect")),
    });
  },
);
