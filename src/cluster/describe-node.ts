/** Says where a node of a cluster is, for a person who wants to look inside. */

import { readlinkSync } from "node:fs";
import { attempt } from "../../nemesis/host/file-boundary.js";
import { readProcesses } from "../../nemesis/host/processes.js";
import { listSockets } from "../../nemesis/host/sockets.js";
import { quoteArgument } from "../core/quote-argument.js";
import { HIDDEN, hideSecrets, isSecretName } from "../core/secrets.js";
import type { NodeDescription, NodeStart } from "../core/test-cluster.js";
import { describeCommand } from "./launch.js";
import type { NodePlacement } from "./local-host.js";
import type { ClusterNode } from "./node.js";
import { HAS_PRIVATE_NETWORK } from "./private-network.js";

export async function describeNode(node: ClusterNode): Promise<NodeDescription> {
  const { spec } = node;
  const { logFile, placement, isRemote = false } = node.options;
  const address = { host: spec.host, port: node.ready?.httpPort ?? spec.port };
  const ids = await node.processes.processes();
  const members = isRemote
    ? ids.map(({ pid }) => ({ pid, name: "on its host" }))
    : await readProcesses(ids.map(({ pid }) => pid));
  const pids = members.map(({ pid }) => pid);

  // A start script may stand before the program that serves, which is the one to debug.
  const groups = pids.map((pid) => [pid]);
  const sockets = isRemote || pids.length === 0 ? null : await listSockets(groups, pids.at(-1));
  const listens = (place: number): boolean =>
    sockets?.[place]?.some(({ local, remote }) => !remote && local.port === address.port) === true;
  const processes = members
    .map(({ pid, name }, place) => ({ pid, name, listens: listens(place) }))
    .toSorted((a, b) => Number(b.listens) - Number(a.listens))
    .map(({ pid, name }) => ({ pid, name }));

  return {
    name: node.name,
    address,
    state: await node.state(),
    processes,
    log: logFile,
    data: node.firstLaunch?.dataDir ?? spec.dataDir,
    enter: isRemote ? undefined : listEnteringWords(placement),
  };
}

/**
 * The words that run a program in the network of a node, from outside of kvtest's own namespaces. A single
 * nsenter must enter them all, because an ordinary user loses the right to do so with the next program.
 */
function listEnteringWords({ prefix = [] }: NodePlacement): readonly string[] {
  if (prefix.length === 0 || !HAS_PRIVATE_NETWORK) return prefix;

  const own = `/proc/${process.pid}/ns`;
  const outside = attempt(() => readlinkSync(`/proc/${process.ppid}/ns/user`), null);
  const hasUserNamespace = readlinkSync(`${own}/user`) !== outside;
  const asUser = hasUserNamespace ? [`--user=${own}/user`, "--preserve-credentials"] : [];
  // These mounts have the names of the nodes in /etc/hosts.
  return [prefix[0]!, ...asUser, `--mount=${own}/mnt`, "--wd=.", ...prefix.slice(1)];
}

/** The result is empty if the node has never started. */
export function describeStart({ name, firstLaunch }: ClusterNode): readonly NodeStart[] {
  if (firstLaunch === null) return [];
  const variables = Object.entries(firstLaunch.env ?? {}).map(
    ([variable, value]) =>
      `${variable}=${quoteArgument(isSecretName(variable) ? HIDDEN : hideSecrets(value))}`,
  );
  return [{ node: name, command: [...variables, describeCommand(firstLaunch).command].join(" ") }];
}
