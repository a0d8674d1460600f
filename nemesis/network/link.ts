/** One directed link: its active faults and its counters. */

import type { CutMode, LinkCounters, LinkDelay, NodeName, PacketEffects } from "../system.js";
import type { CatchUpLimit } from "./catch-up-limit.js";
import { sampleDelayMs } from "./latency.js";

/** Active faults of a link; null means inactive. */
export interface LinkState {
  readonly cut: CutMode | null;
  readonly latency: LinkDelay | null;
  readonly bytesPerSecond: number | null;
  readonly packet: PacketEffects | null;
}

const NO_FAULTS: LinkState = {
  cut: null,
  latency: null,
  bytesPerSecond: null,
  packet: null,
};

/** Notified when the state of a link changes: a pipe, or a connection that waits for a heal. */
export interface LinkObserver {
  linkChanged(): void;
}

/** Counters of a new link. */
const zeroCounters = () => ({
  passedBytes: 0,
  heldBytes: 0,
  heldConnections: 0,
  delayedBytes: 0,
  resetConnections: 0,
  throttledBytes: 0,
  lostMessages: 0,
  duplicatedMessages: 0,
  reorderedMessages: 0,
});

export class Link {
  readonly from: NodeName;
  readonly to: NodeName;
  readonly count = zeroCounters();
  /**
   * Only the methods write `state` and the three flags below. They are plain fields, because they are
   * read for every chunk.
   */
  state: LinkState = NO_FAULTS;
  /** No fault is active: chunks pass immediately and unchanged. */
  isUnaffected = true;
  /** Bytes are held until the heal. */
  isHolding = false;
  /** Messages may be lost, duplicated or swapped. */
  isAltering = false;
  /** When the bandwidth limit allows the next byte. */
  #freeAtMs = 0;
  /** Whether all messages between nodes are held, whatever the state is. */
  #isStopped = false;
  /** The limit of a catch-up, and what to call when it is reached or removed. */
  #catchUp: { readonly limit: CatchUpLimit; readonly resolve: (isHeld: boolean) => void } | null =
    null;
  /** Whether that limit is reached. */
  holdsCatchUp = false;
  /** Called after each chunk that has passed. */
  onPassed: (() => void) | null = null;
  readonly #observers = new Set<LinkObserver>();

  constructor(from: NodeName, to: NodeName) {
    this.from = from;
    this.to = to;
  }

  addObserver(observer: LinkObserver): void {
    this.#observers.add(observer);
  }

  removeObserver(observer: LinkObserver): void {
    this.#observers.delete(observer);
  }

  /** Holds all bytes, or ends that. A pipe may call this while it delivers. */
  stop(isStopped: boolean): void {
    if (isStopped === this.#isStopped) return;

    this.#isStopped = isStopped;
    if (!isStopped) return this.set({});
    this.isHolding = true;
    this.isUnaffected = false;
  }

  /** Implements `Network.holdCatchUp`. */
  limitCatchUp(limit: CatchUpLimit | null): Promise<boolean> {
    this.#catchUp?.resolve(false);
    return new Promise((resolve) => {
      this.#catchUp = limit && { limit, resolve };
      this.holdsCatchUp = false;
      this.set({});
      if (limit === null) resolve(false);
    });
  }

  /** Returns how many of these bytes may be delivered. If those are not all, the link holds from now on. */
  admit(bytes: number): number {
    const admitted = this.#catchUp?.limit.admit(bytes) ?? bytes;
    if (admitted < bytes) {
      this.holdsCatchUp = true;
      this.isHolding = true;
      this.#catchUp!.resolve(true);
    }
    return admitted;
  }

  set(change: Partial<LinkState>): void {
    const state = { ...this.state, ...change };
    this.state = state;
    this.isHolding =
      state.cut === "drop" || state.cut === "hold" || this.#isStopped || this.holdsCatchUp;
    this.isAltering = state.packet !== null;
    this.isUnaffected =
      !this.isHolding &&
      !this.isAltering &&
      this.#catchUp === null &&
      state.latency === null &&
      state.bytesPerSecond === null;
    if (state.bytesPerSecond === null) this.#freeAtMs = 0;
    // Observers may be added or removed during the iteration; a Set allows that.
    for (const observer of this.#observers) observer.linkChanged();
  }

  /** Draws without a seed, because the order of bytes in a real network is not reproducible. */
  readonly draw = (): number => Math.random();

  /**
   * When these bytes arrive if they are sent now, or 0 if they do so immediately. Reserves their
   * share of the bandwidth.
   */
  dueMs(bytes: number): number {
    const { latency, bytesPerSecond } = this.state;
    if (latency === null && bytesPerSecond === null) return 0;

    const nowMs = performance.now();
    let sentMs = nowMs;
    if (bytesPerSecond !== null) {
      sentMs = Math.max(nowMs, this.#freeAtMs) + (bytes / bytesPerSecond) * 1_000;
      this.#freeAtMs = sentMs;
      if (sentMs - nowMs >= 1) this.count.throttledBytes += bytes;
    }

    if (latency === null) return sentMs;
    this.count.delayedBytes += bytes;
    return sentMs + sampleDelayMs(latency, this.draw);
  }

  counters(): LinkCounters {
    return { from: this.from, to: this.to, ...this.count };
  }
}
