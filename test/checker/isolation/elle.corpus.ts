/**
 * Compares the isolation checker with Elle's verdicts on Elle's own tests and on some hundred other
 * histories, each with several expectations. Every difference must be of a kind that
 * `checker/isolation/README.md` lists.
 */

import { readFileSync } from "node:fs";
import { expect, test } from "vitest";
import type { TxnHistory } from "../../../checker/history/transaction-columns.js";
import type { ExplainedAnomaly } from "../../../checker/isolation/details.js";
import { levelProblems } from "../../../checker/isolation/levels.js";
import { type Row, readRows } from "./elle-corpus.js";
import { check, readEvents } from "./txns.js";

const FILES = ["edge", "generated", "false-alarms", "elle-tests", "recorded"];
const WEAKEST = ["read-uncommitted", "read-committed"];
const OF_ORDER = ["incompatible-order", "G0", "duplicate-elements"];
const ASSUMPTIONS = ["wfr-keys?", "sequential-keys?", "linearizable-keys?"] as const;

const missesOwnWrite = ({ type, transactions: [txn] }: ExplainedAnomaly): boolean =>
  type === "internal" &&
  txn!.value.some(
    ([f, key], at) =>
      f === "r" && txn!.value.slice(0, at).some((mop) => mop[0] !== "r" && mop[1] === key),
  );

/** The kind of difference, in the words of the README; null: it has none of them. */
function classify(
  history: TxnHistory | null,
  { options, expected }: Row["checks"][number],
): string | null {
  const models =
    "consistency-models" in options
      ? (options["consistency-models"] ?? [])
      : ["strict-serializable"];
  if (
    models.length === 0 ||
    (options.anomalies ?? []).length > 0 ||
    levelProblems(models).length > 0
  ) {
    return "single anomalies are forbidden";
  }
  if (history === null) return "the file is refused";
  const { status, details } = check(history, { consistency: models });
  let elle: "valid" | "unknown" | "invalid" | "error" | "timeout";
  if (expected.valid === true) elle = "valid";
  else if (expected.valid === false) elle = "invalid";
  else elle = expected.valid;

  if (elle === status) return "same verdict";
  if (elle === "error" || elle === "timeout") return "Elle fails";
  if (history.hasRepeats) return "values are not unique";
  if (status === "unknown") return null;
  if (elle === "unknown") return "Elle infers no dependency";
  if (status === "invalid") {
    const types = details.anomalyTypes;
    if (types.includes("future-read") || types.includes("garbage-read")) {
      return "reads of values that nobody had written";
    }
    if (types.includes("internal") && models.includes("repeatable-read")) {
      return "two reads of a key differ";
    }
    if (types.includes("internal") && details.anomalies.some(missesOwnWrite)) {
      return "a transaction misses its own write";
    }
    if (history.workload === "rw-register") {
      return "cycles through writes whose order Elle does not infer";
    }
    const disagrees = (): boolean =>
      check(history, { consistency: ["serializable"] }).details.anomalyTypes.includes(
        "incompatible-order",
      );
    if (types.join() === "G0" && models.every((model) => WEAKEST.includes(model)) && disagrees()) {
      return "write cycles where reads of a list disagree";
    }
    return (details.lostAppends?.lost ?? 0) > 0 ? "cycles through appends that nobody read" : null;
  }
  // Strict serializability implies what these options assume.
  const isAssumed =
    ASSUMPTIONS.some((name) => options[name] === true) && !models.includes("strict-serializable");
  if (isAssumed || "transaction-order" in options) return "Elle was given the order of writes";
  const isWeak = models.every((model) => WEAKEST.includes(model));
  return isWeak && expected.anomaly_types.every((type) => OF_ORDER.includes(type))
    ? "lists at the two weakest levels"
    : null;
}

test("every difference from Elle's verdicts is of a documented kind", () => {
  const counts = new Map<string, number>();
  const unexplained: string[] = [];
  for (const row of FILES.flatMap(readRows)) {
    if (row.workload === "closed-predicate") continue;
    const read = readEvents(row.history, row.workload);
    for (const one of row.checks) {
      const kind = classify(read.ok ? read.transactions : null, one);
      if (kind === null) unexplained.push(`${row.name} ${JSON.stringify(one)}`);
      else counts.set(kind, (counts.get(kind) ?? 0) + 1);
    }
  }
  process.stdout.write(
    [...counts].map(([kind, count]) => `${String(count).padStart(5)} ${kind}\n`).join(""),
  );
  expect(unexplained).toEqual([]);
  const readme = readFileSync(
    new URL("../../../checker/isolation/README.md", import.meta.url),
    "utf8",
  );
  expect([...counts.keys()].filter((kind) => !readme.includes(`| ${kind} |`))).toEqual([]);
  expect(counts.get("same verdict")).toBeGreaterThan(2000);
});
