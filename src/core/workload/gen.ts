/**
 * The generators that users compose, exported by the package as `gen`. kvtest's own workloads are
 * made of the same ones.
 */

import { type Duration, toMilliseconds } from "../option.js";
import { timeLimit as limitToNs } from "./bounds.js";
import type { Generator } from "./generator.js";

export { limit, untilOk } from "./bounds.js";
export { retryUntilOk } from "./final-reads.js";
export {
  generateObservingOps,
  generateOps,
  generateStatefulOps,
  once,
  repeatOp,
} from "./generate-ops.js";
export { onKey } from "./keys.js";
export { mix } from "./mix.js";
export { pace } from "./pacing.js";
export { andThen, phases } from "./sequence.js";
export { keySlots } from "./slots.js";
export { eachThread } from "./threads.js";

/**
 * Runs the child for this long, from the start of its phase. Operations that are due later are not
 * issued.
 * @throws RangeError if the time has no unit
 */
export function timeLimit(time: Duration, child: Generator): Generator {
  const ms = toMilliseconds(time, "");
  if (Number.isNaN(ms)) throw new RangeError(`timeLimit: ${time}, expected a time such as 5s`);
  return limitToNs(ms * 1e6, child);
}
