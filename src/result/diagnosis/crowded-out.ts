/**
 * Finds the violations of registers that the verdict of linearizability leaves out. That has one
 * counterexample for each of its first few keys, and a frequent defect may have taken them all. Pure.
 */

import { memoize } from "../../../checker/base/memoize.js";
import { createKeyChecks } from "../../../checker/check-keys.js";
import type { Finding } from "../../../checker/finding.js";
import type { History } from "../../../checker/history/operation.js";
import { withOperations } from "../../../checker/history/operation-columns.js";
import { registersOf } from "../../../checker/history/registers.js";
import { showCounterexample } from "../../../checker/linearizability/findings.js";
import { createExplainBudget } from "../../../checker/linearizability/merge.js";
import { choose } from "../../../checker/linearizability/split.js";
import { computeReadBounds, FRESH } from "../../../checker/staleness/per-read.js";

/** The keys of a walk need far fewer steps. A hard key must not use up what the others need. */
const KEY_STEPS_MAX = 100_000;

interface CrowdedOut {
  readonly findings: readonly Finding[];
  /** The number of keys that may have a further violation, because the budget has not lasted for them. */
  readonly openKeys: number;
}

/**
 * Finds a counterexample for each key that is not linearizable even without its old reads. Leaving out reads
 * makes no history illegal, so each is a proof. The search has about the budget of the verdict.
 */
export const findCrowdedOut = memoize((history: History): CrowdedOut => {
  const chosen = choose(history, {});
  if (chosen.kind === "none") return { findings: [], openKeys: 0 };

  const rest = leaveOutOldReads(history);
  const checks = createKeyChecks(chosen.model, rest);
  const budget = createExplainBudget(checks);
  const findings: Finding[] = [];
  let openKeys = 0;
  for (const check of checks) {
    // A key with refusals is searched twice: without them, and then with them.
    while (check.isOpen && check.steps < KEY_STEPS_MAX && budget.left > 0) {
      const before = check.steps;
      check.search(KEY_STEPS_MAX - before);
      budget.left -= Math.max(1, check.steps - before);
    }
    if (check.answer === "valid" && !check.isOpen) continue;

    const example = check.answer === "invalid" && budget.left > 0 && check.explain(budget, rest);
    if (!example || example.operations.length === 0) openKeys++;
    else findings.push(showCounterexample(example, history));
  }
  return { findings, openKeys };
});

/** Leaves out the plain reads whose value had been overwritten. */
function leaveOutOldReads(history: History): History {
  const oldRows = new Set(
    registersOf(history).flatMap((register) => {
      const { overwriter } = computeReadBounds(register);
      return [...register.readSpans.rows].filter((_, i) => overwriter[i]! > FRESH);
    }),
  );
  const kept = history.operations.filter(({ f }, row) => f !== "read" || !oldRows.has(row));
  return withOperations(history, kept);
}
