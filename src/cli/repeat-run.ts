/**
 * `kvtest run --like` for a run with a defect. Before a fix, reruns shorten its story and measure how
 * often it shows. After the fix, that baseline decides how many reruns must pass to confirm it.
 */

import { realpathSync } from "node:fs";
import { join, relative, resolve } from "node:path";
import { pick } from "es-toolkit";
import { formatCount } from "../../checker/base/text.js";
import { findSuiteFile } from "../config/read-file.js";
import { readKnownDefects } from "../config/suite.js";
import type { ResolvedTest } from "../core/resolved-test.js";
import { type Defect, RERUN_TIME_MS, SHORT_CONFIRMATION_MS } from "../result/diagnosis/defects.js";
import { describeSubject, formatSubject } from "../result/diagnosis/describe.js";
import { joinTitles } from "../result/diagnosis/outline.js";
import type { Result } from "../result/diagnosis/result.js";
import { RUN_FILES } from "../result/directory/files.js";
import { readConfig } from "../result/directory/run-directory.js";
import { requireResourcesOfAll } from "../run/placement/requirements.js";
import { findDefectInGate } from "../search/gate/rare-defect.js";
import type { SuiteLine } from "../search/gate/suite-file.js";
import {
  decideOutcome,
  describeFailedAttempt,
  describeSingleAttempt,
} from "../search/gate/test-result.js";
import { readSearchFlags } from "../search/pool/flags.js";
import { findSeedOfPart, readWantedPart, WHOLE } from "../search/record/parts.js";
import { openResultsFile } from "../search/record/results-file.js";
import { formatKeepCommand } from "../search/rerun/keep-walk.js";
import { type EndedReruns, type RerunProgress, rerunDefect } from "../search/rerun/rerun-defect.js";
import { exitCodeOf, UsageError } from "./exit.js";
import { openReport } from "./open-report.js";
import { ProgressLine } from "./progress-line.js";
import { describeReruns, formatRoughly } from "./progress-text.js";
import { adviseAfterReruns, type RerunAdvice } from "./rerun-advice.js";
import { formatResult } from "./result-text.js";
import { handleShutdown } from "./signals.js";
import { readTerminalStyle } from "./verdict-text.js";

export interface RepeatFlags {
  /** The directory of the run. */
  readonly like: string;
  /** The defect of that run. Default: the most harmful one. */
  readonly signature?: string;
  readonly db?: string;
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

  const config = readConfig(dir);
  const suite = config.ok ? config.value.suite : undefined;
  // A suite may have code, so the run's word alone does not make kvtest load one.
  const isOwnSuite = [flags.db, findSuiteFile(".")].some(
    (file) => file && suite && resolve(file) === resolve(suite.file),
  );
  const known = suite && isOwnSuite ? await readKnownDefects(suite.file, suite.test) : [];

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
    known,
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

  const { signature } = ended.target.shape;
  const advice = {
    ...adviseAfterReruns(ended, findDefectInGate(dir, signature)),
    keep: isFixed(ended) ? formatKeepCommand({ dir, signature }, suite?.file ?? null) : null,
  };
  const text =
    flags.json === true
      ? formatJson(ended, advice)
      : formatResult(describeResult(ended, advice), readTerminalStyle(), "brief");
  process.stdout.write(`${text}\n`);

  if (flags.open === true && shown[0]?.dir) await openReport(join(shown[0].dir, RUN_FILES.report));
  return exitCodeOf(status);
}

function describeStart({ verdict, lacking, leftMs }: RerunProgress): string {
  if (lacking === null) {
    return `measuring how often it fails, and shortening the story, for at most ${formatRoughly(leftMs)}`;
  }
  if (lacking.ms > SHORT_CONFIRMATION_MS && verdict.baseline?.isComplete !== true) {
    return `looking for the defect for ${formatRoughly(leftMs)}; it was measured too little for a short confirmation`;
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

interface Advice extends RerunAdvice {
  /** The command that keeps the walk of a defect that is fixed. */
  readonly keep: string | null;
}

function formatJson(ended: EndedReruns, { nextStep, keep }: Advice): string {
  const { verdict, tally, defect } = ended;
  const { status, stage, baseline } = verdict;
  const defects = listShownDefects(ended);
  return JSON.stringify({
    status,
    stage,
    defects,
    known: ended.accepted.length > 0 ? ended.accepted : undefined,
    gone: isFixed(ended) ? [defect.name] : [],
    reruns: tally,
    before: stage === "confirming" ? pick(baseline!, ["hits", "reruns"]) : null,
    earlierBaseline: ended.earlierBaseline ?? undefined,
    excuses: ended.excuses,
    because: nextStep,
    dir: defects[0]?.dir ?? null,
    command: defect.command,
    keep,
  });
}

/** Such as `lost-writes in 0 of 31 reruns; before, 6 of 14`. */
function describeTally({ defect, tally, verdict }: EndedReruns): string {
  const { stage, baseline } = verdict;
  const before = stage === "confirming" ? `; before, ${baseline!.hits} of ${baseline!.reruns}` : "";
  return `${defect.name} in ${tally.failed} of ${formatCount(tally.counted, "rerun")}${before}`;
}

function describeResult(ended: EndedReruns, { nextStep, other, keep }: Advice): Result {
  const { verdict, target, defect, tally, leftOut, accepted, earlierBaseline, excuses } = ended;
  const { status, stage, isShown } = verdict;
  const defects = listShownDefects(ended);
  const seen = defects.filter((one) => one !== defect || isShown);
  const titles = joinTitles(seen.map(({ name, title }) => ({ signature: name, title })));

  const absence = isFixed(ended) ? "gone" : "not seen";
  const hasComparison = titles !== "" && (stage === "confirming" || !isShown);
  const comparison = { state: isShown ? "remains" : absence, tally: describeTally(ended) } as const;
  const uncounted = tally.all - tally.counted;
  const prefix = uncounted > 0 ? `${formatCount(uncounted, "rerun")}; the first: ` : "";
  const isLeftOutShown = leftOut !== null && !isShown && !isFixed(ended);
  return {
    status,
    mark: status.toUpperCase(),
    subject: formatSubject(describeSubject(target.resolved.test)),
    title: titles || describeTally(ended),
    verdict: status,
    reason: "",
    defects,
    violations: [],
    outline: { excuses },
    logged: [],
    advice: nextStep ? { text: nextStep } : null,
    dir: null,
    command: defects.includes(defect) ? null : defect.command,
    reruns: {
      comparison: hasComparison ? comparison : null,
      accepted,
      leftOut: isLeftOutShown ? prefix + leftOut.split("\n")[0] : null,
      earlierBaseline,
      other,
      keep,
    },
  };
}
