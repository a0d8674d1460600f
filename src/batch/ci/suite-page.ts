/** Writes the page of a suite: a row for each test, and the evidence of each. */

import { dirname, join, relative } from "node:path";
import { errorMessage, formatCount } from "../../../checker/base/text.js";
import { groupSituations } from "../../../checker/run/situations.js";
import type { Validity } from "../../../checker/verdict.js";
import type { SuiteTest } from "../../config/suite.js";
import type { RunObserver } from "../../core/observer.js";
import { formatDuration, formatList } from "../../diagnosis/format.js";
import { type Content, html, type Html } from "../../report/chart/html.js";
import { renderVerdictIcon } from "../../report/chart/verdict-icon.js";
import { PAGE_FILES } from "../../report/page-summary.js";
import {
  NONE,
  renderDiagram,
  renderExperimentPage,
  renderExperimentTable,
  renderScores,
  renderSection,
} from "../../report/runs-page.js";
import { writeFileAtomically } from "../../directory/create-run.js";
import { updateIndex } from "../../directory/update-index.js";
import { renderSituations } from "../../report/sections.js";
import { type TestOutcome, listLogged } from "./policy.js";
import type { TestResult } from "./run-suite.js";

export interface FinishedSuite {
  /** The suite file, as the user named it. */
  readonly file: string;
  readonly startedAt: Date;
  readonly seed: number;
  /** The tests that were selected. */
  readonly tests: readonly { readonly index: number; readonly test: SuiteTest }[];
  readonly results: readonly TestResult[];
  readonly interrupted: boolean;
}

/**
 * Writes the page into `dir`, the folder of the suite, and returns its path. If that fails,
 * warns and returns null, so that the results are still printed.
 */
export function writeSuitePage(
  dir: string,
  suite: FinishedSuite,
  observer: Pick<RunObserver, "warning">,
): string | null {
  try {
    const file = join(dir, PAGE_FILES.suite);
    writeFileAtomically(file, renderSuite(suite, dir));
    updateIndex(dirname(dir), observer);
    return file;
  } catch (error) {
    observer.warning(`the page of the suite was not written: ${errorMessage(error)}`);
    return null;
  }
}

/** The outcomes, from the worst to the best. */
const OUTCOMES = ["fail", "unknown", "pass"] as const;
const LABELS = { fail: "failed", unknown: "unknown", pass: "passed" } as const;
const STATUSES = { fail: "invalid", unknown: "unknown", pass: "valid" } as const;

const COLUMNS = [
  { title: "Test" },
  { title: "Result" },
  { title: "Summary" },
  { title: "Time", isNumber: true },
  { title: "Report" },
];

function renderSuite(suite: FinishedSuite, dir: string): string {
  const { file, startedAt, seed, tests, results, interrupted } = suite;
  const select = (outcome: TestOutcome) => results.filter((result) => result.outcome === outcome);
  const sorted = OUTCOMES.flatMap(select);
  const unfinished = tests.filter(({ index }) => !results.some((result) => result.index === index));

  const counts = [
    ...OUTCOMES.map((outcome) => ({ count: select(outcome).length, label: LABELS[outcome] })),
    { count: unfinished.length, label: "not finished" },
  ];
  const worst = STATUSES[sorted[0]?.outcome ?? "unknown"];
  const specs = tests.map(({ test }) => test.planned.test);
  const rows = [
    ...sorted.map((result) => listCells(result, dir)),
    ...unfinished.map(({ test }) => [
      test.name,
      renderLabel("unknown", "not finished"),
      NONE,
      NONE,
      NONE,
    ]),
  ];

  return renderExperimentPage({
    kind: "suite",
    startedAt: startedAt.toISOString(),
    tested: [...new Set(specs.map(({ database }) => database.title ?? database.name))].join("; "),
    settings: file,
    faults: [...new Set(specs.flatMap(({ nemesis }) => nemesis.faults))],
    status: interrupted && worst === "valid" ? "unknown" : worst,
    title: counts
      .flatMap(({ count, label }) => (count === 0 ? [] : `${count} ${label}`))
      .join(", "),
    because: explainResult(sorted, interrupted),
    facts: [html`<code>${file}</code>`, formatCount(tests.length, "test"), `seed ${seed}`],
    sections: [
      renderSection("tests", "Tests", null, renderExperimentTable("Tests", COLUMNS, rows)),
      ...sorted.map((result, i) => renderEvidence(result, `test-${i}`, dir)),
    ],
  });
}

/** Returns the sentences under the title of the page. */
function explainResult(results: readonly TestResult[], isInterrupted: boolean): string {
  const listNames = (outcome: TestOutcome): string =>
    formatList([
      ...new Set(results.filter((one) => one.outcome === outcome).map(({ name }) => `"${name}"`)),
    ]);
  const sentences = [
    isInterrupted && "The suite was interrupted. Run it again to get the results that are missing.",
    listNames("fail") && `${listNames("fail")} failed.`,
    listNames("unknown") &&
      `${listNames("unknown")} had too little evidence for a verdict. Remove the cause that its report names, and repeat it.`,
  ];
  return sentences.filter(Boolean).join(" ") || "Every test had the result that the suite expects.";
}

const renderLabel = (status: Validity, text: string): Html =>
  html`<span class="verdict ${status}">${renderVerdictIcon(status)} ${text}</span>`;

function listCells(result: TestResult, suiteDir: string): readonly Content[] {
  const { name, outcome, flaky, expected, expect, attempts } = result;
  const label = flaky ? `flaky: passed at attempt ${attempts.length}` : LABELS[outcome];
  const note =
    expected === "invalid"
      ? "a violation is expected"
      : `expected: ${expect.join(", ") || "nothing"}`;

  const links = attempts.map(({ dir }, i) =>
    renderLink(suiteDir, dir, attempts.length > 1 ? `attempt ${i + 1}` : "report"),
  );

  return [
    name,
    html`${renderLabel(STATUSES[outcome], label)}<small>${note}</small>`,
    renderScores(attempts.at(-1)!.outline?.scorecard),
    formatDuration(attempts.reduce((sum, { tookMs }) => sum + tookMs, 0)),
    links.some((link) => link !== null) ? links : NONE,
  ];
}

function renderLink(suiteDir: string, runDir: string | null, text: string): Html | null {
  if (runDir === null) return null;
  const path = relative(suiteDir, runDir).split("/").map(encodeURIComponent).join("/");
  return html`<a href="${path}/${PAGE_FILES.run}">${text}</a> `;
}

function renderEvidence(
  { name, because, attempts }: TestResult,
  id: string,
  suiteDir: string,
): Html {
  const last = attempts.at(-1)!;
  const { outline } = last;
  // A test can also pass with an unknown verdict, or with the violation that it expects.
  const isClean = last.outcome === "pass" && last.verdict === "valid" && outline !== undefined;
  const untested = new Set(
    outline?.untested.map(({ what, why }) => `${formatList(what)} (${why})`),
  );
  return renderSection(
    id,
    name,
    null,
    html`<p>${isClean ? `It held: ${outline.title}.` : because}</p>
${outline?.outcomes ? html`<p>${outline.outcomes}.</p>` : null}
${renderSituations(groupSituations(outline?.reached ?? null))}
${listLogged(attempts).map((text) => html`<p>${text}</p>`)}
${untested.size === 0 ? null : html`<p>Not tested: ${[...untested].join("; ")}.</p>`}
<p>${renderLink(suiteDir, last.dir, last.otherDirs.length > 0 ? `Open the report of one of the ${last.otherDirs.length + 1} clusters` : "Open the report")}</p>
${last.details.length === 0 ? null : html`<details><summary>${isClean ? "Trials" : "Trials and counterexamples"}</summary>${renderDiagram(last.details)}</details>`}
<p class="note">To repeat it:</p><pre tabindex="0">${last.command}</pre>`,
  );
}
