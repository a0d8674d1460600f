/**
 * The deterministic simulation: a cluster of protocol cores on one thread, in virtual time, driven
 * by a seed.
 *
 * It produces more faults than a real cluster. Messages are delayed, lost, duplicated and
 * reordered. Links are cut, and messages on them are held back or lost. Nodes are paused, or killed
 * between any two effects of a step. When a node is killed during a disk write, that entry may or
 * may not survive. The same seed and the same calls give the same trace.
 */

import { draw } from "../../../../../checker/base/random.js";
import { EventQueue } from "./event-queue.js";
import type { Invariants } from "./invariants.js";
import type { Core, Effect, Input, Members, Now } from "./protocol.js";
import { SimulatedLinks } from "./simulated-links.js";
import type { Json, NodeName, Reply, Request } from "./wire.js";

/** A uniform distribution between two bounds, ms. */
export type RangeMs = readonly [lowMs: number, highMs: number];

export interface SimulationOptions {
  readonly seed: number;
  readonly nodes: readonly NodeName[];
  readonly createCore: (members: Members) => Core;
  /** Latency of messages between nodes, and between clients and nodes. */
  readonly latencyMs: RangeMs;
  /** The probability, 0 to 1, that a message between nodes is lost. */
  readonly lossShare: number;
  /** The probability, 0 to 1, that a message between nodes arrives twice. */
  readonly duplicateShare: number;
  /** Time until an entry is durable. */
  readonly diskMs: RangeMs;
  /** Maximum offset of each node's wall clock, in both directions. */
  readonly clockSkewMs: number;
  /** Maximum relative error of the speed of each node's clocks; absent: none. */
  readonly clockDrift?: number;
  /** Called with one line of text for every input and every completed effect. */
  readonly trace?: (line: string) => void;
}

/** The name under which `links` knows the clients. Never the name of a node. */
const CLIENTS = "clients";

/** What a wall clock without skew shows when the simulation starts, ms since 1970. */
const EPOCH_MS = 1_700_000_000_000;
/**
 * Probability that a message on a cut link is held until the link heals, as TCP does, rather than
 * lost.
 */
const HELD_SHARE = 0.5;
/** Probability that an entry survives when the node crashes while writing it. */
const KEPT_SHARE = 0.5;

/** An input without the node's times. */
type SimulatedInput =
  | { readonly kind: "request"; readonly id: number; readonly request: Request }
  | { readonly kind: "message"; readonly from: NodeName; readonly message: Json }
  | { readonly kind: "timer"; readonly name: string }
  | { readonly kind: "connected"; readonly peer: NodeName };

interface PendingRequest {
  readonly from: NodeName;
  readonly answer: (reply: Reply) => void;
}

interface SimulatedNode {
  readonly name: NodeName;
  /** Offset of the wall clock. */
  skewMs: number;
  /** The speed of the node's clocks: milliseconds per millisecond of virtual time. */
  readonly speed: number;
  /** Number of starts. Events of an earlier incarnation are ignored. */
  incarnation: number;
  /** The node's core, or null while the node is down. */
  core: Core | null;
  paused: boolean;
  /** Events that arrived while the node was paused. */
  inbox: (() => void)[];
  /** The log on disk, as JSON text. */
  durable: string[];
  /** Remaining effects in order. If `writing`, the first one is a persist in progress. */
  effects: Effect[];
  writing: boolean;
  /** Added to the time of each write. */
  diskDelayMs: number;
  /** The number of writes that `diskDelayMs` has delayed. */
  delayedWrites: number;
  /** For each timer, the token of its latest request. Earlier requests do not fire. */
  timers: Map<string, number>;
  /** The number of further effects after which the node crashes, or null for no crash. */
  crashAfter: number | null;
}

export class Simulation {
  readonly #options: SimulationOptions;
  readonly #nodes: ReadonlyMap<NodeName, SimulatedNode>;
  readonly #events = new EventQueue();
  /** The links between nodes, and between nodes and "clients". */
  readonly links = new SimulatedLinks();
  readonly #pendingRequests = new Map<number, PendingRequest>();
  #losesMessages = true;
  #hasWipedDisk = false;
  /** The latest result of `#bytesOf`. */
  #measured: { readonly message: Json; readonly bytes: number } = { message: null, bytes: 4 };
  #nowMs = 0;
  #draws = 0;
  #ids = 0;

  constructor(options: SimulationOptions) {
    this.#options = options;
    this.#nodes = new Map(
      options.nodes.map((name) => {
        const skewMs = (2 * this.#draw("skew") - 1) * options.clockSkewMs;
        const speed = 1 + (2 * this.#draw("drift") - 1) * (options.clockDrift ?? 0);
        return [name, newNode(name, skewMs, speed)];
      }),
    );
    for (const name of options.nodes) this.start(name);
  }

  get nowMs(): number {
    return this.#nowMs;
  }

  /** Runs all events that are due until `ms` and advances the clock to it. */
  runUntil(ms: number): void {
    for (let event = this.#events.take(ms); event !== null; event = this.#events.take(ms)) {
      this.#nowMs = event.atMs;
      event.callback();
    }
    this.#nowMs = ms;
  }

  /** Runs the next event and advances the clock to it. Returns false if there is none. */
  runNext(): boolean {
    const event = this.#events.take(Number.POSITIVE_INFINITY);
    if (event === null) return false;
    this.#nowMs = event.atMs;
    event.callback();
    return true;
  }

  /** Schedules a callback of a test's clients or nemesis. */
  after(ms: number, callback: () => void): void {
    this.#events.add(this.#nowMs + ms, callback);
  }

  /**
   * Sends a client's request to a node. If the node crashes, there may never be a reply.
   *
   * `from` names a client that has links of its own.
   */
  request(
    to: NodeName,
    request: Request,
    answer: (reply: Reply) => void,
    from: NodeName = CLIENTS,
  ): void {
    const node = this.#node(to);
    const { incarnation } = node;
    const id = this.#ids++;
    this.#pendingRequests.set(id, { from, answer });
    this.#sendOnConnection(from, to, "request", JSON.stringify(request).length, () =>
      this.#deliver(node, incarnation, { kind: "request", id, request }),
    );
  }

  /** Asks a node to become the leader. No effect if it is down or the leader is fixed. */
  promote(name: NodeName, answer: (reply: Reply) => void): void {
    const node = this.#node(name);
    if (node.core?.promote === undefined) return;
    const id = this.#ids++;
    this.#pendingRequests.set(id, { from: CLIENTS, answer });
    this.#trace(node, "is promoted");
    this.#applyEffects(node, node.core.promote(id, this.#now(node)));
  }

  /** Starts a node with nothing but its disk. */
  start(name: NodeName): void {
    const node = this.#node(name);
    if (node.core !== null) return;

    const others = this.#options.nodes.filter((other) => other !== name);
    const { createCore, seed } = this.#options;
    const invariants = this.#createInvariants(name, others);
    node.core = createCore({
      self: name,
      peers: others,
      seed,
      previousStarts: node.incarnation++,
      invariants,
    });
    this.#step(node, { kind: "start", entries: node.durable.map(parse), ...this.#now(node) });

    // Both ends of each new connection learn of it after one latency.
    const { incarnation } = node;
    for (const peer of others) {
      const other = this.#node(peer);
      const drawConnectMs = (): number => this.#drawMs("connect", this.#options.latencyMs);
      this.after(drawConnectMs(), () =>
        this.#deliver(node, incarnation, { kind: "connected", peer }),
      );
      this.after(drawConnectMs(), () =>
        this.#deliver(other, other.incarnation, { kind: "connected", peer: name }),
      );
    }
  }

  /**
   * Kills the node, like SIGKILL. Entries that are not durable are lost, but the entry being
   * written survives with a probability of `KEPT_SHARE`.
   */
  crash(name: NodeName): void {
    const node = this.#node(name);
    if (node.core === null) return;
    this.#trace(node, "crashes");
    const [first] = node.effects;
    if (node.writing && first !== undefined && this.#draw("kept") < KEPT_SHARE) {
      writeToDisk(node, first);
    }

    node.core = null;
    node.paused = false;
    node.crashAfter = null;
    node.writing = false;
    node.inbox = [];
    node.effects = [];
    node.timers = new Map();
  }

  /** Crashes the node after this many more effects, which may be in the middle of a step. */
  crashAfterEffects(name: NodeName, effects: number): void {
    const node = this.#node(name);
    if (node.core !== null) node.crashAfter = effects;
  }

  pause(name: NodeName): void {
    const node = this.#node(name);
    if (node.core !== null) node.paused = true;
  }

  resume(name: NodeName): void {
    const node = this.#node(name);
    if (!node.paused) return;
    node.paused = false;
    const { inbox } = node;
    node.inbox = [];
    for (const deliver of inbox) deliver();
    this.#runEffects(node);
  }

  /** Moves a node's wall clock forward, or back if `ms` is negative. */
  jumpClock(name: NodeName, ms: number): void {
    const node = this.#node(name);
    node.skewMs += ms;
    this.#trace(node, "clock jumps by", ms);
  }

  /** Each write of the node takes `ms` longer from now on, also after a restart. */
  slowDisk(name: NodeName, ms: number): void {
    this.#node(name).diskDelayMs = ms;
  }

  countDelayedWrites(name: NodeName): number {
    return this.#node(name).delayedWrites;
  }

  isUp(name: NodeName): boolean {
    return this.#node(name).core !== null;
  }

  isPaused(name: NodeName): boolean {
    return this.#node(name).paused;
  }

  /** Empties the disk of a node that is down. Returns the number of bytes removed. */
  wipe(name: NodeName): number {
    const { durable } = this.#node(name);
    const bytes = durable.reduce((sum, entry) => sum + entry.length, 0);
    durable.length = 0;
    this.#hasWipedDisk = true;
    return bytes;
  }

  /**
   * The node's reply to a health request, without a message through the network; null if it is
   * down.
   */
  health(name: NodeName): Json {
    const node = this.#node(name);
    const id = this.#ids++;
    const request = { op: "health" } as const;
    const effects = node.core?.step({ kind: "request", id, request, ...this.#now(node) }) ?? [];
    const reply = effects.find((effect) => effect.kind === "reply" && effect.id === id);
    return reply?.kind === "reply" && reply.reply.ok ? reply.reply.value : null;
  }

  cut(from: NodeName, to: NodeName): void {
    this.links.cut(from, to);
  }

  /** Heals one link, or all of them. */
  heal(from?: NodeName, to?: NodeName): void {
    const held =
      from === undefined || to === undefined ? this.links.healAll() : this.links.heal(from, to);
    for (const deliver of held) {
      this.after(this.#drawMs("healed", this.#options.latencyMs), deliver);
    }
  }

  /** Disables random message loss from now on. */
  stopMessageLoss(): void {
    this.#losesMessages = false;
  }

  #createInvariants(name: NodeName, others: readonly NodeName[]): Invariants {
    const peers = others.map((other) => this.#node(other));
    return {
      assert: (holds, invariant) => {
        if (holds || this.#hasWipedDisk) return;
        const when = `at ${this.#nowMs.toFixed(3)} ms with seed ${this.#options.seed}`;
        throw new Error(`${name} violates an invariant ${when}: ${invariant}`);
      },
      listPeers: <T>(type: abstract new (...args: never[]) => T) =>
        peers.map(({ core }) => core).filter((core): core is Core & T => core instanceof type),
    };
  }

  #node(name: NodeName): SimulatedNode {
    const node = this.#nodes.get(name);
    if (node === undefined) {
      throw new Error(`unknown node ${name}, expected one of ${this.#options.nodes.join(", ")}`);
    }
    return node;
  }

  #now(node: SimulatedNode): Now {
    const nowMs = this.#nowMs * node.speed;
    return { nowMs, clockMs: EPOCH_MS + nowMs + node.skewMs };
  }

  /**
   * Passes an input to a node unless it was restarted since. If the node is paused, the input
   * waits.
   */
  #deliver(node: SimulatedNode, incarnation: number, input: SimulatedInput): void {
    if (node.core === null || node.incarnation !== incarnation) return;
    if (node.paused) {
      node.inbox.push(() => this.#deliver(node, incarnation, input));
      return;
    }
    // The times are added to the input in place. A copy would be slow, because this code runs for
    // every message.
    this.#step(node, Object.assign(input, this.#now(node)));
  }

  #step(node: SimulatedNode, input: Input): void {
    if (node.core === null) return;
    this.#trace(node, "receives", input);
    this.#applyEffects(node, node.core.step(input));
  }

  #applyEffects(node: SimulatedNode, effects: readonly Effect[]): void {
    for (const effect of effects) {
      if (effect.kind === "timer") this.#setTimer(node, effect.name, effect.afterMs);
      else node.effects.push(effect);
    }
    this.#runEffects(node);
  }

  /** Applies effects in order. A persist blocks the following ones until the write is complete. */
  #runEffects(node: SimulatedNode): void {
    while (node.core !== null && !node.paused && !node.writing) {
      const [effect] = node.effects;
      if (effect === undefined) return;
      if (node.crashAfter === 0) return this.crash(node.name);
      if (node.crashAfter !== null) node.crashAfter--;
      if (effect.kind === "persist" || effect.kind === "compact") return this.#write(node, effect);
      node.effects.shift();
      this.#trace(node, "applies", effect);
      this.#emit(node, effect);
    }
  }

  #write(node: SimulatedNode, effect: Effect): void {
    const { incarnation } = node;
    node.writing = true;
    const done = (): void => {
      if (node.core === null || node.incarnation !== incarnation) return;
      if (node.paused) {
        node.inbox.push(done);
        return;
      }
      writeToDisk(node, effect);
      node.writing = false;
      node.effects.shift();
      this.#trace(node, "has persisted", effect);
      this.#runEffects(node);
    };
    if (node.diskDelayMs > 0) node.delayedWrites++;
    this.after(node.diskDelayMs + this.#drawMs("disk", this.#options.diskMs), done);
  }

  #emit(node: SimulatedNode, effect: Effect): void {
    if (effect.kind === "reply") {
      const pending = this.#pendingRequests.get(effect.id);
      this.#pendingRequests.delete(effect.id);
      const to = pending?.from ?? CLIENTS;
      this.#sendOnConnection(node.name, to, "reply", JSON.stringify(effect.reply).length, () =>
        pending?.answer(effect.reply),
      );
    } else if (effect.kind === "send") {
      const { incarnation } = node;
      const { to, message } = effect;
      const transmit = (): void => this.#transmit(node.name, to, message, this.#bytesOf(message));
      if (effect.delayMs === undefined) {
        transmit();
        return;
      }
      // A delayed message waits inside its sender, and is lost if the sender crashes.
      this.after(effect.delayMs, () => {
        if (node.incarnation === incarnation && node.core !== null) transmit();
      });
    }
  }

  /** The length of the message as JSON text. A message to all peers is measured once. */
  #bytesOf(message: Json): number {
    if (message !== this.#measured.message) {
      this.#measured = { message, bytes: JSON.stringify(message).length };
    }
    return this.#measured.bytes;
  }

  #transmit(from: NodeName, to: NodeName, message: Json, bytes: number): void {
    const copies = this.#draw("duplicate") < this.#options.duplicateShare ? 2 : 1;
    for (let copy = 0; copy < copies; copy++) {
      if (this.#draw("loss") < this.#options.lossShare && this.#losesMessages) continue;
      for (const lateMs of this.links.drawDelays(from, to, bytes, (label) => this.#draw(label))) {
        const afterMs = this.#drawLatencyMs("latency") + lateMs;
        this.after(afterMs, () => this.#arrive(from, to, message, bytes));
      }
    }
  }

  #arrive(from: NodeName, to: NodeName, message: Json, bytes: number): void {
    if (this.links.isCut(from, to)) {
      const isHeld = this.#draw("held") < HELD_SHARE;
      const deliver = isHeld ? () => this.#arrive(from, to, message, bytes) : null;
      this.links.hold(from, to, bytes, deliver);
      return;
    }

    const node = this.#node(to);
    this.links.countPassed(from, to, bytes);
    this.#deliver(node, node.incarnation, { kind: "message", from, message });
  }

  /**
   * Sends a message between a client and a node. It is delayed, and held while the link is cut, but
   * never lost or duplicated.
   */
  #sendOnConnection(
    from: NodeName,
    to: NodeName,
    label: string,
    bytes: number,
    deliver: () => void,
  ): void {
    const [lateMs = 0] = this.links.drawDelays(from, to, bytes, (what) => this.#draw(what));
    const arrive = (): void => {
      if (this.links.isCut(from, to)) {
        this.links.hold(from, to, bytes, arrive);
        return;
      }
      this.links.countPassed(from, to, bytes);
      deliver();
    };
    this.after(this.#drawLatencyMs(label) + lateMs, arrive);
  }

  /** Draws the time that a message takes on a link without faults. */
  #drawLatencyMs(label: string): number {
    return this.#drawMs(label, this.#options.latencyMs);
  }

  #setTimer(node: SimulatedNode, name: string, afterMs: number): void {
    const { incarnation } = node;
    const token = this.#ids++;
    node.timers.set(name, token);
    this.after(afterMs / node.speed, () => {
      if (node.incarnation === incarnation && node.timers.get(name) === token) {
        this.#deliver(node, incarnation, { kind: "timer", name });
      }
    });
  }

  #drawMs(label: string, [lowMs, highMs]: RangeMs): number {
    return lowMs + (highMs - lowMs) * this.#draw(label);
  }

  #draw(label: string): number {
    return draw(this.#options.seed, this.#draws++, label);
  }

  #trace(node: SimulatedNode, verb: string, what?: Input | Effect | Json): void {
    this.#options.trace?.(
      `${this.#nowMs.toFixed(3)} ${node.name} ${verb} ${what === undefined ? "" : JSON.stringify(what)}`,
    );
  }
}

function newNode(name: NodeName, skewMs: number, speed: number): SimulatedNode {
  return {
    name,
    skewMs,
    speed,
    incarnation: 0,
    core: null,
    paused: false,
    inbox: [],
    durable: [],
    effects: [],
    writing: false,
    diskDelayMs: 0,
    delayedWrites: 0,
    timers: new Map(),
    crashAfter: null,
  };
}

/** Applies a persist or compact effect to the disk. */
function writeToDisk(node: SimulatedNode, effect: Effect): void {
  if (effect.kind === "persist") {
    node.durable.push(JSON.stringify(effect.entry));
  } else if (effect.kind === "compact") {
    node.durable = effect.entries.map((entry) => JSON.stringify(entry));
  }
}

/** The text always comes from `JSON.stringify` of a Json value. */
const parse = (text: string): Json => JSON.parse(text) as Json;
