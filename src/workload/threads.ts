/**
 * Combinators that assign generators to threads. The thread of a process is the process modulo the
 * number of threads. After an operation with an unknown outcome, its thread continues with a new
 * process.
 */

import type { GeneratorContext, Generator, GeneratorStep } from "./generator.js";
import {
  DONE_STEP,
  earlierTime,
  emptyGenerator,
  pendingUntil,
  threadsOf,
  lazyGenerator,
} from "./step.js";

/** Runs the child on exactly these threads. `count` is the number of all threads. */
export function onThreadSet(
  threads: readonly number[],
  count: number,
  child: Generator,
): Generator {
  if (threads.length === 0) return emptyGenerator;
  const inside = new Set(threads);
  return onGroup({ threads, inside, count }, child);
}

interface Group {
  readonly threads: readonly number[];
  readonly inside: ReadonlySet<number>;
  readonly count: number;
}

function onGroup(group: Group, child: Generator): Generator {
  const self: Generator = {
    next(context) {
      const free = context.free.filter((process) => group.inside.has(process % group.count));
      const step = child.next({ ...context, free, threads: group.threads });
      if (step.kind === "op") return { kind: "op", op: step.op, next: onGroup(group, step.next) };
      return step.kind === "pending" && step.next !== undefined
        ? pendingUntil(step.until, onGroup(group, step.next))
        : step;
    },
    update(event) {
      if (!group.inside.has(event.process % group.count)) return self;
      const after = child.update(event);
      return after === child ? self : onGroup(group, after);
    },
  };
  return self;
}

/**
 * Runs a separate copy of the child, or `child(thread)`, on every thread, each with the events of
 * its thread only.
 */
export const eachThread = (child: Generator | ((thread: number) => Generator)): Generator =>
  lazyGenerator((context) => {
    const threads = threadsOf(context);
    const count = context.processes.length;
    const position = new Map(threads.map((thread, i) => [thread, i]));
    const children = threads.map((thread) => (typeof child === "function" ? child(thread) : child));
    return eachThreadFrom({ threads, count, position }, children, 0);
  });

interface ThreadList {
  readonly threads: readonly number[];
  readonly count: number;
  /** For each thread, its index in `threads` and in the children. */
  readonly position: ReadonlyMap<number, number>;
}

function eachThreadFrom(list: ThreadList, children: readonly Generator[], n: number): Generator {
  const self: Generator = {
    next: (context) => nextOfThreads(list, children, n, context),
    update(event) {
      const i = list.position.get(event.process % list.count);
      const child = i === undefined ? undefined : children[i];
      if (i === undefined || child === undefined) return self;
      const after = child.update(event);
      return after === child ? self : eachThreadFrom(list, children.with(i, after), n);
    },
  };
  return self;
}

/**
 * The step of the first child that has an operation for its thread. Starts with a different child
 * each time.
 */
function nextOfThreads(
  list: ThreadList,
  children: readonly Generator[],
  n: number,
  context: GeneratorContext,
): GeneratorStep {
  const freeOf = new Map(context.free.map((process) => [process % list.count, process]));
  let until: number | null = null;
  let exhausted = 0;
  let after: readonly Generator[] = children;

  for (let k = 0; k < children.length; k++) {
    const i = (n + k) % children.length;
    const thread = list.threads[i];
    const child = children[i];
    if (thread === undefined || child === undefined) continue;
    const process = freeOf.get(thread);

    // The child of a busy thread is asked too, to find out whether all children are exhausted.
    const free = process === undefined ? [] : [process];
    const step = child.next({ ...context, free, threads: [thread] });
    if (step.kind === "op" && step.op.time <= context.time) {
      return {
        kind: "op",
        op: step.op,
        next: eachThreadFrom(list, after.with(i, step.next), i + 1),
      };
    }

    if (step.kind === "done") exhausted++;
    else until = earlierTime(until, step.kind === "op" ? step.op.time : step.until);
    if (step.kind === "pending" && step.next !== undefined) after = after.with(i, step.next);
  }

  if (exhausted === children.length) return DONE_STEP;
  return pendingUntil(until, after === children ? undefined : eachThreadFrom(list, after, n));
}
