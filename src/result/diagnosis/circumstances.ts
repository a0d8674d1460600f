/** Says how a fault came, where a defect may depend on that. */

import type { Json } from "../../../checker/base/json.js";
import { fieldsOf } from "../../../checker/run/run-record.js";

/** The value of the begin event of a fault, and its end event if it has one. */
interface FaultRecord {
  readonly done: Json;
  readonly end: { readonly value: Json } | null;
}

/** Such as ` (in silence, while n3 catches up from n1)`, or "". */
export function describeCircumstances({ done, end }: FaultRecord): string {
  const { silent, interrupts } = fieldsOf(done);
  // The silence is measured, and the end of the fault has the result.
  const wasSilent = silent === true && fieldsOf(end?.value)["wasSilent"] !== false;
  const { from, to } = fieldsOf(interrupts);
  const parts = [
    ...(wasSilent ? ["in silence"] : []),
    ...(typeof from === "string" && typeof to === "string"
      ? [`while ${to} catches up from ${from}`]
      : []),
  ];
  return parts.length === 0 ? "" : ` (${parts.join(", ")})`;
}
