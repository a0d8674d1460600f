/**
 * The directed links of a simulated cluster, including those of clients: their faults and their
 * counters.
 */

import type { NodeName } from "./wire.js";

/** A fault of a link other than a cut. Probabilities are 0 to 1, and 0 by default. */
export interface SimulatedLinkFault {
  /** Additional latency, ms. `draw` returns numbers in [0, 1). */
  readonly extraMs?: (draw: () => number) => number;
  readonly loss?: number;
  readonly duplicate?: number;
  /** Probability that a message is delayed so much that others overtake it. */
  readonly reorder?: number;
}

/** Counters since the start. Bytes are those of the messages as JSON text. */
export interface LinkCounts {
  readonly from: NodeName;
  readonly to: NodeName;
  passedBytes: number;
  heldBytes: number;
  heldMessages: number;
  delayedBytes: number;
  lostMessages: number;
  duplicatedMessages: number;
  reorderedMessages: number;
}

interface Held {
  /** Order of arrival over all cut links. */
  readonly order: number;
  readonly deliver: () => void;
}

interface Link {
  cut: boolean;
  held: Held[];
  readonly faults: Map<string, SimulatedLinkFault>;
  readonly counts: LinkCounts;
}

/** Maximum delay of a reordered message, ms. */
const REORDER_MS = 30;

export class SimulatedLinks {
  /** The links by sender, then by receiver. */
  readonly #links = new Map<NodeName, Map<NodeName, Link>>();
  #held = 0;
  /** Called for each message that has passed. */
  onPassed: ((from: NodeName, to: NodeName) => void) | null = null;

  cut(from: NodeName, to: NodeName): void {
    this.#link(from, to).cut = true;
  }

  /**
   * Heals a link. Returns the functions that deliver its held messages, in the order of their
   * arrival.
   */
  heal(from: NodeName, to: NodeName): readonly (() => void)[] {
    return inOrder(release(this.#link(from, to)));
  }

  healAll(): readonly (() => void)[] {
    return inOrder(this.#all().flatMap((link) => release(link)));
  }

  isCut(from: NodeName, to: NodeName): boolean {
    return this.#links.get(from)?.get(to)?.cut === true;
  }

  /** Sets the fault of a link under the name `what`; null removes it. */
  setFault(from: NodeName, to: NodeName, what: string, fault: SimulatedLinkFault | null): void {
    const { faults } = this.#link(from, to);
    if (fault === null) faults.delete(what);
    else faults.set(what, fault);
  }

  counts(): readonly LinkCounts[] {
    return this.#all().map(({ counts }) => ({ ...counts }));
  }

  /**
   * The additional delay of each copy of a message, ms. Empty if the message is lost. `draw`
   * returns numbers in [0, 1).
   */
  drawDelays(
    from: NodeName,
    to: NodeName,
    bytes: number,
    draw: (label: string) => number,
  ): readonly number[] {
    const { faults, counts } = this.#link(from, to);
    if (faults.size === 0) return ON_TIME;

    let copies = 1;
    let lateMs = 0;
    for (const { loss = 0, duplicate = 0, reorder = 0, extraMs } of faults.values()) {
      if (loss > 0 && draw("link loss") < loss) {
        counts.lostMessages++;
        return [];
      }
      if (duplicate > 0 && draw("link duplicate") < duplicate) {
        counts.duplicatedMessages++;
        copies++;
      }
      if (reorder > 0 && draw("link reorder") < reorder) {
        counts.reorderedMessages++;
        lateMs += REORDER_MS * draw("link overtaken");
      }
      if (extraMs !== undefined) {
        counts.delayedBytes += bytes;
        lateMs += extraMs(() => draw("link extra"));
      }
    }
    return Array.from({ length: copies }, () => lateMs);
  }

  countPassed(from: NodeName, to: NodeName, bytes: number): void {
    this.#link(from, to).counts.passedBytes += bytes;
    this.onPassed?.(from, to);
  }

  /**
   * Registers a message on a cut link. `deliver` is called after the link heals. If `deliver` is
   * null, the message is lost.
   */
  hold(from: NodeName, to: NodeName, bytes: number, deliver: (() => void) | null): void {
    const { counts, held } = this.#link(from, to);
    counts.heldBytes += bytes;
    counts.heldMessages++;
    if (deliver !== null) held.push({ order: this.#held++, deliver });
  }

  #link(from: NodeName, to: NodeName): Link {
    const known = this.#links.get(from)?.get(to);
    if (known !== undefined) return known;

    const link: Link = {
      cut: false,
      held: [],
      faults: new Map(),
      counts: { from, to, ...ZERO_COUNTS },
    };
    const receivers = this.#links.get(from) ?? new Map<NodeName, Link>();
    this.#links.set(from, receivers.set(to, link));
    return link;
  }

  #all(): readonly Link[] {
    return [...this.#links.values()].flatMap((receivers) => [...receivers.values()]);
  }
}

function release(link: Link): readonly Held[] {
  const { held } = link;
  link.cut = false;
  link.held = [];
  return held;
}

const inOrder = (held: readonly Held[]): readonly (() => void)[] =>
  held.toSorted((a, b) => a.order - b.order).map(({ deliver }) => deliver);

/** One copy without additional delay. */
const ON_TIME = [0] as const;

const ZERO_COUNTS = {
  passedBytes: 0,
  heldBytes: 0,
  heldMessages: 0,
  delayedBytes: 0,
  lostMessages: 0,
  duplicatedMessages: 0,
  reorderedMessages: 0,
} as const;
