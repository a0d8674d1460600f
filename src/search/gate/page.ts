/** Writes the page of a suite or a campaign. That of several tests begins with a table of them. */

import { dirname, normalize } from "node:path";
import { uniqBy } from "es-toolkit";
import { errorMessage, formatCount, formatDuration } from "../../../checker/base/text.js";
import type { Validity } from "../../../checker/verdict.js";
import type { RunObserver } from "../../core/observer.js";
import { labelDefect, nameDefect } from "../../result/diagnosis/defects.js";
import { capitalize, formatList } from "../../result/diagnosis/format.js";
import { writeFileAtomically } from "../../result/directory/create-run.js";
import { createPagesAbove, listPagesAbove } from "../../result/directory/page-links.js";
import { writeResultFacts } from "../../result/directory/result-facts.js";
import { updateIndex } from "../../result/directory/update-index.js";
import { type Content, type Html, html } from "../../result/report/chart/html.js";
import { renderVerdictIcon } from "../../result/report/chart/verdict-icon.js";
import { renderDocument } from "../../result/report/document.js";
import { renderHeader } from "../../result/report/header.js";
import type { PageSummary } from "../../result/report/page-summary.js";
import { NONE, renderExperimentTable } from "../../result/report/runs-page.js";
import type { ResultFacts } from "../../result/report/test-history.js";
import type { ResultsHeader } from "../record/results-file.js";
import { countNewAndKnown, describeTest, STATUSES } from "./describe-test.js";
import { listNotices } from "./notices.js";
import { listLanes, type PartRecords } from "./search-picture.js";
import type { RecordedSearch } from "./suite-file.js";
import { judgeSuite, type TestOutcome, type TestResult } from "./test-result.js";
import {
  measureTime,
  renderEvidence,
  renderFindings,
  renderReportLink,
  type ShownTest,
} from "./test-section.js";

export interface FinishedSuite
  extends Pick<ResultsHeader, "file" | "startedAt" | "commit" | "seed" | "tests"> {
  readonly results: readonly TestResult[];
  /** What the test that was interrupted had seen. */
  readonly soFar?: TestResult | null;
  /** The searches of those tests. In a merge, each part has its own. */
  readonly searches: readonly (RecordedSearch & PartRecords)[];
  readonly interrupted: boolean;
  /** In a merge, the line that names the results of other searches. */
  readonly leftOut?: string | null;
}

/**
 * Writes the page, and returns its path. If that fails, warns and returns null, so that the results
 * are still printed.
 */
export async function writeSuitePage(
  file: string,
  suite: FinishedSuite,
  observer: Pick<RunObserver, "warning">,
): Promise<string | null> {
  try {
    createPagesAbove(dirname(file), null, observer);
    writeFileAtomically(file, await renderSuite(suite, dirname(file)));
    writeResultFacts(dirname(file), describeForHistory(suite));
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
export async function renderSuite(suite: FinishedSuite, dir: string): Promise<string> {
  const { file, startedAt, commit, seed, results, soFar, interrupted, leftOut } = suite;
  const summary = summarizeSuite(suite);
  const isSingle = results.length === 1 && listUnfinished(suite).length === 0 && !interrupted;
  const tests = sortResults(soFar ? [...results, soFar] : results).map(
    (result, i): ShownTest => ({
      result,
      lanes: listLanes(selectSearches(suite, result), result === soFar),
      id: `test-${i}`,
      pageDir: dir,
      renderHeading: (title) => (isSingle ? html`<h2>${title}</h2>` : html`<h3>${title}</h3>`),
    }),
  );

  const content = isSingle
    ? await renderOnlyTest(tests[0]!, suite)
    : await renderTests(tests, suite, summary);
  const body = html`${renderHeader({ title: `${file} · seed ${seed}`, above: listPagesAbove(dir), startedAt, commit })}
<main class="runs gate">
${content}
${leftOut ? html`<p class="remark">${capitalize(leftOut)}</p>` : null}
</main>`;
  return renderDocument({ title: `${summary.tested} (kvtest suite)`, body, summary });
}

const sortResults = (results: readonly TestResult[]): readonly TestResult[] =>
  OUTCOMES.flatMap((wanted) => results.filter(({ outcome }) => outcome === wanted));

const listUnfinished = ({ tests, results }: FinishedSuite): readonly string[] =>
  tests.map(({ name }) => name).filter((name) => !results.some((result) => result.name === name));

/** The searches of the last attempt at a test. Each part of a merge has had a seed of its own. */
const selectSearches = (
  { searches }: FinishedSuite,
  { name, attempts }: TestResult,
): readonly PartRecords[] =>
  searches.filter(
    ({ test, seed, part }) => test === name && (part !== null || seed === attempts.at(-1)!.seed),
  );

function describeForHistory(suite: FinishedSuite): Omit<ResultFacts, "id"> {
  const { file, startedAt, commit, results } = suite;
  const tests = results.map((result) => {
    const { defects, outline, verdict } = result.attempts.at(-1)!;
    const known = (outline?.known ?? []).filter(({ count }) => count > 0);
    const clusters = listLanes(selectSearches(suite, result)).map(({ cluster }) => cluster);
    return {
      name: `${result.name} (${normalize(file)})`,
      status: result.outcome === "fail" && defects.length > 0 ? ("invalid" as const) : verdict,
      // The trigger of a defect is an estimate, which may differ from one search to the next.
      defects: uniqBy(
        [
          ...defects.map(({ name }) => ({ name, isKnown: false })),
          ...known.map(({ defect }) => ({ name: defect, isKnown: true })),
        ],
        ({ name, isKnown }) => `${name} ${isKnown}`,
      ),
      failoversMs: outline?.reached?.takeoversMs ?? [],
      latencies: clusters.flatMap(({ summary }) => summary?.latencies ?? []),
    };
  });
  return { startedAt, commit, tests };
}

/** What the index of runs shows of the suite. */
function summarizeSuite(suite: FinishedSuite): PageSummary {
  const { file, startedAt, commit, seed, tests, results, interrupted } = suite;
  const unfinished = listUnfinished(suite);
  const countOutcome = (wanted: TestOutcome): number =>
    results.filter(({ outcome }) => outcome === wanted).length;
  const counts = [
    ...OUTCOMES.map((outcome) => ({ count: countOutcome(outcome), label: LABELS[outcome] })),
    { count: unfinished.length, label: "not finished" },
  ];

  const [worst] = sortResults(results);
  const known = results
    .flatMap(({ attempts }) => attempts.at(-1)!.outline?.known ?? [])
    .filter(({ count }) => count > 0)
    .map(({ defect, trigger }) => nameDefect(defect, trigger));
  const ofKnown = known.length === 0 ? "" : ` Known: ${formatList([...new Set(known)])}.`;
  const reason =
    worst && worst.outcome !== "pass"
      ? `${worst.name}: ${describeResult(worst)}.`
      : "Every test had the result that the suite expects.";
  const names = formatList(unfinished.map((name) => `"${name}"`));
  const missing = `The suite was interrupted. Run it again for the results of ${names || "all tests"}.`;

  return {
    kind: "suite",
    startedAt,
    commit,
    seed,
    tested: [...new Set(tests.map(({ database }) => database))].join("; "),
    settings: file,
    faults: [...new Set(tests.flatMap(({ faults }) => faults))],
    status: judgeSuite(results, interrupted),
    title: counts
      .flatMap(({ count, label }) => (count === 0 ? [] : `${count} ${label}`))
      .join(", "),
    because: interrupted ? missing : reason + ofKnown,
  };
}

/** What a test has shown, in a few words. */
const describeResult = (result: TestResult): string =>
  describeTest(result).title || (listNotices(result.attempts.at(-1)!)[0]?.title ?? result.because);

const labelResult = ({ outcome, flaky }: TestResult): string => (flaky ? "flaky" : LABELS[outcome]);

const renderVerdict = (status: Validity, text: Content): Html =>
  html`<span class="verdict ${status}">${renderVerdictIcon(status)}${text}</span>`;

async function renderOnlyTest(test: ShownTest, { tests }: FinishedSuite): Promise<Html> {
  const { result, id } = test;
  const { outline, defects } = result.attempts.at(-1)!;
  const status = STATUSES[result.outcome];
  const count = countNewAndKnown(result) ?? formatCount(defects.length, "defect");
  const title = defects.length > 1 ? count : describeResult(result);
  const links = defects.map(
    (defect, place) =>
      html`<li><a href="#${id}-${place}">${labelDefect(place)}. ${capitalize(defect.title)}</a></li>`,
  );
  const earlier = renderEarlierAttempts(test);

  return html`<p id="subject"><b>${outline?.subject ?? tests[0]?.database ?? null}</b> ${result.name}</p>
<h1 id="${id}">${renderVerdictIcon(status)}<span><span class="${status}">${capitalize(labelResult(result))}:</span> ${title}</span></h1>
${links.length > 1 ? html`<ul class="contents">${links}</ul>` : null}
${renderFindings(test)}
${earlier === NONE ? null : html`<div class="search"><h2>Earlier attempts</h2>${earlier}</div>`}
${await renderEvidence(test)}`;
}

async function renderTests(
  tests: readonly ShownTest[],
  suite: FinishedSuite,
  { status, title, because }: PageSummary,
): Promise<Html> {
  const sections: Html[] = [];
  for (const test of tests) sections.push(await renderSection(test));

  const unbegun = listUnfinished(suite).filter((name) => name !== suite.soFar?.name);
  return html`<p id="subject"><b>${suite.file}</b> ${formatCount(suite.tests.length, "test")}</p>
<h1 class="${status}">${renderVerdictIcon(status)}<span>${title}</span></h1>
<p class="effort">${suite.interrupted ? because : null}</p>
${renderTable(tests, unbegun)}
${sections}`;
}

function renderTable(tests: readonly ShownTest[], unfinished: readonly string[]): Html {
  const columns = [
    { title: "test" },
    { title: "result" },
    { title: "what it showed" },
    { title: "time", isNumber: true },
    { title: "earlier attempts" },
  ];
  const rows = tests.map((test) => {
    const { result, id } = test;
    const ms = measureTime(test);
    return [
      html`<a href="#${id}">${result.name}</a>`,
      renderVerdict(STATUSES[result.outcome], labelResult(result)),
      describeResult(result),
      ms === 0 ? NONE : formatDuration(ms),
      renderEarlierAttempts(test),
    ];
  });
  const open = unfinished.map((name) => [
    name,
    renderVerdict("unknown", "not finished"),
    NONE,
    NONE,
    NONE,
  ]);
  return renderExperimentTable("Tests", columns, [...rows, ...open]);
}

function renderEarlierAttempts({ result, pageDir }: ShownTest): Html {
  const items = result.attempts.slice(0, -1).map((attempt) => {
    const { outcome, tookMs, dir } = attempt;
    const reasons = listNotices(attempt).map(({ title }) => title);
    return html`<li><span class="${STATUSES[outcome]}">${LABELS[outcome]}</span> after ${formatDuration(tookMs)}: ${reasons.join("; ")}${renderReportLink(dir, pageDir)}</li>`;
  });
  return items.length === 0 ? NONE : html`<ol class="attempts">${items}</ol>`;
}

/** The evidence of a test that has passed is folded, so that the failures stay close together. */
async function renderSection(test: ShownTest): Promise<Html> {
  const { result, id } = test;
  const { name, outcome, attempts } = result;
  const { outline } = attempts.at(-1)!;
  const evidence = html`<details${outcome === "pass" ? null : html` open`}><summary>What was tested</summary>${await renderEvidence(test)}</details>`;

  return html`<section aria-labelledby="${id}">
<h2 id="${id}">${name} ${renderVerdict(STATUSES[outcome], labelResult(result))}</h2>
${outline?.subject ? html`<p class="note">${outline.subject}</p>` : null}
${renderFindings(test)}
${evidence}
</section>
`;
}
