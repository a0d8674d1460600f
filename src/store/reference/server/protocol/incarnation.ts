/**
 * Operation numbers and writer names that are unique across restarts. An incarnation is the life of
 * a node from one start to the next.
 */

import { isCount, isObject } from "../../../../../checker/base/json.js";
import type { Effect } from "./protocol.js";
import type { Json, NodeName } from "./wire.js";

/** The log entry at the beginning of each incarnation. */
export type BootEntry = {
  /** The number of the incarnation. */
  readonly boot: number;
  /** The first incarnation that used this disk. Absent if that is 1. */
  readonly disk?: number;
};

export function isBootEntry(json: Json): json is BootEntry {
  return (
    isObject(json) && isCount(json["boot"]) && (json["disk"] === undefined || isCount(json["disk"]))
  );
}

/** Each incarnation has this many operation numbers. 2^21 incarnations stay below 2^53. */
const OPS_PER_INCARNATION = 2 ** 32;

/**
 * Counts the starts of a node. Rule P4, own-answers-only: replies to requests from before a restart
 * must be ignored, although they may still arrive. If operation numbers were reused, such a reply
 * would be taken for the reply to a new request. So the incarnation is logged and is part of every
 * operation number.
 *
 * An emptied disk has lost that count. Whoever starts the node passes the number of previous
 * starts. If that is not zero and the disk is empty, the disk is a new one.
 */
export class Incarnation {
  readonly #previousStarts: number;
  #boot = 0;
  #disk = 1;
  #ops = 0;

  /** `previousStarts` is counted by whoever starts the node. */
  constructor(previousStarts = 0) {
    this.#previousStarts = previousStarts;
  }

  recover(entry: BootEntry): void {
    this.#boot = Math.max(this.#boot, entry.boot);
    this.#disk = entry.disk ?? 1;
  }

  start(effects: Effect[]): void {
    const isDiskEmpty = this.#boot === 0;
    if (isDiskEmpty) this.#disk = this.#previousStarts + 1;
    this.#boot = Math.max(this.#boot, this.#previousStarts) + 1;
    effects.push({ kind: "persist", entry: this.entry() });
  }

  /** The entry for a compacted log. */
  entry(): BootEntry {
    return this.#disk === 1 ? { boot: this.#boot } : { boot: this.#boot, disk: this.#disk };
  }

  /**
   * The name under which this node numbers its writes. It changes with every new disk, because the
   * numbers are on the disk: other replicas would take a write with a reused number for a write
   * that was replaced long ago.
   */
  writerName(self: NodeName): NodeName {
    return this.#disk === 1 ? self : `${self}+${this.#disk}`;
  }

  /** The current incarnation: 1, 2, 3, ... */
  get number(): number {
    return this.#boot;
  }

  nextOp(): number {
    return this.#boot * OPS_PER_INCARNATION + this.#ops++;
  }
}
