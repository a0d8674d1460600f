/**
 * Finds the expected models that a file cannot show. Models of real time need to know when each
 * operation began, by times that order something, and models of sessions which client it had.
 * Without that, a checker decides a weaker model, which must not count as a pass.
 */

import { isArray, type Json } from "./base/json.js";
import { formatList } from "./base/text.js";
import { checkLinearizable } from "./check-linearizable.js";
import type { CheckerName } from "./checker-names.js";
import { findDetails } from "./checks.js";
import { parseConsistencyName } from "./consistency/models.js";
import { canonical } from "./history/canonical.js";
import { NO_INVOCATIONS, ORDER_FREE_CHECKERS } from "./history/no-invocations.js";
import { type History, listOperationsAt, type Operation } from "./history/operation.js";
import { columnsOf, withChanges } from "./history/operation-columns.js";
import type { ReadHistory } from "./history/reader.js";
import type { FindReading } from "./history/search-readings.js";
import { LEVELS, type Level, levelNamed, type Order } from "./isolation/levels.js";
import type { JudgeOptions, RunVerdict } from "./judge.js";
import { type CheckableWorkload, checkWorkload } from "./workload/workload.js";

/** What is expected of a history. `workload` is null for plain objects, such as registers. */
export interface Expectation
  extends Pick<JudgeOptions, "expectedChecks" | "consistency" | "model"> {
  readonly workload: CheckableWorkload | null;
}

/** Why the verdict of a checker is unknown, and about which models. */
export interface UnshownModels {
  readonly checker: CheckerName;
  readonly properties?: readonly string[];
  readonly because: string;
}

const NO_TRANSACTION_INVOKED = "no transaction has an invocation";
const NO_ORDER = "by their times, no operation ends before another one begins";
const NO_CLIENTS = "no operation names its client";

/** The checkers of transactions that take the order of the events for real time. */
const OF_REAL_TIME = ["linearizable", "consistency", "fresh", "causal-reverse"] as const;
/** The checks that need no real time, or only for some of their models. */
const WITHOUT_REAL_TIME = [...ORDER_FREE_CHECKERS, "isolation", "available", "protocol"];
const WITHOUT_SESSIONS: readonly string[] = ["linearizable", "regular", "safe"];

/** Finds the strongest model of sessions that the history is proven to have, or null. */
type FindWeakerModel = () => string | null;

/** The expected check that can neither pass nor fail without invocations, or null. */
export function findCheckOfRealTime(
  read: ReadHistory,
  expectation: Expectation,
  { verdict, findWeaker }: { readonly verdict: RunVerdict; readonly findWeaker: FindWeakerModel },
): UnshownModels | null {
  if (read.hasRealTime) return null;

  if (columnsOf(read.history).lacksInvocations === true) {
    // These checkers know that the invocations are missing, so what they find stands.
    const aware = [...ORDER_FREE_CHECKERS, "bank", "consistency"];
    const isRefuted = expectation.expectedChecks.some(
      (name) =>
        aware.includes(name) &&
        verdict.verdicts.some(({ checker, status }) => checker === name && status === "invalid"),
    );
    const lack = { what: NO_INVOCATIONS, advice: "record the invocations" };
    return isRefuted ? null : findUnshownCheck(expectation, lack, findWeaker);
  }

  const checker = OF_REAL_TIME.find((name) => expectation.expectedChecks.includes(name));
  if (checker === undefined) return null;
  const because = `${NO_TRANSACTION_INVOKED}, so their order in real time is not known: record the invocations, or check the order of each client with --workload rw-register`;
  return { checker, because };
}

/** The first expected check that needs real time, with the reason why the file lacks that. */
function findUnshownCheck(
  expectation: Expectation,
  { what, advice }: { readonly what: string; readonly advice: string },
  findWeaker: FindWeakerModel,
): UnshownModels | null {
  const models = listModels(expectation).filter((name) => WITHOUT_SESSIONS.includes(name));
  const checker = expectation.expectedChecks.find((name) =>
    name === "consistency" ? models.length > 0 : !WITHOUT_REAL_TIME.includes(name),
  );
  if (checker === undefined) return null;

  const properties = checker === "consistency" ? models : undefined;
  const unshown = `${what}, so the file cannot show ${formatList(properties ?? [checker])}`;
  const weaker = findWeaker();
  const because =
    weaker === null
      ? `${unshown}, which depends on real time: ${advice}`
      : `${unshown}. It does show ${weaker}: add --expect ${weaker} if that is enough, or ${advice}`;
  return { checker, properties, because };
}

/** The strongest model of sessions that this verdict has proven, or null. */
export const findSessionModel = ({ verdicts }: RunVerdict): string | null =>
  findDetails(verdicts, "consistency")?.models.find(
    ({ model, status }) => status === "valid" && !WITHOUT_SESSIONS.includes(model),
  )?.model ?? null;

/** For a history that the checkers have found valid: the models that it does not show, or null. */
export function findUnshownModels(
  read: ReadHistory,
  expectation: Expectation,
  { history, findWeaker }: { readonly history: History; readonly findWeaker: FindWeakerModel },
): UnshownModels | null {
  const { workload, model } = expectation;
  const lack = { what: NO_ORDER, advice: "record when each began and ended" };
  const check = lacksOrder(read) ? findUnshownCheck(expectation, lack, findWeaker) : null;
  if (check !== null) return check;
  if (workload !== null) return findUnshownLevels(read, history, expectation);

  const properties = listSessionModels(expectation);
  if (hasSessions(read) || properties.length === 0) return null;
  if (hasClients(read)) {
    const because = `${NO_ORDER}, so the order within each client is not known, and the file cannot show ${formatList(properties)}: ${lack.advice}`;
    return { checker: "consistency", properties, because };
  }

  // A linearizable history has every model, however its operations are divided among clients.
  const isLinearizable =
    showsRealTime(read) && checkLinearizable(history, { model, explain: false }).status === "valid";
  if (isLinearizable) return null;

  const alternative = showsRealTime(read) ? ", or expect regular or safe" : "";
  const because = `${NO_CLIENTS}, so ${formatList(properties)} holds only if each has a client of its own: record the clients${alternative}`;
  return { checker: "consistency", properties, because };
}

function findUnshownLevels(
  read: ReadHistory,
  history: History,
  expectation: Expectation,
): UnshownModels | null {
  const { workload } = expectation;
  if (workload === null || !("consistency" in workload)) return null;

  // A level of real time includes that of sessions, whichever client each transaction had.
  const isShown = (level: Level): boolean => {
    if (level.order === "realtime") return showsRealTime(read);
    if (level.order === null || hasSessions(read)) return true;
    const consistency = [nameWithOrder(level, "realtime")];
    return (
      showsRealTime(read) &&
      checkWorkload(history, { ...workload, consistency, isBrief: true }).status === "valid"
    );
  };
  const unshown = listLevels(expectation).filter((level) => !isShown(level));
  if (unshown.length === 0) return null;

  const properties = unshown.map(({ name }) => name);
  const weaker = unshown.map((level) => nameWithOrder(level, hasSessions(read) ? "process" : null));
  const needsTimes = hasClients(read) || unshown.some(({ order }) => order === "realtime");
  const noTimes = lacksOrder(read) ? NO_ORDER : NO_TRANSACTION_INVOKED;
  const lacks = needsTimes ? noTimes : NO_CLIENTS;
  const because = `${lacks}, so the file cannot show ${formatList(properties)}. It does show ${formatList(weaker)}: add --expect ${weaker.join(",")} if that is enough`;
  return { checker: "isolation", properties, because };
}

/**
 * The reader pairs the events of a file without clients by making clients up. A violation must not
 * rest on their sessions, so in this reading each operation has a client of its own.
 */
export const assumeSeparateClients =
  (read: ReadHistory, expectation: Expectation): FindReading =>
  (history) => {
    const usesSessions =
      listSessionModels(expectation).length > 0 ||
      listLevels(expectation).some(({ order }) => order === "process");
    if (hasClients(read) || !usesSessions) return null;
    return {
      history: withChanges(history, (_, row) => ({ process: row })),
      because: `${NO_CLIENTS}, and the verdict depends on which of them had the same one: record the clients`,
    };
  };

/**
 * Only the invocation of a read, `[key nil]`, tells Jepsen's independent keys from values that are
 * pairs. Without invocations, a violation must not rest on taking several keys for one.
 */
export const assumeIndependentKeys: FindReading = (history) => {
  const { lacksInvocations, keys } = columnsOf(history);
  if (lacksInvocations !== true || keys.length > 0) return null;

  const isPair = ({ type, result }: Operation): boolean =>
    type !== "ok" || (isArray(result) && result.length === 2);
  if (!history.operations.every(isPair)) return null;
  const because = `${NO_INVOCATIONS}, and each value is a pair, which may be a key and its value: give each operation a "key" with --map`;
  return { history, because, isOpen: true };
};

/**
 * Without invocations, an operation in any line may have come first. So a value in the proof may
 * be an initial one if nobody wrote it, or if its client had not written or seen another one.
 */
export const assumeUnorderedStart =
  (proof: readonly number[]): FindReading =>
  (history) => {
    const name = (key: string | null, value: Json): string => canonical([key, value]);
    const written = new Set(
      history.operations
        .filter(({ f, type }) => f !== "read" && type !== "fail")
        .map(({ f, key, value }) => name(key, f === "cas" && isArray(value) ? value[1]! : value)),
    );
    const mayBeInitial = (op: Operation): boolean => {
      const seen = findSeenValue(op);
      if (seen === null) return false;
      const showsChange = ({ process, key, type, invoked, f, result }: Operation): boolean =>
        process === op.process &&
        key === op.key &&
        type === "ok" &&
        invoked < op.invoked &&
        (f !== "read" || canonical(result) !== canonical(seen));
      return !written.has(name(op.key, seen)) || !history.operations.some(showsChange);
    };

    const first = listOperationsAt(history, proof).find(mayBeInitial);
    if (first === undefined) return null;
    const because = `${NO_INVOCATIONS}, so the ${first.f} #${first.invoked} may have seen an initial value, ${canonical(findSeenValue(first))}: give the initial values with --initial, or add --initial null if there were none`;
    return { history, because, isOpen: true };
  };

/** The value that a successful read or cas found in its register. Null for other operations. */
function findSeenValue({ f, type, value, result }: Operation): Json {
  if (type !== "ok") return null;
  if (f === "cas") return isArray(value) ? value[0]! : null;
  return f === "read" ? result : null;
}

const hasClients = ({ foreign }: ReadHistory): boolean => foreign?.lacksClients !== true;
const lacksOrder = ({ foreign }: ReadHistory): boolean => foreign?.lacksOrder === true;
const showsRealTime = (read: ReadHistory): boolean => read.hasRealTime && !lacksOrder(read);

/** Whether the file shows the order of the operations of each client. */
export const hasSessions = (read: ReadHistory): boolean =>
  hasClients(read) && !(lacksOrder(read) && read.foreign?.hasSplitClients === true);

const listModels = ({
  expectedChecks,
  consistency = ["linearizable"],
}: Expectation): readonly string[] =>
  (expectedChecks.includes("consistency") ? consistency : [])
    .map(parseConsistencyName)
    .flatMap((parsed) => (parsed.kind === "model" ? parsed.model : []));

const listSessionModels = (expectation: Expectation): readonly string[] =>
  listModels(expectation).filter((name) => !WITHOUT_SESSIONS.includes(name));

function listLevels({ expectedChecks, workload }: Expectation): readonly Level[] {
  if (!expectedChecks.includes("isolation") || workload === null) return [];
  return ("consistency" in workload ? workload.consistency : [])
    .map((name) => levelNamed(name))
    .flatMap((named) => (named.kind === "level" ? named.level : []));
}

/** The name of the level that has the same rule, but respects another order. */
const nameWithOrder = ({ rule }: Level, order: Order): string =>
  LEVELS.find((level) => level.rule === rule && level.order === order)!.name;
