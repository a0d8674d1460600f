/**
 * Transfers keys to their new replicas when the ring changes. In step `move` (see view.ts) the new
 * replicas get their keys before any old replica drops them. When the ring is stable again, a node
 * drops the keys that are no longer its own, once it has transferred them. Hints for nodes
 * that are no longer replicas are transferred in the same way.
 *
 * The progress is not persisted: a restarted node begins again, and its log still contains what was
 * not transferred.
 */

import type { Effect, Now } from "../protocol/protocol.js";
import type { Json, NodeName } from "../protocol/wire.js";
import type { ReplicaContext } from "./context.js";
import type { QuorumMessage } from "./message.js";

/** At most this many transfers are open at the same time. */
const KEYS_MAX = 128;
/** Fraction of the write timeout after which an unacknowledged transfer is sent again. */
const RESEND_AFTER = 1 / 4;

interface KeyTransfer<State> {
  readonly op: number;
  readonly key: string;
  /** The replica that the hint is for; null if the node holds the key as a replica. */
  readonly hintFor: NodeName | null;
  readonly state: State;
  /** Replicas that have not acknowledged the transfer. */
  readonly to: Set<NodeName>;
  sentMs: number;
}

export class RangeTransfer<State extends Json> {
  readonly #context: ReplicaContext<State>;
  /** Called for every key that this node has dropped. */
  readonly #onDropped: (key: string) => void;
  #open = new Map<number, KeyTransfer<State>>();
  /** The view for which all keys were last collected. */
  #examinedView = 0;
  /** Keys still to be examined. */
  #keys = new Set<string>();
  /** For each transferred key, the state that its future replicas have. */
  #transferred = new Map<string, State>();

  constructor(context: ReplicaContext<State>, onDropped: (key: string) => void) {
    this.#context = context;
    this.#onDropped = onDropped;
  }

  get isDone(): boolean {
    return this.#open.size === 0 && this.#keys.size === 0;
  }

  /** Starts again if the view has changed. */
  restartIfChanged(): void {
    const { placement, store } = this.#context;
    const { at: version, step } = placement.view;
    if (version === this.#examinedView) return;

    this.#examinedView = version;
    this.#open = new Map();
    this.#keys = new Set();
    // "spread" is the first step of a change, so the transfers of an earlier change no longer count.
    if (step === "spread") this.#transferred = new Map();

    // Keys are transferred only in the steps "move" and "stable".
    if (step === "spread" || step === "turn") return;
    for (const [key] of store.entries()) this.#keys.add(key);
    for (const hints of store.hints.values()) for (const key of hints.keys()) this.#keys.add(key);
  }

  /**
   * Called when a state or hint for replica `to` was stored. After a ring change, misplaced keys
   * are transferred.
   */
  onStored(key: string, to: NodeName): void {
    const { placement } = this.#context;
    const { at: version, step } = placement.view;
    if (version > 0 && step === "stable" && !placement.isReplica(to, key)) this.#keys.add(key);
  }

  /** Sends unacknowledged transfers again and starts new ones up to the limit. */
  round({ nowMs }: Now, effects: Effect[]): void {
    const resendAfterMs = RESEND_AFTER * this.#context.config.quorumTimeoutMs;
    for (const transfer of this.#open.values()) {
      if (transfer.sentMs + resendAfterMs <= nowMs) this.#send(transfer, nowMs, effects);
    }
    this.#startTransfers(nowMs, effects);
  }

  /**
   * A replica has acknowledged a transfer. Ignores operation numbers that belong to something else.
   */
  acknowledge(from: NodeName, op: number, { nowMs }: Now, effects: Effect[]): void {
    const transfer = this.#open.get(op);
    if (transfer === undefined || !transfer.to.delete(from)) return;
    if (transfer.to.size === 0) this.#complete(transfer, effects);
    this.#startTransfers(nowMs, effects);
  }

  #startTransfers(nowMs: number, effects: Effect[]): void {
    for (const key of this.#keys) {
      if (this.#open.size >= KEYS_MAX) return;
      this.#keys.delete(key);
      this.#examine(key, nowMs, effects);
    }
    if (this.isDone && this.#context.placement.view.step === "stable") this.#transferred.clear();
  }

  /** Starts the transfers that a key needs: of this node's copy, and of its hints. */
  #examine(key: string, nowMs: number, effects: Effect[]): void {
    const { store, placement, members } = this.#context;
    const futureReplicas = placement.futureReplicasOf(key);
    const isStable = placement.view.step === "stable";
    const stays = futureReplicas.includes(members.self);

    // During a change, a replica sends its copy only to the new replicas, because the replicas that
    // stay have copies of their own. Any other copy goes to all future replicas.
    const [currentReplicas = []] = placement.writersOf(key);
    const skipped = !isStable && currentReplicas.includes(members.self) ? currentReplicas : [];
    const to = futureReplicas.filter((node) => node !== members.self && !skipped.includes(node));

    // On a stable ring, a replica keeps its copy. Another node drops its copy, at once if it has
    // already transferred that very state.
    const held = store.get(key);
    const isInPlace = isStable && stays;
    if (held !== null && !isInPlace) {
      if (isStable && this.#transferred.get(key) === held) {
        this.#drop(key, effects);
      } else {
        const transfer = { key, hintFor: null, state: held, to: new Set(to), sentMs: nowMs };
        this.#startTransfer(transfer, effects);
      }
    }

    // If a hint is for a node that will be no replica of the key, all future replicas get it.
    for (const [hintFor, hints] of store.hints) {
      const state = hints.get(key);
      if (state === undefined || futureReplicas.includes(hintFor)) continue;
      if (stays) store.merge(key, state, effects);
      const others = futureReplicas.filter((node) => node !== members.self);
      this.#startTransfer({ key, hintFor, state, to: new Set(others), sentMs: nowMs }, effects);
    }
  }

  #startTransfer(transfer: Omit<KeyTransfer<State>, "op">, effects: Effect[]): void {
    const opened = { ...transfer, op: this.#context.incarnation.nextOp() };
    if (opened.to.size === 0) return this.#complete(opened, effects);
    this.#send(opened, opened.sentMs, effects);
    this.#open.set(opened.op, opened);
  }

  #send(transfer: KeyTransfer<State>, nowMs: number, effects: Effect[]): void {
    const { op, key, state } = transfer;
    const message: QuorumMessage<State> = { kind: "handoff", op, key, state };
    transfer.sentMs = nowMs;
    for (const node of transfer.to) effects.push(this.#context.delay.send(node, message));
  }

  /** Finishes a transfer that all of its receivers have acknowledged. */
  #complete({ op, key, hintFor, state }: KeyTransfer<State>, effects: Effect[]): void {
    const { store, placement } = this.#context;
    this.#open.delete(op);
    if (hintFor !== null) {
      store.removeHint(hintFor, key, state, effects);
      this.#onDropped(key);
      if (store.hints.get(hintFor)?.has(key) === true) this.#keys.add(key);
    } else if (placement.view.step !== "stable") {
      this.#transferred.set(key, state);
    } else if (store.get(key) === state) {
      this.#drop(key, effects);
    } else if (store.get(key) !== null) {
      // The key has changed during the transfer.
      this.#keys.add(key);
    }
  }

  #drop(key: string, effects: Effect[]): void {
    this.#transferred.delete(key);
    this.#context.store.drop(key, effects);
    this.#onDropped(key);
  }
}
