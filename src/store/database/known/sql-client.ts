/** Registers and transactions on SQL databases, in one table of keys and values. */

import { isReadOnlyTxn } from "../../../../checker/base/micro-op.js";
import { errorMessage } from "../../../../checker/base/text.js";
import type { Json } from "../../../../checker/history/event.js";
import {
  type DatabaseClient,
  DefiniteError,
  type DefiniteErrorName,
  runSteps,
  type TransactionAccess,
} from "../definition.js";
import { parseStored } from "../written-values.js";
import { ReusedConnection } from "./reused-connection.js";

interface SqlResult {
  readonly rows: readonly { readonly [column: string]: unknown }[];
  /** Number of rows that the statement changed. */
  readonly changed: number;
}

/** One connection, with the isolation level of the test. */
export interface SqlSession {
  readonly usable: boolean;
  /** `?` stands for each of the values. */
  query(statement: string, ...values: readonly string[]): Promise<SqlResult>;
  close(): void;
}

export interface SqlDialect {
  /** The clause that makes an insert change an existing row: replace its value, or append to it. */
  readonly onConflict: { readonly replace: string; readonly append: string };
  /**
   * What an error of the server means for the statement, or for the transaction at a commit.
   * Returns null if the outcome is unknown.
   */
  readonly classify: (error: unknown) => DefiniteErrorName | null;
}

/**
 * The table has the key in `k` and the value as JSON in `v`. A list is stored as its elements with
 * a comma before each, so that the server can append by concatenation.
 */
export const TABLE = "kvtest_data";
export const CREATE_TABLE = `create table if not exists ${TABLE} (k varchar(100) primary key, v text)`;

/**
 * Deletes the rows of a run, and the table unless it has those of another run. Closes the session.
 */
export async function removeRows(session: SqlSession, prefix: string): Promise<void> {
  try {
    await session.query(`delete from ${TABLE} where k like ?`, `${prefix}%`);
    const { rows } = await session.query(`select 1 from ${TABLE} limit 1`);
    if (rows.length === 0) await session.query(`drop table ${TABLE}`);
  } finally {
    session.close();
  }
}

const encode = (value: Json): string =>
  Array.isArray(value)
    ? value.map((item) => `,${JSON.stringify(item)}`).join("")
    : JSON.stringify(value);

function decode(text: unknown): Json {
  if (typeof text !== "string") return null;
  const isList = text === "" || text.startsWith(",");
  return parseStored(isList ? `[${text.slice(1)}]` : text);
}

const toValues = ({ rows }: SqlResult) =>
  Object.fromEntries(rows.map(({ k, v }) => [String(k), decode(v)]));

/**
 * @param open connects to the node, or throws DefiniteError("unreachable")
 * @param openLocal the same for reading the state of the node, whatever its role
 */
export function createSqlClient(
  open: () => Promise<SqlSession>,
  { onConflict, classify }: SqlDialect,
  openLocal = open,
): DatabaseClient {
  const connection = new ReusedConnection(open);
  const translate = (error: unknown): Error => {
    if (error instanceof DefiniteError) return error;
    const message = errorMessage(error);
    const name = classify(error);
    return name === null ? new Error(message, { cause: error }) : new DefiniteError(name, message);
  };

  const access = (session: SqlSession) => {
    const query: SqlSession["query"] = async (statement, ...values) => {
      try {
        return await session.query(statement, ...values);
      } catch (error) {
        throw translate(error);
      }
    };
    const insert = `insert into ${TABLE} (k, v) values (?, ?)`;
    return {
      query,
      read: async (key) =>
        decode((await query(`select v from ${TABLE} where k = ?`, key)).rows[0]?.["v"]),
      write: async (key, value) =>
        void (await query(`${insert} ${onConflict.replace}`, key, encode(value))),
      append: async (key, element) =>
        void (await query(`${insert} ${onConflict.append}`, key, encode([element]))),
      scan: async (from, to) =>
        toValues(await query(`select k, v from ${TABLE} where k >= ? and k < ?`, from, to)),
      delete: async (key) => (await query(`delete from ${TABLE} where k = ?`, key)).changed > 0,
    } satisfies Required<TransactionAccess> & Pick<SqlSession, "query">;
  };

  const current = async () => access(await connection.get());

  return {
    // Logging in is costly, so it happens before the first operation. If it had to fit into the
    // timeout of an operation, clients that time out could keep each other from ever logging in.
    connect: () => connection.get().then(ignore, ignore),
    read: async (key) => (await current()).read(key),
    write: async (key, value) => (await current()).write(key, value),
    delete: async (key) => {
      const { changed } = await (await current()).query(`delete from ${TABLE} where k = ?`, key);
      // A delete that changes no row does not reach the other nodes, which may have the row.
      if (changed === 0) throw new DefiniteError("mismatch", "the key does not exist");
    },
    cas: async (key, from, to) => {
      const update = `update ${TABLE} set v = ? where k = ? and v = ?`;
      const { changed } = await (await current()).query(update, encode(to), key, encode(from));
      if (changed === 0) {
        throw new DefiniteError("mismatch", `the value is not ${JSON.stringify(from)}`);
      }
    },
    transact: async (steps) => {
      const session = await connection.get();
      const { query, ...data } = access(session);
      await query("begin");

      let results: readonly Json[];
      try {
        results = await runSteps(steps, data);
      } catch (error) {
        // Without a commit nothing happens, whether or not the rollback arrives.
        await session.query("rollback").catch(() => session.close());
        const message = errorMessage(error);
        throw error instanceof DefiniteError
          ? error
          : new DefiniteError("unreachable", `not committed: ${message}`);
      }

      try {
        await query("commit");
      } catch (error) {
        session.close();
        if (error instanceof DefiniteError || !isReadOnlyTxn(steps)) throw error;
        throw new DefiniteError("unreachable", `not committed: ${String(error)}`);
      }
      return results;
    },
    dump: async ({ prefix }) => {
      const session = await openLocal();
      const selected = session.query(`select k, v from ${TABLE} where k like ?`, `${prefix}%`);
      return toValues(await selected.finally(() => session.close()));
    },
    close: () => connection.close(),
  };
}

/** Ignores a failed login. The first operation connects again, and reports why that fails. */
const ignore = (): void => undefined;
