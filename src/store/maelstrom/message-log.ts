/** Keeps the latest messages of a run for the report. */

import type { LinkMessage } from "../../../nemesis/network/message-log.js";

const MESSAGES_MAX = 131_072;
const TEXT_BYTES_MAX = 300;

export type SentMessage = Pick<LinkMessage, "from" | "to" | "connection" | "text">;

/** The time on the clock that the links use for their messages. */
const nowMs = (): number => Number(process.hrtime.bigint()) / 1e6;

/**
 * A ring buffer with one array for each field of a message. One object per message would keep the
 * garbage collector busy at high rates.
 */
export class MaelstromMessageLog {
  readonly #sent = new Float64Array(MESSAGES_MAX);
  /** When each message arrived, or NaN if it has not. */
  readonly #arrived = new Float64Array(MESSAGES_MAX);
  readonly #connection = new Uint32Array(MESSAGES_MAX);
  readonly #bytes = new Uint32Array(MESSAGES_MAX);
  readonly #links: (readonly [from: string, to: string])[] = [];
  readonly #texts = Buffer.allocUnsafe(MESSAGES_MAX * TEXT_BYTES_MAX);
  readonly #lengths = new Uint16Array(MESSAGES_MAX);
  #count = 0;

  /** Returns the number of the message, for `markArrived`. */
  add({ from, to, connection, text }: SentMessage): number {
    const n = this.#count++;
    const row = n % MESSAGES_MAX;
    this.#sent[row] = nowMs();
    this.#arrived[row] = Number.NaN;
    this.#connection[row] = connection;
    this.#bytes[row] = Buffer.byteLength(text);
    this.#links[row] = [from, to];
    this.#lengths[row] = this.#texts.write(text, row * TEXT_BYTES_MAX, TEXT_BYTES_MAX, "utf8");
    return n;
  }

  markArrived(n: number): void {
    if (n >= this.#count - MESSAGES_MAX) this.#arrived[n % MESSAGES_MAX] = nowMs();
  }

  /** The recorded messages in the order in which they were sent. */
  async messages(sinceMs = 0): Promise<readonly LinkMessage[]> {
    const first = Math.max(0, this.#count - MESSAGES_MAX);
    const rows = Array.from({ length: this.#count - first }, (_, i) => (first + i) % MESSAGES_MAX);
    return rows.filter((row) => this.#sent[row]! >= sinceMs).map((row) => this.#read(row));
  }

  #read(row: number): LinkMessage {
    const [from, to] = this.#links[row]!;
    const arrived = this.#arrived[row]!;
    const start = row * TEXT_BYTES_MAX;
    return {
      from,
      to,
      sentMs: this.#sent[row]!,
      arrivedMs: Number.isNaN(arrived) ? null : arrived,
      connection: this.#connection[row]!,
      bytes: this.#bytes[row]!,
      text: this.#texts.toString("utf8", start, start + this.#lengths[row]!),
    };
  }
}
