/** One operation of the preflight, and what came of it. */

import type { Json } from "../../../checker/base/json.js";
import type { DatabaseClient, OperationOptions } from "../definition.js";
import type { ParsedReply } from "../templates/template.js";

export type Operate = (
  client: DatabaseClient & Required<Pick<DatabaseClient, "read" | "write">>,
  options: OperationOptions,
) => Promise<Json | void>;

export interface Attempt {
  readonly node: string;
  /** Undefined if the operation failed. */
  readonly value: Json | undefined;
  readonly error: unknown;
  /** Null if no reply came or it cannot be parsed. For a `client` it holds the result or error. */
  readonly reply: ParsedReply | null;
  /** The last requests and replies, formatted as evidence for the user. */
  readonly lines: readonly string[];
}
