/** Starts the nodes of a definition. */

import { explainNoHostName } from "../../../nemesis/host/enclosure.js";
import { Cluster, type ClusterOptions, listHosts } from "../../cluster/cluster.js";
import { NodeStartError, SlowStart } from "../../cluster/node.js";
import { hasContainers, listNodes as listByRole } from "../../cluster/node-definition.js";
import { NodeFiles, type NodeFilesOptions, VOLUME } from "../../cluster/node-files.js";
import type { Address } from "../../core/endpoint.js";
import { HostError } from "../../core/usage-error.js";
import { isDiskFull } from "../../result/directory/full-disk.js";
import { listLogs, readEnd } from "../../result/directory/node-logs.js";
import { listActionSteps } from "./actions.js";
import type { DatabaseDefinition } from "./definition.js";
import { createExternalProgram } from "./definition-program.js";
import { createHostProgram, explainMissingFile } from "./host-program.js";
import type { ReachableCluster } from "./reachable-cluster.js";

const UNKNOWN_ADDRESS: Address = { host: "127.0.0.1", port: 0 };

interface ExternalClusterOptions extends ClusterOptions {
  readonly database: DatabaseDefinition;
  /** Working directory of the nodes, unless the database definition has one. */
  readonly cwd: string;
  /** Determines how files are damaged. */
  readonly seed: number;
  /** The prefix of the test's keys. Damage prefers the parts of files that contain it. */
  readonly keyPrefix?: string;
  /** Called with what is wrong with the nodes or their files. */
  readonly warn?: (text: string) => void;
}

/** Resolves when all nodes are ready. If one fails, stops all of them and throws. */
export async function startExternalCluster(
  requested: ExternalClusterOptions,
): Promise<Cluster & ReachableCluster> {
  const options = {
    ...requested,
    nodes: [...requested.nodes, ...listByRole(requested.database, "helper", "task")],
  };

  const obstacle = options.hosts === undefined ? explainNoHostName() : null;
  if (obstacle !== null) throw new HostError(obstacle);

  let cluster: Cluster | null = null;
  const addresses = () =>
    cluster?.nodes.map(({ name }) => ({
      name,
      ...(cluster?.directAddressOf(name) ?? UNKNOWN_ADDRESS),
    }));

  const { database, cwd, dir, seed, keyPrefix, needs, warn = () => undefined } = options;
  const clientFiles = await openFiles(
    { dir, project: cwd, keyPrefix, warn },
    database,
    options.hosts === undefined,
  );

  const hosts = listHosts(options);
  const program = createExternalProgram({
    files: options.hosts === undefined ? clientFiles : undefined,
    clientFiles,
    database,
    nodes: options.nodes,
    cwd,
    dir,
    seed,
    warn,
    log: options.log,
    keyPrefix,
    faultKinds: new Set(needs?.kinds),
    followsSyncs: needs?.followsSyncs,
    addresses: () => addresses() ?? [],
  });
  const adapted =
    options.hosts === undefined
      ? program
      : createHostProgram(program, { hosts: options.hosts, cwd, files: database.files, warn });

  const explainFiles = (message: string): string | null => {
    const output = [
      message,
      ...listLogs(dir).map(({ file }) => readEnd(file, EXPLAINED_BYTES).text),
    ];
    if (isDiskFull(dir, output)) return `the disk of ${dir} is full; free some space`;
    const ofHosts = options.hosts && explainMissingFile(output.join("\n"));
    if (ofHosts) return ofHosts;

    const usesOwnPrograms =
      !hasContainers(database) || (database.client ?? database.shell) !== undefined;
    const hint = VOLUME !== undefined && usesOwnPrograms ? CONTAINER_HINT : null;
    return clientFiles?.explainFailure(output.join("\n")) ?? hint;
  };

  try {
    const started = await Cluster.start(
      options,
      hosts,
      adapted,
      (created) => void (cluster = created),
    );
    return Object.assign(started, { explainFiles });
  } catch (error) {
    // A host reports by itself that it cannot find a program.
    if (error instanceof NodeStartError || error instanceof HostError) {
      // A node that has exited names its problem. A node that hangs may be waiting for a server.
      const mayLackServer =
        error instanceof SlowStart ||
        /connect|unreachable|resolve|EAI_|ENOTFOUND/i.test(error.message);
      const mayNeedNetwork =
        mayLackServer && options.network === "namespaces" && database.network === undefined;
      const hint = explainFiles(error.message) ?? (mayNeedNetwork ? NETWORK_HINT : null);
      if (hint !== null) error.message += `\n  ${hint}`;
    }
    clientFiles?.close();
    throw error;
  }
}

const CONTAINER_HINT =
  "kvtest's container runs only programs for Linux, Node.js and Python: give a store that was built for another system a Compose file, whose images your engine builds";
const NETWORK_HINT =
  "every node has a private network; --network proxies is for nodes that need that of this machine";
/** This many bytes at the end of each log are searched for the cause of a failure. */
const EXPLAINED_BYTES = 16_384;

/**
 * Opens the files of the programs that kvtest starts for a definition on this machine. Resolves
 * with undefined if it starts none.
 */
export async function openFiles(
  options: NodeFilesOptions,
  database: DatabaseDefinition,
  hasLocalNodes: boolean,
): Promise<NodeFiles | undefined> {
  const { client, shell, afterStart, nodes = {}, hide, writable, shared, attach } = database;
  const steps = [afterStart, ...Object.values(nodes).map((node) => node.afterStart)];
  const actions = listActionSteps(database).map(({ step }) => step);
  const commands = [shell, client, ...steps, ...actions].filter((part) => typeof part === "object");
  if (!hasLocalNodes && commands.length === 0) return undefined;
  return NodeFiles.open({
    ...options,
    hide,
    writable,
    shared,
    commands: JSON.stringify(commands),
    keepsSockets: attach !== undefined,
  });
}
