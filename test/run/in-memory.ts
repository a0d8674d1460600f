/** Simulated runs without a directory and without a report. */

import type { HistoryEvent } from "../../checker/history/event.js";
import type { History } from "../../checker/history/operation.js";
import { pairEvents } from "../../checker/history/pair.js";
import { judgeHistory, type RunVerdict } from "../../checker/judge.js";
import { NO_UNDO_JOURNAL } from "../../nemesis/host/undo-journal.js";
import { createPlan } from "../../src/config/choose-plan.js";
import { SILENT_OBSERVER } from "../../src/core/observer.js";
import type { ResolvedTest } from "../../src/core/resolved-test.js";
import type { TestSpec } from "../../src/core/test-spec.js";
import { type CheckOptions, createJudgeOptions } from "../../src/result/check/judge-options.js";
import { HistoryWriter } from "../../src/result/directory/history-writer.js";
import { allowsUntested } from "../../src/run/placement/run-test.js";
import { PlanSource } from "../../src/run/plan-source.js";
import type { RunChecks, RunInput } from "../../src/run/run-context.js";
import { runTrials } from "../../src/run/run-trials.js";

/** The input of `runTrials` for a run that follows its plan, and that nobody checks, watches or stops. */
export function leaveAlone(
  readHistory: RunChecks["readHistory"] = () => null,
): Pick<RunInput, "journal" | "signal" | "endTrials" | "observer" | "checks" | "openSource"> {
  const { signal } = new AbortController();
  const checks: RunChecks = {
    refuted: signal,
    needsLastReadBack: true,
    listAccepted: () => [],
    hasShownKnown: false,
    readHistory,
    hasViolation: () => false,
    accept: () => undefined,
    afterReadBack: () => undefined,
  };
  return {
    journal: NO_UNDO_JOURNAL,
    signal,
    endTrials: signal,
    observer: SILENT_OBSERVER,
    checks,
    openSource: (run) => new PlanSource(run),
  };
}

export interface JudgedHistory {
  readonly config: TestSpec;
  readonly history: History;
  readonly verdict: RunVerdict;
}

export async function runInMemory(
  resolved: ResolvedTest,
  { informational }: Pick<CheckOptions, "informational"> = {},
): Promise<JudgedHistory> {
  const { test, database, checkers } = resolved;
  const plan = createPlan(resolved);
  const events: HistoryEvent[] = [];
  const controls = leaveAlone(() => pairEvents(events));
  const { cluster, clients } = await database.start({
    ...controls,
    test,
    dir: "",
    keyPrefix: "",
    needs: plan.needs,
    recordMessages: false,
  });

  const writer = new HistoryWriter(null, {
    listener: (event) => events.push(event),
    time: cluster.time,
  });
  await cluster.drive!(
    runTrials({ ...resolved, ...controls, plan, cluster, clients, history: writer }),
  );

  const history = pairEvents(events);
  const options = { allowUntested: allowsUntested(resolved), informational, checkers };
  return {
    config: test,
    history,
    verdict: judgeHistory(history, createJudgeOptions(test, options)),
  };
}
