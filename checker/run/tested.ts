/**
 * Checks that a run was a test at all: a valid verdict means little if nothing was read, written or
 * broken.
 */

import { sumBy, uniqBy } from "es-toolkit";
import type { Json } from "../base/json.js";
import { addTo, countEach } from "../base/lists.js";
import { formatCount, formatList, formatNumber } from "../base/text.js";
import type { History } from "../history/operation.js";
import {
  columnsOf,
  NEVER,
  OK,
  type OperationColumns,
  TYPES,
} from "../history/operation-columns.js";
import { isErrorOf } from "../history/outcome.js";
import { WRITE } from "../history/transaction-columns.js";
import { NULL, OK_WORD } from "../history/values.js";
import { declares, type Model } from "../model/model.js";
import { isReadStep, type Signature, signatureOf } from "../model/signatures.js";
import type { CheckResult } from "../verdict.js";
import { parseMicroOps } from "../workload/written-once.js";
import { describeFailures, ERROR_LENGTH_MAX, isRejection } from "./failures.js";
import { nameFaults } from "./fault-names.js";
import { faultIntervals, type Interval, mergeIntervals, overlapsAny } from "./fault-times.js";
import { findForm } from "./log-form.js";
import { fieldsOf, type RunStarted, readRunRecord, textOf } from "./run-record.js";
import { listKinds } from "./services.js";

/** What a run of kvtest had planned. */
export interface TestedOptions {
  /** Ids of all planned faults, as in faults.json. */
  readonly plannedFaults: readonly string[];
  /** Kinds of faults that need no effect, unless the nodes went around them. Default: none. */
  readonly optional?: readonly string[];
  readonly operations?: Declared;
}

/**
 * The verdict is `valid` if all of these hold:
 *
 * - The run had ok reads and ok writes.
 * - Every kind of operation got an answer, and not almost everything failed.
 * - Every planned fault began and ended, and operations overlapped the faults.
 * - Not every operation of another tool's nemesis ended with an error.
 * - For each kind of fault, at least one took effect.
 * - A write succeeded before the last crash.
 *
 * Otherwise the verdict is `unknown`, with all reasons. It is never `invalid`.
 *
 * A kind of fault that never took effect was not tested, whatever the other kinds did: a database
 * that does not use the links between its nodes is not tested by partitions. Single faults without
 * effect are only counted.
 *
 * The nemesis records whether a fault took effect in the value of its end event,
 * `{ effective, evidence }`. Without options, as for histories from other tools, only the
 * conditions on operations apply. An operation counts as a read if its answer could be wrong,
 * according to its signature in `model` or in `../model/signatures.ts`.
 */
export const checkTested = (
  history: History,
  options?: TestedOptions,
  model?: Model<unknown>,
): CheckResult<TestedDetails> => {
  const { plannedFaults = [], optional = [] } = options ?? {};
  const faults = summarizeFaults(history, plannedFaults);
  const counts = {
    ...countEffects(history, options?.operations, model),
    planned: plannedFaults.length,
    began: faults.filter(({ began }) => began).length,
    ended: faults.filter(({ ended }) => ended).length,
    effective: faults.filter(({ effective }) => effective === true).length,
    overlapped: countOverlapping(history, faultEventIntervals(history)),
  };

  // A fault that needs no effect is judged like one whose effect was not recorded.
  const judged = faults.map((fault) =>
    optional.includes(fault.f ?? "") && fault.bypassed !== true
      ? { ...fault, effective: null }
      : fault,
  );

  const outcomes = countOutcomes(columnsOf(history));
  const reasons = [...explainMissingEffects(history, counts)];
  if (reasons.length === 0) {
    reasons.push(...explainUnansweredKinds(history), ...explainFewAnswers(history, outcomes));
  }
  const failedFaults = describeFailedFaults(history);
  if (failedFaults?.isEvery) reasons.push(failedFaults.text);
  const notes = [
    ...(failedFaults?.isEvery === false ? [failedFaults.text] : []),
    ...describeExceptions(history),
  ];
  if (options !== undefined) {
    reasons.push(
      ...explainFaultProblems(counts, judged, history),
      ...explainEarlyCrashes(history, options),
    );
  }

  const failures = describeFailures(columnsOf(history));
  return {
    checker: "tested",
    status: reasons.length === 0 ? "valid" : "unknown",
    because:
      reasons.length === 0
        ? `${describeOutcomes(outcomes)}; ${describeFaults(counts, faults, history)}.`
        : `${reasons.join("; ")}.`,
    role: "evidence",
    witness: [],
    details: { ...counts, outcomes, faults, reasons, notes, ...(failures && { failures }) },
  };
};

type Counts = Omit<TestedDetails, "faults" | "reasons" | "notes" | "failures" | "outcomes">;

/** Which operations of a user's workload are reads, and which are writes. */
type Declared = RunStarted["operations"];

/** What an operation contributes to a test: a read can show an error, and a write changes data. */
interface Effects {
  readonly reads: boolean;
  readonly writes: boolean;
}

/** Whether a successful operation showed or changed something. `value` is its argument. */
export function effectsOf(f: string, value: Json, declared?: Declared): Effects {
  // If a workload declares no reads, only the results of its writes are checked, so every operation
  // counts as a read.
  if (declared !== undefined) {
    return {
      reads: declared[f] === "read" || !Object.values(declared).includes("read"),
      writes: declared[f] === "write",
    };
  }

  if (f !== "txn") return effectsOfSignature(signatureOf(f));

  const micro = parseMicroOps(value) ?? [];
  return {
    reads: micro.some(([step]) => isReadStep(step)),
    writes: micro.some(([step]) => !isReadStep(step)),
  };
}

/**
 * An answer that is optional does not count as showing something. An operation that nothing
 * declares counts as both a read and a write.
 */
const effectsOfSignature = (signature: Signature | null): Effects =>
  signature === null
    ? { reads: true, writes: true }
    : {
        reads: !signature.writes || ["value", "element", "condition"].includes(signature.answer),
        writes: signature.writes,
      };

/** Like `effectsOf`, for a row. It avoids building the operation where it can. */
export function effectsOfRow(columns: OperationColumns, row: number, declared?: Declared): Effects {
  const { f, names, transaction, transactions } = columns;
  const name = names[f[row]!]!;
  const txn = transaction?.[row] ?? -1;
  if (declared !== undefined) return effectsOf(name, null, declared);
  if (txn === -1 || transactions === null) {
    return effectsOf(name, name === "txn" ? columns.operation(row).value : null);
  }

  const start = transactions.mopStart[txn]!;
  const count = transactions.mopCount[txn]!;
  let writes = 0;
  for (let mop = start; mop < start + count; mop++) {
    writes += Number(transactions.mopKind[mop] === WRITE);
  }
  return { reads: writes < count, writes: writes > 0 };
}

/** Counts the successful operations that showed something, and those that changed something. */
const countEffects = (
  history: History,
  declared: Declared,
  model: Model<unknown> | undefined,
): { readonly okReads: number; readonly okWrites: number } => {
  const columns = columnsOf(history);
  const { type, f, names, value, result } = columns;

  // For most operations the name decides, so that is looked up once for each name.
  const byName = names.map((name) => {
    if (name === "txn" || declared !== undefined) return null;
    const ofModel = model !== undefined && declares(model, name) ? model.operations![name]! : null;
    const signature = ofModel ?? signatureOf(name);
    // A user's model may check the answer of any operation that it does not declare.
    const mayAnswer = signature?.answer !== "none" || (ofModel === null && model !== undefined);
    return { ...effectsOfSignature(signature), mayAnswer };
  });

  let okReads = 0;
  let okWrites = 0;
  for (let row = 0; row < type.length; row++) {
    if (type[row] !== OK) continue;

    const isTransaction = (columns.transaction?.[row] ?? -1) !== -1;
    const plain = isTransaction ? null : byName[f[row]!]!;
    const { reads, writes } = plain ?? effectsOfRow(columns, row, declared);

    // An answer that only repeats the argument, or says "ok", cannot be wrong.
    const answer = result[row]!;
    const hasAnswer =
      plain?.mayAnswer === true && answer !== value[row] && answer !== NULL && answer !== OK_WORD;
    if (reads || hasAnswer) okReads++;
    if (writes) okWrites++;
  }
  return { okReads, okWrites };
};

/**
 * Gives the reasons if no read or no write succeeded. The most frequent error is quoted, because it
 * usually shows what is wrong with the client or its configuration.
 */
const explainMissingEffects = (
  history: History,
  { okReads, okWrites }: Counts,
): readonly string[] => {
  const missing = [
    ...(okReads === 0 ? ["no read succeeded"] : []),
    ...(okWrites === 0 ? ["no write succeeded"] : []),
  ];
  if (missing.length === 0) return [];

  // A mismatch is an answer, so other errors explain more.
  const weigh = ([error, count]: readonly [string, number]): number =>
    error.startsWith("mismatch") ? 0 : count;
  const errors = countEach(columnsOf(history).errors.values());
  const [mostFrequent] = [...errors].sort((a, b) => weigh(b) - weigh(a));
  if (mostFrequent === undefined) return missing;

  const [error, count] = mostFrequent;
  const quoted = error.slice(0, ERROR_LENGTH_MAX);
  return [...missing, `${formatCount(count, "operation")} ended with "${quoted}"`];
};

/** Quotes the first error of another tool's nemesis. Returns null if it has had none. */
function describeFailedFaults({ faults }: History): { text: string; isEvery: boolean } | null {
  const begun = faults.filter(({ phase }) => phase === "begin");
  const failed = begun.filter(({ error }) => error !== undefined);
  if (failed[0] === undefined) return null;

  const isEvery = failed.length === begun.length;
  const which = isEvery ? "every fault" : `${failed.length} of ${begun.length} faults`;
  const first = `${failed[0].f}: "${failed[0].error!.slice(0, ERROR_LENGTH_MAX)}"`;
  return { text: `${which} ended with an error, and may have had no effect (${first})`, isEvery };
}

/** Quotes the first exception of each form that a client of the user has thrown. */
function describeExceptions(history: History): readonly string[] {
  if (readRunRecord(history)?.hasUserClient !== true) return [];

  const { errors, completed } = columnsOf(history);
  const firstFault = history.faults[0]?.index ?? Infinity;
  const thrown = [...errors]
    .filter(([, error]) => isErrorOf(["error"], error))
    .map(([row, error]) => ({ error, at: completed[row]! }))
    .sort((a, b) => a.at - b.at);

  // Most exceptions repeat, and finding a form takes long.
  const distinct = uniqBy(thrown, ({ error }) => error);
  return uniqBy(distinct, ({ error }) => findForm(error)).map(({ error, at }) => {
    const message = error.slice("error: ".length).slice(0, ERROR_LENGTH_MAX);
    return `the client threw "${message}"${at < firstFault ? " without any fault" : ""}`;
  });
}

/** Numbers of operations by outcome. A rejected one got the answer that its condition was unmet. */
export type Outcomes = Record<"ok" | "rejected" | "fail" | "info", number>;

function countOutcomes(columns: OperationColumns, isCounted = (_row: number) => true): Outcomes {
  const outcomes = { ok: 0, rejected: 0, fail: 0, info: 0 };
  for (let row = 0; row < columns.count; row++) {
    if (!isCounted(row)) continue;

    const type = columns.type[row]!;
    if (type === OK) outcomes.ok++;
    else outcomes[isRejection(columns, row) ? "rejected" : TYPES[type]!]++;
  }
  return outcomes;
}

/** Such as `90 operations succeeded, 4 rejected, 2 failed, 0 unknown`. */
function describeOutcomes({ ok, rejected, fail, info }: Outcomes): string {
  const rejections = rejected === 0 ? "" : `${formatNumber(rejected)} rejected, `;
  return `${formatCount(ok, "operation")} succeeded, ${rejections}${formatNumber(fail)} failed, ${formatNumber(info)} unknown`;
}

/** A kind of operation that was sent and never answered was not tested. */
function explainUnansweredKinds(history: History): readonly string[] {
  const columns = columnsOf(history);
  const { count, type, f, names, errors } = columns;
  // The rejection of a transaction does not say which of its steps were executed.
  const isAnswered = (row: number): boolean =>
    type[row] === OK || (names[f[row]!] !== "txn" && isRejection(columns, row));
  // Other tools may leave out what a failed operation asked for, so only its name counts.
  const listKindsOf = (row: number): readonly string[] =>
    history.run === undefined ? [names[f[row]!]!] : listKinds(columns.operation(row));

  // Collect the kinds with unanswered operations, and then remove each kind that has an answer.
  const unanswered = new Map<string, number[]>();
  for (let row = 0; row < count; row++) {
    if (isAnswered(row)) continue;
    for (const kind of new Set(listKindsOf(row))) addTo(unanswered, kind, row);
  }
  for (let row = 0; row < count && unanswered.size > 0; row++) {
    if (isAnswered(row)) for (const kind of listKindsOf(row)) unanswered.delete(kind);
  }

  return [...unanswered].map(([kind, rows]) => {
    const error = errors.get(rows.at(-1)!)?.slice(0, ERROR_LENGTH_MAX);
    const quoted = error === undefined ? "" : `; the last ended with "${error}"`;
    return `no ${kind} was answered (${formatNumber(rows.length)} sent${quoted})`;
  });
}

/** With a smaller share of successes, almost everything has failed. */
export const SUCCESS_SHARE_MIN = 0.05;
/**
 * Long faults may explain why almost everything has failed. The history is still a test then, if it
 * has at least this many successes.
 */
export const FEW_SUCCESSES = 50;

/** Gives a reason if almost all operations failed, unless long faults explain that. */
function explainFewAnswers(history: History, outcomes: Outcomes): readonly string[] {
  // Rejections are answers, so a run in which they outweigh the failures has not mostly failed.
  const hasMostlyFailed = ({ ok, rejected, fail, info }: Outcomes): boolean =>
    ok < SUCCESS_SHARE_MIN * (ok + fail + info) && rejected < fail + info;
  if (!hasMostlyFailed(outcomes)) return [];

  const columns = columnsOf(history);
  const firstFault = history.faults[0]?.index ?? Infinity;
  const beforeFaults = countOutcomes(columns, (row) => columns.invoked[row]! < firstFault);
  const isDueToFaults = outcomes.ok >= FEW_SUCCESSES && !hasMostlyFailed(beforeFaults);
  return isDueToFaults
    ? []
    : [`only ${formatNumber(outcomes.ok)} of ${formatCount(columns.count, "operation")} succeeded`];
}

/** Faults that test durability. */
const CRASHES: ReadonlySet<string> = new Set(["kill", "damage", "new-address"]);

/**
 * Gives a reason if writes were tried before the last crash and none succeeded, because a crash can
 * lose only what was acknowledged. A crash that precedes all writes, for example at 0 s, is taken
 * as intended.
 */
function explainEarlyCrashes(history: History, { operations }: TestedOptions): readonly string[] {
  const last = history.faults.findLast(({ f, phase }) => phase === "begin" && CRASHES.has(f));
  if (last === undefined) return [];

  const columns = columnsOf(history);
  const { count, type, invoked, completed } = columns;
  let tried = 0;
  for (let row = 0; row < count && invoked[row]! < last.index; row++) {
    if (completed[row] === NEVER || completed[row]! > last.index) continue;
    if (!effectsOfRow(columns, row, operations).writes) continue;
    if (type[row] === OK) return [];
    tried++;
  }

  if (tried === 0) return [];
  return [
    `none of ${formatCount(tried, "write")} succeeded before ${nameFaults(history).get(last.fault)}, so there was nothing to lose`,
  ];
}

/** Maximum number of faults that are named per reason; further ones are counted. */
const NAMED_MAX = 5;

/**
 * Lists what is wrong with the faults: they never began, had no effect, never ended or hit nothing.
 */
const explainFaultProblems = (
  counts: Counts,
  faults: readonly FaultFacts[],
  history: History,
): string[] => {
  const nameOf = ({ id }: FaultFacts): string => nameFaults(history).get(id) ?? `fault ${id}`;
  const reasons: string[] = [];
  const addReasons = (found: readonly string[], more: string): void => {
    reasons.push(...found.slice(0, NAMED_MAX));
    if (found.length > NAMED_MAX) reasons.push(`${found.length - NAMED_MAX} more faults ${more}`);
  };

  // A history has only the id of a fault that never began, which would mean nothing to a reader.
  const omitted = faults.filter(({ began }) => !began).length;
  if (omitted > 0) reasons.push(`${formatCount(omitted, "planned fault")} never began`);

  const isKindEffective = (kind: string | null): boolean =>
    faults.some(({ f, effective }) => f === kind && effective === true);
  const ineffective = faults.filter(
    ({ f, effective, bypassed }) =>
      effective === false && (bypassed === true || !isKindEffective(f)),
  );
  addReasons(
    ineffective.map(
      (one) => `${nameOf(one)} had no effect (${one.evidence ?? "no evidence recorded"})`,
    ),
    "had no effect",
  );

  const open = faults.filter(({ began, ended }) => began && !ended);
  addReasons(
    open.map(
      (one) => `${nameOf(one)} never ended${one.evidence === null ? "" : ` (${one.evidence})`}`,
    ),
    "never ended",
  );

  if (counts.began > 0 && counts.overlapped === 0) reasons.push("no operation overlapped a fault");
  return reasons;
};

/** Such as `3 took effect, 1 had no effect`; empty if there was no fault. */
export function describeEffects(faults: readonly Pick<FaultFacts, "effective">[]): string {
  const count = (effective: boolean | null): number =>
    faults.filter((fault) => fault.effective === effective).length;
  return [
    ...(count(null) === faults.length ? [] : [`${count(true)} took effect`]),
    ...(count(false) === 0 ? [] : [`${count(false)} had no effect`]),
    ...(count(null) === 0 ? [] : [`${count(null)} of unknown effect`]),
  ].join(", ");
}

const describeFaults = (
  { began, overlapped }: Counts,
  facts: readonly FaultFacts[],
  history: History,
): string => {
  const during = `${formatCount(overlapped, "operation")} ran during ${formatCount(began, "fault")} (${describeEffects(facts)})`;

  const logged = new Set(history.faults.filter((one) => one.isUninterpreted).map(({ f }) => f));
  if (logged.size === 0) return began === 0 ? "there was no fault" : during;
  const others = `the nemesis logged ${formatList([...logged])}, which kvtest does not interpret`;
  return began === 0 ? others : `${during}; ${others}`;
};

const listKnownFaults = ({ faults }: History) => faults.filter((one) => !one.isUninterpreted);

/** The faults' intervals in event indexes, so that overlaps do not depend on the clock. */
const faultEventIntervals = (history: History) =>
  faultIntervals(listKnownFaults(history), Number.POSITIVE_INFINITY, ({ index }) => index);

const countOverlapping = (history: History, spans: readonly Interval[]): number => {
  if (spans.length === 0) return 0;
  const { f, invoked, completed } = columnsOf(history);
  const disjoint = mergeIntervals(spans);
  let count = 0;
  for (let row = 0; row < f.length; row++) {
    const end = completed[row] === NEVER ? Number.POSITIVE_INFINITY : completed[row]!;
    if (overlapsAny(disjoint, invoked[row]!, end)) count++;
  }
  return count;
};

/** Planned faults in their order, then faults that were not planned. */
export const summarizeFaults = (history: History, planned: readonly string[]): FaultFacts[] => {
  const ids = new Set([...planned, ...listKnownFaults(history).map(({ fault }) => fault)]);
  return [...ids].map((id) => {
    const begin = history.faults.find(({ fault, phase }) => fault === id && phase === "begin");
    const end = history.faults.findLast(({ fault, phase }) => fault === id && phase === "end");
    const { stuck, effective, evidence, bypassed } = fieldsOf(end?.value);
    return {
      id,
      f: begin?.f ?? end?.f ?? null,
      began: begin !== undefined,
      index: begin?.index ?? -1,
      ended: end !== undefined && stuck !== true,
      effective: typeof effective === "boolean" ? effective : null,
      evidence: textOf(evidence) ?? null,
      ...(bypassed === true && { bypassed }),
    };
  });
};

/** What a history records about one fault. */
interface FaultFacts {
  /** Id in faults.json. */
  readonly id: string;
  /** Fault kind, such as partition or kill; null for a planned fault that never began. */
  readonly f: string | null;
  readonly began: boolean;
  /** The index of the event with which it began, or -1 if it has none. */
  readonly index: number;
  readonly ended: boolean;
  /** Whether the fault took effect, as measured by the nemesis; null if not recorded. */
  readonly effective: boolean | null;
  /** How the nemesis measured the effect; null if not recorded. */
  readonly evidence: string | null;
  /**
   * Whether the nodes went around the fault. Its effect was then not tested, whatever other faults
   * did.
   */
  readonly bypassed?: boolean;
}

export interface TestedDetails {
  readonly outcomes: Outcomes;
  readonly okReads: number;
  readonly okWrites: number;
  /** The number of faults that were planned. */
  readonly planned: number;
  /** The number of faults that began. */
  readonly began: number;
  /** The number of faults that ended. */
  readonly ended: number;
  /** The number of faults that took effect. */
  readonly effective: number;
  /** Number of operations that overlap any fault. */
  readonly overlapped: number;
  readonly faults: readonly FaultFacts[];
  /** Why the run is inconclusive; empty if it is not. */
  readonly reasons: readonly string[];
  /** The errors that a reader must see whatever the verdict is, because the test may not be the one that was meant. */
  readonly notes?: readonly string[];
  /** Why most operations did not succeed. Absent if they did. */
  readonly failures?: string;
}

/** Describes the outcomes of several runs together. Empty if any run has not counted its own. */
export function sumOutcomes(all: readonly (Outcomes | undefined)[]): string {
  if (all.includes(undefined)) return "";

  const sum = (kind: keyof Outcomes): number => sumBy(all, (outcomes) => outcomes![kind]);
  return describeOutcomes({
    ok: sum("ok"),
    rejected: sum("rejected"),
    fail: sum("fail"),
    info: sum("info"),
  });
}
