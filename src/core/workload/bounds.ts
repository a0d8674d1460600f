/**
 * Combinators that end a generator: after a number of operations, after a time, or at its first
 * success.
 */

import type { Json } from "../../../checker/history/event.js";
import type { Generator } from "./generator.js";
import { DONE_STEP, earlierTime, emptyGenerator, pendingUntil, wrapStep } from "./step.js";

/** Issues only the first `count` operations of the child. */
export function limit(count: number, child: Generator): Generator {
  if (!(count > 0)) return emptyGenerator;
  const self: Generator = {
    next(context) {
      const step = child.next(context);
      return wrapStep(step, (next) => limit(step.kind === "op" ? count - 1 : count, next));
    },
    update(event) {
      const after = child.update(event);
      return after === child ? self : limit(count, after);
    },
  };
  return self;
}

/**
 * Runs the child for `ns` nanoseconds from the first call of `next` (within `phases`: from the
 * start of the phase, even if the child has no operation yet). Operations that are due later are
 * not issued.
 */
export const timeLimit = (ns: number, child: Generator): Generator =>
  timeLimitFrom(null, ns, child);

/** `startNs` is null until the first call of `next`. */
function timeLimitFrom(startNs: number | null, ns: number, child: Generator): Generator {
  const self: Generator = {
    next(context) {
      const start = startNs ?? context.time;
      const end = start + ns;
      if (context.time >= end) return DONE_STEP;

      const step = child.next(context);
      if (step.kind === "done") return DONE_STEP;
      if (step.kind === "op" && step.op.time < end) {
        return wrapStep(step, (next) => timeLimitFrom(start, ns, next));
      }

      // An operation after the end is not issued, so the child stays unchanged.
      const next = step.kind === "op" ? child : (step.next ?? child);
      const until = step.kind === "op" ? end : earlierTime(step.until, end);
      const isUnchanged = startNs !== null && next === child;
      return pendingUntil(until, isUnchanged ? undefined : timeLimitFrom(start, ns, next));
    },
    update(event) {
      const after = child.update(event);
      return after === child ? self : timeLimitFrom(startNs, ns, after);
    },
  };
  return self;
}

/**
 * Runs the child until one of its own operations has completed with `ok`. Meanwhile other free
 * processes can start further operations; wrap it in `eachThread` or `limit` to prevent that.
 */
export const untilOk = (child: Generator): Generator => untilResult(child, () => true);

/** As `untilOk`, but the value of the completed operation must also satisfy `isEnough`. */
export const untilResult = (child: Generator, isEnough: (value: Json) => boolean): Generator =>
  untilResultFrom([], child, isEnough);

/** `open` lists the processes that have an open operation of this generator. */
function untilResultFrom(
  open: readonly number[],
  child: Generator,
  isEnough: (value: Json) => boolean,
): Generator {
  const self: Generator = {
    next(context) {
      const step = child.next(context);
      return wrapStep(step, (next) =>
        untilResultFrom(step.kind === "op" ? [...open, step.op.process] : open, next, isEnough),
      );
    },
    update(event) {
      const after = child.update(event);
      const isOwn = event.type !== "invoke" && open.includes(event.process);
      if (isOwn && event.type === "ok" && isEnough(event.value)) return emptyGenerator;
      if (isOwn) {
        return untilResultFrom(open.toSpliced(open.indexOf(event.process), 1), after, isEnough);
      }
      return after === child ? self : untilResultFrom(open, after, isEnough);
    },
  };
  return self;
}
