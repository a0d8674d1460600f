/** Runs the tests of a suite or a campaign one after another, and writes their results and their page. */

import { join, resolve } from "node:path";
import { isDeepStrictEqual } from "node:util";
import type { Validity } from "../../../checker/verdict.js";
import { formatSuiteCommand, type Suite, type SuiteTest } from "../../config/suite.js";
import { completeObserver } from "../../core/observer.js";
import { PAGE_FILES } from "../../result/report/page-summary.js";
import { requireResourcesOfAll } from "../../run/placement/requirements.js";
import { withRunner } from "../pool/workers.js";
import { openResultsFile } from "../record/results-file.js";
import { type FinishedSuite, writeSuitePage } from "./page.js";
import { runSuiteTest, type TestControls } from "./run-test.js";
import { listTrials, type SelectedSuite } from "./select-tests.js";
import { interpretLines, readSuiteFile, type SuiteLine } from "./suite-file.js";
import { describeFailure, INTERRUPTED, judgeSuite, type TestResult } from "./test-result.js";

/** What a suite has come to, were it to end now. */
interface SuiteState {
  /** The results so far, and a failure for each test that has not ended. */
  readonly results: readonly TestResult[];
  /** The trials that have not ended, each after the name of its test. */
  readonly remainingTrials: readonly string[];
}

/** Follows the tests of a suite, where an observer follows a single run. */
export interface SuiteDisplay extends Pick<TestControls, "onAttempt" | "onProgress"> {
  /** Also gets what a test has seen so far when it is interrupted. */
  readonly onResult?: (result: TestResult) => void;
  readonly onChange?: (state: SuiteState) => void;
}

export interface EndedSuite {
  readonly status: Validity;
  readonly suite: Suite;
  readonly seed: number;
  /** What the page of the suite shows. */
  readonly finished: FinishedSuite;
  readonly results: readonly TestResult[];
  /** What the test that was interrupted had seen. It is not among `results`. */
  readonly soFar: TestResult | null;
  readonly interrupted: boolean;
  /** The path of the page, or null if that could not be written. */
  readonly page: string | null;
  /** How many tests of this part have no result. */
  readonly skipped: number;
  /** The names of the selected tests that have not ended. */
  readonly unfinished: readonly string[];
  readonly state: SuiteState;
}

/**
 * Returns the completed results when the signal is aborted, or after a failure with `failFast`.
 * @throws UsageError if the machine cannot run a test, or a test turns out to have a mistake
 */
export async function runSelectedSuite(
  selected: SelectedSuite,
  controls: TestControls & SuiteDisplay,
): Promise<EndedSuite> {
  const { suite, seed, campaign, overrides = [] } = selected;
  const { out, signal } = controls;
  const { file } = suite;
  const formatCommand = ({ name }: SuiteTest, testSeed: number): string =>
    campaign ??
    [formatSuiteCommand({ file, test: name }), `--seed ${testSeed}`, ...overrides].join(" ");

  const results: TestResult[] = [];
  // The runs that have no result yet, each with the trials that it still lacks.
  let open = selected.runs.map((run) => ({ ...run, trials: listTrials(run.test) }));
  let soFar: TestResult | null = null;
  const describeState = (): SuiteState => ({
    results: [
      ...results,
      ...open.map(
        ({ test, seed: own }, place) =>
          (place === 0 && soFar) ||
          describeFailure(INTERRUPTED, test.name, formatCommand(test, own)),
      ),
    ],
    remainingTrials: open.flatMap(({ test, trials }) =>
      trials.map((one) => `${test.name}: ${one}`),
    ),
  });

  const observer = completeObserver(controls.observer);
  await requireResourcesOfAll([...new Set(open.map(({ test }) => test.resolved))], observer.note);
  const { dir, header, append, finish, ...opened } = openResultsFile<SuiteLine>(
    out,
    campaign ? "campaign" : "suite",
    {
      ...selected,
      file,
      note: observer.note,
      tests: selected.named.map(({ index, test }) => ({ ...test, index })),
    },
  );
  const earlier = opened.earlier && interpretLines(opened.earlier);

  await withRunner({ label: resolve(file), signal, output: "inherit" }, async (runner) => {
    for (let [run] = open; run !== undefined && !signal.aborted; [run] = open) {
      const current = run;
      controls.onChange?.(describeState());
      const recorded = earlier?.results[results.length];
      const { result, hasEnded } = recorded
        ? { result: recorded, hasEnded: true }
        : await runSuiteTest(run, {
            ...controls,
            selected,
            runner,
            results,
            dir,
            append,
            formatCommand,
            // Only the first test that has not ended can have records.
            earlier: results.length === earlier?.results.length ? earlier : null,
            onProgress(progress) {
              controls.onProgress?.(progress);
              // A trial that was cut short has ended too, but has not tested what it should.
              if (signal.aborted || isDeepStrictEqual(current.trials, progress.missing)) return;
              current.trials = progress.missing;
              controls.onChange?.(describeState());
            },
          });
      controls.onResult?.(result);
      if (!hasEnded) {
        soFar = result;
        return;
      }

      // A test asks for several runs so that its defect shows once. More would only repeat its story.
      const isSettled = result.outcome === "fail" && !selected.repeatsFailed;
      open = open.slice(1).filter(({ index }) => !isSettled || index !== result.index);
      results.push(result);
      if (controls.failFast && result.outcome === "fail") return;
    }
  });

  const interrupted = signal.aborted;
  if (!interrupted) finish();
  const tests = header.tests.filter(({ index }) =>
    selected.runs.some((run) => run.index === index),
  );
  const searches = (readSuiteFile(dir)?.searches ?? []).map((one) => ({ ...one, part: null }));
  const finished = { ...header, tests, results, soFar, searches, interrupted };
  return {
    status: judgeSuite(results, interrupted),
    suite,
    seed,
    finished,
    results,
    soFar,
    interrupted,
    page: await writeSuitePage(join(dir, PAGE_FILES.suite), finished, observer),
    skipped: selected.count - new Set(results.map(({ index }) => index)).size,
    unfinished: open.map(({ test }) => test.name),
    state: describeState(),
  };
}
