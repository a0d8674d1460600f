/**
 * A naive failover: the leader sends heartbeats, and a node that has heard none for a while
 * declares itself the leader. There are no votes and no terms, so two nodes can lead at the same
 * time. Known to be unsafe: a leader that is only slow or partitioned continues to serve the
 * clients on its side.
 */

import { draw } from "../../../../../checker/base/random.js";
import type { Effect, Members } from "./protocol.js";
import type { NodeName } from "./wire.js";

const HEARTBEAT_MS = 50;
/** Each node draws its timeout between these bounds once, when it starts. */
const ELECTION_TIMEOUT_MS = [300, 600] as const;

export class NaiveFailover {
  readonly timer = "naive";
  readonly #members: Members;
  #leader: NodeName;
  /** When the leader was last heard from. */
  #heardMs = 0;
  readonly #timeoutMs: number;

  constructor(leader: NodeName, members: Members) {
    this.#leader = leader;
    this.#members = members;
    const [lowMs, highMs] = ELECTION_TIMEOUT_MS;
    this.#timeoutMs = lowMs + (highMs - lowMs) * draw(members.seed, 0, `silence ${members.self}`);
  }

  get leader(): NodeName {
    return this.#leader;
  }

  start(nowMs: number, effects: Effect[]): void {
    this.#heardMs = nowMs;
    this.tick(nowMs, effects);
  }

  /** Must be called when the timer fires. Returns whether this node has just become the leader. */
  tick(nowMs: number, effects: Effect[]): boolean {
    effects.push({ kind: "timer", name: this.timer, afterMs: HEARTBEAT_MS });
    const { self } = this.#members;
    if (this.#leader === self) this.#sendHeartbeats(effects);
    else if (nowMs >= this.#heardMs + this.#timeoutMs) return this.takeOver(effects);
    return false;
  }

  /** Makes this node the leader. Returns whether it was not the leader before. */
  takeOver(effects: Effect[]): boolean {
    const { self } = this.#members;
    const isNew = this.#leader !== self;
    this.#leader = self;
    this.#sendHeartbeats(effects);
    return isNew;
  }

  /**
   * Handles a heartbeat. If two nodes lead, the node whose name sorts first stays the leader.
   * Returns whether this node has just stepped down.
   */
  receiveHeartbeat(from: NodeName, nowMs: number): boolean {
    const { self } = this.#members;
    if (this.#leader === self && self < from) return false;

    const wasLeader = this.#leader === self;
    this.#leader = from;
    this.#heardMs = nowMs;
    return wasLeader;
  }

  #sendHeartbeats(effects: Effect[]): void {
    for (const to of this.#members.peers) {
      effects.push({ kind: "send", to, message: { kind: "lead" } });
    }
  }
}
