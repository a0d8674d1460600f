/**
 * Finds the expected models that a file cannot show. Models of real time need to know when each
 * operation began, and models of sessions which client it had. Without that, a checker decides a
 * weaker model, which must not count as a pass.
 */

import { formatList } from "./base/text.js";
import { checkLinearizable } from "./check-linearizable.js";
import type { CheckerName } from "./checker-names.js";
import { parseConsistencyName } from "./consistency/models.js";
import type { History } from "./history/operation.js";
import { withChanges } from "./history/operation-columns.js";
import type { ReadHistory } from "./history/reader.js";
import type { FindReading } from "./history/search-readings.js";
import { LEVELS, type Level, levelNamed, type Order } from "./isolation/levels.js";
import type { JudgeOptions } from "./judge.js";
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

const NO_INVOCATIONS = "no transaction has an invocation";
const NO_CLIENTS = "no operation names its client";

/** These checkers take the order of the events for real time. */
const OF_REAL_TIME = ["linearizable", "consistency", "fresh", "causal-reverse"] as const;
const WITHOUT_SESSIONS: readonly string[] = ["linearizable", "regular", "safe"];

/** The expected check that can neither pass nor fail without invocations, or null. */
export function findCheckOfRealTime(
  { hasRealTime }: ReadHistory,
  { expectedChecks }: Expectation,
): UnshownModels | null {
  const checker = OF_REAL_TIME.find((name) => expectedChecks.includes(name));
  if (hasRealTime || checker === undefined) return null;
  const because = `${NO_INVOCATIONS}, so their order in real time is not known: record the invocations, or check the order of each client with --workload rw-register`;
  return { checker, because };
}

/** For a history that the checkers have found valid: the models that it does not show, or null. */
export function findUnshownModels(
  read: ReadHistory,
  history: History,
  expectation: Expectation,
): UnshownModels | null {
  const { workload, model } = expectation;
  if (workload !== null) return findUnshownLevels(read, history, expectation);

  // A linearizable history has every model, however its operations are divided among clients.
  const properties = listSessionModels(expectation);
  if (hasClients(read) || properties.length === 0) return null;
  if (checkLinearizable(history, { model, explain: false }).status === "valid") return null;

  const because = `${NO_CLIENTS}, so ${formatList(properties)} holds only if each has a client of its own: record the clients, or expect regular or safe`;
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
    if (level.order === "realtime") return read.hasRealTime;
    if (level.order === null || hasClients(read)) return true;
    const consistency = [nameWithOrder(level, "realtime")];
    return (
      read.hasRealTime &&
      checkWorkload(history, { ...workload, consistency, isBrief: true }).status === "valid"
    );
  };
  const unshown = listLevels(expectation).filter((level) => !isShown(level));
  if (unshown.length === 0) return null;

  const properties = unshown.map(({ name }) => name);
  const weaker = unshown.map((level) => nameWithOrder(level, hasClients(read) ? "process" : null));
  const lacks = unshown.some(({ order }) => order === "realtime") ? NO_INVOCATIONS : NO_CLIENTS;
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

const hasClients = ({ foreign }: ReadHistory): boolean => foreign?.lacksClients !== true;

const listSessionModels = ({ expectedChecks, consistency = [] }: Expectation): readonly string[] =>
  (expectedChecks.includes("consistency") ? consistency : [])
    .map(parseConsistencyName)
    .flatMap((parsed) => (parsed.kind === "model" ? parsed.model : []))
    .filter((name) => !WITHOUT_SESSIONS.includes(name));

function listLevels({ expectedChecks, workload }: Expectation): readonly Level[] {
  if (!expectedChecks.includes("isolation") || workload === null) return [];
  return ("consistency" in workload ? workload.consistency : [])
    .map((name) => levelNamed(name))
    .flatMap((named) => (named.kind === "level" ? named.level : []));
}

/** The name of the level that has the same rule, but respects another order. */
const nameWithOrder = ({ rule }: Level, order: Order): string =>
  LEVELS.find((level) => level.rule === rule && level.order === order)!.name;
