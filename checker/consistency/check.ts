/** Checks one consistency model, given by any of its names. */

import { checkLinearizable } from "../check-linearizable.js";
import type { History } from "../history/operation.js";
import { checkWeakRegister } from "../staleness/regular.js";
import { type ConsistencyName, parseConsistencyName } from "./models.js";
import { checkSequential } from "./sequential.js";
import { checkSession } from "./session.js";

export interface ConsistencyOptions {
  /** Step budget of the model's checker. The defaults differ. */
  readonly stepsMax?: number;
}

/**
 * Checks a history of registers against one consistency model.
 *
 * @param model One of `CONSISTENCY_NAMES`, or an alias.
 * @returns A verdict whose `checker` is the main name of the model. Its `details` depend on the
 *   checker.
 * @throws TypeError for an unknown model; `parseConsistencyName` checks names beforehand
 */
export const checkConsistency = (
  history: History,
  model: string,
  options: ConsistencyOptions = {},
): ReturnType<typeof checkModel> => {
  const named = parseConsistencyName(model);
  if (named.kind === "problem") throw new TypeError(named.problem);
  return { ...checkModel(history, named.model, options), checker: named.model };
};

const checkModel = (history: History, model: ConsistencyName, options: ConsistencyOptions) => {
  if (model === "linearizable") return checkLinearizable(history, options);
  if (model === "sequential") return checkSequential(history, options);
  if (model === "regular" || model === "safe") return checkWeakRegister(history, model);
  return checkSession(history, model, options);
};
