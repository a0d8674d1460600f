/** The tests with which the shell shows a defect again. It saves no rerun, so it changes no baseline. */

import { range } from "es-toolkit";
import type { ResolvedTest } from "../../core/resolved-test.js";
import { formatStory } from "../../result/diagnosis/story-text.js";
import type { ClusterTest } from "../../search/pool/policy.js";
import { findBaseline } from "../../search/rerun/baseline.js";
import { readRerunLog } from "../../search/rerun/log-file.js";
import { chooseFailure, readFoundRun } from "../../search/rerun/rerun-defect.js";
import { createTarget, findFailure } from "../../search/rerun/target.js";

export interface Replay {
  readonly signature: string;
  readonly title: string;
  /** The story of the run that has found the defect. */
  readonly story: readonly string[];
  /** The test of an attempt, which counts from 0. */
  readonly buildTest: (attempt: number) => ClusterTest;
}

/**
 * @param resolved the test of the run in `dir`, with its trials
 * @throws UsageError if the run cannot be read, or does not have this defect
 */
export async function planReplay(
  resolved: ResolvedTest,
  like: { readonly dir: string; readonly signature?: string },
): Promise<Replay> {
  const { dir } = like;
  const { found, knownThen } = await readFoundRun(dir, resolved);
  const { signature } = chooseFailure(found, like).violation;
  const { violation, text } = findFailure(found, { signature, knownThen });
  const { title } = violation;
  const shown = { signature, title, story: formatStory(text) };
  // A defect may show before the first trial.
  if (resolved.written === null) return { ...shown, buildTest: () => ({ resolved, controls: {} }) };

  const target = createTarget(resolved, found, { signature, knownThen });
  const { shape } = target;
  const baseline = findBaseline(shape, readRerunLog(dir, target));

  // The shortest story that is known to fail comes first. It may have needed an older cluster.
  const stories = [baseline?.parts ?? shape.found, range(shape.partCount)];
  const buildTest = (attempt: number): ClusterTest => {
    const parts = stories[Math.floor(attempt / shape.turns) % stories.length]!;
    const written = target.buildTrials({ kind: "count", parts }, attempt % shape.turns);
    const test = target.buildTest("count", attempt);
    return { ...test, resolved: { ...test.resolved, written } };
  };
  return { ...shown, buildTest };
}
