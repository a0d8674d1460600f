/** Looks for a script that shows a defect without kvtest, and counts how often it does. */

import { formatCount, formatDuration } from "../../../checker/base/text.js";
import type { History } from "../../../checker/history/operation.js";
import type { IllustratedViolation } from "../../result/diagnosis/violations.js";
import { listStories } from "./steps.js";
import { tryScript } from "./try-script.js";
import { findObstacle, type Script, type ScriptPlan, writeScript } from "./write-script.js";

export type ScriptResult =
  | { readonly script: null; readonly why: string; readonly output?: readonly string[] }
  | {
      readonly script: Script;
      /** How it differs from the recorded story. It may be empty. */
      readonly remark: string;
      /** Of the runs after the one that chose it. */
      readonly shown: number;
      readonly runs: number;
      /** What it printed when it showed the defect. */
      readonly output: readonly string[];
    };

export interface ScriptSearch {
  /** How long one run of a script repeats the story. */
  readonly forMs: number;
  readonly runs: number;
  readonly signal: AbortSignal;
  readonly onProgress: (text: string) => void;
}

const FILES_SHOWN = 5;

export async function findScript(
  plan: ScriptPlan,
  { defect, history }: { readonly defect: IllustratedViolation; readonly history: History },
  search: ScriptSearch,
): Promise<ScriptResult> {
  const { forMs, runs, signal, onProgress } = search;
  const stories = findObstacle(plan) ?? listStories(defect, history);
  if (typeof stories === "string") return { script: null, why: stories };

  let failure: readonly string[] | undefined;
  let tried = 0;
  for (const [i, story] of stories.entries()) {
    onProgress(`trying script ${i + 1} of ${stories.length}`);
    const script = writeScript(plan, story);
    const { outcome, output } = await tryScript(script, plan.chosen, search);
    signal.throwIfAborted();
    if (outcome === "harmful") {
      return {
        script: null,
        why: "under a script, the nodes would change your own files",
        output: output.slice(0, FILES_SHOWN),
      };
    }
    if (outcome === "failed") failure = output;
    else tried++;
    if (outcome !== "shown") continue;

    // The run that chose the script would flatter it, and so does not count.
    let shown = 0;
    for (let run = 0; run < runs; run++) {
      onProgress(`counting how often the script shows the defect: run ${run + 1} of ${runs}`);
      if ((await tryScript(script, plan.chosen, search)).outcome === "shown") shown++;
      signal.throwIfAborted();
    }
    return { script, remark: story.remark, shown, runs, output };
  }

  if (tried === 0) {
    return { script: null, why: "the cluster did not work under a script", output: failure };
  }
  const lack = stories.some(({ remark }) => remark !== "")
    ? ", and the story has faults that a script cannot make"
    : "";
  return {
    script: null,
    why: `the defect did not show in ${formatCount(tried, "script")} of ${formatDuration(forMs)} each${lack}`,
  };
}
