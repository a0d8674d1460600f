/**
 * `kvtest run --like` for a run with a violation: counts how often the violation occurs now.
 *
 * A rerun repeats a series, which is the list of trials that led to the violation. Before a fix,
 * the reruns measure the rate of the violation. After the fix, that rate decides how many
 * reruns without a violation confirm the fix.
 */

import { realpathSync } from "node:fs";
import { join, relative } from "node:path";
import { formatCount } from "../../checker/base/text.js";
import { decideOutcome, describeFailure } from "../batch/ci/policy.js";
import { openSuiteResults } from "../batch/ci/suite-results.js";
import { type RegressionTest, writeRegressionTest } from "../batch/shrink/regression-test.js";
import { findHit, type Rerun } from "../batch/shrink/repeat-test.js";
import { type Repetition, repeatViolation } from "../batch/shrink/repeat-violation.js";
import { CONFIRMATIONS_MAX, countConfirmations } from "../batch/shrink/reruns.js";
import { quoteArgument } from "../core/quote-argument.js";
import type { ResolvedTest } from "../core/resolved-test.js";
import { hideInCommand } from "../core/secrets.js";
import type { Trial } from "../core/trial.js";
import { escapeInvisible } from "../diagnosis/format.js";
import { RUN_FILES } from "../directory/files.js";
import { requireResourcesOfAll } from "../harness/requirements.js";
import { formatLikeCommand } from "../harness/run-test.js";
import { readWalk } from "../plan/walk.js";
import { findSeedOfPart, readWantedPart, WHOLE } from "../search/part.js";
import { exitCodeOf, UsageError } from "./exit.js";
import { openReport } from "./open-report.js";
import { ProgressLine } from "./progress-line.js";
import { describeReruns } from "./progress-text.js";
import { handleShutdown } from "./signals.js";
import { formatField } from "./summary.js";
import { paint, readTerminalStyle, type Style } from "./verdict-text.js";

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

  const out = join(flags.out, "reruns");
  const { seed, expectedChecks: expect } = resolved.test;
  const test = { name: `reruns of ${dir}`, index: 0, expect, expected: "valid" } as const;
  const planned = { file: dir, seed, options: [], part };
  const { earlier, append } = openSuiteResults(out, "results", {
    ...planned,
    tests: [{ ...test, unknown: "fail", resolved }],
  });
  if (earlier !== null) print(`continuing the results in ${earlier.dir}`);

  const shutdown = handleShutdown((name) => print(`${name}: stopping the reruns in progress`));
  let count = 0;
  const repetition = await repeatViolation({
    dir,
    resolved,
    out,
    command,
    seed: findSeedOfPart(seed, part ?? WHOLE),
    earlier: earlier?.reruns,
    onRecord: (record) => append({ kind: "rerun", ...record }),
    failFast: flags.failFast === true,
    signal: shutdown.signal,
    // Only a rerun that shows something new keeps its folder, and gets a line.
    onRerun(rerun, series) {
      count++;
      if (rerun.dir !== null) print(formatRerun(count, rerun, nameSeries(series, resolved)));
    },
    onProgress: (done) => progress.summarize(describeReruns(done)),
    observer: {
      ...progress.observe(shutdown),
      // A violation is not printed here, because the line of its rerun follows at once and names
      // the report.
      violation: undefined,
    },
  }).finally(() => shutdown.release());

  if (!shutdown.signal.aborted) {
    const { status, tally } = repetition;
    const because = `the same violation in ${tally.same} of ${formatCount(tally.counted, "rerun")}`;
    const { outcome } = decideOutcome({ ...test, unknown: "fail" }, { status, because });
    const { attempts, ...failure } = describeFailure(because, test.name, command, null);
    const attempt = { ...attempts[0]!, outcome, dir: findShown(repetition)?.dir ?? null };
    append({ kind: "result", result: { ...failure, outcome, attempts: [attempt] } });
    append({ kind: "end" });
  }

  const { measured, before } = repetition;
  const rate = measured ?? before;
  const rateFile = join(dir, RUN_FILES.rate);
  const regression = rate && (await writeRegressionTest({ ...repetition, rate, rateFile }));
  const result = { ...repetition, dir, command, regression };
  process.stdout.write(flags.json === true ? formatJson(result) : formatResult(result));

  const shown = findShown(repetition)?.dir;
  if (flags.open === true && shown) await openReport(join(shown, RUN_FILES.report));
  return exitCodeOf(repetition.status);
}

interface Result extends Repetition {
  readonly dir: string;
  readonly command: string;
  readonly regression: RegressionTest | null;
}

const WORDS = {
  same: "the same violation",
  other: "another violation",
  passed: "no violation",
  missed: "not counted",
  unknown: "no verdict",
} as const;

function formatRerun(number: number, { result, text, dir }: Rerun, series: string) {
  const what = result === "passed" ? WORDS.passed : `${WORDS[result]}: ${text}`;
  const report = dir === null ? "" : ` (${join(dir, RUN_FILES.report)})`;
  return `rerun ${number} (${series}): ${what}${report}`;
}

function nameSeries(series: readonly Trial[], resolved: ResolvedTest): string {
  const last = series.at(-1)!;
  const walk = readWalk(last, resolved);
  const again = walk?.isForEachNode ? ", for each node in turn" : "";
  const name = walk ? `a walk of ${formatCount(walk.steps.length, "step")}${again}` : last.name;
  return series.length === 1 ? name : `${formatCount(series.length, "trial")}, the last: ${name}`;
}

/**
 * Chooses the rerun whose report is opened: one with the same violation, or else with another.
 */
const findShown = ({ kept, shortest }: Repetition): Rerun | undefined =>
  shortest?.hit ?? findHit(kept) ?? kept.find(({ result }) => result === "other");

function formatResult(result: Result): string {
  const { status, title, tally, before, series, kept, command, story } = result;
  const style = readTerminalStyle();
  const field = (name: string, text: string) => formatField(name, [text], style);
  const reruns = formatCount(tally.counted, "rerun");
  const earlier = before === null ? "" : `; before, ${before.hits} of ${before.reruns}`;
  const same = `the same violation in ${tally.same} of ${reruns}`;
  const other = tally.other === 0 ? "" : ` (and another one in ${tally.other})`;

  const describeKept = (wanted: Rerun["result"], name: string, lead = "") =>
    (wanted === "same" ? [findShown(result)!] : kept)
      .filter((rerun) => rerun.result === wanted)
      .flatMap(({ text, dir }) => [
        ...field(name, lead + text),
        ...(dir === null ? [] : [`  report     ${join(dir, RUN_FILES.report)}`]),
      ]);
  const describeUncounted = (wanted: "missed" | "unknown", name: string) =>
    describeKept(wanted, name, `${formatCount(tally[wanted], "rerun")}; the first: `);

  return [
    `${paint(style, status, status.toUpperCase())}  ${same}${other}${earlier}`,
    ...(story.length === 0 ? [] : ["", ...story.map((line) => line && `  ${line}`)]),
    ...field("repeated", nameSeries(series, result.resolved)),
    ...(findHit(kept) ? describeKept("same", "violation") : field("looked for", title)),
    ...describeKept("other", "another"),
    ...(tally.missed === 0 ? [] : describeUncounted("missed", "left out")),
    ...(tally.unknown === 0 ? [] : describeUncounted("unknown", "unknown")),
    ...field("what now", describeNextStep(result)),
    `  reproduce  ${command}`,
    ...formatLikelier(result, style),
    ...formatRegressionTest(result),
    "",
  ].join("\n");
}

/** One defect often has several symptoms, and its fix is confirmed soonest by the commonest. */
function formatLikelier({ tally, kept, resolved }: Result, style: Style): readonly string[] {
  const dir = kept.find(({ result }) => result === "other")?.dir;
  if (tally.other <= tally.same || !dir) return [];

  const advice =
    "Other violations were more frequent, and may have the same cause. This line goes on with the first:";
  const command = hideInCommand(`${formatLikeCommand(resolved)} ${quoteArgument(dir)}`);
  return [...formatField("or", [advice], style), `             ${command}`];
}

/** Says whether the reruns confirm a fix and, if they do not, what the user can do next. */
function describeNextStep({ status, tally, before, measured, lacksFailover }: Result): string {
  if (lacksFailover) {
    return 'This confirms no fix, because kvtest could not measure a failover, so the steps may now be too short for one. If the database has none, add "failover: never" to its definition.';
  }
  if (status === "valid") {
    return "Luck is unlikely to explain this. Only these trials were repeated, and the defect may now need a longer fault, so run the whole suite next.";
  }
  if (tally.counted === 0 && tally.all > 0) {
    return "No rerun has counted. Remove the cause above, and run the same line.";
  }

  const rate = measured ?? before;
  if (tally.same === 0 && tally.other > 0) {
    return "This violation is of another kind. It may be a second defect, or a new symptom of the first.";
  }
  if (rate === null && tally.same > 0) {
    return "Do not change the store yet: the rate of the violation is not measured, so no fix could be confirmed. The same line goes on from this walk. If that ends like this again, the violation is too rare, and a campaign may find a better walk.";
  }
  if (rate === null) {
    return "This confirms no fix, because the rate of the violation was never measured. Run this line on the code that has the defect first. If this is that code, the violation is rare: kvtest ci without --fail-fast may find a trial that shows it more often.";
  }

  const needed = countConfirmations(rate);
  if (needed === null) {
    return `At ${rate.hits} of ${rate.reruns}, the violation is too rare: even ${CONFIRMATIONS_MAX} reruns without it would confirm no fix. A campaign may find a trial in which it is more frequent.`;
  }
  if (tally.same > 0) {
    return `Fix it and run the same line. ${needed} reruns without a violation will confirm the fix.`;
  }
  if (tally.unknown > 0) {
    return "This confirms no fix, because a rerun without a verdict may hide the violation. Remove the cause above, and run the same line.";
  }
  return tally.passed < needed
    ? `This confirms no fix, because that takes ${needed} reruns that count.`
    : "This confirms no fix, because the reruns that were left out may be those that would have shown the violation.";
}

function formatRegressionTest(result: Result): readonly string[] {
  const { status, tally, regression, dir, measured, before } = result;
  if ((status !== "valid" && tally.same === 0) || (measured ?? before) === null) return [];
  if (regression === null) {
    return ["", "This test has options that kvtest cannot write down as a test of a suite."];
  }

  const { suiteFile, lines, trialsFile } = regression;
  const copy = `cp ${quoteArgument(join(dir, RUN_FILES.rate))} ${trialsFile}`;
  return [
    "",
    `To keep it as a regression test, add these lines to the tests of ${suiteFile}:`,
    "",
    ...lines.map(escapeInvisible),
    ...(trialsFile === null ? [] : ["", `and copy its trials beside that file: ${copy}`]),
  ];
}

function formatJson(result: Result): string {
  const { status, title, tally, before, series, kept, command, regression } = result;
  const summary = {
    status,
    title,
    trials: series.map(({ name }) => name),
    reruns: tally,
    before: before && { hits: before.hits, reruns: before.reruns },
    dir: findShown(result)?.dir ?? null,
    kept,
    command,
    regression,
  };
  return `${JSON.stringify(summary)}\n`;
}
