/** Starts the reference store as a cluster of real processes, one for each node. */

import { resolve } from "node:path";
import { Cluster, type ClusterOptions, listHosts } from "../../cluster/cluster.js";
import { findFreePorts } from "../../cluster/free-ports.js";
import type { Host } from "../../cluster/local-host.js";
import { OWN_PORT_BASE } from "../../cluster/network.js";
import { createPlainHardware } from "../../cluster/node-hardware.js";
import type { NodeProgram } from "../../cluster/node-program.js";
import { createReferenceFaults } from "../../cluster/reference-hardware.js";
import type { Address } from "../../core/endpoint.js";
import { createAdminActions } from "./admin.js";
import { createAdminClient } from "./admin-client.js";
import { type Dial, ReplicaConnection } from "./connection.js";
import { latestLeader, leaderTerm } from "./leadership.js";
import { modeOf } from "./modes/modes.js";
import type { BugName } from "./server/protocol/planted-bugs.js";
import type { NodeConfig, ProtocolConfig } from "./server/protocol/wire.js";

interface ReferenceOptions {
  /**
   * The run directory. The hardware faults of each node are written to its subdirectory
   * `hardware/`.
   */
  readonly dir: string;
  readonly protocol: ProtocolConfig;
  readonly fsync: boolean;
  readonly seed: number;
  /** Name of a planted bug that all nodes have. */
  readonly bug?: BugName;
}

/** Linux has abstract Unix sockets, which leave no file behind when the process is killed. */
const HAS_ABSTRACT_SOCKETS = process.platform === "linux";

const READY_TIMEOUT_MS = 15_000;

type NamedAddress = Address & { readonly name: string };

interface ReferenceProgramOptions extends Omit<ReferenceOptions, "dir"> {
  readonly nodes: readonly string[];
  /** The host of each node. */
  readonly hosts: readonly Host[];
  /**
   * Node i (from 0) listens on portBase+2i (TCP) and portBase+2i+1 (HTTP); null: on any free ports.
   */
  readonly portBase: number | null;
}

export type ReferenceCluster = Cluster & { readonly dial: Dial };

/** Resolves when all nodes are ready. If one fails, stops all of them and throws. */
export async function startReferenceCluster(
  options: ClusterOptions & ReferenceOptions,
): Promise<ReferenceCluster> {
  const hosts = listHosts(options);
  const hasOwnPorts = options.network === "namespaces" || options.network === "hosts";
  const portBase = hasOwnPorts ? OWN_PORT_BASE : null;
  const program = createReferenceProgram({ ...options, hosts, portBase });
  const cluster = await Cluster.start(options, hosts, program);
  const dial: Dial = (node, timeoutMs, from) =>
    ReplicaConnection.over(cluster.connect(node, from), timeoutMs);
  return Object.assign(cluster, { dial });
}

function createReferenceProgram(options: ReferenceProgramOptions): NodeProgram {
  const { hosts, protocol, fsync, seed, bug, portBase, nodes } = options;
  const mode = modeOf(protocol);
  const startCounts = new Map<string, number>();
  let httpPorts: readonly number[] = [];

  const leadership = mode.leadership(protocol);
  let findLeader: ((nodes: readonly NamedAddress[]) => Promise<string | null>) | null;
  if (leadership === "none") findLeader = null;
  else if (leadership === "elected") findLeader = findElectedLeader;
  else findLeader = () => Promise.resolve(leadership.always);

  return {
    launch(spec) {
      const previousStarts = startCounts.get(spec.name) ?? 0;
      startCounts.set(spec.name, previousStarts + 1);
      const config: NodeConfig = {
        name: spec.name,
        host: spec.host,
        port: spec.port,
        httpPort: httpPorts[spec.index]!,
        dataDir: spec.dataDir,
        peers: spec.peers,
        fsync,
        seed: seed + spec.index,
        previousStarts,
        protocol,
        hardwareFile: resolve(hosts[spec.index]!.dir, "hardware", spec.name),
        unixSocket: HAS_ABSTRACT_SOCKETS,
        bug,
      };
      const { command, program } = hosts[spec.index]!.replica;
      return { command, args: [program, JSON.stringify(config)] };
    },
    readyBy: "ready line",
    usesOnlyLinks: true,
    readyTimeoutMs: READY_TIMEOUT_MS,
    async isReady({ clientAddress }, timeoutMs) {
      const opened = await ReplicaConnection.open(clientAddress, timeoutMs);
      if (opened.kind !== "open") return false;
      opened.connection.close();
      return true;
    },
    async ports(count) {
      const allPorts =
        portBase === null
          ? await findFreePorts(2 * count)
          : Array.from({ length: 2 * count }, (_, i) => portBase + i);
      httpPorts = allPorts.filter((_, i) => i % 2 === 1);
      return allPorts.filter((_, i) => i % 2 === 0);
    },
    // The node simulates hardware faults itself, so its launch command does not change.
    openHardware: async ({ name, index, host }, { ready }) => {
      const hardware = await hosts[index]!.openReferenceHardware(name, seed + index);
      return createPlainHardware(
        createReferenceFaults(hardware, () => ({ host, port: ready()?.httpPort ?? 0 })),
      );
    },
    // One JSON value per line. The first line identifies the peer, and must not be lost.
    framing: { by: "lines", spared: 1 },
    unixSockets: HAS_ABSTRACT_SOCKETS,
    leader: findLeader,
    administer: (listNodes) =>
      createAdminActions(createAdminClient(listNodes), {
        members: mode.supportsMembershipChange?.(protocol, nodes.length) === true,
        leader: mode.supportsPromotion?.(protocol) === true,
      }),
  };
}

const REQUEST_TIMEOUT_MS = 300;

/**
 * Asks the running nodes who leads, at their direct addresses, since links may be cut. Returns null
 * when no node leads.
 */
async function findElectedLeader(nodes: readonly NamedAddress[]): Promise<string | null> {
  const terms = await Promise.all(nodes.map((node) => fetchLeaderTerm(node)));
  return latestLeader(nodes.map(({ name }, i) => ({ name, term: terms[i] ?? null })));
}

/** The term in which this node leads, or null if it is not a leader or does not answer. */
async function fetchLeaderTerm(node: Address): Promise<number | null> {
  const opened = await ReplicaConnection.open(node, REQUEST_TIMEOUT_MS);
  if (opened.kind === "unreachable") return null;
  const answer = await opened.connection.request({ op: "health" }, REQUEST_TIMEOUT_MS);
  opened.connection.close();
  return answer.ok === true ? leaderTerm(answer.value) : null;
}
