/**
 * Checks logs with offsets, as in Kafka: all readers must see all messages of a log in the same
 * order.
 */

import { countBelow } from "../base/lists.js";
import { formatCount } from "../base/text.js";
import { clientOf, type History, type Operation } from "../history/operation.js";
import { columnsOf, withChanges } from "../history/operation-columns.js";
import type { Values } from "../history/values.js";
import { sortNumbers } from "../quantile.js";
import { RETRY_HINT } from "../sentence.js";
import type { Untested } from "../untested.js";
import type { CheckResult } from "../verdict.js";
import {
  collectWitness,
  completionOf,
  countOutcomes,
  type FindingDetails,
  formatCounts,
  locate,
  locateLongProof,
  summarizeFindings,
  unknownVerdict,
  unsupportedHistory,
  type WorkloadFinding,
} from "./evidence.js";
import { type Log, listLogSteps, type Poll, type Send } from "./log-steps.js";
import { findCommitted, findEarlyReads } from "./log-transactions.js";

type KafkaErrorKind =
  | "phantom"
  | "inconsistent-offset"
  | "duplicate"
  | "nonmonotonic-send"
  | "nonmonotonic-poll"
  | "skip"
  | "lost"
  | "committed-too-far";

export interface KafkaDetails extends FindingDetails {
  readonly sends: { readonly ok: number; readonly info: number; readonly fail: number };
  /** Number of logs in all successful polls. */
  readonly polls: number;
  /** Number of different messages that were read. */
  readonly read: number;
}

/**
 * Operations:
 *
 * - `send` has a key, and as its value a message that is unique in that log. Its result is the
 *   offset.
 * - `poll` returns for each key `{ from, committed?, messages: [[offset, message], ...] }`. `from`
 *   is the requested offset, and `committed` the committed offset if `from` was taken from it.
 * - `replay`: the same for polls from offset 0 until nothing new is returned.
 * - Jepsen's lists of sends and polls, see `log-steps.ts`. Each list is a transaction, see
 *   `log-transactions.ts`.
 *
 * Errors:
 *
 * - phantom: a message was read that was not sent before, or whose send had failed
 * - inconsistent-offset: two messages at one offset
 * - duplicate: one message at two offsets
 * - nonmonotonic-send: a process got a lower offset for a later message
 * - nonmonotonic-poll: the offsets in a poll do not increase, or start before `from`
 * - skip: a poll returned a message but not an earlier one at or after `from`
 * - lost: an acknowledged message is missing from every final replay, which is a replay that was
 *   invoked after all sends
 * - committed-too-far: a reader that starts at the committed offset misses a message whose offset
 *   nobody had committed
 * - precommitted-read, circular-read: a transaction polled a message before that was committed
 *
 * Offsets may have gaps, and polls may return nothing. `lost` is therefore a claim about the end of
 * the history. All other errors are proofs.
 *
 * Without a final replay, an acknowledged message that nobody polled may still be in its log, as an
 * element may be in a queue. If a later poll seems to have reached the end, the verdict is unknown.
 */
export const checkKafka = (history: History): CheckResult<KafkaDetails> => {
  const checker = "kafka";
  const steps = listLogSteps(history);
  const { sends, problem } = steps;

  // A run replays the logs after each trial. A message may be lost after such a read-back, so only
  // the replays of the last one are final.
  const readBackFrom =
    history.run?.findLast(({ f }) => f === "read-back" || f === "final")?.index ?? -1;
  const { values, missingFrom = Infinity } = columnsOf(history);
  const context = {
    values,
    readBackFrom,
    missingFrom,
    committed: findCommitted(steps),
  };
  const found = checkLogs(steps.listLogs(), context);
  const { unseen } = found;
  const errors = [...found.errors, ...findEarlyReads(history, steps)];
  const details: KafkaDetails = {
    sends: countOutcomes(sends.map(({ op }) => op)),
    polls: found.polls,
    read: found.read,
    ...summarizeFindings(errors),
  };

  if (problem !== null) {
    return unsupportedHistory(checker, locate(history, problem.op), problem.why, details);
  }

  const invoked = errors
    .filter(({ kind }) => kind === "lost")
    .map(({ proof }) => proof[0]!.invoked);
  const isMeasured = invoked.length > 0 || unseen.length === 0;
  const lostWrites = isMeasured ? { count: invoked.length, possibly: 0, invoked } : undefined;
  const [first] = errors;
  if (first !== undefined) {
    const because = `${first.because} (${formatCounts(details)})`;
    return {
      status: "invalid",
      checker,
      because,
      witness: collectWitness(first.proof),
      wholeProof: locateLongProof(first.proof),
      details,
      lostWrites,
    };
  }
  if (details.read === 0) return unknownVerdict(checker, "no message was read", details);

  const unread = `${formatCount(unseen.length, "acknowledged message")} went unread`;
  const end = unseen.length === 0 ? undefined : findLastPollAtEnd(history, steps.hasMessages);
  const overdue = end && unseen.find(({ op }) => completionOf(op) < end.invoked);
  if (end !== undefined && overdue !== undefined) {
    const because = `${unread}, such as ${formatMessage(values, overdue.message)} in log ${overdue.key} (${locate(history, overdue.op)}), although a later poll (${locate(history, end)}) was empty or final. That may be a loss or a delay: poll until every message has arrived`;
    return unknownVerdict(checker, because, details);
  }

  const returned = `the polls returned ${formatCount(details.read, "message")} of ${formatCount(found.logs, "log")} in the same order`;
  const because =
    unseen.length === 0
      ? `${returned}, among them all that were acknowledged`
      : `${returned}; ${unread}, and may still be there`;
  const untested = listUntested(history, sends);
  return { status: "valid", checker, because, witness: [], details, lostWrites, untested };
};

function listUntested(history: History, sends: readonly Send[]): readonly Untested[] {
  const { names, seeks } = columnsOf(history);
  const untested: Untested[] = [];
  if (names.includes("subscribe")) {
    const why = "its group may move a log at any time";
    untested.push({ what: ["whether a subscriber continues where it was"], why });
  }
  if (names.includes("assign") && seeks === null) {
    const why = "only history.edn says whether it seeks to the beginning";
    untested.push({ what: ["where a client continues after an assign"], why });
  }
  if (sends.some(({ op }, i) => op === sends[i - 1]?.op)) {
    const why = "a poll may end anywhere";
    untested.push({ what: ["whether the messages of a transaction appear at once"], why });
  }
  return untested;
}

/** The last successful poll that returned no message, or that is marked as final. */
function findLastPollAtEnd(history: History, hasMessages: Uint8Array): Operation | undefined {
  const { finalReads } = columnsOf(history);
  return history.operations.findLast(
    ({ f, type, invoked }) =>
      f === "poll" && type === "ok" && (hasMessages[invoked] !== 1 || finalReads.has(invoked)),
  );
}

/** What the checks of all logs have found. */
interface CheckedLogs {
  logs: number;
  polls: number;
  read: number;
  readonly errors: WorkloadFinding[];
  readonly unseen: Send[];
}

function checkLogs(logs: Iterable<Log>, context: Context): CheckedLogs {
  const found: CheckedLogs = { logs: 0, polls: 0, read: 0, errors: [], unseen: [] };
  for (const log of logs) {
    const check = new LogCheck(log, context);
    for (const error of check.run()) found.errors.push(error);
    for (const send of check.listUnseen()) found.unseen.push(send);
    found.logs++;
    found.polls += log.polls.length;
    found.read += check.countRead();
  }
  return found;
}

/** A message with its offset, as returned by a send or a poll. */
interface Observation {
  readonly offset: number;
  /** The code of the message. */
  readonly message: number;
  readonly op: Operation;
}

/** What is known about one message of a log. */
interface MessageRecord {
  send: Operation | undefined;
  /** The first observation that is no phantom. */
  first: Observation | undefined;
  isPolled: boolean;
  /** Whether a final replay has returned it. */
  isKept: boolean;
}

const formatMessage = (values: Values, message: number): string =>
  JSON.stringify(values.value(message));

const nameNode = ({ node }: Operation): string => node ?? "a node";

/** What the check of one log needs to know about the whole history. */
interface Context {
  /** Decodes its messages. */
  readonly values: Values;
  /** Only the replays after this event show what is kept. */
  readonly readBackFrom: number;
  /** From this event on, the history may lack sends, polls and seeks. */
  readonly missingFrom: number;
  /** See `findCommitted`. */
  readonly committed: ReadonlyMap<number, Operation>;
}

/** Finds the errors of one log. */
class LogCheck {
  readonly #log: Log;
  readonly #context: Context;
  /** The sends that are known to have happened, and those of them whose offset is known too. */
  readonly #due: readonly Send[];
  readonly #acknowledged: readonly (Send & Observation)[];
  readonly #finalReplays: ReadonlySet<Poll>;
  /** By the codes of the messages. */
  readonly #records = new Map<number, MessageRecord>();
  /** The first observation of each offset. */
  readonly #byOffset = new Map<number, Observation>();
  readonly #errors = new Map<string, WorkloadFinding>();

  constructor(log: Log, context: Context) {
    const { readBackFrom, committed } = context;
    this.#log = log;
    this.#context = context;
    this.#due = log.sends.filter(({ op }) => op.type === "ok" || committed.has(op.invoked));
    this.#acknowledged = this.#due.filter(
      (send): send is Send & Observation => send.offset !== null,
    );

    const finalFrom = log.sends.reduce(
      (last, { op }) => Math.max(last, completionOf(op)),
      readBackFrom,
    );
    // Most polls have ended before that, and need no look at their operations.
    this.#finalReplays = new Set(
      log.polls.filter(
        ({ op, completion }) =>
          completion > finalFrom && op.f === "replay" && op.invoked > finalFrom,
      ),
    );
  }

  /** The number of different messages that the polls returned. Call `run` first. */
  countRead(): number {
    let count = 0;
    for (const { isPolled } of this.#records.values()) if (isPolled) count++;
    return count;
  }

  /** The acknowledged sends whose messages nobody read, and that no final replay has covered. */
  listUnseen(): readonly Send[] {
    if (this.#finalReplays.size > 0) return [];
    return this.#due.filter(({ message }) => !this.#recordOf(message).isPolled);
  }

  run(): readonly WorkloadFinding[] {
    this.#checkObservations();
    this.#checkSendOrder();
    const offsets = sortNumbers(this.#byOffset.keys());
    for (const poll of this.#log.polls) this.#checkPoll(poll, offsets);
    this.#checkCommitted(offsets);
    this.#checkLost();
    return [...this.#errors.values()];
  }

  /** Several readers can find the same error, so it is identified by its text. */
  #add(kind: KafkaErrorKind, what: string, proof: readonly Operation[]): void {
    const because = `log ${this.#log.key}: ${what}`;
    if (this.#errors.has(because)) return;

    const commits = proof.flatMap(({ invoked }) => this.#context.committed.get(invoked) ?? []);
    this.#errors.set(because, { kind, because, proof: [...proof, ...commits] });
  }

  #format(message: number): string {
    return formatMessage(this.#context.values, message);
  }

  #recordOf(message: number): MessageRecord {
    let record = this.#records.get(message);
    if (record === undefined) {
      record = { send: undefined, first: undefined, isPolled: false, isKept: false };
      this.#records.set(message, record);
    }
    return record;
  }

  #checkObservations(): void {
    const { sends, polls } = this.#log;
    for (const { op, message } of sends) this.#recordOf(message).send = op;
    for (const send of this.#acknowledged) this.#observe(send, completionOf(send.op));

    for (const poll of polls) {
      const { op, completion, messages } = poll;
      const isFinal = this.#finalReplays.size > 0 && this.#finalReplays.has(poll);
      for (let i = 0; i < messages.count; i++) {
        const observation = { offset: messages.offsetAt(i), message: messages.messageAt(i), op };
        const record = this.#observe(observation, completion);
        record.isPolled = true;
        record.isKept ||= isFinal;
      }
    }
  }

  /**
   * Every message that was observed must have been sent, and must have an offset of its own.
   * `completion` is that of the observing operation.
   */
  #observe(observation: Observation, completion: number): MessageRecord {
    const { offset, message, op } = observation;
    const record = this.#recordOf(message);
    const { send } = record;
    if (send === undefined && completion >= this.#context.missingFrom) return record;
    if (send === undefined || send.type === "fail" || send.invoked > completion) {
      const why =
        send?.type === "fail" ? "although its send had failed" : "which was not sent before";
      const what = `${nameNode(op)} returned message ${this.#format(message)}, ${why}`;
      this.#add("phantom", what, [op]);
      return record;
    }
    // Every reader sees the message, and only the first one says anything new.
    if (record.first?.offset === offset) return record;

    const sameOffset = this.#byOffset.get(offset);
    if (sameOffset === undefined) {
      this.#byOffset.set(offset, observation);
    } else if (sameOffset.message !== message) {
      const what = `offset ${offset} has message ${this.#format(sameOffset.message)} and message ${this.#format(message)}`;
      this.#add("inconsistent-offset", what, [sameOffset.op, op]);
    }

    record.first ??= observation;
    if (record.first.offset !== offset) {
      const what = `message ${this.#format(message)} has offset ${record.first.offset} and offset ${offset}`;
      this.#add("duplicate", `${what}; ${RETRY_HINT}`, [record.first.op, op]);
    }
    return record;
  }

  #checkSendOrder(): void {
    const latest = new Map<number, Observation>();
    for (const send of this.#acknowledged) {
      const { op, offset, message } = send;
      const before = latest.get(op.process);
      latest.set(op.process, send);
      if (before === undefined || before.offset < offset) continue;
      const what = `client ${clientOf(op)} got offset ${before.offset} for message ${this.#format(before.message)}, then offset ${offset} for message ${this.#format(message)}`;
      this.#add("nonmonotonic-send", what, [before.op, op]);
    }
  }

  #checkPoll({ op, completion, from, after, messages }: Poll, offsets: Float64Array): void {
    if (messages.count === 0) return;
    const proof = after === undefined ? [op] : [after, op];

    // A missing operation may have moved the client, or polled what nobody else has.
    const lastEvent = after === undefined ? Number.MAX_VALUE : completion;
    const mayBeginAnywhere = lastEvent >= this.#context.missingFrom;
    let lowestExpected = mayBeginAnywhere ? messages.offsetAt(0) : from;
    for (let i = 0; i < messages.count; i++) {
      const offset = messages.offsetAt(i);
      if (offset < lowestExpected) {
        const before =
          lowestExpected === from
            ? `for a poll from offset ${from}`
            : `after offset ${lowestExpected - 1}`;
        this.#add(
          "nonmonotonic-poll",
          `${nameNode(op)} returned offset ${offset} ${before}`,
          proof,
        );
        return;
      }

      const hasGap = offset > lowestExpected;
      const skipped = hasGap ? offsets[countBelow(offsets, lowestExpected)] : undefined;
      if (skipped !== undefined && skipped < offset) {
        const missed = this.#byOffset.get(skipped)!;
        const what = `${nameNode(op)} returned offset ${offset} without message ${this.#format(missed.message)} at offset ${skipped} for a poll from offset ${from}`;
        this.#add("skip", what, [missed.op, ...proof]);
      }
      lowestExpected = offset + 1;
    }
  }

  /**
   * Checks that no committed offset lies beyond what clients can have committed. A client commits
   * the highest offset of each poll, so every poll that has been invoked may have committed its
   * offsets.
   */
  #checkCommitted(offsets: Float64Array): void {
    const { polls } = this.#log;
    const mayLackCommits = Number.isFinite(this.#context.missingFrom);
    if (mayLackCommits || polls.every(({ committed }) => committed === null)) return;

    const byInvocation = polls
      .filter(({ op }) => op.f === "poll")
      .toSorted((a, b) => a.op.invoked - b.op.invoked);
    const byCompletion = polls.toSorted((a, b) => a.completion - b.completion);

    // `highest` is the highest offset that anybody can have committed by the end of the current
    // poll, or -1 if nothing can have been committed.
    let next = 0;
    let highest = -1;
    for (const { op, completion, committed } of byCompletion) {
      while (next < byInvocation.length && byInvocation[next]!.op.invoked < completion) {
        const { messages } = byInvocation[next]!;
        for (let i = 0; i < messages.count; i++) highest = Math.max(highest, messages.offsetAt(i));
        next++;
      }

      const missedOffset = offsets[countBelow(offsets, highest + 1)];
      if (committed === null || missedOffset === undefined || missedOffset >= committed) continue;

      const missed = this.#byOffset.get(missedOffset)!;
      const actual =
        highest < 0 ? "nothing had been committed" : `clients had committed at most ${highest}`;
      const what = `${nameNode(op)} returned the committed offset ${committed}, but ${actual}: readers miss message ${this.#format(missed.message)} at offset ${missedOffset}`;
      this.#add("committed-too-far", what, [missed.op, op]);
    }
  }

  #checkLost(): void {
    const [replay] = this.#finalReplays;
    if (replay === undefined) return;

    for (const { op, offset, message } of this.#acknowledged) {
      if (this.#recordOf(message).isKept) continue;
      const what = `message ${this.#format(message)} was acknowledged with offset ${offset}, but is missing at the end`;
      this.#add("lost", what, [op, replay.op]);
    }
  }
}

/**
 * Jepsen restarts a client with the operation `crash`. It is no request, and as a rule gets no
 * answer. If it does, it stays, because it shows where the process forgot its positions.
 */
export const withoutClientCrashes = (history: History): History =>
  columnsOf(history).names.includes("crash")
    ? withChanges(history, ({ f, type }) => (f === "crash" && type !== "ok" ? null : {}))
    : history;
