/** What MySQL and MariaDB share: options, and sessions through the package `mysql2`. */

import type { Connection, ResultSetHeader } from "mysql2/promise";
import { errorMessage } from "../../../../checker/base/text.js";
import { loadLibrary } from "../../../cluster/client-libraries.js";
import type { Address } from "../../../core/endpoint.js";
import { setting } from "../../../core/option.js";
import { DefiniteError, type DefiniteErrorName } from "../definition.js";
import type { SqlDialect, SqlSession } from "./sql-client.js";

/** MariaDB has this database after its installation. */
export const DATABASE = "test";

export const FLUSH_LOG = setting("0: commits are acknowledged before they are on disk", ["1", "0"]);

/** Formats options for a script of sh, which expands the variables in them. */
export const formatServerOptions = (options: {
  readonly [option: string]: string | number;
}): string =>
  Object.entries(options)
    .map(([option, value]) => `--${option}="${value}"`)
    .join(" ");

/** The rows of a statement, in a session of its own. @throws if the server does not answer */
export async function queryOnce(
  at: Address,
  statement: string,
): Promise<readonly { readonly [column: string]: unknown }[]> {
  const session = await openMysqlSession(at);
  return (await session.query(statement).finally(() => session.close())).rows;
}

/**
 * @param isolation the isolation level of transactions; by default that of the server
 * @throws DefiniteError if the server cannot be reached
 */
export async function openMysqlSession(
  { host, port }: Address,
  isolation?: string,
): Promise<SqlSession> {
  const { createConnection } = loadLibrary("mysql2/promise");
  let session: MysqlSession | null = null;
  try {
    const options = { host, port, user: "root", database: DATABASE, connectTimeout: 5_000 };
    session = new MysqlSession(await createConnection(options));
    if (isolation !== undefined) {
      await session.query(
        `set session transaction isolation level ${isolation.replaceAll("-", " ")}`,
      );
    }
    return session;
  } catch (error) {
    session?.close();
    throw new DefiniteError("unreachable", errorMessage(error));
  }
}

class MysqlSession implements SqlSession {
  readonly #connection: Connection;
  usable = true;

  constructor(connection: Connection) {
    this.#connection = connection;
    connection.on("error", () => {
      this.usable = false;
    });
  }

  async query(statement: string, ...values: readonly string[]) {
    const [result] = await this.#connection.query(statement, [...values]);
    if (Array.isArray(result)) {
      return { rows: result as { [column: string]: unknown }[], changed: 0 };
    }
    return { rows: [], changed: (result as ResultSetHeader).affectedRows };
  }

  close(): void {
    this.usable = false;
    this.#connection.destroy();
  }
}

export const MYSQL_DIALECT: SqlDialect = {
  onConflict: {
    replace: "on duplicate key update v = values(v)",
    append: "on duplicate key update v = concat(v, values(v))",
  },
  classify: (error) => ERRORS.get(Number((error as { readonly errno?: unknown }).errno)) ?? null,
};

const ERRORS: ReadonlyMap<number, DefiniteErrorName> = new Map([
  // Deadlock, and a transaction that Galera did not certify.
  [1213, "conflict"],
  // "Record has changed since last read", with innodb_snapshot_isolation.
  [1020, "conflict"],
  // Duplicate key.
  [1062, "conflict"],
  // Lock wait timeout.
  [1205, "conflict"],
  // The server is read-only.
  [1290, "not-leader"],
  // The node is not in the primary component.
  [1047, "unreachable"],
]);
