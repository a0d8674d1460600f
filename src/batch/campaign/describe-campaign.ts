/** Puts the results of a campaign into words, for the terminal and for the page of a search. Pure. */

import { sum, sumBy } from "es-toolkit";
import { formatCount } from "../../../checker/base/text.js";
import { describeReached, listUnreached, sumReached } from "../../../checker/run/situations.js";
import { toValidity } from "../../../checker/verdict.js";
import {
  escapeInvisible,
  formatDuration,
  formatList,
  formatNumber,
  formatPercent,
} from "../../diagnosis/format.js";
import type { Evidence, Labelled, Search, SearchedTest } from "../search-page.js";
import type { CampaignBlock, RepeatedFailure } from "./campaign-file.js";
import { type CampaignReport, type TestReport, type ViolationReport } from "./campaign-report.js";
import { judgeCampaign, listOpenQuestions, listRepeated } from "./judge-campaign.js";
import { type Exercised, type FoundViolation, formatFound, sumExercised } from "./run-outcome.js";

export function describeSearch(report: CampaignReport): Search {
  const { header, parts, runs, costMs, tests } = report;
  const { commit } = header.program;
  const status = judgeCampaign(report);

  return {
    kind: "campaign",
    startedAt: header.startedAt,
    tested: tests.length === 1 ? tests[0]!.name : formatCount(tests.length, "test"),
    settings: formatCount(runs, "run"),
    faults: Object.keys(sumExercised(tests.map(({ exercised }) => exercised)).faults),
    status,
    title: TITLES[status],
    because: describeCampaign(report),
    more: listFurtherProblems(report),
    facts: [
      formatCount(runs, "run"),
      `${formatCost(costMs)} of computing time`,
      `${formatNumber(parts.reported)} of ${formatCount(parts.count, "part")}`,
      ...(commit === null ? [] : [`commit ${commit.slice(0, 10)}`]),
      `seeds from ${header.seed}`,
      `kvtest ${header.version}`,
    ],
    tests: tests.map((test) => describeTest(report, test)),
  };
}

const TITLES = {
  valid: "No violation found",
  invalid: "Violations found",
  unknown: "Inconclusive",
} as const;
const EXERCISED_NOTE =
  "Faults count if they took effect. Restarts and takeovers are lower bounds: a crash loop counts once, and kvtest does not look for a takeover in every outage. Minutes are added up over the parts of the campaign, not over parallel runs.";

const listProblems = (report: CampaignReport): readonly string[] => [
  ...report.problems,
  ...listOpenQuestions(report),
];

/** The headline of an inconclusive campaign already has the first problem. */
const listFurtherProblems = (report: CampaignReport): readonly string[] =>
  listProblems(report).slice(judgeCampaign(report) === "unknown" ? 1 : 0);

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

  const judged = sumBy(expectedValid, (test) => test.judged);
  if (status === "valid" && judged > 0) {
    const upperBound = Math.max(0, ...expectedValid.map(({ interval }) => interval?.[1] ?? 0));
    sentences.push(
      `Every expectation held in ${formatCount(judged, "run")}.`,
      `At most ${formatPercent(upperBound)} of such runs show a violation (95 % confidence).`,
    );
  }

  const untested = tests.filter((test) => test.judged === 0).map(({ name }) => name);
  if (untested.length > 0) sentences.push(`No run proved anything for ${listSome(untested)}.`);

  const failed = sumBy(tests, (test) => (test.judged > 0 ? test.failed : 0));
  if (failed > 0) sentences.push(`${formatCount(failed, "run")} ended without a result.`);

  const withBug = tests.filter((test) => test.expected === "invalid" && test.judged > 0);
  if (withBug.length > 0) sentences.push(describeKnownBugs(withBug));

  const unknown = sumBy(tests, (test) => test.unknown + test.inconclusive);
  if (unknown > 0 && unknownMax > 0) {
    sentences.push(
      `${formatCount(unknown, "run")} proved nothing; up to ${formatPercent(unknownMax)} of each test are accepted.`,
    );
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

/** Counts the outages for the terminal. The page lists the situations that they brought about. */
function describeOutages(tests: readonly TestReport[]): readonly Labelled[] {
  const reached = sumReached(tests.map(({ exercised }) => exercised.reached));
  if (reached === null) return [];

  const untested = listUnreached(reached).map(
    ({ what, why }): Labelled => ["not tested", `${what.join()} (${escapeInvisible(why)})`],
  );
  return [["in all", describeReached(reached)], ...untested];
}

/** Describes what the runs did to the database, as labels and texts. */
function describeRuns(tests: readonly TestReport[]): readonly Labelled[] {
  const all = sumExercised(tests.map(({ exercised }) => exercised));
  const { workloads, nodes, faults, idle, operations, succeeded } = all;
  if (operations === 0) return [["operations", "none"]];

  const clusters = Object.entries(nodes).map(
    ([size, runs]) => `${formatCount(runs, "run")} with ${size}`,
  );
  const successRate = formatPercent(succeeded / operations);
  const rows: Labelled[] = [
    ["workloads", listCounts(workloads)],
    ["nodes", clusters.join(", ")],
    ["trials", formatNumber(all.trials)],
    ["operations", `${formatNumber(operations)}, of which ${successRate} succeeded`],
    ["faults", listCounts(faults) || "none"],
  ];
  if (listCounts(idle) !== "") rows.push(["no effect", `another ${listCounts(idle)}`]);

  const failovers = describeFailovers(all);
  if (failovers !== "") rows.push(["failover", failovers]);

  const minutes = sumBy(tests, ({ tookMs }) => tookMs) / 60_000;
  const perMinute = (count: number, what: string): string => {
    const rate = count / minutes;
    return `${rate < 10 ? rate.toFixed(1) : formatNumber(Math.round(rate))} ${what}`;
  };
  const faultCount = sum(Object.values(faults));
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

function countRuns(test: TestReport): string {
  const counts = [`${formatNumber(test.invalid)} of ${formatCount(test.judged, "run")} violated`];
  if (test.inconclusive > 0) counts.push(`${formatNumber(test.inconclusive)} inconclusive`);
  if (test.unknown > 0) counts.push(`${formatNumber(test.unknown)} unknown`);
  if (test.failed > 0) counts.push(`${formatNumber(test.failed)} failed: ${test.error ?? ""}`);
  if (test.unfinished > 0) counts.push(`${formatNumber(test.unfinished)} not finished`);
  return counts.join(", ");
}

const KNOWN_NOW = { valid: "passes", invalid: "still fails", unknown: "has no verdict" } as const;

function describeTest({ commits, known }: CampaignReport, test: TestReport): SearchedTest {
  const { name, judged, invalid, interval } = test;

  // A test of a known bug is meant to find violations.
  const isKnownBug = test.expected === "invalid";
  const status = toValidity({
    isViolated: invalid > 0 && !isKnownBug,
    isUndecided: judged === 0 || (isKnownBug && invalid === 0),
  });
  const rate = interval?.map((bound) => formatPercent(bound)).join(" to ");

  const history = test.history.map(
    (one, i): Labelled => [
      `commit ${commits[i]}`,
      `${formatNumber(one.violated)} of ${formatCount(one.judged, "run")} violated`,
    ],
  );
  const rechecked = known
    .filter((one) => one.test === name)
    .map(
      (one): Labelled => [
        "known failure",
        `seed ${one.seed} (${one.checker}) ${KNOWN_NOW[one.status]}`,
      ],
    );
  const exercised: Evidence = {
    title: `${name}: what the runs did`,
    paragraphs: [EXERCISED_NOTE],
    counts: [...describeRuns([test]), ...history, ...rechecked],
    reached: test.exercised.reached,
    reports: [],
    commands: [["All runs have these options", test.command]],
  };

  return {
    name,
    status,
    label: countRuns(test),
    note: isKnownBug
      ? "a violation is expected"
      : rate && `${rate} of such runs, with 95 % confidence`,
    time: formatCost(test.costMs),
    reports: [],
    evidence: [...listFindings(test).map((found) => describeFinding(test, found)), exercised],
  };
}

const findSimplest = ({ repeated, failures }: ViolationReport): FoundViolation =>
  repeated?.shortest?.finding ??
  failures.toSorted((a, b) => a.picture.length - b.picture.length)[0]!;

function describeFinding(test: TestReport, found: ViolationReport): Evidence {
  const { title, failures, repeated, firstCommit, lastCommit } = found;
  // A finding is made from its failures, so it has at least one.
  const first = failures[0]!;
  const simplest = findSimplest(found);

  const commands: Labelled[] = [[`To repeat it, in ${formatCost(first.costMs)}`, first.command]];
  if (repeated?.shortest) {
    const { shortest } = repeated;
    commands.push([`The shortest repetition, ${describeShortest(shortest)}`, shortest.command]);
  }
  const others = failures.slice(1).map(({ command }) => command);
  if (others.length > 0) commands.push(["Other runs", others.join("\n")]);

  return {
    title: `${test.name}: ${title}`,
    paragraphs: [
      `${describeFrequency(found, test)}.`,
      ...(firstCommit === null
        ? []
        : [`First found in commit ${firstCommit}, last in ${lastCommit}.`]),
      simplest.cause,
    ],
    diagram: simplest.picture,
    reports: first.dir === null ? [] : [{ text: "Open the report", dir: first.dir }],
    commands,
  };
}

/** Formats the counts and the findings of a test. Its name is padded to `width`. */
function formatTest(report: CampaignReport, test: TestReport, width: number): readonly string[] {
  const lines = [`  ${test.name.padEnd(width)}  ${countRuns(test)}`];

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
    lines.push("", ...formatFound(findSimplest(found)).map((line) => line && `      ${line}`));
  }
  return lines;
}

/** Formats the result of a campaign for the terminal. */
export function formatCampaign(report: CampaignReport): string {
  const { tests } = report;
  const status = judgeCampaign(report);
  const width = Math.max(...tests.map(({ name }) => name.length));
  const rows = [...describeRuns(tests), ...describeOutages(tests)];

  return [
    `${status.toUpperCase()}  ${describeCampaign(report)}`,
    ...listFurtherProblems(report).map((problem) => `  ${problem}`),
    "",
    ...tests.flatMap((test) => formatTest(report, test, width)),
    "",
    ...rows.map(([label, text]) => `  ${label.padEnd(10)}  ${text}`),
  ]
    .join("\n")
    .replaceAll("\u00a0", " ");
}
