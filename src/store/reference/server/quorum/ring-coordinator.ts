/**
 * Changes of the ring, one at a time. The first node by name is the ring coordinator, whether or
 * not it is on the ring. It alone creates views, each of which stands for one step of a change (see
 * view.ts). It writes each view to its log, sends it to every node until all have completed its
 * step, and then creates the next view. Any node accepts a client's request for a change and
 * forwards it to the ring coordinator.
 *
 * A node writes a view to its log before it acknowledges it. After a restart the ring coordinator
 * asks all nodes again, and any other node repeats its current step. A change needs every node: it
 * waits for those that are down, while reads and writes continue.
 */

import { isObject } from "../../../../../checker/base/json.js";
import { Deadlines } from "../protocol/deadlines.js";
import type { Effect, Now } from "../protocol/protocol.js";
import type { Json, NodeName, Reply } from "../protocol/wire.js";
import { type ReplicaContext, sendMessage } from "./context.js";
import type { Coordinator } from "./coordinator.js";
import type { QuorumMessage, RingChange } from "./message.js";
import type { Requester } from "./operation.js";
import type { RangeTransfer } from "./range-transfer.js";
import { isRingView, nextView, type RingView, startChange } from "./view.js";

/** Interval at which unacknowledged views and keys are sent again. */
const ROUND_MS = 40;
/**
 * Multiple of the write timeout after which the client learns that its change is still in progress.
 */
const TIMEOUT_FACTOR = 5;

/** The log has such an entry for each view that the node has received. */
export type ViewEntry = { readonly view: RingView };

export function isViewEntry(json: Json): json is ViewEntry {
  return isObject(json) && isRingView(json["view"]);
}

export interface RingCoordinatorOptions<State extends Json> {
  readonly coordinator: Coordinator<State>;
  readonly transfer: RangeTransfer<State>;
  /** Called after a new view, because replicas of keys may have changed. */
  readonly onNewView: () => void;
}

type RingMessage<State extends Json> = Extract<
  QuorumMessage<State>,
  { readonly kind: "view" | "viewed" | "change" | "changed" }
>;

export class RingCoordinator<State extends Json> {
  readonly timer = "ring";
  readonly #context: ReplicaContext<State>;
  readonly #parts: RingCoordinatorOptions<State>;
  readonly #open: Deadlines<Requester>;
  readonly #coordinator: NodeName;
  /** On the ring coordinator: nodes that have completed the step of the latest view. */
  readonly #completedBy = new Set<NodeName>();
  /** On any other node: whether it has reported the step of the latest view as completed. */
  #hasReported = true;
  #armed = false;

  constructor(context: ReplicaContext<State>, parts: RingCoordinatorOptions<State>) {
    const { self, peers } = context.members;
    this.#context = context;
    this.#parts = parts;
    this.#coordinator = [self, ...peers].toSorted()[0]!;
    this.#open = new Deadlines("change", context.config.quorumTimeoutMs * TIMEOUT_FACTOR);
  }

  /** Restores a view from the log. */
  recover({ view }: ViewEntry): void {
    this.#setView(view);
  }

  request(id: number, change: RingChange, now: Now, effects: Effect[]): void {
    const requester: Requester = { kind: "client", id };
    if (this.#isCoordinator) return this.#change(requester, change, now, effects);
    const op = this.#context.incarnation.nextOp();
    this.#open.add(op, requester, now.nowMs, effects);
    sendMessage(this.#coordinator, { kind: "change", op, change }, effects);
  }

  receive(from: NodeName, message: RingMessage<State>, now: Now, effects: Effect[]): void {
    const { view } = this.#context.placement;
    switch (message.kind) {
      case "view":
        if (message.view.at > view.at) {
          this.#adopt(message.view, effects);
        } else if (message.view.at < view.at) {
          // The sender lost its disk: a node that was only restarted still has its latest view.
          sendMessage(from, { kind: "view", view }, effects);
        }
        this.#hasReported = false;
        break;
      case "viewed":
        if (message.at === view.at) this.#completedBy.add(from);
        break;
      case "change":
        if (!this.#context.store.isNewRequest(from, message.op, effects)) break;
        this.#change({ kind: "node", node: from, op: message.op }, message.change, now, effects);
        break;
      case "changed": {
        const requester = this.#open.get(message.op);
        this.#open.delete(message.op);
        if (requester !== undefined) answer(requester, message.reply, effects);
        break;
      }
    }
  }

  /** Sends the view to a node that may have lost its disk. */
  connected(peer: NodeName, effects: Effect[]): void {
    const { view } = this.#context.placement;
    if (view.at > 0) sendMessage(peer, { kind: "view", view }, effects);
  }

  /** Must be called after every input, because the input may have completed a step. */
  checkProgress(effects: Effect[]): void {
    const { view } = this.#context.placement;
    if (this.#isCoordinator) {
      if (this.#hasCompleted) this.#completedBy.add(this.#context.members.self);
      if (this.#allHaveCompleted) this.#advance(effects);
    } else if (!this.#hasReported && this.#hasCompleted) {
      this.#hasReported = true;
      sendMessage(this.#coordinator, { kind: "viewed", at: view.at }, effects);
    }
    this.#arm(effects);
  }

  round(now: Now, effects: Effect[]): void {
    this.#armed = false;
    this.#parts.transfer.round(now, effects);
    if (this.#isCoordinator && this.#context.placement.view.at > 0) this.#sendView(effects);
  }

  /**
   * Replies to changes whose deadline has passed. Returns false if `name` is another part's timer.
   */
  expire(name: string, { nowMs }: Now, effects: Effect[]): boolean {
    if (name !== this.#open.timer) return false;
    for (const requester of this.#open.expire(nowMs, effects)) {
      answer(requester, this.#timeoutReply(), effects);
    }
    return true;
  }

  get #isCoordinator(): boolean {
    return this.#coordinator === this.#context.members.self;
  }

  get #allHaveCompleted(): boolean {
    return this.#completedBy.size === this.#context.members.peers.length + 1;
  }

  /** Whether this node has completed its part of the current step. */
  get #hasCompleted(): boolean {
    const { at: version, step } = this.#context.placement.view;
    const { coordinator, transfer } = this.#parts;
    if (step === "spread") return !coordinator.hasPendingBefore("write", version);
    return step === "turn" ? !coordinator.hasPendingBefore("read", version) : transfer.isDone;
  }

  #change(requester: Requester, change: RingChange, now: Now, effects: Effect[]): void {
    const refusal = this.#refusal(change);
    if (refusal !== null) return answer(requester, refusal, effects);

    const { view } = this.#context.placement;
    const isOnRing = (view.next ?? view.nodes).includes(change.node);
    this.#open.add(this.#context.incarnation.nextOp(), requester, now.nowMs, effects);
    if (isOnRing !== (change.change === "add")) {
      this.#adopt(startChange(view, applyChange(view.nodes, change)), effects);
    }

    // A request that changes nothing in the initial view is answered here. Nodes never report that
    // view as completed, so nothing else would answer it.
    if (view.at === 0 && view === this.#context.placement.view) this.#answerAll(effects);
  }

  /** Why the change is refused. Null if it is allowed, or is already done or in progress. */
  #refusal({ change, node }: RingChange): Reply | null {
    const { members, placement } = this.#context;
    const { view, replicaCount } = placement;
    if (node !== members.self && !members.peers.includes(node)) {
      return badRequest(`${node} is not a node of this cluster`);
    }

    if ((view.next ?? view.nodes).includes(node) === (change === "add")) return null;
    if (view.next !== null || (view.at > 0 && !this.#allHaveCompleted)) {
      return {
        ok: false,
        error: "conflict",
        message: `another change of the ring is under way (${this.#describeProgress()})`,
      };
    }

    const left = view.nodes.length - 1;
    if (change === "add" || left >= replicaCount) return null;
    return badRequest(
      `a key has ${replicaCount} replicas, and without ${node} there are ${left} nodes`,
    );
  }

  #advance(effects: Effect[]): void {
    const next = nextView(this.#context.placement.view);
    if (next !== null) this.#adopt(next, effects);
    else this.#answerAll(effects);
  }

  #answerAll(effects: Effect[]): void {
    const { nodes } = this.#context.placement.view;
    for (const requester of this.#open.drain()) {
      answer(requester, { ok: true, value: nodes }, effects);
    }
  }

  #adopt(view: RingView, effects: Effect[]): void {
    const entry: ViewEntry = { view };
    effects.push({ kind: "persist", entry });
    this.#setView(view);
    this.#parts.onNewView();
    this.#parts.transfer.restartIfChanged();
    if (this.#isCoordinator) this.#sendView(effects);
  }

  #setView(view: RingView): void {
    this.#context.placement.view = view;
    this.#completedBy.clear();
  }

  #sendView(effects: Effect[]): void {
    const { placement, members } = this.#context;
    for (const peer of members.peers) {
      if (!this.#completedBy.has(peer)) {
        sendMessage(peer, { kind: "view", view: placement.view }, effects);
      }
    }
  }

  #arm(effects: Effect[]): void {
    const busy =
      this.#isCoordinator && this.#context.placement.view.at > 0 && !this.#allHaveCompleted;
    if (this.#armed || (!busy && this.#parts.transfer.isDone)) return;
    this.#armed = true;
    effects.push({ kind: "timer", name: this.timer, afterMs: ROUND_MS });
  }

  #timeoutReply(): Reply {
    if (!this.#isCoordinator) {
      const message = `${this.#coordinator}, which coordinates changes of the ring, did not report the end of the change in time`;
      return { ok: false, error: "partial", message };
    }
    const message = `the change goes on: ${this.#describeProgress()}`;
    return { ok: false, error: "partial", message };
  }

  #describeProgress(): string {
    const { members, placement } = this.#context;
    const missing = [members.self, ...members.peers].filter((node) => !this.#completedBy.has(node));
    return `step ${placement.view.step}, waiting for ${missing.join(", ")}`;
  }
}

function answer(requester: Requester, reply: Reply, effects: Effect[]): void {
  if (requester.kind === "client") effects.push({ kind: "reply", id: requester.id, reply });
  else sendMessage(requester.node, { kind: "changed", op: requester.op, reply }, effects);
}

const badRequest = (message: string): Reply => ({ ok: false, error: "bad-request", message });

function applyChange(
  nodes: readonly NodeName[],
  { change, node }: RingChange,
): readonly NodeName[] {
  return change === "add" ? [...nodes, node] : nodes.filter((other) => other !== node);
}
