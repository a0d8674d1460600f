/** What a search still lacks for a pass, and its verdict. Both are functions of its records. Pure. */

import { formatList } from "../../../checker/base/text.js";
import type { Remark } from "../../../checker/run/run-record.js";
import type { Validity } from "../../../checker/verdict.js";
import type { Share } from "../../core/plan/shares.js";
import { FAILED_SYNC, isReadBack, SLOW_DISK } from "../../core/trial.js";
import type { NextStep } from "../../result/diagnosis/advice.js";
import type { ClusterRecord } from "../record/cluster.js";
import { keepSettled, listJobs, type SearchRecord } from "../record/records.js";
import type { JobLabel, TrialRecord } from "../record/trial.js";
import {
  hasViolation,
  type Judge,
  selectClusters,
  type WeighedCluster,
  type WeighedTrial,
  weighRecords,
} from "../record/weigh.js";

/** What the search knows about a share. */
export interface SearchShare
  extends Pick<
    Share,
    "name" | "share" | "effects" | "hasShortWalk" | "isSearch" | "isEssential" | "onlyMeasures"
  > {
  /** Set if a pass needs its walk only as far as the time reaches. It still needs the effects of its faults. */
  readonly isOptional?: boolean;
  /** How long that walk usually takes, if this has been estimated. */
  readonly usualMs?: number;
  /** What a picture calls its trials, and their test if that is not the suite's own. Default: its name, and none. */
  readonly mix?: string;
  readonly workload?: string;
  /** What a verdict calls it. Default: its name. */
  readonly title?: string;
  /** The name of the test that its trials need. A cluster has only one. */
  readonly subject: string;
  /** As in `Job`. In a sweep, it is the index of its setting. */
  readonly group?: number;
  /** Set if its jobs are whole tests or kept walks: how many of them there are. */
  readonly count?: number;
}

/**
 * How often something that a pass lacks is tried. The last try waits until the machine is quiet, and
 * is left out if the database itself was in the way.
 */
export const TRIES = 3;

/** Something that a pass needs, and that the records do not show. */
export type Lack = {
  readonly share: string;
  readonly tries: number;
  /** Set if a known defect has ended one of those tries. */
  readonly isHidden?: boolean;
  /** Set if a pass needs it only as far as the time reaches. */
  readonly isOptional?: boolean;
} & (
  | {
      /** No trial of the share has brought about its situation. Only those that aim at it are tries. */
      readonly kind: "situation";
      /** Whether the share has had no trial that could have, and no cluster has failed before one. */
      readonly isUntouched: boolean;
      /** What the latest try has said about that. */
      readonly aim?: TrialRecord["aim"];
    }
  | { readonly kind: "effect"; readonly effect: string }
  | {
      /** The cluster has ended without a verdict after this job, which has not passed since. */
      readonly kind: "verdict";
      readonly job: JobLabel;
      readonly cluster: WeighedCluster;
    }
);

/**
 * Lists what a pass lacks. The trials of a cluster that still runs are taken to count, so the list can
 * grow when that ends without a verdict.
 */
export function listLacks(
  shares: readonly SearchShare[],
  records: readonly SearchRecord[],
  judge?: Judge,
): readonly Lack[] {
  const weighed = weighRecords(records, judge);
  // The job of a stopped cluster is given out again.
  const trials = weighed.trials.filter(({ cluster }) => cluster?.standing !== "stopped");
  const ofVerdicts = selectClusters(weighed, "undecided", "suspect").flatMap(
    (cluster) => findLackOfVerdict(cluster, trials, records) ?? [],
  );
  const failedEarly = selectClusters(weighed, "failed", "known", "undecided", "suspect")
    .filter((cluster) => cluster.trials.length === 0)
    .map(({ record }) => record.first?.share);

  const needed = shares.filter(({ onlyMeasures }) => !onlyMeasures);
  const ofShares = needed.flatMap((given): readonly Lack[] => {
    const { name: share, subject, effects, count, isOptional } = given;
    const own = trials.filter(({ record }) => record.share === share);
    // A whole test aims at no situation, so each of its trials is all that its share asks for.
    const tried = own.filter(({ record }) => record.purpose === "situation" || count !== undefined);
    const checked = [...tried, ...own.filter(({ record }) => record.purpose === "candidate")];
    const situation: Lack = {
      kind: "situation",
      share,
      // The trials of a whole test have one number, and are one try.
      tries: new Set(tried.map(({ record }) => `${record.cluster} ${record.number}`)).size,
      isUntouched: checked.length === 0 && !failedEarly.includes(share),
      aim: tried.findLast(hasRun)?.record.aim,
      ...(tried.some(isEndedByKnown) && { isHidden: true }),
      ...(isOptional && { isOptional }),
    };

    // Any trial of the same test may show an effect.
    const siblings = shares.filter((one) => one.subject === subject).map(({ name }) => name);
    const shown = trials
      .filter(({ record, worth }) => worth !== "doubtful" && siblings.includes(record.share))
      .flatMap(({ record }) => record.effects);
    const idle = effects
      .filter((effect) => !shown.includes(effect))
      .map((effect) => {
        const asked = own.filter(({ record }) => record.effect === effect);
        const hidden = asked.some(isEndedByKnown) && { isHidden: true };
        // Nobody has asked for slow disks.
        const optional = isOptional && effect === SLOW_DISK && { isOptional };
        return {
          kind: "effect",
          share,
          effect,
          tries: asked.length,
          ...hidden,
          ...optional,
        } as const;
      });
    return checked.some(hasReached) ? idle : [situation, ...idle];
  });
  return [...ofVerdicts, ...ofShares];
}

const isEndedByKnown = ({ worth, cluster }: WeighedTrial): boolean =>
  worth === "cut-short" && cluster?.standing === "known";

/** The last job of a cluster without a verdict must pass on another one. */
function findLackOfVerdict(
  cluster: WeighedCluster,
  trials: readonly WeighedTrial[],
  records: readonly SearchRecord[],
): Lack | null {
  const { whole, summary } = cluster.record;
  // A drawn test may be unable to decide anything, which says nothing against the database.
  if (whole !== undefined && summary?.hasRecovered === true) return null;
  const job = whole ?? cluster.trials.at(-1);
  if (job === undefined) return null;

  const isRepetition = ({ share, number, isRepeated }: JobLabel): boolean =>
    isRepeated === true && share === job.share && number === job.number;
  if (trials.some((one) => isRepetition(one.record) && hasRun(one))) return null;
  const tries = listJobs(records).filter(isRepetition).length;
  return { kind: "verdict", share: job.share, tries, job, cluster };
}

/** Whether the trial has run to its end, on a cluster that has a verdict or may still get one. */
const hasRun = ({ record, worth }: WeighedTrial): boolean =>
  worth !== "doubtful" && isReadBack(record.end);

/** A trial must have run, except that the end of the time may cut a drawn walk short after its situation. */
function hasReached(trial: WeighedTrial): boolean {
  const { aim, purpose } = trial.record;
  if (aim === undefined) return hasRun(trial);

  const isSettled = aim.count > 0 || aim.isRuledOut === true;
  return isSettled && (hasRun(trial) || (purpose === "candidate" && trial.worth !== "doubtful"));
}

/** Why a pass can do without it, if it can. It is then listed as not tested. */
export function waive(lack: Lack): Remark | null {
  if (!lack.isOptional) return findObstacle(lack);

  // A try that the end of the time has cut short says nothing about the store.
  const aim = lack.kind === "situation" ? lack.aim : undefined;
  if (aim === undefined && !lack.isHidden) return { what: lack.share, why: NO_TURN };
  const what = `what the mix ${lack.share} is for`;
  return findObstacle(lack) ?? { what, why: `it never happened that ${aim!.name}` };
}

export const NO_TURN = "mixes that did not finish within --for";

function findObstacle(lack: Lack): Remark | null {
  if (lack.tries === 0) return null;
  if (lack.isHidden) {
    const what = lack.kind === "effect" ? lack.effect : `what the mix ${lack.share} is for`;
    return { what, why: "a known defect has ended its walks" };
  }

  // Nobody has asked for slow disks, and a store need not write its files with system calls.
  if (lack.kind === "effect" && lack.effect === SLOW_DISK) {
    return { what: "slow disks", why: "no node wrote to a file meanwhile" };
  }
  if (lack.kind === "effect" && lack.effect === FAILED_SYNC) {
    return { what: "failed syncs", why: "no node synced a file meanwhile" };
  }
  const obstacle = lack.kind === "situation" && lack.aim?.obstacle;
  return obstacle ? { what: `what the mix ${lack.share} is for`, why: obstacle } : null;
}

/** Such as "bulk", "an effect of kill" or "a verdict on busy". */
export function nameLack(lack: Lack): string {
  if (lack.kind === "situation") return lack.share;
  return lack.kind === "effect" ? `an effect of ${lack.effect}` : `a verdict on ${lack.share}`;
}

export interface SearchVerdict {
  readonly status: Validity;
  /** The clusters that the verdict rests on. It is empty if evidence is all that is missing. */
  readonly deciding: readonly ClusterRecord[];
  /** Why the first of them has no verdict, as the judge has said. */
  readonly doubt?: string;
  /** What is missing, if no cluster says so itself. */
  readonly missing?: { readonly because: string; readonly nextStep: NextStep };
  /** Set if the search has ended before it had tried all that is missing. */
  readonly isUnfinished?: boolean;
  /** If `missing` names them: the lacks that a longer search would have tried, or tried again. */
  readonly unexhausted?: readonly Lack[];
  /** The cluster that `missing` describes, if it has failed without a history. */
  readonly suspect?: ClusterRecord;
  readonly untested: readonly Remark[];
}

/**
 * Judges a search whose clusters have all ended. It is invalid if one of them is. It is valid if some
 * are, together they have all that a pass needs, and no other is a suspect.
 */
export function judgeSearch(
  shares: readonly SearchShare[],
  records: readonly SearchRecord[],
  judge?: Judge,
): SearchVerdict {
  // The trials of a cluster that was stopped before its verdict show nothing.
  const settled = keepSettled(records);
  const weighed = weighRecords(settled, judge);
  const titles = new Map(shares.map(({ name, title }) => [name, title]));
  const lacks = listLacks(shares, settled, judge).map((lack) => ({
    ...lack,
    share: titles.get(lack.share) ?? lack.share,
  }));
  const conclude = (status: Validity, deciding: readonly WeighedCluster[]): SearchVerdict => ({
    status,
    deciding: deciding.map(({ record }) => record),
    doubt: status === "unknown" ? deciding[0]?.because : undefined,
    untested: status === "valid" ? lacks.flatMap((lack) => waive(lack) ?? []) : [],
  });

  const failed = selectClusters(weighed, "failed");
  if (failed.length > 0) return conclude("invalid", failed);

  // Clusters that have all failed before a read-back have tested nothing else.
  const isTested = weighed.trials.some(({ worth }) => worth === "counts");
  const known = selectClusters(weighed, "known");
  const passed = [...selectClusters(weighed, "passed"), ...(isTested ? known : [])];
  const [suspect] = selectClusters(weighed, "suspect");
  if (suspect && hasViolation(suspect.record)) {
    const because = `Beside a known defect, a cluster has stopped serving or agreeing, and that was not decided. ${suspect.because}`;
    return {
      ...conclude("unknown", [suspect]),
      missing: { because, nextStep: "a-known-defect-was-in-the-way" },
    };
  }
  if (suspect?.record.summary !== undefined) return conclude("unknown", [suspect]);

  // The error of one cluster must not take the place of what the others have shown.
  const leaveOpen = (cluster: WeighedCluster): SearchVerdict => {
    const { end, summary } = cluster.record;
    const hasHistory = end.kind === "judged" || summary !== undefined;
    if (hasHistory || passed.length === 0) return conclude("unknown", [cluster]);

    const because = `Other clusters have worked, but one has ended with this error: ${cluster.because}`;
    return {
      ...conclude("unknown", []),
      suspect: cluster.record,
      missing: { because, nextStep: "one-cluster-did-not-work" },
    };
  };
  if (suspect !== undefined && passed.length > 0) return leaveOpen(suspect);

  const open = lacks.filter((lack) => waive(lack) === null);
  if (open.length === 0 && passed.length > 0) return conclude("valid", passed);

  if (passed.length === 0 && known.length > 0) {
    return { ...conclude("unknown", []), missing: ENDED_BY_KNOWN };
  }

  // A cluster that has no verdict, or did not start, explains why the others fell short.
  const unrepeated = open.flatMap((lack) => (lack.kind === "verdict" ? lack.cluster : []));
  if (unrepeated.length > 0) return leaveOpen(unrepeated.at(-1)!);
  const undecided = selectClusters(weighed, "undecided", "suspect");
  const wasUntried = open.length === 0 || open.some(({ tries }) => tries === 0);
  if (wasUntried && undecided.length > 0) return leaveOpen(undecided.at(-1)!);
  const isUnfinished = wasUntried || undefined;
  const unexhausted = open.every(({ tries }) => tries < TRIES - 1) ? open : undefined;
  return { ...conclude("unknown", []), missing: explainLacks(open), isUnfinished, unexhausted };
}

export const ENDED_BY_KNOWN = {
  because: "Known defects have ended the trials before their writes were read back.",
  nextStep: "a-known-defect-was-in-the-way",
} as const;

function explainLacks(lacks: readonly Lack[]): SearchVerdict["missing"] {
  const untried = lacks.filter(({ tries }) => tries === 0).map(nameLack);
  if (untried.length > 0 || lacks.length === 0) {
    const because = `The test ended without ${formatList(untried) || "a trial"}.`;
    return { because, nextStep: "the-run-was-interrupted" };
  }

  const sentences = lacks.map((lack) => {
    if (lack.kind === "effect") return `No ${lack.effect} had an effect in ${lack.tries} trials.`;
    const what = lack.kind === "situation" && lack.aim ? `that ${lack.aim.name}` : "that one ended";
    return `In ${lack.tries} trials of ${lack.share}, it never happened ${what}.`;
  });
  const isIdle = lacks.every(({ kind }) => kind === "effect");
  const nextStep = isIdle ? "a-fault-had-no-effect" : "a-situation-was-not-reached";
  return { because: sentences.join(" "), nextStep };
}
