/** Formats the sections of a result for a terminal. JUnit and the job summary of GitHub have the same text. */

import { join, relative } from "node:path";
import { formatList, wrap } from "../../checker/base/text.js";
import type { Untested } from "../../checker/run/completion.js";
import { type Validity } from "../../checker/verdict.js";
import { describeDefects, describeKnown } from "../result/diagnosis/defects.js";
import {
  explainFindings,
  formatBriefTable,
  formatTrialTable,
} from "../result/diagnosis/diagnosis-text.js";
import { escapeInvisible, truncate } from "../result/diagnosis/format.js";
import { abbreviateUntested, type Diagnosed, listGaps } from "../result/diagnosis/outline.js";
import { describeRun, type Result } from "../result/diagnosis/result.js";
import { explainScore, type Scorecard } from "../result/diagnosis/scorecard.js";
import {
  type Detail,
  isToldByStories,
  listSections,
  type Section,
} from "../result/diagnosis/sections.js";
import { RUN_FILES, SWEEP_FILES } from "../result/directory/files.js";
import { formatDefects, indent } from "./defects-text.js";
import { describeNextStep } from "./pages.js";
import { formatComparison } from "./sweep-text.js";
import { formatChecks, paint, type Style } from "./verdict-text.js";

/** The result of a run or of a history, without its files. */
export const formatSummary = (run: Diagnosed, style: Style, isVerbose = false): string =>
  formatResult(
    describeRun(run, { columns: limitStories(style) }),
    style,
    isVerbose ? "full" : "brief",
  );

/** `isShown`: false for the sections that the caller prints elsewhere. */
export function formatResult(
  result: Result,
  style: Style,
  detail: Detail,
  isShown: (section: Section) => boolean = () => true,
): string {
  const { status, mark, subject, title, test } = result;
  const look = { style, detail, hasStories: isToldByStories(result, detail) };
  // The marks of the tests of a suite stand in a column.
  const painted = paint(style, status, test ? mark.padEnd(8) : mark);
  const headline = [subject, title].filter(Boolean).join(": ");
  const gap = test ? " " : "  ";
  const heading = (mark && painted + gap) + escapeInvisible(headline);

  const sections = listSections(result, detail).filter(isShown);
  const [first, ...others] = sections;
  const format = (shown: readonly Section[]) => shown.flatMap((one) => formatSection(one, look));
  // What all defects have in common stands between their stories and the lines that rerun them.
  const body =
    look.hasStories && first?.kind === "defects"
      ? formatDefects(first.defects, format(others))
      : format(sections);
  return [heading, ...body].join("\n");
}

const FILES = { ...RUN_FILES, story: RUN_FILES.report, page: SWEEP_FILES.page };

interface Look {
  readonly style: Style;
  readonly detail: Detail;
  /** Whether stories come first, beside which all else is short. */
  readonly hasStories: boolean;
}

function formatSection(section: Section, { style, detail, hasStories }: Look): readonly string[] {
  const columns = limitColumns(style);
  switch (section.kind) {
    case "reason":
      return escapeInvisible(section.text)
        .split("\n")
        .flatMap((line) => wrap(line, columns))
        .map((line) => line.replaceAll("\u00a0", " "));
    case "defects":
      return indent(describeDefects(section.defects));
    case "trials":
      return indent(formatBriefTable(section.table));
    case "settings":
      return formatComparison(section.table, columns).map(escapeInvisible);
    case "answers":
      return indent(
        hasStories
          ? wrap(formatAnswers(section.scorecard), columns - 2)
          : formatScorecard(section.scorecard, section.verdict, columns - 2),
      );
    case "findings":
      return [
        "",
        ...formatTrialTable(section.table),
        ...explainFindings(section.violations, columns),
        ...(section.checks === null ? [] : [formatChecks(section.checks, style), ""]),
      ];
    case "situations":
      return indent(section.lines.map(escapeInvisible));
    case "known":
      return formatField("known", [describeKnown(section.known)], style);
    case "advice":
      return formatField("what now", describeNextStep(section.step), style);
    case "untested":
      return formatUntested(
        listGaps(section.untested, [section.reached]),
        style,
        detail === "full",
      );
    case "file":
      return formatUnwrapped(section.label, [
        relative(".", join(section.dir, FILES[section.label])),
      ]);
    case "line":
      return formatField(section.label, section.texts, style);
    case "command":
      return formatUnwrapped(section.label, section.texts);
    default:
      return section satisfies never;
  }
}

/** The answers on one line, such as `linearizable no · stale reads 1 · lost writes none`. */
export const formatAnswers = (scorecard: Scorecard): string =>
  scorecard.map(({ name, answer }) => `${escapeInvisible(name)} ${answer}`).join(" · ");

/** What was not tested gets two lines, or with `isVerbose` as many as it needs. */
export function formatUntested(
  untested: readonly Untested[],
  style: Style,
  isVerbose = false,
): readonly string[] {
  const texts = isVerbose
    ? untested.map(({ what, why }) => `${formatList(what)} (${why})`)
    : abbreviateUntested(untested, limitColumns(style) - LABEL_COLUMNS);
  return formatField("not tested", texts, style);
}

/** A longer name, such as that of a limit, gets a line of its own, and does not widen the column. */
const NAME_COLUMNS_MAX = 40;
const DETAIL_COLUMNS_MIN = 30;

/**
 * Formats a line for each property, or more if its detail is long. `verdict` is that of the whole
 * test.
 */
export function formatScorecard(
  scorecard: Scorecard,
  verdict: Validity,
  columns: number,
): readonly string[] {
  const answerWidth = Math.max(0, ...scorecard.map(({ answer }) => answer.length));
  const room = Math.min(
    NAME_COLUMNS_MAX,
    columns - `  ${" ".repeat(answerWidth)}  `.length - DETAIL_COLUMNS_MIN,
  );
  const lengths = scorecard.map(({ name }) => escapeInvisible(name).length);
  const nameWidth = Math.max(0, ...lengths.filter((length) => length <= room));

  return scorecard.flatMap((score) => {
    const { name, status, answer, isExpected } = score;
    const label = escapeInvisible(name);
    const fits = label.length <= nameWidth;
    const head = `${(fits ? label : "").padEnd(nameWidth)}  ${answer.padEnd(answerWidth)}  `;
    const width = Math.max(DETAIL_COLUMNS_MIN, columns - head.length);
    const text = escapeInvisible(explainScore(score, verdict, scorecard));

    // The defect behind a broken expectation is explained in full below the scorecard.
    const lines = status === "invalid" && isExpected ? [truncate(text, width)] : wrap(text, width);
    const rows = lines.map((line, i) =>
      ((i === 0 ? head : " ".repeat(head.length)) + line).replaceAll("\u00a0", " ").trimEnd(),
    );
    return fits ? rows : [label, ...rows];
  });
}

/** The width of the label of a field, with its indentation. */
const LABEL_COLUMNS = 13;

const limitColumns = ({ columns }: Style): number => Math.max(40, Math.min(100, columns));

/** The width of a story, which is indented. */
export const limitStories = (style: Style): number => limitColumns(style) - 2;

/**
 * Formats a labelled field, such as `  settings   reads=linearizable`. Each text begins a line. A
 * field without any text has no lines.
 */
const formatField = (name: string, texts: readonly string[], style: Style): readonly string[] =>
  addLabel(
    name,
    texts.flatMap((text) =>
      text === "" ? [] : wrap(escapeInvisible(text), limitColumns(style) - LABEL_COLUMNS),
    ),
  );

/** Paths and commands are not wrapped, so that they can be copied. */
const formatUnwrapped = (name: string, texts: readonly string[]): readonly string[] =>
  addLabel(name, texts.map(escapeInvisible));

const addLabel = (name: string, lines: readonly string[]): readonly string[] =>
  lines.map((line, i) => `  ${(i === 0 ? name : "").padEnd(11)}${line.replaceAll("\u00a0", " ")}`);
