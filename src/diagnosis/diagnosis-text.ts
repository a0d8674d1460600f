/**
 * A diagnosis as plain text, for the terminal, CI, test frameworks, campaigns and the list of runs.
 */

import { formatCount, formatTable, wrap } from "../../checker/base/text.js";
import { drawOperations } from "../../checker/counterexample/picture.js";
import { listOrderLines } from "../../checker/counterexample/steps.js";
import type { ShownEdge, ShownTransaction } from "../../checker/isolation/details.js";
import { describeVerdict, isEvidence, type RunVerdict } from "../../checker/judge.js";
import { isPredicateStep } from "../../checker/model/signatures.js";
import { excerptLog } from "../../checker/run/logs.js";
import { joinSentences, sentenceText } from "../../checker/sentence.js";
import { capitalize, escapeInvisible, formatOperation, truncate } from "./format.js";
import type { StoryStep } from "./story.js";
import { explainTable, listTableCells, type TrialTable } from "./trial-table.js";
import type { IllustratedViolation, Picture, Violation } from "./violations.js";

// These limits keep a finding short enough for a terminal. The HTML report shows all of it.
const PICTURE_LINES_MAX = 6;
const TEXT_LINES_MAX = 6;
const LOG_LINES_MAX = 3;
const PROOF_LINES_MAX = 10;

const STACK_FRAME = /^\s*at /;

/** Keeps only the first frame of a stack trace, so that the end of a log still shows the error. */
const shortenStacks = (lines: readonly string[]): readonly string[] =>
  lines.filter((line, i) => !STACK_FRAME.test(line) || !STACK_FRAME.test(lines[i - 1] ?? ""));

/** The counterexample in words. */
export const describeExample = ({ what, why }: Violation): string =>
  sentenceText(joinSentences(what, why));

/**
 * The sentences that follow the counterexample: its meaning, its circumstances, and what still
 * holds.
 */
export const describeRest = ({ meaning, circumstances, holds }: Violation): string =>
  [meaning, circumstances, holds].filter((text) => text !== "").join(" ");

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
    const log =
      picture.kind === "log" ? excerptLog(shortenStacks(picture.lines), LOG_LINES_MAX) : [];
    const quoted = log.length === 0 ? "" : `It ends with: ${log.join(" | ")}.`;
    return [
      `${capitalize(violation.title)}.`,
      describeExample(violation),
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
 * Formats each defect with its picture, in lines of at most `columns` characters. By default the
 * defects have numbered titles only if there are several.
 */
export function formatFindings(
  violations: readonly IllustratedViolation[],
  columns: number,
  hasTitles = violations.length > 1,
): readonly string[] {
  const indent = hasTitles ? "   " : "";
  const width = columns - indent.length;
  // Keys and values come from the database, and may contain control characters.
  const fill = (text: string): readonly string[] =>
    text === "" ? [] : wrap(escapeInvisible(text), width);
  const isLong = (text: string): boolean => fill(text).length > TEXT_LINES_MAX;
  const abridge = (text: string): readonly string[] =>
    isLong(text)
      ? [...fill(text).slice(0, TEXT_LINES_MAX - 1), "… see the HTML report"]
      : fill(text);

  return violations.flatMap((finding, i) => {
    const { violation, story } = finding;
    const drawing = drawFinding(finding, width);
    const { why } = story ?? violation;
    // The second part names the faults, so it is never abridged.
    const what = sentenceText(violation.what);
    const example = isLong(what)
      ? [...abridge(what), ...fill(sentenceText(why))]
      : fill(describeExample({ ...violation, why }));
    const lines = [
      ...example,
      ...(drawing.length === 0 ? [] : ["", ...drawing, ""]),
      ...abridge(describeRest(violation)),
    ];
    const heading = hasTitles ? [`${i + 1}. ${escapeInvisible(capitalize(violation.title))}`] : [];
    return [
      ...heading,
      ...lines.map((line) => line && indent + line),
      ...(lines.at(-1) === "" ? [] : [""]),
    ];
  });
}

/** The story of a finding and the picture of its operations, as far as it has them. */
export function drawFinding(
  { violation, picture, story }: IllustratedViolation,
  columns: number,
): readonly string[] {
  const steps = formatStory(story?.steps ?? [], columns);
  // A story shows a missed write in full. Other proofs may rest on how their operations overlap.
  const drawn = story && violation.missed !== null ? [] : drawPicture(picture, columns);
  return steps.length > 0 && drawn.length > 0 ? [...steps, "", ...drawn] : [...steps, ...drawn];
}

/**
 * Formats a paragraph for each step. An operation of the proof gets a marked line of its own, but
 * those in the middle of a long proof are only counted.
 */
function formatStory(steps: readonly StoryStep[], columns: number): readonly string[] {
  const margin = 4;
  const proof = steps.flatMap(({ events }) => events).filter(({ kind }) => kind === "proof");
  const middle = new Set(proof.slice(PROOF_LINES_MAX / 2, -PROOF_LINES_MAX / 2));

  return steps.flatMap(({ faults, summary, events }, i) => {
    const parts = [{ mark: `${i + 1}. `, text: `${sentenceText(faults)} ${summary}`.trim() }];
    const omitted = events.filter((event) => middle.has(event));
    const gap = `… ${formatCount(omitted.length, "more operation")} of the proof: see the HTML report`;
    for (const event of events) {
      if (event === omitted[0]) parts.push({ mark: "> ", text: gap }, { mark: "", text: "" });
      if (middle.has(event)) continue;

      const { kind, text } = event;
      if (kind === "proof") parts.push({ mark: "> ", text }, { mark: "", text: "" });
      else if (kind === "note") parts.at(-1)!.text += ` ${text}`;
    }

    return parts
      .filter(({ text }) => text !== "")
      .flatMap(({ mark, text }) =>
        wrap(escapeInvisible(text), columns - margin).map(
          (line, row) => (row === 0 ? mark : "").padStart(margin) + line,
        ),
      );
  });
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
 * Formats a transaction in one line, with only its steps on the keys of the anomaly, if it has any.
 */
function formatTransaction(
  { name, process, type, value }: ShownTransaction,
  edges: readonly ShownEdge[],
  columns: number,
): string {
  const keys = new Set(edges.map(({ key }) => JSON.stringify(key)));
  const relevant = value.filter(([f, key]) => isPredicateStep(f) || keys.has(JSON.stringify(key)));
  const shown = relevant.length === 0 ? value : relevant;

  // The name of the transaction stands in the place of the operation's, which is therefore empty.
  const who = `  ${name}  client ${process}: `;
  return escapeInvisible(
    who + formatOperation({ f: "", type, value: shown }, columns - who.length).trimStart(),
  );
}

/** Draws a picture as a few lines of text. A picture that is too large points to the report. */
export function drawPicture(picture: Picture, columns: number): readonly string[] {
  if (picture.kind === "replicas") return [];

  if (picture.kind === "log") {
    return excerptLog(shortenStacks(picture.lines), PICTURE_LINES_MAX).map((line) =>
      truncate(`  ${escapeInvisible(line)}`, columns),
    );
  }

  if (picture.kind === "transactions") {
    const lines = picture.transactions.map((txn) => formatTransaction(txn, picture.edges, columns));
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

  const lines = drawOperations(operations, columns).split("\n");
  return lines.length > PICTURE_LINES_MAX
    ? [`  ${operations.length} operations contradict each other: see the HTML report`]
    : lines;
}
