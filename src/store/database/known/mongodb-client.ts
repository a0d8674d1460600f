/**
 * Registers, transactions and change streams on one member of a MongoDB replica set, through the
 * official driver, the package `mongodb`.
 */

import type {
  ClientSession,
  Document,
  MongoClient,
  ServerType,
  UpdateFilter,
  WriteConcernSettings,
} from "mongodb";
import { sameJson } from "../../../../checker/base/json.js";
import { isReadOnlyTxn } from "../../../../checker/base/micro-op.js";
import { errorMessage } from "../../../../checker/base/text.js";
import type { Json } from "../../../../checker/history/event.js";
import { loadLibrary } from "../../../cluster/client-libraries.js";
import type { Address } from "../../../core/endpoint.js";
import {
  applySteps,
  type ChangeBatch,
  type DatabaseClient,
  DefiniteError,
  type DefiniteErrorName,
  runSteps,
  type WatchOptions,
} from "../definition.js";

export const DATABASE = "kvtest";
export const COLLECTION = "kvtest_data";
const AWAIT_CHANGES_MS = 500;
const CONNECT_TIMEOUT_MS = 2_000;
/** The server would otherwise wait for a majority forever, also after the client has gone. */
const MAJORITY_TIMEOUT_MS = 30_000;

export interface Concerns {
  readonly writeConcern: WriteConcernSettings;
  readonly readConcern: "linearizable" | "majority" | "local";
  /** Whether secondaries refuse reads. */
  readonly readsFromPrimary: boolean;
}

interface Entry {
  /** The key. */
  readonly _id: string;
  /** The value. */
  readonly v: Json;
  /** Counts the writes. */
  readonly n: number;
}

/** The range of the keys that begin with the prefix. It relies on kvtest's keys being ASCII. */
export const rangeOf = (prefix: string): { $gte: string; $lt: string } => ({
  $gte: prefix,
  $lt: `${prefix}\x7f`,
});

/**
 * A direct connection to one member. A driver that knows the whole replica set would leave a
 * deposed primary at once, and so miss what the clients on its side of a partition see.
 */
export class MemberConnection {
  readonly client: MongoClient;
  /** The role of the member, as the driver's monitor last saw it. */
  type: ServerType = "Unknown";

  private constructor(client: MongoClient) {
    this.client = client;
    client.on("serverDescriptionChanged", ({ newDescription: { type } }) => {
      this.type = type;
    });
  }

  /** @throws DefiniteError("unreachable") */
  static async open(
    { host, port }: Address,
    writeConcern?: WriteConcernSettings,
  ): Promise<MemberConnection> {
    const { MongoClient } = loadLibrary("mongodb");
    const client = new MongoClient(`mongodb://${host}:${port}`, {
      directConnection: true,
      retryWrites: false,
      retryReads: false,
      ...(writeConcern && { writeConcern }),
      maxPoolSize: 0,
      connectTimeoutMS: CONNECT_TIMEOUT_MS,
      serverSelectionTimeoutMS: CONNECT_TIMEOUT_MS,
      heartbeatFrequencyMS: 500,
      serverMonitoringMode: "poll",
    });

    const connection = new MemberConnection(client);
    try {
      // The driver would wait for a server that is down.
      const refused = new Promise<never>((_, reject) => {
        client.once("serverHeartbeatFailed", ({ failure }) => reject(failure));
      });
      await Promise.race([client.connect(), refused]);
      return connection;
    } catch (error) {
      connection.close();
      throw new DefiniteError("unreachable", errorMessage(error));
    }
  }

  get data() {
    return this.client.db(DATABASE).collection<Entry>(COLLECTION);
  }

  close(): void {
    this.client.close().catch(() => undefined);
  }
}

/**
 * The clients of a member share a driver, whose pool gives each operation a connection. Otherwise
 * every timeout would cost a new driver, and on a busy machine that causes the next timeout.
 */
export function createMongoClients(concerns: Concerns): (at: Address) => DatabaseClient {
  const writeConcern = { ...concerns.writeConcern, wtimeoutMS: MAJORITY_TIMEOUT_MS };
  const members = new Map<string, { users: number; opened: Promise<MemberConnection> | null }>();
  return (at) => {
    const name = `${at.host}:${at.port}`;
    const shared = members.get(name) ?? { users: 0, opened: null };
    members.set(name, shared);
    shared.users++;

    let isClosed = false;
    const open = async (): Promise<MemberConnection> => {
      if (isClosed) throw new DefiniteError("unreachable", "the client was closed");
      shared.opened ??= MemberConnection.open(at, writeConcern).catch((error: unknown) => {
        shared.opened = null;
        throw error;
      });
      return shared.opened;
    };

    return {
      ...createOperations(open, concerns),
      connect: async () => void (await open()),
      close: () => {
        if (isClosed) return;
        isClosed = true;
        shared.users--;
        if (shared.users > 0) return;
        members.delete(name);
        shared.opened?.then((member) => member.close()).catch(() => undefined);
      },
    };
  };
}

function createOperations(
  open: () => Promise<MemberConnection>,
  { readConcern, readsFromPrimary }: Concerns,
): DatabaseClient {
  /**
   * Opens the connection and checks the role of the member. The check is needed because on a direct
   * connection the driver lets secondaries answer, whatever the read preference.
   */
  const connectTo = async (needsPrimary: boolean): Promise<MemberConnection> => {
    const member = await open();
    if (member.type === "Unknown") {
      throw new DefiniteError("unreachable", "the member does not answer");
    }
    if (needsPrimary && member.type !== "RSPrimary") {
      throw new DefiniteError("not-leader", "the member is not primary");
    }
    return member;
  };
  const read = async (keys: readonly string[]): Promise<ReadonlyMap<string, Json>> => {
    const { data } = await connectTo(readsFromPrimary);
    const _id = keys.length === 1 ? keys[0]! : { $in: keys };
    const options = { readConcern: { level: readConcern }, maxTimeMS: MAJORITY_TIMEOUT_MS };
    const entries = await data.find({ _id }, options).toArray().catch(rethrowClassified);
    return new Map(entries.map((entry) => [entry._id, entry.v]));
  };
  const update = async (filter: Document, value: Json, upsert: boolean) => {
    const { data } = await connectTo(true);
    return data.updateOne(filter, setTo(value), { upsert }).catch(rethrowClassified);
  };

  return {
    read: async (key) => (await read([key])).get(key) ?? null,
    write: async (key, value) => void (await update({ _id: key }, value, true)),
    cas: async (key, from, to) => {
      const { matchedCount } = await update({ _id: key, v: from }, to, false);
      if (matchedCount > 0) return;

      // An update that matches nothing asks no other member, so a deposed primary can refuse it by
      // an old value. Only a read has the guarantee of the read concern.
      const current = await read([key]).catch(() => null);
      if (current === null || sameJson(current.get(key) ?? null, from)) {
        throw new DefiniteError("conflict", "a read did not confirm that the value differs");
      }
      throw new DefiniteError("mismatch", `the value is not ${JSON.stringify(from)}`);
    },
    transact: async (steps, { signal }) => {
      // Secondaries have no transactions.
      if (!readsFromPrimary && isReadOnlyTxn(steps)) {
        return applySteps(steps, await read(steps.map(([, key]) => key))).results;
      }

      const member = await connectTo(true);
      // Ending a session aborts its open transaction.
      return member.client.withSession(async (session) => {
        const level = readConcern === "linearizable" ? "snapshot" : readConcern;
        session.startTransaction({ readConcern: { level } });
        const results = await runSteps(steps, accessIn(session, member, signal)).catch(
          (error: unknown) => {
            if (error instanceof DefiniteError) throw error;
            throw new DefiniteError(
              classify(error) ?? "unreachable",
              `not committed: ${errorMessage(error)}`,
            );
          },
        );
        // The driver repeats a commit once after some errors, which cannot be turned off. That
        // applies nothing twice, but the error may be that of the second attempt, and says nothing
        // about the first.
        await session.commitTransaction();
        return results;
      });
    },
    dump: async ({ prefix }) => {
      const { data } = await connectTo(false);
      const entries = await data
        .find({ _id: rangeOf(prefix) }, { readConcern: { level: "local" } })
        .toArray();
      return Object.fromEntries(entries.map(({ _id, v }) => [_id, v]));
    },
    async *watch(prefix, options) {
      yield* streamChanges(await connectTo(false), prefix, options);
    },
  };
}

/** The reply to `aggregate` and `getMore` for a change stream. */
interface ChangeCursor {
  readonly id: unknown;
  readonly postBatchResumeToken: { readonly _data: string };
  readonly nextBatch?: readonly {
    readonly documentKey: { readonly _id: string };
    readonly fullDocument?: Entry;
    readonly updateDescription?: { readonly updatedFields: Entry };
  }[];
}

/** Streams changes with plain commands, because the driver's change stream resumes by itself. */
async function* streamChanges(
  { client }: MemberConnection,
  prefix: string,
  { after, signal }: WatchOptions,
): AsyncIterable<ChangeBatch> {
  const session = client.startSession();
  const run = (command: Document) =>
    client.db(DATABASE).command(command, { session, promoteLongs: false });
  const fetchBatch = async (command: Document) =>
    (await run(command).catch(rethrowClassified))["cursor"] as ChangeCursor;
  const pipeline = [
    { $changeStream: after === null ? {} : { resumeAfter: { _data: after } } },
    { $match: { "documentKey._id": rangeOf(prefix) } },
  ];

  let cursor: ChangeCursor | null = null;
  try {
    cursor = await fetchBatch({ aggregate: COLLECTION, pipeline, cursor: { batchSize: 0 } });
    yield { changes: [], token: after ?? cursor.postBatchResumeToken["_data"] };
    while (!signal.aborted) {
      cursor = await fetchBatch({
        getMore: cursor.id,
        collection: COLLECTION,
        maxTimeMS: AWAIT_CHANGES_MS,
      });
      const changes = (cursor.nextBatch ?? []).map(
        ({ documentKey, fullDocument, updateDescription }) => ({
          key: documentKey._id,
          value: (fullDocument ?? updateDescription?.updatedFields)?.v ?? null,
        }),
      );
      yield { changes, token: cursor.postBatchResumeToken["_data"] };
    }
  } finally {
    const killed =
      cursor === null ? Promise.resolve() : run({ killCursors: COLLECTION, cursors: [cursor.id] });
    killed.finally(() => void session.endSession().catch(() => undefined)).catch(() => undefined);
  }
}

/**
 * The update that sets a value and counts the write. Without the counter, a deposed primary would
 * acknowledge a write of the value that it already has, because there is nothing to replicate.
 */
const setTo = (v: Json): UpdateFilter<Entry> => ({ $set: { v }, $inc: { n: 1 } });

/**
 * The reads and writes of a transaction. After a timeout the transaction ends at its next step, so
 * that it does not block the keys.
 */
function accessIn(session: ClientSession, { data }: MemberConnection, signal: AbortSignal) {
  const update = async (_id: string, change: Document): Promise<void> => {
    signal.throwIfAborted();
    await data.updateOne({ _id }, change, { upsert: true, session });
  };
  return {
    read: async (_id: string) => {
      signal.throwIfAborted();
      return (await data.findOne({ _id }, { session }))?.v ?? null;
    },
    write: (key: string, value: Json) => update(key, setTo(value)),
    append: (key: string, element: Json) => update(key, { $push: { v: element } }),
  };
}

function rethrowClassified(error: unknown): never {
  const name = classify(error);
  throw name === null ? error : new DefiniteError(name, errorMessage(error));
}

/**
 * What an error of the driver means for a command that was sent at most once. Returns null if the
 * outcome is unknown.
 */
export function classify(error: unknown): DefiniteErrorName | null {
  const { name, code } = error as { readonly name?: string; readonly code?: unknown };
  if (name === "MongoServerSelectionError") return "unreachable";
  // A MongoWriteConcernError is never definite: the write has been applied on this member.
  return name === "MongoServerError" ? (ERRORS.get(code) ?? null) : null;
}

/**
 * Codes with which the server refuses a command. Codes that interrupt a command, such as
 * InterruptedDueToReplStateChange, are left out.
 */
const ERRORS: ReadonlyMap<unknown, DefiniteErrorName> = new Map([
  // NotWritablePrimary, NotPrimaryNoSecondaryOk, NotPrimaryOrSecondary
  [10_107, "not-leader"],
  [13_435, "not-leader"],
  [13_436, "not-leader"],
  // LockTimeout, WriteConflict, SnapshotUnavailable, NoSuchTransaction, DuplicateKey
  [24, "conflict"],
  [112, "conflict"],
  [246, "conflict"],
  [251, "conflict"],
  [11_000, "conflict"],
  // ChangeStreamHistoryLost
  [286, "compacted"],
]);
