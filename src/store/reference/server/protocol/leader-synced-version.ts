/**
 * The version up to which a follower of a fixed leader is in sync, so that a restarted leader need
 * not resend everything.
 */

import { isCount, isObject } from "../../../../../checker/base/json.js";
import type { Effect } from "./protocol.js";
import type { Json } from "./wire.js";

export class SyncedVersion {
  #upTo = 0;

  /** The follower has the latest version of every key whose latest version is at most `upTo`. */
  get upTo(): number {
    return this.#upTo;
  }

  /** Restores the version from a log entry. Returns false if the entry is of another kind. */
  recover(entry: Json): boolean {
    if (!isObject(entry) || !isCount(entry["synced"])) return false;
    this.#upTo = Math.max(this.#upTo, entry["synced"]);
    return true;
  }

  update(upTo: number, effects: Effect[]): void {
    if (upTo <= this.#upTo) return;
    this.#upTo = upTo;
    effects.push({ kind: "persist", entry: this.entry() });
  }

  entry(): Json {
    return { synced: this.#upTo };
  }
}
