/** A violation as plain text, for the terminal and for campaigns: a title, the cause, and a drawing of the counterexample. */

import { drawOperations } from "../../checker/counterexample/picture.js";
import type { ShownEdge, ShownTransaction } from "../../checker/isolation/details.js";
import { describeVerdict, nameViolatedProperty } from "../../checker/judge.js";
import { isPredicateStep } from "../../checker/model/signatures.js";
import type { Verdict } from "../../checker/verdict.js";
import { capitalize, formatOperation, truncate } from "./chart/format.js";
import { escapeInvisible } from "./chart/html.js";
import { sentenceText } from "./sentence.js";
import type { IllustratedViolation, Picture } from "./violations.js";

const PICTURE_LINES_MAX = 6;

export interface Finding {
  readonly title: string;
  readonly cause: string;
  readonly picture: readonly string[];
}

/** `verdicts`: those of the run. Lines of the picture are at most `columns` long. */
export function describeFinding(
  { violation, picture }: IllustratedViolation,
  verdicts: readonly Verdict<unknown>[],
  columns: number,
): Finding {
  const { checker, pattern, what, why } = violation;
  const violated = verdicts.find((verdict) => verdict.checker === checker);
  // A suspicion about the client is more important than faults and settings.
  const suspicion = violated?.suspicion;
  return {
    title: `${violated === undefined ? checker : describeViolatedClaim(violated)}: ${pattern}`,
    cause: sentenceText([...what, " ", ...(suspicion === undefined ? why : [capitalize(suspicion.because)])]),
    picture: drawPicture(picture, columns),
  };
}

const describeViolatedClaim = (verdict: Verdict<unknown>): string =>
  ["isolation", "consistency"].includes(verdict.checker)
    ? `not ${nameViolatedProperty(verdict)}`
    : describeVerdict(verdict);

/** Includes only operations on the keys of the anomaly, if these are known. */
function formatTransaction(
  { name, process, type, value }: ShownTransaction,
  edges: readonly ShownEdge[],
  columns: number,
): string {
  const keys = new Set(edges.map(({ key }) => JSON.stringify(key)));
  const relevant = value.filter(([f, key]) => isPredicateStep(f) || keys.has(JSON.stringify(key)));
  const shown = relevant.length === 0 ? value : relevant;
  const who = `  ${name}  client ${process}: `;
  return escapeInvisible(who + formatOperation({ f: "", type, value: shown }, columns - who.length).trimStart());
}

function drawPicture(picture: Picture, columns: number): readonly string[] {
  if (picture.kind === "replicas") return [];
  if (picture.kind === "log")
    return picture.lines.slice(-PICTURE_LINES_MAX).map((line) => truncate(`  ${escapeInvisible(line)}`, columns));
  if (picture.kind === "transactions") {
    const lines = picture.transactions.map((txn) => formatTransaction(txn, picture.edges, columns));
    const hidden = lines.length - PICTURE_LINES_MAX + 1;
    return hidden <= 1
      ? lines
      : [...lines.slice(0, PICTURE_LINES_MAX - 1), `  ${hidden} more transactions: see the report`];
  }
  const operations =
    picture.kind === "intervals"
      ? picture.operations
      : [picture.source, picture.write, picture.read].filter((op) => op !== null);
  if (operations.length === 0) return [];
  const lines = drawOperations(operations, columns).split("\n");
  return lines.length > PICTURE_LINES_MAX
    ? [`  ${operations.length} operations contradict each other: see the report`]
    : lines;
}
