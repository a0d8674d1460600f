/**
 * Finds the sends and polls among the operations on logs. kvtest records each as an operation of
 * its own (see `checkKafka`). In Jepsen and Maelstrom, an operation is a list of steps:
 *
 *     [:send key message]  returns  [:send key [offset message]]
 *     [:poll]              returns  [:poll {key [[offset message] ...]}]
 *
 * Every reader polls every message, so a long history has millions of them. Messages therefore stay
 * the codes of `Values`, and only those that a sentence quotes are decoded.
 */

import { isArray, type Json } from "../base/json.js";
import { countBelow } from "../base/lists.js";
import { formatShort } from "../counterexample/counterexample.js";
import { Interner } from "../history/canonical.js";
import { CodeNumbers } from "../history/elements.js";
import { Ints } from "../history/growable.js";
import { groupRows, pickRows } from "../history/int-columns.js";
import { type History, type Operation } from "../history/operation.js";
import { columnsOf, NEVER, type OperationColumns } from "../history/operation-columns.js";
import { NULL, type Values } from "../history/values.js";
import { sortNumbers } from "../quantile.js";

/** One message that an operation sent. */
export interface Send {
  readonly op: Operation;
  /** The key of its log. */
  readonly key: string;
  /** The code of the message. */
  readonly message: number;
  /** Null if no answer has said it. */
  readonly offset: number | null;
}

/** The part of a poll or replay that concerns one log. */
export interface Poll {
  readonly op: Operation;
  /** See `completionOf`. Asking `op` would cost a miss of the processor's cache for each poll. */
  readonly completion: number;
  readonly from: number;
  /** The earlier poll or the seek from which `from` was inferred, if any. */
  readonly after?: Operation;
  readonly committed: number | null;
  readonly messages: Messages;
}

/** What a poll returned from one log. */
class Messages {
  readonly count: number;
  readonly #values: Values;
  readonly #list: number;

  /** `list` is the code of `[[offset message] ...]`, or `NULL` for no messages. */
  constructor(values: Values, list: number) {
    this.count = Math.max(0, values.lengthOf(list));
    this.#values = values;
    this.#list = list;
  }

  offsetAt(index: number): number {
    return Number(this.#values.value(this.#readPair(index, 0)));
  }

  /** The code of a message. */
  messageAt(index: number): number {
    return this.#readPair(index, 1);
  }

  #readPair(index: number, member: 0 | 1): number {
    return this.#values.member(this.#values.member(this.#list, index), member);
  }
}

/** The sends and polls of one log, in the order of their invocations. */
export interface Log {
  readonly key: string;
  readonly sends: readonly Send[];
  readonly polls: readonly Poll[];
}

export interface LogSteps {
  /** In the order of their invocations. */
  readonly sends: readonly Send[];
  /** For each event, 1 if it invoked a poll that returned a message. */
  readonly hasMessages: Uint8Array;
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
  reader.refuseRepeatedMessages();
  return reader;
}

/**
 * A *position* says where the next poll of a log continues. It is the place of the previous poll
 * among those of the log, `ANYWHERE`, or for a seek to the beginning `SEEK` minus the row of its
 * operation.
 *
 * The polls of a *session* continue each other. Positions are found from the sessions one log at a
 * time, because a table of all logs for each client would not fit into the processor's cache.
 */
const ANYWHERE = -1;
const SEEK = -2;

/** The polls of single logs, in columns. */
interface PollColumns {
  /** The number of the poll, in the order of the history. */
  readonly number: Int32Array;
  /** The row of its operation. */
  readonly row: Int32Array;
  readonly session: Int32Array;
  /** The code of its list of messages. */
  readonly list: Int32Array;
}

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
  readonly sends: Send[] = [];
  readonly hasMessages: Uint8Array;
  problem: LogSteps["problem"] = null;
  readonly #operations: readonly Operation[];
  readonly #columns: OperationColumns;
  /** Whether a client may be a subscriber unless it is known to have assigned itself its logs. */
  readonly #hasGroups: boolean;
  /** Numbers the keys of the logs. */
  readonly #logs = new Interner();
  /** The same numbers by the codes of the keys. */
  readonly #logsByCode = new CodeNumbers();
  /** For each send, the number of its log. */
  readonly #sendLog = new Ints();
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
  readonly #pollList = new Ints();
  /** The offsets of those polls that have recorded them, by their numbers. */
  readonly #recorded = new Map<number, Pick<Poll, "from" | "committed">>();

  constructor(history: History) {
    this.hasMessages = new Uint8Array(history.events);
    this.#operations = history.operations;
    this.#columns = columnsOf(history);
    this.#hasGroups = this.#columns.names.includes("subscribe");
  }

  take(row: number): void {
    const op = this.#operations[row]!;
    const { f, type, process } = op;
    if (hasLogSteps(op)) this.#takeSteps(op, row);
    else if (f === "send" && op.key !== null) this.#takeWholeSend(op, row, op.key);
    else if (f === "send" || f === "txn") this.#refuse(op, op.value, "a list of sends and polls");
    else if ((f === "poll" || f === "replay") && type === "ok") this.#takeWholePoll(op, row);

    if (type === "fail") return;
    if (f === "assign" && type === "ok") this.#assign(op, row);
    if (f === "subscribe") this.#assigned.delete(process);
    const hasLostPositions =
      f === "subscribe" || f === "crash" || (type === "info" && f !== "send");
    if (hasLostPositions) this.#sessions.delete(process);
  }

  /** A poll could not show which of two equal messages it returned. Call this after all `take`s. */
  refuseRepeatedMessages(): void {
    for (const [, sends] of this.#groupSends()) {
      const sent = new Set<number>();
      for (const { op, message } of sends) {
        if (sent.has(message) && hasLogSteps(op)) {
          this.#refuse(op, this.#columns.values.value(message), "a message that is new to its log");
        }
        sent.add(message);
      }
    }
  }

  /** The number of each log with its sends, in the order of the first sends. */
  *#groupSends(): Generator<readonly [log: number, sends: readonly Send[]], void> {
    const keys = this.#logs.values;
    const { start, rows } = groupRows(this.#sendLog.view(), keys.length);
    for (const log of new Set([...this.#sendLog.view(), ...keys.keys()])) {
      const sends: Send[] = [];
      for (let at = start[log]!; at < start[log + 1]!; at++) sends.push(this.sends[rows[at]!]!);
      yield [log, sends];
    }
  }

  *listLogs(): Generator<Log, void> {
    const keys = this.#logs.values;
    const { start, rows: number } = groupRows(this.#pollLog.view(), keys.length);
    // The polls of one log are far apart. Loops that only gather them wait least for the memory.
    const byLog: PollColumns = {
      number,
      row: pickRows(this.#pollRow.view(), number),
      session: pickRows(this.#pollSession.view(), number),
      list: pickRows(this.#pollList.view(), number),
    };

    for (const [log, sends] of this.#groupSends()) {
      const key = nameLog(keys[log]!);
      const polls = this.#createPolls(log, byLog, { first: start[log]!, end: start[log + 1]! });
      if (sends.length > 0 || polls.length > 0) yield { key, sends, polls };
    }
  }

  /** The polls of the log are those of `byLog` from `first` to `end - 1`. */
  #createPolls(
    log: number,
    byLog: PollColumns,
    { first, end }: { readonly first: number; readonly end: number },
  ): readonly Poll[] {
    const { values, invoked, completed } = this.#columns;
    let polled: Float64Array | undefined;

    // A poll that may begin anywhere must not begin later than after the highest offset before it.
    const findLatestStart = (offset: number): number => {
      polled ??= this.#listPolledOffsets(byLog.list.subarray(first, end));
      const previous = polled[countBelow(polled, offset) - 1];
      return previous === undefined ? Math.min(offset, 0) : previous + 1;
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
    for (let at = first; at < end; at++) {
      const messages = new Messages(values, byLog.list[at]!);
      const session = byLog.session[at]!;
      const position = findPosition(session);
      latestPolls.set(session, polls.length);

      const recorded = this.#recorded.get(byLog.number[at]!);
      let from = 0;
      let after: Operation | undefined;
      if (position >= 0) {
        const previous = polls[position]!;
        from = previous.messages.offsetAt(previous.messages.count - 1) + 1;
        after = previous.op;
      } else if (position === ANYWHERE) {
        from = recorded?.from ?? findLatestStart(messages.offsetAt(0));
      } else after = this.#operations[SEEK - position];

      const row = byLog.row[at]!;
      const completion = completed[row] === NEVER ? invoked[row]! : completed[row]!;
      const committed = recorded?.committed ?? null;
      polls.push({ op: this.#operations[row]!, completion, from, after, committed, messages });
    }
    return polls;
  }

  #listPolledOffsets(lists: Int32Array): Float64Array {
    const offsets = new Set<number>();
    for (let at = 0; at < lists.length; at++) {
      // Readers that keep up with each other get the same lists.
      if (at > 0 && lists[at] === lists[at - 1]) continue;
      const messages = new Messages(this.#columns.values, lists[at]!);
      for (let i = 0; i < messages.count; i++) offsets.add(messages.offsetAt(i));
    }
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
  #addPoll(row: number, log: number, session: number, list: number): number {
    const { values, invoked } = this.#columns;
    if (values.lengthOf(list) > 0) this.hasMessages[invoked[row]!] = 1;
    this.#pollRow.push(row);
    this.#pollLog.push(log);
    this.#pollSession.push(session);
    this.#pollList.push(list);
    return this.#pollList.length - 1;
  }

  #takeWholeSend(op: Operation, row: number, key: string): void {
    const send = { op, key, message: this.#columns.value[row]! };
    this.#addSend(send, this.#logs.intern(key), op.result);
  }

  #takeWholePoll(op: Operation, row: number): void {
    const { values, result } = this.#columns;
    for (const [name, part] of this.#listByLog(op, result[row]!)) {
      const fields = values.entriesOf(part) ?? [];
      const findField = (wanted: string): number =>
        fields.find(([field]) => values.text(field) === wanted)?.[1] ?? NULL;
      const from = values.value(findField("from"));
      const committed = values.value(findField("committed"));
      if (typeof from !== "number") {
        return this.#refuse(op, values.value(part), "from and messages");
      }

      const list = this.#readMessages(op, findField("messages"));
      const poll = this.#addPoll(row, this.#findLog(name), this.#sessionCount++, list);
      this.#recorded.set(poll, {
        from,
        committed: typeof committed === "number" ? committed : null,
      });
    }
  }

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
        this.#takeSend(op, values.member(value[row]!, i), answer);
      } else if (step[0] === "poll" && step.every(isNameOrNull)) this.#takePoll(op, row, answer);
      else this.#refuse(op, steps[i]!, "[send key message] or [poll]");
    }
  }

  /** `step` is the code of `[send log message]`, and `answer` that of `[send log [offset message]]`. */
  #takeSend(op: Operation, step: number, answer: number): void {
    const { values } = this.#columns;
    const log = values.member(step, 1);
    const message = values.member(step, 2);
    const isAnswer =
      values.lengthOf(answer) === 3 &&
      values.member(answer, 0) === values.member(step, 0) &&
      values.member(answer, 1) === log;
    const pair = isAnswer ? values.member(answer, 2) : NULL;
    const hasOffset = values.lengthOf(pair) === 2 && values.member(pair, 1) === message;
    if (op.type === "ok" && !hasOffset) {
      const expected = `the offset of ${formatShort(values.value(step))}`;
      return this.#refuse(op, toList(values.value(answer)), expected);
    }

    const offset = hasOffset ? values.value(values.member(pair, 0)) : null;
    this.#addSend({ op, key: values.text(log), message }, this.#findLog(log), offset);
  }

  #addSend({ op, key, message }: Omit<Send, "offset">, log: number, offset: Json): void {
    if (op.type === "ok" && !Number.isSafeInteger(offset)) {
      const why = `the offset ${JSON.stringify(offset)} is not an integer below 2^53`;
      this.problem ??= { op, why };
    }
    this.sends.push({ op, key, message, offset: offset === null ? null : Number(offset) });
    this.#sendLog.push(log);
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
      const list = this.#readMessages(op, entry[1]);
      if (values.lengthOf(list) > 0) this.#addPoll(row, this.#findLog(entry[0]), session, list);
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

  /** Returns the code of a list of messages, or `NULL` if it is anything else. */
  #readMessages(op: Operation, list: number): number {
    const { values } = this.#columns;
    if (list === NULL || isListOfMessages(values, list)) return list;
    this.#refuse(op, values.value(list), "a list of [offset message]");
    return NULL;
  }

  #refuse(op: Operation, found: Json, expected: string): void {
    if (this.problem !== null && this.problem.op.invoked <= op.invoked) return;
    this.problem = { op, why: `${formatShort(found)} cannot be read (expected ${expected})` };
  }
}

const nameLog = (log: Json): string => (typeof log === "string" ? log : JSON.stringify(log));

const isNameOrNull = (part: Json, position: number): boolean => position === 0 || part === null;

const toList = (value: Json | undefined): readonly Json[] => (isArray(value) ? value : []);

function isListOfMessages(values: Values, list: number): boolean {
  const length = values.lengthOf(list);
  for (let i = 0; i < length; i++) {
    const pair = values.member(list, i);
    if (values.lengthOf(pair) !== 2) return false;
    if (!Number.isSafeInteger(values.value(values.member(pair, 0)))) return false;
  }
  return length !== -1;
}
