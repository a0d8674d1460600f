/** Says how a fault came, where a defect may depend on that. */

import type { Json } from "../../checker/base/json.js";
import { fieldsOf } from "../../checker/run/run-record.js";

/** Such as ` (in silence, while n3 catches up from n1)`, or "". `done` is the value of its begin event. */
export function describeCircumstances(done: Json): string {
  const { silent, interrupts } = fieldsOf(done);
  const { from, to } = fieldsOf(interrupts);
  const parts = [
    ...(silent === true ? ["in silence"] : []),
    ...(typeof from === "string" && typeof to === "string"
      ? [`while ${to} catches up from ${from}`]
      : []),
  ];
  return parts.length === 0 ? "" : ` (${parts.join(", ")})`;
}
