/** Random small histories of simulated objects, and a brute-force checker for any model. */

import type { Json, OpEvent } from "../../../checker/history/event.js";
import { endOf, type Operation } from "../../../checker/history/operation.js";
import { INCONSISTENT, type Model } from "../../../checker/model/model.js";
import type { ModelName } from "../../../checker/model/models.js";

type Draw = () => number;

/**
 * A mutable object that returns results. Shares no code with the models, because it is used to test
 * them.
 */
interface Simulated {
  readonly request: (draw: Draw, values: () => number) => { f: string; value: Json };
  readonly make: () => (f: string, value: Json) => Json;
}

const pick = <T>(draw: Draw, of: readonly T[]): T => of[Math.floor(draw() * of.length)]!;

const container = (put: string, take: string, next: (held: number[]) => number): Simulated => ({
  request: (draw, values) =>
    draw() < 0.5 ? { f: put, value: values() } : { f: draw() < 0.85 ? take : "peek", value: null },
  make: () => {
    const held: number[] = [];
    return (f, value) => {
      if (f === put) {
        held.push(value as number);
        return value;
      }
      if (held.length === 0) return null;
      const at = next(held);
      return f === "peek" ? held[at]! : held.splice(at, 1)[0]!;
    };
  },
});

export const SIMULATED: {
  readonly [name in Exclude<ModelName, "register" | "cas-register">]: Simulated;
} = {
  kv: {
    request: (draw, values) => ({
      f: pick(draw, ["get", "get", "put", "put", "append", "append", "delete"]),
      value: String(values()),
    }),
    make: () => {
      let text = "";
      return (f, value) => {
        if (f === "get") return text;
        if (f === "delete") text = "";
        else if (f === "put") text = value as string;
        else text = text + (value as string);
        return value;
      };
    },
  },
  "multi-register": {
    request: (draw, values) => ({
      f: "txn",
      value: Array.from({ length: 1 + Math.floor(draw() * 2) }, () =>
        draw() < 0.5
          ? ["read", pick(draw, ["x", "y"]), null]
          : ["write", pick(draw, ["x", "y"]), values()],
      ),
    }),
    make: () => {
      const held: { [key: string]: Json } = { x: 0, y: 0 };
      return (_, value) =>
        (value as [string, string, Json][]).map(([f, key, v]) => {
          if (f === "write") held[key] = v;
          return [f, key, held[key]!];
        });
    },
  },
  lock: {
    request: (draw) => ({ f: pick(draw, ["acquire", "release"]), value: null }),
    // "refused" is recorded as a failed operation.
    make: () => {
      let held = false;
      return (f) => {
        if (held === (f === "acquire")) return "refused";
        held = !held;
        return null;
      };
    },
  },
  semaphore: {
    request: (draw) => ({ f: pick(draw, ["increment", "decrement"]), value: null }),
    make: () => {
      let permits = 0;
      return (f) => {
        if (f === "increment") permits++;
        else if (permits === 0) return false;
        else permits--;
        return true;
      };
    },
  },
  set: {
    request: (draw, values) => ({ f: pick(draw, ["add", "remove", "contains"]), value: values() }),
    make: () => {
      const held = new Set<Json>();
      return (f, value) => {
        if (f === "add") return !held.has(value) && !!held.add(value);
        return f === "remove" ? held.delete(value) : held.has(value);
      };
    },
  },
  queue: container("enqueue", "dequeue", () => 0),
  stack: container("push", "pop", (held) => held.length - 1),
  "priority-queue": container("insert", "poll", (held) => held.indexOf(Math.min(...held))),
  "max-priority-queue": container("insert", "poll", (held) => held.indexOf(Math.max(...held))),
  counter: {
    request: (draw, values) => ({
      f: pick(draw, ["increment", "decrement", "read"]),
      value: values(),
    }),
    make: () => {
      let sum = 0;
      return (f, value) => {
        if (f !== "read") sum += f === "increment" ? (value as number) : -(value as number);
        return f === "read" ? sum : value;
      };
    },
  },
  list: {
    request: (draw, values) => ({ f: pick(draw, ["append", "read"]), value: values() }),
    make: () => {
      const held: Json[] = [];
      return (f, value) => {
        if (f === "append") held.push(value);
        return f === "read" ? [...held] : value;
      };
    },
  },
};

export interface ObjectShape {
  readonly processes: number;
  readonly operations: number;
  /** The number of different values. Distinct values ascend, and shuffled ones do not. */
  readonly values: number | "distinct" | "shuffled";
  readonly info: number;
  /** Share of results that are wrong. */
  readonly wrong: number;
  /** Share of the takes that a container carries out twice, so that it loses an element. */
  readonly forgotten?: number;
  /** Number of objects, each with its own key. */
  readonly keys?: number;
}

interface Running {
  readonly process: number;
  readonly f: string;
  readonly key: string | null;
  readonly value: Json;
  done: boolean;
  result: Json;
}

/**
 * Each operation takes effect at one moment within its interval, or later or never if its outcome
 * is unknown.
 */
export function randomObjectEvents(
  draw: Draw,
  name: keyof typeof SIMULATED,
  shape: ObjectShape,
): OpEvent[] {
  const { request, make } = SIMULATED[name];
  const objects = new Map<string | null, (f: string, value: Json) => Json>();
  const events: OpEvent[] = [];
  const free = Array.from({ length: shape.processes }, (_, process) => process);
  const [open, indefinite]: [Running[], Running[]] = [[], []];
  const results: Json[] = [];
  let [nextProcess, nextValue, left] = [shape.processes, 0, shape.operations];
  const values = (): number => {
    if (shape.values === "distinct") return ++nextValue;
    if (shape.values === "shuffled") return 1000 * Math.floor(100 * draw()) + ++nextValue;
    return 1 + Math.floor(draw() * shape.values);
  };
  const push = (op: Running, type: OpEvent["type"], value: Json): void => {
    const index = events.length;
    events.push({ index, time: index, process: op.process, type, f: op.f, key: op.key, value });
  };
  const takeEffect = (op: Running): void => {
    if (op.done) return;
    op.done = true;
    if (!objects.has(op.key)) objects.set(op.key, make());
    op.result = objects.get(op.key)!(op.f, op.value);
    const isRepeated = shape.forgotten !== undefined && draw() < shape.forgotten;
    if (isRepeated && returnsValue(op.f)) objects.get(op.key)!(op.f, op.value);
    // Wrong results of a counter's updates would hide those of its reads. `everyday.test.ts` has
    // them.
    const mayBeWrong = name !== "counter" || op.f === "read";
    if (draw() < shape.wrong && mayBeWrong) {
      const seen = [op.result, ...results];
      // A transaction keeps its steps, and reads a value of any step so far.
      const misread = (step: Json[]) =>
        step[0] === "read" ? step.with(2, pick(draw, seen.flat() as Json[][])[2]!) : step;
      if (op.f === "txn") op.result = (op.result as Json[][]).map(misread);
      else if (op.result === "refused") op.result = null;
      else op.result = pick(draw, seen);
    }
    if (op.result !== "refused") results.push(op.result);
  };
  while (left > 0 || open.length > 0) {
    const roll = draw();
    if (left > 0 && free.length > 0 && roll < 0.4) {
      left--;
      const process = free.splice(Math.floor(draw() * free.length), 1)[0]!;
      const key = shape.keys === undefined ? null : `k${Math.floor(draw() * shape.keys)}`;
      const op: Running = { process, key, ...request(draw, values), done: false, result: null };
      open.push(op);
      push(op, "invoke", returnsValue(op.f) && op.f !== "contains" ? null : op.value);
    } else if (open.length > 0 && roll < 0.7) takeEffect(pick(draw, open));
    else if (indefinite.length > 0 && roll < 0.75) takeEffect(pick(draw, indefinite));
    else if (open.length > 0) {
      const op = open.splice(Math.floor(draw() * open.length), 1)[0]!;
      if (draw() < shape.info) {
        push(op, "info", null);
        free.push(nextProcess++);
        indefinite.push(op);
        continue;
      }
      takeEffect(op);
      free.push(op.process);
      push(op, op.result === "refused" ? "fail" : "ok", op.result);
    }
  }
  return events;
}

const returnsValue = (f: string): boolean =>
  ["get", "read", "peek", "contains", "dequeue", "pop", "poll"].includes(f);

/**
 * Whether the model allows some order of the operations that respects real time. Tries all orders.
 */
export function bruteForceOf(model: Model<unknown>, operations: readonly Operation[]): boolean {
  const extend = (left: readonly Operation[], state: unknown): boolean => {
    if (left.every((op) => op.type === "info")) return true;
    return left.some((op) => {
      if (left.some((other) => endOf(other) < op.invoked)) return false;
      const after = model.step(state, op);
      return (
        after !== INCONSISTENT &&
        extend(
          left.filter((other) => other !== op),
          after,
        )
      );
    });
  };
  return extend(
    operations.filter(
      (op) => op.type !== "fail" && (op.type === "ok" || model.effect(op) !== "read"),
    ),
    model.init,
  );
}
