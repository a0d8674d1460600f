/** Selects and runs the checker for a workload. */

import { sum, uniqBy } from "es-toolkit";
import { addTo } from "../base/lists.js";
import { formatCount } from "../base/text.js";
import { checkIsolation, type IsolationOptions } from "../check-isolation.js";
import type { DetailsByChecker } from "../checks.js";
import { NO_REAL_TIME, ORDER_FREE_CHECKERS } from "../history/no-invocations.js";
import { endOf, type History, type Operation } from "../history/operation.js";
import { columnsOf, factsOf, withOperations } from "../history/operation-columns.js";
import type { Untested } from "../untested.js";
import { type CheckResult, worstValidity } from "../verdict.js";
import { checkBank } from "./bank.js";
import { checkCausalReverse } from "./causal-reverse.js";
import { checkCounter, checkPnCounter } from "./counter.js";
import { checkEcho } from "./echo.js";
import { checkEventualCounter } from "./eventual-counter.js";
import { checkEventualSet } from "./eventual-set.js";
import { checkGrowingRows, hasGrowingRows } from "./growing-rows.js";
import { checkJobs } from "./jobs.js";
import { checkKafka, type KafkaDetails } from "./kafka.js";
import { checkLock } from "./lock.js";
import { checkLongFork } from "./long-fork.js";
import { checkMonotonic, type MonotonicOptions } from "./monotonic.js";
import { checkFifoQueue } from "./queue.js";
import { checkSet } from "./set.js";
import { checkSetFull, type SetFullDetails } from "./set-full.js";
import { checkTotalQueue, type TotalQueueDetails } from "./total-queue.js";
import { checkUniqueIds } from "./unique-ids.js";
import { checkWatch } from "./watch.js";

/**
 * Runs the checker of one object for each key, as Jepsen's independent tests do. The verdict is
 * that of the worst key.
 */
const forEachKey =
  <Options, Details>(check: (history: History, options: Options) => CheckResult<Details>) =>
  (history: History, options: Options): CheckResult<Details | null> => {
    if (columnsOf(history).keys.length < 2) return check(history, options);

    const parts = new Map<string | null, Operation[]>();
    for (const op of history.operations) addTo(parts, op.key, op);
    const verdicts = [...parts].map(([key, part]) => ({
      key,
      ...check(withOperations(history, part), options),
    }));

    const status = worstValidity(verdicts);
    const worst = verdicts.filter((one) => one.status === status);
    const { key, lostWrites: _, ...firstWorst } = worst[0]!;
    const more = worst.length === 1 ? "" : ` (and ${formatCount(worst.length - 1, "more key")})`;

    // A write belongs to one key, so the losses add up. A sum of zero counts only if the losses of
    // every key were measured.
    const counts = verdicts.flatMap(({ lostWrites }) => lostWrites?.count ?? []);
    const count = sum(counts);
    const invoked = verdicts.flatMap(({ lostWrites }) => lostWrites?.invoked ?? []);
    const isMeasured = count > 0 || counts.length === verdicts.length;

    const untested = uniqBy(
      worst.flatMap((one) => one.untested ?? []),
      ({ what }) => what.join(),
    );

    return {
      ...firstWorst,
      ...(untested.length > 0 && { untested }),
      because: `key ${key}: ${firstWorst.because}${more}`,
      // The details of one key would be mistaken for those of all keys.
      details: null,
      ...(isMeasured && { lostWrites: { count, possibly: 0, invoked } }),
    };
  };

/**
 * Adds the number of lost writes to the verdict, unless it is unknown. That none is lost is said
 * only if `hasReadAll`: the loss of any acknowledged write would have shown.
 */
const countingLosses =
  <Options, Details extends Pick<SetFullDetails, "lostCount" | "lostAt"> | null>(
    check: (history: History, options: Options) => CheckResult<Details>,
    hasReadAll: (details: NonNullable<Details>, history: History) => boolean,
  ) =>
  (history: History, options: Options): CheckResult<Details> => {
    const verdict = check(history, options);
    if (verdict.status === "unknown" || verdict.details === null) return verdict;
    const { lostCount: count, lostAt: invoked } = verdict.details;
    if (count === 0 && !hasReadAll(verdict.details, history)) return verdict;
    return { ...verdict, lostWrites: { count, possibly: 0, invoked } };
  };

/** Whether each acknowledged element of a set was read, or would have been by a later read. */
function hasReadSet({ neverReadCount }: SetFullDetails, { operations }: History): boolean {
  const lastRead = operations.findLast(({ f, type }) => f === "read" && type === "ok");
  const isAfterLastRead = (op: Operation): boolean =>
    op.f !== "read" && op.type === "ok" && endOf(op) > (lastRead?.invoked ?? -1);
  return neverReadCount === 0 || !operations.some(isAfterLastRead);
}

const hasEmptiedQueue = ({ remaining }: TotalQueueDetails): boolean => remaining === 0;

/**
 * The checkers that decide one workload each, by its name. The second parameter has the options.
 */
const CHECKERS = {
  bank: forEachKey(checkBank),
  "long-fork": checkLongFork,
  monotonic: (history: History, options: MonotonicOptions): CheckResult<object | null> =>
    (hasGrowingRows(history) ? forEachKey(checkGrowingRows) : checkMonotonic)(history, options),
  "causal-reverse": checkCausalReverse,
  "unique-ids": checkUniqueIds,
  counter: forEachKey(checkCounter),
  "pn-counter": forEachKey(checkPnCounter),
  set: forEachKey(countingLosses(checkSet, hasReadSet)),
  "set-full": forEachKey(countingLosses(checkSetFull, hasReadSet)),
  queue: checkFifoQueue,
  "total-queue": forEachKey(countingLosses(checkTotalQueue, hasEmptiedQueue)),
  watch: checkWatch,
  lock: checkLock,
  jobs: countingLosses(checkJobs, hasEmptiedQueue),
  log: (history: History): CheckResult<KafkaDetails> => ({
    ...checkKafka(history),
    checker: "log",
  }),
  echo: checkEcho,
  kafka: checkKafka,
  "eventual-set": forEachKey(countingLosses(checkEventualSet, hasReadSet)),
  "eventual-counter": forEachKey(checkEventualCounter),
};
type Checkers = typeof CHECKERS;

/** The same table. Its type makes sure that each checker has the details that its name promises. */
const CHECKED_DETAILS: {
  readonly [Name in keyof Checkers]: (
    history: History,
    options: never,
  ) => CheckResult<DetailsByChecker[Name]>;
} = CHECKERS;

/**
 * A client of a log also chooses where it continues to poll, or forgets that in a crash. Jepsen's
 * `debug-topic-partitions` only logs the state of the servers.
 */
const OF_LOGS = [
  "send",
  "poll",
  "txn",
  "replay",
  "assign",
  "subscribe",
  "crash",
  "debug-topic-partitions",
];
const OF_SETS = ["add", "broadcast", "read"];
const OF_QUEUES = ["enqueue", "dequeue", "drain"];

/**
 * The operations that each checker takes into account. It would pass over any other. A workload
 * with several lists can be recorded in several ways, and a history must keep to one of them.
 */
export const KNOWN_OPERATIONS: {
  readonly [name in WorkloadChecker]: readonly (readonly string[])[];
} = {
  isolation: [["txn"]],
  bank: [["transfer", "read"]],
  "long-fork": [["txn"], ["write", "read"]],
  monotonic: [
    ["txn", "inc", "read"],
    ["add", "read"],
  ],
  "causal-reverse": [["txn"], ["write", "read"]],
  "unique-ids": [["generate"]],
  counter: [["add", "read"]],
  "pn-counter": [["add", "read"]],
  set: [OF_SETS],
  "set-full": [OF_SETS],
  queue: [OF_QUEUES],
  "total-queue": [OF_QUEUES],
  watch: [["write", "watch"]],
  lock: [["acquire", "renew", "check-lock", "release", "read"]],
  jobs: [["enqueue", "take", "renew", "complete"]],
  log: [OF_LOGS],
  echo: [["echo"]],
  kafka: [OF_LOGS],
  "eventual-set": [OF_SETS],
  "eventual-counter": [["add", "read"]],
};

export type WorkloadChecker = "isolation" | keyof Checkers;
export const WORKLOAD_CHECKERS: readonly WorkloadChecker[] = [
  "isolation",
  ...(Object.keys(CHECKERS) as (keyof Checkers)[]), // the keys of this table
];

/**
 * These checkers take the end of a history for the final state of the database. What they find in
 * an unfinished run may not hold at its end.
 */
export const CHECKERS_OF_FINAL_STATE: readonly WorkloadChecker[] = [
  "set",
  "set-full",
  "eventual-set",
  "eventual-counter",
  "queue",
  "total-queue",
  "jobs",
  "log",
  "kafka",
];

/** What these checkers never look at. The others, and these too, add what depends on the history. */
const UNCHECKED: { readonly [name in WorkloadChecker]?: Untested } = {
  "total-queue": { what: ["the order of the elements"], why: "--workload queue checks it" },
  lock: {
    what: ["overlaps in the last tenth of a lease"],
    why: "clocks and timers may be off by that much",
  },
  watch: { what: ["changes that delete a key"], why: "the workload only writes" },
  log: { what: ["consumer groups"], why: "each reader of the workload keeps its own position" },
};

type OptionsOf<Check> = Check extends (history: History, options: infer Options) => unknown
  ? Options
  : never;

/** A workload with the settings that its checker needs. */
export type CheckableWorkload =
  | { readonly name: "register" | "unique-register" }
  | ({
      readonly name: IsolationOptions["workload"];
      readonly consistency: readonly string[];
    } & Pick<IsolationOptions, "stepsMax" | "isBrief">)
  | {
      [name in keyof Checkers]: { readonly name: name } & OptionsOf<Checkers[name]>;
    }[keyof Checkers];

/** The checker of a workload; null for registers, which several checkers apply to. */
export const checkerForWorkload = (name: CheckableWorkload["name"]): WorkloadChecker | null => {
  if (name === "register" || name === "unique-register") return null;
  return name === "list-append" || name === "rw-register" ? "isolation" : name;
};

/**
 * Runs the checker of a workload.
 *
 * @param history paired operations
 * @param workload its name and the options of its checker, such as `{ name: "set" }`
 * @throws RangeError for registers: use `checkLinearizable`
 */
export const checkWorkload = (history: History, workload: CheckableWorkload): CheckResult => {
  const { name } = workload;
  if (name === "register" || name === "unique-register") {
    throw new RangeError(`${name} has no checker of its own`);
  }
  if (name === "list-append" || name === "rw-register") {
    return checkIsolation(history, { ...workload, workload: name });
  }

  // The checker of this name takes the options of this workload.
  const check = CHECKED_DETAILS[name] as (
    history: History,
    options: CheckableWorkload,
  ) => CheckResult;
  const verdict = check(history, workload);

  // No order of the transfers changes the total of a bank.
  const needsOrder = !ORDER_FREE_CHECKERS.includes(name) && verdict.pattern !== "wrong total";
  if (needsOrder && factsOf(history).lacksInvocations === true) {
    return { status: "unknown", checker: name, because: NO_REAL_TIME, witness: [], details: null };
  }

  const unchecked = UNCHECKED[name];
  return verdict.status === "valid" && unchecked !== undefined
    ? { ...verdict, untested: [...(verdict.untested ?? []), unchecked] }
    : verdict;
};
