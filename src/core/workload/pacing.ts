/** Sets the rate of operations. */

import type { Generator } from "./generator.js";
import { pendingUntil, wrapStep } from "./step.js";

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

/** `n` operations have been issued, the first of them at `startNs`. */
function paceFrom(startNs: number | null, n: number, gapNs: number, child: Generator): Generator {
  const self: Generator = {
    next(context) {
      const start = startNs ?? context.time;
      const due = start + Math.round(n * gapNs);
      if (context.time < due) return pendingUntil(due);

      const step = child.next(context);
      if (step.kind !== "op") return wrapStep(step, (next) => paceFrom(startNs, n, gapNs, next));

      // An operation keeps a time of its own only if that is later.
      const time = step.op.time === context.time ? due : Math.max(due, step.op.time);
      const next = paceFrom(start, n + 1, gapNs, step.next);
      return { kind: "op", op: { ...step.op, time }, next };
    },
    update(event) {
      const after = child.update(event);
      return after === child ? self : paceFrom(startNs, n, gapNs, after);
    },
  };
  return self;
}
