/** Decides which clusters of a search keep their folders. */

import { rmSync } from "node:fs";
import { listLogForms } from "../../result/directory/log-contrast.js";
import type { ClusterSummary } from "../record/cluster.js";
import { measureStory } from "../record/stories.js";

/** Of the clusters that have ended in the same way, so many keep their folders. */
const FOLDERS_MAX = 4;

/** Whether the folder of a run has something that those of the `earlier` runs of its group lack. */
export function isWorthKeeping(run: ClusterSummary, earlier: readonly ClusterSummary[]): boolean {
  const alike = earlier.filter((other) => other.dir !== null && hasEndedAlike(other, run));
  return (
    alike.length < FOLDERS_MAX ||
    hasShorterStory(run, alike) ||
    lacksTrait(run, alike) ||
    run.logged !== null
  );
}

/** Removes the folder of a run, and returns its summary with what is still needed of the logs. */
export function removeFolder(run: ClusterSummary, dir: string): ClusterSummary {
  const logForms = listLogForms(dir);
  rmSync(dir, { recursive: true, force: true });
  return { ...run, dir: null, logForms };
}

const listSignatures = ({ findings }: ClusterSummary): string =>
  findings.map(({ violation }) => violation.signature).join();

const listReasons = ({ outline }: ClusterSummary): string =>
  (outline.excuses ?? []).map(({ reason }) => reason).join();

const hasEndedAlike = (a: ClusterSummary, b: ClusterSummary): boolean =>
  a.outline.title === b.outline.title &&
  listSignatures(a) === listSignatures(b) &&
  listReasons(a) === listReasons(b);

/** Whether one of the stories of a run is shorter than that of each run which has ended alike. */
const hasShorterStory = ({ findings }: ClusterSummary, alike: readonly ClusterSummary[]): boolean =>
  findings.some(({ text }, i) =>
    alike.every((other) => measureStory(text) < measureStory(other.findings[i]!.text)),
  );

/** Whether each run that has ended alike had a trait which a failure of this one lacks, so it may be another defect. */
const lacksTrait = ({ findings }: ClusterSummary, alike: readonly ClusterSummary[]): boolean =>
  findings.some(({ traits = [] }, i) =>
    alike.every((other) => other.findings[i]!.traits?.some((trait) => !traits.includes(trait))),
  );
