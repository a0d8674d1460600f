/**
 * Checks that a database was tested to the end, and says what the run covered. This check is needed
 * because a database that stops answering violates no consistency model.
 *
 * The *baseline* is what the database served before the first fault (see `run-record.ts`).
 */

import { addTo, countEach } from "../base/lists.js";
import { formatCount } from "../base/text.js";
import { type Finding, locateInTrial } from "../finding.js";
import type { History, Operation } from "../history/operation.js";
import { columnsOf, OK } from "../history/operation-columns.js";
import { isMismatchError } from "../history/outcome.js";
import { finishSentence } from "../sentence.js";
import type { Untested } from "../untested.js";
import type { CheckResult } from "../verdict.js";
import { type BlockedKeys, findBlockedKeys } from "./blocked-keys.js";
import { excuseOnce, joinIfAny } from "./excuses.js";
import { readCause } from "./exit-cause.js";
import { blameMachine } from "./machine.js";
import {
  type FailedService,
  fieldsOf,
  markLoad,
  nodeReturn,
  type Remark,
  type RunRecord,
  readRunRecord,
  readSpared,
  WALK,
} from "./run-record.js";
import {
  ANY_OPERATION,
  ANY_UPDATE,
  describeFailures,
  errorName,
  listServiceKinds,
  listSilentNodes,
} from "./services.js";
import type { Reached } from "./situation-count.js";
import { countSituations, describeMissed, listMissed } from "./situations.js";
import { describeExit } from "./survival.js";
import {
  effectsOf,
  effectsOfRow,
  FEW_SUCCESSES,
  SUCCESS_SHARE_MIN,
  summarizeFaults,
} from "./tested.js";

export type { Untested };

/** What a run covered, in words. Each field is empty if there is nothing to say. */
interface Coverage {
  /** The trials that were tested, such as `leader isolated, all nodes killed (3 times)`. */
  readonly trials: string;
  /**
   * The nodes at which operations of clients succeeded, such as
   * `n1 (reads and writes); n2, n3 (reads)`.
   */
  readonly served: string;
  /**
   * What the final reads verified, such as
   * `the last write to each of 312 keys, of 1,618 acknowledged writes in all`.
   */
  readonly readBack: string;
  readonly untested: readonly Untested[];
}

const NO_COVERAGE: Coverage = { trials: "", served: "", readBack: "", untested: [] };

export interface CompletionDetails extends Coverage {
  /** The situations that the database went through; null if the run had no faults. */
  readonly reached: Reached | null;
  /** Absent unless keys have stayed blocked while most nodes were there. */
  readonly blocked?: BlockedKeys;
  /** Whether a takeover or another situation is all that a pass lacks. */
  readonly hasMissedAim: boolean;
  /** Set if all that a pass lacks is a power failure that reaches the files with the data. */
  readonly hasMissedData?: boolean;
  readonly interrupted: boolean;
  /** If the run was stopped while it waited for the database to serve or agree: what was wrong. */
  readonly abandonedWait?: string;
  /** Whether the run was interrupted, or ended after its baseline. */
  readonly endedEarly: boolean;
  /** Whether the database worked after the last fault, however little it did before. */
  readonly recovered: boolean;
  /** What is missing for a pass; empty if nothing is. */
  readonly reasons: readonly string[];
}

/**
 * `valid` if the run reached its end and, after its last trial, the database accepted a write,
 * answered all final reads and served clients on every node that should. Otherwise `unknown`, with
 * what is missing and where. Never `invalid`.
 */
export function checkCompletion(
  history: History,
  record: RunRecord | null,
): CheckResult<CompletionDetails> {
  const silent = record?.end === "complete" ? explainSilentNodes(record) : null;
  const { atEnd, before } =
    record?.end === "complete"
      ? (silent ?? listMissing(history, record))
      : { atEnd: [describeEarlyEnd(history, record)], before: [] };
  const shared = (record?.sharedFiles ?? [])
    .slice(0, 1)
    .map((file) => `the nodes share files, such as ${file}`);
  const spared = history.faults
    .flatMap(({ value }) => readSpared(value))
    .filter(({ preventsPass }) => preventsPass)
    .slice(0, 1)
    .map(({ what, why }) => `${what} were not tested, although that file has the data: ${why}`);
  const reasons = [
    ...(record?.unwritable ? [record.unwritable.why] : []),
    ...shared,
    ...atEnd,
    ...before,
    ...spared,
  ];

  // Whatever else is missing explains why the trials fell short, so it is said instead.
  const reached = countSituations(history);
  const missedAim = reasons.length === 0 ? explainMissedAim(record!, reached) : "";
  if (missedAim !== "") reasons.push(missedAim);

  const coverage = record === null ? NO_COVERAGE : describeCoverage(history, record);
  const parts = {
    "Served by": coverage.served,
    Trials: coverage.trials,
    "Read back": coverage.readBack,
    "Not tested": coverage.untested
      .map(({ what, why }) => `${what.join(", ")} (${why})`)
      .join("; "),
    "Files from before the run": record?.earlierFiles?.join(", ") ?? "",
  };
  const covered = Object.entries(parts).flatMap(([name, text]) =>
    text === "" ? [] : `${name}: ${text}.`,
  );

  const interrupted = record?.end === "interrupted";
  return {
    checker: "completed",
    status: reasons.length === 0 ? "valid" : "unknown",
    because: reasons.length === 0 ? covered.join(" ") : `${reasons.join("; ")}.`,
    role: "evidence",
    witness: [],
    excuses: joinIfAny(record?.excuses ?? []),
    details: {
      reached,
      blocked: record === null ? undefined : findBlockedKeys(history, record),
      hasMissedAim: missedAim !== "",
      hasMissedData: (spared.length > 0 && reasons.length === 1) || undefined,
      interrupted,
      abandonedWait: record?.end === "complete" ? undefined : record?.parked,
      endedEarly: interrupted || silent !== null,
      recovered: atEnd.length === 0,
      reasons,
      ...coverage,
    },
  };
}

/**
 * Says what the trials were to bring about and did not. Empty if a pass needs nothing more. A walk only
 * gives its situation a chance, and its search judges all walks together.
 */
function explainMissedAim({ failover }: RunRecord, reached: Reached | null): string {
  if (failover?.state === "blocked") return failover.blocked;

  const missed = listMissed(reached).filter(({ trials }) => trials.some((name) => name !== WALK));
  return describeMissed(missed).slice(0, -1);
}

/**
 * Judges a run in which kvtest gave up waiting for the database to recover.
 *
 * The verdict is `invalid` if the database no longer served what it had served before the first
 * fault. It is `unknown` if the machine explains the failure, or if the history has no baseline to
 * compare with. Returns null if the database recovered.
 */
export function checkRecovery(history: History, record: RunRecord): CheckResult<null> | null {
  const { unrecovered, restarted, trials, baseline } = record;
  if (unrecovered === null || unrecovered.endedByWrite) return null;

  // A service that returned after kvtest gave up is not lost, unless the user set the time limit.
  const { index, waitedMs, isUserLimit } = unrecovered;
  const later = { from: index, to: restarted?.from ?? Infinity };
  const lost = unrecovered.lost.filter(
    (service) => isUserLimit === true || !isServedIn(later, service, history),
  );
  if (lost.length === 0 && unrecovered.lost.length > 0) return null;

  const name = trials.findLast(({ from }) => from < index)?.name ?? "";
  const services =
    lost.length === 0 ? "the database did not serve its clients" : describeFailures(lost);
  const unnamed = baseline?.hasStopped ? "its first requests" : "the last fault";
  const what = `${(waitedMs / 1000).toFixed(0)} s after ${name === "" ? unnamed : `the trial "${name}"`}, ${services}`;
  const verdict = { checker: "recovered", role: "evidence", witness: [], details: null } as const;

  if (baseline === null) {
    const because = `${what}, but the history does not record what it served before.`;
    return { ...verdict, status: "unknown", because };
  }
  // The store may well have carried out the writes that it has answered in other words.
  const { reverted = -1 } = trials.findLast(({ from }) => from < index) ?? {};
  const isAnswered = history.run!.some(
    (event) =>
      event.f === "excused" &&
      fieldsOf(event.value)["reason"] === "unknown-reply" &&
      event.index > reverted,
  );
  if (isAnswered) {
    return {
      ...verdict,
      status: "unknown",
      because: `${what}, but it answered writes in a new form.`,
    };
  }
  const blame = blameMachine(record, unrecovered);
  if (blame !== null) {
    const excuses = [excuseOnce(blame.reason, what)];
    return { ...verdict, status: "unknown", because: `${what}, but ${blame.why}.`, excuses };
  }

  const failed = history.operations.findLast((op) => op.invoked < index && op.type !== "ok");
  const limit = isUserLimit
    ? "That was the time that --recovery-timeout allows."
    : "To allow more time than the default, set --recovery-timeout.";
  const because = `${what}. Such requests worked earlier. ${limit}${describeRestart(record, lost)}`;

  // Even an exit that the test allows may be the reason.
  const scene = locateInTrial(index, history);
  const exit = record.exits.findLast((one) => scene.from < one.index && one.index < index);
  const finding: Finding = {
    pattern: "no service",
    variant: identifyHang(lost),
    what: finishSentence([because]),
    why: exit && [`More time may not help, because ${describeExit(exit)}.`],
    scene,
    picture: exit && { kind: "log", node: exit.node, lines: readCause(exit).lines },
  };
  const witness = [failed?.invoked ?? index];
  return { ...verdict, status: "invalid", because, witness, findings: [finding] };
}

/**
 * The kinds of requests that fail, with the names of their errors. Which nodes are hit is mostly chance,
 * and so is whether the clients or the probes have noticed it.
 */
function identifyHang(lost: readonly FailedService[]): string {
  const plainKinds = new Map([
    [ANY_UPDATE, "write"],
    [ANY_OPERATION, "read"],
  ]);
  const names = lost.map(
    ({ kind, error }) => `${plainKinds.get(kind) ?? kind} ${errorName(error)}`,
  );
  return [...new Set(names)].sort().join();
}

function describeRestart({ restarted }: RunRecord, lost: readonly FailedService[]): string {
  if (restarted === undefined) return "";

  // The probes after a restart have keys of their own.
  const which = lost.some(({ key }) => key !== undefined) ? " of other keys" : "";
  return restarted.serves
    ? ` After a restart of all nodes, reads and writes${which} succeeded again.`
    : ` A restart of all nodes did not help within ${(restarted.waitedMs / 1000).toFixed(0)} s.`;
}

/** Whether an operation that ended between these two events shows this service. */
function isServedIn(
  { from, to }: { from: number; to: number },
  service: FailedService,
  history: History,
): boolean {
  const declared = readRunRecord(history)?.operations;
  return history.operations.some((op) => {
    if (op.type !== "ok" || isMismatchError(op.error)) return false;
    if (op.completed! < from || op.completed! >= to) return false;

    // A service without a node or a key is shown by an operation on any node or key.
    const isSamePlace = (service.node ?? op.node) === op.node && (service.key ?? op.key) === op.key;
    const { writes } = effectsOf(op.f, op.value, declared);
    return isSamePlace && listServiceKinds(op, writes).includes(service.kind);
  });
}

/**
 * A run ends after its baseline if some node serves no client. Returns that reason, with the line
 * that the definition may lack, or null if the run went on.
 */
function explainSilentNodes({ serving, baseline }: RunRecord): MissingEvidence | null {
  const silent = baseline === null ? [] : listSilentNodes(serving, baseline);
  if (baseline === null || baseline.hasStopped || silent.length === 0) return null;

  const { error = "" } = baseline.failed.findLast(({ node }) => node === silent[0]) ?? {};
  const others = serving.filter((node) => !silent.includes(node));
  const advice = `if that is intended, add "clientNodes: leader" or "clientNodes: [${others.join(", ")}]" to the definition`;
  return {
    atEnd: [],
    before: [
      `${silent.join(", ")} served no operation even without faults ("${error.slice(0, ERROR_LENGTH_MAX)}"); ${advice}`,
    ],
  };
}

function describeEarlyEnd({ run = [] }: History, record: RunRecord | null): string {
  if (record === null) return "the history does not record how the run ended";
  const parked = record.parked === undefined ? "" : `, while it waited because ${record.parked}`;
  return record.end === "interrupted"
    ? `the run was interrupted after ${((run.at(-1)?.time ?? 0) / 1e9).toFixed(1)} s${parked}`
    : `the run was interrupted: its history stops before the end${parked}`;
}

/** What keeps a run from passing, in words. */
interface MissingEvidence {
  /** What is missing after the last trial. */
  readonly atEnd: readonly string[];
  /** What is missing in the trials, or before them. */
  readonly before: readonly string[];
}

const MIXED_ADVICE = " (if that is intended, add mixed-versions to withoutFaults)";

/** Lists what a run that reached its end lacks for a pass. */
function listMissing(history: History, record: RunRecord): MissingEvidence {
  // Such a hang cuts the run short, which explains all that is missing.
  if (record.unrecovered?.endedByWrite) {
    const { lost, waitedMs } = record.unrecovered;
    const hang = `after ${(waitedMs / 1000).toFixed(0)} s without a write, ${describeFailures(lost)}`;
    return { atEnd: [`${hang}, but reads succeeded again after a write`], before: [] };
  }

  const { servedEver, servedAtEnd, failedAtEnd, hasLateWrite, hasEarlierWrite, load } =
    surveyOperations(history, record);
  const quoteErrorAt = (nodes: readonly string[]): string =>
    quoteError(failedAtEnd.filter((op) => nodes.includes(op.node ?? "")));

  const atEnd: string[] = [];
  const silent = record.serving.filter((name) => !servedAtEnd.has(name));
  const after = history.faults.length === 0 ? "at the end" : "after the last fault";
  if (silent.length > 0) {
    const mayBeIntended =
      silent.length < record.serving.length && !silent.some((name) => servedEver.has(name));
    const hint = mayBeIntended
      ? ' (if that is intended, name the others or "leader" in clientNodes of the definition)'
      : "";
    atEnd.push(`${silent.join(", ")} served no operation ${after}${quoteErrorAt(silent)}${hint}`);
  }
  if (!hasLateWrite) {
    // Nodes that never accept a write do not say why the others no longer do.
    const { services = [] } = record.baseline ?? {};
    const writers = services.flatMap(({ node, kind }) => (kind === "write" ? (node ?? []) : []));
    const error = silent.length === 0 ? quoteErrorAt(writers) || quoteError(failedAtEnd) : "";
    atEnd.push(`no write succeeded ${after}${error}`);
  }

  if (!record.hasFinalReads) {
    // Failed final reads are repeated until kvtest gives up, so the last failures are theirs.
    const lastFailures = failedAtEnd.slice(-LAST_FAILURES);
    const unread = [...new Set(lastFailures.flatMap((op) => op.node ?? []))].sort();
    const where = unread.length === 0 ? "" : ` on ${unread.join(", ")}`;

    // A workload may read with another operation, such as taking a lock to see that it is free.
    const last = lastFailures.at(-1);
    const isPlainRead = last === undefined || last.f === "read" || last.key === null;
    const how = isPlainRead ? "" : ` (${last.f} of ${last.key})`;
    const error = atEnd.length === 0 ? quoteErrorAt(unread) : "";
    atEnd.push(`the final reads${how} did not succeed${where}${error}`);
  }

  // Whether an emptied node gets its data is a question of convergence, which has its own check.
  const before = (history.run ?? []).flatMap(({ f, value }) => {
    const wait = f === "returned" ? nodeReturn.safeParse(value).data : undefined;
    return wait?.after === "upgrade" && wait.missing !== null ? wait.missing + MIXED_ADVICE : [];
  });
  if (record.unrecovered !== null && checkRecovery(history, record) === null) {
    before.push("the database served again only after kvtest had given up waiting for it");
  }
  for (const name of record.writing ?? []) {
    const writes = history.operations.filter(
      (op) => op.node === name && effectsOf(op.f, op.value, record.operations).writes,
    );
    if (!silent.includes(name) && writes.length > 0 && !writes.some((op) => op.type === "ok")) {
      before.push(
        `${name} accepted no write${quoteError(writes)} (if that is intended, change writeNodes of the definition)`,
      );
    }
  }

  if (hasLateWrite && !hasEarlierWrite) {
    before.push("no write succeeded during the trials");
  } else if (load.succeeded < Math.min(FEW_SUCCESSES, SUCCESS_SHARE_MIN * load.attempted)) {
    before.push(
      `only ${load.succeeded} of ${formatCount(load.attempted, "operation")} succeeded during the trials`,
    );
  }
  return { atEnd, before };
}

/** This many failures are enough to name each node at which the final reads were repeated. */
const LAST_FAILURES = 20;

/** What the nodes served. "At the end" and "late" mean after the last fault was reverted. */
function surveyOperations(history: History, record: RunRecord) {
  const columns = columnsOf(history);
  const { count, type, node, nodes, invoked } = columns;
  const isLoad = markLoad(history);
  const { reverted } = record.trials.at(-1)!;
  const walks = record.trials.filter(({ isWalk }) => isWalk);

  const servedEver = new Set<string>();
  const servedAtEnd = new Set<string>();
  const failedAtEnd: Operation[] = [];
  const load = { attempted: 0, succeeded: 0 };
  let hasLateWrite = false;
  let hasEarlierWrite = false;

  for (let row = 0; row < count; row++) {
    const isLate = invoked[row]! > reverted;
    // Most requests of a walk go to nodes that cannot serve them, so their failures do not count.
    if (!walks.some(({ from, to }) => from < invoked[row]! && invoked[row]! < to)) {
      load.attempted += isLoad[row]!;
    }
    if (type[row] !== OK) {
      if (isLate) failedAtEnd.push(columns.operation(row));
      continue;
    }

    const name = nodes[node[row]!] ?? "";
    load.succeeded += isLoad[row]!;
    servedEver.add(name);
    if (isLate) {
      servedAtEnd.add(name);
      hasLateWrite ||= effectsOfRow(columns, row, record.operations).writes;
    } else {
      hasEarlierWrite ||= effectsOfRow(columns, row, record.operations).writes;
    }
  }
  return { servedEver, servedAtEnd, failedAtEnd, hasLateWrite, hasEarlierWrite, load };
}

/** A database may answer with a whole page of HTML, and a reason should fit into a line or two. */
const ERROR_LENGTH_MAX = 120;

/** The most frequent error of these operations, as the end of a sentence. Empty if none has one. */
function quoteError(failed: readonly Operation[]): string {
  const counts = countEach(failed.flatMap(({ error }) => error ?? []));
  const [mostFrequent] = [...counts].sort(([, a], [, b]) => b - a);
  if (mostFrequent === undefined) return "";

  const [error, count] = mostFrequent;
  return `: ${formatCount(count, "operation")} ended with "${error.slice(0, ERROR_LENGTH_MAX)}"`;
}

const DEPOSED_LEADER: Remark = {
  what: "reads at a deposed leader",
  why: "add a `leader` request to the definition",
  isOptIn: true,
};

/** A trial counts as tested if one of its faults took effect. */
function describeCoverage(history: History, record: RunRecord): Coverage {
  const facts = summarizeFaults(history, []);
  const tested: string[] = [];
  const ineffective: Remark[] = [];

  for (const { name, from, to, cast, isWalk } of record.trials) {
    if (cast?.isConfirmed === false) {
      ineffective.push({ what: name, why: "no leader was found, so it may have hit other nodes" });
      continue;
    }

    const trialFaults = facts.filter(({ index }) => index > from && index < to);
    const isEffective = (kind: string | null) =>
      trialFaults.some(({ f, effective }) => f === kind && effective !== false);
    const kinds = [...new Set(trialFaults.map(({ f }) => f))];
    const missed = kinds.filter((kind) => !isEffective(kind));
    // A trial without faults counts as tested too.
    if (missed.length === 0 || missed.length < kinds.length) tested.push(name);
    // A step of a walk may be over before any message has met its fault. Other walks make up for it.
    if (missed.length > 0 && !isWalk) {
      ineffective.push({
        what: kinds.length > 1 || name === "" ? missed.join(", ") : name,
        why: "no effect",
      });
    }
  }

  const failAbsent = record.baseline?.failAbsent ?? [];
  if (failAbsent.length > 0) {
    ineffective.push({
      what: "final reads of absent keys",
      why: `${failAbsent.join(", ") || "the database"} fails to read them even without faults`,
    });
  }

  // A trial or a kind of fault that had no effect once is not reported if it was effective another time.
  const hadEffect = (what: string): boolean =>
    tested.includes(what) || facts.some(({ f, effective }) => f === what && effective === true);
  const remarks = [
    ...(record.excuses.some(({ reason }) => reason === "unknown-leader") ? [DEPOSED_LEADER] : []),
    ...history.faults.flatMap(({ value }) => readSpared(value)),
    ...ineffective.filter(({ what }) => !hadEffect(what)),
    ...(record.untested ?? []),
  ];
  const byReason = new Map<string, string[]>();
  for (const { what, why } of remarks) addTo(byReason, why, what);

  return {
    trials: [...countEach(tested)]
      .map(([name, times]) => (times === 1 ? name : `${name} (${times} times)`))
      .join(", "),
    served: describeServed(history, record),
    readBack: describeReadBack(history, record),
    untested: [...byReason].map(([why, all]) => ({
      what: [...new Set(all)],
      why,
      isOptIn: remarks.find((one) => one.why === why)!.isOptIn,
      isLargest: why === DEPOSED_LEADER.why || undefined,
    })),
  };
}

/** Groups the nodes by what they served. See `Coverage.served`. */
function describeServed(history: History, { operations }: RunRecord): string {
  const columns = columnsOf(history);
  const { count, type, node, nodes } = columns;
  const byNode = new Map<string, { reads: boolean; writes: boolean }>();
  for (let row = 0; row < count; row++) {
    const name = nodes[node[row]!] ?? null;
    if (name === null) continue;

    if (!byNode.has(name)) byNode.set(name, { reads: false, writes: false });
    const served = byNode.get(name)!;
    if (type[row] !== OK || (served.reads && served.writes)) continue;
    served[effectsOfRow(columns, row, operations).writes ? "writes" : "reads"] = true;
  }

  // Shorter names come first, so that n2 is before n10.
  const sorted = [...byNode].sort(([a], [b]) => a.length - b.length || (a < b ? -1 : 1));
  const byService = new Map<string, string[]>();
  for (const [name, { reads, writes }] of sorted) {
    let served = "nothing";
    if (reads) served = writes ? "reads and writes" : "reads";
    else if (writes) served = "writes";

    addTo(byService, served, name);
  }
  return [...byService].map(([what, all]) => `${all.join(", ")} (${what})`).join("; ");
}

/**
 * Says what the final reads verified. A register shows only its last write, whereas other objects
 * show the result of all writes.
 */
function describeReadBack(history: History, { finalFrom, operations }: RunRecord): string {
  const columns = columnsOf(history);
  const { count, type, f, names, key, invoked } = columns;
  const written = new Set<number>();
  const read = new Set<number>();
  let writes = 0;
  let reads = 0;
  let hasRegisters = true;

  for (let row = 0; row < count; row++) {
    const name = names[f[row]!]!;
    if (type[row] !== OK) continue;
    hasRegisters &&= ["read", "write", "cas"].includes(name);
    if (invoked[row]! > (finalFrom ?? Infinity)) {
      reads++;
      if (written.has(key[row]!)) read.add(key[row]!);
    } else if (effectsOfRow(columns, row, operations).writes) {
      writes++;
      written.add(key[row]!);
    }
  }

  const all = formatCount(writes, "acknowledged write");
  if (reads === 0) return `none of ${all} at the end of the run`;
  return hasRegisters
    ? `the last write to each of ${formatCount(read.size, "key")}, of ${all} in all`
    : `the result of ${all}, in ${formatCount(reads, "final operation")}`;
}
