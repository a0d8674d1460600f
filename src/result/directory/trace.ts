/**
 * Finds what leads from a violation to its cause in an external database: the requests and replies
 * of its operations, and what the nodes logged at that time.
 */

import { isArray, type Json } from "../../../checker/base/json.js";
import { addTo } from "../../../checker/base/lists.js";
import { memoize } from "../../../checker/base/memoize.js";
import { formatCount } from "../../../checker/base/text.js";
import { PLAIN_KEY } from "../../../checker/edge-cases.js";
import {
  clientOf,
  findAnsweringNode,
  type History,
  type Operation,
} from "../../../checker/history/operation.js";
import { reportsFailure } from "../../../checker/run/error-reports.js";
import { listLeaderships } from "../../../checker/run/leaders.js";
import { readRunRecord } from "../../../checker/run/run-record.js";
import { OWN_PREFIX } from "../../core/client.js";
import { findPrefix } from "../../core/encoding.js";
import { formatExchange, shorten } from "../../core/exchange-text.js";
import { hideSecrets } from "../../core/secrets.js";
import { matchNames } from "../diagnosis/format.js";
import type { Story } from "../diagnosis/story.js";
import type { Trace, TraceLine } from "../diagnosis/trace.js";
import type { Violation } from "../diagnosis/violations.js";
import type { LogLine, RecordedActivity, TimedExchange } from "./activity.js";

/** A trace shows the requests of this many operations at most. */
const OPERATIONS_MAX = 8;
/** A violation without operations is traced by this many of the last writes of its key. */
const WRITES_MAX = 3;
/**
 * Log lines count for this many nanoseconds around the operations, to include an election before
 * them and the replication after them.
 */
const MARGIN = 1e9;
/** This many log lines of each kind fit on a page. */
const LINES_MAX = { failure: 6, named: 30, unusual: 30, other: 300 };
/** A line of this many characters takes about three rows of the page. */
const LINE_LENGTH = 240;

const BARE_KEY = new RegExp(String.raw`\b${PLAIN_KEY}\b`);

const namesAnyKey = (text: string, prefix: string): boolean =>
  text.includes(prefix) || BARE_KEY.test(text);

export interface TraceSource extends RecordedActivity {
  readonly history: History;
  readonly keyPrefix: string;
  /** In a walk, all nodes are traced from the first step on. */
  readonly story?: Story;
}

/**
 * Traces a violation. A violation without operations gets the last writes of its key, if it has a
 * key.
 */
export function traceViolation(violation: Violation, source: TraceSource): Trace {
  const operations = chooseOperations(violation, source.history);
  const { hasBareKeys } = readRunRecord(source.history) ?? {};
  const { key: own } = violation;
  const key = own === null ? null : findPrefix(own, source.keyPrefix, hasBareKeys) + own;
  const values = listDistinctiveValues(operations, source);
  const names = matchNames(key, values);

  const requests = operations.flatMap((operation) => listRequests(operation, source.exchanges));
  const { story } = source;
  const storySpan = story === undefined ? null : { from: story.steps[0]!.time, to: story.endTime };
  // Without operations, only the story says which time matters.
  const walk = story?.isWalk || operations.length === 0 ? storySpan : null;
  const { lines, omitted } =
    operations.length === 0 && walk === null
      ? { lines: [], omitted: 0 }
      : chooseLogLines(operations, { key, values, walk }, source);

  return {
    operations: violation.operations,
    key,
    values,
    lines: [...requests, ...lines]
      .map((line) => ({ ...line, text: shortenText(line.text, names) }))
      .toSorted((a, b) => a.time - b.time),
    omitted,
  };
}

/**
 * How many lines of a long stack trace are kept. Most languages have the cause in the first lines,
 * and Python has it in the last lines.
 */
const STACK_LINES = { first: 3, last: 4 };

function shortenText(text: string, names: RegExp): string {
  const lines = hideSecrets(text).split("\n");
  const middle = lines.length - STACK_LINES.first - STACK_LINES.last;
  if (middle > 1) lines.splice(STACK_LINES.first, middle, `  … ${formatCount(middle, "line")}`);
  return lines.map((line) => shortenLine(line, names)).join("\n");
}

/** A word that is longer than a SHA-256 hash is data, such as a value in base64. */
const LONG_WORD = /([\w+]{12})[\w+]{29,}([\w+]{24})/g;

/** Keeps the start of a line, the ends of long words, and the first place that has a name. */
function shortenLine(whole: string, names: RegExp): string {
  const text = whole.replaceAll(LONG_WORD, "$1…$2");
  if (text.length <= LINE_LENGTH) return text;

  const half = LINE_LENGTH / 2;
  // A value usually follows its key, so the name is at the start of the second half.
  const from = text.search(names);
  const kept = from > half ? `${text.slice(0, half)}…${text.slice(from)}` : text;
  return kept.length <= LINE_LENGTH ? kept : `${kept.slice(0, LINE_LENGTH)}…`;
}

/** The operations whose requests the trace shows. */
function chooseOperations(violation: Violation, { operations }: History): readonly Operation[] {
  const own = operations.filter(({ invoked }) => violation.operations.includes(invoked));
  // The last operation shows the violation, so it always stays.
  if (own.length > OPERATIONS_MAX) return [...own.slice(0, OPERATIONS_MAX - 1), own.at(-1)!];
  if (own.length > 0 || violation.key === null) return own;

  return operations
    .filter(({ key, f, type }) => key === violation.key && f !== "read" && type !== "fail")
    .slice(-WRITES_MAX);
}

/**
 * The lines of an operation: as they were sent if the client recorded that, or as in the history.
 */
function listRequests(operation: Operation, exchanges: readonly TimedExchange[]): TraceLine[] {
  const client = `client ${clientOf(operation)}`;
  const toLine = (time: number, way: string, node: string, text: string): TraceLine => ({
    time,
    source: `${client} ${way} ${node}`,
    node,
    text,
    kind: "request",
  });

  const sent = exchanges.filter((exchange) => exchange.operation === operation.invoked);
  if (sent.length > 0) {
    return sent.flatMap((exchange) => {
      const { node, time, tookMs } = exchange;
      const [request, reply] = formatExchange(exchange).map((text) =>
        text.slice(`${node} < `.length),
      );
      return [
        toLine(Math.round(time - tookMs * 1e6), "→", node, request!),
        toLine(time, "←", node, reply!),
      ];
    });
  }

  const { f, key, type, value, result, error, invokedTime, completedTime } = operation;
  const node = operation.node ?? "a node";
  const request = `${f} ${key ?? ""} ${value === null ? "" : JSON.stringify(value)}`;
  const reply = `${type} ${type === "ok" ? JSON.stringify(result) : (error ?? "")}`;
  return [
    toLine(invokedTime, "→", node, shorten(request)),
    ...(completedTime === null ? [] : [toLine(completedTime, "←", node, shorten(reply))]),
  ];
}

/**
 * The values of the operations, without those that the logs had before any client used them for
 * that key. Such a number also stands for something else, such as a term. Lines with a key are not
 * searched, because other keys get the same values.
 */
function listDistinctiveValues(
  operations: readonly Operation[],
  { history, logs }: TraceSource,
): readonly string[] {
  const listValues = ({ f, value, result }: Operation): readonly Json[] =>
    f === "cas" && isArray(value) ? value : [value, result];

  const distinctive = operations.flatMap((operation) =>
    listValues(operation).flatMap((value) => {
      if (typeof value !== "number" && typeof value !== "string") return [];
      const text = String(value);
      if (text === "" || text.length > LINE_LENGTH) return [];

      const { invokedTime } = history.operations.find(
        (other) => other.key === operation.key && listValues(other).includes(value),
      )!;
      const pattern = matchNames(null, [text]);
      const isAmbiguous = logs.some(
        (line) =>
          line.time < invokedTime && pattern.test(line.text) && !namesAnyKey(line.text, OWN_PREFIX),
      );
      return isAmbiguous ? [] : text;
    }),
  );
  return [...new Set(distinctive)];
}

/**
 * Chooses the log lines of a trace. Failures, named and unusual lines may come from any node,
 * because the node that is at fault need not have answered a client. Other lines come only from the
 * nodes that answered, and from the leaders.
 */
function chooseLogLines(
  operations: readonly Operation[],
  {
    key,
    values,
    walk,
  }: Pick<Trace, "key" | "values"> & { walk: { from: number; to: number } | null },
  { history, logs, keyPrefix }: TraceSource,
): Pick<Trace, "lines" | "omitted"> {
  const start =
    (walk?.from ?? Math.min(...operations.map(({ invokedTime }) => invokedTime))) - MARGIN;
  const end = Math.max(
    walk?.to ?? 0,
    ...operations.map((op) => op.completedTime ?? op.invokedTime),
  );
  const within = logs.filter(({ after, time }) => time >= start && after <= end);
  const meanwhile = [...listLastWords(operations, logs, within, start), ...within];
  const sortByDistance = (lines: readonly LogLine[]): readonly LogLine[] =>
    lines
      .map((line) => ({ line, distance: measureDistance(line, operations) }))
      .toSorted((a, b) => a.distance - b.distance)
      .map(({ line }) => line);

  // Find the lines that name the key, or a value without naming another key that may have it too.
  const keyPattern = matchNames(key, []);
  const valuePattern = matchNames(null, values);
  const isNamed = ({ text }: LogLine): boolean =>
    keyPattern.test(text) ||
    (valuePattern.test(text) && (key === null || !namesAnyKey(text, keyPrefix)));
  const replicated = logs.filter(
    ({ after, text }) => after > end && after <= end + MARGIN && keyPattern.test(text),
  );
  // Before the first operation, lines with the key are about other operations.
  const named = [
    ...meanwhile.filter((line) => line.time >= start + MARGIN && isNamed(line)),
    ...replicated,
  ];

  // The control shows what is usual: the lines from before the first fault. An error may last from
  // shortly before the violation to the end of the run, so those times do not count.
  const controlEnd = Math.min(history.faults[0]?.time ?? Infinity, start);
  const isControl = ({ time }: LogLine): boolean => time >= 0 && time < controlEnd;
  const namedLines = new Set(named);
  const unnamed = meanwhile.filter((line) => !namedLines.has(line) && !isFailure(line));
  const unusual = findUnusual(sortByDistance(unnamed), logs, isControl);

  // A failure matters even if it is common without faults. One failure of each node and form is
  // enough.
  const failures = meanwhile.filter(isFailure);
  const byOrigin = new Map<string, LogLine[]>();
  for (const line of failures) addTo(byOrigin, `${line.node} ${findForm(line)}`, line);
  const firstFailures = [...byOrigin.values()].map((lines) => lines[0]!);

  // The remaining room goes to the nodes that took part, if those are known. In a walk, all do.
  const leaders = listLeaderships(history).filter(
    ({ fromTime, toTime }) => fromTime <= end && toTime >= start,
  );
  const involved = new Set([...operations, ...leaders].map(({ node }) => node));
  for (const operation of operations) involved.add(findAnsweringNode(operation));
  const isNarrow = walk === null && operations.every(({ node }) => node !== null);
  const others = meanwhile.filter((line) => !isNarrow || involved.has(line.node) || isNamed(line));

  const kinds = new Map<LogLine, TraceLine["kind"]>();
  const choose = (kind: keyof typeof LINES_MAX, lines: readonly LogLine[]): void => {
    const left = lines.filter((line) => !kinds.has(line));
    for (const line of left.slice(0, LINES_MAX[kind])) kinds.set(line, kind);
  };
  choose("failure", sortByDistance(firstFailures));
  choose("named", sortByDistance(named));
  choose("unusual", unusual);
  choose("other", [
    ...unusual,
    ...sortByDistance([...new Set([...failures, ...named, ...others])]),
  ]);

  return {
    lines: logs
      .filter((line) => kinds.has(line))
      .map((line) => ({
        time: line.time,
        source: `${line.node}.log:${line.number}`,
        node: line.node,
        text: hideSecrets(line.text),
        kind: kinds.get(line)!,
      })),
    omitted: new Set([...failures, ...named, ...unusual, ...others]).size - kinds.size,
  };
}

/**
 * The last line before `start` of each node that served an operation and has no line `within` the
 * trace. A node that logs only its changes of state, such as "is leader", is still in that state.
 */
function listLastWords(
  operations: readonly Operation[],
  logs: readonly LogLine[],
  within: readonly LogLine[],
  start: number,
): readonly LogLine[] {
  const quiet = new Set(operations.map(findAnsweringNode));
  for (const { node } of within) quiet.delete(node);

  return [...quiet].flatMap(
    (name) => logs.findLast(({ node, time }) => node === name && time >= 0 && time < start) ?? [],
  );
}

const isFailure = ({ text }: LogLine): boolean => text.includes("\n") || reportsFailure(text);

/** The time between a line and the nearest of the operations. It is 0 during an operation. */
const measureDistance = ({ time }: LogLine, operations: readonly Operation[]): number =>
  Math.min(
    ...operations.map(({ invokedTime, completedTime }) =>
      Math.max(0, invokedTime - time, time - (completedTime ?? invokedTime)),
    ),
  );

/**
 * Finds the candidates of a form that no line of the control has, the most important first. Where a
 * node repeats a form, its first and its last line stand for the rest.
 *
 * The lines that a node writes at once, such as its settings after a restart, are one event. Each
 * event gets a line before any event gets a second line, so that a long event hides no short event.
 * Among equals, the form that is rarest in all logs comes first.
 */
function findUnusual(
  candidates: readonly LogLine[],
  logs: readonly LogLine[],
  isControl: (line: LogLine) => boolean,
): readonly LogLine[] {
  const byForm = groupByForm(logs);
  const order = new Map(candidates.map((line, i) => [line, i]));

  const unusual = [...byForm.values()]
    .filter((lines) => !lines.some(isControl))
    .flatMap((lines) => {
      const own = lines.filter((line) => order.has(line));
      return own
        .filter(({ node }, i) => own[i - 1]?.node !== node || own[i + 1]?.node !== node)
        .map((line) => ({ line, count: lines.length }));
    });
  const byRarity = unusual
    .toSorted((a, b) => a.count - b.count || order.get(a.line)! - order.get(b.line)!)
    .map(({ line }) => line);

  const events = new Map<string, LogLine[]>();
  for (const line of byRarity) addTo(events, `${line.node} ${line.time}`, line);
  return [...events.values()]
    .flatMap((lines) => lines.map((line, turn) => ({ line, turn })))
    .toSorted((a, b) => a.turn - b.turn)
    .map(({ line }) => line);
}

/** A key with unusual characters has them at its end, or between two prefixes. */
const KEY = new RegExp(String.raw`${OWN_PREFIX}(?:.*${OWN_PREFIX})?[^\s"']*`, "g");

/** Some of its parts may have no digit. */
const UUID = /\b[\da-f]{8}(?:-[\da-f]{4}){3}-[\da-f]{12}\b/gi;

/**
 * Lines have the same form if they differ only in keys, and in words with digits, such as times,
 * terms and addresses.
 */
export const findFormOfText = (text: string): string =>
  text
    .replaceAll(KEY, "0")
    .replaceAll(UUID, "0")
    .replaceAll(/[\wµ]+/g, (word) => (/\d/.test(word) ? "0" : word))
    .replaceAll(/0(?:\W+0)+/g, "0");

const findForm = ({ text }: LogLine): string => findFormOfText(text);

const groupByForm = memoize((logs: readonly LogLine[]): ReadonlyMap<string, LogLine[]> => {
  const byForm = new Map<string, LogLine[]>();
  for (const line of logs) addTo(byForm, findForm(line), line);
  return byForm;
});
