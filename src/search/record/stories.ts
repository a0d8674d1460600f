/** Chooses the story of a defect among the runs that have shown it, and adds what only they have logged. */

import { sortBy } from "es-toolkit";
import type { Defect } from "../../result/diagnosis/defects.js";
import type { Observation } from "../../result/diagnosis/observations.js";
import { formatStory, type StoryText } from "../../result/diagnosis/story-text.js";
import { type LogForms, listHints, listLogForms } from "../../result/directory/log-contrast.js";

/** A run of a cluster that has a verdict. */
export interface JudgedCluster {
  /** Its folder, or null if that was not kept. */
  readonly dir: string | null;
  /** Set if the folder was not kept. */
  readonly logForms?: LogForms;
  /** The most harmful failure of each signature. A healthy cluster has none. */
  readonly failures: readonly {
    readonly signature: string;
    readonly title: string;
    readonly text: StoryText;
    /** What its cluster had gone through by then. */
    readonly traits?: readonly string[];
    /** Those of all its failures with this signature. */
    readonly observations?: readonly Observation[];
    /** As in `Observed`. */
    readonly seenMs?: number;
  }[];
}

export const measureStory = (text: StoryText): number => formatStory(text).length;

interface Context {
  /** The folders of the clusters whose stories may be chosen. Default: all. */
  readonly telling?: readonly (string | null)[];
  /** Further clusters, which have other defects, whatever their signatures are. Default: none. */
  readonly others?: readonly JudgedCluster[];
}

/** Gives the shortest story that has this signature, which at least one of the clusters must have. */
export function explainDefect(
  signature: string,
  clusters: readonly JudgedCluster[],
  { telling, others = [] }: Context = {},
): Pick<Defect, "title" | "text" | "dir"> {
  const failed = clusters.flatMap((cluster) => {
    const failure = cluster.failures.find((one) => one.signature === signature);
    return failure ? { ...failure, cluster } : [];
  });
  const { title, text, cluster, seenMs } = sortBy(failed, [
    (one) => Number(telling?.includes(one.cluster.dir) === false),
    (one) => Number(one.cluster.dir === null),
    (one) => measureStory(one.text),
  ])[0]!;
  const { dir } = cluster;

  // A story that quotes an error needs no hint.
  const healthy = clusters.filter(({ failures }) => failures.length === 0);
  if (text.excerpt !== null || dir === null || healthy.length === 0) return { title, text, dir };

  // Where each cluster has a further defect too, a line may belong to either.
  if (failed.every((one) => one.cluster.failures.length > 1)) return { title, text, dir };

  // What was logged after a violation has not caused it.
  const ofFailed = failed.map((one) => readForms(one.cluster, one.seenMs));
  const without = clusters.filter((one) => !failed.some((own) => own.cluster === one));
  const lines = listHints(
    { dir, untilMs: seenMs },
    ofFailed,
    [...without, ...others].map((one) => readForms(one)),
  );
  const heading = `Logged only by clusters that failed (${failed.length} failed, ${healthy.length} passed):`;
  return { title, text: lines.length === 0 ? text : { ...text, hints: { heading, lines } }, dir };
}

const readForms = ({ dir, logForms }: JudgedCluster, untilMs?: number): LogForms =>
  logForms ?? (dir === null ? [] : listLogForms(dir, untilMs));
