/**
 * Formats the results of `kvtest ci`: the scorecard of each test (a line for each property that was
 * checked), the details of each test that did not pass, and notes on the whole suite.
 */

import { join, relative, resolve } from "node:path";
import { addTo } from "../../checker/base/lists.js";
import { wrap } from "../../checker/base/text.js";
import {
  describeReached,
  listSituationLines,
  listUnreached,
} from "../../checker/run/situations.js";
import type { TestResult } from "../batch/ci/policy.js";
import { type Attempt, listLogged } from "../batch/ci/policy.js";
import { escapeInvisible } from "../diagnosis/format.js";
import type { Outline } from "../diagnosis/outline.js";
import { RUN_FILES } from "../directory/files.js";
import { describeNextStep } from "./pages.js";
import { formatScorecard, formatUntested } from "./summary.js";
import { paint, type Style } from "./verdict-text.js";

const MARKS = { pass: "valid", fail: "invalid", unknown: "unknown" } as const;
const WORDS = { pass: "pass", fail: "FAIL", unknown: "UNKNOWN" } as const;

const INDENT = " ".repeat(9);

/** Formats the last attempt of a test. A plain pass gets only its headline and a few facts. */
export function formatTestResult(result: TestResult, style: Style, isVerbose = false): string {
  const { name, outcome, because, flaky, attempts } = result;
  const { details, verdict, outline, dir, otherDirs } = attempts.at(-1)!;
  const mark = paint(style, MARKS[outcome], (flaky ? "FLAKY" : WORDS[outcome]).padEnd(8));
  const headline =
    outline === undefined
      ? name
      : `${name} (${outline.subject}): ${describeOutline(result, outline)}`;

  // Beside a counterexample the situations would only distract.
  const reached = verdict !== "invalid" && outline?.reached;
  const situations =
    reached && (isVerbose ? listSituationLines(reached) : describeReached(reached));
  const scorecard = formatScorecard(
    outline?.scorecard ?? [],
    verdict,
    style.columns - INDENT.length,
  );
  const replies = Object.values(outline?.replies ?? {});
  const facts = [
    scorecard,
    outline?.outcomes || [],
    situations || [],
    replies,
    listLogged(attempts),
  ]
    .flat()
    .map((text) => INDENT + escapeInvisible(text));
  const head = [`${mark} ${escapeInvisible(headline)}`, ...facts].join("\n");

  // A suite may accept an unknown verdict as a pass. The outline then has a reason, which is
  // printed because the database has not really passed.
  const isPlainPass = outcome === "pass" && !flaky && outline?.reason === "";
  if (isPlainPass && !isVerbose) return head;

  const wrapText = (text: string): readonly string[] =>
    text
      .split("\n")
      .flatMap((line) => wrap(escapeInvisible(line), Math.max(40, style.columns - 10)));
  const lastNotPassed = attempts.findLast((attempt) => attempt.outcome !== "pass");
  const [advice, ...more] = describeNextStep((outline ?? attempts.at(-1)!).nextStep ?? null);

  const lines = [...details];
  if (verdict === "invalid" && otherDirs.length > 0) {
    lines.push(
      ...wrapText("Each finding has the counts of one run. The table has those of all runs."),
    );
  }
  // The details of a violation already give the reason.
  const isViolation = outcome === "fail" && verdict === "invalid";
  if (!isViolation) lines.push(...wrapText(outline?.reason || because));
  if (flaky) {
    lines.push(
      ...wrapText(
        `It passed only at attempt ${attempts.length}. Before: ${lastNotPassed?.because}`,
      ),
    );
  }
  if (advice !== undefined) lines.push(...wrapText(`what now: ${advice}`), ...more);
  if (dir !== null) {
    lines.push(`report: ${relative(process.cwd(), resolve(join(dir, RUN_FILES.report)))}`);
  }
  if (lastNotPassed !== undefined) lines.push(`reproduce: ${lastNotPassed.command}`);
  return [head, ...lines.map((line) => line && INDENT + line)].join("\n");
}

/** Formats the shortest walk of a test, whose failure has been printed before. */
export function formatShrunk({ story, dir }: NonNullable<Attempt["shrunk"]>): string {
  const report = dir === null ? [] : [`report: ${relative(".", join(dir, RUN_FILES.report))}`];
  return ["", "The shortest walk that showed the first finding again:", ...story, ...report]
    .map((line) => line && INDENT + line)
    .join("\n");
}

function describeOutline({ expected, outcome }: TestResult, { title, reason }: Outline): string {
  if (reason !== "") return outcome === "pass" ? `${title}, which the suite accepts` : title;
  if (expected === "invalid") {
    return outcome === "pass" ? `${title}, as the suite expects` : "no violation was found";
  }
  return title;
}

/**
 * Says what the tests that passed do not cover, and names the page. Ends with an empty line.
 */
export function formatSuiteNotes(
  results: readonly TestResult[],
  page: string | null,
  style: Style,
  isVerbose = false,
): readonly string[] {
  const outlines = results.flatMap(({ attempts }) => attempts.at(-1)?.outline ?? []);
  const byReason = new Map<string, string[]>();
  const passed = results
    .flatMap(({ attempts }) => attempts.slice(-1))
    .filter(({ verdict }) => verdict === "valid");
  const unreached = passed.flatMap(({ outline }) => listUnreached(outline?.reached ?? null));
  const all: Outline["untested"] = [...unreached, ...outlines.flatMap(({ untested }) => untested)];
  for (const { what, why } of all) {
    for (const item of what) addTo(byReason, why, item);
  }
  const untested = [...byReason].map(([why, what]) => ({
    ...all.find((one) => one.why === why)!,
    what: [...new Set(what)],
  }));
  const scope =
    untested.length > 0 && outlines.length > 1 ? ["  In at least one of the tests:"] : [];
  const lines = [
    ...scope,
    ...formatUntested(untested, style, isVerbose),
    ...(page === null ? [] : [`  page       ${relative(".", page)}`]),
  ];
  return lines.length === 0 ? [] : [...lines, ""];
}
