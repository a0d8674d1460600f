/**
 * The story of a violation as plain data, which results keep, and as lines of any width. Pure.
 */

import { formatCount, wrap } from "../../../checker/base/text.js";
import { joinSentences, sentenceText } from "../../../checker/sentence.js";
import { escapeInvisible, truncate } from "./format.js";
import type { StoryEvent, StoryStep } from "./story.js";
import type { NewLine } from "./trace.js";
import type { IllustratedViolation, Violation } from "./violations.js";

/** The width of a text for a reader whose screen is not known, as in a JUnit file. */
export const PLAIN_COLUMNS = 95;

// These limits keep a finding short enough for a terminal. The HTML report shows all of it.
export const PICTURE_LINES_MAX = 6;
export const TEXT_LINES_MAX = 6;
const PROOF_LINES_MAX = 10;
export const STEPS_MAX = 15;

/** The story of a defect. None of its texts is wrapped. */
export interface StoryText {
  /** Its steps, in their order. */
  readonly steps: readonly {
    /** It counts from 1. Null for a row that stands for several steps which are left out. */
    readonly number: number | null;
    /** Such as `n1 cut off.` */
    readonly faults: string;
    /** What happened in the step, as paragraphs. */
    readonly texts: readonly string[];
  }[];
  /** What the steps do not show by themselves. */
  readonly conclusion: string;
  /** The lines of a log that belong to the conclusion, as those of a crash do. Null if no log does. */
  readonly excerpt: readonly string[] | null;
  /** The lines that only the clusters which failed have logged, below a heading. */
  readonly hints?: { readonly heading: string; readonly lines: readonly NewLine[] };
}

type StepRow = StoryText["steps"][number];

/** The counterexample in words. */
export const describeExample = ({ what, why }: Violation): string =>
  sentenceText(joinSentences(what, why));

export function tellStory({ violation, picture, story }: IllustratedViolation): StoryText {
  return {
    steps: listStepRows(story?.steps ?? [], STEPS_MAX),
    conclusion: story?.isSelfEvident ? sentenceText(violation.why) : describeExample(violation),
    excerpt: picture.kind === "log" ? picture.lines.slice(0, PICTURE_LINES_MAX) : null,
  };
}

/** A story as lines. An empty line follows its steps, and another one ends it. */
export const formatStory = (text: StoryText, columns = PLAIN_COLUMNS): readonly string[] =>
  separate(formatSteps(text.steps, columns).flat(), formatEnding(text, columns).flat());

/** The lines of a story, divided into the parts that a narrow page wraps anew. */
export function listParagraphs(text: StoryText): readonly (readonly string[])[] {
  const steps = formatSteps(text.steps, PLAIN_COLUMNS);
  const [first, ...rest] = formatEnding(text, PLAIN_COLUMNS);
  if (first === undefined) return steps;
  return [...steps, steps.length === 0 ? first : ["", ...first], ...rest];
}

function formatEnding(
  { conclusion, excerpt, hints }: StoryText,
  columns: number,
): readonly (readonly string[])[] {
  const lines = [
    ...quoteLines(excerpt ?? [], columns),
    ...(hints ? [hints.heading, ...formatLogLines(hints.lines, columns)] : []),
  ];
  return [abridge(conclusion, columns), ...lines.map((line) => [line])].filter(
    ({ length }) => length > 0,
  );
}

/** A long line gets a second row, because many programs put the cause of an error last. */
export const quoteLines = (lines: readonly string[], columns: number): readonly string[] =>
  lines.flatMap((line) => {
    const text = escapeInvisible(line);
    const [first, ...rest] = text.length + 2 > columns ? wrap(text, columns - 2) : [text];
    const rows = [`  ${first}`, ...(rest.length > 0 ? [`    ${rest.join(" ")}`] : [])];
    return rows.map((row) => truncate(row, columns));
  });

/** Wraps a text. Keys and values come from the database, and may contain control characters. */
export const fill = (text: string, columns: number): readonly string[] =>
  text === "" ? [] : wrap(escapeInvisible(text), columns);

/** Like `fill`, but a long text loses its end. */
export function abridge(text: string, columns: number): readonly string[] {
  const lines = fill(text, columns);
  if (lines.length <= TEXT_LINES_MAX) return lines;
  return [...lines.slice(0, TEXT_LINES_MAX - 1), "… see the HTML report"];
}

/** Puts an empty line after each paragraph that has any lines. */
export const separate = (...paragraphs: readonly (readonly string[])[]): readonly string[] =>
  paragraphs.flatMap((lines) => (lines.length === 0 ? [] : [...lines, ""]));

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

const isProof = ({ kind }: StoryEvent): boolean => kind === "proof";

/**
 * Steps that repeat those before them are said once. If more than `stepsMax` are left, the earliest of those
 * without a part of the proof are only counted. With `Infinity`, each step has its row.
 */
export function listStepRows(steps: readonly StoryStep[], stepsMax: number): readonly StepRow[] {
  const proof = steps.flatMap(({ events }) => events.filter(isProof));
  const middle = new Set(proof.slice(PROOF_LINES_MAX / 2, -PROOF_LINES_MAX / 2));
  const repetitions = stepsMax === Infinity ? [] : findRepetitions(steps);
  const findRepetition = (i: number) => repetitions.find(({ from, to }) => from <= i && i < to);
  const distinct = steps.filter((_, i) => findRepetition(i) === undefined);
  const isRepeated = (step: StoryStep): boolean =>
    repetitions.some(({ from, length }) => steps.slice(from - length, from).includes(step));
  const folded = distinct
    .filter(({ events }) => events.every((event) => !isProof(event) || middle.has(event)))
    .filter((step) => !isRepeated(step))
    .slice(0, Math.max(0, distinct.length - stepsMax));

  return steps.flatMap((step, i): StepRow | [] => {
    const repetition = findRepetition(i);
    if (repetition !== undefined) {
      return repetition.from === i
        ? { number: null, faults: describeRepetition(repetition), texts: [] }
        : [];
    }
    if (!folded.includes(step)) {
      const texts = listStepTexts(step, middle);
      return { number: i + 1, faults: sentenceText(step.faults), texts };
    }
    if (folded.includes(steps[i - 1]!)) return [];

    const next = steps.findIndex((later, j) => j > i && !folded.includes(later));
    const count = formatCount((next < 0 ? steps.length : next) - i, "more step");
    return { number: null, faults: `${count}: see the HTML report`, texts: [] };
  });
}

/** The steps from `from` to before `to` repeat the `length` steps before them. */
interface Repetition {
  readonly from: number;
  readonly to: number;
  readonly length: number;
}

/** Finds where the same faults and notes come at least three times in a row, without a part of the proof. */
function findRepetitions(steps: readonly StoryStep[]): readonly Repetition[] {
  const forms = steps.map(({ faults, events }, i) =>
    events.some(isProof)
      ? i
      : [
          sentenceText(faults),
          ...events.flatMap(({ kind, text }) => (kind === "note" ? text : [])),
        ].join(),
  );

  const found: Repetition[] = [];
  for (let first = 0; first < steps.length; first++) {
    for (let length = 1; first + 3 * length <= steps.length; length++) {
      const from = first + length;
      let end = from;
      while (end < steps.length && forms[end] === forms[end - length]) end++;
      const to = end - ((end - from) % length);
      if (to - from < 2 * length) continue;

      found.push({ from, to, length });
      first = to - 1;
      break;
    }
  }
  return found;
}

function describeRepetition({ from, to, length }: Repetition): string {
  const what = length === 1 ? `step ${from}` : `steps ${from - length + 1} to ${from}`;
  return `${what} again, ${(to - from) / length} times`;
}

/** The lines of each step: its faults on the left, and what happened in it on the right. */
export function formatSteps(
  steps: readonly StepRow[],
  columns: number,
): readonly (readonly string[])[] {
  const margin = `${Math.max(1, ...steps.map(({ number }) => number ?? 0))}. `.length;
  const rows = steps.map(({ number, faults, texts }) => {
    const label = number === null ? "… " : `${number}. `;
    const wrapped = fill(faults, columns - margin);
    const left = (wrapped.length === 0 ? [""] : wrapped).map(
      (line, row) => (row === 0 ? label : "").padStart(margin) + line,
    );
    return { left, right: texts };
  });

  // Faults that would leave too little room beside them get their line to themselves.
  const widths = rows.map(({ left, right }) => (right.length === 0 ? 0 : left.at(-1)!.length + 2));
  const gutter = Math.max(margin + 2, ...widths.filter((width) => width <= columns / 2));

  return rows.map(({ left, right }, i) => {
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

  // A note that comes again and again is said once, and so is an answer that directly follows its like.
  const shown = events.filter((event) => isProof(event) || event.kind === "note");
  const isAlike = (a: StoryEvent, b?: StoryEvent): boolean =>
    a.text === b?.text && a.objection === b.objection;
  const firsts = shown.map((event, i) =>
    isProof(event)
      ? shown.findLastIndex((one, j) => j <= i && !isAlike(one, shown[j - 1]))
      : shown.findIndex((one) => isAlike(one, event)),
  );

  const texts = [summary];
  for (const [i, event] of shown.entries()) {
    if (event === omitted[0]) texts.push(gap, "");
    if (middle.has(event) || firsts[i] !== i) continue;

    const times = firsts.filter((first) => first === i).length;
    const text = times === 1 ? event.text : event.text.replace(/\.?$/, ` (${times} times).`);
    if (!isProof(event)) {
      texts.push(`${texts.pop()} ${text}`.trim());
      continue;
    }

    const timings = shown.flatMap(({ timing }, j) =>
      firsts[j] === i && timing !== undefined && !middle.has(shown[j]!) ? `[${timing}]` : [],
    );
    texts.push(event.objection ? `${text}  <- ${event.objection}` : text, ...timings, "");
  }
  return texts.filter((text) => text !== "");
}
