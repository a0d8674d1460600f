/**
 * Message faults for one direction of one connection: loss, duplication and reordering.
 *
 * TCP is a byte stream, so messages can be separated only with framing. A message that has partly
 * passed when the faults begin is left alone, and a partly received message is released when the
 * faults end.
 */

import type { Link } from "./link.js";

/** How a byte stream is split into messages. */
export interface Framing {
  /** Each message ends with a line feed. */
  readonly by: "lines";
  /**
   * Number of messages at the start of each direction that are never affected, for example a
   * handshake. Default 0.
   */
  readonly spared?: number;
}

const LINE_FEED = 0x0a;

/** Longer data without a line feed does not count as a message and passes unchanged. */
const MESSAGE_BYTES_MAX = 2 ** 20;

export class MessageFaults {
  readonly #link: Link;
  readonly #framing: Framing | null;
  #spared: number;
  /** Start of an incomplete message. */
  #partial: Buffer | null = null;
  /** Message that is waiting to be swapped with the next one. */
  #held: Buffer | null = null;
  /** The next bytes belong to a message whose start has already passed. */
  #isMidway = false;

  constructor(link: Link, framing: Framing | null) {
    this.#link = link;
    this.#framing = framing;
    this.#spared = framing?.spared ?? 0;
  }

  /** Whether bytes are held here, so that later ones must not pass directly. */
  get isHolding(): boolean {
    return this.#partial !== null || this.#held !== null;
  }

  /** Whether a message waits for the next one. If none comes, `releaseSwap` must be called. */
  get isSwapping(): boolean {
    return this.#held !== null;
  }

  /** Tracks message boundaries in bytes that pass unchanged. */
  trackUnaltered(bytes: Buffer): void {
    if (this.#framing === null || bytes.length === 0) return;
    this.#isMidway = bytes.at(-1) !== LINE_FEED;
    for (let at = 0; this.#spared > 0 && at >= 0; ) {
      at = bytes.indexOf(LINE_FEED, at);
      if (at < 0) break;
      at += 1;
      this.#spared -= 1;
    }
  }

  /** Applies the faults and returns the bytes to forward. */
  alter(bytes: Buffer): readonly Buffer[] {
    if (this.#framing === null) return [bytes];

    const out: Buffer[] = [];
    const joined = this.#partial === null ? bytes : Buffer.concat([this.#partial, bytes]);
    this.#partial = null;
    let at = 0;
    for (let end = joined.indexOf(LINE_FEED); end >= 0; end = joined.indexOf(LINE_FEED, at)) {
      this.#alterMessage(joined.subarray(at, end + 1), out);
      at = end + 1;
    }

    const rest = joined.subarray(at);
    if (rest.length === 0) return out;
    if (this.#isMidway || rest.length > MESSAGE_BYTES_MAX) {
      out.push(rest);
      this.#isMidway = true;
    } else {
      this.#partial = rest;
    }
    return out;
  }

  /** Returns all held bytes, because the faults or the connection end. */
  release(): readonly Buffer[] {
    const out = [this.#held, this.#partial].filter((bytes) => bytes !== null);
    if (this.#partial !== null) this.#isMidway = true;
    this.#held = null;
    this.#partial = null;
    return out;
  }

  /** Returns the message that was waiting for the next one. */
  releaseSwap(): readonly Buffer[] {
    const out = this.#held === null ? [] : [this.#held];
    this.#held = null;
    return out;
  }

  #alterMessage(message: Buffer, out: Buffer[]): void {
    if (this.#isMidway || this.#spared > 0) {
      if (!this.#isMidway) this.#spared -= 1;
      this.#isMidway = false;
      out.push(message);
      return;
    }

    const { count, draw, state } = this.#link;
    const { loss = 0, duplicate = 0, reorder = 0 } = state.packet ?? {};
    if (draw() < loss) {
      count.lostMessages += 1;
      return;
    }
    if (this.#held === null && draw() < reorder) {
      this.#held = message;
      return;
    }

    out.push(message);
    if (draw() < duplicate) {
      count.duplicatedMessages += 1;
      out.push(message);
    }

    if (this.#held === null) return;
    count.reorderedMessages += 1;
    out.push(this.#held);
    this.#held = null;
  }
}
