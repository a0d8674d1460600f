/**
 * Finds the sends and polls among the operations on logs. kvtest records each as an operation of
 * its own (see `checkKafka`). In Jepsen and Maelstrom, an operation is a list of steps:
 *
 *     [:send key message]  returns  [:send key [offset message]]
 *     [:poll]              returns  [:poll {key [[offset message] ...]}]
 */

import { isArray, isObject, type Json, sameJson } from "../base/json.js";
import { addTo, countBelow } from "../base/lists.js";
import { formatShort } from "../counterexample/counterexample.js";
import { Interner } from "../history/canonical.js";
import { CodeNumbers } from "../history/elements.js";
import { Ints } from "../history/growable.js";
import { groupRows } from "../history/int-columns.js";
import { copyOperation, type History, type Operation } from "../history/operation.js";
import { columnsOf, type OperationColumns } from "../history/operation-columns.js";
import { NULL } from "../history/values.js";
import { sortNumbers } from "../quantile.js";

/** The part of a poll or replay that concerns one log. */
export interface Poll {
  readonly op: Operation;
  readonly key: string;
  readonly from: number;
  /** The earlier poll or the seek from which `from` was inferred, if any. */
  readonly after?: Operation;
  readonly committed: number | null;
  readonly messages: readonly (readonly [offset: number, message: Json])[];
}

/** The sends and polls of one log, in the order of their invocations. */
export interface Log {
  readonly key: string;
  readonly sends: readonly Operation[];
  readonly polls: readonly Poll[];
}

export interface LogSteps {
  /** Each has its log as the key, its message as the value, and its offset as the result. */
  readonly sends: readonly Operation[];
  /** Builds one log at a time. Every reader polls every log, so all polls would take much memory. */
  listLogs(): Iterable<Log>;
  /** The first operation of which some part could not be read, or null. */
  readonly problem: { readonly op: Operation; readonly why: string } | null;
}

/** Whether an operation is a list of steps that begins with a send or a poll. */
export function hasLogSteps({ key, value }: Operation): boolean {
  const first = key === null && isArray(value) ? value[0] : undefined;
  return isArray(first) && (first[0] === "send" || first[0] === "poll");
}

/** Whether an operation succeeded, but has a poll that does not say what it returned. */
export function lacksPolledMessages(op: Operation): boolean {
  if (op.type !== "ok" || !hasLogSteps(op)) return false;
  return toList(op.result).some(
    (answer) => isArray(answer) && answer.length === 1 && answer[0] === "poll",
  );
}

export function listLogSteps(history: History): LogSteps {
  const reader = new StepReader(history);
  for (const row of history.operations.keys()) reader.take(row);
  return reader;
}

/**
 * A *position* says where the next poll of a log continues. It is the number of the previous poll,
 * `ANYWHERE`, or for a seek to the beginning `SEEK` minus the row of its operation.
 *
 * The polls of a *session* continue each other. Positions are found from the sessions one log at a
 * time, because a table of all logs for each client would not fit into the processor's cache.
 */
const ANYWHERE = -1;
const SEEK = -2;

/**
 * Jepsen does not record the offset at which a poll began, so it is inferred as in Jepsen's checker.
 * A client that has assigned itself its logs continues after its previous successful poll. An
 * `assign` keeps the positions in the logs that stay, unless it seeks to their beginning.
 *
 * In a log that is new to it, a client may begin anywhere. So may a subscriber in every poll,
 * because its group can move a log to another client and back at any time. But nobody may skip a
 * message that no client has polled.
 */
class StepReader implements LogSteps {
  readonly sends: Operation[] = [];
  problem: LogSteps["problem"] = null;
  readonly #operations: readonly Operation[];
  readonly #columns: OperationColumns;
  /** Whether a client may be a subscriber unless it is known to have assigned itself its logs. */
  readonly #hasGroups: boolean;
  /** Numbers the keys of the logs. */
  readonly #logs = new Interner();
  /** The same numbers by the codes of the keys. */
  readonly #logsByCode = new CodeNumbers();
  /** By the number of their log, in the order of the first sends. */
  readonly #sendsByLog = new Map<number, Operation[]>();
  /** The codes of the messages that steps have sent, by the number of their log. */
  readonly #sent = new Map<number, Set<number>>();
  /** The processes whose latest choice of logs was a successful `assign`. */
  readonly #assigned = new Set<number>();
  /** The number of the current session of each process that has one. */
  readonly #sessions = new Map<number, number>();
  #sessionCount = 0;
  /**
   * For each session that an `assign` began, and each of its logs: the session that it continues,
   * or a position that is no poll.
   */
  readonly #origins = new Map<number, ReadonlyMap<number, number>>();

  // For each poll of one log: the row of its operation, its log, its session and its messages.
  readonly #pollRow = new Ints();
  readonly #pollLog = new Ints();
  readonly #pollSession = new Ints();
  readonly #pollMessages: Poll["messages"][] = [];
  /** The offsets of those polls that have recorded them, by their numbers. */
  readonly #recorded = new Map<number, Pick<Poll, "from" | "committed">>();

  constructor(history: History) {
    this.#operations = history.operations;
    this.#columns = columnsOf(history);
    this.#hasGroups = this.#columns.names.includes("subscribe");
  }

  take(row: number): void {
    const op = this.#operations[row]!;
    const { f, type, process } = op;
    if (hasLogSteps(op)) this.#takeSteps(op, row);
    else if (f === "send" && op.key !== null) this.#addSend(op, this.#logs.intern(op.key));
    else if (f === "send" || f === "txn") this.#refuse(op, op.value, "a list of sends and polls");
    else if ((f === "poll" || f === "replay") && type === "ok") this.#takeWholePoll(op, row);

    if (type === "fail") return;
    if (f === "assign" && type === "ok") this.#assign(op, row);
    if (f === "subscribe") this.#assigned.delete(process);
    const hasLostPositions =
      f === "subscribe" || f === "crash" || (type === "info" && f !== "send");
    if (hasLostPositions) this.#sessions.delete(process);
  }

  *listLogs(): Generator<Log, void> {
    const keys = this.#logs.values;
    const { start, rows } = groupRows(this.#pollLog.view(), keys.length);
    for (const log of new Set([...this.#sendsByLog.keys(), ...keys.keys()])) {
      const key = nameLog(keys[log]!);
      const sends = this.#sendsByLog.get(log) ?? [];
      const polls = this.#createPolls(log, rows.subarray(start[log], start[log + 1]));
      if (sends.length > 0 || polls.length > 0) yield { key, sends, polls };
    }
  }

  #createPolls(log: number, numbers: Int32Array): readonly Poll[] {
    const key = nameLog(this.#logs.values[log]!);
    const findOperation = (poll: number): Operation =>
      this.#operations[this.#pollRow.buffer[poll]!]!;
    let polled: Float64Array | undefined;

    // A poll that may begin anywhere must not begin later than after the highest offset before it.
    const findLatestStart = (first: number): number => {
      polled ??= this.#listPolledOffsets(numbers);
      const previous = polled[countBelow(polled, first) - 1];
      return previous === undefined ? Math.min(first, 0) : previous + 1;
    };

    const latestPolls = new Map<number, number>();
    const findPosition = (session: number): number => {
      let origin = session;
      while (origin >= 0 && !latestPolls.has(origin)) {
        origin = this.#origins.get(origin)?.get(log) ?? ANYWHERE;
      }
      return origin < 0 ? origin : latestPolls.get(origin)!;
    };

    const polls: Poll[] = [];
    for (const poll of numbers) {
      const messages = this.#pollMessages[poll]!;
      const session = this.#pollSession.buffer[poll]!;
      const position = findPosition(session);
      latestPolls.set(session, poll);

      const recorded = this.#recorded.get(poll);
      let from = 0;
      let after: Operation | undefined;
      if (position >= 0) {
        from = this.#pollMessages[position]!.at(-1)![0] + 1;
        after = findOperation(position);
      } else if (position === ANYWHERE) from = recorded?.from ?? findLatestStart(messages[0]![0]);
      else after = this.#operations[SEEK - position];

      const committed = recorded?.committed ?? null;
      polls.push({ op: findOperation(poll), key, from, after, committed, messages });
    }
    return polls;
  }

  #listPolledOffsets(polls: Int32Array): Float64Array {
    const offsets = new Set<number>();
    for (const poll of polls) for (const pair of this.#pollMessages[poll]!) offsets.add(pair[0]);
    return sortNumbers(offsets);
  }

  #assign(op: Operation, row: number): void {
    const { seeks } = this.#columns;
    const before = this.#sessions.get(op.process) ?? ANYWHERE;
    const session = this.#sessionCount++;
    this.#sessions.set(op.process, session);
    this.#assigned.add(op.process);
    if (seeks === null) return;

    const origin = seeks.has(op.invoked) ? SEEK - row : before;
    const logs = toList(op.value).map((name) => this.#logs.intern(nameLog(name)));
    this.#origins.set(session, new Map(logs.map((log) => [log, origin])));
  }

  /** Returns the number of the poll. */
  #addPoll(row: number, log: number, session: number, messages: Poll["messages"]): number {
    this.#pollRow.push(row);
    this.#pollLog.push(log);
    this.#pollSession.push(session);
    return this.#pollMessages.push(messages) - 1;
  }

  #takeWholePoll(op: Operation, row: number): void {
    for (const [name, code] of this.#listByLog(op, this.#columns.result[row]!)) {
      const part = this.#columns.values.value(code);
      const { from, committed, messages = null } = isObject(part) ? part : {};
      if (typeof from !== "number") return this.#refuse(op, part, "from and messages");

      const poll = this.#addPoll(
        row,
        this.#findLog(name),
        this.#sessionCount++,
        this.#listMessages(op, messages),
      );
      this.#recorded.set(poll, {
        from,
        committed: typeof committed === "number" ? committed : null,
      });
    }
  }

  /** The answers stay codes, because objects whose members all have other names are slow to build. */
  #takeSteps(op: Operation, row: number): void {
    const { values, value, result } = this.#columns;
    const steps = toList(op.value);
    const answers = Math.max(0, values.lengthOf(result[row]!));
    const lacksAnswers = op.type === "ok" && answers < steps.length;
    if (lacksAnswers || answers > steps.length) {
      return this.#refuse(op, op.result, `an answer to each step of ${formatShort(op.value)}`);
    }

    for (let i = 0; i < steps.length; i++) {
      const step = toList(steps[i]);
      const answer = i < answers ? values.member(result[row]!, i) : NULL;
      if (step[0] === "send" && step.length === 3) {
        this.#takeSend(op, values.member(value[row]!, i), toList(values.value(answer)));
      } else if (step[0] === "poll" && step.every(isNameOrNull)) this.#takePoll(op, row, answer);
      else this.#refuse(op, steps[i]!, "[send key message] or [poll]");
    }
  }

  /** `step` is the code of `[send log message]`. */
  #takeSend(op: Operation, step: number, answer: readonly Json[]): void {
    const { values } = this.#columns;
    const { 1: log = null, 2: message = null } = toList(values.value(step));
    const offset = toList(answer[2])[0] ?? null;
    const hasOffset = sameJson(answer, ["send", log, [offset, message]]);
    if (op.type === "ok" && !hasOffset) {
      return this.#refuse(op, answer, `the offset of ${formatShort(["send", log, message])}`);
    }

    // A poll could not show which of two equal messages it returned.
    const number = this.#findLog(values.member(step, 1));
    const sent = this.#sent.get(number) ?? new Set();
    this.#sent.set(number, sent);
    const code = values.member(step, 2);
    if (sent.has(code)) this.#refuse(op, message, "a message that is new to its log");
    sent.add(code);

    const result = hasOffset ? offset : null;
    this.#addSend(
      copyOperation(op, { f: "send", key: nameLog(log), value: message, result }),
      number,
    );
  }

  #addSend(send: Operation, log: number): void {
    if (send.type === "ok" && !Number.isSafeInteger(send.result)) {
      const why = `the offset ${JSON.stringify(send.result)} is not an integer below 2^53`;
      this.problem ??= { op: send, why };
    }
    this.sends.push(send);
    addTo(this.#sendsByLog, log, send);
  }

  /** An operation of unknown outcome may have received messages before it was given up. */
  #takePoll(op: Operation, row: number, answer: number): void {
    const { values } = this.#columns;
    const length = values.lengthOf(answer);
    const isPoll = length > 0 && values.value(values.member(answer, 0)) === "poll";
    if (op.type === "fail" || (op.type === "info" && !isPoll)) return;
    if (!isPoll || length > 2) {
      return this.#refuse(op, toList(values.value(answer)), "[poll messages]");
    }
    if (op.type === "ok" && length < 2) {
      const why =
        "this poll does not say what it returned. Maelstrom may leave that out of history.edn: check history.txt or jepsen.log";
      this.problem ??= { op, why };
    }

    const session = this.#sessions.get(op.process) ?? this.#sessionCount++;
    if (!this.#hasGroups || this.#assigned.has(op.process)) {
      this.#sessions.set(op.process, session);
    }
    for (const entry of this.#listByLog(op, length < 2 ? NULL : values.member(answer, 1))) {
      const messages = this.#listMessages(op, values.value(entry[1]));
      if (messages.length > 0) this.#addPoll(row, this.#findLog(entry[0]), session, messages);
    }
  }

  #findLog(code: number): number {
    if (this.#logsByCode.get(code) === -1) {
      this.#logsByCode.set(code, this.#logs.intern(this.#columns.values.text(code)));
    }
    return this.#logsByCode.get(code);
  }

  /** The codes of the keys in the answer of a poll, each with the code of its part. */
  #listByLog(op: Operation, code: number): readonly (readonly [key: number, part: number])[] {
    const { values } = this.#columns;
    const entries = values.entriesOf(code);
    if (entries === null && code !== NULL) this.#refuse(op, values.value(code), "messages by log");
    return entries ?? [];
  }

  #listMessages(op: Operation, pairs: Json): Poll["messages"] {
    if (isArray(pairs) && pairs.every(isMessage)) return pairs;
    if (pairs !== null) this.#refuse(op, pairs, "a list of [offset message]");
    return [];
  }

  #refuse(op: Operation, found: Json, expected: string): void {
    this.problem ??= { op, why: `${formatShort(found)} cannot be read (expected ${expected})` };
  }
}

const nameLog = (log: Json): string => (typeof log === "string" ? log : JSON.stringify(log));

const isNameOrNull = (part: Json, position: number): boolean => position === 0 || part === null;

const toList = (value: Json | undefined): readonly Json[] => (isArray(value) ? value : []);

const isMessage = (pair: Json): pair is Poll["messages"][number] =>
  isArray(pair) && pair.length === 2 && Number.isSafeInteger(pair[0]);
