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
  /** Undefined: the operation failed. */
  readonly value: Json | undefined;
  readonly error: unknown;
  /** Null: none came, or it cannot be parsed. Of a `client`: its result or its error. */
  readonly reply: ParsedReply | null;
  readonly lines: readonly string[];
}
