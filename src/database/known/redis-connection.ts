/** A connection to a server that speaks the protocol of Redis (RESP 2). Replies arrive in the order of the commands. */

import { errorMessage } from "../../../checker/base/text.js";
import type { Duplex } from "node:stream";
import { DefiniteError } from "../definition.js";

export type RedisReply = string | number | null | Error | readonly RedisReply[];

interface PendingCommand {
  readonly resolve: (reply: RedisReply) => void;
  readonly reject: (error: Error) => void;
}

export class RedisConnection {
  readonly #stream: Duplex;
  readonly #pending: PendingCommand[] = [];
  #received: Buffer = Buffer.alloc(0);
  #broken: Error | null = null;

  private constructor(stream: Duplex) {
    this.#stream = stream;
    stream.on("data", (chunk: Buffer) => this.#receive(chunk));
    stream.on("error", (error: Error) => this.#break(error));
    stream.on("close", () => this.#break(new Error("connection closed")));
  }

  /**
   * Resolves when the server has answered a PING, because a link accepts connections even when the server is down.
   *
   * @param password default: as for redis-cli
   * @throws DefiniteError("unreachable")
   */
  static async open(stream: Duplex, password = process.env["REDISCLI_AUTH"]): Promise<RedisConnection> {
    const connection = new RedisConnection(stream);
    // A server without a password refuses it, and answers the PING all the same.
    if (password !== undefined) connection.send("AUTH", password).catch(() => undefined);
    try {
      await connection.send("PING");
      return connection;
    } catch (error) {
      connection.close();
      throw new DefiniteError("unreachable", errorMessage(error));
    }
  }

  get usable(): boolean {
    return this.#broken === null;
  }

  /** Rejects with a DefiniteError when the server refused the command, and with any other error when the outcome is unknown. */
  async send(...words: readonly (string | number)[]): Promise<RedisReply> {
    const reply = await new Promise<RedisReply>((resolve, reject) => {
      if (this.#broken !== null) {
        reject(this.#broken);
        return;
      }
      this.#pending.push({ resolve, reject });
      const parts = words.map((word) => `$${Buffer.byteLength(String(word))}\r\n${word}\r\n`);
      this.#stream.write(`*${words.length}\r\n${parts.join("")}`);
    });
    if (reply instanceof Error) throw toDefiniteError(reply);
    return reply;
  }

  close(): void {
    this.#break(new Error("connection closed"));
    this.#stream.destroy();
  }

  #receive(chunk: Buffer): void {
    this.#received = Buffer.concat([this.#received, chunk]);
    for (;;) {
      const parsed = parseReply(this.#received, 0);
      if (parsed === null) return;
      this.#received = this.#received.subarray(parsed.end);
      this.#pending.shift()?.resolve(parsed.reply);
    }
  }

  #break(error: Error): void {
    this.#broken ??= error;
    for (const { reject } of this.#pending.splice(0)) reject(error);
  }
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

interface ParsedReply {
  readonly reply: RedisReply;
  /** Position after the reply. */
  readonly end: number;
}

/** Null if the reply is incomplete. */
function parseReply(buffer: Buffer, start: number): ParsedReply | null {
  const lineEnd = buffer.indexOf("\r\n", start);
  if (lineEnd < 0) return null;
  const type = String.fromCharCode(buffer[start] ?? 0);
  const line = buffer.toString("utf8", start + 1, lineEnd);
  const next = lineEnd + 2;
  if (type === "+") return { reply: line, end: next };
  if (type === "-") return { reply: new Error(line), end: next };
  if (type === ":") return { reply: Number(line), end: next };
  const length = Number(line);
  if (length < 0) return { reply: null, end: next };
  if (type === "$") {
    const end = next + length;
    return buffer.length < end + 2 ? null : { reply: buffer.toString("utf8", next, end), end: end + 2 };
  }
  if (type !== "*") throw new Error(`invalid reply of the server: ${JSON.stringify(line.slice(0, 80))}`);
  const items: RedisReply[] = [];
  let end = next;
  for (let i = 0; i < length; i++) {
    const item = parseReply(buffer, end);
    if (item === null) return null;
    items.push(item.reply);
    end = item.end;
  }
  return { reply: items, end };
}
