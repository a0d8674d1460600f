/** Combines the files of all parts of a campaign. Pure. */

import { sumBy } from "es-toolkit";
import { formatCount } from "../../../checker/base/text.js";
import type { CheckerName } from "../../../checker/checker-names.js";
import { wilsonInterval } from "../../../checker/staleness/wilson.js";
import { formatList } from "../../diagnosis/format.js";
import { findDifference, isSameFailure } from "./campaign.js";
import type {
  CampaignBlock,
  CampaignFailure,
  CampaignHeader,
  KnownFailure,
  PartFile,
  RecheckedFailure,
  RepeatedFailure,
} from "./campaign-file.js";
import { shortCommit } from "./program-state.js";
import { type Exercised, isViolation, NO_RECOVERY, sumExercised } from "./run-outcome.js";

export interface CampaignReport {
  readonly header: CampaignHeader;
  /**
   * What keeps the campaign from being complete: missing or unfinished parts, damaged lines, mixed
   * campaigns.
   */
  readonly problems: readonly string[];
  readonly parts: { readonly reported: number; readonly count: number };
  readonly runs: number;
  /** Processor time of simulated runs, duration of real ones. */
  readonly costMs: number;
  readonly tests: readonly TestReport[];
  /** The share of the runs of a test that may end without a verdict. */
  readonly unknownMax: number;
  /** Failures of earlier campaigns that were repeated. */
  readonly known: readonly RecheckedFailure[];
  /** Commits in the order of their campaigns, if there are several. */
  readonly commits: readonly string[];
}

type RunCounts = Pick<
  CampaignBlock,
  "runs" | "valid" | "invalid" | "inconclusive" | "unknown" | "failed" | "costMs" | "tookMs"
>;

export interface TestReport extends RunCounts {
  readonly name: string;
  readonly expected: "valid" | "invalid";
  readonly simulated: boolean;
  readonly drawn: boolean;
  readonly command: string;
  readonly exercised: Exercised;
  /** The first run without a verdict. */
  readonly firstInconclusive: CampaignBlock["firstInconclusive"];
  /** The first uncaught exception of each run in which a client library threw one. */
  readonly thrown: readonly string[];
  /** The reason of the first run without a result. */
  readonly error: string | null;
  /** At least so many runs began and never ended. They are not among `runs`. */
  readonly unfinished: number;
  /** Runs that refuted an expectation or confirmed all of them. */
  readonly judged: number;
  /**
   * 95 % Wilson interval of the share of judged runs that refuted an expectation; null: no run was
   * judged.
   */
  readonly interval: readonly [number, number] | null;
  readonly violations: readonly ViolationReport[];
  /**
   * Runs of a drawn test after whose faults the database did not serve its clients again; null:
   * there were none.
   */
  readonly stalls: ViolationReport | null;
  /** For each of `commits`: the runs that refuted an expectation, and all judged runs. */
  readonly history: readonly { readonly violated: number; readonly judged: number }[];
}

/** All violations of one test of the same kind. */
export interface ViolationReport {
  readonly title: string;
  readonly checker: CheckerName;
  readonly violated: number;
  /** Mean cost until a run shows it. */
  readonly findMs: number;
  /** From the start of a part to the first run that showed it. */
  readonly foundAfterMs: number;
  /** How often the run of `seed` showed it again; null: it was not repeated. */
  readonly repeated: Pick<RepeatedFailure, "seed" | "runs" | "recurred" | "shortest"> | null;
  /** The failure that was repeated, followed by the quickest ones. */
  readonly failures: readonly CampaignFailure[];
  /** The first of the report's `commits` that had this violation. */
  readonly firstCommit: string | null;
  /** The last of the report's `commits` that had this violation. */
  readonly lastCommit: string | null;
}

/** The number of failures that a report lists for each kind of violation. */
const FAILURES_MAX = 4;

/**
 * Reports on the campaign of `files`, which must not be empty. If they belong to several campaigns,
 * the latest one is reported, and the others give its history.
 */
export function reportCampaign(files: readonly PartFile[]): CampaignReport {
  const campaigns = groupCampaigns(files);
  const latest = campaigns.at(-1);
  if (latest === undefined) throw new Error("a campaign without files");

  const { header } = latest;
  const commits =
    campaigns.length > 1
      ? campaigns.map((campaign) => shortCommit(campaign.header.program.commit))
      : [];
  const tests = header.tests.map((test) => reportTest(test, campaigns, commits));
  const known = [...latest.byPart.values()].flatMap((file) => file.known);

  return {
    header,
    problems: campaigns.flatMap((campaign, i) => findProblems(campaign, campaigns.slice(0, i))),
    parts: { reported: latest.byPart.size, count: header.part.count },
    runs: sumBy(tests, ({ runs }) => runs),
    costMs: sumBy(tests, ({ costMs }) => costMs),
    tests,
    unknownMax: Math.min(...latest.files.map(({ goal }) => goal?.unknownMax ?? 0)),
    // A later attempt replaces an earlier one.
    known: known.filter(
      (one, i) => known.findLastIndex((other) => isSameFailure(one, other)) === i,
    ),
    commits,
  };
}

interface Campaign {
  readonly header: CampaignHeader;
  readonly files: readonly PartFile[];
  /** The file that counts for each part, by its index. */
  readonly byPart: ReadonlyMap<number, PartFile>;
}

const byStart = (a: { header: CampaignHeader }, b: { header: CampaignHeader }): number =>
  a.header.startedAt < b.header.startedAt ? -1 : 1;

/** Groups the files by campaign. The oldest campaign comes first. */
function groupCampaigns(files: readonly PartFile[]): readonly Campaign[] {
  const groups: PartFile[][] = [];
  for (const file of files) {
    const group = groups.find(([first]) => findDifference(first!.header, file.header) === null);
    if (group === undefined) groups.push([file]);
    else group.push(file);
  }

  return groups
    .map((group): Campaign => {
      // If a part was run twice, the file with more violations counts, or else the first one.
      const ranked = group.toSorted((a, b) => countViolations(b) - countViolations(a));
      const byPart = new Map(ranked.toReversed().map((file) => [file.header.part.index, file]));
      return { header: group.toSorted(byStart)[0]!.header, files: group, byPart };
    })
    .toSorted(byStart);
}

function countViolations({ header, blocks, known }: PartFile): number {
  const mustPass = blocks.filter(({ test }) => header.tests[test]?.expected === "valid");
  return sumOf(mustPass, "invalid") + known.filter(({ status }) => status === "invalid").length;
}

/** Describes what keeps a campaign from being complete. `earlier` has the campaigns before it. */
function findProblems(
  { header, files, byPart }: Campaign,
  earlier: readonly Campaign[],
): readonly string[] {
  const { count } = header.part;
  const { commit } = header.program;
  const ofCommit = commit === null ? "" : ` of commit ${shortCommit(commit)}`;
  const problems: string[] = [];

  const missing = Array.from({ length: count }, (_, index) => index).filter(
    (index) => !byPart.has(index),
  );
  if (missing.length > 0) {
    const noun = missing.length === 1 ? "part" : "parts";
    const numbers = formatList(missing.map((index) => String(index + 1)));
    problems.push(`${noun} ${numbers} of ${count}${ofCommit} did not report`);
  }

  for (const index of byPart.keys()) {
    const same = files.filter((file) => file.header.part.index === index).map(({ file }) => file);
    if (same.length < 2) continue;
    problems.push(
      `part ${index + 1} of ${count} was run ${same.length} times with the same seeds (${formatList(same)}): does every job get its own number?`,
    );
  }

  for (const { file, damaged, isFinished, blocks } of byPart.values()) {
    if (damaged.length > 0) {
      problems.push(
        `${file}: line ${damaged[0]} is damaged, or several processes wrote to the file`,
      );
    }
    if (!isFinished) {
      const runs = formatCount(sumOf(blocks, "runs"), "run");
      problems.push(`${file}: the part stopped after ${runs}, before the end of its budget`);
    }
  }

  const budgets = new Set(
    [...byPart.values()].flatMap(({ goal }) => (goal === null ? [] : JSON.stringify(goal.budget))),
  );
  if (budgets.size > 1) {
    problems.push(`the parts${ofCommit} had different values of --for or --runs`);
  }

  // Campaigns of different commits form a history. Two of the same commit are a mistake.
  for (const other of earlier) {
    if (other.header.program.commit !== commit) continue;
    const difference = findDifference(other.header, header);
    if (difference === null) continue;
    const pair = `${other.files[0]!.file} and ${files[0]!.file}`;
    problems.push(`${pair} belong to different campaigns: ${difference}`);
  }
  return problems;
}

const blocksOf = ({ byPart, header }: Campaign, name: string): readonly CampaignBlock[] => {
  const test = header.tests.findIndex((one) => one.name === name);
  return [...byPart.values()].flatMap(({ blocks }) =>
    blocks.filter((block) => block.test === test),
  );
};

const sumOf = (blocks: readonly CampaignBlock[], field: keyof RunCounts): number =>
  sumBy(blocks, (block) => block[field]);

function reportTest(
  test: CampaignHeader["tests"][number],
  campaigns: readonly Campaign[],
  commits: readonly string[],
): TestReport {
  const byCampaign = campaigns.map((campaign) => blocksOf(campaign, test.name));
  const blocks = byCampaign.at(-1)!;
  const invalid = sumOf(blocks, "invalid");
  const valid = sumOf(blocks, "valid");
  const costMs = sumOf(blocks, "costMs");
  const judged = invalid + valid;

  const latest = campaigns.at(-1)!;
  const index = latest.header.tests.findIndex(({ name }) => name === test.name);
  const repeats = [...latest.byPart.values()].flatMap((file) =>
    file.repeats.filter((one) => one.test === index),
  );

  const countRuns = (title: string, among: readonly CampaignBlock[]): number =>
    sumBy(among, ({ refuted }) => refuted[title] ?? 0);
  const failures = blocks.flatMap((block) => block.failures);
  const reportViolation = (title: string, checker: CheckerName): ViolationReport => {
    const violated = countRuns(title, blocks);
    const affectedCommits = commits.filter((_, i) => countRuns(title, byCampaign[i]!) > 0);
    const same = failures.filter((failure) => failure.title === title);

    // The failure that recurred most often is listed first.
    const [best] = repeats
      .filter((one) => one.title === title)
      .toSorted((a, b) => b.recurred - a.recurred);
    const rank = ({ seed }: CampaignFailure): number => Number(seed !== best?.seed);
    const ranked = same.toSorted((a, b) => rank(a) - rank(b) || a.costMs - b.costMs);

    return {
      title,
      checker,
      violated,
      findMs: costMs / violated,
      foundAfterMs: same.reduce((least, one) => Math.min(least, one.foundAfterMs), Infinity),
      repeated: best
        ? { seed: best.seed, runs: best.runs, recurred: best.recurred, shortest: best.shortest }
        : null,
      failures: ranked.slice(0, FAILURES_MAX),
      firstCommit: affectedCommits[0] ?? null,
      lastCommit: affectedCommits.at(-1) ?? null,
    };
  };
  const checkerByTitle = new Map(failures.map(({ title, checker }) => [title, checker]));
  const kinds = [...checkerByTitle].map(([title, checker]) => reportViolation(title, checker));

  return {
    ...test,
    runs: sumOf(blocks, "runs"),
    valid,
    invalid,
    tookMs: sumOf(blocks, "tookMs"),
    inconclusive: sumOf(blocks, "inconclusive"),
    unknown: sumOf(blocks, "unknown"),
    failed: sumOf(blocks, "failed"),
    costMs,
    error: blocks.find(({ error }) => error !== null)?.error ?? null,
    unfinished: [...latest.byPart.values()].flatMap(
      (file) => file.blocks.findLast((block) => block.test === index)?.unfinished ?? [],
    ).length,
    judged,
    interval: judged === 0 ? null : wilsonInterval(invalid, judged),
    exercised: sumExercised(blocks.map(({ exercised }) => exercised)),
    firstInconclusive:
      blocks.find(({ firstInconclusive }) => firstInconclusive !== null)?.firstInconclusive ?? null,
    thrown: blocks.flatMap(({ thrown }) => thrown ?? []),
    violations: kinds.filter(isViolation),
    stalls: kinds.find(({ checker }) => checker === NO_RECOVERY) ?? null,
    history: commits.map((_, i) => {
      const violated = sumOf(byCampaign[i]!, "invalid");
      return { violated, judged: violated + sumOf(byCampaign[i]!, "valid") };
    }),
  };
}

/**
 * The failures that a later campaign repeats first: new ones, and known ones that are not shown to
 * be fixed.
 */
export function listKnownFailures({
  header,
  tests,
  known,
}: CampaignReport): readonly KnownFailure[] {
  const found = tests.flatMap(({ name, violations }) =>
    violations.flatMap(({ checker, failures }) =>
      failures.map(({ seed }) => ({
        test: name,
        checker,
        seed,
        commit: header.program.commit,
      })),
    ),
  );

  const unfixed = known.filter(
    (one) => one.status !== "valid" && !found.some((other) => isSameFailure(one, other)),
  );
  return [
    ...unfixed.map(({ test, checker, seed, commit }) => ({ test, checker, seed, commit })),
    ...found,
  ];
}
