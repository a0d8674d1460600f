/** Runs of workloads other than registers, with the verdicts of their checkers. */

import type { Json, OpEvent } from "../../../checker/history/event.js";
import type { History } from "../../../checker/history/operation.js";
import { pairEvents } from "../../../checker/history/pair.js";
import { checkPerformance } from "../../../checker/run/performance.js";
import type { CheckResult } from "../../../checker/verdict.js";
import { checkBank } from "../../../checker/workload/bank.js";
import { checkCounter } from "../../../checker/workload/counter.js";
import { checkLongFork } from "../../../checker/workload/long-fork.js";
import { checkFifoQueue } from "../../../checker/workload/queue.js";
import { checkSet } from "../../../checker/workload/set.js";
import { checkUniqueIds } from "../../../checker/workload/unique-ids.js";
import type { ReportInput } from "../../../src/result/report/report.js";
import { HOSTILE, runVerdict, verdict } from "./sample-runs.js";

type Call = readonly [f: string, value: Json, result: Json];

/** Creates a history of sequential calls. */
const createHistory = (all: readonly Call[]): History =>
  pairEvents(
    all.flatMap(([f, value, result], i): OpEvent[] => {
      const common = { process: i % 5, f, key: null, node: `n${(i % 3) + 1}` };
      return [
        { ...common, index: 2 * i, time: 2e6 * i, type: "invoke", value },
        { ...common, index: 2 * i + 1, time: 2e6 * i + 1e6, type: "ok", value: result },
      ];
    }),
  );

const toReportInput = (history: History, result: CheckResult): ReportInput => ({
  config: null,
  history,
  title: `${result.checker}.jsonl`,
  verdict: runVerdict(
    result.status,
    `not ${result.checker}: ${result.because}`,
    [
      {
        ...verdict(result.status, result.checker, result.because, result.details, result.witness),
        example: result.example,
      },
      verdict("valid", "statistics", "", checkPerformance(history).details),
    ],
    [result.checker],
  ),
});

const adds = (n: number, prefix = ""): readonly Call[] =>
  Array.from({ length: n }, (_, i): Call => {
    const element = prefix === "" ? i : `${prefix}${i}`;
    return ["add", element, element];
  });

/** Adds 40 elements, of which the final read returns only the odd ones. */
const setRun = (prefix = ""): ReportInput => {
  const added = adds(40, prefix);
  const odd = added.map(([, element]) => element).filter((_, i) => i % 2 === 1);
  const history = createHistory([...added, ["read", null, odd]]);
  return toReportInput(history, checkSet(history));
};

const bankRun = (): ReportInput => {
  const history = createHistory([
    ["read", null, { a: 50, b: 50 }],
    ["transfer", { from: "a", to: "b", amount: 10 }, { from: "a", to: "b", amount: 10 }],
    ["read", null, { a: 40, b: 50 }],
  ]);
  return toReportInput(
    history,
    checkBank(history, { accounts: ["a", "b"], total: 100, negative: false }),
  );
};

const queueRun = (): ReportInput => {
  const history = createHistory([
    ["enqueue", 1, 1],
    ["enqueue", 2, 2],
    ["dequeue", null, 2],
    ["dequeue", null, 1],
  ]);
  return toReportInput(history, checkFifoQueue(history));
};

const counterRun = (): ReportInput => {
  const history = createHistory([
    ["add", 1, 1],
    ["add", 2, 2],
    ["read", null, 7],
  ]);
  return toReportInput(history, checkCounter(history));
};

const idsRun = (): ReportInput => {
  const history = createHistory([
    ["generate", null, "id-1"],
    ["generate", null, "id-2"],
    ["generate", null, "id-1"],
  ]);
  return toReportInput(history, checkUniqueIds(history));
};

/**
 * Two reads that see two concurrent writes in opposite orders: arguments and results of four
 * concurrent transactions.
 */
const FORK: readonly (readonly [Json, Json])[] = [
  [[["w", "x", 1]], [["w", "x", 1]]],
  [[["w", "y", 1]], [["w", "y", 1]]],
  [
    [
      ["r", "x", null],
      ["r", "y", null],
    ],
    [
      ["r", "x", 1],
      ["r", "y", null],
    ],
  ],
  [
    [
      ["r", "x", null],
      ["r", "y", null],
    ],
    [
      ["r", "x", null],
      ["r", "y", 1],
    ],
  ],
];

const longForkRun = (): ReportInput => {
  const events: OpEvent[] = [];
  for (const type of ["invoke", "ok"] as const) {
    for (const [process, [value, result]] of FORK.entries()) {
      events.push({
        index: events.length,
        time: events.length * 1e6,
        process,
        type,
        f: "txn",
        key: null,
        value: type === "ok" ? result : value,
      });
    }
  }
  const history = pairEvents(events);
  return toReportInput(history, checkLongFork(history));
};

export const WORKLOADS: { readonly [name: string]: () => ReportInput } = {
  set: setRun,
  bank: bankRun,
  queue: queueRun,
  counter: counterRun,
  "unique-ids": idsRun,
  "long-fork": longForkRun,
};

export const hostileSet = (): ReportInput => setRun(HOSTILE);
