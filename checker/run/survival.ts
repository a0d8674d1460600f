/** Checks that no node crashed, and that every node started again after it was stopped. */

import { formatCount } from "../base/text.js";
import { type Finding, showNodeEvent } from "../finding.js";
import type { History } from "../history/operation.js";
import { finishSentence } from "../sentence.js";
import type { CheckResult } from "../verdict.js";
import { reportsDefect } from "./error-reports.js";
import { excuseOnce, joinIfAny } from "./excuses.js";
import { hasFatalSignal, identifyCause, lacksPort, quoteCause, readCause } from "./exit-cause.js";
import { nameDiskFault } from "./fault-names.js";
import { faultIntervals } from "./fault-times.js";
import { type Blame, blameMachine } from "./machine.js";
import type { RunRecord } from "./run-record.js";

type RecordedExit = RunRecord["exits"][number];

export interface SurvivalDetails {
  /** The first twenty exits that fail the run. */
  readonly crashes: readonly RecordedExit[];
  /**
   * The first twenty exits that do not fail the run, each with the reason in its field `allowed`.
   */
  readonly allowed: readonly RecordedExit[];
  readonly crashCount: number;
  readonly allowedCount: number;
}

/** A node that crashes again and again must not make the verdict large. */
const LISTED_MAX = 20;

/**
 * `invalid` if a node exited or failed to start, unless a fault or the definition of the database
 * allows that.
 */
export function checkSurvival(history: History, record: RunRecord): CheckResult<SurvivalDetails> {
  const exits = record.exits.map((exit): RecordedExit => {
    const found = exit.allowed === null ? findExcuse(exit, history, record) : null;
    return found === null ? exit : { ...exit, allowed: found.why, excuse: found.reason };
  });
  const crashes = exits.filter(({ allowed }) => allowed === null);
  const allowed = exits.filter((exit) => exit.allowed !== null);
  const details = {
    crashes: crashes.slice(0, LISTED_MAX),
    allowed: allowed.slice(0, LISTED_MAX),
    crashCount: crashes.length,
    allowedCount: allowed.length,
  };
  const excuses = joinIfAny(
    allowed.map((exit) => excuseOnce(exit.excuse ?? "may-exit", describeAllowedExit(exit))),
  );
  const verdict = { checker: "survived", role: "evidence", excuses } as const;

  const [first] = crashes;
  if (first === undefined) {
    const because = record.seesExits
      ? describeAllowed(allowed)
      : "kvtest cannot see the processes of this cluster.";
    return { ...verdict, status: "valid", because, witness: [], details };
  }

  const others = [...new Set(crashes.map(({ node }) => node))].filter(
    (node) => node !== first.node,
  );
  const alsoFailed = others.length === 0 ? "" : ` Also failed: ${others.join(", ")}.`;
  const hint = first.state === "not-ready" ? "To allow more time, set --recovery-timeout. " : "";
  return {
    ...verdict,
    status: "invalid",
    because: `${describeExit(first)}.${alsoFailed} ${hint}${summarizeLog(first)}`,
    witness: details.crashes.map(({ index }) => index),
    details,
    findings: details.crashes.map((exit) => showCrash(exit, crashes.length <= LISTED_MAX)),
  };
}

function showCrash(exit: RecordedExit, isComplete: boolean): Finding {
  const { node, state } = exit;
  const hint = state === "not-ready" ? " To allow more time, set --recovery-timeout." : "";
  return {
    ...showNodeEvent(exit, `${describeExit(exit).slice(node.length)}.`, readCause(exit).lines),
    pattern: state === "running" || state === "first-start" ? "crash" : "no restart",
    variant: identifyCause(exit),
    why: [`${introduceLog(exit)}${hint}`],
    frequency: { isComplete },
  };
}

/** Says where the log of a node is, and what the lines are that its finding shows. */
function introduceLog(exit: RecordedExit): string {
  const { kind, lines } = readCause(exit);
  const file = `logs/${exit.node}.log`;
  if (lines.length === 0) return `Its log, ${file}, has no new line.`;
  return kind === "new"
    ? `No error was recognised in ${file}, but this is new in it.`
    : `Its log is ${file}.`;
}

function summarizeLog(exit: RecordedExit): string {
  const quoted = quoteCause(exit, 3).join(" | ");
  if (quoted === "") return "Its log has no new line.";
  return readCause(exit).kind === "new" ? `New in its log: ${quoted}` : `Its log says: ${quoted}`;
}

/** Such as `n2 exited by itself (exit code 2) at 1.3 s`. */
export function describeExit({ node, state, status, time }: Omit<RecordedExit, "index">): string {
  if (state === "first-start") return `${node} exited during its first start (${status})`;

  const what = state === "running" ? "exited by itself" : "did not start again";
  return `${node} ${what} (${status}) at ${(time / 1e9).toFixed(1)} s`;
}

function describeAllowedExit(exit: RecordedExit): string {
  const { kind, why } = readCause(exit);
  const error = kind === "new" ? "" : `, with "${why.split("\n")[0]!.slice(0, QUOTED_MAX)}"`;
  return `${describeExit(exit)}${error}`;
}

/** So many characters of an error are quoted in an excuse. */
const QUOTED_MAX = 120;

function describeAllowed([first, ...others]: readonly RecordedExit[]): string {
  if (first === undefined) return "No node crashed, and every stopped node started again.";
  const more =
    others.length === 0 ? "" : ` ${formatCount(others.length, "more exit")} did not count either.`;
  return `${describeExit(first)}, which is no failure: ${first.allowed}.${more}`;
}

/**
 * Explains why this exit proves nothing against the database, or returns null if there is no
 * excuse. A node that stays down still keeps the run from passing.
 */
function findExcuse(exit: RecordedExit, history: History, record: RunRecord): Blame | null {
  const { state, index, time } = exit;
  if (hasEndedWithKvtest(exit, history, record)) {
    return { reason: "same-signal", why: "the signal that ended the run may have reached it too" };
  }

  // Only a node that was not ready in time has missed a deadline. Its wait is counted from the time
  // at which the faults were last reverted.
  const revertedMs = record.trials.findLast(({ reverted }) => reverted < index)?.toMs ?? 0;
  const machine = blameMachine(record, {
    index,
    time,
    waitedMs: state === "not-ready" ? time / 1e6 - revertedMs : 0,
  });
  if (machine !== null) return machine;

  // The remaining excuses are for a node that did not start again, and has not crashed in its start.
  if (state === "running" || hasCrashed(exit)) return null;
  if (lacksPort(exit)) {
    return { reason: "port-in-use", why: "its port was not free" };
  }

  const isAfterFaults = record.trials.some(({ reverted, to }) => reverted < index && index < to);
  if (isAfterFaults) return null;
  const reason = "start-under-fault";
  if (state === "not-ready") return { reason, why: "it gets another try after the faults" };

  // One of the active faults is the fault that stopped the node, so an excuse needs a second one. A
  // slow disk keeps nothing from a node, and comes with most power failures.
  const slowDisks = history.faults.filter(({ value }) => nameDiskFault(value) === "slow disk");
  const faults = faultIntervals(history.faults, Number.POSITIVE_INFINITY, (event) => event.index);
  const active = faults.filter(
    ({ id, from, to }) =>
      from < index && index < to && !slowDisks.some(({ fault }) => fault === id),
  );
  return active.length > 1 ? { reason, why: "another fault was active while it started" } : null;
}

/** No fault gives a program a reason to fail an assertion, or to touch memory that it does not have. */
const hasCrashed = (exit: RecordedExit): boolean =>
  hasFatalSignal(exit) || reportsDefect(readCause(exit).why);

/** kvtest notices a signal of its own, and the exit of a node, within this time of each other. */
const SAME_MOMENT_NS = 1e9;

/**
 * Whether a signal has ended the node at the moment at which the run was stopped, as when a scheduler
 * ends all processes of a job. The history of a run that was killed just ends at that moment.
 */
function hasEndedWithKvtest(
  { status, time }: RecordedExit,
  history: History,
  { end }: RunRecord,
): boolean {
  if (end === "complete" || !/SIG(?:TERM|INT|HUP|KILL)/.test(status)) return false;

  const events = history.run ?? [];
  const latest = Math.max(events.at(-1)!.time, history.operations.at(-1)?.invokedTime ?? 0);
  const stopTime = events.find(({ f }) => f === "stopping")?.time ?? latest;
  return time > stopTime - SAME_MOMENT_NS;
}

/**
 * `invalid` if a key or value made a node exit, or made the database stop accepting writes. Returns
 * null if no key or value did.
 */
export function checkRobustness({ harmful = [] }: RunRecord): CheckResult<null> | null {
  if (harmful.length === 0) return null;
  const because = `${harmful
    .map(({ what, why }) => `${what}: ${why}`)
    .join("; ")
    .replace(/\.$/, "")}.`;
  // These keys and values are tried before the run.
  const scene = { from: 0, to: 0, at: null };
  const findings = [{ pattern: "harmful data", what: finishSentence([because]), scene } as const];
  return { checker: "robust", status: "invalid", because, witness: [], details: null, findings };
}

/** `invalid` if the reads of a new cluster have missed an acknowledged write. Returns null if none did. */
export function checkStart({ missed }: RunRecord): CheckResult<null> | null {
  if (missed === undefined) return null;

  const because = `Before the first trial, ${missed.what}.`;
  const finding: Finding = {
    ...showNodeEvent(missed, "", missed.exchanges),
    pattern: "missed first write",
    what: finishSentence([because]),
    why: ["The same requests have worked on other clusters."],
  };
  const verdict = { checker: "started", role: "evidence", witness: [], details: null } as const;
  return { ...verdict, status: "invalid", because, findings: [finding] };
}
