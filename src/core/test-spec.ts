/**
 * A test as plain data, with every default filled in. `config.json` contains it, and suffices to
 * repeat the run. Run directories are shared and edited, so every field is checked: names of nodes
 * become names of folders, and numbers have the limits of the flags that set them.
 */

import * as z from "zod";
import type { JsonObject } from "../../checker/base/json.js";
import { parseConsistencyName } from "../../checker/consistency/models.js";
import { levelNamed, levelProblems } from "../../checker/isolation/levels.js";
import { CHECK_NAMES } from "../../checker/judge.js";
import type { Validity } from "../../checker/verdict.js";
import { DELIVERIES } from "../../checker/workload/total-queue.js";
import { type CheckableWorkload, WORKLOAD_CHECKERS } from "../../checker/workload/workload.js";
import { FAULT_PARAMS } from "../../nemesis/fault.js";
import type { FaultParams, Values } from "../../nemesis/schedule/fault-params.js";
import { PARTITION_PATTERNS } from "../../nemesis/schedule/grudge.js";
import { CLIENTS, NODE_NAME, nameClient } from "../../nemesis/system.js";
import { commitSchema } from "./commit.js";
import { parseExpectation } from "./expectation.js";
import { FORMAT } from "./format.js";
import { NETWORKS } from "./network.js";
import { STORE_OPTIONS } from "./own-command.js";
import { DAY_MS } from "./trial.js";

export type ParseResult<T> =
  | { readonly ok: true; readonly value: T }
  | { readonly ok: false; readonly problems: readonly string[] };

export const NODES_MAX = 50;
/** The largest number of nodes that are given by name, as for Maelstrom. */
export const NAMED_NODES_MAX = 200;

export const nameNodes = (count: number): readonly string[] =>
  Array.from({ length: count }, (_, i) => `n${i + 1}`);

const nodeName = z
  .string()
  .regex(NODE_NAME, "not a node name")
  .refine((name) => name !== CLIENTS, "reserved name");
/** A single word that is also a safe file name. */
const fileName = z
  .string()
  .max(255)
  .regex(/^[\w+][\w.+-]*$/, "expected letters, digits and . + - _");
const text = z.string().max(10_000);
/**
 * A command of kvtest with quoted arguments, so that a copied line cannot start another program.
 */
const command = z
  .string()
  .max(100_000)
  .regex(
    /^(?:npx (?:--no-install )?)?kvtest(?: (?:[\w./:,=@+-]|'[^']*'|\\')+)*$/,
    "expected a command line of kvtest",
  );

const words = z.array(text).readonly();

// Users see these types. The published declarations keep the docstrings only if the fields are a
// plain object and the type is an interface.
const databaseFields = {
  /** As `--db` names it, or as its definition does. */
  name: text,
  /**
   * A title for people, such as "kvtest's own reference store, raft mode". The default is `name`.
   */
  title: text.exactOptional(),
  /** Whether kvtest contains the database, so that the run can be repeated without other files. */
  isBuiltIn: z.boolean(),
  /** The version of the database, or null if it is not known. */
  version: text.nullable(),
  /** The settings as `--set` takes them. Secrets are hidden. */
  settings: z.record(z.string().max(100), z.string().max(1000)),
  /** The settings in words. */
  description: words,
  /**
   * The container image with the database's programs, and the image's ID. Both are absent for
   * installed programs.
   */
  image: z.string().max(500).exactOptional(),
  imageId: z.string().max(100).exactOptional(),
  /** Set if the cluster was running already, so that kvtest did not start it. */
  isAttached: z.literal(true).exactOptional(),
  /**
   * What the report shows of the logs of the nodes: lines that report a failure, the last lines, or
   * nothing.
   */
  logs: z.enum(["failures", "end", "none"]),
  /** The format of the messages between nodes. The default is the format of the reference store. */
  messages: z.literal("maelstrom").exactOptional(),
  /** The minimum share of successful operations, 0..1. By default any share is accepted. */
  availability: z.number().min(0).max(1).exactOptional(),
  /** The text that precedes every key of the history in the database, if there is such a text. */
  keyPrefix: z.string().exactOptional(),
  /** Settings that permit violations of linearizability. Absent: none are known. */
  weakSettings: z
    .array(z.strictObject({ option: text, reason: text }))
    .readonly()
    .exactOptional(),
  /**
   * Whether a write replaces every value that was acknowledged before it began, whatever model is
   * expected. Absent: not known.
   */
  latestWriteWins: z.boolean().exactOptional(),
  /** Whether a node answers reads from its own state. Absent: not known. */
  readsLocally: z.boolean().exactOptional(),
};

/**
 * What is recorded about the database of a run, so that reports and checks need not know any
 * database.
 */
export interface DatabaseInfo extends Values<typeof databaseFields> {}
const database: z.ZodType<DatabaseInfo> = z.strictObject(databaseFields);

const isModel = (name: string): boolean => parseConsistencyName(name).kind !== "problem";
const levels = z.array(
  text.refine((name) => levelProblems([name]).length === 0, "unknown isolation level"),
);
/** The checkers take more options than a file may set, so the type is theirs. */
const check: z.ZodType<CheckableWorkload & { readonly consistency?: readonly string[] }> = z.union([
  z.strictObject({
    name: z.enum(["register", "unique-register"]),
    consistency: z.array(text.refine(isModel, "unknown consistency model")).exactOptional(),
  }),
  z.strictObject({ name: z.enum(["list-append", "rw-register"]), consistency: levels }),
  z.strictObject({
    name: z.literal("bank"),
    accounts: z.array(text).max(1000),
    total: z.number(),
    negative: z.boolean(),
  }),
  z.strictObject({ name: z.literal("total-queue"), delivery: z.enum(DELIVERIES).exactOptional() }),
  z.strictObject({
    name: z.enum(WORKLOAD_CHECKERS.filter((name) => name !== "isolation" && name !== "bank")),
  }),
]);

/** The workload validates its options when the test is repeated. */
const options: z.ZodType<JsonObject> = z.record(
  text,
  z.union([z.number(), z.boolean(), text, z.record(text, z.number())]),
);

const workloadFields = {
  name: nodeName,
  /** Whether its name and options suffice to create it again. Otherwise it is code of the user. */
  isBuiltIn: z.boolean(),
  options,
  /** The options in words. */
  description: words,
  /**
   * How kvtest's checkers judge its history, with the required models. Null: only the test's own
   * checkers can.
   */
  check: check.nullable(),
  /** Operations that are methods of the client, if the workload has any of its own. */
  operations: z.record(nodeName, z.enum(["read", "write"])).exactOptional(),
};

/** What is recorded about the workload of a run. */
export interface WorkloadInfo extends Values<typeof workloadFields> {}
const workload: z.ZodType<WorkloadInfo> = z.strictObject(workloadFields);

const range = z.tuple([z.number(), z.number()]).readonly();

const faultParams: z.ZodType<FaultParams> = z.strictObject(
  Object.fromEntries(
    [...FAULT_PARAMS].map(([name, { among }]) => [
      name,
      (among === undefined ? range : z.array(z.enum(among)).min(1).readonly()).exactOptional(),
    ]),
  ),
);

const nemesisFields = {
  /** Kinds of faults, and names of actions. */
  faults: z.array(nodeName).readonly(),
  /** The patterns that `partition` draws from. */
  partitions: z.array(z.enum(PARTITION_PATTERNS)).readonly(),
  /** Set if the trials are drawn during the run instead of being planned. */
  random: z.literal(true).exactOptional(),
  /** Set if the test is a search on a pool of clusters. `trials` then names its mixes. */
  search: z.literal(true).exactOptional(),
  /** Set if the trials have no unusual keys and values, as in a sweep. */
  plainData: z.literal(true).exactOptional(),
  /**
   * Set if the run only measures a load without faults, as in a sweep. Its reads go to keys that were
   * written, and it does not compare the replicas, so it says nothing about agreement and lost writes.
   */
  onlyMeasures: z.literal(true).exactOptional(),
  /** Set if the load must stay far below what the database sustains, so that no latency is that of a queue. */
  lightLoad: z.literal(true).exactOptional(),
  /**
   * The kinds that kvtest left out when it chose the faults, with the reasons. The field is absent
   * if the user chose the kinds.
   */
  omitted: z
    .array(z.strictObject({ what: text, why: text, isOptIn: z.boolean().exactOptional() }))
    .readonly()
    .exactOptional(),
  /**
   * The trials that `--trials` names. By default, trials begin until the time limit.
   */
  trials: words.exactOptional(),
  /**
   * The kinds of faults among whose trials `trials` selects. `faults` then has only the kinds of
   * the selected trials.
   */
  selectedFrom: z.array(nodeName).readonly().exactOptional(),
  /**
   * The kinds that kvtest chose by itself. If such a kind has no effect, it is listed as not
   * tested. The field is absent if the user asked for every kind.
   */
  optional: z.array(nodeName).readonly().exactOptional(),
  /**
   * The clients hold leases of this length, so faults hit single clients too, and trials outlast a
   * lease. The field is absent if the workload has no leases.
   */
  leaseMs: z.number().positive().max(DAY_MS).exactOptional(),
  /** Severity of the faults, where it differs from the defaults. */
  params: faultParams.exactOptional(),
  /** The file that the schedule was read from. `faults` then lists the kinds that it contains. */
  script: text.exactOptional(),
};

/** Which faults a test has, and how its trials are chosen. */
export interface NemesisConfig extends Values<typeof nemesisFields> {}
const nemesis: z.ZodType<NemesisConfig> = z.strictObject(nemesisFields);

const testFields = {
  seed: z
    .int()
    .min(0)
    .max(2 ** 32 - 1),
  nodes: z
    .array(nodeName)
    .min(1)
    .max(NAMED_NODES_MAX)
    .refine((names) => new Set(names).size === names.length, "duplicate name")
    .readonly(),
  database,
  /**
   * Whether the cluster is simulated on one thread, in virtual time. Otherwise the cluster consists
   * of processes.
   */
  simulated: z.literal(true).exactOptional(),
  /**
   * If absent, the network is namespaces where they are possible, and otherwise proxies. The run
   * records its choice.
   */
  network: z.enum(NETWORKS).exactOptional(),
  workload,
  concurrency: z.int().min(1).max(10_000),
  timeLimitMs: z.number().positive().max(DAY_MS),
  /**
   * The clients stop early when this many operations have succeeded. By default they stop at the
   * time limit.
   */
  operations: z.int().positive().exactOptional(),
  /**
   * Operations per second of all clients together; null: each client sends its next operation after
   * the previous reply. 0: none.
   */
  rate: z.number().nonnegative().max(1e6).nullable(),
  /** How long a client waits for a reply. */
  timeoutMs: z.number().positive().max(600_000),
  /**
   * How long the database may take to serve again after a trial. Absent: it follows from the
   * failover time and the faults.
   */
  recoveryTimeoutMs: z.number().positive().max(DAY_MS).exactOptional(),
  nemesis,
  expectedChecks: z.array(z.enum(CHECK_NAMES)).readonly(),
  /** `converges` is expected too if a node that serves no clients turns out to answer reads. */
  convergesIfReadable: z.literal(true).exactOptional(),
  /**
   * The expectations are the database's promises, and do not hold after these faults. The field is
   * absent if the promises hold after all faults of the test, or if the user chose the
   * expectations.
   */
  unpromised: z
    .array(z.enum(["damage", "wipe"]))
    .readonly()
    .exactOptional(),
  /** The bounds on measurements, if any, such as "p99 < 50ms" or "converges within 5s". */
  limits: z
    .array(text.refine((limit) => parseExpectation(limit).kind === "limit", "not a limit"))
    .readonly()
    .exactOptional(),
  /** Names of the user's checkers. Absent: none. */
  checkers: z.array(text).readonly().exactOptional(),
};

/** A test as plain data, with every default filled in. Times are in ms. */
export interface TestSpec extends Values<typeof testFields> {}

const suiteTest = z.strictObject({
  /** Path of the suite as the user named it. */
  file: text,
  /** Name of the test. */
  test: text,
});

export type SuiteTestReference = Readonly<z.output<typeof suiteTest>>;

/** A `KnownDefect` without its note, as files store it. */
export const storedKnownDefect = z.object({
  defect: text,
  kinds: z.array(text).readonly().optional(),
  places: z.array(text).readonly().optional(),
  maxLost: z.union([z.int().nonnegative(), z.literal("all")]).optional(),
  trigger: text.optional(),
});

export const rerunCommand = z.strictObject({
  /** The line up to its `--like`, such as `kvtest run --db store.yaml`. */
  start: command,
  /** The argument of `--like`: the directory of a run, and perhaps the name of one of its defects. */
  like: text,
  /** The values of the options in `start`, which say where the store is. Other commands need them too. */
  store: z.partialRecord(z.enum(STORE_OPTIONS), text),
});

/** The parts of a command line that reruns a defect. */
export interface RerunCommand extends Readonly<z.output<typeof rerunCommand>> {}

const runFields = {
  /** The format of the run directory. */
  format: z.literal(FORMAT),
  /** Name of the run directory. */
  id: fileName,
  /** The version of kvtest that wrote it. */
  version: text,
  /** ISO 8601, UTC. */
  startedAt: text,
  /** The commit of the working directory. Absent if that was no checkout. */
  commit: commitSchema.exactOptional(),
  ...testFields,
  /** The command line that repeats this run, for people. No program parses it. */
  command,
  /**
   * The command line that repeats only the trials of a violation. Absent: the run is simulated, or
   * the command line cannot start its database.
   */
  like: command.exactOptional(),
  /** The parts of that line. */
  rerun: rerunCommand.exactOptional(),
  /** The test of a suite that this run belongs to, if any. */
  suite: suiteTest.exactOptional(),
  /** The defects that its suite accepted. Absent if there were none. */
  known: z.array(storedKnownDefect).readonly().exactOptional(),
};

/** The content of `config.json`. */
export interface RunConfig extends Values<typeof runFields> {}
export const runConfigSchema: z.ZodType<RunConfig> = z.strictObject(runFields);

/** Whether the operations are read, write and cas of single keys. */
export const isRegister = ({ check }: { readonly check?: CheckableWorkload | null }): boolean =>
  check?.name === "register" || check?.name === "unique-register";

/** Whether the checks rely on each client having one connection for all its operations. */
export function needsSessions({
  workload: { isBuiltIn, check },
  expectedChecks,
}: TestSpec): boolean {
  const levels = (check?.consistency ?? []).map((name) => levelNamed(name));
  return (
    !isBuiltIn ||
    ["lock", "jobs", "watch", "log"].includes(check?.name ?? "") ||
    expectedChecks.includes("consistency") ||
    levels.some((named) => named.kind === "level" && named.level.order === "process")
  );
}

/** The command line that a user should run next to see this verdict again. */
export const chooseCommand = (
  { command, like }: Pick<RunConfig, "command" | "like">,
  status: Validity,
): string => (status === "invalid" ? (like ?? command) : command);

/** Whether the trials of a test are those of the standard plan, or were when it first ran. */
export const hasStandardTrials = ({ trials, faults, script, random }: NemesisConfig): boolean =>
  trials !== undefined || (faults.length > 0 && (script ?? random) === undefined);

/**
 * The clients that planned and drawn faults hit. With leases, the first client mostly holds a
 * lease, and the second asks for it.
 */
export const AIMED_CLIENTS = [nameClient(0), nameClient(1)] as const;
