/**
 * Random histories of correct and faulty objects, and a reference checker that tries all
 * linearizations.
 */

import type { Json, OpEvent } from "../../../checker/history/event.js";
import { endOf, type History, type Operation } from "../../../checker/history/operation.js";
import { pairEvents } from "../../../checker/history/pair.js";

interface Request {
  readonly f: string;
  readonly value: Json;
}

export interface HistoryOptions {
  readonly draws: () => number;
  readonly operations: number;
  readonly request: (n: number) => Request;
  /** Applies the operation and returns its result, which may be wrong on purpose. */
  readonly apply: (op: Request) => Json;
  /** Shares of operations with unknown outcome, and of those that fail. */
  readonly info?: number;
  readonly fail?: number;
}

const PROCESSES = 3;

/** Random overlapping operations. Those of unknown outcome may take effect much later, or never. */
export function generateHistory({
  draws,
  operations,
  request,
  apply,
  info = 0.1,
  fail = 0.05,
}: HistoryOptions): History {
  type Open = Request & { readonly process: number; result: Json; done: boolean };
  const events: OpEvent[] = [];
  const free = Array.from({ length: PROCESSES }, (_, i) => i);
  const open: Open[] = [];
  const indefinite: Open[] = [];
  const push = (op: Open, type: OpEvent["type"], value: Json): void => {
    const { process, f } = op;
    events.push({
      index: events.length,
      time: events.length * 1e6,
      process,
      type,
      f,
      key: null,
      value,
    });
  };
  const effect = (op: Open): void => {
    if (!op.done) op.result = apply(op);
    op.done = true;
  };
  const any = <T>(list: T[]): T => list[Math.floor(draws() * list.length)]!;
  let invoked = 0;
  let next = PROCESSES;
  while (invoked < operations || open.length > 0) {
    const u = draws();
    if (u < 0.4 && invoked < operations && free.length > 0) {
      const process = any(free);
      remove(free, process);
      const op = { ...request(invoked++), process, result: null, done: false };
      open.push(op);
      push(op, "invoke", op.value);
    } else if (u < 0.65 && open.length > 0) effect(any(open));
    else if (u < 0.7 && indefinite.length > 0) {
      const op = any(indefinite);
      remove(indefinite, op);
      effect(op);
    } else if (open.length > 0) {
      const op = any(open);
      remove(open, op);
      const outcome = draws();
      if (outcome < info) {
        push(op, "info", null);
        free.push(next++);
        indefinite.push(op);
        continue;
      }
      free.push(op.process);
      if (outcome < info + fail && !op.done) {
        push(op, "fail", op.value);
        continue;
      }
      effect(op);
      push(op, "ok", op.result);
    }
  }
  return pairEvents(events);
}

const remove = <T>(list: T[], item: T): void => void list.splice(list.indexOf(item), 1);

/**
 * Whether some order that respects real time is allowed by `step`, which returns the possible
 * states after an operation, or none if it cannot come next. Failed operations are ignored; those
 * of unknown outcome may be left out.
 */
export function isLinearizable<State>(
  history: History,
  initial: State,
  step: (state: State, op: Operation) => readonly State[],
): boolean {
  const tried = new Set<string>();
  const search = (left: readonly Operation[], state: State): boolean => {
    if (left.every(({ type }) => type === "info")) return true;
    const name = `${left.map(({ invoked }) => invoked).join()}|${JSON.stringify(state)}`;
    if (tried.has(name)) return false;
    tried.add(name);
    const deadline = Math.min(...left.map(endOf));
    return left.some(
      (op) =>
        op.invoked < deadline &&
        step(state, op).some((after) =>
          search(
            left.filter((other) => other !== op),
            after,
          ),
        ),
    );
  };
  return search(
    history.operations.filter(({ type }) => type !== "fail"),
    initial,
  );
}

/** Creates a history from rows of process, type, f and value. */
export function historyOf(
  rows: readonly (readonly [process: number, type: OpEvent["type"], f: string, value: Json])[],
): History {
  return pairEvents(
    rows.map(([process, type, f, value], index) => ({
      index,
      time: index * 1e6,
      process,
      type,
      f,
      key: null,
      value,
    })),
  );
}

/** Counts verdicts, to verify that random tests cover all kinds. */
export class VerdictCounts {
  readonly counts = new Map<string, number>();
  add(answer: string): void {
    this.counts.set(answer, (this.counts.get(answer) ?? 0) + 1);
  }
  /** The smallest count of these verdicts. */
  least(...answers: readonly string[]): number {
    return Math.min(...answers.map((answer) => this.counts.get(answer) ?? 0));
  }
}
