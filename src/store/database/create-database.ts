/**
 * Turns a definition, built in or written by a user, into a `Database`. kvtest starts its nodes, or
 * attaches to a running cluster.
 *
 * Before a run, the smoke test sends a few requests to check the definition. It also tries the
 * edge cases: kinds of unusual keys and values, such as very long keys. An edge case is harmful if
 * the cluster stops working after it.
 */

import { rmSync } from "node:fs";
import { join } from "node:path";
import { EDGE_CASE_NAMES, type EdgeCaseName } from "../../../checker/edge-cases.js";
import { DUMP } from "../../../checker/history/operation.js";
import type { DataCoverage, NodeExit, Remark } from "../../../checker/run/run-record.js";
import { describePlacement } from "../../cluster/cluster.js";
import { ProgramError, readVersion } from "../../cluster/installed-program.js";
import { READ_ONLY } from "../../cluster/node-files.js";
import { listMissing } from "../../cluster/packages.js";
import {
  type Choices,
  type ClusterClients,
  type ConfiguredDatabase,
  type Database,
  FAILOVER_MS,
  type StartContext,
  type StartedDatabase,
} from "../../core/database.js";
import { Encoding, PROBE_PREFIX } from "../../core/encoding.js";
import { type Guarantees, guaranteeAll } from "../../core/guarantees.js";
import { recordInput } from "../../core/inputs.js";
import { toMilliseconds } from "../../core/option.js";
import { hideSecrets } from "../../core/secrets.js";
import { isRegister, needsSessions } from "../../core/test-spec.js";
import { UsageError } from "../../core/usage-error.js";
import { isDiskFull } from "../../result/directory/full-disk.js";
import { findCommandProblems, listActionSteps } from "./actions.js";
import { AdapterClient } from "./adapter-client.js";
import { AttachedCluster, removeOwnKeys } from "./attached-cluster.js";
import {
  type ChosenPrograms,
  choosePrograms,
  exportChoices,
  listProgramFiles,
} from "./choose-programs.js";
import {
  applySettings,
  type ChosenDatabase,
  type DefinitionSource,
  describeDefinitionSupport,
  describePromises,
  placeNodes,
} from "./configure.js";
import {
  createDatabaseClient,
  type DatabaseDefinition,
  hasOwnClient,
  listOperations,
} from "./definition.js";
import { learnFollowerReplies } from "./follower-replies.js";
import { HeldLocks } from "./held-locks.js";
import { askIfLeader } from "./leader-request.js";
import { ClientProcesses } from "./program-client.js";
import { ProgramPools } from "./program-pool.js";
import { findEndpoint, listEndpoints, type ReachableCluster } from "./reachable-cluster.js";
import { confirmRefusals } from "./refusals.js";
import { ReplyForms } from "./reply-forms.js";
import { forgetUnaddressedNodes, routeClients, sendProbe } from "./routing.js";
import { checkDefinition } from "./smoke-test/check-definition.js";
import type { TriedEdgeCases } from "./smoke-test/survey.js";
import { openFiles, startExternalCluster } from "./start-cluster.js";
import { addSubscribers } from "./subscribers.js";
import { findTemplates, findWritingStep } from "./templates/protocols.js";
import { lacksAddress } from "./templates/shell.js";

export function createDatabase(source: DefinitionSource, name: string): Database {
  const options = typeof source.definition === "function" ? source.definition.options : {};
  const meanings = Object.fromEntries(
    Object.entries(options).map(([setting, { description = "" }]) => [
      `set ${setting}`,
      { unit: description },
    ]),
  );
  return {
    name,
    takesAnySetting: typeof source.definition !== "function",
    listUndeclared: (settings) =>
      typeof source.definition === "function"
        ? []
        : (applySettings(source, settings, {}, [])?.undeclared ?? []),
    configure(settings, placement, problems) {
      const chosen = applySettings(source, settings, placement, problems);
      return chosen && configure(chosen, placeNodes(chosen, placement, problems), meanings);
    },
    listChoices(settings) {
      const chosen = applySettings(source, settings, {}, []);
      return chosen === null ? [] : [listOffered(chosen.definition)];
    },
  };
}

/** A database that has a definition, for `kvtest doctor` and `kvtest init`. */
export type DefinedDatabase = ConfiguredDatabase & { readonly chosen: ChosenDatabase };

function configure(
  chosen: ChosenDatabase,
  placed: Pick<ConfiguredDatabase, "nodes" | "network">,
  meanings: Guarantees["meanings"],
): DefinedDatabase {
  const { definition: written, settings, isBuiltIn, cwd } = chosen;
  const { name, image, bin, attach, run: { nodes: _, network: __, ...defaults } = {} } = written;

  let programs: Promise<ChosenPrograms> | null = null;
  const findPrograms = (say?: (text: string) => void): Promise<ChosenPrograms> => {
    programs ??= choosePrograms(written, say, chosen.hasOwnImage ? cwd : undefined);
    return programs;
  };
  const listFiles = (): readonly string[] => listProgramFiles(written, cwd);
  recordInput(listFiles);

  return {
    chosen,
    ...placed,
    info: {
      name,
      isBuiltIn,
      version: null,
      settings,
      description: Object.entries(settings).map((setting) => setting.join("=")),
      ...(image !== undefined && bin === undefined && { image }),
      ...(attach && { isAttached: true }),
      logs: "failures",
    },
    support: {
      ...describeDefinitionSupport(written, placed),
      hasEdgeCases: listWantedEdgeCases(written).length > 0,
    },
    promises: describePromises(written, placed.nodes),
    defaults,
    failOnLog: written.failOnLog,
    tolerance: readTolerance(written),
    guarantees: () => ({ meanings, ...listPromises(chosen) }),
    async prepare(say) {
      const refuse = (problems: readonly string[]) =>
        new UsageError("this machine cannot run the test:", problems);
      if (attach !== undefined && written.failOnLog !== undefined) {
        throw refuse([
          "failOnLog: kvtest cannot read the logs of a cluster that is already running (remove the field, or let kvtest start the nodes)",
        ]);
      }
      for (const note of written.notes ?? []) say(note);

      // Another test may have changed PATH since the last call.
      programs = null;
      const chosenPrograms = await findPrograms(say).catch((error: unknown) => {
        throw error instanceof ProgramError ? refuse([error.message]) : error;
      });
      for (const note of chosenPrograms.notes ?? []) say(note);

      const missing = listMissing({
        programs: placed.network === "hosts" ? [] : written.programs,
        packages: [
          ...(written.packages ?? []),
          ...(findTemplates(written)?.protocol.packages ?? []),
        ],
      });
      const problems = [...missing, ...(await findCommandProblems(written, cwd))];
      if (problems.length > 0) throw refuse(problems);

      const { version: command } = chosenPrograms.definition;
      const version =
        command === undefined
          ? null
          : await readVersion(command, chosenPrograms.image ?? undefined);
      return {
        info: { version, ...(chosenPrograms.image && { imageId: chosenPrograms.image.id }) },
        env: exportChoices(),
      };
    },
    listFiles,
    removeKeys: (prefix) => removeOwnKeys(written, prefix),
    discardsData: true,
    canShareProcess: isBuiltIn || !runsCodeBesideNodes([written, listActionSteps(written)]),
    async start(context) {
      const { definition } = await findPrograms();
      return startUnharmed({ ...chosen, definition }, context);
    },
  };
}

/** Whether a function or a command of the user may connect to addresses of its own choice. */
function runsCodeBesideNodes(part: unknown): boolean {
  if (typeof part !== "object" || part === null) return typeof part === "function";

  return Object.entries(part)
    .filter(([field, value]) => value !== undefined && field !== "start" && field !== "programs")
    .some(
      ([field, value]) => field === "command" || field === "shell" || runsCodeBesideNodes(value),
    );
}

/** Opens the nodes, and the pools for their client programs. */
async function openCluster(
  chosen: ChosenDatabase,
  context: StartContext,
): Promise<ReachableCluster> {
  const cluster = await openNodes(chosen, context);
  // One node may get the requests of all clients, and a probe.
  const pools = new ProgramPools({
    size: context.test.concurrency + 1,
    onCrash: (why) => context.observer.warning(hideSecrets(why)),
  });
  const stopNodes = cluster.stop.bind(cluster);
  const stop = (): Promise<void> => {
    pools.close();
    return stopNodes();
  };
  return Object.assign(cluster, { pools, stop });
}

/** Starts the nodes of the definition, or attaches to them if they run already. */
function openNodes(
  { definition, cwd }: ChosenDatabase,
  context: StartContext,
): Promise<ReachableCluster> {
  const { test, dir, keyPrefix, observer } = context;
  const warn = observer.warning;
  const couldReachOwnServers =
    definition.shell !== undefined &&
    lacksAddress(definition.shell) &&
    test.network !== "namespaces";
  if (couldReachOwnServers) {
    throw new UsageError("invalid database:", [
      "shell: expected {host}, {port} or {nodes} in each command; without a private network, it could reach your own servers",
    ]);
  }

  if (definition.attach !== undefined) {
    return AttachedCluster.open(test.nodes, definition, () =>
      openFiles({ dir, project: cwd, warn }, definition, false),
    ).then((cluster) => cluster.addActions(cwd));
  }
  return startExternalCluster({
    ...describePlacement(context),
    seed: test.seed,
    keyPrefix,
    warn,
    database: definition,
    cwd,
  });
}

/** After this many harmful edge cases, further harm is taken to have another cause. */
const HARMFUL_MAX = 5;

/** What earlier clusters of this run have shown. */
interface EarlierHarm {
  readonly harmful: readonly Remark[];
  /** The exits that no edge case explains so far, or null if no cluster was harmed. */
  readonly exits: readonly NodeExit[] | null;
}

/**
 * Starts the cluster and connects its clients. If a key or value of the smoke test harms it, a new
 * cluster tries the edge cases one by one to find out which. The run then gets a fresh cluster, and
 * goes on without that edge case.
 */
async function startUnharmed(
  chosen: ChosenDatabase,
  context: StartContext,
): Promise<StartedDatabase> {
  const { observer, failedEdgeCases = [] } = context;
  const canRestart = chosen.definition.attach === undefined && context.hosts === undefined;
  let earlier: EarlierHarm = { harmful: [], exits: null };
  for (;;) {
    // The harm to an earlier cluster must reach the verdict, so a later start is never cancelled.
    const cancelStart = earlier.exits === null ? context.cancelStart : undefined;
    const cluster = await openCluster(chosen, { ...context, cancelStart });
    const { harm, ...started } = await connectClients(cluster, chosen, context, earlier).catch(
      async (error: unknown) => {
        await cluster.stop();
        throw error;
      },
    );
    const exits = [...(earlier.exits ?? []), ...(started.exits ?? [])];

    // Harm that no edge case explains, or that recurs with one after the other, has another cause.
    // The run then judges what is left of the cluster.
    const hasOtherCause =
      (harm?.edgeCase === null && earlier.exits !== null) || earlier.harmful.length >= HARMFUL_MAX;
    const isFinal =
      harm === null ||
      !canRestart ||
      hasOtherCause ||
      isDiskFull(context.dir, [harm.why]) ||
      READ_ONLY.test(harm.why);
    if (isFinal) {
      if (earlier.exits !== null) observer.measured({ failedEdgeCases });
      return { ...started, exits };
    }

    // The search for the edge case may take minutes. Other runs go on meanwhile, with plain data.
    observer.measured({ failedEdgeCases: EDGE_CASE_NAMES });
    observer.waiting();

    await cluster.stop();
    rmSync(join(context.dir, "data"), { recursive: true, force: true });
    const newlyHarmful =
      harm.edgeCase === null
        ? []
        : [{ what: harm.edgeCase, why: harm.why, exchanges: harm.exchanges }];
    earlier = {
      harmful: [...earlier.harmful, ...newlyHarmful],
      exits: harm.edgeCase === null ? exits : [],
    };
  }
}

/**
 * Runs the smoke test on a cluster that is ready, and makes its clients. Their timeouts use the
 * cluster's clock.
 * @throws DefinitionError if the smoke test shows that the definition is wrong
 */
export async function connectClients(
  cluster: ReachableCluster,
  chosen: ChosenDatabase,
  context: StartContext,
  { harmful, exits: earlierExits }: EarlierHarm = { harmful: [], exits: null },
): Promise<StartedDatabase & Pick<TriedEdgeCases, "harm">> {
  const { definition, cwd } = chosen;
  const { time } = cluster;
  const { test, keyPrefix, failedEdgeCases = [], intactEdgeCases } = context;
  const { isPlain = false } = context.needs;

  // Workloads of users choose their own data.
  const hasEdgeCases = test.workload.isBuiltIn && isRegister(test.workload);
  const wanted = (hasEdgeCases ? listWantedEdgeCases(definition) : []).filter(
    (name) => !failedEdgeCases.includes(name) && !harmful.some(({ what }) => what === name),
  );
  const readyMs = time.nowMs();
  const survey = await checkDefinition(cluster, chosen, context, {
    edgeCases: intactEdgeCases === undefined && !isPlain ? wanted : [],
    isOneByOne: earlierExits !== null,
    isFresh: test.expectedChecks.includes("linearizable"),
  });
  const servedMs = survey?.workedAtMs ?? readyMs;
  const firstStartMs = servedMs - (cluster.startedAtMs ?? servedMs);
  const exits = survey?.exits ?? [];
  const tried = survey?.results.edgeCases ?? null;
  let unusual: DataCoverage = {};
  if (hasEdgeCases && isPlain) {
    // With files and a network of their own, new nodes cannot reach the data of another run.
    const isNew = definition.attach === undefined && test.network === "namespaces";
    const hasBareKeys = isNew && cluster.boundary !== undefined;
    const described = describeData(definition, context, { untested: [] }, []);
    const avoidsZero = wanted.some((name) => name !== "zero");
    unusual = { ...described, edgeCases: [], hasBareKeys, avoidsZero };
  } else if (hasEdgeCases) {
    unusual = intactEdgeCases
      ? { edgeCases: intactEdgeCases }
      : describeData(definition, context, tried, harmful);
  }
  const harm = tried?.harm ?? null;
  if (harm !== null) {
    // A crash may have any cause, until it has followed one edge case alone.
    const isUnexplained = harm.edgeCase === null && survey?.crash !== undefined;
    const cause = isUnexplained ? "" : "unusual keys and values (`edgeCases: []` sends none): ";
    context.observer.warning(cause + harm.why);
  }

  // Zero is an edge case too. With any other one listed, and for no key, it is replaced.
  const encoding = isPlain
    ? new Encoding(
        keyPrefix,
        wanted.filter((name) => name !== "zero"),
        { isPlain: () => true, hasBareKeys: unusual.hasBareKeys },
      )
    : new Encoding(keyPrefix, unusual.edgeCases, {
        isPlain: (key) => key.startsWith(PROBE_PREFIX),
      });
  const forms = survey?.forms ?? new ReplyForms();
  // An edge case may have a form of its own: the empty text, for one, is its own base64.
  for (const [kind, form] of context.replyForms ?? []) forms.add(kind, form);
  forms.isLearning = false;
  const direct = {
    ...describeClients(context, cluster, { definition, cwd, encoding, forms }),
    unreadable: survey?.unreadable,
    // Other workloads read with other methods than the smoke test.
    knownReaders: hasEdgeCases ? survey?.describeReaders(test.timeoutMs) : undefined,
    endedServices: hasEdgeCases ? survey?.listEndedServices(test.timeoutMs) : undefined,
  };
  const unredirected = describeClients(
    context,
    cluster,
    { definition, cwd, encoding, forms },
    false,
  );
  const { leader, failover } = definition;
  if (
    definition.clientNodes === "leader" &&
    survey !== null &&
    typeof leader !== "object" &&
    typeof leader !== "string"
  ) {
    const statedMs =
      failover === undefined || failover === "never" ? FAILOVER_MS : toMilliseconds(failover);
    await learnFollowerReplies({
      cluster,
      nodes: direct.homes,
      probe: (f, node) => sendProbe(unredirected, definition, f, node),
      forms,
      failoverMs:
        context.needs.kinds.includes("partition") && failover !== "never" ? statedMs : null,
      signal: context.signal ?? new AbortController().signal,
    });
  }
  const routed = routeClients(direct, {
    definition,
    test,
    writers: survey?.writers ?? [],
    time,
    forms,
    openAt: unredirected.open,
    claimsLead:
      typeof leader === "object"
        ? (node) => askIfLeader(leader, cluster.endpointOf(node), definition.tls)
        : undefined,
    findLeader: async () =>
      typeof definition.leader === "string"
        ? definition.leader
        : ((await cluster.system.leader?.()) ?? null),
    warn: context.observer.warning,
  });

  const addressed = test.nodes.length === 1 ? routed : forgetUnaddressedNodes(routed, definition);
  const {
    clients: confirmed,
    untested = [],
    refusalAdvice,
  } = await confirmRefusals(addressed, chosen, context);
  forms.isLearningWrites = false;
  const unread = confirmed.serving === "unaddressed" ? [UNREAD_NODES] : [];
  const data = {
    ...unusual,
    untested: [...unread, ...(unusual.untested ?? []), ...untested],
    refusalAdvice,
    replyAdvice: adviseOnReplies(definition),
    hasUserClient: hasUserClient(definition, test) || undefined,
  };

  const literal = { definition, cwd, encoding: new Encoding(), forms: new ReplyForms() };
  const clients = { ...confirmed, openLiteral: describeClients(context, cluster, literal).open };
  const started = { cluster, firstStartMs, exits, data, clients, harm, replyForms: forms.list() };
  if (test.workload.check?.name !== "watch") return started;

  // A subscriber takes no program from the pools, because only its exit ends its stream.
  const open = (node: string) =>
    createDatabaseClient(definition, node, {
      endpoints: listEndpoints(cluster),
      cwd,
      boundary: cluster.boundary,
    });
  return {
    ...started,
    clients: addSubscribers(clients, { open, keyPrefix, timeoutMs: test.timeoutMs, time }),
  };
}

const hasUserClient = ({ client }: DatabaseDefinition, test: StartContext["test"]): boolean =>
  typeof client === "function" && !test.database.isBuiltIn;

function adviseOnReplies(definition: DatabaseDefinition): string | undefined {
  const protocol = findTemplates(definition)?.name;
  if (protocol === undefined) return undefined;
  return `If the store means that as a value, the following changes would hide a real bug. If this reply reports an error, list it in ${protocol}.read.notDone, and if it means a missing key, in ${protocol}.read.absent, as { reply: "its text" }`;
}

const UNREAD_NODES: Remark = { what: "reads at each node", why: "the client chooses its node" };

/**
 * Whether the smoke test tries all edge cases by default. A `client` in code may be written for
 * numbers alone, so it gets only the edge cases that its definition asks for.
 */
const triesEdgeCases = ({ client, smokeTest = true }: DatabaseDefinition): boolean =>
  typeof client !== "function" && smokeTest;

function listWantedEdgeCases(definition: DatabaseDefinition): readonly EdgeCaseName[] {
  const { edgeCases = triesEdgeCases(definition) ? EDGE_CASE_NAMES : [] } = definition;
  return EDGE_CASE_NAMES.filter((name) =>
    "except" in edgeCases ? !edgeCases.except.includes(name) : edgeCases.includes(name),
  );
}

/**
 * Describes what a register workload sends and leaves out. `tried` is what the smoke test found.
 */
function describeData(
  definition: DatabaseDefinition,
  { test, failedEdgeCases = [] }: StartContext,
  tried: (Pick<TriedEdgeCases, "untested"> & Partial<TriedEdgeCases>) | null,
  harmful: readonly Remark[],
): DataCoverage {
  const wanted = listWantedEdgeCases(definition);
  const { untested: refused, changed } = tried ?? {
    changed: undefined,
    untested: triesEdgeCases(definition)
      ? wanted.map((what) => ({ what, why: "the first requests, which try them, ended early" }))
      : [],
  };

  const { deleteRate, cas } = test.workload.options;
  const operations = listOperations(definition);
  const explain = (f: string, otherwise = "the workload leaves them out"): string =>
    operations.includes(f) ? otherwise : "the definition has no request for them";
  const isWeak = deleteRate === undefined;
  const excluded =
    wanted.length === 0
      ? ["unusual keys and values"]
      : EDGE_CASE_NAMES.filter((name) => !wanted.includes(name));

  const operationsLeftOut: Remark[] = [];
  if (!deleteRate) {
    const why = explain("delete", isWeak ? UNDECIDED_WITH_DELETES : undefined);
    operationsLeftOut.push({ what: "deletes", why });
  }
  if (cas === false) {
    operationsLeftOut.push({ what: "compare-and-set operations", why: explain("cas") });
  }
  const untested: readonly Remark[] = [
    ...operationsLeftOut,
    ...excluded.map((what) => ({
      what,
      why: "the field edgeCases of the definition leaves them out",
    })),
    ...refused,
    ...failedEdgeCases.map((what) => ({
      what,
      why: "another cluster has failed with an edge case; see its report",
    })),
  ];

  // An edge case that came back changed is not sent: it would repeat that defect, and hide others.
  const failed = [...refused, ...(changed ?? []), ...harmful].map(({ what }) => what);
  return {
    edgeCases: wanted.filter((name) => !failed.includes(name) && !failedEdgeCases.includes(name)),
    untested,
    changed,
    ...(harmful.length > 0 && { harmful }),
  };
}

const UNDECIDED_WITH_DELETES =
  "with them, kvtest could not decide a model that is weaker than linearizable";

/** The numbers of nodes and the settings that a definition offers to campaigns. */
function listOffered({ campaign: { nodes, set = {} } = {}, attach }: DatabaseDefinition): Choices {
  if (attach !== undefined) return {};
  const settings = Object.entries(set).map(
    ([name, values]) => [`set ${name}`, values.map(String)] as const,
  );
  return { ...(nodes && { nodes: nodes.map(String) }), ...Object.fromEntries(settings) };
}

/**
 * Lists the guarantees of a database. If a user's database promises nothing, a run expects
 * everything of it. But that is no promise, so only what its definition states counts here.
 */
function listPromises({
  definition: { name, promises = {} },
  isBuiltIn,
}: ChosenDatabase): Guarantees {
  const { registers = isBuiltIn ? "linearizable" : null } = promises;
  const { underFaults = isBuiltIn || registers === "linearizable" } = promises;
  const reason = `${name} promises it`;
  if (!underFaults) return {};
  return registers === "linearizable" ? guaranteeAll(reason) : { durable: reason };
}

/** Says how to open a client of each node. Requests are not routed to a leader here. */
function describeClients(
  { test, needs, observer, onExchange }: StartContext,
  cluster: ReachableCluster,
  {
    definition,
    cwd,
    encoding,
    forms,
  }: Pick<ChosenDatabase, "definition" | "cwd"> & {
    readonly encoding: Encoding;
    readonly forms: ReplyForms;
  },
  followsRedirects = true,
): ClusterClients {
  const { clientNodes = test.nodes, copies = "all" } = definition;
  const reported = new Set<string>();
  const isOwn = hasOwnClient(definition);
  const hasSession = needsSessions(test);
  const { check, options } = test.workload;
  const locks =
    check?.name === "lock" && options["renewal"] === "automatic"
      ? new HeldLocks(cluster.time)
      : undefined;
  const programs =
    typeof definition.client === "object"
      ? needs.clients.map((name) => new ClientProcesses(name))
      : [];

  const clients: ClusterClients = {
    homes: clientNodes === "leader" ? test.nodes : clientNodes,
    serving: clientNodes === "leader" ? "leader" : "each",
    targets: programs.map(({ target }) => target),
    open: (home, mapping, name) =>
      new AdapterClient({
        home,
        open: () =>
          createDatabaseClient(definition, home, {
            endpoints: listEndpoints(cluster, name),
            cwd,
            boundary: cluster.boundary,
            findEndpoint: (url) =>
              followsRedirects ? findEndpoint(cluster, definition, url, name) : null,
            processes: programs.find(({ target }) => target.name === name),
            pools: cluster.pools,
            hasSession,
            forms,
          }),
        timeoutMs: test.timeoutMs,
        time: cluster.time,
        mapping,
        operations: test.workload.operations,
        locks,
        jobLeaseMs: check?.name === "jobs" ? Number(options["lease"]) : undefined,
        encoding,
        isFresh: test.expectedChecks.includes("linearizable"),
        isOwn,
        isOfUser: hasUserClient(definition, test),
        isShared: typeof definition.client === "object" && !hasSession,
        checksWaiting: !isOwn && !test.database.isBuiltIn && definition.smokeTest !== false,
        onExchange,
        onUncaught: (message) => {
          const error = `${home} ${message}`;
          if (!reported.has(error)) observer.clientError(home, message);
          reported.add(error);
        },
      }),
    replicas: copies === "all" || copies === test.nodes.length ? null : copies,
  };

  const dump = (node: string) => {
    const client = clients.open(node, null);
    return client
      .invoke({ f: DUMP, key: null, value: null, process: -1, time: 0 })
      .finally(() => client.close());
  };
  // A dump that leaves out the lists would look as if every append were lost.
  const usesLists = findWritingStep(definition) === "append" && check?.name === "list-append";
  return listOperations(definition).includes(DUMP) && !usesLists ? { ...clients, dump } : clients;
}

function readTolerance(definition: DatabaseDefinition): ConfiguredDatabase["tolerance"] {
  const { failover, repair, survives, withoutFaults, writesUntilSnapshot } = definition;
  const failoverMs = failover === "never" ? null : failover && toMilliseconds(failover);
  return {
    failoverMs,
    serviceWithinMs:
      definition.promises?.serviceWithin && toMilliseconds(definition.promises.serviceWithin),
    readyWithinMs: definition.readyWithin && toMilliseconds(definition.readyWithin),
    repair: typeof repair === "object" ? "checked" : repair && toMilliseconds(repair),
    survives,
    withoutFaults,
    writesUntilSnapshot,
  };
}
