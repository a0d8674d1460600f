/** Says where in a history a proof is, for those that are too long to be listed. */

import type { Operation } from "./operation.js";

/** The number of operations of a proof, and the indexes of its first and its last event. */
export interface ProofExtent {
  readonly operations: number;
  readonly from: number;
  readonly to: number;
}

export const locateProof = (
  proof: readonly Pick<Operation, "invoked" | "completed">[],
): ProofExtent => ({
  operations: proof.length,
  from: proof.reduce((first, { invoked }) => Math.min(first, invoked), Infinity),
  to: proof.reduce((last, { invoked, completed }) => Math.max(last, completed ?? invoked), 0),
});
