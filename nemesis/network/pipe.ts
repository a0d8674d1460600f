/**
 * One direction of a connection: forwards bytes from a source to a sink and applies the faults of
 * one link.
 *
 * Without faults, a chunk is written immediately, with no queue or timer. Otherwise chunks wait in
 * order until the link is healed, their delay is over, or the sink accepts more. The end of the
 * stream and resets wait in the same queue, so a close behind a cut becomes visible only after the
 * heal.
 */

import type { LinkEndpoint } from "./endpoint.js";
import type { Link, LinkObserver } from "./link.js";
import { type Framing, MessageFaults } from "./message-faults.js";
import { type MessageLog, MessageRecorder } from "./message-log.js";

/** Overhead counted for every queued chunk, so that many tiny chunks are bounded too. */
const CHUNK_OVERHEAD_BYTES = 256;

/** Under a bandwidth limit, chunks are split into slices that take this long to send. */
const SLICE_MS = 20;

/** How long a message waits to be swapped with the next one. */
const SWAP_MAX_MS = 100;

interface Waiting {
  /** The bytes to deliver, or null if this is an `ending` of the stream. */
  bytes: Buffer | null;
  readonly ending: "end" | "reset" | null;
  /** When to deliver it, or 0 for immediately. */
  dueMs: number;
  /** Whether it has been counted as held by a cut. */
  isHeld: boolean;
}

export interface PipeOptions {
  readonly bufferBytesMax: number;
  readonly framing: Framing | null;
  /** The log of the messages, if they are logged. */
  readonly messageLog: MessageLog | null;
  /** Number of the connection in the message log. */
  readonly connection: number;
}

export class Pipe implements LinkObserver {
  readonly #link: Link;
  readonly #source: LinkEndpoint;
  readonly #bufferBytesMax: number;
  readonly #messageFaults: MessageFaults;
  readonly #recorder: MessageRecorder | null;
  #sink: LinkEndpoint | null = null;
  #queue: Waiting[] = [];
  #queuedBytes = 0;
  #lastDueMs = 0;
  #timer: NodeJS.Timeout | null = null;
  #swap: NodeJS.Timeout | null = null;
  #isSinkFull = false;
  #isPaused = false;
  /** The sink is closed: remaining bytes are read and dropped. */
  #isDiscarding = false;
  #hasEnded = false;

  constructor(
    link: Link,
    source: LinkEndpoint,
    { bufferBytesMax, framing, messageLog, connection }: PipeOptions,
  ) {
    this.#link = link;
    this.#source = source;
    this.#bufferBytesMax = bufferBytesMax;
    this.#messageFaults = new MessageFaults(link, framing);
    this.#recorder = messageLog === null ? null : new MessageRecorder(messageLog, link, connection);
    link.addObserver(this);
    source.setReceiver((bytes) => this.#receive(bytes));
    source.on("end", () => this.#finish("end"));
    source.on("error", () => this.#finish("reset"));
  }

  /** Sets the sink; bytes are queued until then. */
  connectTo(sink: LinkEndpoint): void {
    this.#sink = sink;
    sink.on("drain", () => {
      this.#isSinkFull = false;
      this.#flush();
    });
    this.#flush();
  }

  /** Stops delivery. Still reads from the source, so that its end is noticed. */
  discard(): void {
    this.#isDiscarding = true;
    this.#queue = [];
    this.#queuedBytes = 0;
    this.#isSinkFull = false;
    this.#stopTimer();
    if (this.#swap !== null) clearTimeout(this.#swap);
    this.#link.removeObserver(this);
    this.#updateFlowControl();
  }

  linkChanged(): void {
    const { isHolding, isAltering, state } = this.#link;
    if (isHolding) for (const item of this.#queue) this.#hold(item);
    if (!isAltering) for (const bytes of this.#messageFaults.release()) this.#enqueue(bytes);

    const { latency, bytesPerSecond } = state;
    if (bytesPerSecond === null) {
      // Without a bandwidth limit, queued chunks need not wait longer than a new chunk would.
      const lateMs =
        latency === null ? 0 : performance.now() + latency.latencyMs + latency.jitterMs;
      for (const item of this.#queue) item.dueMs = Math.min(item.dueMs, lateMs);
      this.#lastDueMs = Math.min(this.#lastDueMs, lateMs);
    }
    this.#flush();
  }

  /**
   * Forwards or queues a chunk from the source. Returns whether the buffer is still in use because
   * the operating system has not taken all of it.
   */
  #receive(chunk: Buffer): boolean {
    const link = this.#link;
    const sink = this.#sink;
    if (this.#isDiscarding) return false;

    const canPassAtOnce =
      link.isUnaffected &&
      this.#queue.length === 0 &&
      !this.#isSinkFull &&
      !this.#messageFaults.isHolding;
    if (canPassAtOnce && sink !== null) {
      this.#messageFaults.trackUnaltered(chunk);
      this.#recorder?.recordPassed(chunk);
      this.#write(sink, chunk);
      return sink.writableLength > 0;
    }

    // Copies queued bytes, so that they do not occupy a whole read buffer.
    const bytes = Buffer.from(chunk);
    this.#recorder?.recordReceived(bytes);
    if (link.isAltering || this.#messageFaults.isHolding) {
      for (const piece of this.#messageFaults.alter(bytes)) this.#enqueue(piece);
      this.#awaitSwap();
    } else {
      this.#messageFaults.trackUnaltered(bytes);
      this.#enqueue(bytes);
    }
    this.#flush();
    return false;
  }

  /** Releases a message that waits to be swapped if no other one comes. */
  #awaitSwap(): void {
    if (!this.#messageFaults.isSwapping || this.#swap !== null) return;
    this.#swap = setTimeout(() => {
      this.#swap = null;
      for (const bytes of this.#messageFaults.releaseSwap()) this.#enqueue(bytes);
      this.#flush();
    }, SWAP_MAX_MS);
  }

  #finish(ending: "end" | "reset"): void {
    if (this.#isDiscarding || (this.#hasEnded && ending === "end")) return;
    this.#hasEnded = true;
    for (const bytes of this.#messageFaults.release()) this.#enqueue(bytes);
    this.#push({ bytes: null, ending }, this.#link.dueMs(0));
    this.#flush();
  }

  #enqueue(bytes: Buffer): void {
    const { bytesPerSecond } = this.#link.state;
    const slice =
      bytesPerSecond === null
        ? bytes.length
        : Math.max(1, Math.ceil((bytesPerSecond * SLICE_MS) / 1_000));
    for (let at = 0; at < bytes.length; at += slice) {
      const piece = bytes.subarray(at, at + slice);
      this.#push({ bytes: piece, ending: null }, this.#link.dueMs(piece.length));
    }
  }

  #push(what: Pick<Waiting, "bytes" | "ending">, dueMs: number): void {
    // TCP keeps the order: a later chunk with less delay waits for earlier ones.
    this.#lastDueMs = Math.max(this.#lastDueMs, dueMs);
    const item = { ...what, dueMs: this.#lastDueMs, isHeld: false };
    this.#queue.push(item);
    this.#queuedBytes += costOf(item);
    if (this.#link.isHolding) this.#hold(item);
  }

  #hold(item: Waiting): void {
    if (item.isHeld) return;
    item.isHeld = true;
    this.#link.count.heldBytes += item.bytes?.length ?? 0;
  }

  #flush(): void {
    this.#stopTimer();
    if (this.#sink !== null) this.#deliverDue(this.#sink);
    this.#updateFlowControl();
  }

  #deliverDue(sink: LinkEndpoint): void {
    let delivered = 0;
    for (const item of this.#queue) {
      if (this.#link.isHolding || this.#isDiscarding || this.#isSinkFull) break;
      const waitMs = item.dueMs === 0 ? 0 : item.dueMs - performance.now();
      if (waitMs > 0) {
        // Timers may fire up to a millisecond early: rounds up and checks again.
        this.#timer = setTimeout(() => this.#flush(), Math.ceil(waitMs));
        break;
      }
      if (item.bytes !== null && this.#deliverPart(sink, item, item.bytes)) break;
      delivered += 1;
      this.#queuedBytes -= costOf(item);
      this.#deliver(sink, item);
    }
    if (delivered > 0 && !this.#isDiscarding) this.#queue.splice(0, delivered);
  }

  /** If the link admits only a part of the bytes, delivers that, leaves the rest queued, and returns true. */
  #deliverPart(sink: LinkEndpoint, item: Waiting, bytes: Buffer): boolean {
    const admitted = this.#link.admit(bytes.length);
    if (admitted === bytes.length) return false;

    item.bytes = bytes.subarray(admitted);
    this.#queuedBytes -= admitted;
    if (admitted > 0) this.#deliver(sink, { ...item, bytes: bytes.subarray(0, admitted) });
    return true;
  }

  #deliver(sink: LinkEndpoint, { bytes, ending }: Waiting): void {
    if (bytes !== null) {
      this.#recorder?.recordDelivered(bytes);
      this.#write(sink, bytes);
    } else if (ending === "end") {
      sink.end();
    } else {
      sink.reset();
    }
  }

  #write(sink: LinkEndpoint, bytes: Buffer): void {
    this.#link.count.passedBytes += bytes.length;
    this.#link.onPassed?.();
    if (!sink.write(bytes)) {
      this.#isSinkFull = true;
      this.#updateFlowControl();
    }
  }

  /**
   * Stops reading while too much is queued. The source's buffers then fill up and it blocks, as
   * with a slow network.
   */
  #updateFlowControl(): void {
    const shouldPause = this.#isSinkFull || this.#queuedBytes > this.#bufferBytesMax;
    if (shouldPause === this.#isPaused) return;
    this.#isPaused = shouldPause;
    if (shouldPause) this.#source.pause();
    else this.#source.resume();
  }

  #stopTimer(): void {
    if (this.#timer !== null) clearTimeout(this.#timer);
    this.#timer = null;
  }
}

const costOf = ({ bytes }: Waiting): number => (bytes?.length ?? 0) + CHUNK_OVERHEAD_BYTES;
