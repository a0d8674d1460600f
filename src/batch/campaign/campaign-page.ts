/** Renders a campaign as a page, and as lines for the terminal. */

import { formatCount } from "../../../checker/base/text.js";
import {
  sumReached,
  groupSituations,
  listSituationLines,
} from "../../../checker/run/situations.js";
import {
  formatDuration,
  formatList,
  formatNumber,
  formatPercent,
  escapeInvisible,
} from "../../diagnosis/format.js";
import { type Content, type Html, html } from "../../report/chart/html.js";
import { renderVerdictIcon } from "../../report/chart/verdict-icon.js";
import { renderSituations } from "../../report/sections.js";
import type { CampaignBlock, RepeatedFailure } from "./campaign-file.js";
import { type CampaignReport, type TestReport, type ViolationReport } from "./campaign-report.js";
import { judgeCampaign, listOpenQuestions, listRepeated } from "./judge-campaign.js";
import type { WorkloadCoverage } from "./test-matrix.js";
import {
  NONE,
  renderDiagram,
  renderExperimentPage,
  renderExperimentTable,
  renderSection,
} from "../../report/runs-page.js";
import { type Exercised, sumExercised } from "./run-outcome.js";

export function renderCampaign(report: CampaignReport): string {
  const { header, parts, runs, costMs, tests, known, commits } = report;
  const problems = listProblems(report);
  const { commit } = header.program;
  const status = judgeCampaign(report);

  const sections: Html[] = [];
  if (problems.length > 0) sections.push(renderProblems(problems));
  sections.push(
    renderTests(tests),
    ...tests.flatMap((test, i) =>
      listFindings(test).map((found, k) => renderViolation(test, found, `v${i}-${k}`, commits)),
    ),
    ...tests.flatMap((test, i) => renderTestMatrix(test, `test-matrix-${i}`) ?? []),
    renderExercised(tests),
  );
  if (commits.length > 0) {
    sections.push(renderSection("history", "Commits", HISTORY_NOTE, renderHistoryTable(report)));
  }
  if (known.length > 0) {
    sections.push(renderSection("known", "Known failures", null, renderKnownTable(known)));
  }

  return renderExperimentPage({
    kind: "campaign",
    startedAt: header.startedAt,
    tested: tests.length === 1 ? tests[0]!.name : formatCount(tests.length, "test"),
    settings: formatCount(runs, "run"),
    faults: Object.keys(sumExercised(tests.map(({ exercised }) => exercised)).faults),
    status,
    title: TITLES[status],
    because: describeCampaign(report),
    facts: [
      formatCount(runs, "run"),
      `${formatCost(costMs)} of computing time`,
      `${formatNumber(parts.reported)} of ${formatCount(parts.count, "part")}`,
      ...(commit === null ? [] : [html`commit <code>${commit.slice(0, 10)}</code>`]),
      `seeds from ${header.seed}`,
      `kvtest ${header.version}`,
    ],
    sections,
  });
}

const renderProblems = (problems: readonly string[]): Html =>
  renderSection(
    "problems",
    "Incomplete",
    "The results below are correct, but do not cover what was planned.",
    html`<ul class="plain">${problems.map((problem) => html`<li class="unknown">${problem}</li>`)}</ul>`,
  );

const renderTests = (tests: readonly TestReport[]): Html =>
  renderSection(
    "tests",
    "Tests",
    tests.some(({ inconclusive }) => inconclusive > 0)
      ? `${RATE_NOTE} ${INCONCLUSIVE_NOTE}`
      : RATE_NOTE,
    html`${renderTestsTable(tests)}<details><summary>Commands</summary><pre tabindex="0">${tests.map(({ command }) => command).join("\n")}</pre></details>`,
  );

const renderExercised = (tests: readonly TestReport[]): Html =>
  renderSection(
    "exercised",
    "Exercised",
    EXERCISED_NOTE,
    html`<dl>${describeRuns(tests).map(([what, amount]) => html`<dt>${what}</dt><dd>${amount}</dd>`)}</dl>${renderSituations(groupSituations(sumSituations(tests)))}`,
  );

const TITLES = {
  valid: "No violation found",
  invalid: "Violations found",
  unknown: "Inconclusive",
} as const;
const RATE_NOTE = "Rate: violations among the runs that proved something, with the 95 % interval.";
const INCONCLUSIVE_NOTE =
  "Inconclusive runs tested too little, because a fault had no effect or no operation succeeded.";
const EXERCISED_NOTE =
  "Faults count if they took effect. Restarts and takeovers are lower bounds: a crash loop counts once, and kvtest does not look for a takeover in every outage. Minutes are added up over the parts of the campaign, not over parallel runs.";
const TEST_MATRIX_NOTE =
  "A pair is covered once its faults have taken effect in a valid run of the test matrix. Runs with random faults do not count.";
const HISTORY_NOTE = "Runs with a violation, of those that proved something.";

const listProblems = (report: CampaignReport): readonly string[] => [
  ...report.problems,
  ...listOpenQuestions(report),
];

/**
 * Describes the result in a few sentences. An inconclusive campaign begins with the reason, and
 * gives no bound on the rate of violations.
 */
function describeCampaign(report: CampaignReport): string {
  const { tests, unknownMax } = report;
  const status = judgeCampaign(report);
  const sentences: string[] = [];

  const [problem] = listProblems(report);
  if (status === "unknown" && problem !== undefined) {
    sentences.push(problem.endsWith("?") ? problem : `${problem}.`);
  }

  const expectedValid = tests.filter(({ expected }) => expected === "valid");
  const violated = expectedValid.filter(({ invalid }) => invalid > 0);
  if (violated.length > 0) {
    const headline =
      tests.length === 1
        ? "An expectation was violated"
        : `${formatCount(violated.length, "test")} of ${formatNumber(expectedValid.length)} violated an expectation`;
    const counts = violated.map(
      (test) =>
        `${test.name} in ${formatNumber(test.invalid)} of ${formatCount(test.judged, "run")}`,
    );
    sentences.push(`${headline}: ${listSome(counts)}.`);
  }

  const recurred = listRepeated(report, "invalid").length;
  if (recurred > 0) sentences.push(`${formatCount(recurred, "known failure")} failed again.`);

  const judged = expectedValid.reduce((sum, test) => sum + test.judged, 0);
  if (status === "valid" && judged > 0) {
    const upperBound = Math.max(0, ...expectedValid.map(({ interval }) => interval?.[1] ?? 0));
    sentences.push(
      `Every expectation held in ${formatCount(judged, "run")}.`,
      `At most ${formatPercent(upperBound)} of such runs show a violation (95 % confidence).`,
    );
  }

  const untested = tests.filter((test) => test.judged === 0).map(({ name }) => name);
  if (untested.length > 0) sentences.push(`No run proved anything for ${listSome(untested)}.`);

  const failed = tests.reduce((sum, test) => sum + (test.judged > 0 ? test.failed : 0), 0);
  if (failed > 0) sentences.push(`${formatCount(failed, "run")} ended without a result.`);

  const withBug = tests.filter((test) => test.expected === "invalid" && test.judged > 0);
  if (withBug.length > 0) sentences.push(describeKnownBugs(withBug));

  const unknown = tests.reduce((sum, test) => sum + test.unknown + test.inconclusive, 0);
  if (unknown > 0 && unknownMax > 0) {
    sentences.push(
      `${formatCount(unknown, "run")} proved nothing; up to ${formatPercent(unknownMax)} of each test are accepted.`,
    );
  }

  const listed = tests.flatMap(({ testMatrix }) => testMatrix?.workloads ?? []);
  if (status === "valid" && listed.length > 0) {
    sentences.push(`The runs covered ${describePairs(listed)}.`);
  }
  if (status === "unknown" && judged > 0) {
    sentences.push(`No expectation was violated in ${formatCount(judged, "run")}.`);
  }
  return sentences.join(" ");
}

/** Says which of the tests that document a known bug have found it. */
function describeKnownBugs(tests: readonly TestReport[]): string {
  const missed = tests.filter(({ invalid }) => invalid === 0).map(({ name }) => name);
  const found = formatNumber(tests.length - missed.length);
  const exceptions = missed.length === 0 ? "" : `, but not ${listSome(missed)}`;
  return `${found} of ${formatCount(tests.length, "known bug")} found${exceptions}.`;
}

const listFindings = ({ violations, stalls }: TestReport): readonly ViolationReport[] => [
  ...violations,
  ...(stalls === null ? [] : [stalls]),
];

/** Formats counts by name, the greatest first: `12 kill, 3 pause`. */
const listCounts = (counts: Exercised["faults"]): string =>
  Object.entries(counts)
    .toSorted(([, a], [, b]) => b - a)
    .map(([name, count]) => `${formatNumber(count)} ${name}`)
    .join(", ");

const sumSituations = (tests: readonly TestReport[]) =>
  sumReached(tests.map(({ exercised }) => exercised.reached));

/** Describes what the runs did to the database, as labels and texts. */
function describeRuns(tests: readonly TestReport[]): readonly (readonly [string, string])[] {
  const all = sumExercised(tests.map(({ exercised }) => exercised));
  const { workloads, nodes, faults, idle, restarts, operations, succeeded } = all;
  if (operations === 0) return [["operations", "none"]];

  const clusters = Object.entries(nodes).map(
    ([size, runs]) => `${formatCount(runs, "run")} with ${size}`,
  );
  const successRate = formatPercent(succeeded / operations);
  const rows: (readonly [string, string])[] = [
    ["workloads", listCounts(workloads)],
    ["nodes", clusters.join(", ")],
    ["trials", formatNumber(all.trials)],
    ["operations", `${formatNumber(operations)}, of which ${successRate} succeeded`],
    ["faults", listCounts(faults) || "none"],
  ];
  if (listCounts(idle) !== "") rows.push(["no effect", `another ${listCounts(idle)}`]);
  rows.push(["restarts", formatNumber(restarts)]);

  const failovers = describeFailovers(all);
  if (failovers !== "") rows.push(["failover", failovers]);

  const minutes = tests.reduce((sum, { tookMs }) => sum + tookMs, 0) / 60_000;
  const perMinute = (count: number, what: string): string => {
    const rate = count / minutes;
    return `${rate < 10 ? rate.toFixed(1) : formatNumber(Math.round(rate))} ${what}`;
  };
  const faultCount = Object.values(faults).reduce((sum, count) => sum + count, 0);
  const rates = [perMinute(faultCount, "effective faults"), perMinute(operations, "operations")];
  if (all.failovers > 0) rates.unshift(perMinute(all.failovers, "takeovers"));
  rows.push(["per minute", rates.join(", ")]);

  const thrown = tests.flatMap((test) => test.thrown);
  if (thrown[0] !== undefined) {
    const uncaught = `uncaught exceptions in the client library in ${formatCount(thrown.length, "run")}`;
    rows.push(["client", `${uncaught}, for example: ${escapeInvisible(thrown[0])}`]);
  }

  const firstInconclusive = tests.find(
    (test) => test.firstInconclusive !== null,
  )?.firstInconclusive;
  if (firstInconclusive) {
    rows.push([
      "unknown",
      `for example ${firstInconclusive.command}: ${firstInconclusive.because}`,
    ]);
  }
  return rows;
}

function describeFailovers({ failovers, failoversMs, missedFailovers }: Exercised): string {
  const parts: string[] = [];
  if (failovers > 0) {
    parts.push(
      `${formatDuration(failoversMs / failovers)}, the mean of ${formatNumber(failovers)}`,
    );
  }
  if (missedFailovers > 0) parts.push(`none in time in ${formatCount(missedFailovers, "trial")}`);
  return parts.join("; ");
}

function describePairs(workloads: readonly WorkloadCoverage[]): string {
  const covered = workloads.flatMap((one) => one.covered).length;
  const all = covered + workloads.flatMap((one) => one.missing).length;
  return `${formatNumber(covered)} of ${formatCount(all, "pair")} of a workload and a trial`;
}

const formatCovered = ({ covered, missing }: WorkloadCoverage): string =>
  `${covered.length} of ${covered.length + missing.length}`;

/** Returns sentences about the workloads and the trials that were never tested. */
function describeGaps(workloads: readonly WorkloadCoverage[]): readonly string[] {
  const tested = new Set(workloads.flatMap(({ covered }) => covered));
  const trials = new Set(
    workloads.flatMap(({ missing }) => missing).filter((name) => !tested.has(name)),
  );
  const idle = workloads
    .filter(({ covered }) => covered.length === 0)
    .map(({ workload }) => workload);

  return [
    idle.length === 0
      ? "Every workload has met a trial."
      : `Workloads not covered: ${idle.join(", ")}.`,
    trials.size === 0
      ? "Every trial has met a workload."
      : `Trials not covered: ${[...trials].join(", ")}.`,
  ];
}

/** Names the trials that were covered or those that were not, whichever are fewer. */
function nameTrials({ covered, missing }: WorkloadCoverage): string {
  if (missing.length === 0) return "all";
  return covered.length < missing.length
    ? `only: ${covered.join(", ")}`
    : `all except: ${missing.join(", ")}`;
}

function renderTestMatrix({ name, testMatrix }: TestReport, id: string): Html | null {
  if (testMatrix === null) return null;

  const { cluster, workloads } = testMatrix;
  const begun = workloads.filter(({ covered }) => covered.length > 0);
  const table = renderExperimentTable(
    `Test matrix of ${name}`,
    [{ title: "Workload" }, { title: "Covered", isNumber: true }, { title: "Trials" }],
    begun.map((one) => [one.workload, formatCovered(one), nameTrials(one)]),
  );
  return renderSection(
    id,
    `Test matrix of ${name}`,
    html`The runs covered ${describePairs(workloads)}, with <code>${cluster}</code>. ${TEST_MATRIX_NOTE}`,
    html`${describeGaps(workloads).map((text) => html`<p>${text}</p>`)}${begun.length === 0 ? null : table}`,
  );
}

function describeFrequency(found: ViolationReport, test: TestReport): string {
  const { violated, foundAfterMs, findMs, repeated } = found;
  const frequency = `${formatCount(violated, "run")}, the first after ${formatCost(foundAfterMs)}, one for every ${formatCost(findMs)} of computing time`;
  if (repeated === null) return frequency;

  const repetitions = formatCount(repeated.runs, "repetition");
  const seeds = test.simulated ? " with other seeds" : "";
  return `${frequency}; recurred in ${repeated.recurred} of ${repetitions}${seeds}`;
}

function describeShortest({ trials, of }: NonNullable<RepeatedFailure["shortest"]>): string {
  const omitted = trials.length > LISTED_MAX ? "..., " : "";
  const lastTrials = trials.slice(-LISTED_MAX).join("; ");
  return `with ${trials.length} of its ${formatCount(of, "trial")}: ${omitted}${lastTrials}`;
}

/** Formats one line of progress for the terminal. `spentMs` is the time of the part so far. */
export function formatProgress(
  name: string,
  done: CampaignBlock | RepeatedFailure,
  spentMs: number,
): string {
  const seconds = Math.round(spentMs / 1000);
  const start = `  ${Math.floor(seconds / 60)}:${String(seconds % 60).padStart(2, "0")}  ${name}: `;
  if (done.kind === "repeat") {
    return `${start}${done.title} recurred in ${done.recurred} of ${formatCount(done.runs, "repetition")}`;
  }

  const { runs, invalid, inconclusive, unknown, failed, error, refuted, exercised } = done;
  const workload = Object.keys(exercised.workloads).join();
  const nodes = Number(Object.keys(exercised.nodes).join());
  const subject =
    runs === 1 && failed === 0
      ? `${workload} on ${formatCount(nodes, "node")}, ${listCounts(exercised.faults) || "no faults"}`
      : formatCount(runs, "run");

  const parts = [
    start + subject,
    `${formatNumber(exercised.succeeded)} of ${formatCount(exercised.operations, "operation")} ok`,
  ];
  if (invalid > 0) parts.push(`${invalid} violated`);
  if (inconclusive + unknown > 0) parts.push(`${inconclusive + unknown} unknown`);
  if (failed > 0) parts.push(`${failed} failed (${error})`);
  const titles = Object.keys(refuted);
  if (titles.length > 0) parts.push(listSome(titles));
  return parts.join("; ");
}

/** A sentence names at most this many items, and counts the others. */
const LISTED_MAX = 5;

const listSome = (items: readonly string[]): string =>
  items.length <= LISTED_MAX
    ? formatList(items)
    : `${items.slice(0, LISTED_MAX).join(", ")} and ${items.length - LISTED_MAX} others`;

/** Formats computing time: `42 s`, `12 min`, `3.4 h`. */
function formatCost(ms: number): string {
  if (ms < 120_000) return formatDuration(ms);
  return ms < 7_200_000 ? `${Math.round(ms / 60_000)} min` : `${(ms / 3_600_000).toFixed(1)} h`;
}

function renderTestsTable(tests: readonly TestReport[]): Html {
  const columns = [
    { title: "Test" },
    { title: "Violated" },
    { title: "Rate", isNumber: true },
    { title: "Time to find one", isNumber: true },
    { title: "Runs", isNumber: true },
    { title: "Inconclusive", isNumber: true },
    { title: "Unknown", isNumber: true },
    { title: "Failed", isNumber: true },
  ];
  return renderExperimentTable("Tests", columns, tests.map(listCells));
}

function listCells(test: TestReport): readonly Content[] {
  const { judged, invalid, interval, inconclusive, unknown, failed } = test;

  // A test of a known bug is meant to find violations.
  const isKnown = test.expected === "invalid";
  let state: "valid" | "unknown" | "invalid" = "invalid";
  if (judged === 0 || (isKnown && invalid === 0)) state = "unknown";
  else if (invalid === 0 || isKnown) state = "valid";

  let words: string;
  if (judged === 0) words = "not tested";
  else if (invalid === 0) words = "no violation";
  else words = `${formatNumber(invalid)} of ${formatNumber(judged)}`;

  let violationRate: Html;
  if (interval === null) violationRate = NONE;
  else if (invalid === 0) {
    violationRate = html`<small>at most ${formatPercent(interval[1])}</small>`;
  } else {
    violationRate = html`${formatPercent(invalid / judged)}<small>${formatPercent(interval[0])} to ${formatPercent(interval[1])}</small>`;
  }

  return [
    html`${test.name}${isKnown ? html`<small>known bug</small>` : null}`,
    html`<span class="verdict ${state}">${renderVerdictIcon(state)} ${words}</span>`,
    violationRate,
    invalid === 0 ? NONE : formatCost(test.costMs / invalid),
    formatNumber(test.runs),
    inconclusive === 0 ? NONE : formatNumber(inconclusive),
    unknown === 0 ? NONE : formatNumber(unknown),
    failed === 0 ? NONE : html`${formatNumber(failed)}<small>${test.error}</small>`,
  ];
}

function renderViolation(
  test: TestReport,
  found: ViolationReport,
  id: string,
  commits: readonly string[],
): Html {
  const [quickest, ...others] = found.failures;
  const simplest = found.failures.toSorted((a, b) => a.picture.length - b.picture.length)[0];
  const shortest = found.repeated?.shortest ?? null;

  const since =
    commits.length === 0 || found.firstCommit === null
      ? null
      : html`<p class="note">First found in commit <code>${found.firstCommit}</code>, last in <code>${found.lastCommit}</code>.</p>`;
  const cause =
    simplest &&
    html`<p>${simplest.cause}</p>${simplest.picture.length === 0 ? null : renderDiagram(simplest.picture)}`;
  const howToRepeat =
    quickest &&
    html`<p class="note">To repeat it, ${formatCost(quickest.costMs)}:${renderReportLink(quickest.dir)}</p>
<pre tabindex="0">${quickest.command}</pre>`;
  const shortestRepetition =
    shortest &&
    html`<p class="note">The shortest repetition, ${describeShortest(shortest)}</p><pre tabindex="0">${shortest.command}</pre>`;
  const otherRuns =
    others.length === 0
      ? null
      : html`<details><summary>Other runs</summary><pre tabindex="0">${others.map(({ command }) => command).join("\n")}</pre></details>`;

  return renderSection(
    id,
    `${test.name}: ${found.title}`,
    `${describeFrequency(found, test)}.`,
    html`${since}${cause ?? null}${howToRepeat ?? null}${shortestRepetition}${otherRuns}`,
  );
}

const renderReportLink = (dir: string | null): Html | null =>
  dir === null ? null : html` <a href="${dir}/report.html">report</a>`;

const renderHistoryTable = ({ tests, commits }: CampaignReport): Html =>
  renderExperimentTable(
    "Commits",
    [{ title: "Test" }, ...commits.map((title) => ({ title, isNumber: true }))],
    tests.map(({ name, history }) => [
      name,
      ...history.map(({ violated, judged }) =>
        judged === 0
          ? NONE
          : html`<span class="${violated > 0 ? "invalid" : "valid"}">${formatNumber(violated)} of ${formatNumber(judged)}</span>`,
      ),
    ]),
  );

const renderKnownTable = (known: CampaignReport["known"]): Html =>
  renderExperimentTable(
    "Known failures",
    [{ title: "Test" }, { title: "Checker" }, { title: "Seed", isNumber: true }, { title: "Now" }],
    known.map(({ test, checker, seed, status }) => [
      test,
      checker,
      String(seed),
      html`<span class="${status}">${KNOWN_NOW[status]}</span>`,
    ]),
  );

const KNOWN_NOW = { valid: "passes", invalid: "still fails", unknown: "no verdict" } as const;

function formatTestMatrix({ testMatrix }: TestReport): readonly string[] {
  if (testMatrix === null) return [];
  const { cluster, workloads } = testMatrix;
  const begun = workloads.filter(({ covered }) => covered.length > 0);
  const counts = begun.map((one) => `${one.workload} ${formatCovered(one)}`);
  return [
    `    test matrix: ${describePairs(workloads)}, with ${cluster}`,
    ...(begun.length === 0 ? [] : [`      Trials covered: ${counts.join(", ")}.`]),
    ...describeGaps(workloads).map((text) => `      ${text}`),
  ];
}

/**
 * Formats the counts, the findings and the test matrix of a test. Its name is padded to `width`.
 */
function formatTest(report: CampaignReport, test: TestReport, width: number): readonly string[] {
  const counts = [`${formatNumber(test.invalid)} of ${formatCount(test.judged, "run")} violated`];
  if (test.inconclusive > 0) counts.push(`${formatNumber(test.inconclusive)} inconclusive`);
  if (test.unknown > 0) counts.push(`${formatNumber(test.unknown)} unknown`);
  if (test.failed > 0) counts.push(`${formatNumber(test.failed)} failed: ${test.error ?? ""}`);
  const lines = [`  ${test.name.padEnd(width)}  ${counts.join(", ")}`];

  const failedAgain = listRepeated(report, "invalid").filter((known) => known.test === test.name);
  for (const { seed } of failedAgain) {
    const run = test.drawn ? `the test of seed ${seed}` : `${test.command} --seed ${seed}`;
    lines.push(`    failed again: ${run}`);
  }

  for (const found of listFindings(test)) {
    lines.push(`    ${found.title}`, `      ${describeFrequency(found, test)}`);
    const [first] = found.failures;
    if (first !== undefined) lines.push(`      ${first.command}`);
    const shortest = found.repeated?.shortest;
    if (shortest) lines.push(`      ${describeShortest(shortest)}`, `      ${shortest.command}`);
  }
  return [...lines, ...formatTestMatrix(test)];
}

/** Formats the result of a campaign for the terminal. */
export function formatCampaign(report: CampaignReport): string {
  const { tests } = report;
  const status = judgeCampaign(report);
  // The headline of an inconclusive campaign already has the first problem.
  const problems = listProblems(report).slice(status === "unknown" ? 1 : 0);
  const width = Math.max(...tests.map(({ name }) => name.length));

  return [
    `${status.toUpperCase()}  ${describeCampaign(report)}`,
    ...problems.map((problem) => `  ${problem}`),
    "",
    ...tests.flatMap((test) => formatTest(report, test, width)),
    "",
    ...describeRuns(tests).map(([label, text]) => `  ${label.padEnd(10)}  ${text}`),
    ...listSituationLines(sumSituations(tests)).map((line) => `  ${escapeInvisible(line)}`),
  ]
    .join("\n")
    .replaceAll("\u00a0", " ");
}
