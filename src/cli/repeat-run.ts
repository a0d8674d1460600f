/**
 * `kvtest run --like` for a run with a violation: counts how often the violation occurs now.
 *
 * A rerun repeats a series, which is the list of trials that led to the violation. Before a fix,
 * the reruns measure the frequency of the violation. After the fix, that frequency decides how many
 * reruns without a violation confirm the fix.
 */

import { realpathSync } from "node:fs";
import { join, relative } from "node:path";
import { partition, pick } from "es-toolkit";
import { formatCount } from "../../checker/base/text.js";
import { quoteArgument } from "../core/quote-argument.js";
import type { ResolvedTest } from "../core/resolved-test.js";
import { hideInCommand } from "../core/secrets.js";
import { describeSubject, formatSubject } from "../diagnosis/describe.js";
import { escapeInvisible } from "../diagnosis/format.js";
import { joinScorecards } from "../diagnosis/scorecard.js";
import { RUN_FILES } from "../directory/files.js";
import type { SuiteLine } from "../gate/suite-file.js";
import { decideOutcome, describeFailure } from "../gate/test-result.js";
import { requireResourcesOfAll } from "../harness/requirements.js";
import { formatLikeCommand } from "../harness/run-test.js";
import { saveRegressionTest } from "../rerun/regression-test.js";
import { type Repetition, repeatViolation } from "../rerun/repeat-violation.js";
import { countConfirmations, type Tally } from "../rerun/reruns.js";
import { findSeedOfPart, readWantedPart, WHOLE } from "../search/parts.js";
import { openResultsFile } from "../search/results-file.js";
import { formatStory } from "./ci-text.js";
import { exitCodeOf, UsageError } from "./exit.js";
import { openReport } from "./open-report.js";
import { ProgressLine } from "./progress-line.js";
import { describeReruns } from "./progress-text.js";
import { handleShutdown } from "./signals.js";
import { formatField } from "./summary.js";
import { paint, readTerminalStyle } from "./verdict-text.js";

export interface RepeatFlags {
  readonly like: string;
  readonly out: string;
  readonly shard?: string;
  readonly verbose?: boolean;
  readonly allowUntested?: boolean;
  readonly failFast?: boolean;
  readonly json?: boolean;
  readonly quiet?: boolean;
  readonly open?: boolean;
}

/** Runs the reruns, prints how often the violation occurred, and returns the exit code. */
export async function repeatRun(resolved: ResolvedTest, flags: RepeatFlags): Promise<number> {
  const refused = [
    flags.verbose &&
      "--verbose has no effect when --like repeats a violation (the report of a rerun has its trials, checks and faults)",
    flags.allowUntested &&
      "--allow-untested has no effect when --like repeats a violation (only reruns that test the database confirm a fix)",
  ].filter((problem) => typeof problem === "string");
  const part = readWantedPart(flags.shard, refused);
  if (refused.length > 0) throw new UsageError("invalid options:", refused);

  // A link such as runs/latest will point to another run by the time that a fix is ready.
  const dir = relative(".", realpathSync(flags.like)) || ".";
  const command = hideInCommand(`${formatLikeCommand(resolved)} ${quoteArgument(dir)}`);
  const isQuiet = flags.quiet === true || flags.json === true;
  const progress = new ProgressLine(isQuiet);
  const print = (text: string): void => {
    if (!isQuiet) progress.note(text);
  };
  await requireResourcesOfAll([resolved], print);

  const { seed, expectedChecks: expect } = resolved.test;
  const test = { name: `reruns of ${dir}`, index: 0, expect, expected: "valid" } as const;
  const results = openResultsFile<SuiteLine>(flags.out, "reruns", {
    file: dir,
    seed,
    options: [],
    part,
    tests: [{ ...test, unknown: "fail", resolved }],
  });
  const { earlier, append } = results;
  if (earlier !== null) print(`continuing the results in ${earlier.dir}`);

  const shutdown = handleShutdown((name) => print(`${name}: stopping the reruns in progress`));
  let hasEnded = false;
  const repetition = await repeatViolation({
    dir,
    resolved: {
      ...resolved,
      test: { ...resolved.test, seed: findSeedOfPart(seed, part ?? WHOLE) },
    },
    out: results.dir,
    jobs: null,
    earlier: earlier?.lines.filter((line) => line.kind === "rerun"),
    onRecord(record) {
      hasEnded = true;
      append({ kind: "rerun", ...record });
    },
    failFast: flags.failFast === true,
    signal: shutdown.signal,
    onProgress: (done) => progress.summarize(describeReruns(done), hasEnded),
    observer: progress.observeStatus(),
    warning: (text) => progress.warning(text),
  }).finally(() => shutdown.release());

  const { status, tally, shown, before, gone } = repetition;
  const shownDir = shown?.summary?.dir ?? null;
  if (!shutdown.signal.aborted) {
    const because = describeTally(tally);
    const { outcome } = decideOutcome({ ...test, unknown: "fail" }, { status, because });
    const { attempts, ...failure } = describeFailure(because, test.name, command, null);
    const attempt = { ...attempts[0]!, outcome, dir: shownDir };
    append({ kind: "result", result: { ...failure, outcome, attempts: [attempt] } });
    results.finish();
  }

  const regression =
    status === "valid" ? await saveRegressionTest(repetition.resolved, before!, dir) : null;
  const report = shownDir && join(shownDir, RUN_FILES.report);
  const json = {
    status,
    trials: repetition.series.map(({ name }) => name),
    reruns: tally,
    before: before && pick(before, ["hits", "reruns", "symptoms"]),
    gone,
    dir: shownDir,
    command,
    regression,
  };
  const lines = formatResult({ ...repetition, report, command, regression });
  process.stdout.write(`${flags.json === true ? JSON.stringify(json) : lines.join("\n")}\n`);

  if (flags.open === true && report) await openReport(report);
  return exitCodeOf(status);
}

interface Result extends Repetition {
  readonly report: string | null;
  readonly command: string;
  /** The file with the regression test, once a fix is confirmed. */
  readonly regression: string | null;
}

const describeTally = ({ failed, counted }: Tally): string =>
  `a violation in ${failed} of ${formatCount(counted, "rerun")}`;

function formatResult(result: Result): readonly string[] {
  const { status, tally, before, shown, story, gone, report, regression } = result;
  const style = readTerminalStyle();
  const field = (name: string, ...texts: readonly string[]) => formatField(name, texts, style);
  const { outline } = shown?.summary ?? {};
  const earlier = before === null ? "" : `; before, ${before.hits} of ${before.reruns}`;
  const title = story ? outline!.title : describeTally(tally) + earlier;
  const subject = formatSubject(describeSubject(result.resolved.test));

  const compare = (symptom: string): string =>
    `${symptom} (${tally.symptoms[symptom] ?? 0} of ${tally.counted}; before, ${before!.symptoms[symptom] ?? 0} of ${before!.reruns})`;
  const [remaining, added] = partition(
    Object.keys(before ? tally.symptoms : {}),
    (symptom) => symptom in before!.symptoms,
  );
  // The answers are those of all reruns that failed, although the story is that of one.
  const failed = result.reruns.filter((one) => one.result === "failed");
  const scorecard = joinScorecards(failed.map(({ summary }) => summary!.outline.scorecard));
  const uncounted = result.reruns.filter((one) => ["missed", "unknown"].includes(one.result));
  const leftOut = `${formatCount(uncounted.length, "rerun")}; the first: ${uncounted[0]?.because}`;
  return [
    `${paint(style, status, status.toUpperCase())}  ${escapeInvisible(`${subject}: ${title}`)}`,
    ...field("gone", ...(story ? gone.map(compare) : [])),
    ...field("remains", ...remaining.map(compare)),
    ...field("new", ...added.map(compare)),
    ...(story
      ? formatStory(story, { ...outline!, scorecard }, style)
      : field("left out", uncounted[0] ? leftOut : "")),
    ...field("what now", describeNextStep(result)),
    ...field("keep it", regression ? `Add the test in ${regression} to your suite.` : ""),
    ...(report ? [`  report     ${report}`] : []),
    `  reproduce  ${result.command}`,
  ];
}

/** Says whether the reruns confirm a fix and, if they do not, what the user can do next. */
function describeNextStep({ status, tally, before, measured }: Result): string {
  if (status === "valid") {
    return "The fix is confirmed for these trials. Others may still fail, so run kvtest ci next.";
  }
  if (tally.counted === 0 && tally.all > 0) {
    return "No rerun has counted. Remove the cause above, and run the same line.";
  }

  const frequency = measured ?? before;
  if (frequency === null) {
    return tally.failed > 0
      ? "Run the same line again before you change the store: kvtest does not know yet how often it fails."
      : "This confirms no fix, because no failure was measured before. Run this line on the code that has the defect first. If this is that code, the violation is rare, and kvtest ci may find a better story.";
  }

  const needed = countConfirmations(frequency);
  if (needed === null) {
    return `A violation in ${frequency.hits} of ${frequency.reruns} reruns is too rare to confirm a fix. kvtest campaign may find a story that fails more often.`;
  }
  if (tally.failed > 0) {
    const stopped = measured === null ? 0 : measured.reruns - tally.counted;
    const why =
      stopped > 0 ? `, since ${formatCount(stopped, "stopped rerun")} may have passed` : "";
    return `Fix it and run the same line. ${needed} passes will confirm the fix${why}.`;
  }
  return tally.passed < needed && tally.unknown === 0
    ? `This confirms no fix, because that takes ${needed} reruns that count.`
    : "This confirms no fix, because the reruns that were left out may be those that would have failed.";
}
