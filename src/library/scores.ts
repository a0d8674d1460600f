/** The rows of a scorecard by the names of their checks. */

import type { DetailsByChecker } from "../../checker/checks.js";
import type { Score, Scorecard } from "../result/diagnosis/scorecard.js";

/**
 * The rows of a scorecard by the names of their checks. `fresh?.count` is the number of stale reads,
 * and `durable?.count` that of lost writes. A count is absent, and not 0, if it is not known.
 */
export type Scores = { readonly [Name in Exclude<keyof DetailsByChecker, Unscored>]?: Score };

/** These checkers are about the test, and not about the database. */
type Unscored =
  | "statistics"
  | "survived"
  | "logs"
  | "assertions"
  | "service"
  | "recovered"
  | "completed"
  | "tested"
  | "expected";

/** The answer for each property, as the command line prints it. */
export interface Scored {
  /** All rows in their order, with those of limits and of your own checkers. */
  readonly scorecard: readonly Score[];
  /** The rows of kvtest's checks by name, as in `scores.fresh?.count`. */
  readonly scores: Scores;
}

export const nameScores = (scorecard: Scorecard): Scored => ({
  scorecard,
  scores: Object.fromEntries(scorecard.map((score) => [score.checker ?? score.name, score])),
});
