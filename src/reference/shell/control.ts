/** Operations of the shell on the cluster, besides requests to its nodes: faults and status. */

import * as z from "zod";
import type { Network } from "../../../nemesis/index.js";
import type { Cluster } from "../../cluster/cluster.js";

const name = z.string();
const groups = z.array(z.array(name).readonly()).readonly();

export const requestSchema = z.discriminatedUnion("do", [
  z.object({ do: z.enum(["nodes", "heal"]) }),
  z.object({ do: z.enum(["kill", "start", "pause", "resume"]), node: name }),
  z.object({ do: z.literal("partition"), groups }),
  z.object({ do: z.literal("latency"), ms: z.number().nonnegative() }),
]);

export type ControlRequest = Readonly<z.output<typeof requestSchema>>;

const nodeStatus = z.object({
  name,
  host: z.string(),
  /** The port for clients. It does not change when the node restarts. */
  port: z.number(),
  state: z.enum(["running", "stopped", "gone"]),
});

export const statusSchema = z.object({
  /** Describes the cluster. */
  title: z.string(),
  nodes: z.array(nodeStatus).readonly(),
  /** Groups of nodes that are cut off from each other; empty if there is no partition. */
  groups,
  delayMs: z.number(),
});

export type ClusterStatus = Readonly<z.output<typeof statusSchema>>;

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
    if (network === undefined) throw new Error("this cluster has no proxies");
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
