/**
 * Reads the state of each replica: with a dump (one request for the whole state of a node) if the
 * database has one, and otherwise key by key.
 */

import { isArray, type Json } from "../../checker/base/json.js";
import { canonical } from "../../checker/history/canonical.js";
import type { OpEvent } from "../../checker/history/event.js";
import { DUMP } from "../../checker/history/operation.js";
import { fieldsOf, type ReplicaWait } from "../../checker/run/run-record.js";
import { type Client, type Completion, homeOfThread } from "../core/client.js";
import type { ClusterClients } from "../core/database.js";
import { PROBE_PREFIX } from "../core/encoding.js";
import { findConvergenceLimit } from "../core/expectation.js";
import type { TxnMapping } from "../core/workload/workload.js";
import { type ProbeClient } from "./prober.js";
import type { Run } from "./run-context.js";

/** The nodes whose states are compared in one read-back, the reading that follows a trial. */
export interface Replicas extends Pick<ReplicaWait, "source" | "skipped" | "expectsConvergence"> {
  readonly readers: readonly StateReader[];
  /** Whether this is the last read-back of the run, which compares the whole state. */
  readonly isLast: boolean;
  /** Whether the verdict depends on their agreement. */
  readonly isRequired: boolean;
  /** Takes note of a successful read of the workload, so that its key need not be read again. */
  remember(read: OpEvent): void;
}

/**
 * Stands for whichever node answers, where clients follow the leader and no other node need answer.
 */
const THE_LEADER = "the leader";
/** Stands for whichever node answers, where a client chooses its node itself. */
const THE_CLUSTER = "the cluster";

/** Chooses the nodes to compare, and how to read them. Resolves with null if there is no way. */
export async function chooseReplicas(run: Run, isLast: boolean): Promise<Replicas | null> {
  const { test, clients, prober, baseline, workload, tracker } = run;
  const { homes, unreadable = [], dump } = clients;
  const isExpected = test.expectedChecks.includes("converges");
  const canDump =
    dump !== undefined &&
    !run.agreement.isDumpPartial &&
    workload.methods === undefined &&
    (prober !== null || workload.check !== undefined || isExpected);
  const canRead =
    prober !== null &&
    tracker.keys.size > 0 &&
    baseline.services.some(({ kind }) => kind === "read");
  if (test.nemesis.onlyMeasures || (!canDump && !canRead)) return null;

  // Nodes that clients do not use must converge too, if the test says so and any of them answers.
  const readable = test.nodes.filter((node) => homes.includes(node) || !unreadable.includes(node));
  const others =
    test.convergesIfReadable === true ? readable.filter((node) => !homes.includes(node)) : [];
  const answers = await Promise.all(
    others.map(async (node) => prober?.send("read", node, "direct", PROBE_PREFIX)),
  );
  const expectsConvergence = answers.some((answer) => answer?.type === "ok");

  const ofClients = clients.serving === "leader" ? [THE_LEADER] : homes;
  let nodes: readonly string[] = ofClients;
  if (canDump) nodes = test.nodes;
  else if (clients.serving === "unaddressed") nodes = [THE_CLUSTER];
  else if (isExpected || expectsConvergence) nodes = readable;

  const readers = nodes.map((node) => new StateReader(run, node, canDump ? dump : undefined));
  return {
    source: canDump ? "dump" : "reads",
    skipped: test.nodes.filter((node) => !nodes.includes(node)),
    ...(expectsConvergence && { expectsConvergence }),
    readers,
    isLast,
    isRequired:
      isExpected ||
      expectsConvergence ||
      test.expectedChecks.includes("durable") ||
      findConvergenceLimit(test.limits ?? []) !== null,
    remember(read) {
      if (canDump || prober?.isKeyRead(read) !== true) return;
      readers
        .find(({ node }) => [read.node, THE_LEADER, THE_CLUSTER].includes(node))
        ?.remember(read.key!, read);
    },
  };
}

/** The values of each key that has any. There are several if they are concurrent. */
type State = ReadonlyMap<string, readonly Json[]>;

/** Returns the same text for the same concurrent values, whatever their order. */
export const identify = (values: readonly Json[]): string => values.map(canonical).sort().join();

/** The state that a dump shows. A key whose only values are deletions is left out. */
export const readDump = (dump: Json): State =>
  new Map(
    Object.entries(fieldsOf(dump))
      .map(([key, held]) => [key, isArray(held) ? held : [held]] as const)
      .filter(([, values]) => hasValue(values)),
  );

const hasValue = (values: readonly Json[]): boolean => values.some((value) => value !== null);

/** Without a dump, each node is read by at most this many clients at a time. */
export const CLIENTS_PER_NODE = 4;
/** Without a dump, the read of each key is tried this many times. */
const ATTEMPTS = 3;

/** How the state of a node has changed. It is "repeated" if the node has shown each of its values before. */
export type Change = "none" | "repeated" | "new";

/** Reads the state of one node again and again, and remembers the keys that it has read. */
class StateReader {
  readonly node: string;
  /** The latest state of the node, or null if the latest attempt to read it failed. */
  state: State | null = null;
  /** Why that attempt failed. */
  error: string | null = null;
  /** The keys of kvtest's own probes that the node has shown. */
  readonly probes = new Set<string>();
  readonly #run: Run;
  readonly #dump: ClusterClients["dump"];
  /** The answers so far, by key. */
  readonly #known = new Map<string, readonly Json[]>();
  #fingerprint: string | null = null;
  /** Each key with each of the values that it has had so far. */
  readonly #shown = new Set<string>();

  constructor(run: Run, node: string, dump: ClusterClients["dump"]) {
    this.node = node;
    this.#run = run;
    this.#dump = dump;
  }

  remember(key: string, { value, siblings }: Pick<Completion, "value" | "siblings">): void {
    this.#known.set(key, siblings ?? [value]);
  }

  forget(keys: readonly string[]): void {
    for (const key of keys) this.#known.delete(key);
  }

  /**
   * Reads those of `keys` and `probes` whose values are not known yet, and records the state of
   * `keys` in the history as a dump by `process`. With `countsOtherKeys`, the other keys of a dump count
   * too. Resolves with how the state has changed since the previous call.
   */
  async read(
    keys: readonly string[],
    probes: readonly string[],
    process: number,
    countsOtherKeys: boolean,
  ): Promise<Change> {
    const { history } = this.#run;
    const op = { process, f: DUMP, key: null, value: null, time: 0 };
    history.invoke(op, this.node);
    this.forget(probes.filter((key) => !this.probes.has(key)));
    const error = await (this.#dump === undefined
      ? this.#readKeys([...keys, ...probes])
      : this.#readDump(this.#dump));
    this.error = error;

    if (error !== null) {
      history.complete(op, { type: "fail", value: null, node: this.node, error });
      this.state = null;
      return "none";
    }

    const held = [...this.#known].filter(([, values]) => hasValue(values));
    for (const [key] of held) if (key.startsWith(PROBE_PREFIX)) this.probes.add(key);
    const wanted = new Set(keys);
    this.state = new Map(
      held.filter(([key]) => (countsOtherKeys ? !key.startsWith(PROBE_PREFIX) : wanted.has(key))),
    );
    history.complete(op, { type: "ok", value: Object.fromEntries(this.state), node: this.node });

    const before = this.#fingerprint;
    const entries = [...this.state].map(([key, values]) => `${key} ${identify(values)}`).sort();
    this.#fingerprint = entries.join("\n");
    if (before === this.#fingerprint) return "none";

    const isNew = before === null || entries.some((entry) => !this.#shown.has(entry));
    for (const entry of entries) this.#shown.add(entry);
    return isNew ? "new" : "repeated";
  }

  /** Resolves with the error, or null. */
  async #readDump(dump: NonNullable<ClusterClients["dump"]>): Promise<string | null> {
    const { type, value, error = "" } = await dump(this.node);
    if (type !== "ok") return error;
    this.#known.clear();
    for (const [key, values] of readDump(value)) this.#known.set(key, values);
    return null;
  }

  /** Resolves with the error of the first key that cannot be read, or null. */
  async #readKeys(keys: readonly string[]): Promise<string | null> {
    const { signal, baseline, rate } = this.#run;
    const unknown = keys.filter((key) => !this.#known.has(key));
    const pending = unknown.values();
    let error: string | null = null;

    const work = async (client: ProbeClient): Promise<void> => {
      for (const key of pending) {
        let answer = await client.read(key);
        for (let n = 1; n < ATTEMPTS && answer.type !== "ok"; n++) answer = await client.read(key);

        if (answer.type === "ok") {
          this.remember(key, answer);
        } else {
          // A node that fails for absent keys also fails for a probe that has not reached it yet.
          const isAbsentProbe =
            key.startsWith(PROBE_PREFIX) && baseline.failAbsent.includes(answer.node);
          if (!isAbsentProbe) error ??= answer.error ?? "";
        }
        if (error !== null || signal.aborted) return;
      }
    };

    const clients = unknown
      .slice(0, Math.min(CLIENTS_PER_NODE, rate.requestsAtOnce))
      .map(() => this.#open());
    await Promise.all(clients.map((client) => work(client).finally(() => client.close())));
    return signal.aborted ? "interrupted" : error;
  }

  #open(): ProbeClient {
    const { prober, clients } = this.#run;
    // Without a prober, `chooseReplicas` creates readers only for dumps.
    return this.node === THE_LEADER || this.node === THE_CLUSTER
      ? prober!.wrap((mapping) => followLeader(clients, 0, mapping))
      : prober!.open(this.node, "direct");
  }
}

/** A client that tries the next node after a failure. */
export function followLeader(
  { homes, open }: ClusterClients,
  thread: number,
  mapping: TxnMapping | null,
): Client {
  let at = thread;
  let client = open(homeOfThread(homes, at), mapping);
  return {
    nodeFor: (op) => client.nodeFor(op),
    async invoke(op, index) {
      const completion = await client.invoke(op, index);
      if (completion.type !== "ok") {
        client.close();
        client = open(homeOfThread(homes, ++at), mapping);
      }
      return completion;
    },
    close: () => client.close(),
  };
}
