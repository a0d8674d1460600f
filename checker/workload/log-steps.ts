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
import { copyOperation, type History, type Operation } from "../history/operation.js";
import { columnsOf, type OperationColumns } from "../history/operation-columns.js";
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

export interface LogSteps {
  /** Each has its log as the key, its message as the value, and its offset as the result. */
  readonly sends: readonly Operation[];
  readonly polls: readonly Poll[];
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
  const reader = new StepReader(columnsOf(history));
  for (const op of history.operations) reader.take(op);
  return { sends: reader.sends, polls: reader.listPolls(), problem: reader.problem };
}

/** The offset at which the next poll of a log continues, and the operation that has set it. */
interface Position {
  readonly offset: number;
  readonly op: Operation;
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
class StepReader {
  readonly sends: Operation[] = [];
  problem: LogSteps["problem"] = null;
  readonly #polls: Poll[] = [];
  /** The places in `#polls` of those that may have begun anywhere. `listPolls` sets their `from`. */
  readonly #unplaced: number[] = [];
  /** Whether a client may be a subscriber unless it is known to have assigned itself its logs. */
  readonly #hasGroups: boolean;
  /** Numbers the logs of the steps that send. */
  readonly #logs = new Interner();
  /** The messages of those steps, by the number of their log. */
  readonly #sent: Interner[] = [];
  /** The processes whose latest choice of logs was a successful `assign`. */
  readonly #assigned = new Set<number>();
  /** By process and log. */
  readonly #positions = new Map<number, Map<string, Position>>();
  readonly #seeks: OperationColumns["seeks"];

  constructor({ names, seeks }: OperationColumns) {
    this.#hasGroups = names.includes("subscribe");
    this.#seeks = seeks;
  }

  take(op: Operation): void {
    const { f, type, process } = op;
    if (hasLogSteps(op)) this.#takeSteps(op);
    else if (f === "send" && op.key !== null) this.#addSend(op);
    else if (f === "send" || f === "txn") this.#refuse(op, op.value, "a list of sends and polls");
    else if ((f === "poll" || f === "replay") && type === "ok") this.#takeWholePoll(op);

    if (type === "fail") return;
    if (f === "assign" && type === "ok") this.#assign(op);
    if (f === "subscribe") this.#assigned.delete(process);
    const hasLostPositions =
      f === "subscribe" || f === "crash" || (type === "info" && f !== "send");
    if (hasLostPositions) this.#positions.delete(process);
  }

  #assign(op: Operation): void {
    const before = this.#positions.get(op.process);
    const positions = new Map<string, Position>();
    this.#positions.set(op.process, positions);
    this.#assigned.add(op.process);
    if (this.#seeks === null) return;

    for (const key of toList(op.value).map(nameLog)) {
      const position = this.#seeks.has(op.invoked) ? { offset: 0, op } : before?.get(key);
      if (position !== undefined) positions.set(key, position);
    }
  }

  listPolls(): readonly Poll[] {
    const starts = new Map<string, number[]>();
    for (const i of this.#unplaced) {
      const { key, messages } = this.#polls[i]!;
      addTo(starts, key, messages[0]![0]);
    }
    const logs = new Map(Array.from(starts, ([key, offsets]) => [key, new Predecessors(offsets)]));
    for (const { key, messages } of this.#polls) logs.get(key)?.add(messages);

    for (const i of this.#unplaced) {
      const poll = this.#polls[i]!;
      const [first] = poll.messages[0]!;
      const previous = logs.get(poll.key)!.of(first);
      const from = previous === undefined ? Math.min(first, 0) : previous + 1;
      this.#polls[i] = { ...poll, from };
    }
    return this.#polls;
  }

  #takeWholePoll(op: Operation): void {
    for (const [key, part] of Object.entries(this.#toLogs(op, op.result))) {
      const { from, committed, messages = null } = isObject(part) ? part : {};
      if (typeof from !== "number") return this.#refuse(op, part, "from and messages");

      this.#polls.push({
        op,
        key,
        from,
        committed: typeof committed === "number" ? committed : null,
        messages: this.#listMessages(op, messages),
      });
    }
  }

  #takeSteps(op: Operation): void {
    const steps = toList(op.value);
    const answers = toList(op.result);
    const lacksAnswers = op.type === "ok" && answers.length < steps.length;
    if (lacksAnswers || answers.length > steps.length) {
      return this.#refuse(op, op.result, `an answer to each step of ${formatShort(op.value)}`);
    }

    for (let i = 0; i < steps.length; i++) {
      const step = toList(steps[i]);
      const answer = toList(answers[i]);
      if (step[0] === "send" && step.length === 3) this.#takeSend(op, step, answer);
      else if (step[0] === "poll" && step.every(isNameOrNull)) this.#takePoll(op, answer);
      else this.#refuse(op, steps[i]!, "[send key message] or [poll]");
    }
  }

  #takeSend(op: Operation, step: readonly Json[], answer: readonly Json[]): void {
    const { 1: log = null, 2: message = null } = step;
    const offset = toList(answer[2])[0] ?? null;
    const hasOffset = sameJson(answer, ["send", log, [offset, message]]);
    if (op.type === "ok" && !hasOffset) {
      return this.#refuse(op, answer, `the offset of ${formatShort(["send", log, message])}`);
    }

    // A poll could not show which of two equal messages it returned.
    const sent = (this.#sent[this.#logs.intern(log)] ??= new Interner());
    const isRepeated = sent.values.length > sent.intern(message);
    if (isRepeated) this.#refuse(op, message, "a message that is new to its log");

    const result = hasOffset ? offset : null;
    this.#addSend(copyOperation(op, { f: "send", key: nameLog(log), value: message, result }));
  }

  #addSend(send: Operation): void {
    if (send.type === "ok" && !Number.isSafeInteger(send.result)) {
      const why = `the offset ${JSON.stringify(send.result)} is not an integer below 2^53`;
      this.problem ??= { op: send, why };
    }
    this.sends.push(send);
  }

  /** An operation of unknown outcome may have received messages before it was given up. */
  #takePoll(op: Operation, answer: readonly Json[]): void {
    const { 0: name, 1: logs = null } = answer;
    if (op.type === "fail" || (op.type === "info" && name !== "poll")) return;
    if (name !== "poll" || answer.length > 2) return this.#refuse(op, answer, "[poll messages]");
    if (op.type === "ok" && answer.length < 2) {
      const why =
        "this poll does not say what it returned. Maelstrom may leave that out of history.edn: check history.txt or jepsen.log";
      this.problem ??= { op, why };
    }

    const positions = this.#positions.get(op.process) ?? new Map<string, Position>();
    if (!this.#hasGroups || this.#assigned.has(op.process)) {
      this.#positions.set(op.process, positions);
    }
    const byLog = this.#toLogs(op, logs);
    for (const key of Object.keys(byLog)) {
      const messages = this.#listMessages(op, byLog[key]!);
      if (messages.length === 0) continue;

      const position = positions.get(key);
      if (position === undefined) this.#unplaced.push(this.#polls.length);
      const from = position?.offset ?? 0;
      this.#polls.push({ op, key, from, after: position?.op, committed: null, messages });
      positions.set(key, { offset: messages.at(-1)![0] + 1, op });
    }
  }

  #toLogs(op: Operation, logs: Json): { readonly [key: string]: Json } {
    if (isObject(logs)) return logs;
    if (logs !== null) this.#refuse(op, logs, "messages by log");
    return {};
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

/**
 * Finds the highest polled offset below each of some offsets of a log. Every reader polls every
 * message, so it does not keep the others.
 */
class Predecessors {
  readonly #offsets: Float64Array;
  /** For each of `#offsets`, the highest polled offset from the one before it on, and below it. */
  readonly #highest: Float64Array;

  /** Each of the offsets must be among the polled ones. */
  constructor(offsets: readonly number[]) {
    this.#offsets = sortNumbers(new Set(offsets));
    this.#highest = this.#offsets.map(() => Number.NEGATIVE_INFINITY);
  }

  add(messages: Poll["messages"]): void {
    for (const { 0: offset } of messages) {
      const next = countBelow(this.#offsets, offset + 1);
      if (next === this.#highest.length) continue;
      this.#highest[next] = Math.max(this.#highest[next]!, offset);
    }
  }

  of(offset: number): number | undefined {
    const highest = this.#highest[countBelow(this.#offsets, offset)]!;
    return Number.isFinite(highest) ? highest : undefined;
  }
}

const nameLog = (log: Json): string => (typeof log === "string" ? log : JSON.stringify(log));

const isNameOrNull = (part: Json, position: number): boolean => position === 0 || part === null;

const toList = (value: Json | undefined): readonly Json[] => (isArray(value) ? value : []);

const isMessage = (pair: Json): pair is Poll["messages"][number] =>
  isArray(pair) && pair.length === 2 && Number.isSafeInteger(pair[0]);
