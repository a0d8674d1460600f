/**
 * Lets a number of messages pass between nodes, and then has all others held. That puts a fault
 * between two messages of an election or a commit, without knowing the protocol.
 *
 * Messages are counted and not read, so encryption makes no difference. On TCP, a message is what
 * one read from a socket returns.
 */

import type { MessageLimit, NodeName, PassedMessages } from "../system.js";

interface Countdown {
  readonly count: number;
  readonly passed: PassedMessages[number][];
  /** The silence that must precede the next message for it to count. */
  silenceMs: number;
  /** Messages before this time do not count. */
  readonly fromMs: number;
  readonly resolve: (passed: PassedMessages | null) => void;
}

/**
 * Messages that were held arrive as soon as their link is open, and so do their answers. No timeout
 * has caused them, so a count after a silence ignores the messages in this share of that silence.
 */
const BACKLOG_SHARE = 0.25;

export class MessageCounter {
  readonly #nowMs: () => number;
  readonly #setHolding: (isHolding: boolean) => void;
  /** When each pair of nodes last exchanged a message, in either direction. */
  readonly #latestMs = new Map<string, number>();
  #countdown: Countdown | null = null;

  /** `setHolding` must stop or release all links between nodes before it returns. */
  constructor(nowMs: () => number, setHolding: (isHolding: boolean) => void) {
    this.#nowMs = nowMs;
    this.#setHolding = setHolding;
  }

  /** Implements `Network.holdAfter`. */
  holdAfter(limit: MessageLimit | null): Promise<PassedMessages | null> {
    this.#countdown?.resolve(null);
    this.#countdown = null;
    this.#setHolding(false);
    if (limit === null) return Promise.resolve(null);

    const { count, silenceMs = 0 } = limit;
    const fromMs = this.#nowMs() + BACKLOG_SHARE * silenceMs;
    return new Promise((resolve) => {
      this.#countdown = { count, passed: [], silenceMs, fromMs, resolve };
    });
  }

  /** Must be called for each message that one node has received from another. */
  count(from: NodeName, to: NodeName): void {
    const pair = from < to ? `${from} ${to}` : `${to} ${from}`;
    const nowMs = this.#nowMs();
    const silentMs = nowMs - (this.#latestMs.get(pair) ?? -Infinity);
    this.#latestMs.set(pair, nowMs);

    const countdown = this.#countdown;
    if (countdown === null || nowMs < countdown.fromMs || silentMs < countdown.silenceMs) return;

    countdown.silenceMs = 0;
    countdown.passed.push({ from, to });
    if (countdown.passed.length < countdown.count) return;

    this.#countdown = null;
    this.#setHolding(true);
    countdown.resolve(countdown.passed);
  }
}
