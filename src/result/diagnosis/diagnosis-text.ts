/**
 * A diagnosis as plain text, for the terminal, CI, test frameworks, campaigns and the list of runs.
 */

import { formatCount, formatTable } from "../../../checker/base/text.js";
import { drawOperations, nameRow } from "../../../checker/counterexample/picture.js";
import { listOrderLines } from "../../../checker/counterexample/steps.js";
import { describeVerdict, isEvidence, type RunVerdict } from "../../../checker/judge.js";
import type { ShownOperation } from "../../../checker/linearizability/details.js";
import { sentenceText } from "../../../checker/sentence.js";
import { capitalize, escapeInvisible, formatOperation, formatTransactionSteps } from "./format.js";
import {
  abridge,
  describeExample,
  fill,
  formatSteps,
  listStepRows,
  PICTURE_LINES_MAX,
  quoteLines,
  STEPS_MAX,
  separate,
  TEXT_LINES_MAX,
} from "./story-text.js";
import { explainTable, listTableCells, type TrialTable } from "./trial-table.js";
import type { IllustratedViolation, Picture, Violation } from "./violations.js";

/**
 * The sentences that follow the counterexample: its meaning, its circumstances, and what still
 * holds.
 */
export const describeRest = ({ meaning, circumstances, holds }: Violation): string =>
  [meaning, circumstances, holds].filter((text) => text !== "").join(" ");

/** The faults of the last steps on one line, such as `Steps: 1. No fault. 2. n1 cut off.` */
const describeSteps = (steps: readonly string[]): string =>
  steps.length === 0
    ? ""
    : ["Steps:", ...steps.map((text, i) => `${i + 1}. ${text}`).slice(-STEPS_MAX)].join(" ");

/** Describes the required checks that could not decide. They are shown beside any violation. */
export const listUndecided = ({ verdicts, expectedChecks }: RunVerdict): readonly string[] =>
  verdicts
    .filter(
      (check) =>
        check.status === "unknown" && expectedChecks.includes(check.checker) && !isEvidence(check),
    )
    .map((check) => `${capitalize(describeVerdict(check))}. ${capitalize(check.because)}`);

/** Returns the verdict with its `because` replaced by the description of these violations. */
export function addFindings(
  verdict: RunVerdict,
  violations: readonly IllustratedViolation[],
): RunVerdict {
  if (violations.length === 0) return verdict;

  const texts = violations.map(({ violation, picture }) => {
    const log = picture.kind === "log" ? picture.lines.slice(0, PICTURE_LINES_MAX) : [];
    const quoted = log.length === 0 ? "" : `It says: ${log.join(" | ")}.`;
    return [
      `${capitalize(violation.title)}.`,
      describeExample(violation),
      describeSteps(violation.steps),
      quoted,
      describeRest(violation),
    ];
  });

  const because = [...texts.flat(), ...listUndecided(verdict)]
    .filter((text) => text !== "")
    .join(" ");
  return { ...verdict, because };
}

/**
 * Formats each defect in full: with its picture, its definition and its circumstances. By default
 * the defects have numbered titles only if there are several.
 */
export function explainFindings(
  violations: readonly IllustratedViolation[],
  columns: number,
  hasTitles = violations.length > 1,
): readonly string[] {
  const indent = hasTitles ? "   " : "";
  const width = columns - indent.length;

  return violations.flatMap((finding, i) => {
    const { violation } = finding;
    // What follows a long sentence may say that it is only an excerpt, so that is never abridged.
    const what = sentenceText(violation.what);
    const example =
      fill(what, width).length > TEXT_LINES_MAX
        ? [...abridge(what, width), ...fill(sentenceText(violation.why), width)]
        : fill(describeExample(violation), width);
    const drawing = drawFinding(finding, width);
    const rest = abridge(describeRest(violation), width);
    const lines =
      drawing.length === 0 ? separate([...example, ...rest]) : separate(example, drawing, rest);
    const heading = hasTitles ? [`${i + 1}. ${escapeInvisible(capitalize(violation.title))}`] : [];
    return [...heading, ...lines.map((line) => line && indent + line)];
  });
}

/** The whole story of a finding and the picture of its operations, as far as it has them. */
function drawFinding({ picture, story }: IllustratedViolation, columns: number): readonly string[] {
  const steps = formatSteps(listStepRows(story?.steps ?? [], Infinity), columns).flat();
  return separate(steps, drawPicture(picture, columns)).slice(0, -1);
}

/** Formats the table of trials and its note, followed by an empty line. */
export function formatTrialTable(table: TrialTable | null): readonly string[] {
  if (table === null) return [];

  const note = explainTable(table);
  return [
    ...formatTable(listTableCells(table).map((row) => row.map(escapeInvisible))),
    ...(note === "" ? [] : [note]),
    "",
  ];
}

/**
 * Formats the columns of the table that decide the verdict and have any answer. They need no note.
 * An empty line follows.
 */
export function formatBriefTable(table: TrialTable | null): readonly string[] {
  if (table === null) return [];

  const cells = listTableCells(table);
  const isShown = cells[0]!.map(
    (_, i) =>
      table.columns[i - 1]?.isRequired !== false &&
      cells.slice(1).some((row) => !row[i]!.startsWith("?")),
  );
  const rows = cells.map((row) => row.filter((_, i) => isShown[i]).map(escapeInvisible));
  return separate(rows[0]!.length > 1 ? formatTable(rows) : []);
}

/** Draws a picture as a few lines of text. Operations that are too many to draw are listed. */
export function drawPicture(picture: Picture, columns: number): readonly string[] {
  if (picture.kind === "replicas") return [];

  if (picture.kind === "log") {
    return quoteLines(picture.lines.slice(0, PICTURE_LINES_MAX), columns);
  }

  if (picture.kind === "transactions") {
    const lines = picture.transactions.map((txn) => {
      const who = `  ${txn.name}  client ${txn.process}: `;
      return escapeInvisible(
        who + formatTransactionSteps(txn, picture.edges, columns - who.length),
      );
    });
    if (lines.length <= PICTURE_LINES_MAX) return lines;

    const shown = lines.slice(0, PICTURE_LINES_MAX - 1);
    return [...shown, `  ${lines.length - shown.length} more transactions: see the HTML report`];
  }

  if (picture.kind === "intervals" && picture.order !== undefined) {
    return listOrderLines(picture.order, columns - 2).map((line) => `  ${escapeInvisible(line)}`);
  }

  const operations =
    picture.kind === "intervals"
      ? picture.operations
      : [picture.source, picture.write, picture.read].filter((op) => op !== null);
  if (operations.length === 0) return [];

  // Without their invocations, operations have no intervals to draw.
  if (operations.some(({ invoked, completed }) => invoked === completed)) {
    return listOperations(operations, columns);
  }

  const lines = drawOperations(operations, columns).split("\n");
  return lines.length > PICTURE_LINES_MAX ? listOperations(operations, columns) : lines;
}

/**
 * Lists the operations of a proof with their events. Those that repeat the one before share its
 * line. A list that is still long keeps its beginning and its end.
 */
function listOperations(operations: readonly ShownOperation[], columns: number): readonly string[] {
  const rows: { readonly text: string; readonly alike: ShownOperation[] }[] = [];
  for (const op of operations.toSorted((a, b) => a.invoked - b.invoked)) {
    const what = formatOperation(op, Math.floor(columns / 2));
    const text = `${nameRow(op)}: ${what}${OUTCOMES[op.type]}`;
    const last = rows.at(-1);
    if (last?.text === text && last.alike[0]!.key === op.key) last.alike.push(op);
    else rows.push({ text, alike: [op] });
  }

  const lines = rows.map(({ text, alike }) => {
    const { invoked, completed } = alike.at(-1)!;
    const times = alike.length === 1 ? "" : `${formatCount(alike.length, "time")}, `;
    const events = [...new Set([alike[0]!.invoked, completed ?? invoked])];
    return escapeInvisible(`  ${text} (${times}#${events.join(" to #")})`);
  });
  if (lines.length <= 2 * PICTURE_LINES_MAX + 1) return lines;

  const omitted = rows.slice(PICTURE_LINES_MAX, -PICTURE_LINES_MAX).flatMap(({ alike }) => alike);
  return [
    ...lines.slice(0, PICTURE_LINES_MAX),
    `  … ${formatCount(omitted.length, "more operation")}, which kvtest check --html FILE shows`,
    ...lines.slice(-PICTURE_LINES_MAX),
  ];
}

const OUTCOMES: { readonly [type in ShownOperation["type"]]: string } = {
  ok: "",
  fail: ", failed",
  info: ", outcome unknown",
};
