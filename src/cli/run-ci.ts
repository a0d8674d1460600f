/** Runs the suite of `kvtest ci` or `kvtest campaign`, and writes its results. `--list` does not load this file. */

import { appendFileSync } from "node:fs";
import { basename, dirname } from "node:path";
import { findSuiteFile } from "../config/read-file.js";
import { recordInput, requireNoInput } from "../core/inputs.js";
import { KVTEST } from "../core/own-command.js";
import { quoteArgument } from "../core/quote-argument.js";
import { runSuite } from "../library/suite.js";
import { createFolderOf, writeOutput } from "../result/directory/create-run.js";
import { describeRunError } from "../run/placement/worker.js";
import { formatAnnotations, formatSummary } from "../search/gate/github.js";
import { formatJunit } from "../search/gate/junit.js";
import { type MergedParts, mergeParts } from "../search/gate/merge-parts.js";
import { type FinishedSuite, renderSuite } from "../search/gate/page.js";
import type { EndedSuite } from "../search/gate/run-suite.js";
import type { SelectedSuite, SelectionOptions } from "../search/gate/select-tests.js";
import { describeFailure, judgeSuite, type TestResult } from "../search/gate/test-result.js";
import {
  countOutcome,
  formatSuiteNotes,
  formatTestResult,
  formatTotals,
  type SuiteTotals,
} from "./ci-text.js";
import { exitCodeOf } from "./exit.js";
import { printCommand } from "./guard-output.js";
import { ProgressLine } from "./progress-line.js";
import { describeSearch } from "./progress-text.js";
import { handleShutdown } from "./signals.js";
import { readTerminalStyle } from "./verdict-text.js";

export interface CiFlags extends SelectionOptions {
  readonly out: string;
  readonly failFast?: boolean;
  readonly list?: boolean;
  readonly merge?: readonly string[];
  readonly html?: string;
  readonly junit?: string;
  readonly json?: boolean;
  readonly quiet?: boolean;
  readonly verbose?: boolean;
}

/** A search that was interrupted waits neither for its time nor for what a pass lacks. */
const STOPPING = { leftMs: 0, missing: [], parked: 0, overtime: undefined };

/** Returns the exit code. An error is also written to the JUnit file, as a test that has failed. */
export async function runCi(
  file: string | undefined,
  flags: CiFlags,
  select: () => Promise<SelectedSuite>,
): Promise<number> {
  // A mistake in the options is written to the JUnit file before the suite has been read.
  // Recording the suite as an input now keeps --junit from overwriting it.
  recordInput(findSuiteFile(file ?? ".") ?? "");
  const results: TestResult[] = [];
  try {
    return await runAndReport(await select(), flags, results);
  } catch (error) {
    results.push(describeFailure(describeRunError(error)));
    writeJunit(results, file ?? ".", flags);
    writeJobSummary({ results, skipped: 0, interrupted: false, seed: null });
    throw error;
  }
}

/**
 * Runs the suite and returns the exit code. Each result is appended to `ended` at once, so that the
 * caller has the results so far even if this function throws.
 */
async function runAndReport(
  selection: SelectedSuite,
  flags: CiFlags,
  ended: TestResult[],
): Promise<number> {
  for (const output of [flags.junit, flags.html]) requireNoInput(output);
  const { suite } = selection;
  const { file } = suite;

  const quiet = flags.quiet === true || flags.json === true;
  const shutdown = handleShutdown((name) => {
    if (!quiet) {
      process.stderr.write(
        `\n${name}: stopping the runs in progress (repeat to exit immediately)\n`,
      );
    }
  });
  const style = readTerminalStyle();
  const progressLine = new ProgressLine(quiet, flags.verbose);

  try {
    const { out, failFast } = flags;
    const options = {
      out,
      failFast,
      signal: shutdown.signal,
      observer: progressLine.observe(shutdown),
    };
    const outcome = await runSuite(selection, options, {
      // If kvtest is killed, the JUnit file must not still show an earlier pass.
      onChange: ({ results, remainingTrials }) => writeJunit(results, file, flags, remainingTrials),
      onProgress: (progress) =>
        progressLine.summarize(
          describeSearch(shutdown.signal.aborted ? { ...progress, ...STOPPING } : progress),
          progress.trials > 0,
        ),
      onAttempt({ test, index }, attempt) {
        progressLine.summarize(null);
        if (quiet || (suite.tests.length === 1 && attempt === 1)) return;

        const retry = attempt > 1 ? `, attempt ${attempt}` : "";
        process.stderr.write(
          `\n${test.name} (test ${index + 1} of ${suite.tests.length}${retry})\n`,
        );
      },
      onResult(result) {
        ended.push(result);
        if (flags.json !== true) {
          process.stdout.write(`${formatTestResult(result, style, flags.verbose)}\n`);
        }
      },
    });

    // A CI server shows skipped tests as green, which is right only if another test has failed.
    const { state, results, unfinished } = outcome;
    if (outcome.interrupted) writeJunit(state.results, file, flags, state.remainingTrials);
    else writeJunit(results, file, flags, unfinished);

    await writeHtml(outcome.finished, flags);
    report(outcome, flags);
    if (!quiet && (selection.part?.count ?? 1) > 1) {
      const name = selection.campaign === undefined ? "ci" : "campaign";
      const merge = `${KVTEST} ${name} --merge ${quoteArgument(out)}`;
      process.stdout.write(`when all parts have finished: ${merge}\n`);
    }
    return exitCodeOf(outcome.status);
  } finally {
    shutdown.release();
  }
}

/** Prints the results of all parts as those of one suite. Returns the exit code. */
export async function reportMerged(
  paths: readonly string[],
  name: string,
  flags: CiFlags,
): Promise<number> {
  const { header, results, searches, leftOut } = mergeParts(paths, name);
  for (const output of [flags.junit, flags.html]) requireNoInput(output);

  for (const result of flags.json === true ? [] : results) {
    process.stdout.write(`${formatTestResult(result, readTerminalStyle(), flags.verbose)}\n`);
  }
  const { file, seed } = header;
  const merged = { results, seed, leftOut, interrupted: false };
  writeJunit(results, file, flags);
  await writeHtml({ ...header, ...merged, searches }, flags);
  report({ ...merged, suite: { file, tests: [] }, skipped: 0, page: flags.html ?? null }, flags);
  return exitCodeOf(judgeSuite(results, false));
}

async function writeHtml(finished: FinishedSuite, { html }: CiFlags): Promise<void> {
  if (html !== undefined) writeOutput(html, await renderSuite(finished, dirname(html)));
}

const PLAIN = { colour: false, columns: 100 };

const describeInFull = (result: TestResult): string =>
  [formatTestResult(result, PLAIN, true), ...formatSuiteNotes([result], null, PLAIN, true)].join(
    "\n",
  );

function writeJunit(
  results: readonly TestResult[],
  file: string,
  { junit, out }: CiFlags,
  skipped?: readonly string[],
): void {
  if (junit === undefined) return;
  createFolderOf(junit, out);
  writeOutput(junit, formatJunit(basename(file), results, describeInFull, skipped));
}

/** Writes the job summary, if GitHub Actions asks for one. It lists all that was not tested. */
function writeJobSummary(totals: SuiteTotals, notes: readonly string[] = []): void {
  const summaryFile = process.env["GITHUB_STEP_SUMMARY"];
  if (summaryFile === undefined || summaryFile === "") return;

  const { results, soFar } = totals;
  const texts = [
    ...(soFar ? [...results, soFar] : results).map((result) => formatTestResult(result, PLAIN)),
    formatSuiteNotes(results, null, PLAIN, true).join("\n"),
    ...notes,
  ];
  appendFileSync(summaryFile, formatSummary(formatTotals(totals), texts));
}

/** Prints the totals of the suite, and in GitHub Actions writes the summary and the annotations. */
function report(
  ended: SuiteTotals & Pick<EndedSuite, "suite" | "page"> & Partial<Pick<MergedParts, "leftOut">>,
  flags: CiFlags,
): void {
  const { results, suite, interrupted, seed, skipped, page, leftOut } = ended;
  const ofMerge = leftOut ? [leftOut] : [];
  writeJobSummary(ended, ofMerge);

  if (flags.json === true) {
    const json = {
      format: 1,
      suite: suite.file,
      page,
      seed,
      interrupted,
      passed: countOutcome(results, "pass"),
      failed: countOutcome(results, "fail"),
      unknown: countOutcome(results, "unknown"),
      skipped,
      flaky: results.filter(({ flaky }) => flaky).length,
      leftOut,
      results,
      soFar: ended.soFar ?? undefined,
    };
    process.stdout.write(`${JSON.stringify(json)}\n`);
  } else {
    const total = formatTotals(ended);
    const notes = formatSuiteNotes(results, page, readTerminalStyle(), flags.verbose);
    process.stdout.write(
      [...(results.length > 1 ? [""] : []), ...notes, ...ofMerge, total, ""].join("\n"),
    );
  }

  if (process.env["GITHUB_ACTIONS"] !== "true") return;
  // With --json, annotations go to stderr. GitHub's runner reads both streams.
  const stream = flags.json === true ? process.stderr : process.stdout;
  for (const line of formatAnnotations(results, suite)) printCommand(stream, line);
}
