/**
 * The total order of writes in sequencer mode, as far as a replica has applied it, and the
 * resulting values.
 */

import { isObject, sameJson } from "../../../../../checker/base/json.js";
import type { Json, NodeName, Reply } from "./wire.js";

export type OrderedWrite =
  | { readonly f: "write"; readonly key: string; readonly value: Json }
  | { readonly f: "cas"; readonly key: string; readonly from: Json; readonly value: Json };

/** A write, the node that received it from a client, and that node's operation number. */
export type OrderedEntry = {
  readonly origin: NodeName;
  readonly op: number;
  readonly change: OrderedWrite;
};

/**
 * This log is never compacted, because the sequencer must be able to send all entries to a replica
 * that was down.
 */
export class OrderedLog {
  readonly #entries: OrderedEntry[] = [];
  /** The operation number and origin of every entry. */
  readonly #known = new Set<string>();
  /** The value of each key, and the position of the entry that wrote it. */
  readonly #held = new Map<string, { readonly value: Json; readonly position: number }>();

  /** Number of applied entries. */
  get applied(): number {
    return this.#entries.length;
  }

  /** Whether this operation already has a position. */
  has(origin: NodeName, op: number): boolean {
    return this.#known.has(`${op} ${origin}`);
  }

  /**
   * Applies the next entry and returns the reply to its client, which is the same on every replica.
   */
  append(entry: OrderedEntry): Reply {
    this.#entries.push(entry);
    this.#known.add(`${entry.op} ${entry.origin}`);
    const { change } = entry;
    const found = this.valueOf(change.key);
    if (change.f === "cas" && !sameJson(found, change.from)) {
      return { ok: false, error: "mismatch", message: `found ${JSON.stringify(found)}` };
    }
    this.#held.set(change.key, { value: change.value, position: this.applied });
    return { ok: true, value: null };
  }

  entriesAfter(position: number, countMax: number): readonly OrderedEntry[] {
    return this.#entries.slice(position, position + countMax);
  }

  valueOf(key: string): Json {
    return this.#held.get(key)?.value ?? null;
  }

  /** The position of the latest write of the key, or 0 if it was never written. */
  positionOf(key: string): number {
    return this.#held.get(key)?.position ?? 0;
  }

  dump(): { readonly [key: string]: readonly Json[] } {
    return Object.fromEntries([...this.#held].map(([key, { value }]) => [key, [value]]));
  }
}

export function isOrderedWrite(json: Json | undefined): json is OrderedWrite {
  if (!isObject(json) || typeof json["key"] !== "string" || json["value"] === undefined) {
    return false;
  }
  return json["f"] === "write" || (json["f"] === "cas" && json["from"] !== undefined);
}
