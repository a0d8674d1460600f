/** What a search still lacks for a pass, and its verdict. Both are functions of its records. Pure. */

import { formatList } from "../../checker/base/text.js";
import type { Remark } from "../../checker/run/run-record.js";
import type { Validity } from "../../checker/verdict.js";
import { SLOW_DISK } from "../core/trial.js";
import type { NextStep } from "../diagnosis/advice.js";
import type { Share } from "../plan/shares.js";
import {
  type ClusterRecord,
  type JobLabel,
  listClusterRecords,
  listJobs,
  listTrialRecords,
  type SearchRecord,
  type TrialRecord,
} from "../record/records.js";

/** What the search knows about a share. */
export interface SearchShare
  extends Pick<Share, "name" | "share" | "effects" | "hasShortWalk" | "isDrawnFirst"> {
  /** What a verdict calls it. Default: its name. */
  readonly title?: string;
  /** The name of the test that its trials need. A cluster has only one. */
  readonly subject: string;
  /** As in `Job`. In a sweep, it is the index of its setting. */
  readonly group?: number;
  /** Set if its jobs are whole tests: how many of them there are. */
  readonly count?: number;
}

/** Something that a pass needs, and that the records do not show. */
export type Lack = { readonly share: string; readonly tries: number } & (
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
      readonly cluster: ClusterRecord;
    }
);

/**
 * Lists what a pass lacks. The trials of a cluster count unless it has ended without a verdict, so the
 * list can grow when one does.
 */
export function listLacks(
  shares: readonly SearchShare[],
  records: readonly SearchRecord[],
): readonly Lack[] {
  const trials = listTrialRecords(records);
  const undecided = listClusterRecords(records).filter(({ status }) => status === "unknown");
  const uncounted = new Set(undecided.map(({ cluster }) => cluster));
  const counted = trials.filter(({ cluster }) => !uncounted.has(cluster));
  const used = new Set(trials.map(({ cluster }) => cluster));
  const failedEarly = listClusterRecords(records).filter(
    ({ cluster, status }) => status !== "valid" && !used.has(cluster),
  );

  const ofVerdicts = undecided.flatMap((cluster): Lack | [] => {
    // A drawn test may be unable to decide anything, which says nothing against the database.
    if (cluster.whole && cluster.summary?.hasStalled === false) return [];
    const job = cluster.whole ?? trials.findLast((one) => one.cluster === cluster.cluster);
    if (job === undefined) return [];

    const isRepetition = ({ share, number, isRepeated }: JobLabel): boolean =>
      isRepeated === true && share === job.share && number === job.number;
    if (counted.some((one) => isRepetition(one) && one.isWhole)) return [];
    const tries = listJobs(records).filter(isRepetition).length;
    return { kind: "verdict", share: job.share, tries, job, cluster };
  });

  const ofShares = shares.flatMap(({ name: share, subject, effects, count }): readonly Lack[] => {
    const own = trials.filter((trial) => trial.share === share);
    // A whole test aims at no situation, so each of its trials is all that its share asks for.
    const tried = own.filter(({ isAimed }) => isAimed || count !== undefined);
    const aimed = tried.filter((one) => one.isWhole && !uncounted.has(one.cluster));
    const checked = [...tried, ...own.filter(({ mayCount }) => mayCount)];
    const isReached = checked.some((one) => !uncounted.has(one.cluster) && hasReached(one));
    // The trials of a whole test have one number, and are one try.
    const tries = new Set(tried.map(({ cluster, number }) => `${cluster} ${number}`)).size;
    const situation: Lack = {
      kind: "situation",
      share,
      tries,
      isUntouched: checked.length === 0 && !failedEarly.some(({ first }) => first?.share === share),
      aim: aimed.at(-1)?.aim,
    };

    // Any trial of the same test may show an effect.
    const siblings = shares.filter((one) => one.subject === subject).map(({ name }) => name);
    const shown = counted.flatMap((trial) => (siblings.includes(trial.share) ? trial.effects : []));
    const idle = effects
      .filter((effect) => !shown.includes(effect))
      .map((effect) => {
        const asked = own.filter((trial) => trial.effect === effect);
        return { kind: "effect", share, effect, tries: asked.length } as const;
      });
    return isReached ? idle : [situation, ...idle];
  });
  return [...ofVerdicts, ...ofShares];
}

/** A trial must be whole, except that the end of the time may cut a drawn walk short after its situation. */
function hasReached({ isWhole, mayCount, aim }: TrialRecord): boolean {
  if (aim === undefined) return isWhole;

  const isSettled = aim.count > 0 || aim.isRuledOut === true;
  return isSettled && (isWhole || mayCount === true);
}

/** Why a pass can do without it, if it can. It is then listed as not tested. */
export function excuse(lack: Lack): Remark | null {
  if (lack.tries === 0) return null;

  // Nobody has asked for slow disks, and a store need not write its files with system calls.
  if (lack.kind === "effect" && lack.effect === SLOW_DISK) {
    return { what: "slow disks", why: "no node wrote to a file meanwhile" };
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
  /** What is missing, if no cluster says so itself. */
  readonly missing?: { readonly because: string; readonly nextStep: NextStep };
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
): SearchVerdict {
  const clusters = listClusterRecords(records);
  const select = (wanted: Validity) => clusters.filter(({ status }) => status === wanted);
  // The trials of a cluster that was stopped before its verdict show nothing.
  const ended = new Set(clusters.map(({ cluster }) => cluster));
  const judged = records.filter(({ cluster }) => ended.has(cluster));
  const titles = new Map(shares.map(({ name, title }) => [name, title]));
  const lacks = listLacks(shares, judged).map((lack) => ({
    ...lack,
    share: titles.get(lack.share) ?? lack.share,
  }));
  const untested = lacks.flatMap((lack) => excuse(lack) ?? []);
  const conclude = (status: Validity, deciding: readonly ClusterRecord[]): SearchVerdict => ({
    status,
    deciding,
    untested: status === "valid" ? untested : [],
  });

  if (select("invalid").length > 0) return conclude("invalid", select("invalid"));
  const open = lacks.filter((lack) => excuse(lack) === null);

  // A drawn test has settings of its own, so the other clusters do not show that it could have worked.
  const withoutFailover = listTrialRecords(records).filter(({ lostFailover }) => lostFailover);
  const suspect = select("unknown").find(
    ({ cluster, isSuspect, whole }) =>
      whole === undefined && (isSuspect || withoutFailover.some((one) => one.cluster === cluster)),
  );
  if (suspect?.summary !== undefined) return conclude("unknown", [suspect]);
  if (suspect !== undefined && select("valid").length > 0) {
    const because = `Other clusters have worked, but one has ended with this error: ${suspect.because}`;
    return {
      ...conclude("unknown", []),
      suspect,
      missing: { because, nextStep: "one-cluster-did-not-work" },
    };
  }
  if (open.length === 0 && select("valid").length > 0) return conclude("valid", select("valid"));

  // A cluster that has no verdict, or did not start, explains why the others fell short.
  const undecided = open.flatMap((lack) => (lack.kind === "verdict" ? lack.cluster : []));
  if (undecided.length > 0) return conclude("unknown", undecided.slice(-1));
  const wasUntried = open.length === 0 || open.some(({ tries }) => tries === 0);
  if (wasUntried && select("unknown").length > 0) {
    return conclude("unknown", select("unknown").slice(-1));
  }
  return { ...conclude("unknown", []), missing: explainLacks(open) };
}

function explainLacks(lacks: readonly Lack[]): SearchVerdict["missing"] {
  const untried = lacks.filter(({ tries }) => tries === 0).map(nameLack);
  if (untried.length > 0 || lacks.length === 0) {
    const because = `The search ended without ${formatList(untried) || "a trial"}.`;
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
