/**
 * A *service* is a kind of request that a node answers. The baseline lists the services before the
 * first fault, and a recovery must bring them back.
 */

import { isArray } from "../base/json.js";
import { addTo } from "../base/lists.js";
import { formatList } from "../base/text.js";
import type { Operation } from "../history/operation.js";
import { FAIL, INFO, type OperationColumns } from "../history/operation-columns.js";
import { NULL } from "../history/values.js";
import type { FailedService, HealthyService, Service } from "./run-record.js";

/** The kind of service that every successful operation shows. */
export const ANY_OPERATION = "operation";
/** The kind of service that every successful operation shows if it changes data. */
export const ANY_UPDATE = "update";

const STEP_KINDS = new Map([
  ["r", "read"],
  ["w", "write"],
]);

/** What an operation asks of the database: its name, or those of the steps of a transaction. */
export function listKinds({
  f,
  key,
  value,
}: Pick<Operation, "f" | "key" | "value">): readonly string[] {
  if (f === "write" && key !== null && value === null) return ["delete"];
  if (f !== "txn" || !isArray(value)) return [f];

  return value.map((step) => {
    const [name, , written] = isArray(step) ? step : [];
    if (name === "w" && written === null) return "delete";
    return typeof name === "string" ? (STEP_KINDS.get(name) ?? name) : f;
  });
}

/**
 * These kinds change a key only if it has a value. A store that can no longer write may still
 * answer them with a refusal.
 */
export const isConditional = (kind: string): boolean => kind === "cas" || kind === "delete";

/**
 * All kinds of service that an operation shows if it succeeds. `writes` says whether it changes
 * data.
 */
export function listServiceKinds(
  op: Pick<Operation, "f" | "key" | "value">,
  writes: boolean,
): readonly string[] {
  const kinds = listKinds(op);
  if (!writes) return [...kinds, "read", ANY_OPERATION];

  const plainWrite = kinds.every(isConditional) ? [] : ["write"];
  return [...kinds, ...plainWrite, ANY_UPDATE, ANY_OPERATION];
}

/**
 * The kinds of service that an operation shows if its condition did not hold. "The lock is taken"
 * is a proper answer to `acquire`, for example. A refused update shows no service, because it does
 * not prove that data can be changed.
 */
export const listRefusalKinds = (f: string): readonly string[] =>
  isConditional(f) || f === "write" || f === "txn" ? [] : [f];

/**
 * The services that must return after a fault, given the `nodes` that served this kind before the
 * first fault. If only one node served it, that node had a role which another may have taken over,
 * so any node will do.
 */
export const listDueServices = (kind: string, nodes: readonly string[]): readonly Service[] =>
  (nodes.length > 1 ? nodes : [null]).map((node) => ({ node, kind }));

/** Such as `n2 serves no write ("error: HTTP 503")`. */
export const describeFailure = (failure: FailedService): string => describeFailures([failure]);

/** Nodes that fail in the same way are named together: `n1 and n2 serve no read ("timeout")`. */
export function describeFailures(failures: readonly FailedService[]): string {
  const alike = new Map<string, FailedService[]>();
  for (const one of failures) {
    addTo(alike, JSON.stringify([one.node === null, one.kind, one.error, one.key]), one);
  }

  const parts = [...alike.values()].map((group) => {
    const { node, kind, error, key } = group[0]!;
    const name = `${kind === ANY_UPDATE ? "write" : kind}${key === undefined ? "" : ` of ${key}`}`;
    if (node === null) return `no ${name} succeeds ("${error}")`;

    const nodes = formatList(group.map((one) => one.node!));
    return `${nodes} ${group.length === 1 ? "serves" : "serve"} no ${name} ("${error}")`;
  });
  return formatList(parts);
}

/**
 * The nodes that should serve clients, but answered no probe although other nodes did. A run with
 * such a node cannot pass.
 */
export const listSilentNodes = (
  serving: readonly string[],
  { services }: HealthyService,
): readonly string[] =>
  services.length === 0
    ? []
    : serving.filter((node) => !services.some((service) => service.node === node));

/** The error text up to the first colon or blank. */
export const errorName = (error: string | undefined): string =>
  /^[^\s:]*/.exec(error ?? "")?.[0] ?? "";

/** The names of the errors that mean an unmet condition, in kvtest, Jepsen and Maelstrom. */
const REJECTION = /mismatch|precondition|not-?found|does-?not-?exist|empty/i;

/** Whether the database answered that the condition of this operation did not hold. */
export function wasRejected(
  { type, f, names, value, errors }: OperationColumns,
  row: number,
): boolean {
  const error = errors.get(row) ?? "";
  // A delete that found nothing was answered, although its effect is unknown.
  if (type[row] !== FAIL) return type[row] === INFO && errorName(error) === "mismatch";

  // A write has no condition that could be unmet, unless it is a delete.
  const name = names[f[row]!]!;
  if (name === "write") return value[row] === NULL && errorName(error) === "mismatch";
  if (name === "send") return false;

  // Other tools give no reason when a compare-and-set fails or a lock is taken.
  return error === "" ? name !== "read" : REJECTION.test(errorName(error));
}
