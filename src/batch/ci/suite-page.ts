/** Writes the page of a suite: a row for each test, and the evidence of each. */

import { dirname, join, relative } from "node:path";
import { sumBy } from "es-toolkit";
import { errorMessage, formatCount } from "../../../checker/base/text.js";
import type { SuiteTest } from "../../config/suite.js";
import type { RunObserver } from "../../core/observer.js";
import { formatDuration, formatList } from "../../diagnosis/format.js";
import { writeFileAtomically } from "../../directory/create-run.js";
import { updateIndex } from "../../directory/update-index.js";
import { PAGE_FILES } from "../../report/page-summary.js";
import {
  type Evidence,
  type ReportLink,
  renderSearch,
  type Search,
  type SearchedTest,
} from "../search-page.js";
import { listLogged, type TestOutcome } from "./policy.js";
import type { TestResult } from "./run-tests.js";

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
    writeFileAtomically(file, renderSearch(describeSuite(suite, dir)));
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

function describeSuite(suite: FinishedSuite, dir: string): Search {
  const { file, startedAt, seed, tests, results, interrupted } = suite;
  const select = (outcome: TestOutcome) => results.filter((result) => result.outcome === outcome);
  const sorted = OUTCOMES.flatMap(select);
  const unfinished = tests.filter(({ index }) => !results.some((result) => result.index === index));

  const counts = [
    ...OUTCOMES.map((outcome) => ({ count: select(outcome).length, label: LABELS[outcome] })),
    { count: unfinished.length, label: "not finished" },
  ];
  const worst = STATUSES[sorted[0]?.outcome ?? "unknown"];
  const specs = tests.map(({ test }) => test.resolved.test);

  return {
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
    facts: [file, formatCount(tests.length, "test"), `seed ${seed}`],
    tests: [
      ...sorted.map((result) => describeTest(result, dir)),
      ...unfinished.map(
        ({ test: { name } }): SearchedTest => ({
          name,
          status: "unknown",
          label: "not finished",
          reports: [],
          evidence: [],
        }),
      ),
    ],
  };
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

function describeTest(result: TestResult, suiteDir: string): SearchedTest {
  const { name, outcome, flaky, expected, expect, attempts } = result;
  return {
    name,
    status: STATUSES[outcome],
    label: flaky ? `flaky: passed at attempt ${attempts.length}` : LABELS[outcome],
    note:
      expected === "invalid"
        ? "a violation is expected"
        : `expected: ${expect.join(", ") || "nothing"}`,
    scorecard: attempts.at(-1)!.outline?.scorecard,
    time: formatDuration(sumBy(attempts, ({ tookMs }) => tookMs)),
    reports: attempts.flatMap(({ dir }, i) =>
      linkTo(suiteDir, dir, attempts.length > 1 ? `attempt ${i + 1}` : "report"),
    ),
    evidence: [...describeShrunk(result, suiteDir), describeEvidence(result, suiteDir)],
  };
}

const linkTo = (suiteDir: string, runDir: string | null, text: string): readonly ReportLink[] =>
  runDir === null ? [] : [{ text, dir: relative(suiteDir, runDir) }];

function describeShrunk({ name, attempts }: TestResult, suiteDir: string): readonly Evidence[] {
  const { shrunk } = attempts.at(-1)!;
  if (shrunk === undefined) return [];

  const reports = linkTo(suiteDir, shrunk.dir, "Open the report of this walk");
  return [
    {
      title: `${name}: the shortest walk that failed`,
      paragraphs: [],
      diagram: shrunk.story,
      reports,
      commands: [],
    },
  ];
}

function describeEvidence({ name, because, attempts }: TestResult, suiteDir: string): Evidence {
  const { outline, outcome, verdict, details, dir, otherDirs, command } = attempts.at(-1)!;
  // A test can also pass with an unknown verdict, or with the violation that it expects.
  const isClean = outcome === "pass" && verdict === "valid" && outline !== undefined;
  const untested = new Set(
    outline?.untested.map(({ what, why }) => `${formatList(what)} (${why})`),
  );
  const ofCluster = otherDirs.length > 0 ? ` of one of the ${otherDirs.length + 1} clusters` : "";

  return {
    title: name,
    paragraphs: [
      isClean ? `It held: ${outline.title}.` : because,
      ...(outline?.outcomes ? [`${outline.outcomes}.`] : []),
      ...listLogged(attempts),
      ...(untested.size === 0 ? [] : [`Not tested: ${[...untested].join("; ")}.`]),
    ],
    diagram: details,
    reached: outline?.reached,
    reports: linkTo(suiteDir, dir, `Open the report${ofCluster}`),
    commands: [["To repeat it", command]],
  };
}
