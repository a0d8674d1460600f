/** Operations of the shell on the cluster, besides requests to its nodes: faults and status. */

import type { Network } from "../../../nemesis/index.js";
import type { Cluster } from "../../cluster/cluster.js";

export type ControlRequest =
  | { readonly do: "nodes" | "heal" }
  | { readonly do: "kill" | "start" | "pause" | "resume"; readonly node: string }
  | { readonly do: "partition"; readonly groups: readonly (readonly string[])[] }
  | { readonly do: "latency"; readonly ms: number };

interface NodeStatus {
  readonly name: string;
  readonly host: string;
  /** The port for clients. It does not change when the node restarts. */
  readonly port: number;
  readonly state: "running" | "stopped" | "gone";
}

export interface ClusterStatus {
  /** Describes the cluster. */
  readonly title: string;
  readonly nodes: readonly NodeStatus[];
  /** Groups of nodes that are cut off from each other; empty if there is no partition. */
  readonly groups: readonly (readonly string[])[];
  readonly delayMs: number;
}

/** Controls a cluster. A request returns the resulting state, or rejects with an explanation. */
export interface Control {
  request(request: ControlRequest): Promise<ClusterStatus>;
}

export class ClusterControl implements Control {
  readonly #cluster: Cluster;
  readonly #title: string;
  #groups: readonly (readonly string[])[] = [];
  #delayMs = 0;
  /** The end of the latest request. The next request waits for it. */
  #turn: Promise<unknown> = Promise.resolve();

  constructor(cluster: Cluster, title: string) {
    this.#cluster = cluster;
    this.#title = title;
  }

  request(request: ControlRequest): Promise<ClusterStatus> {
    const done = this.#turn.then(() => this.#do(request)).then(() => this.#status());
    this.#turn = done.catch(() => undefined);
    return done;
  }

  async #do(request: ControlRequest): Promise<void> {
    switch (request.do) {
      case "nodes":
        return;
      case "heal":
        await this.#partition([]);
        await this.#delay(0);
        return;
      case "partition":
        await this.#partition(request.groups);
        return;
      case "latency":
        await this.#delay(request.ms);
        return;
      case "kill":
      case "start":
      case "pause":
      case "resume":
        await this.#signal(request.do, request.node);
    }
  }

  async #signal(what: "kill" | "start" | "pause" | "resume", name: string): Promise<void> {
    const node = this.#cluster.nodes.find((candidate) => candidate.name === name);
    if (node === undefined) throw new Error(`${name}: unknown node`);
    if (what === "start") {
      if (node.pid !== null) throw new Error(`${name} is already running`);
      await node.start();
      return;
    }
    if (node.pid === null) throw new Error(`${name} is already down`);
    await node[what]();
  }

  get #links(): Network {
    const { network } = this.#cluster.system;
    if (network === undefined) throw new Error("this cluster has no links");
    return network;
  }

  async #partition(groups: readonly (readonly string[])[]): Promise<void> {
    this.#groups = groups;
    const sideOf = (node: string): number => groups.findIndex((group) => group.includes(node));
    const links = this.#links;
    await this.#eachLink((from, to) =>
      sideOf(from) === sideOf(to) ? links.heal(from, to) : links.cut(from, to),
    );
  }

  async #delay(ms: number): Promise<void> {
    this.#delayMs = ms;
    const latency = ms === 0 ? null : { latencyMs: ms, jitterMs: 0 };
    await this.#eachLink(async (from, to) => {
      await this.#links.delay?.(from, to, latency);
    });
  }

  async #eachLink(act: (from: string, to: string) => Promise<void>): Promise<void> {
    const names = this.#cluster.nodes.map(({ name }) => name);
    await Promise.all(
      names.flatMap((from) => names.filter((to) => to !== from).map((to) => act(from, to))),
    );
  }

  async #status(): Promise<ClusterStatus> {
    const nodes = await Promise.all(
      this.#cluster.nodes.map(async (node) => {
        const { host, port } = this.#cluster.addressOf(node.name);
        return { name: node.name, host, port, state: await node.state() };
      }),
    );
    return { title: this.#title, nodes, groups: this.#groups, delayMs: this.#delayMs };
  }
}
