/** Says how a fault came, where a defect may depend on that. */

import { fieldsOf } from "../../checker/run/run-record.js";
import type { RecordedFault } from "./spans.js";

/** Such as ` (in silence, while n3 catches up from n1)`, or "". */
export function describeCircumstances({ done, end }: RecordedFault): string {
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
