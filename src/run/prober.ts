/**
 * Sends probes: writes and reads of kvtest's own keys, which test a node. Once the history has begun,
 * it has them as operations of the name "probe", which no checker of the workload sees.
 */

import type { OpEvent } from "../../checker/history/event.js";
import { PROBE } from "../../checker/history/operation.js";
import { isErrorOf } from "../../checker/history/outcome.js";
import type { ProbeRequest } from "../../checker/run/run-record.js";
import type { Client, Completion } from "../core/client.js";
import type { ClusterClients } from "../core/database.js";
import { PROBE_PREFIX } from "../core/encoding.js";
import type { Op } from "../core/workload/generate-ops.js";
import type { Probe, TxnMapping } from "../core/workload/workload.js";
import type { HistoryWriter } from "../result/directory/history-writer.js";

/**
 * The keys with which outages are measured. If keys are hashed, a node that has a third of all keys
 * has none of these only once in 650 times.
 */
export const PROBE_KEYS = Array.from({ length: 16 }, (_, i) => `${PROBE_PREFIX}K${i}`);

type Route = ProbeRequest["route"];

export type ProbeKind = "read" | "write" | "cas" | "delete";

/** `cas` and `delete` write the key first, so that they must succeed. */
export type ProbeClient = Record<ProbeKind, (key: string) => Promise<Completion>> & {
  close(): void;
};

export class Prober {
  /** The kinds of operations of the workload that a probe can stand for. */
  readonly kinds: readonly ProbeKind[];
  /** Where single probes are recorded. It is null before the history begins, and after its end. */
  history: HistoryWriter | null = null;
  readonly #clients: ClusterClients;
  readonly #probe: Probe;
  /** A process number identifies a session. Probes use negative numbers, each only once. */
  #process = 0;

  constructor(clients: ClusterClients, probe: Probe, furtherKinds: readonly ProbeKind[]) {
    this.kinds = ["write", "read", ...furtherKinds];
    this.#clients = clients;
    this.#probe = probe;
  }

  open(node: string, route: Route): ProbeClient {
    const { open, openDirect = open } = this.#clients;
    return this.wrap((mapping) => (route === "direct" ? openDirect : open)(node, mapping));
  }

  /** Sends probes through a client of the caller's own making. */
  wrap(open: (mapping: TxnMapping | null) => Client): ProbeClient {
    const client = open(this.#probe.mapping ?? null);
    const process = --this.#process;
    const send = ({ f, key = null, value = null }: Op) =>
      client.invoke({ f, key, value, process, time: 0 });
    const change = async (f: "cas" | "delete", key: string): Promise<Completion> => {
      const write = this.#probe.write(key + f);
      const written = await send(write);
      if (written.type !== "ok") return written;

      const { value = null } = write;
      return send(f === "cas" ? { ...write, f, value: [value, value] } : { ...write, value: null });
    };

    return {
      read: async (key) => {
        const answer = await send(this.#probe.read(key));
        if (answer.type !== "ok" || this.#probe.unwrap === undefined) return answer;
        return { ...answer, value: this.#probe.unwrap(answer.value, key) };
      },
      write: (key) => send(this.#probe.write(key)),
      cas: (key) => change("cas", key),
      delete: (key) => change("delete", key),
      close: () => client.close(),
    };
  }

  /** Sends one request. By default it uses a key that belongs to the node. */
  async send(
    kind: ProbeKind,
    node: string,
    route: Route,
    key = this.keyOf(node),
  ): Promise<Completion> {
    const client = this.open(node, route);
    const op = { process: this.#process, f: PROBE, key, value: { kind, route }, time: 0 };
    const invocation = this.history?.invoke(op, node);

    const answer = await client[kind](key).finally(() => client.close());
    const { type, node: answering, redirectedTo, error } = answer;
    const completion = { type, value: op.value, node: answering, redirectedTo, error };
    if (invocation !== undefined) this.history?.complete(op, completion);
    return answer;
  }

  /**
   * Sends one request to each node. Concurrent requests can make each other fail, so a request
   * that fails without a timeout is repeated alone.
   */
  async sendToEach(
    kind: ProbeKind,
    nodes: readonly string[],
    route: Route,
    key?: string,
  ): Promise<readonly Completion[]> {
    const answers = await Promise.all(nodes.map((node) => this.send(kind, node, route, key)));
    for (const [i, { type, error = "" }] of answers.entries()) {
      if (type !== "ok" && !isErrorOf(["timeout"], error)) {
        answers[i] = await this.send(kind, nodes[i]!, route, key);
      }
    }
    return answers;
  }

  /** Sends a write of the same key to each node, and lists those that have themselves accepted it. */
  async listWriters(nodes: readonly string[], route: Route): Promise<readonly string[]> {
    const answers = await this.sendToEach("write", nodes, route, PROBE_KEYS[0]);
    const accepted = answers.filter(({ type }) => type === "ok");
    return nodes.filter((name) =>
      accepted.some(({ node, redirectedTo = node }) => redirectedTo === name),
    );
  }

  /** The key that probes through this node use by default. */
  keyOf(node: string): string {
    return `${PROBE_PREFIX}W${this.#clients.homes.indexOf(node) + 1}`;
  }

  /**
   * Whether an operation of the workload reads one key in the same way as a probe, so that the key
   * need not be read again.
   */
  isKeyRead({ f, key }: Pick<OpEvent, "f" | "key">): boolean {
    return (
      key !== null &&
      (this.#probe.mapping ?? this.#probe.unwrap) === undefined &&
      this.#probe.read(key).f === f
    );
  }
}
