/** The `Database` of a definition: one that kvtest knows, or a user's. kvtest starts it, or attaches to a running cluster. */

import { guaranteeAll, type Guarantees } from "../config/guarantees.js";
import type { Choices } from "../config/option.js";
import { AdapterClient } from "./adapter-client.js";
import { type ChosenPrograms, choosePrograms } from "./choose-programs.js";
import { createDatabaseClient, type DatabaseDefinition, supportsOperation } from "../definition/database.js";
import { readVersion } from "../definition/installed-program.js";
import { AttachedCluster, removeOwnKeys } from "./attached-cluster.js";
import { DEFAULT_EXTERNAL_NETWORK } from "../cluster/private-network.js";
import { type ChosenDatabase, parseTestFlags } from "../config/external-test.js";
import type { ClusterClients, Database, StartContext, StartedDatabase } from "../run/database.js";
import { describePlacement } from "../run/placement.js";
import { checkDefinition, findEndpoint, type ReachableCluster } from "./check-definition.js";
import { routeClients } from "./routing.js";
import { addSubscribers } from "./subscribers.js";
import { startExternalCluster } from "./cluster.js";

/** `cwd`: where nodes and client programs start, unless the definition says otherwise. */
export function createExternalDatabase(chosen: ChosenDatabase, cwd: string): Database {
  const { name } = chosen.definition;
  let programs: Promise<ChosenPrograms> | null = null;
  const findPrograms = (): Promise<ChosenPrograms> => (programs ??= choosePrograms(chosen.definition));
  return {
    name,
    programs: { definition: chosen.definition, cwd },
    plan: (flags, freshSeed) => parseTestFlags(flags, chosen, freshSeed),
    guarantees: () => listPromises(chosen),
    listChoices: () => [listOffered(chosen.definition)],
    tolerance: () => chosen.definition.campaign ?? {},
    async describe(test) {
      const { definition, image } = await findPrograms();
      const version = definition.version === undefined ? null : await readVersion(definition.version);
      const settings = Object.entries(chosen.settings ?? {}).map((setting) => setting.join("="));
      const info = { name, version, settings, logs: "failures", hasOwnClient: chosen.isBuiltIn } as const;
      if (test.protocol.mode !== "external") throw new Error(`a test of the reference store cannot run on ${name}`);
      // A repeated run may have had others.
      const { image: _, imageId: __, ...protocol } = test.protocol;
      const source = image === null ? {} : { image: image.name, imageId: image.id };
      return { test: { network: DEFAULT_EXTERNAL_NETWORK, ...test, protocol: { ...protocol, ...source } }, info };
    },
    usesKeyPrefix: true,
    removeKeys: (prefix) => removeOwnKeys(chosen.definition, prefix),
    async start(context) {
      const { definition } = await findPrograms();
      const { nodes, seed } = context.test;
      const cluster = await (definition.attach === undefined
        ? startExternalCluster({
            ...describePlacement(context),
            seed,
            keyPrefix: context.keyPrefix,
            database: definition,
            cwd,
          })
        : AttachedCluster.open(nodes, definition));
      try {
        return await connectClients(cluster, { chosen: { ...chosen, definition }, cwd }, context);
      } catch (error) {
        await cluster.stop();
        throw error;
      }
    },
  };
}

/** Runs the preflight on a cluster that is ready, and makes its clients. They wait in its time. @throws DefinitionError */
export async function connectClients(
  cluster: ReachableCluster,
  { chosen, cwd }: { readonly chosen: ChosenDatabase; readonly cwd: string },
  context: StartContext,
): Promise<StartedDatabase> {
  const { definition } = chosen;
  const { time } = cluster;
  const { writers, unreadable, exits } = await checkDefinition(cluster, chosen, context);
  const direct = { ...describeClients(context, cluster, { definition, cwd }), unreadable };
  const { test, keyPrefix } = context;
  const clients = routeClients(direct, { definition, test, writers, time });
  if (test.workload.name !== "watch") return { cluster, exits, clients };
  const open = (node: string) => createDatabaseClient(definition, cluster.endpointOf(node), cwd);
  return { cluster, exits, clients: addSubscribers(clients, { open, keyPrefix, timeoutMs: test.timeoutMs, time }) };
}

const listOffered = ({ campaign: { nodes, set = {} } = {}, attach }: DatabaseDefinition): Choices =>
  attach !== undefined
    ? {}
    : {
        ...(nodes && { nodes: nodes.map(String) }),
        ...Object.fromEntries(Object.entries(set).map(([name, values]) => [`set ${name}`, values.map(String)])),
      };

/** A run expects everything of a user's database that promises nothing. That is no promise, so only what it states counts. */
function listPromises({ definition: { name, promises = {} }, isBuiltIn }: ChosenDatabase): Guarantees {
  const { registers = isBuiltIn ? "linearizable" : null } = promises;
  const { underFaults = isBuiltIn || registers === "linearizable" } = promises;
  const reason = `promised by ${name}`;
  if (!underFaults) return {};
  return registers === "linearizable" ? guaranteeAll(reason) : { durable: reason };
}

function describeClients(
  { test, keyPrefix, observer, onExchange }: StartContext,
  cluster: ReachableCluster,
  { definition, cwd }: { readonly definition: DatabaseDefinition; readonly cwd: string },
): ClusterClients {
  const { clientNodes = test.nodes } = definition;
  const reported = new Set<string>();
  return {
    homes: clientNodes === "leader" ? test.nodes : clientNodes,
    serving: clientNodes === "leader" ? "leader" : "each",
    open: (home, mapping) =>
      new AdapterClient({
        home,
        open: () =>
          createDatabaseClient(definition, cluster.endpointOf(home), cwd, (url) =>
            findEndpoint(cluster, definition, url),
          ),
        timeoutMs: test.timeoutMs,
        time: cluster.time,
        mapping,
        operations: test.workload.name === "custom" ? test.workload.operations : undefined,
        keyPrefix,
        onExchange,
        onUncaught: (message) => {
          const error = `${home} ${message}`;
          if (!reported.has(error)) observer.clientError(home, message);
          reported.add(error);
        },
      }),
    hasCas: supportsOperation(definition, "cas"),
    state: supportsOperation(definition, "dump") ? "dump" : "keys",
    replicas: null,
  };
}
