/**
 * Combinators that assign generators to threads. The thread of a process is the process modulo the
 * number of threads. After an operation with an unknown outcome, its thread continues with a new
 * process.
 */

import type { Generator, GeneratorContext, GeneratorStep } from "./generator.js";
import {
  DONE_STEP,
  earlierTime,
  emptyGenerator,
  lazyGenerator,
  pendingUntil,
  threadsOf,
  wrapStep,
} from "./step.js";

/** Runs the child on exactly these threads. `count` is the number of all threads. */
export function onThreadSet(
  threads: readonly number[],
  count: number,
  child: Generator,
): Generator {
  if (threads.length === 0) return emptyGenerator;
  return onGroup({ threads, inside: new Set(threads), count }, child);
}

interface Group {
  readonly threads: readonly number[];
  /** The same threads, for quick lookups. */
  readonly inside: ReadonlySet<number>;
  /** The number of all threads, also those outside of the group. */
  readonly count: number;
}

function onGroup(group: Group, child: Generator): Generator {
  const self: Generator = {
    next(context) {
      const free = context.free.filter((process) => group.inside.has(process % group.count));
      const step = child.next({ ...context, free, threads: group.threads });
      return wrapStep(step, (next) => onGroup(group, next));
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
  /** The number of all threads, also those that are not listed. */
  readonly count: number;
  /** For each thread, its index in `threads` and in the children. */
  readonly position: ReadonlyMap<number, number>;
}

/** `turn` is the index of the child that is asked first. */
function eachThreadFrom(list: ThreadList, children: readonly Generator[], turn: number): Generator {
  const self: Generator = {
    next: (context) => nextOfThreads(list, children, turn, context),
    update(event) {
      const i = list.position.get(event.process % list.count);
      if (i === undefined) return self;
      const after = children[i]!.update(event);
      return after === children[i] ? self : eachThreadFrom(list, children.with(i, after), turn);
    },
  };
  return self;
}

/** Returns the step of the first child, from `turn` on, that has an operation for its thread. */
function nextOfThreads(
  list: ThreadList,
  children: readonly Generator[],
  turn: number,
  context: GeneratorContext,
): GeneratorStep {
  const freeByThread = new Map(context.free.map((process) => [process % list.count, process]));
  let until: number | null = null;
  let exhausted = 0;
  let after: readonly Generator[] = children;

  for (let k = 0; k < children.length; k++) {
    const i = (turn + k) % children.length;
    const thread = list.threads[i]!;
    const process = freeByThread.get(thread);

    // The child of a busy thread is asked too, to find out whether all children are exhausted.
    const free = process === undefined ? [] : [process];
    const step = children[i]!.next({ ...context, free, threads: [thread] });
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
  return pendingUntil(until, after === children ? undefined : eachThreadFrom(list, after, turn));
}
