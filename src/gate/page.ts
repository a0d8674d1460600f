/** Writes the page of a suite or a campaign: the answer of each test, with its evidence folded below. */

import { dirname, relative } from "node:path";
import { errorMessage } from "../../checker/base/text.js";
import { groupSituations } from "../../checker/run/situations.js";
import type { RunObserver } from "../core/observer.js";
import { type Defect, describeBaseline, describeCount, labelDefect } from "../diagnosis/defects.js";
import { capitalize, formatList } from "../diagnosis/format.js";
import { writeFileAtomically } from "../directory/create-run.js";
import { updateIndex } from "../directory/update-index.js";
import { type Html, html } from "../report/chart/html.js";
import { PAGE_FILES } from "../report/page-summary.js";
import {
  renderDiagram,
  renderExperimentPage,
  renderScores,
  renderSection,
} from "../report/runs-page.js";
import { renderSituations } from "../report/sections.js";
import type { ResultsHeader } from "../search/results-file.js";
import { judgeSuite, listLogged, type TestOutcome, type TestResult } from "./test-result.js";

export interface FinishedSuite
  extends Pick<ResultsHeader, "file" | "startedAt" | "seed" | "tests"> {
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
  const [first] = sorted;
  const summary =
    first && first.outcome !== "pass"
      ? `${first.name}: ${first.attempts.at(-1)!.outline?.title ?? "the run failed"}.`
      : "Every test had the result that the suite expects.";
  const names = formatList(unfinished.map(({ name }) => `"${name}"`));
  const missing = `The suite was interrupted. Run it again for the results of ${names || "all tests"}.`;

  return renderExperimentPage({
    kind: "suite",
    startedAt,
    tested: [...new Set(tests.map(({ database }) => database))].join("; "),
    settings: file,
    faults: [...new Set(tests.flatMap(({ faults }) => faults))],
    status: judgeSuite(results, interrupted),
    title: counts
      .flatMap(({ count, label }) => (count === 0 ? [] : `${count} ${label}`))
      .join(", "),
    because: interrupted ? missing : summary,
    facts: [file, `seed ${seed}`],
    sections: sorted.map((result, i) => renderTest(result, `test-${i}`, dir)),
  });
}

function renderTest(result: TestResult, id: string, pageDir: string): Html {
  const { name, because, outcome, flaky, attempts } = result;
  const { outline, verdict, defects, details, dir, command } = attempts.at(-1)!;
  // A test can also pass with an unknown verdict, or with the violation that it expects.
  const isClean = outcome === "pass" && verdict === "valid" && outline !== undefined;
  const reason = isClean ? `It held: ${outline.title}.` : because;
  const untested = outline?.untested.map(({ what, why }) => `${formatList(what)} (${why})`) ?? [];
  const facts = [
    outline?.outcomes,
    untested.length > 0 && `Not tested: ${[...new Set(untested)].join("; ")}.`,
  ];

  const isTold = outcome === "fail" && defects.length > 0;
  const label = flaky ? `flaky: passed at attempt ${attempts.length}` : LABELS[outcome];
  const content = html`${isTold ? defects.map((defect, place) => renderDefect(defect, place, pageDir)) : html`<p>${reason}</p>`}
${outline ? renderScores(outline.scorecard) : null}
${[...listLogged(attempts), ...(outline?.notes ?? [])].map((text) => html`<p>${text}</p>`)}
${isTold ? null : linkReport(dir, pageDir)}
<details><summary>What was tested, and how to repeat it</summary>
${facts.map((text) => (text ? html`<p>${text}</p>` : null))}
${isTold || details.length === 0 ? null : renderDiagram(details)}
${renderSituations(groupSituations(outline?.reached ?? null))}
<pre tabindex="0">${command}</pre></details>`;
  return renderSection(id, `${name}: ${label}`, null, content);
}

function renderDefect(defect: Defect, place: number, pageDir: string): Html {
  const { title, story, baseline, dir, command } = defect;
  return html`<h3>${labelDefect(place)}. ${capitalize(title)} <span class="note">${describeCount(defect)}</span></h3>
${renderDiagram(story)}
${baseline ? html`<p>${describeBaseline(baseline)}</p>` : null}
<pre tabindex="0">${command}</pre>
${linkReport(dir, pageDir)}`;
}

function linkReport(dir: string | null, pageDir: string): Html | null {
  if (dir === null) return null;
  const path = relative(pageDir, dir).split("/").map(encodeURIComponent).join("/");
  return html`<p><a href="${path}/${PAGE_FILES.run}">Open the report</a></p>`;
}
