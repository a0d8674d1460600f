/** Sessions on PostgreSQL, through the package `pg`. */

import type { Duplex } from "node:stream";
import type { Client, QueryResult } from "pg";
import { errorMessage } from "../../../../checker/base/text.js";
import { loadLibrary } from "../../../cluster/client-libraries.js";
import { DefiniteError, type DefiniteErrorName } from "../definition.js";
import type { SqlDialect, SqlSession } from "./sql-client.js";

/** The superuser and default database of an installation. */
const USER = "postgres";
/**
 * The user, chosen as PostgreSQL's programs do. The package `pg` reads PGPASSWORD and PGSSLMODE.
 */
export const LOGIN = process.env["PGUSER"] ?? USER;

interface SessionOptions {
  readonly host: string;
  readonly port: number;
  /** Default: PGPASSWORD. */
  readonly password?: string;
  /** Isolation level of its transactions, such as "read-committed". Default: that of the server. */
  readonly isolation?: string;
  /** Whether replicas refuse all statements. Default: false. */
  readonly onlyPrimary?: boolean;
}

/** @throws DefiniteError if the server cannot be reached */
export async function openPostgresSession(options: SessionOptions): Promise<SqlSession> {
  const { host, port, password } = options;
  const pg = loadLibrary("pg");
  const client = new pg.Client({
    host,
    port,
    user: LOGIN,
    password,
    database: USER,
    connectionTimeoutMillis: 5_000,
  });
  const session = new PostgresSession(client, options);
  try {
    await client.connect();
    return session;
  } catch (error) {
    session.close();
    throw new DefiniteError("unreachable", errorMessage(error));
  }
}

class PostgresSession implements SqlSession {
  readonly #client: Client;
  readonly #options: SessionOptions;
  #isConfigured = false;
  usable = true;

  constructor(client: Client, options: SessionOptions) {
    this.#client = client;
    this.#options = options;
    const end = (): void => {
      this.usable = false;
    };
    client.on("error", end).on("end", end);
  }

  async query(statement: string, ...values: readonly string[]) {
    if (!this.#isConfigured) await this.#configure();
    let n = 0;
    const text = statement.replaceAll("?", () => `$${++n}`);
    const { rows, rowCount }: QueryResult<Record<string, unknown>> = await this.#client.query(
      text,
      [...values],
    );
    return { rows, changed: rowCount ?? 0 };
  }

  /**
   * Sets the isolation level before the first statement. A session that is refused here can be used
   * once the server is promoted. One check is enough, because a demoted primary closes connections.
   */
  async #configure(): Promise<void> {
    const { isolation, onlyPrimary = false } = this.#options;
    const { rows } = await this.#client.query<{ replica: boolean }>(
      "select pg_is_in_recovery() as replica",
    );
    const isReplica = rows[0]?.replica === true;
    if (isReplica && onlyPrimary) throw new DefiniteError("not-leader", "the server is a replica");
    // Replicas do not support serializable transactions.
    const level = isReplica ? "repeatable read" : isolation?.replaceAll("-", " ");
    if (level !== undefined) {
      await this.#client.query(
        `set session characteristics as transaction isolation level ${level}`,
      );
    }
    this.#isConfigured = true;
  }

  close(): void {
    this.usable = false;
    this.#client.end().catch(() => undefined);

    // The socket is destroyed without waiting for the server, which may be cut off.
    const internals = this.#client as unknown as {
      readonly connection: { readonly stream: Duplex };
    };
    internals.connection.stream.destroy();
  }
}

export const POSTGRES_DIALECT: SqlDialect = {
  onConflict: {
    replace: "on conflict (k) do update set v = excluded.v",
    append: "on conflict (k) do update set v = concat(kvtest_data.v, excluded.v)",
  },
  classify: (error) => {
    const code = String((error as { readonly code?: unknown }).code);
    return ERRORS.find(([pattern]) => pattern.test(code))?.[1] ?? null;
  },
};

/** Codes of errors after which the transaction has certainly not been committed. */
const ERRORS: readonly (readonly [RegExp, DefiniteErrorName])[] = [
  // Class 40 is a rollback, except 40003, "statement completion unknown". Class 23 is a violated
  // constraint.
  [/^(40(?!003)|23)/, "conflict"],
  // The transaction is read-only, as on a replica.
  [/^25006$/, "not-leader"],
  // The statement (class 42) or its data (class 22) is invalid.
  [/^(42|22)/, "bad-request"],
];
