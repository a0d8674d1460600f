/**
 * Formats an anomaly for terminals: its cycle, its transactions, and its edges with their reasons.
 */

import { wrapAfter } from "../base/text.js";
import type { ExplainedAnomaly, ShownEdge, ShownTransaction } from "../isolation/details.js";
import { isPredicateStep } from "../model/signatures.js";
import { formatElement, formatKey } from "./transaction-names.js";

/**
 * Draws an anomaly of the isolation checker as lines of text, without a final newline.
 *
 * @param width The number of columns at which lines are wrapped.
 */
export const drawAnomalyText = (anomaly: ExplainedAnomaly, width = 100): string => {
  const lines = [anomaly.type, ...drawEdges(anomaly, width), ""];
  for (const txn of anomaly.transactions) {
    lines.push(...wrapAfter(`  ${txn.name}  `, describeTransaction(txn), width));
  }
  if (anomaly.omitted > 0) lines.push(`  (${anomaly.omitted} more transactions)`);
  lines.push("");

  if (!isCycle(anomaly.type)) lines.push(...wrapAfter("  ", anomaly.because, width));
  if (!hasExtraSteps(anomaly)) return lines.join("\n");

  if (!isCycle(anomaly.type)) lines.push("");
  const isClosed = isClosedCycle(anomaly);
  for (const [i, { from, to, kind, because }] of anomaly.edges.entries()) {
    const ending = isClosed && i === anomaly.edges.length - 1 ? ": a contradiction" : "";
    const relation = kind === "differs" ? "≠" : "<";
    const joined = from === to ? `in ${from}` : `${from} ${relation} ${to}`;
    lines.push(...wrapAfter(`  ${joined}  `, `${because}${ending}`, width));
  }
  return lines.join("\n");
};

/**
 * Whether the anomaly is a cycle of dependencies. A cycle is explained by its edges, and any other
 * anomaly by its sentence.
 */
const isCycle = (type: string): boolean => /^(G0|G1c|G-single|G-nonadjacent|G2)/.test(type);

/** Whether each edge starts where the previous edge ends, and the first where the last ends. */
const isClosedCycle = ({ edges }: ExplainedAnomaly): boolean =>
  edges.length > 1 &&
  edges.every(
    ({ kind, from, to }, i) => isArrow(kind) && from !== to && from === edges.at(i - 1)?.to,
  );

/** Whether the edges contain more information than the sentence. */
const hasExtraSteps = (anomaly: ExplainedAnomaly): boolean =>
  isCycle(anomaly.type) || anomaly.edges.some(({ because }) => because !== anomaly.because);

/** Whether edges of this kind have a direction. Contradicting reads have none. */
const isArrow = (kind: ShownEdge["kind"]): boolean => kind !== "differs" && kind !== "own";

/** Describes a transaction, as in "client 3, ok, events 4 to 9: r x [1, 2] · append y 3". */
const describeTransaction = (txn: ShownTransaction): string => {
  const events =
    txn.invoked === null || txn.completed === null
      ? `event ${txn.invoked ?? txn.completed ?? "unknown"}`
      : `events ${txn.invoked} to ${txn.completed}`;
  return `client ${txn.process}, ${txn.type}, ${events}: ${txn.value.map(formatMicroOp).join(" · ")}`;
};

const formatMicroOp = ([f, key, value]: ShownTransaction["value"][number]): string => {
  const subject = isPredicateStep(f) ? formatElement(key) : formatKey(key);
  return `${f} ${subject} ${value === null ? "nil" : formatElement(value)}`;
};

/**
 * Draws the edges as in "T1 ─rw→ T2 ─wr→ T1", wrapped to the width. An edge that does not continue
 * the previous edge starts a new line.
 */
const drawEdges = ({ edges }: ExplainedAnomaly, width: number): readonly string[] => {
  const [first] = edges;
  if (first === undefined) return [];

  const lines: string[] = [];
  let line = `  ${first.from}`;
  let end = first.from;
  for (const { from, kind, to } of edges) {
    const part = ` ─${kind}${kind === "differs" ? "─" : "→"} ${to}`;
    if (from !== end || line.length + part.length > width) {
      lines.push(line);
      line = from === end ? "    " : `  ${from}`;
    }
    line += part;
    end = to;
  }
  return ["", ...lines, line];
};
