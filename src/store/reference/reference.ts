/**
 * The reference store is kvtest's own replicated key-value store. This file presents it to the
 * harness as a `Database`: it says what the store supports and promises, starts a cluster of
 * processes or a simulation, and opens clients.
 */

import { majorityOf } from "../../../checker/base/quorum.js";
import { toKebabCase } from "../../../checker/base/text.js";
import { DUMP } from "../../../checker/history/operation.js";
import type { FaultKind } from "../../../nemesis/fault.js";
import type { Time } from "../../../nemesis/index.js";
import { describePlacement } from "../../cluster/cluster.js";
import { addClientKinds, describeProcessSupport } from "../../cluster/fault-support.js";
import type { Client } from "../../core/client.js";
import type {
  Choices,
  ClusterClients,
  ConfiguredDatabase,
  Database,
  DatabaseSupport,
  Placement,
} from "../../core/database.js";
import type { Guarantees } from "../../core/guarantees.js";
import type { NetworkKind } from "../../core/network.js";
import { formatValue, type Given, markPresetCall, spell } from "../../core/option.js";
import { type DatabaseInfo, isRegister } from "../../core/test-spec.js";
import type { TxnMapping } from "../../core/workload/workload.js";
import type { Dial } from "./connection.js";
import { ElectedLeaderClient } from "./elected-leader-client.js";
import { scaleTimeout } from "./modes/mode.js";
import { findMode, MODE_NAMES, MODES, modeOf } from "./modes/modes.js";
import { MATRIX_FAULTS } from "./modes/promises.js";
import { RegisterClient } from "./register-client.js";
import { sendByHand } from "./send-by-hand.js";
import { findPlantedBug } from "./server/protocol/planted-bugs.js";
import type { ProtocolConfig } from "./server/protocol/wire.js";
import {
  chooseTimeoutFactor,
  configureStore,
  findModes,
  type ReferenceSettings,
  type StoreConfig,
} from "./settings.js";
import { describeSimulatedSupport } from "./simulated-system.js";
import { startReferenceCluster } from "./start-cluster.js";
import { TxnClient } from "./txn-client.js";

export const REFERENCE = "reference";

/**
 * kvtest's own replicated store. Its settings are validated with the test, because some depend on
 * the number of nodes.
 * @param own the mode and its settings, by their names in camel case. The settings of a test
 * override them.
 *
 * @example
 * await runTest({ database: reference({ mode: "quorum", readQuorum: 1 }), nodes: 3 });
 */
export const reference: (own?: ReferenceSettings) => ReferenceStore = (own) => createReference(own);

/** What `reference` returns, for `database` of a test. */
export interface ReferenceStore {
  readonly name: string;
  /** Only kvtest calls this. */
  readonly configure: (...args: never) => unknown;
}

export const createReference = (own: ReferenceSettings = {}): Database =>
  markPresetCall<Database>(
    {
      name: REFERENCE,
      listChoices: (settings) => listChoices({ ...own, ...settings }),
      configure: (settings, placement, problems) =>
        configure({ ...own, ...settings }, placement, problems),
    },
    REFERENCE,
    own,
  );

/** What the store promises at each isolation level, where that is more than its name says. */
const PROMISED_LEVELS: { readonly [isolation: string]: string } = {
  serializable: "strict-serializable",
  "snapshot-isolation": "strong-snapshot-isolation",
};
/** Faults that only delay messages. */
const LOSSLESS_FAULTS = ["pause", "delay"];
/** The default timeout of a client's request, before it is stretched for configured delays. */
const TIMEOUT_MS = 1000;

function configure(settings: Given, placement: Placement, problems: string[]): ConfiguredDatabase {
  const store = configureStore(settings, placement, problems);
  const { nodes, protocol, fsync } = store;
  const { network = "proxies", simulated = false } = placement;
  problems.push(...findPlacementProblems(store, placement));

  const mode = modeOf(protocol);
  const isolation = "isolation" in protocol ? protocol.isolation : undefined;
  const registers =
    mode.expectedModel === undefined ? "linearizable" : mode.expectedModel(protocol, nodes.length);
  const {
    failoverMs = protocol.quorumTimeoutMs,
    survives = [],
    withoutFaults,
  } = mode.tolerance?.(protocol) ?? {};

  return {
    info: describeReferenceStore(store),
    nodes,
    network,
    support: describeStoreSupport(store, { network, simulated }),
    promises: {
      registers,
      transactions: PROMISED_LEVELS[isolation ?? "serializable"] ?? isolation ?? null,
      underFaults: true,
      // A setting that weakens a mode keeps all expectations, so that the run shows what the
      // setting costs. So convergence is limited to lossless faults only if linearizability is not
      // expected.
      ...(mode.repairsReplicas?.(protocol) === false &&
        registers !== "linearizable" && { convergesUnder: LOSSLESS_FAULTS }),
    },
    defaults: {
      timeout: scaleTimeout(TIMEOUT_MS, chooseTimeoutFactor(protocol.replicationDelayMs)),
    },
    tolerance: {
      failoverMs,
      survives: fsync ? ["power-failure", ...survives] : survives,
      withoutFaults,
    },
    guarantees: (faults) => listGuarantees(store, faults),
    findProblems: ({ workload }) =>
      isolation !== undefined && (workload.check === null || isRegister(workload))
        ? [
            `${spell("set")} isolation=${isolation} requires a workload with transactions; ${spell("workload")} ${workload.name} has none`,
          ]
        : [],
    canShareProcess: true,
    async start(context) {
      const { seed, timeoutMs } = context.test;
      const cluster = simulated
        ? new (await import("./simulated-cluster.js")).SimulatedCluster({
            ...store,
            seed,
            keepsLogs: context.dir !== "",
          })
        : await startReferenceCluster({
            ...describePlacement(context),
            ...store,
            seed,
          });
      return { cluster, clients: describeClients({ ...store, timeoutMs }, cluster) };
    },
  };
}

function findPlacementProblems({ fsync }: StoreConfig, placement: Placement): readonly string[] {
  const { network = "proxies", simulated, bin, image, endpoints, nodeCommands } = placement;
  const programs = {
    dbBin: bin,
    dbImage: image,
    endpoints,
    nodeCommand: nodeCommands,
  };
  const problems = Object.entries(programs).flatMap(([name, value]) =>
    value === undefined ? [] : `${spell(name)} ${formatValue(value)} requires ${spell("db")}`,
  );
  if (simulated !== true) return problems;

  if (!fsync) {
    problems.push(
      `${spell("set")} fsync=off cannot be combined with ${spell("simulate")} (a simulated disk is always synced)`,
    );
  }
  if (network !== "proxies") {
    const flag = network === "hosts" ? spell("hosts") : `${spell("network")} ${network}`;
    problems.push(
      `${flag} cannot be combined with ${spell("simulate")} (a simulated cluster has no network)`,
    );
  }
  return problems;
}

function describeStoreSupport(
  { protocol, nodes }: StoreConfig,
  { network, simulated }: { readonly network: NetworkKind; readonly simulated: boolean },
): DatabaseSupport {
  const mode = modeOf(protocol);
  const leadership = mode.leadership(protocol);
  const more: FaultKind[] = [];
  if (mode.supportsMembershipChange?.(protocol, nodes.length) === true) more.push("remove", "add");
  if (mode.supportsPromotion?.(protocol) === true) more.push("promote");
  const hasLeader = leadership !== "none";
  const faults = simulated
    ? describeSimulatedSupport({ hasLeader, more })
    : describeProcessSupport({ network, hardware: "reference", hasLeader, more });

  const isManual = "failover" in protocol && protocol.failover === "manual";
  // Writes go on without a node only if they need fewer nodes than hold their key.
  const voters = "voters" in protocol ? protocol.voters?.length : undefined;
  const copies = ("replicas" in protocol ? protocol.replicas : voters) ?? nodes.length;
  const writeQuorum = Math.max(
    mode.quorums?.(protocol, nodes.length).writeQuorum ?? majorityOf(copies),
    leadership === "elected" ? majorityOf(copies) : 0,
  );

  const transactionProblem = mode.findTransactionProblem?.(protocol);
  const transactional = MODE_NAMES.filter(
    (name) => MODES[name].findTransactionProblem !== undefined,
  );
  const operations = ["read", "write", "dump"];
  if (mode.cas !== "none") operations.push("cas");
  if (transactionProblem === null) operations.push("transact");

  return {
    operations,
    scans: true,
    lacks: {
      cas: `--mode ${protocol.mode} has no compare-and-set`,
      transact: transactionProblem
        ? `with ${transactionProblem.option}, ${transactionProblem.reason}`
        : `expected --mode ${transactional.join(" or ")}`,
    },
    hasWeakCas: mode.cas === "weak",
    faults: addClientKinds(faults),
    fixedLeader: typeof leadership === "object" ? leadership.always : undefined,
    hasFailover: typeof leadership !== "object" && !isManual && writeQuorum < copies,
    spareCopies: copies - writeQuorum,
    hub: mode.hub?.(protocol),
    clientNodes: "all",
    delayMs: protocol.replicationDelayMs?.[1],
  };
}

/** The configurations for a campaign: those of all modes, unless the settings imply one mode. */
function listChoices(settings: Given): readonly Choices[] {
  const { given, bug = "", protocol } = configureStore(settings, {}, []);
  const isConfigured = Object.keys(given).some((name) => findModes(name).length > 0);
  const mode =
    findMode(given["mode"]) ??
    findPlantedBug(bug)?.mode ??
    (isConfigured ? protocol.mode : undefined);

  return MODE_NAMES.filter((name) => name === (mode ?? name)).flatMap((name) =>
    MODES[name].campaign
      // Choices with their own `expect` are left out if the user has configured the mode, because
      // the user's settings may not meet that expectation.
      .filter((choices) => !isConfigured || !("expect" in choices))
      .map((choices) => ({ mode: [name], ...SHARED_CHOICES, ...choices })),
  );
}

const SHARED_CHOICES: Choices = {
  nodes: ["3", "5", "3", "4", "3", "1", "3", "5"],
  replicationDelay: [null, null, "0..5", "0..60"],
  quorumTimeout: [null, "120", "120"],
};

/** Describes a protocol in phrases such as `leader n1` and `reads from any replica`. */
export function describeProtocol(protocol: ProtocolConfig, nodes: number): readonly string[] {
  const { replicationDelayMs: delay } = protocol;
  const delayed =
    delay === null ? [] : [`replication delayed by ${[...new Set(delay)].join(" to ")} ms`];
  return [...modeOf(protocol).describe(protocol, nodes), ...delayed];
}

export function describeReferenceStore({ protocol, nodes, bug, given }: StoreConfig): DatabaseInfo {
  const mode = modeOf(protocol);
  return {
    name: REFERENCE,
    title: `kvtest's own reference store, ${protocol.mode} mode`,
    isBuiltIn: true,
    version: null,
    settings: Object.fromEntries(
      Object.entries({ mode: protocol.mode, ...given }).map(([name, value]) => [
        toKebabCase(name),
        formatValue(value),
      ]),
    ),
    description: [
      ...describeProtocol(protocol, nodes.length),
      ...(bug === undefined ? [] : [`planted bug ${bug}`]),
    ],
    logs: "none",
    // Nothing is known about a store with a planted bug.
    weakSettings: bug === undefined ? mode.listWeakSettings(protocol, nodes.length) : [],
    latestWriteWins:
      protocol.mode !== "gossip" || !["none", "counter"].includes(protocol.versioning),
    readsLocally: mode.readsLocally === true,
  };
}

/**
 * Lists what the store guarantees. It guarantees nothing without fsync, with a planted bug, or
 * under faults that the matrix of promises does not test, such as wrong clocks.
 */
function listGuarantees(
  { protocol, nodes, bug, fsync }: StoreConfig,
  faults: readonly string[],
): Guarantees {
  const guarantees = modeOf(protocol).guarantees?.(protocol, nodes.length) ?? {};
  const isTested = faults.every((kind) => MATRIX_FAULTS.some((tested) => tested === kind));
  return bug === undefined && fsync && isTested ? guarantees : { meanings: guarantees.meanings };
}

type ClientConfig = Pick<StoreConfig, "protocol" | "nodes"> & {
  readonly timeoutMs: number;
};
type Reachable = { readonly dial: Dial; readonly time: Time };

export function describeClients(test: ClientConfig, cluster: Reachable): ClusterClients {
  const { nodes, protocol } = test;
  const replicas = ("replicas" in protocol ? protocol.replicas : null) ?? nodes.length;
  let cuts = 0;
  const isPartitioned = (): boolean => cuts > 0;

  return {
    homes: nodes,
    serving: "routed",
    noteOutage({ how }) {
      if (how !== "cut off") return () => undefined;
      cuts++;
      return () => void cuts--;
    },
    open: (home, mapping, name) =>
      openClient(
        test,
        {
          isPartitioned,
          time: cluster.time,
          dial: (node, ms, from = name) => cluster.dial(node, ms, from),
        },
        home,
        mapping,
      ),
    sendByHand: (request) => sendByHand((node, ms) => cluster.dial(node, ms), request),
    dump(home) {
      const client = new RegisterClient({
        home,
        nodes,
        timeoutMs: test.timeoutMs,
        dial: (node, ms) => cluster.dial(node, ms),
      });
      return client
        .invoke({ f: DUMP, key: null, value: null, process: -1, time: 0 })
        .finally(() => client.close());
    },
    replicas: replicas < nodes.length ? replicas : null,
  };
}

function openClient(
  test: ClientConfig,
  cluster: Reachable & { readonly isPartitioned: () => boolean },
  home: string,
  mapping: TxnMapping | null,
): Client {
  const { protocol, nodes, timeoutMs } = test;
  const mode = modeOf(protocol);
  const leader = mode.hub?.(protocol);
  const shared = {
    home,
    nodes,
    timeoutMs,
    dial: cluster.dial,
    readFrom: mode.readsAnywhere?.(protocol) === true ? home : undefined,
  };

  if (mode.leadership(protocol) === "elected") {
    return new ElectedLeaderClient({ ...cluster, ...shared, ...mode.client, mapping });
  }
  if (mapping !== null && leader !== undefined) {
    return new TxnClient({ ...shared, leader, mapping });
  }
  return new RegisterClient({ ...shared, ...mode.client, leader });
}
