/**
 * The generators that users compose, exported by the package as `gen`. kvtest's own workloads are
 * made of the same ones.
 */

export { limit, timeLimit, untilOk } from "./bounds.js";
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
