/**
 * A test as plain data, with every default filled in. `config.json` contains it, and suffices to
 * repeat the run.
 */

import type { JsonObject } from "../../checker/base/json.js";
import { levelNamed } from "../../checker/isolation/levels.js";
import type { ClaimName } from "../../checker/judge.js";
import type { Remark } from "../../checker/run/run-record.js";
import type { Validity } from "../../checker/verdict.js";
import type { CheckableWorkload } from "../../checker/workload/workload.js";
import type { FaultParams } from "../../nemesis/schedule/fault-params.js";
import type { PartitionShape } from "../../nemesis/schedule/grudge.js";
import { nameClient } from "../../nemesis/system.js";
import type { OperationKinds } from "../workload/workload.js";
import type { DatacenterConfig } from "./datacenters.js";
import type { NetworkKind } from "./network.js";
import type { Trial } from "./trial.js";

export type ParseResult<T> =
  | { readonly ok: true; readonly value: T }
  | { readonly ok: false; readonly problems: readonly string[] };

export const NODES_MAX = 50;
/** The largest number of nodes that are given by name, as for Maelstrom. */
export const NAMED_NODES_MAX = 200;

export const nameNodes = (count: number): readonly string[] =>
  Array.from({ length: count }, (_, i) => `n${i + 1}`);

export interface TestSpec {
  readonly seed: number;
  readonly nodes: readonly string[];
  /** If absent, all nodes are in one data centre. */
  readonly datacenters?: DatacenterConfig;
  /**
   * If absent, the network is namespaces where they are possible, and otherwise links. The run
   * records its choice.
   */
  readonly network?: NetworkKind;
  /**
   * Whether the cluster is simulated on one thread, in virtual time. Otherwise the cluster consists
   * of processes.
   */
  readonly simulated?: true;
  readonly database: DatabaseInfo;
  readonly workload: WorkloadInfo;
  readonly concurrency: number;
  readonly timeLimitMs: number;
  /**
   * The clients stop early when this many operations have succeeded. By default they stop at the
   * time limit.
   */
  readonly operations?: number;
  /**
   * Operations per second of all clients together; null: each client sends its next operation after
   * the previous reply. 0: none.
   */
  readonly rate: number | null;
  /** How long a client waits for a reply. */
  readonly timeoutMs: number;
  /**
   * How long the database may take to serve again after a trial. Absent: it follows from the
   * failover time and the faults.
   */
  readonly recoveryTimeoutMs?: number;
  readonly nemesis: NemesisConfig;
  readonly claims: readonly ClaimName[];
  /** `converges` is claimed too if a node that serves no clients turns out to answer reads. */
  readonly convergesIfReadable?: true;
  /**
   * The claims are the database's promises, and do not hold after these faults. The field is absent
   * if the promises hold after all faults of the test, or if the user chose the claims.
   */
  readonly unpromised?: readonly ("damage" | "wipe")[];
  /** The bounds on measurements, if any, such as "p99 < 50ms" or "converges within 5s". */
  readonly limits?: readonly string[];
  /** Names of the user's checkers. Absent: none. */
  readonly checkers?: readonly string[];
}

/**
 * What is recorded about the database of a run, so that reports and checks need not know any
 * database.
 */
export interface DatabaseInfo {
  /** As `--db` names it, or as its definition does. */
  readonly name: string;
  /**
   * A title for people, such as "kvtest's own reference store, raft mode". The default is `name`.
   */
  readonly title?: string;
  /** Whether kvtest contains the database, so that the run can be repeated without other files. */
  readonly isBuiltIn: boolean;
  /** The version of the database, or null if it is not known. */
  readonly version: string | null;
  /** The settings as `--set` takes them. Secrets are hidden. */
  readonly settings: { readonly [name: string]: string };
  /** The settings in words. */
  readonly description: readonly string[];
  /**
   * The container image with the database's programs, and the image's ID. Both are absent for
   * installed programs.
   */
  readonly image?: string;
  readonly imageId?: string;
  /** Set if the cluster was running already, so that kvtest did not start it. */
  readonly isAttached?: true;
  /**
   * What the report shows of the logs of the nodes: lines that report a failure, the last lines, or
   * nothing.
   */
  readonly logs: "failures" | "end" | "none";
  /** The format of the messages between nodes. The default is the format of the reference store. */
  readonly messages?: "maelstrom";
  /** The minimum share of successful operations, 0..1. By default any share is accepted. */
  readonly availability?: number;
  /** The text that precedes every key of the history in the database, if there is such a text. */
  readonly keyPrefix?: string;
  /** Settings that permit violations of linearizability. Absent: none are known. */
  readonly weakSettings?: readonly { readonly option: string; readonly reason: string }[];
  /** Whether a node answers reads from its own state. Absent: not known. */
  readonly readsLocally?: boolean;
  /**
   * Whether a write replaces every value that was acknowledged before it began, whatever model is
   * expected. Absent: not known.
   */
  readonly latestWriteWins?: boolean;
}

/** What is recorded about the workload of a run. */
export interface WorkloadInfo {
  readonly name: string;
  /** Whether its name and options suffice to create it again. Otherwise it is code of the user. */
  readonly isBuiltIn: boolean;
  readonly options: JsonObject;
  /** The options in words. */
  readonly description: readonly string[];
  /**
   * How kvtest's checkers judge its history, with the required models. Null: only the test's own
   * checkers can.
   */
  readonly check: (CheckableWorkload & { readonly consistency?: readonly string[] }) | null;
  /** Operations that are methods of the client, if the workload has any of its own. */
  readonly operations?: OperationKinds;
}

/** Whether the operations are read, write and cas of single keys. */
export const isRegister = ({ check }: { readonly check?: CheckableWorkload | null }): boolean =>
  check?.name === "register" || check?.name === "unique-register";

/** Whether the checks rely on each client having one connection for all its operations. */
export function needsSessions({ workload: { isBuiltIn, check }, claims }: TestSpec): boolean {
  const levels = (check?.consistency ?? []).map((name) => levelNamed(name));
  return (
    !isBuiltIn ||
    ["lock", "jobs", "watch", "log"].includes(check?.name ?? "") ||
    claims.includes("consistency") ||
    levels.some((named) => named.kind === "level" && named.level.order === "process")
  );
}

/** The content of `config.json`. */
export interface RunConfig extends TestSpec {
  readonly format: 2;
  /** Name of the run directory. */
  readonly id: string;
  /** The version of kvtest that wrote it. */
  readonly version: string;
  /** ISO 8601, UTC. */
  readonly startedAt: string;
  /** The command line that repeats this run, for people. No program parses it. */
  readonly command: string;
  /**
   * The command line that repeats only the trials of a violation. Absent: the run is simulated, or
   * the command line cannot start its database.
   */
  readonly like?: string;
  /** The test of a suite that this run belongs to, if any. */
  readonly suite?: SuiteTestReference;
}

/** The command line that a user should run next to see this verdict again. */
export const chooseCommand = ({ command, like }: RunConfig, status: Validity): string =>
  status === "invalid" ? (like ?? command) : command;

export interface SuiteTestReference {
  /** Path of the suite as the user named it. */
  readonly file: string;
  /** Name of the test. */
  readonly test: string;
}

/** Which faults a test has, and how its trials are chosen. */
export interface NemesisConfig {
  /** Kinds of faults, and names of the user's own. */
  readonly faults: readonly string[];
  /** Names of the faults whose code the test brings. Absent: none. */
  readonly own?: readonly string[];
  /** The shapes that `partition` draws from. */
  readonly partitions: readonly PartitionShape[];
  /**
   * Faults of each kind begin at this interval, in one trial. Without an interval, each trial has
   * its own faults.
   */
  readonly intervalMs?: number;
  /** Set if the trials are drawn during the run instead of being planned. */
  readonly random?: true;
  /** Set if blocked keys and missed situations are results, as in a sweep, and allow a pass. */
  readonly mayMissAims?: true;
  /**
   * The clients hold leases of this length, so faults hit single clients too, and trials outlast a
   * lease. The field is absent if the workload has no leases.
   */
  readonly leaseMs?: number;
  /** Restricts partitions between data centres to these two. */
  readonly between?: readonly string[];
  /** Severity of the faults, where it differs from the defaults. */
  readonly params?: FaultParams;
  /**
   * The trials that `--trials` names. By default, trials begin until the time limit.
   */
  readonly trials?: readonly string[];
  /**
   * The kinds of faults among whose trials `trials` selects. `faults` then has only the kinds of
   * the selected trials.
   */
  readonly selectedFrom?: readonly string[];
  /**
   * The kinds that kvtest chose by itself. If such a kind has no effect, it is listed as not
   * tested. The field is absent if the user asked for every kind.
   */
  readonly optional?: readonly string[];
  /**
   * The kinds that kvtest left out when it chose the faults, with the reasons. The field is absent
   * if the user chose the kinds.
   */
  readonly omitted?: readonly Remark[];
  /** The file that the schedule was read from. `faults` then lists the kinds that it contains. */
  readonly script?: string;
}

/** Whether the trials of a test are those of the standard plan, or were when it first ran. */
export const hasStandardTrials = ({
  trials,
  faults,
  script,
  random,
  intervalMs,
}: NemesisConfig): boolean =>
  trials !== undefined || (faults.length > 0 && (script ?? random ?? intervalMs) === undefined);

/**
 * The clients that planned and drawn faults hit. With leases, the first client mostly holds a
 * lease, and the second asks for it.
 */
export const AIMED_CLIENTS = [nameClient(0), nameClient(1)] as const;

/** Everything that decides what a run does, besides code. */
export interface ScheduledTest {
  readonly test: TestSpec;
  /** The trials of `--faults` or of an earlier run. Null: they follow from `test.nemesis`. */
  readonly written: readonly Trial[] | null;
}
