/** Implements all link faults of `Network` by a single operation: changing the state of a link. */

import type { LinkDelay } from "../system.js";
import { CUT_MODES, type CutMode, type NodeName, type PacketEffects } from "../system.js";
import type { LinkState } from "./link.js";
import type { Framing } from "./message-faults.js";

export abstract class LinkEffects {
  readonly cutModes = CUT_MODES;
  /** Present only if the links have message framing. */
  readonly packet?: (from: NodeName, to: NodeName, effects: PacketEffects | null) => Promise<void>;

  constructor(framing: Framing | null) {
    if (framing !== null) this.packet = (from, to, packet) => this.set(from, to, { packet });
  }

  abstract set(from: NodeName, to: NodeName, change: Partial<LinkState>): Promise<void>;

  cut(from: NodeName, to: NodeName, mode: CutMode = "drop"): Promise<void> {
    return this.set(from, to, { cut: mode });
  }

  heal(from: NodeName, to: NodeName): Promise<void> {
    return this.set(from, to, { cut: null });
  }

  delay(from: NodeName, to: NodeName, latency: LinkDelay | null): Promise<void> {
    // A delay of 0 ms would still cost about a millisecond in the queue.
    const isNone = latency === null || (latency.latencyMs <= 0 && latency.jitterMs <= 0);
    return this.set(from, to, { latency: isNone ? null : latency });
  }

  async bandwidth(from: NodeName, to: NodeName, bytesPerSecond: number | null): Promise<void> {
    if (bytesPerSecond !== null && !(bytesPerSecond > 0)) {
      throw new Error(
        `invalid bandwidth: ${bytesPerSecond} bytes a second (expected more than 0; use a partition to stop all traffic)`,
      );
    }
    await this.set(from, to, { bytesPerSecond });
  }
}
