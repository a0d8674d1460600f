/** What the parts of a leaderless replica share. */

import type { ReplicationDelay } from "../protocol/delay.js";
import type { Incarnation } from "../protocol/incarnation.js";
import type { Effect, Members } from "../protocol/protocol.js";
import type { Versioning } from "../protocol/versioning.js";
import type { Json, NodeName, QuorumConfig } from "../protocol/wire.js";
import type { KeyPlacement } from "./key-placement.js";
import type { KeyStore } from "./key-store.js";
import type { QuorumMessage } from "./message.js";

export interface ReplicaContext<State extends Json> {
  readonly config: QuorumConfig;
  readonly members: Members;
  readonly versioning: Versioning<State>;
  readonly delay: ReplicationDelay;
  readonly incarnation: Incarnation;
  readonly store: KeyStore<State>;
  readonly placement: KeyPlacement;
}

export function sendMessage<State extends Json>(
  to: NodeName,
  message: QuorumMessage<State>,
  effects: Effect[],
): void {
  effects.push({ kind: "send", to, message });
}
