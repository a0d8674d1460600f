/**
 * A diagnosis as plain text, for the terminal, CI, test frameworks, campaigns and the list of runs.
 */

import { formatCount, formatTable, wrap } from "../../checker/base/text.js";
import { drawOperations } from "../../checker/counterexample/picture.js";
import { listOrderLines } from "../../checker/counterexample/steps.js";
import { describeVerdict, isEvidence, type RunVerdict } from "../../checker/judge.js";
import { joinSentences, sentenceText } from "../../checker/sentence.js";
import { capitalize, escapeInvisible, formatTransactionSteps, truncate } from "./format.js";
import type { StoryEvent, StoryStep } from "./story.js";
import type { NewLine } from "./trace.js";
import { explainTable, listTableCells, type TrialTable } from "./trial-table.js";
import type { IllustratedViolation, Picture, Violation } from "./violations.js";

/** The width of a text that is kept in the results of a suite, and printed later. */
export const STORED_COLUMNS = 95;

// These limits keep a finding short enough for a terminal. The HTML report shows all of it.
const PICTURE_LINES_MAX = 6;
const TEXT_LINES_MAX = 6;
const PROOF_LINES_MAX = 10;
const STEPS_MAX = 15;

/** The counterexample in words. */
export const describeExample = ({ what, why }: Violation): string =>
  sentenceText(joinSentences(what, why));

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

/** Wraps a text. Keys and values come from the database, and may contain control characters. */
const fill = (text: string, columns: number): readonly string[] =>
  text === "" ? [] : wrap(escapeInvisible(text), columns);

/** Like `fill`, but a long text loses its end. */
function abridge(text: string, columns: number): readonly string[] {
  const lines = fill(text, columns);
  if (lines.length <= TEXT_LINES_MAX) return lines;
  return [...lines.slice(0, TEXT_LINES_MAX - 1), "… see the HTML report"];
}

/** Puts an empty line after each paragraph that has any lines. */
const separate = (...paragraphs: readonly (readonly string[])[]): readonly string[] =>
  paragraphs.flatMap((lines) => (lines.length === 0 ? [] : [...lines, ""]));

/** The parts of the story of a violation, as lines. */
export interface ShortText {
  readonly steps: readonly string[];
  /** What the steps do not show by themselves. */
  readonly conclusion: readonly string[];
  /** Whether the conclusion quotes a log, as that of a crash does. */
  readonly hasExcerpt: boolean;
}

/** The story of a violation, in lines of at most `columns` characters. */
export function shortenFinding(finding: IllustratedViolation, columns: number): ShortText {
  const { violation, picture, story } = finding;
  const conclusion = story?.isSelfEvident
    ? sentenceText(violation.why)
    : describeExample(violation);
  const isLog = picture.kind === "log";
  return {
    steps: formatStory(story?.steps ?? [], columns, STEPS_MAX),
    conclusion: [...abridge(conclusion, columns), ...(isLog ? drawPicture(picture, columns) : [])],
    hasExcerpt: isLog,
  };
}

/** Joins the parts of a story, and the lines that follow them. An empty line ends it. */
export const joinShortText = (text: ShortText, more: readonly string[] = []): readonly string[] =>
  separate(text.steps, [...text.conclusion, ...more]);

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
  const steps = formatStory(story?.steps ?? [], columns, Infinity);
  return separate(steps, drawPicture(picture, columns)).slice(0, -1);
}

/** The beginning of a log line up to its time of day, which would leave no room for the message. */
const TIMESTAMP = /^.{0,40}?\d\d:\d\d:\d\d[\w.,:+\]-]*\s+(?=\S)/;

/** Each line begins with its file and number, so that the reader can look up what is cut off. */
export function formatLogLines(newLines: readonly NewLine[], columns: number): readonly string[] {
  return newLines.map(({ source, text, count }) => {
    const times = count === 1 ? "" : `  (${formatCount(count, "time")})`;
    const line = escapeInvisible(
      `${source}  ${text.replace(TIMESTAMP, "").replaceAll(/\s+/g, " ")}`,
    );
    return `  ${truncate(line, columns - 2 - times.length)}${times}`;
  });
}

/**
 * Formats the faults of each step on the left, and what happened in it on the right. If there are
 * more than `stepsMax` steps, the earliest of those without a part of the proof are only counted.
 */
function formatStory(
  steps: readonly StoryStep[],
  columns: number,
  stepsMax: number,
): readonly string[] {
  const isProof = ({ kind }: StoryEvent): boolean => kind === "proof";
  const proof = steps.flatMap(({ events }) => events.filter(isProof));
  const middle = new Set(proof.slice(PROOF_LINES_MAX / 2, -PROOF_LINES_MAX / 2));
  const folded = steps
    .filter(({ events }) => events.every((event) => !isProof(event) || middle.has(event)))
    .slice(0, Math.max(0, steps.length - stepsMax));

  const margin = `${steps.length}. `.length;
  const rows = steps.map((step, i) => ({
    step,
    left: fill(sentenceText(step.faults), columns - margin).map(
      (line, row) => (row === 0 ? `${i + 1}. ` : "").padStart(margin) + line,
    ),
    right: listStepTexts(step, middle),
  }));

  // Faults that would leave too little room beside them get their line to themselves.
  const widths = rows.map(({ left, right }) => (right.length === 0 ? 0 : left.at(-1)!.length + 2));
  const gutter = Math.max(margin + 2, ...widths.filter((width) => width <= columns / 2));

  return rows.flatMap(({ step, left, right }, i) => {
    if (folded.includes(step)) {
      if (folded.includes(steps[i - 1]!)) return [];

      const next = steps.findIndex((later, j) => j > i && !folded.includes(later));
      const count = formatCount((next < 0 ? steps.length : next) - i, "more step");
      return `${"… ".padStart(margin)}${count}: see the HTML report`;
    }

    const lines = right.flatMap((text) => fill(text, columns - gutter));
    const beside = widths[i]! <= gutter ? (lines.shift() ?? "") : "";
    return [
      ...left.slice(0, -1),
      (left.at(-1)!.padEnd(gutter) + beside).trimEnd(),
      ...lines.map((line) => " ".repeat(gutter) + line),
    ];
  });
}

/**
 * The paragraphs of a step. An operation of the proof gets one of its own, but those in the `middle`
 * of a long proof are only counted.
 */
function listStepTexts(
  { summary, events }: StoryStep,
  middle: ReadonlySet<StoryEvent>,
): readonly string[] {
  const omitted = events.filter((event) => middle.has(event));
  const gap = `… ${formatCount(omitted.length, "more operation")} of the proof: see the HTML report`;

  const texts = [summary];
  for (const event of events) {
    const { kind, text, objection } = event;
    if (event === omitted[0]) texts.push(gap, "");
    if (middle.has(event)) continue;

    if (kind === "proof") texts.push(objection ? `${text}  <- ${objection}` : text, "");
    else if (kind === "note") texts.push(`${texts.pop()} ${text}`.trim());
  }
  return texts.filter((text) => text !== "");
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

/** Draws a picture as a few lines of text. A picture that is too large points to the report. */
export function drawPicture(picture: Picture, columns: number): readonly string[] {
  if (picture.kind === "replicas") return [];

  if (picture.kind === "log") {
    return picture.lines
      .slice(0, PICTURE_LINES_MAX)
      .map((line) => truncate(`  ${escapeInvisible(line)}`, columns));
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

  const lines = drawOperations(operations, columns).split("\n");
  return lines.length > PICTURE_LINES_MAX
    ? [`  ${operations.length} operations contradict each other: see the HTML report`]
    : lines;
}
