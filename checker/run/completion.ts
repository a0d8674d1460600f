/** Checks that a database was tested to the end: a database that stops answering contradicts nothing. */

import { countEach } from "../base/lists.js";
import { formatCount } from "../base/text.js";
import type { History, Operation } from "../history/operation.js";
import { columnsOf, OK, rowsByCompletion } from "../history/operation-columns.js";
import type { Verdict } from "../verdict.js";
import { countMainOperations, type RunRecord } from "./run-record.js";
import { effectsOfRow } from "./vacuity.js";

export interface CompletionDetails {
  readonly interrupted: boolean;
  /** Whether the database worked after the last fault, however little it did before. */
  readonly recovered: boolean;
  /** What is missing for a pass; empty if nothing is. */
  readonly reasons: readonly string[];
}

/**
 * `valid` if the run reached its end and, after the last fault, the database accepted a write, answered all final reads and
 * served clients on every node that should. Otherwise `unknown`, with what is missing and where. Never `invalid`.
 */
export function checkCompletion(history: History, record: RunRecord | null): Verdict<CompletionDetails> {
  const { atEnd, before } =
    record?.end === "complete"
      ? listMissing(history, record)
      : { atEnd: [describeEarlyEnd(history, record)], before: [] };
  const reasons = [...atEnd, ...before];
  return {
    checker: "completed",
    status: reasons.length === 0 ? "valid" : "unknown",
    because:
      reasons.length === 0
        ? "After the last fault, a write and all final reads succeeded."
        : `Inconclusive: ${reasons.join("; ")}.`,
    witness: [],
    details: { interrupted: record?.end === "interrupted", recovered: atEnd.length === 0, reasons },
  };
}

function describeEarlyEnd({ run = [] }: History, record: RunRecord | null): string {
  if (record === null) return "the history does not record how the run ended";
  return record.end === "interrupted"
    ? `the run was interrupted after ${((run.at(-1)?.time ?? 0) / 1e9).toFixed(1)} s`
    : "the run was interrupted: its history stops before the end";
}

/** What is missing in the final phase, and before it. */
function listMissing(history: History, record: RunRecord): Record<"atEnd" | "before", readonly string[]> {
  const columns = columnsOf(history);
  const { count, type, f, names, node, nodes, completed } = columns;
  const mainCount = countMainOperations(history);
  const service = new Service(record.serving);
  let next = 0;
  for (const row of rowsByCompletion(completed)) {
    while ((history.faults[next]?.index ?? Infinity) < completed[row]!) service.addFault(history.faults[next++]!);
    if (names[f[row]!] === "dump") continue;
    const { writes } = effectsOfRow(columns, row, record.operations);
    if (type[row] === OK) service.add(nodes[node[row]!] ?? "", writes, row >= mainCount);
    else if (writes) service.addFailedWrite(nodes[node[row]!] ?? "", columns.errors.get(row) ?? null);
  }
  const failed = Array.from({ length: count - mainCount }, (_, i) => columns.operation(mainCount + i)).filter(
    (op) => op.type !== "ok" && op.f !== "dump",
  );
  const errorOn = (those: readonly string[]) => quoteError(failed.filter((op) => those.includes(op.node ?? "")));
  const { hasWrite, silent, readOnly } = service.assess();
  const after = history.faults.length === 0 ? "at the end" : "after the last fault";
  const hasServed = (name: string): boolean =>
    type.some((one, row) => one === OK && nodes[node[row]!] === name && names[f[row]!] !== "dump");
  const hint =
    silent.length < record.serving.length && !silent.some(hasServed)
      ? ' (if they need not, name the others or "leader" in clientNodes of the definition)'
      : "";
  const reasons = [
    ...(silent.length === 0 ? [] : [`${silent.join(", ")} served no operation ${after}${errorOn(silent)}${hint}`]),
    ...(hasWrite ? [] : [`no write succeeded ${after}${silent.length === 0 ? quoteError(failed) : ""}`]),
    ...(!hasWrite || readOnly.length === 0
      ? []
      : [`${readOnly.join(", ")} accepted writes before, but none ${after}${errorOn(readOnly)}`]),
  ];
  const succeeded = type.subarray(0, mainCount).reduce((sum, one) => sum + Number(one === OK), 0);
  const before: string[] = [];
  if (hasWrite && !service.hasEarlierWrite) before.push("no write succeeded before the final phase");
  else if (succeeded < Math.min(FEW_SUCCESSES, SUCCESS_SHARE_MIN * mainCount))
    before.push(`only ${succeeded} of ${formatCount(mainCount, "operation")} succeeded before the final phase`);
  if (record.hasFinalReads) return { atEnd: reasons, before };
  const unread = [...new Set(failed.slice(-LAST_ATTEMPTS).flatMap((op) => op.node ?? []))].sort();
  const where = unread.length === 0 ? "" : ` on ${unread.join(", ")}`;
  const last = failed.at(-1);
  // A workload may read with another operation, such as taking a lock to see that it is free.
  const how = last === undefined || last.f === "read" || last.key === null ? "" : ` (${last.f} of ${last.key})`;
  const unfinished = `the final reads${how} did not succeed${where}${reasons.length === 0 ? errorOn(unread) : ""}`;
  return { atEnd: [...reasons, unfinished], before };
}

/** Long faults may let almost everything fail. That is no test only if the successes are also few. */
const SUCCESS_SHARE_MIN = 0.05;
const FEW_SUCCESSES = 50;

/** Failed final reads are repeated until kvtest gives up, so the last failures are theirs. */
const LAST_ATTEMPTS = 20;
const ERROR_LENGTH_MAX = 120;

function quoteError(failed: readonly Operation[]): string {
  const [first] = [...countEach(failed.flatMap(({ error }) => error ?? []))].sort(([, a], [, b]) => b - a);
  if (first === undefined) return "";
  return `: ${formatCount(first[1], "operation")} ended with "${first[0].slice(0, ERROR_LENGTH_MAX)}"`;
}

/** Where only a leader accepts writes, it may hand over unnoticed, but not again and again without refusing or failing one. */
const SMOOTH_TURNS_MIN = 3;
/** It does not change this often between two faults. */
const TURNS_MIN = 6;
/** During other faults than kills, it may be deposed again and again. */
const TURNS_IN_FAULT_MIN = 20;

/** Which nodes work at the end of a run. A run continues its final phase until nothing is missing here. */
export class Service {
  readonly #serving: readonly string[];
  /** Nodes that have served, and that have accepted a write, in the final phase. */
  readonly #served = new Set<string>();
  readonly #written = new Set<string>();
  /** Nodes that have accepted a write before. */
  readonly #writers = new Set<string>();
  /** Without kills. */
  #activeFaults = 0;
  #lastWriter: string | null = null;
  #turns = 0;
  #hasSeveralWriters = false;
  /** The nodes of the latest turns, since which there was no fault, and none of them refused a write or left it unanswered. */
  #smoothTurns: string[] = [];

  /** `serving`: as in `RunPlan`. */
  constructor(serving: readonly string[]) {
    this.#serving = serving;
  }

  /** Without a write in the main phase, the database was only tested after its faults and its load had ended. */
  get hasEarlierWrite(): boolean {
    return this.#writers.size > 0;
  }

  addFault({ f, phase }: { readonly f: string; readonly phase: "begin" | "end" }): void {
    if (f !== "kill") this.#activeFaults += phase === "begin" ? 1 : -1;
    this.#turns = 0;
    this.#smoothTurns = [];
  }

  /** Adds a write that failed or whose outcome is unknown. A compare-and-set that found another value is an answer. */
  addFailedWrite(node: string, error: string | null): void {
    if (error?.startsWith("mismatch") !== true && this.#smoothTurns.includes(node)) this.#smoothTurns = [];
  }

  /** Adds a successful operation when it completes. */
  add(node: string, isWrite: boolean, isFinal: boolean): void {
    if (isFinal) this.#served.add(node);
    if (!isWrite) return;
    (isFinal ? this.#written : this.#writers).add(node);
    if (!isFinal && node !== this.#lastWriter && !this.#hasSeveralWriters) {
      const turnsMin = this.#activeFaults === 0 ? TURNS_MIN : TURNS_IN_FAULT_MIN;
      this.#hasSeveralWriters = ++this.#turns >= turnsMin || this.#smoothTurns.push(node) >= SMOOTH_TURNS_MIN;
    }
    this.#lastWriter = node;
  }

  /**
   * `silent`: nodes that should serve clients and have not. `readOnly`: nodes that accept no write any more, in a database
   * whose nodes took turns at accepting them.
   */
  assess(): { readonly hasWrite: boolean; readonly silent: readonly string[]; readonly readOnly: readonly string[] } {
    const isReadOnly = (node: string): boolean =>
      this.#served.has(node) && this.#writers.has(node) && !this.#written.has(node);
    return {
      hasWrite: this.#written.size > 0,
      silent: this.#serving.filter((node) => !this.#served.has(node)),
      readOnly: this.#hasSeveralWriters ? this.#serving.filter(isReadOnly) : [],
    };
  }
}
