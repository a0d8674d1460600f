/** What the user can do after the reruns of a defect. Pure. */

import { relative } from "node:path";
import { formatCount } from "../../checker/base/text.js";
import { nameSituation } from "../../checker/run/situations.js";
import { formatCommand } from "../core/own-command.js";
import { SHORT_CONFIRMATION_MS } from "../result/diagnosis/defects.js";
import { locateStore } from "../run/placement/run-test.js";
import { type DefectInGate, offerGate } from "../search/gate/rare-defect.js";
import { countPassesAgainstHalfFix, type Frequency } from "../search/record/fisher.js";
import { ENOUGH_HITS } from "../search/rerun/baseline.js";
import type { Obstacle } from "../search/rerun/confirm.js";
import type { EndedReruns } from "../search/rerun/rerun-defect.js";
import { hasSameCode, looksAlike } from "../search/rerun/reruns.js";
import { formatRoughly } from "./progress-text.js";

export interface RerunAdvice {
  readonly nextStep: string;
  /** The command that reruns another failure of the defect, if this one hardly shows again. */
  readonly other: string | null;
}

export function adviseAfterReruns(ended: EndedReruns, inGate: DefectInGate | null): RerunAdvice {
  const rarity = describeRarity(ended);
  if (rarity === null) return { nextStep: describeNextStep(ended), other: null };

  const like = inGate?.next;
  return {
    nextStep: `${rarity} ${offerGate(inGate)}`,
    other: like ? formatCommand("run", locateStore(ended.target.resolved), "--like", like) : null,
  };
}

/** Says why no confirmation is short. Returns null if one is, or if something else is in its way. */
function describeRarity({ verdict, tally, lacking, defect }: EndedReruns): string | null {
  const { confirmation, baseline, isShown, isFinished } = verdict;
  if (confirmation?.isConfirmed || confirmation?.obstacle) return null;
  if (baseline === null) {
    return isShown && !isFinished
      ? null
      : "This confirms no fix, because it was not measured how often the defect showed before. The story above is from an earlier run. Run this line on the code that has the defect. If this is that code, the same line goes on trying.";
  }
  if (tally.counted === 0 || (lacking?.ms ?? defect.baseline!.confirmMs) <= SHORT_CONFIRMATION_MS) {
    return null;
  }

  // A confirmation is long after one hit in two reruns too, but more of them make it short.
  const confirmMs = defect.baseline!.confirmMs;
  const mayBeShort =
    !baseline.isComplete && projectConfirmation(baseline, confirmMs) <= SHORT_CONFIRMATION_MS;
  if (mayBeShort && lacking === null) return null;

  const count = `${baseline.hits} of ${formatCount(baseline.reruns, "rerun")}`;
  const tooRare =
    mayBeShort || baseline.hits === baseline.reruns
      ? `It has shown in ${count}, which are too few for a short confirmation.`
      : `It has shown in only ${count}, which at their pace is too rare for a short confirmation.`;
  if (lacking !== null) {
    const rest = baseline.isComplete
      ? `The same line goes on from here, for about ${formatRoughly(lacking.ms)}.`
      : "The same line measures more if you run it on the code that has the defect.";
    return `This confirms no fix yet. ${tooRare} ${rest}`;
  }
  return baseline.isComplete
    ? tooRare
    : `${tooRare} The same line measures more, as long as you do not change the store.`;
}

/** How long it would take to complete the baseline and then confirm a fix, if the defect keeps its frequency. */
function projectConfirmation({ hits, reruns }: Frequency, confirmMs: number): number {
  const rerunMs = confirmMs / countPassesAgainstHalfFix({ hits, reruns });
  const complete = { hits: ENOUGH_HITS, reruns: Math.ceil((ENOUGH_HITS * reruns) / hits) };
  return rerunMs * (complete.reruns - reruns + countPassesAgainstHalfFix(complete));
}

/** Says whether the reruns confirm a fix and, if they do not, what the user can do next. */
function describeNextStep(ended: EndedReruns): string {
  const { verdict, tally, lacking, further, defect } = ended;
  const { confirmation, baseline } = verdict;
  if (confirmation?.isConfirmed) {
    if (further.length === 0) {
      return "The fix is confirmed for these trials. Others may still fail, so run kvtest ci next.";
    }
    const doubt = further.some(({ name }) => name === defect.name)
      ? " That has the same name, and may be another bug or what is left of this one."
      : "";
    return `The fix of ${defect.name} is confirmed, but the reruns have failed in another way.${doubt}`;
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
  return "Run the same line again before you change the store. It goes on from here, and measures how often this fails.";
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
    ? ` To measure this code instead, run ${formatCommand("run", locateStore(target.resolved), "--like", `${relative(".", rerunDir)}/${state.shape.signature}`)}`
    : "";
  return `This is no fix. Your next change is compared with the same baseline.${anew}`;
}
