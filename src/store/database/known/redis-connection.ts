/**
 * A connection to a server that speaks the protocol of Redis. It never reconnects, queues or
 * repeats a command.
 */

import { errorMessage } from "../../../../checker/base/text.js";
import { findLibrary, loadLibrary } from "../../../cluster/client-libraries.js";
import type { Address } from "../../../core/endpoint.js";
import { DefiniteError } from "../database-client.js";
import { createTlsOptions, type TlsSettings } from "../tls.js";

export type RedisReply = string | number | null | Error | readonly RedisReply[];

/** An error that the server has sent. */
export class RedisError extends Error {}

async function createTemplate() {
  const { createClient, ErrorReply } = loadLibrary("@redis/client");
  // Version 5 speaks RESP 2 by default. With that option set, it sends HELLO before kvtest can log in.
  const isVersion5 = findLibrary("@redis/client")!.version.startsWith("5.");
  const template = createClient({
    RESP: isVersion5 ? undefined : 2,
    disableOfflineQueue: true,
    disableClientInfo: true,
    commandOptions: { timeout: undefined },
  });
  return { template, ErrorReply };
}

let loaded: ReturnType<typeof createTemplate> | undefined;

/**
 * Loads the library and creates the client of which all connections are copies. For new options,
 * `createClient` would block for 30 ms to build a class with all commands.
 */
export function loadRedisClient(): ReturnType<typeof createTemplate> {
  loaded ??= createTemplate();
  return loaded;
}

export class RedisConnection {
  /** Rejects with a RedisError, or with any other error if no reply came. */
  readonly request: (words: readonly string[]) => Promise<RedisReply>;
  readonly #client: { readonly isReady: boolean; readonly isOpen: boolean; destroy(): void };

  private constructor(
    client: { isReady: boolean; isOpen: boolean; destroy(): void },
    request: RedisConnection["request"],
  ) {
    this.#client = client;
    this.request = request;
  }

  /**
   * Connects and logs in, without waiting for an answer of the server.
   * @throws DefiniteError("unreachable")
   */
  static async connect(
    { host, port }: Address,
    { password = process.env["REDISCLI_AUTH"], signal, tls }: Login = {},
  ): Promise<RedisConnection> {
    const { template, ErrorReply } = await loadRedisClient();
    const socket = { host, port, reconnectStrategy: false, connectTimeout: 0, signal } as const;
    const client = template.duplicate({
      socket: tls === undefined ? socket : { ...socket, ...createTlsOptions(tls, host), tls: true },
    });
    // The commands are rejected with the same errors.
    client.on("error", () => undefined);

    const connection = new RedisConnection(client, (words) =>
      client.sendCommand<RedisReply>(words).catch((error: unknown) => {
        throw error instanceof ErrorReply ? new RedisError(error.message) : error;
      }),
    );
    await client.connect().catch((error: unknown) => {
      throw new DefiniteError("unreachable", errorMessage(error));
    });

    // A server without a password refuses AUTH, and answers other commands all the same.
    if (password !== undefined) connection.request(["AUTH", password]).catch(() => undefined);
    return connection;
  }

  /**
   * Resolves when the server has answered a PING, because a link accepts connections even when the
   * server is down.
   * @throws DefiniteError("unreachable")
   */
  static async open(at: Address, login?: Login): Promise<RedisConnection> {
    const connection = await RedisConnection.connect(at, login);
    try {
      await connection.send("PING");
      return connection;
    } catch (error) {
      connection.close();
      throw new DefiniteError("unreachable", errorMessage(error));
    }
  }

  get usable(): boolean {
    return this.#client.isReady;
  }

  /**
   * Rejects with a DefiniteError when the server refused the command, and with any other error when
   * the outcome is unknown.
   */
  send(...words: readonly (string | number)[]): Promise<RedisReply> {
    return this.request(words.map(String)).catch((error: unknown) => {
      throw error instanceof RedisError ? toDefiniteError(error) : error;
    });
  }

  close(): void {
    if (this.#client.isOpen) this.#client.destroy();
  }
}

interface Login {
  /** Default: REDISCLI_AUTH, as for redis-cli. */
  readonly password?: string;
  /** Closes the connection when it is aborted. */
  readonly signal?: AbortSignal;
  /** Default: the connection is not encrypted. */
  readonly tls?: TlsSettings;
}

/** Replies after which the command certainly had no effect, and what they mean. */
const REFUSALS = [
  [/^READONLY/, "not-leader"],
  [/^EXECABORT/, "conflict"],
  [/^(LOADING|MASTERDOWN|NOREPLICAS|MISCONF|BUSY)/, "unreachable"],
] as const;

function toDefiniteError(error: Error): Error {
  const name = REFUSALS.find(([pattern]) => pattern.test(error.message))?.[1];
  return name === undefined ? error : new DefiniteError(name, error.message);
}
