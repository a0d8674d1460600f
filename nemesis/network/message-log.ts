/**
 * Log of the latest messages on the links, with the times of sending and arrival.
 *
 * The log needs framing, which says where a message ends. On an unaffected link both times are the
 * same. Otherwise outgoing messages are matched with incoming ones in order, so that a held message
 * arrives late and a lost one never does. Memory is bounded: the log keeps the latest messages and
 * the beginning of long ones.
 */

import type { NodeName } from "../system.js";
import type { Link } from "./link.js";

/** Default number of messages kept. */
const MESSAGES_MAX = 131_072;

export interface MessageLogOptions {
  /** Number of messages kept. Default 131072. */
  readonly messagesMax?: number;
  /** Bytes kept per message. Default 240. */
  readonly textBytesMax?: number;
}

export interface LinkMessage {
  /** Same number for both directions of a connection. */
  readonly connection: number;
  readonly from: NodeName;
  readonly to: NodeName;
  /** When the message reached the link, ms on the clock of `process.hrtime`. */
  readonly sentMs: number;
  /** When the link forwarded the message, or null if it did not. */
  readonly arrivedMs: number | null;
  /** Length without the line feed. */
  readonly bytes: number;
  /** Beginning of the message. */
  readonly text: string;
}

/** Limit of undelivered messages per direction; older ones count as lost. */
const PENDING_MAX = 8192;
const LINE_FEED = 0x0a;

type LinkEnds = Pick<Link, "from" | "to">;

/** Connection, link and time (ms on the clock of `process.hrtime`) of a message. */
interface Origin {
  readonly connection: number;
  readonly link: number;
  atMs: number;
}

/**
 * Every chunk of a run passes through here, so messages are stored in typed arrays, without objects
 * for the garbage collector. Message n is in row n modulo the size.
 */
export class MessageLog {
  readonly textBytesMax: number;
  readonly #size: number;
  readonly #sentMs: Float64Array;
  /** NaN stands for a message that has not arrived. */
  readonly #arrivedMs: Float64Array;
  readonly #bytes: Uint32Array;
  readonly #connection: Uint32Array;
  /** Index into `#links`. */
  readonly #link: Uint32Array;
  readonly #texts: Buffer;
  readonly #links: LinkEnds[] = [];
  #count = 0;
  #connections = 0;
  readonly #offsetMs = offsetMs();

  constructor({ messagesMax = MESSAGES_MAX, textBytesMax = 240 }: MessageLogOptions = {}) {
    this.textBytesMax = textBytesMax;
    this.#size = messagesMax;
    this.#sentMs = new Float64Array(messagesMax);
    this.#arrivedMs = new Float64Array(messagesMax);
    this.#bytes = new Uint32Array(messagesMax);
    this.#connection = new Uint32Array(messagesMax);
    this.#link = new Uint32Array(messagesMax);
    // The buffer is not zeroed, so that the operating system allocates pages only when they are
    // written.
    this.#texts = Buffer.allocUnsafeSlow(messagesMax * textBytesMax);
  }

  /** A number for a new connection. */
  nextConnection(): number {
    return this.#connections++;
  }

  /** Index of the link; the same ends always give the same index. */
  linkIndex({ from, to }: LinkEnds): number {
    const known = this.#links.findIndex((link) => link.from === from && link.to === to);
    return known >= 0 ? known : this.#links.push({ from, to }) - 1;
  }

  now(): number {
    return this.#offsetMs + performance.now();
  }

  /**
   * Adds a message of `bytes` bytes that starts at `at` in `head`. Returns its number, for
   * `markArrived` and `matches`.
   */
  record(origin: Origin, head: Buffer, at: number, bytes: number, arrivedMs: number): number {
    const row = this.#count % this.#size;
    this.#connection[row] = origin.connection;
    this.#link[row] = origin.link;
    this.#bytes[row] = bytes;
    this.#sentMs[row] = origin.atMs;
    this.#arrivedMs[row] = arrivedMs;
    head.copy(this.#texts, row * this.textBytesMax, at, at + Math.min(bytes, this.textBytesMax));
    return this.#count++;
  }

  markArrived(message: number, atMs: number): void {
    if (this.#isKept(message)) this.#arrivedMs[message % this.#size] = atMs;
  }

  /**
   * Whether the message has this length and, if `head` is given, this beginning. False if it is no
   * longer kept.
   */
  matches(message: number, bytes: number, head: Buffer | null, at: number): boolean {
    if (!this.#isKept(message) || this.#bytes[message % this.#size] !== bytes) return false;
    const [from, kept] = this.#slot(message);
    return head === null || this.#texts.compare(head, at, at + kept, from, from + kept) === 0;
  }

  /**
   * Messages in the order of sending, optionally only those sent since `sinceMs` (clock of
   * `process.hrtime`).
   */
  messages(sinceMs = 0): readonly LinkMessage[] {
    const messages: LinkMessage[] = [];
    for (let message = Math.max(0, this.#count - this.#size); message < this.#count; message++) {
      const row = message % this.#size;
      const sentMs = this.#sentMs[row] ?? 0;
      const link = this.#links[this.#link[row] ?? 0];
      if (sentMs < sinceMs || link === undefined) continue;
      const arrivedMs = this.#arrivedMs[row] ?? Number.NaN;
      const [from, kept] = this.#slot(message);
      messages.push({
        connection: this.#connection[row] ?? 0,
        ...link,
        sentMs,
        arrivedMs: Number.isNaN(arrivedMs) ? null : arrivedMs,
        bytes: this.#bytes[row] ?? 0,
        text: this.#texts.toString("utf8", from, from + kept),
      });
    }
    return messages;
  }

  #isKept(message: number): boolean {
    return message >= this.#count - this.#size;
  }

  /** The position of the text of a message in `#texts`. */
  #slot(message: number): readonly [from: number, length: number] {
    const row = message % this.#size;
    return [row * this.textBytesMax, Math.min(this.#bytes[row] ?? 0, this.textBytesMax)];
  }
}

/** Records one direction of one connection. */
export class MessageRecorder {
  readonly #log: MessageLog;
  readonly #origin: Origin;
  readonly #in: LineSplitter;
  readonly #out: LineSplitter;
  /** The numbers of the messages that were received and not yet delivered. */
  #pending: number[] = [];

  constructor(log: MessageLog, { from, to }: LinkEnds, connection: number) {
    this.#log = log;
    this.#origin = { connection, link: log.linkIndex({ from, to }), atMs: 0 };
    this.#in = new LineSplitter(log.textBytesMax);
    this.#out = new LineSplitter(log.textBytesMax);
  }

  /** Records bytes that were forwarded immediately, with nothing queued before them. */
  recordPassed(bytes: Buffer): void {
    if (this.#in.isMidway || this.#out.isMidway) {
      this.recordReceived(bytes);
      this.recordDelivered(bytes);
      return;
    }

    // Everything before these bytes was delivered or lost.
    if (this.#pending.length > 0) this.#pending = [];
    const nowMs = this.#log.now();
    this.#origin.atMs = nowMs;
    this.#in.add(
      bytes,
      (head, at, length) => void this.#log.record(this.#origin, head, at, length, nowMs),
    );
    if (!this.#in.isMidway) return;
    // The rest of an incomplete message may be held, so its output must be tracked as well.
    this.#out.add(bytes, () => undefined);
  }

  recordReceived(bytes: Buffer): void {
    this.#origin.atMs = this.#log.now();
    this.#in.add(bytes, (head, at, length) => {
      this.#pending.push(this.#log.record(this.#origin, head, at, length, Number.NaN));
      if (this.#pending.length > PENDING_MAX) this.#pending.shift();
    });
  }

  recordDelivered(bytes: Buffer): void {
    const nowMs = this.#log.now();
    this.#out.add(bytes, (head, at, length) => {
      // A message is matched by its text, or else by its length, because a bit may have been
      // flipped. A message without a match is the copy of a duplicated message.
      const sameText = this.#pending.findIndex((message) =>
        this.#log.matches(message, length, head, at),
      );
      const position =
        sameText === -1
          ? this.#pending.findIndex((message) => this.#log.matches(message, length, null, 0))
          : sameText;
      const [message] = position === -1 ? [] : this.#pending.splice(position, 1);
      if (message !== undefined) this.#log.markArrived(message, nowMs);
    });
  }
}

/** Splits a stream into lines and reports the beginning and length of each. */
class LineSplitter {
  readonly #headMax: number;
  /** Beginning of an incomplete line. */
  #head = Buffer.alloc(0);
  #length = 0;

  constructor(headMax: number) {
    this.#headMax = headMax;
  }

  /** Whether an incomplete line is pending. */
  get isMidway(): boolean {
    return this.#length > 0;
  }

  add(bytes: Buffer, line: (head: Buffer, at: number, length: number) => void): void {
    let at = 0;
    for (let end = bytes.indexOf(LINE_FEED); end >= 0; end = bytes.indexOf(LINE_FEED, at)) {
      if (this.#length > 0) {
        this.#keep(bytes, at, end);
        line(this.#head, 0, this.#length);
        this.#length = 0;
      } else if (end > at) {
        line(bytes, at, end - at);
      }
      at = end + 1;
    }
    if (at < bytes.length) this.#keep(bytes, at, bytes.length);
  }

  #keep(bytes: Buffer, from: number, to: number): void {
    if (this.#head.length === 0) this.#head = Buffer.alloc(this.#headMax);
    const room = this.#headMax - this.#length;
    if (room > 0) bytes.copy(this.#head, this.#length, from, Math.min(to, from + room));
    this.#length += to - from;
  }
}

/**
 * Difference between the clocks of `process.hrtime` and `performance.now()`. The result is the
 * maximum of several tries, because an interruption between the two reads makes it too small.
 */
const offsetMs = (): number =>
  Math.max(
    ...Array.from({ length: 5 }, () => Number(process.hrtime.bigint()) / 1e6 - performance.now()),
  );
