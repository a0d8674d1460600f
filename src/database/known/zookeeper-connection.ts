/** A session with a ZooKeeper server, in its binary protocol (zookeeper.jute). Replies arrive in the order of the requests. */

import type { Duplex } from "node:stream";
import { errorMessage } from "../../../checker/base/text.js";
import { DefiniteError } from "../definition.js";

const SESSION_TIMEOUT_MS = 10_000;
const PING_XID = -2;

const REQUESTS = {
  create: 1,
  delete: 2,
  getData: 4,
  setData: 5,
  getChildren: 8,
  sync: 9,
  ping: 11,
  check: 13,
  multi: 14,
} as const;
const FAILED = -1;

export const ERRORS = { noNode: -101, badVersion: -103, nodeExists: -110 } as const;

/** The server refused the request, which therefore had no effect. */
export class ZooKeeperError extends Error {
  readonly code: number;

  constructor(code: number) {
    super(`ZooKeeper error ${code}`);
    this.code = code;
  }
}

const int = (value: number): Buffer => {
  const buffer = Buffer.alloc(4);
  buffer.writeInt32BE(value);
  return buffer;
};
const bytes = (data: Buffer): Buffer => Buffer.concat([int(data.length), data]);
const text = (value: string): Buffer => bytes(Buffer.from(value));
const NO = Buffer.from([0]);
const YES = Buffer.from([1]);
/** All clients have all permissions. */
const OPEN_ACL = Buffer.concat([int(1), int(31), text("world"), text("anyone")]);
const PERSISTENT = int(0);

export interface NodeData {
  readonly data: Buffer;
  readonly version: number;
}

/** A step of a transaction: checks a version, or also writes. */
export interface VersionedWrite {
  readonly path: string;
  readonly version: number;
  /** null: only check the version. */
  readonly data: Buffer | null;
}

interface PendingRequest {
  readonly resolve: (body: Buffer) => void;
  readonly reject: (error: Error) => void;
}

export class ZooKeeperConnection {
  readonly #stream: Duplex;
  readonly #pending: PendingRequest[] = [];
  readonly #pings: NodeJS.Timeout;
  #received: Buffer = Buffer.alloc(0);
  #isOpen = false;
  #broken: Error | null = null;

  private constructor(stream: Duplex) {
    this.#stream = stream;
    stream.on("data", (chunk: Buffer) => this.#receive(chunk));
    stream.on("error", (error: Error) => this.#break(error));
    stream.on("close", () => this.#break(new Error("connection closed")));
    this.#pings = setInterval(() => {
      if (this.#isOpen) this.#write(int(PING_XID), int(REQUESTS.ping));
    }, SESSION_TIMEOUT_MS / 3).unref();
  }

  /** Resolves when the server, which must belong to a quorum, has opened a session. @throws DefiniteError("unreachable") */
  static async open(stream: Duplex): Promise<ZooKeeperConnection> {
    const connection = new ZooKeeperConnection(stream);
    const [protocolVersion, lastSeen, session, password] = [int(0), Buffer.alloc(8), Buffer.alloc(8), Buffer.alloc(16)];
    try {
      await connection.#request(protocolVersion, lastSeen, int(SESSION_TIMEOUT_MS), session, bytes(password));
      return connection;
    } catch (error) {
      connection.close();
      throw new DefiniteError("unreachable", errorMessage(error));
    }
  }

  get usable(): boolean {
    return this.#broken === null;
  }

  /** Waits until the server has all writes that the leader had committed before. */
  async sync(path: string): Promise<void> {
    await this.#send("sync", text(path));
  }

  async getData(path: string): Promise<NodeData> {
    const body = await this.#send("getData", text(path), NO);
    const length = Math.max(0, body.readInt32BE(0));
    // Before the version come two transaction numbers and two times.
    return { data: body.subarray(4, 4 + length), version: body.readInt32BE(4 + length + 32) };
  }

  /** `version`: the expected one; -1: any. */
  async setData(path: string, data: Buffer, version: number): Promise<void> {
    await this.#send("setData", text(path), bytes(data), int(version));
  }

  async create(path: string, data: Buffer): Promise<void> {
    await this.#send("create", text(path), bytes(data), OPEN_ACL, PERSISTENT);
  }

  /** Whatever its version. */
  async delete(path: string): Promise<void> {
    await this.#send("delete", text(path), int(-1));
  }

  async getChildren(path: string): Promise<readonly string[]> {
    const body = await this.#send("getChildren", text(path), NO);
    let at = 4;
    return Array.from({ length: Math.max(0, body.readInt32BE(0)) }, () => {
      const end = at + 4 + body.readInt32BE(at);
      const name = body.toString("utf8", at + 4, end);
      at = end;
      return name;
    });
  }

  /** All or none of the writes. Returns false if a version was another one. */
  async commit(writes: readonly VersionedWrite[]): Promise<boolean> {
    const parts = writes.flatMap(({ path, version, data }) => [
      int(data === null ? REQUESTS.check : REQUESTS.setData),
      NO,
      int(-1),
      text(path),
      ...(data === null ? [] : [bytes(data)]),
      int(version),
    ]);
    const body = await this.#send("multi", ...parts, int(-1), YES, int(-1));
    return body.readInt32BE(0) !== FAILED;
  }

  close(): void {
    this.#break(new Error("connection closed"));
    this.#stream.destroy();
  }

  #send(request: keyof typeof REQUESTS, ...parts: readonly Buffer[]): Promise<Buffer> {
    return this.#request(int(0), int(REQUESTS[request]), ...parts);
  }

  #request(...parts: readonly Buffer[]): Promise<Buffer> {
    return new Promise((resolve, reject) => {
      if (this.#broken !== null) throw this.#broken;
      this.#pending.push({ resolve, reject });
      this.#write(...parts);
    });
  }

  #write(...parts: readonly Buffer[]): void {
    this.#stream.write(bytes(Buffer.concat(parts)));
  }

  #receive(chunk: Buffer): void {
    this.#received = Buffer.concat([this.#received, chunk]);
    while (this.#received.length >= 4 && this.#received.length >= 4 + this.#received.readInt32BE(0)) {
      const end = 4 + this.#received.readInt32BE(0);
      this.#handle(this.#received.subarray(4, end));
      this.#received = this.#received.subarray(end);
    }
  }

  #handle(frame: Buffer): void {
    if (!this.#isOpen) {
      this.#isOpen = true;
      this.#pending.shift()?.resolve(frame);
      return;
    }
    if (frame.readInt32BE(0) === PING_XID) return;
    const pending = this.#pending.shift();
    // Between the two is the number of the latest transaction.
    const code = frame.readInt32BE(12);
    if (code === 0) pending?.resolve(frame.subarray(16));
    else pending?.reject(new ZooKeeperError(code));
  }

  #break(error: Error): void {
    this.#broken ??= error;
    clearInterval(this.#pings);
    for (const { reject } of this.#pending.splice(0)) reject(error);
  }
}
