/**
 * Finds what leads from a violation to its cause in an external database: the requests and replies
 * of its operations, and what the nodes logged at that time.
 *
 * Logs have no common format for times. So their sizes are noted while the run lasts, which dates a
 * line to about 20 ms after it was written.
 */

import { statSync } from "node:fs";
import { stripVTControlCharacters } from "node:util";
import { clientOf, type Operation } from "../../checker/history/operation.js";
import { OMISSION } from "../cluster/log-limit.js";
import type { Exchange } from "../core/client.js";
import { formatExchange } from "../core/exchange-text.js";
import { hideSecrets } from "../core/secrets.js";
import { findKey, type Trace, type TraceLine } from "../diagnosis/trace.js";
import type { Violation } from "../diagnosis/violations.js";
import { listLogs, readLogFrom } from "./node-logs.js";

const INTERVAL_MS = 20;
/** Later ones are not kept. */
const EXCHANGES_MAX = 200_000;
/** More than is shown of a reply. */
const REPLY_LENGTH = 1000;

export type TimedExchange = Exchange & { readonly operation: number; readonly time: number };

/** All times are ns since the start of the history. */
export interface RecordedActivity {
  readonly exchanges: readonly TimedExchange[];
  /** The lines that were written during the history. */
  readonly logs: readonly TraceLine[];
}

export class ActivityRecorder {
  readonly #exchanges: TimedExchange[] = [];
  /** By log: its size whenever it had grown. */
  readonly #sizes = new Map<
    ReturnType<typeof listLogs>[number],
    { time: number; bytes: number }[]
  >();
  #now: (() => number) | null = null;

  readonly addExchange = (operation: number | undefined, exchange: Exchange): void => {
    if (operation === undefined || this.#now === null || this.#exchanges.length >= EXCHANGES_MAX) {
      return;
    }
    const { reply } = exchange;
    // A slice would keep the whole text in memory.
    const shortened =
      reply === null || reply.text.length <= REPLY_LENGTH
        ? reply
        : { ...reply, text: structuredClone(reply.text.slice(0, REPLY_LENGTH)) };
    this.#exchanges.push({ operation, time: this.#now(), ...exchange, reply: shortened });
  };

  /** Records until the result is called. `now`: the time of the history. */
  start(dir: string, now: () => number): () => void {
    this.#now = now;
    for (const log of listLogs(dir)) this.#sizes.set(log, []);
    const measure = (): void => {
      for (const [{ file }, sizes] of this.#sizes) {
        const bytes = statSync(file, { throwIfNoEntry: false })?.size ?? 0;
        if (bytes !== sizes.at(-1)?.bytes) sizes.push({ time: now(), bytes });
      }
    };
    measure();
    const timer = setInterval(measure, INTERVAL_MS).unref();
    return () => {
      clearInterval(timer);
      measure();
    };
  }

  /**
   * Call it before anything changes the logs. The result divides them into lines, which only a
   * violation needs.
   */
  finish(): () => RecordedActivity {
    const logs = [...this.#sizes].map(([{ node, file }, sizes]) => ({
      node,
      sizes,
      content: readLogFrom(file, 0).bytes,
    }));
    const listLines = ({ node, sizes, content }: (typeof logs)[number]): readonly TraceLine[] => {
      const lines: TraceLine[] = [];
      // After an omission, the position of a line does not tell its time.
      const length = content.includes(OMISSION) ? content.indexOf(OMISSION) : content.length;
      for (let from = 0, line = 1, at = 0; from < length; line++) {
        const found = content.indexOf("\n", from);
        const end = found < 0 ? content.length : found;
        while (at < sizes.length && sizes[at]!.bytes < end) at++;
        // The first size is that before the history.
        if (at > 0 && at < sizes.length) {
          lines.push({
            time: sizes[at]!.time,
            source: `${node}.log:${line}`,
            text: content.toString("utf8", from, Math.min(end, from + REPLY_LENGTH)),
          });
        }
        from = end + 1;
      }
      return lines;
    };
    return () => ({ exchanges: this.#exchanges, logs: logs.flatMap(listLines) });
  }
}

const OPERATIONS_MAX = 8;
const WRITES_MAX = 3;
/** Replication may come this long after an operation, ns. */
const MARGIN = 1e9;
const KEY_LINES_MAX = 30;
/** For each node. */
const OTHER_LINES_MAX = 8;
const LINE_LENGTH = 300;

/**
 * The lines of all logs that name the key, and those of the nodes of the operations that name no
 * other key. Of too many, the closest to an operation are chosen. A violation without operations
 * gets the last writes of its key.
 */
export function traceViolation(
  violation: Violation,
  { exchanges, logs }: RecordedActivity,
  {
    operations: all,
    keyPrefix,
  }: { readonly operations: readonly Operation[]; readonly keyPrefix: string },
): Trace {
  const own = all
    .filter(({ invoked }) => violation.operations.includes(invoked))
    .slice(0, OPERATIONS_MAX);
  const operations =
    own.length > 0 || violation.key === null
      ? own
      : all
          .filter(({ key, f, type }) => key === violation.key && f !== "read" && type !== "fail")
          .slice(-WRITES_MAX);
  const key = violation.key === null ? null : keyPrefix + violation.key;
  const sent = exchanges.filter(({ operation }) =>
    operations.some(({ invoked }) => invoked === operation),
  );
  const dialogue = sent.flatMap((exchange) => {
    const source = `client ${clientOf(operations.find(({ invoked }) => invoked === exchange.operation)!)}`;
    const [request, reply] = formatExchange(exchange).map((text) =>
      text.slice(`${exchange.node} < `.length),
    );
    return [
      {
        time: Math.round(exchange.time - exchange.tookMs * 1e6),
        source: `${source} → ${exchange.node}`,
        text: request!,
      },
      { time: exchange.time, source: `${source} ← ${exchange.node}`, text: reply! },
    ];
  });
  const measureDistance = ({ time }: TraceLine): number =>
    Math.min(
      ...operations.map(({ invokedTime, completedTime }) =>
        Math.max(0, invokedTime - time, time - (completedTime ?? invokedTime)),
      ),
    );
  const start = Math.min(...operations.map(({ invokedTime }) => invokedTime));
  const end = Math.max(
    ...operations.map(({ invokedTime, completedTime }) => completedTime ?? invokedTime),
  );
  const meanwhile = logs.filter(
    ({ time, text }) => time >= start && time <= end + MARGIN && text.trim() !== "",
  );
  const chooseClosest = (lines: readonly TraceLine[], count: number): readonly TraceLine[] =>
    lines
      .map((line) => ({ line, distance: measureDistance(line) }))
      .toSorted((a, b) => a.distance - b.distance)
      .slice(0, count)
      .map(({ line }) => line);
  const nodes = new Set([
    ...operations.flatMap(({ node }) => node ?? []),
    ...sent.map(({ node }) => node),
  ]);
  const isAbout = ({ source, text }: TraceLine, node: string): boolean =>
    source.startsWith(`${node}.log:`) && (key === null || !text.includes(keyPrefix));
  const chosen = new Set([
    ...chooseClosest(
      meanwhile.filter(({ text }) => key !== null && findKey(text, key).length > 1),
      KEY_LINES_MAX,
    ),
    ...[...nodes].flatMap((node) =>
      chooseClosest(
        meanwhile.filter((line) => isAbout(line, node)),
        OTHER_LINES_MAX,
      ),
    ),
  ]);
  const logged = meanwhile
    .filter((line) => chosen.has(line))
    .map((line) => ({
      ...line,
      text: hideSecrets(stripVTControlCharacters(line.text)).trimEnd().slice(0, LINE_LENGTH),
    }));
  return {
    operations: violation.operations,
    key,
    lines: [...dialogue, ...logged].toSorted((a, b) => a.time - b.time),
  };
}
