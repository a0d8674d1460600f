/** Sets the rate of operations. */

import type { GeneratorContext, Generator, GeneratorStep } from "./generator.js";
import { wrapStep, pendingUntil } from "./step.js";

/**
 * Open loop: operation n is due n / opsPerSecond after the first, however slow the system is. If no
 * process is free then, the operation is issued as soon as possible but keeps the time at which it
 * was due. Latency measured from that time includes the wait, which avoids coordinated omission.
 * The generator ends only when the operation after the child's last one would be due.
 *
 * @throws RangeError if `opsPerSecond` is not more than 0
 */
export function pace(opsPerSecond: number, child: Generator): Generator {
  if (!(opsPerSecond > 0)) {
    throw new RangeError(`pace: ${opsPerSecond} operations per second, expected more than 0`);
  }
  return paceFrom(null, 0, 1e9 / opsPerSecond, child);
}

function paceFrom(startNs: number | null, n: number, gapNs: number, child: Generator): Generator {
  const self: Generator = {
    next(context) {
      const start = startNs ?? context.time;
      return nextWhenDue(start + Math.round(n * gapNs), context, child, (next, issued) =>
        issued === null ? paceFrom(startNs, n, gapNs, next) : paceFrom(start, n + 1, gapNs, next),
      );
    },
    update(event) {
      const after = child.update(event);
      return after === child ? self : paceFrom(startNs, n, gapNs, after);
    },
  };
  return self;
}

/**
 * The child's next step, but not before `due`. `successor` receives the time at which the operation
 * is issued, or null if there was no operation. The operation's time is `due`, or the child's own
 * time if that is later.
 */
function nextWhenDue(
  due: number,
  context: GeneratorContext,
  child: Generator,
  successor: (next: Generator, issued: number | null) => Generator,
): GeneratorStep {
  if (context.time < due) return pendingUntil(due);
  const step = child.next(context);
  if (step.kind !== "op") return wrapStep(step, (next) => successor(next, null));
  const time = step.op.time === context.time ? due : Math.max(due, step.op.time);
  return {
    kind: "op",
    op: { ...step.op, time },
    next: successor(step.next, Math.max(time, context.time)),
  };
}
