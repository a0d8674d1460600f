/** Evaluates the properties of the matrix for one run. */

import type { SessionGuarantee } from "../../../../../checker/consistency/session-details.js";
import { copyOperation, endOf } from "../../../../../checker/history/operation.js";
import {
  type CheckResult,
  type ConvergenceDetails,
  checkConvergence,
  checkDurability,
  checkSession,
  type History,
  type RunVerdict,
} from "../../../../../checker/index.js";
import { worstValidity } from "../../../../../checker/verdict.js";
import {
  type MatrixProperty,
  PROPERTIES,
} from "../../../../../src/store/reference/modes/promises.js";
import type { JudgedHistory } from "../../../../run/in-memory.js";

type PropertyFinding = Pick<CheckResult, "status" | "because">;
type PropertyFindings = { readonly [property in MatrixProperty]: PropertyFinding };

interface RunProperties {
  readonly findings: PropertyFindings;
  /** No operation succeeded, or a planned fault had no effect, so valid findings prove nothing. */
  readonly inconclusive: boolean;
}

export interface MatrixOutcome extends RunProperties {
  /** The index of the row and the fault. */
  readonly setting: number;
  /** The number of the run, from 0. */
  readonly repeat: number;
  /** The run's folder, relative to that of the matrix; null if it was not kept. */
  readonly dir: string | null;
}

/** The four guarantees of Terry et al. (PDIS 1994). `kvtest check` also checks stronger models. */
const GUARANTEES: readonly SessionGuarantee[] = [
  "read-your-writes",
  "monotonic-reads",
  "monotonic-writes",
  "writes-follow-reads",
];

export const findProperties = ({
  history,
  verdict,
}: Pick<JudgedHistory, "history" | "verdict">): RunProperties => ({
  findings: evaluateProperties(history, verdict),
  inconclusive: findVerdict(verdict, "tested")?.status !== "valid",
});

export function evaluateProperties(history: History, verdict: RunVerdict): PropertyFindings {
  const convergence = findVerdict(verdict, "converges");
  return {
    linearizable: findVerdict(verdict, "linearizable") ?? NOT_CHECKED,
    session: checkSessions(history),
    converges: toAgreement(convergence),
    // By the strict rule, also for modes in which an older write may win.
    survives: convergence === undefined ? NOT_CHECKED : toSurvival(checkConvergence(history)),
  };
}

export const isAnyViolated = ({ findings }: RunProperties): boolean =>
  PROPERTIES.some((property) => findings[property].status === "invalid");

const NOT_CHECKED: PropertyFinding = { status: "unknown", because: "not checked" };

const findVerdict = (
  { verdicts }: RunVerdict,
  name: string,
): RunVerdict["verdicts"][number] | undefined => verdicts.find(({ checker }) => checker === name);

function checkSessions(history: History): PropertyFinding {
  const roaming = inferRoamingSessions(history);
  const verdicts = GUARANTEES.map((guarantee) => checkSession(roaming, guarantee));
  const status = worstValidity(verdicts);
  const first = verdicts.find((verdict) => verdict.status === status);
  return { status, because: first === undefined ? "" : `${first.checker}: ${first.because}` };
}

/**
 * Reassigns the operations to sessions of clients that change nodes. In a run each client stays
 * with one node, where stale reads are rare. Here a session consists of consecutive operations in
 * real time, each by a different client than the previous one. This is valid because replicas do
 * not know their clients and would have given a roaming client the same replies.
 */
export function inferRoamingSessions(history: History): History {
  const open: { session: number; until: number; process: number }[] = [];
  let sessions = 0;
  const operations = history.operations.map((op) => {
    const free = open.filter(({ until, process }) => until < op.invoked && process !== op.process);
    const last = free[0] ?? { session: sessions++, until: 0, process: 0 };
    if (!open.includes(last)) open.push(last);
    // A session continues only after a reply, so an operation with an unknown outcome ends it.
    last.until = endOf(op);
    last.process = op.process;
    return copyOperation(op, { process: last.session });
  });
  return { ...history, operations };
}

/**
 * The convergence checker reports agreement and lost writes together. The matrix has a property for
 * each.
 */
function toAgreement(verdict: RunVerdict["verdicts"][number] | undefined): PropertyFinding {
  const details = convergenceDetails(verdict);
  if (verdict === undefined || details === null) return NOT_CHECKED;
  if (details.agreed) return { status: "valid", because: verdict.because };
  const differ = details.disagreementCount > 0 && verdict.status === "invalid";
  return { status: differ ? "invalid" : "unknown", because: verdict.because };
}

function toSurvival(verdict: RunVerdict["verdicts"][number] | undefined): PropertyFinding {
  const details = convergenceDetails(verdict);
  if (verdict === undefined || details === null) return NOT_CHECKED;
  if (details.lost.length > 0) return checkDurability(verdict);
  return { status: verdict.status === "unknown" ? "unknown" : "valid", because: verdict.because };
}

/** null if no replica reported its state. */
function convergenceDetails(
  verdict: RunVerdict["verdicts"][number] | undefined,
): ConvergenceDetails | null {
  // Written by the convergence checker.
  const details = (verdict?.details ?? null) as ConvergenceDetails | null;
  return details === null || details.replicas.length === 0 ? null : details;
}
