/**
 * `kvtest run --like` for a run with a defect. Before a fix, reruns shorten its story and measure how
 * often it shows. After the fix, that baseline decides how many reruns must pass to confirm it.
 */

import { realpathSync } from "node:fs";
import { join, relative } from "node:path";
import { pick } from "es-toolkit";
import { formatCount } from "../../checker/base/text.js";
import { nameSituation } from "../../checker/run/situations.js";
import { quoteArgument } from "../core/quote-argument.js";
import type { ResolvedTest } from "../core/resolved-test.js";
import { type Defect, RERUN_TIME_MS } from "../diagnosis/defects.js";
import { describeSubject, formatSubject } from "../diagnosis/describe.js";
import { escapeInvisible } from "../diagnosis/format.js";
import { joinTitles } from "../diagnosis/outline.js";
import { RUN_FILES } from "../directory/files.js";
import type { SuiteLine } from "../gate/suite-file.js";
import {
  decideOutcome,
  describeFailedAttempt,
  describeSingleAttempt,
} from "../gate/test-result.js";
import { requireResourcesOfAll } from "../harness/requirements.js";
import { formatRunCommand } from "../harness/run-test.js";
import { findSeedOfPart, readWantedPart, WHOLE } from "../record/parts.js";
import { openResultsFile } from "../record/results-file.js";
import type { Obstacle } from "../rerun/confirm.js";
import { saveRegressionTest } from "../rerun/regression-test.js";
import { type EndedReruns, type RerunProgress, rerunDefect } from "../rerun/rerun-defect.js";
import { hasSameCode, listOwnReruns, looksAlike, shows } from "../rerun/reruns.js";
import { readSearchFlags } from "../search/flags.js";
import { formatDefects } from "./defects-text.js";
import { exitCodeOf, UsageError } from "./exit.js";
import { openReport } from "./open-report.js";
import { ProgressLine } from "./progress-line.js";
import { describeReruns, formatRoughly } from "./progress-text.js";
import { handleShutdown } from "./signals.js";
import { formatExcuses, formatField } from "./summary.js";
import { paint, readTerminalStyle } from "./verdict-text.js";

export interface RepeatFlags {
  /** The directory of the run. */
  readonly like: string;
  /** The defect of that run. Default: the most harmful one. */
  readonly signature?: string;
  readonly out: string;
  readonly for?: string;
  readonly shard?: string;
  readonly verbose?: boolean;
  readonly allowUntested?: boolean;
  readonly failFast?: boolean;
  readonly json?: boolean;
  readonly quiet?: boolean;
  readonly open?: boolean;
}

/** Makes the reruns, prints what they have shown, and returns the exit code. */
export async function repeatRun(resolved: ResolvedTest, flags: RepeatFlags): Promise<number> {
  const refused = [
    flags.verbose &&
      "--verbose has no effect when --like repeats a violation (the report of a rerun has its trials, checks and faults)",
    flags.allowUntested &&
      "--allow-untested has no effect when --like repeats a violation (only reruns that test the database confirm a fix)",
  ].filter((problem) => typeof problem === "string");
  const part = readWantedPart(flags.shard, refused);
  const { forMs = RERUN_TIME_MS } = readSearchFlags({ for: flags.for }, refused);
  if (refused.length > 0) throw new UsageError("invalid options:", refused);

  // A link such as runs/latest will point to another run by the time that a fix is ready.
  const dir = relative(".", realpathSync(flags.like)) || ".";
  const isQuiet = flags.quiet === true || flags.json === true;
  const progress = new ProgressLine(isQuiet);
  const print = (text: string): void => {
    if (!isQuiet) progress.note(text);
  };
  await requireResourcesOfAll([resolved], print);

  const { seed, expectedChecks: expect } = resolved.test;
  const name = `reruns of ${flags.signature ?? dir}`;
  const test = { name, index: 0, expect, expected: "valid", unknown: "fail" } as const;
  // This is the result that `kvtest ci --merge` joins. The reruns themselves are saved with their run.
  const results = openResultsFile<SuiteLine>(flags.out, "reruns", {
    file: dir,
    seed,
    options: [],
    note: print,
    part,
    tests: [{ ...test, resolved }],
  });

  const shutdown = handleShutdown((signal) => print(`${signal}: stopping the reruns in progress`));
  const ended = await rerunDefect({
    dir,
    signature: flags.signature,
    resolved: {
      ...resolved,
      test: { ...resolved.test, seed: findSeedOfPart(seed, part ?? WHOLE) },
    },
    out: { all: flags.out, clusters: results.dir },
    forMs,
    jobs: null,
    part: part?.index,
    failFast: flags.failFast === true,
    signal: shutdown.signal,
    onStart: (start) => print(describeStart(start)),
    onProgress: (done) => progress.summarize(describeReruns(done), done.tally.all > 0),
    observer: progress.observeStatus(),
    warning: (text) => progress.warning(text),
  }).finally(() => shutdown.release());

  const { status } = ended.verdict;
  const { command } = ended.defect;
  const shown = listShownDefects(ended);
  if (!shutdown.signal.aborted) {
    const because = describeTally(ended);
    const { outcome } = decideOutcome(test, { status, because });
    const shownDir = shown[0]?.dir ?? null;
    const attempt = { ...describeFailedAttempt(because, command, null), outcome, dir: shownDir };
    results.append({ kind: "result", result: describeSingleAttempt(name, attempt) });
    results.finish();
  }

  const regression = isFixed(ended) ? await keepAsTest(ended) : null;
  const text =
    flags.json === true ? formatJson(ended, regression) : formatResult(ended, regression);
  process.stdout.write(`${text}\n`);

  if (flags.open === true && shown[0]?.dir) await openReport(join(shown[0].dir, RUN_FILES.report));
  return exitCodeOf(status);
}

function describeStart({ lacking, leftMs }: RerunProgress): string {
  if (lacking === null) {
    return `shortening the story, and measuring how often it fails, for at most ${formatRoughly(leftMs)}`;
  }
  const stop = lacking.ms > leftMs ? `; --for ends them after ${formatRoughly(leftMs)}` : "";
  return `a fix is confirmed if ${formatCount(lacking.passes, "rerun")} pass, which takes about ${formatRoughly(lacking.ms)}${stop}`;
}

const isFixed = ({ verdict }: EndedReruns): boolean => verdict.confirmation?.isConfirmed === true;

/** The defects that this version has. The one that is rerun is taken to be there until it has a baseline. */
function listShownDefects({ verdict, defect, further }: EndedReruns): readonly Defect[] {
  const isThere = verdict.isShown || verdict.stage !== "confirming";
  return isThere ? [defect, ...further] : further;
}

/** Writes the test walk as a regression test, with its nodes in the places in which it has failed. */
function keepAsTest({ target, state, verdict, dir }: EndedReruns): Promise<string | null> {
  const { shape, log } = state;
  const baseline = verdict.baseline!;
  const hit = listOwnReruns(log, baseline.version).find(
    (rerun) => rerun.kind === "count" && shows(shape, rerun),
  )!;
  const trials = target.buildTrials(hit, hit.turn);
  return saveRegressionTest(
    target.resolved,
    { ...baseline, signature: shape.signature, trials },
    dir,
  );
}

function formatJson(ended: EndedReruns, regression: string | null): string {
  const { verdict, tally, defect } = ended;
  const { status, stage, baseline } = verdict;
  const defects = listShownDefects(ended);
  return JSON.stringify({
    status,
    stage,
    defects,
    gone: isFixed(ended) ? [defect.name] : [],
    reruns: tally,
    before: stage === "confirming" ? pick(baseline!, ["hits", "reruns"]) : null,
    earlierBaseline: ended.earlierBaseline ?? undefined,
    excuses: ended.excuses,
    because: describeNextStep(ended),
    dir: defects[0]?.dir ?? null,
    command: defect.command,
    regression,
  });
}

/** Such as `lost-writes in 0 of 31 reruns; before, 6 of 14`. */
function describeTally({ defect, tally, verdict }: EndedReruns): string {
  const { stage, baseline } = verdict;
  const before = stage === "confirming" ? `; before, ${baseline!.hits} of ${baseline!.reruns}` : "";
  return `${defect.name} in ${tally.failed} of ${formatCount(tally.counted, "rerun")}${before}`;
}

function formatResult(ended: EndedReruns, regression: string | null): string {
  const { verdict, target, defect, tally, leftOut } = ended;
  const { status, stage, isShown } = verdict;
  const style = readTerminalStyle();
  const field = (name: string, text: string | null) => formatField(name, [text ?? ""], style);

  const defects = listShownDefects(ended);
  const seen = defects.filter((one) => one !== defect || isShown);
  const titles = joinTitles(seen.map(({ name, title }) => ({ signature: name, title })));
  const subject = formatSubject(describeSubject(target.resolved.test));
  const headline = `${paint(style, status, status.toUpperCase())}  ${escapeInvisible(`${subject}: ${titles || describeTally(ended)}`)}`;

  const absence = isFixed(ended) ? "gone" : "not seen";
  const hasComparison = titles !== "" && (stage === "confirming" || !isShown);
  const uncounted = tally.all - tally.counted;
  const prefix = uncounted > 0 ? `${formatCount(uncounted, "rerun")}; the first: ` : "";
  const isLeftOutShown = leftOut !== null && !isShown && !isFixed(ended);
  const fields = [
    ...field(isShown ? "remains" : absence, hasComparison ? describeTally(ended) : null),
    ...field("left out", isLeftOutShown ? prefix + leftOut.split("\n")[0] : null),
    ...field("earlier", ended.earlierBaseline),
    ...formatExcuses(ended.excuses, style),
    ...field("what now", describeNextStep(ended)),
    ...field("keep it", regression && `Add the test in ${regression} to your suite.`),
  ];
  const ownLine = `  ${defects.length === 0 ? "reproduce" : "again    "}  ${defect.command}`;
  const body = defects.length === 0 ? fields : formatDefects(defects, fields);
  return [headline, ...body, ...(defects.includes(defect) ? [] : [ownLine])].join("\n");
}

/** Says whether the reruns confirm a fix and, if they do not, what the user can do next. */
function describeNextStep(ended: EndedReruns): string {
  const { verdict, tally, lacking, further, defect } = ended;
  const { confirmation, baseline, isShown, isFinished } = verdict;
  if (confirmation?.isConfirmed) {
    return further.length === 0
      ? "The fix is confirmed for these trials. Others may still fail, so run kvtest ci next."
      : `The fix of ${defect.name} is confirmed, but the reruns have failed in another way.`;
  }
  if (confirmation?.obstacle) return explainObstacle(confirmation.obstacle, ended);
  // Without a baseline, the advice to change the store would come too early.
  if (baseline !== null && tally.counted === 0 && ended.leftOut !== null) {
    return "No rerun has counted, so this confirms no fix. Remove the cause, and run the same line.";
  }
  if (lacking !== null) {
    return `This confirms no fix yet. The same line goes on from here, with ${formatCount(lacking.passes, "more rerun")} in about ${formatRoughly(lacking.ms)}.`;
  }

  if (baseline?.isComplete) return "Fix it, and run the same line.";
  if (baseline !== null) {
    return "Run the same line again before you change the store. It measures more, which shortens the confirmation. Or fix it now, and then run that line.";
  }
  if (isShown && !isFinished) {
    return "Run the same line again before you change the store. It goes on from here, and measures how often this fails.";
  }
  return "This confirms no fix, because it was not measured how often the defect showed before. The story above is from an earlier run. Run this line on the code that has the defect. If this is that code, the same line goes on trying, and kvtest ci may find a story that fails more often.";
}

function explainObstacle(obstacle: Obstacle, ended: EndedReruns): string {
  switch (obstacle.kind) {
    case "shown":
      return explainRemaining(ended);
    case "unchanged":
      return "The defect has not shown this time, but kvtest sees no change since reruns that have shown it, so this confirms no fix. If the change is not in a file of this folder or in a program that a node runs, change one of those too.";
    case "uncounted":
      return "This confirms no fix, because the reruns that were left out may be those that would have failed.";
    case "unreached": {
      const what = nameSituation(obstacle.need) ?? `a ${obstacle.need} took effect`;
      return `This confirms no fix, because it hardly happens any more that ${what}, and the defect showed only then.`;
    }
    default:
      return obstacle satisfies never;
  }
}

function explainRemaining({ verdict, state, firstHit, target }: EndedReruns): string {
  const { version, isComplete } = verdict.baseline!;
  if (looksAlike(version, state.version)) {
    return "kvtest sees no change of the store since the baseline. Fix it, and run the same line.";
  }

  const rerunDir = firstHit?.run?.dir;
  const canMeasureAnew = !isComplete && !hasSameCode(version, state.version) && rerunDir;
  const anew = canMeasureAnew
    ? ` To measure this code instead, run ${formatRunCommand(target.resolved)} --like ${quoteArgument(`${relative(".", rerunDir)}/${state.shape.signature}`)}`
    : "";
  return `This is no fix. The next attempt is compared with the same baseline.${anew}`;
}
