/** The injected replication delay, which emulates a slow network between replicas. */

import { draw } from "../../../../../checker/base/random.js";
import type { Effect, Members } from "./protocol.js";
import type { Json, NodeName } from "./wire.js";

export class ReplicationDelay {
  readonly #bounds: readonly [number, number] | null;
  readonly #members: Members;
  #draws = 0;

  /** Each delay is drawn uniformly between the `bounds`, in ms. With null there is no delay. */
  constructor(bounds: readonly [number, number] | null, members: Members) {
    this.#bounds = bounds;
    this.#members = members;
  }

  get maxMs(): number {
    return this.#bounds === null ? 0 : this.#bounds[1];
  }

  send(to: NodeName, message: Json): Effect {
    if (this.#bounds === null) return { kind: "send", to, message };
    const [lowMs, highMs] = this.#bounds;
    const fraction = draw(this.#members.seed, this.#draws++, `delay ${this.#members.self}`);
    const delayMs = lowMs + (highMs - lowMs) * fraction;
    return { kind: "send", to, message, delayMs };
  }
}
