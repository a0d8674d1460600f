/** Writes the page of a suite or a campaign: a row for each test, and the evidence of each. */

import { dirname, relative } from "node:path";
import { sumBy } from "es-toolkit";
import { errorMessage, formatCount } from "../../../checker/base/text.js";
import { groupSituations } from "../../../checker/run/situations.js";
import type { Validity } from "../../../checker/verdict.js";
import type { RunObserver } from "../../core/observer.js";
import { formatDuration, formatList } from "../../diagnosis/format.js";
import { writeFileAtomically } from "../../directory/create-run.js";
import { updateIndex } from "../../directory/update-index.js";
import { type Content, type Html, html } from "../../report/chart/html.js";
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
import { renderSituations } from "../../report/sections.js";
import type { TestResult } from "./policy.js";
import { listLogged, type TestOutcome } from "./policy.js";
import type { SuiteHeader } from "./suite-results.js";

export interface FinishedSuite extends Pick<SuiteHeader, "file" | "startedAt" | "seed" | "tests"> {
  readonly results: readonly TestResult[];
  readonly interrupted: boolean;
}

/**
 * Writes the page, and returns its path. If that fails, warns and returns null, so that the results
 * are still printed.
 */
export function writeSuitePage(
  file: string,
  suite: FinishedSuite,
  observer: Pick<RunObserver, "warning">,
): string | null {
  try {
    writeFileAtomically(file, renderSuite(suite, dirname(file)));
    updateIndex(dirname(dirname(file)), observer);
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

/** Renders a page that will be in the folder `dir`. */
export function renderSuite(suite: FinishedSuite, dir: string): string {
  const { file, startedAt, seed, tests, results, interrupted } = suite;
  const select = (outcome: TestOutcome) => results.filter((result) => result.outcome === outcome);
  const sorted = OUTCOMES.flatMap(select);
  const unfinished = tests.filter(({ name }) => !results.some((result) => result.name === name));

  const counts = [
    ...OUTCOMES.map((outcome) => ({ count: select(outcome).length, label: LABELS[outcome] })),
    { count: unfinished.length, label: "not finished" },
  ];
  const worst = STATUSES[sorted[0]?.outcome ?? "unknown"];
  const rows = [
    ...sorted.map((result) => listCells(result, dir)),
    ...unfinished.map(({ name }) => [
      name,
      renderStatus("unknown", "not finished"),
      NONE,
      NONE,
      NONE,
    ]),
  ];

  return renderExperimentPage({
    kind: "suite",
    startedAt,
    tested: [...new Set(tests.map(({ database }) => database))].join("; "),
    settings: file,
    faults: [...new Set(tests.flatMap(({ faults }) => faults))],
    status: interrupted && worst === "valid" ? "unknown" : worst,
    title: counts
      .flatMap(({ count, label }) => (count === 0 ? [] : `${count} ${label}`))
      .join(", "),
    because: explainResult(sorted, interrupted),
    facts: [file, formatCount(tests.length, "test"), `seed ${seed}`],
    sections: [
      renderSection("tests", "Tests", null, renderExperimentTable("Tests", COLUMNS, rows)),
      ...sorted.flatMap((result, i) => renderEvidence(result, `test-${i}`, dir)),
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

const renderStatus = (status: Validity, label: string): Html =>
  html`<span class="verdict ${status}">${renderVerdictIcon(status)} ${label}</span>`;

function listCells(result: TestResult, pageDir: string): readonly Content[] {
  const { name, outcome, flaky, expected, expect, attempts } = result;
  const label = flaky ? `flaky: passed at attempt ${attempts.length}` : LABELS[outcome];
  const note =
    expected === "invalid"
      ? "a violation is expected"
      : `expected: ${expect.join(", ") || "nothing"}`;
  const links = attempts.flatMap(
    ({ dir }, i) =>
      renderLink(pageDir, dir, attempts.length > 1 ? `attempt ${i + 1}` : "report") ?? [],
  );
  return [
    name,
    html`${renderStatus(STATUSES[outcome], label)}<small>${note}</small>`,
    renderScores(attempts.at(-1)!.outline?.scorecard),
    formatDuration(sumBy(attempts, ({ tookMs }) => tookMs)),
    links.length === 0 ? NONE : links,
  ];
}

function renderLink(pageDir: string, runDir: string | null, text: string): Html | null {
  if (runDir === null) return null;

  const path = relative(pageDir, runDir).split("/").map(encodeURIComponent).join("/");
  return html`<a href="${path}/${PAGE_FILES.run}">${text}</a> `;
}

/** The sections of a test: its shortest walk if it has one, and what it has put the database through. */
function renderEvidence({ name, because, attempts }: TestResult, id: string, pageDir: string) {
  const { outline, outcome, verdict, details, dir, otherDirs, command, shrunk } = attempts.at(-1)!;
  // A test can also pass with an unknown verdict, or with the violation that it expects.
  const isClean = outcome === "pass" && verdict === "valid" && outline !== undefined;
  const untested = new Set(
    outline?.untested.map(({ what, why }) => `${formatList(what)} (${why})`),
  );
  const ofCluster = otherDirs.length > 0 ? ` of one of the ${otherDirs.length + 1} clusters` : "";
  // The details describe each violation once. The reason would repeat it for every cluster.
  const hasFindings = outcome === "fail" && verdict === "invalid" && details.length > 0;
  const paragraphs = [
    ...(hasFindings ? [] : [isClean ? `It held: ${outline.title}.` : because]),
    ...(outline?.outcomes ? [`${outline.outcomes}.`] : []),
    ...listLogged(attempts),
    ...(untested.size === 0 ? [] : [`Not tested: ${[...untested].join("; ")}.`]),
  ];

  const evidence = html`${paragraphs.map((text) => html`<p>${text}</p>`)}
${details.length === 0 ? null : renderDiagram(details)}
${renderSituations(groupSituations(outline?.reached ?? null))}
<p>${renderLink(pageDir, dir, `Open the report${ofCluster}`)}</p>
<p class="note">To repeat it:</p><pre tabindex="0">${command}</pre>`;
  const whole = renderSection(id, name, null, evidence);
  if (shrunk === undefined) return [whole];

  const story = html`${renderDiagram(shrunk.story)}
<p>${renderLink(pageDir, shrunk.dir, "Open the report of this walk")}</p>`;
  return [
    renderSection(`${id}-walk`, `${name}: the shortest walk that failed`, null, story),
    whole,
  ];
}
