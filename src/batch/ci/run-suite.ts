/** Runs a suite or a campaign, and writes its results and its page. */

import { join } from "node:path";
import { isDeepStrictEqual } from "node:util";
import { formatSuiteCommand, type SuiteTest } from "../../config/suite.js";
import { completeObserver } from "../../core/observer.js";
import { requireResourcesOfAll } from "../../harness/requirements.js";
import { PAGE_FILES } from "../../report/page-summary.js";
import { describeFailure, judgeSuite, type TestResult } from "./policy.js";
import { type RunTestsOptions, runTests, type SelectedTest } from "./run-tests.js";
import { listTrials, type SelectedSuite } from "./select-tests.js";
import { writeSuitePage } from "./suite-page.js";
import { openSuiteResults } from "./suite-results.js";

/** What a suite has come to, were it to end now. */
export interface SuiteState {
  /** The results so far, and a failure for each test that has not ended. */
  readonly results: readonly TestResult[];
  /** The trials that have not ended, each after the name of its test. */
  readonly remainingTrials: readonly string[];
}

/** Follows the tests of a suite, where an observer follows a single run. */
export interface SuiteDisplay {
  readonly observer?: Partial<RunTestsOptions["observer"]>;
  readonly onProgress?: RunTestsOptions["onProgress"];
  readonly onChange?: (state: SuiteState) => void;
}

interface SuiteControls
  extends SuiteDisplay,
    Pick<RunTestsOptions, "out" | "signal" | "failFast" | "runObserver"> {
  readonly warn: (text: string) => void;
}

export type EndedSuite = Awaited<ReturnType<typeof runSelectedSuite>>;

const INTERRUPTED = "kvtest was interrupted before this test ended";

/** @throws UsageError if the machine cannot run a test, or a test turns out to have a mistake */
export async function runSelectedSuite(selected: SelectedSuite, controls: SuiteControls) {
  const { suite, seed, jobs, forMs, campaign } = selected;
  const { out, signal, observer = {} } = controls;
  const { file } = suite;
  const command = (test: SuiteTest, testSeed: number): string =>
    campaign ?? `${formatSuiteCommand({ file, test: test.name })} --seed ${testSeed}`;

  const runs = [...selected.runs];
  const ended: TestResult[] = [];
  // The runs end in their order, so those after the last result are unfinished.
  const listUnfinished = (): readonly SelectedTest[] => runs.slice(ended.length);
  // The trials that have not ended, by the place of their test in `runs`.
  const remaining = runs.map(({ test }) => listTrials(test));
  const describeState = (): SuiteState => ({
    results: [
      ...ended,
      ...listUnfinished().map((run) =>
        describeFailure(INTERRUPTED, run.test.name, command(run.test, run.seed)),
      ),
    ],
    remainingTrials: runs.flatMap(({ test }, i) =>
      remaining[i]!.map((trial) => `${test.name}: ${trial}`),
    ),
  });

  // A test asks for several runs so that its defect shows once. More would only repeat its story.
  const dropFurtherRuns = ({ index }: TestResult): void => {
    const count = runs.slice(ended.length).filter((run) => run.index === index).length;
    runs.splice(ended.length, count);
    remaining.splice(ended.length, count);
  };

  const { note } = completeObserver(controls.runObserver);
  await requireResourcesOfAll([...new Set(runs.map(({ test }) => test.resolved))], note);
  const { dir, header, earlier, append } = openSuiteResults(out, campaign ? "campaign" : "suite", {
    ...selected,
    file,
    tests: selected.named.map(({ index, test }) => ({ ...test, index })),
  });
  if (earlier !== null) note(`continuing the results in ${dir}`);

  const results = await runTests({
    ...controls,
    tests: runs,
    file,
    isCampaign: campaign !== undefined,
    earlier,
    append,
    jobs,
    forMs,
    command,
    dir,
    onProgress(progress) {
      controls.onProgress?.(progress);
      // A trial that was cut short has ended too, but has not tested what it should.
      if (signal.aborted) return;
      if (isDeepStrictEqual(remaining[ended.length], progress.missing)) return;
      remaining[ended.length] = progress.missing;
      controls.onChange?.(describeState());
    },
    observer: {
      ...observer,
      begin(test, index, attempt) {
        controls.onChange?.(describeState());
        observer.begin?.(test, index, attempt);
      },
      end(result) {
        if (!signal.aborted) remaining[ended.length] = [];
        ended.push(result);
        if (result.outcome === "fail" && !selected.repeatsFailed) dropFurtherRuns(result);
        observer.end?.(result);
        controls.onChange?.(describeState());
      },
    },
  });

  const interrupted = signal.aborted;
  if (!interrupted) append({ kind: "end" });
  const tests = header.tests.filter(({ index }) =>
    selected.runs.some((run) => run.index === index),
  );
  const finished = { ...header, tests, results, interrupted };
  return {
    status: judgeSuite(results, interrupted),
    suite,
    seed,
    finished,
    results,
    interrupted,
    page: writeSuitePage(join(dir, PAGE_FILES.suite), finished, { warning: controls.warn }),
    skipped: selected.testsOfPart.filter(
      ({ index }) => !results.some((result) => result.index === index),
    ).length,
    unfinished: listUnfinished().map(({ test }) => test.name),
    state: describeState(),
  };
}
