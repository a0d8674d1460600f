/** Runs of transactions, with the verdicts of the isolation checker. */

import { checkIsolation, type IsolationOptions } from "../../../checker/check-isolation.js";
import type { OpEvent } from "../../../checker/history/event.js";
import type { History } from "../../../checker/history/operation.js";
import { pairEvents } from "../../../checker/history/pair.js";
import type { TransactionWorkload } from "../../../checker/history/transaction-columns.js";
import { fromOperations } from "../../../checker/history/transactions.js";
import type { IsolationDetails } from "../../../checker/isolation/details.js";
import { checkPerformance } from "../../../checker/run/performance.js";
import type { CheckResult } from "../../../checker/verdict.js";
import type { ReportInput } from "../../../src/result/report/report.js";
import { events } from "../../checker/isolation/txns.js";
import { HOSTILE, runVerdict, verdict } from "./sample-runs.js";

/** Parses one event per line: "process type micro-operations". */
const parseHistory = (picture: string): History =>
  pairEvents(
    events(picture).map(
      ({ index = 0, time, process, type, value }): OpEvent => ({
        index,
        time: time ?? 0,
        process: Number(process),
        type: type as OpEvent["type"],
        f: "txn",
        key: null,
        value: value ?? null,
        node: `n${(Number(process) % 3) + 1}`,
      }),
    ),
  );

const checkTransactions = (
  history: History,
  options: Partial<IsolationOptions> & { readonly workload: TransactionWorkload } = {
    workload: "list-append",
  },
): CheckResult<IsolationDetails> =>
  checkIsolation(fromOperations(history.operations, options.workload), options);

/** Returns the input that `kvtest check` would pass to the report. */
const toReportInput = (history: History, isolation: CheckResult): ReportInput => ({
  config: null,
  history,
  title: "transactions.jsonl",
  verdict: runVerdict(
    isolation.status,
    isolation.status === "invalid" ? `not isolation: ${isolation.because}` : isolation.because,
    [
      {
        ...verdict(
          isolation.status,
          "isolation",
          isolation.because,
          isolation.details,
          isolation.witness,
        ),
        findings: isolation.findings,
      },
      verdict("valid", "statistics", "", checkPerformance(history).details),
    ],
    ["isolation"],
  ),
});

const FIRST_WRITES = `
  0 invoke append x 1, append y 1
  0 ok     append x 1, append y 1`;

const ANOMALIES = {
  /** Both transactions read both keys, and each writes another one. */
  "G2-item": `${FIRST_WRITES}
    1 invoke r x, r y, append x 2
    2 invoke r x, r y, append y 2
    1 ok     r x [1], r y [1], append x 2
    2 ok     r x [1], r y [1], append y 2
    3 invoke r x, r y
    3 ok     r x [1 2], r y [1 2]`,
  G1c: `${FIRST_WRITES}
    1 invoke append x 2, r y
    2 invoke append y 2, r x
    1 ok     append x 2, r y [1 2]
    2 ok     append y 2, r x [1 2]`,
  "lost-update": `${FIRST_WRITES}
    1 invoke r x, append x 2
    2 invoke r x, append x 3
    1 ok     r x [1], append x 2
    2 ok     r x [1], append x 3
    3 invoke r x
    3 ok     r x [1 2 3]`,
  "G-single-item-realtime": `${FIRST_WRITES}
    1 invoke append x 2
    1 ok     append x 2
    2 invoke r x, r y
    2 ok     r x [1], r y [1]`,
  G1a: `${FIRST_WRITES}
    1 invoke append x 2
    1 fail   append x 2
    2 invoke r x
    2 ok     r x [1 2]`,
  /** Transaction 1 reads x twice, and sees an append of transaction 2 only the second time. */
  internal: `${FIRST_WRITES}
    1 invoke r x, r y, r x
    2 invoke append x 2
    2 ok     append x 2
    1 ok     r x [1], r y [1], r x [1 2]`,
  "incompatible-order": `${FIRST_WRITES}
    1 invoke append x 2
    2 invoke append x 3
    1 ok     append x 2
    2 ok     append x 3
    3 invoke r x
    4 invoke r x, r y
    3 ok     r x [1 2]
    4 ok     r x [1 3 2], r y [1]`,
  "dirty-update": `${FIRST_WRITES}
    1 invoke append x 2
    1 fail   append x 2
    2 invoke append y 2, append x 3
    2 ok     append y 2, append x 3
    3 invoke r x
    3 ok     r x [1 2 3]`,
  "duplicate-elements": `${FIRST_WRITES}
    1 invoke append x 2
    1 ok     append x 2
    2 invoke r y, r x
    2 ok     r y [1], r x [1 2 2]`,
  "future-read": `${FIRST_WRITES}
    1 invoke r x, r y, append x 2
    1 ok     r x [1 2], r y [1], append x 2`,
} as const;

export type Anomaly = keyof typeof ANOMALIES;

export const brokenRun = (anomaly: Anomaly): ReportInput => {
  const history = parseHistory(ANOMALIES[anomaly]);
  return toReportInput(history, checkTransactions(history));
};

/** All anomalies, one after the other. */
export const manyRun = (): ReportInput => {
  const lines: string[] = [];
  for (const [i, anomaly] of (Object.keys(ANOMALIES) as Anomaly[]).entries()) {
    lines.push(
      ANOMALIES[anomaly]
        .replaceAll(/\b(append|r) (\w)/g, `$1 ${"abcdefghijkl"[i]}$2`)
        .replaceAll(/^\s*(\d)/gm, (_, process: string) => String(Number(process) + 4 * i)),
    );
  }
  const history = parseHistory(lines.join("\n"));
  return toReportInput(history, checkTransactions(history));
};

/** A cycle of `n` transactions, each of which missed the write of another one. */
export const ringRun = (n: number): ReportInput => {
  const ring = (type: string): string =>
    Array.from({ length: n }, (_, t) => `${t} ${type} r k${t}, append k${(t + 1) % n} 1`).join(
      "\n",
    );
  const history = parseHistory(`${ring("invoke")}\n${ring("ok")}`);
  return toReportInput(
    history,
    checkTransactions(history, { workload: "list-append", consistency: ["serializable"] }),
  );
};

/** Write skew in a run that expects only read committed: valid, with an informational anomaly. */
export const toleratedRun = (): ReportInput => {
  const history = parseHistory(ANOMALIES["G2-item"]);
  return toReportInput(
    history,
    checkTransactions(history, { workload: "list-append", consistency: ["read-committed"] }),
  );
};

/** A key and a value that contain markup and a character that reverses the text direction. */
export const hostileTransactions = (): ReportInput => {
  const hostile = `${HOSTILE}\u202e"' style="x`;
  const original = parseHistory(ANOMALIES["G2-item"].replaceAll(" x", " evil"));
  const insertHostile = (json: unknown): unknown =>
    JSON.parse(
      JSON.stringify(json)
        .replaceAll('"evil"', JSON.stringify(hostile))
        .replaceAll(/\b2\b(?=[\]])/g, JSON.stringify(hostile)),
    );
  const history: History = {
    ...original,
    operations: original.operations.map((op) => ({
      ...op,
      value: insertHostile(op.value) as typeof op.value,
      result: insertHostile(op.result) as typeof op.result,
    })),
  };
  return toReportInput(history, checkTransactions(history));
};
