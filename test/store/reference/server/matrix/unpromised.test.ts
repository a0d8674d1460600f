import { expect } from "vitest";
import { toOptions } from "../../../../../src/config/axes.js";
import {
  type MatrixFault,
  type MatrixProperty,
  type MatrixRowSpec,
  PROPERTIES,
} from "../../../../../src/store/reference/modes/promises.js";
import { planReference } from "../../../../config/plan-test.js";
import { runInMemory } from "../../../../run/in-memory.js";
import { oneIn } from "../../../../support/long-tests.js";
import { evaluateProperties } from "./outcome.js";
import { COMMON_FLAGS, isPromised, MATRIX_ROWS, toSetting } from "./rows.js";

const SEEDS_MAX = 30;

async function findViolations(
  row: MatrixRowSpec,
  fault: MatrixFault,
  seed: number,
): Promise<readonly MatrixProperty[]> {
  const flags = { ...COMMON_FLAGS, timeLimit: "2", ...toSetting(row, fault) };
  const resolved = planReference(
    { ...toOptions(flags), simulate: true, allowUntested: true },
    seed,
  );
  const { history, verdict } = await runInMemory(resolved);
  const findings = evaluateProperties(history, verdict);
  return PROPERTIES.filter((property) => findings[property].status === "invalid");
}

/** Properties that are not promised, and the fault under which their violation is most likely. */
const UNPROMISED: { readonly [row: string]: readonly [MatrixFault, readonly MatrixProperty[]] } = {
  "quorum, R = W = 2, last write wins": ["none", ["session"]],
  "quorum, 2 replicas of 3, sloppy, hinted handoff, anti-entropy": ["partition", ["session"]],
  "gossip, no versions": ["partition", ["survives"]],
  "gossip, counters": ["partition", ["survives"]],
  "leader, naive failover, asynchronous": ["kill", PROPERTIES],
};

oneIn(5).each(Object.entries(UNPROMISED))(
  "%s: simulated runs violate the unpromised properties, but no promised one",
  async (name, [fault, unpromised]) => {
    const row = MATRIX_ROWS.find((one) => one.name === name)!;
    const violated = new Set<MatrixProperty>();
    let seed = 1;
    for (; seed <= SEEDS_MAX && !unpromised.every((property) => violated.has(property)); seed++) {
      for (const property of await findViolations(row, fault, seed)) violated.add(property);
    }
    expect([...violated], `in ${seed - 1} seeds under ${fault}`).toEqual(
      expect.arrayContaining([...unpromised]),
    );
    expect([...violated].filter((property) => isPromised(row, property, fault))).toEqual([]);
  },
);
