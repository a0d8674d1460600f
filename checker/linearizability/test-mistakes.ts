/**
 * Before a violation is reported, makes sure that it does not come from a mistake in the user's
 * model or client.
 */

import { copyOperation, type History, type Operation } from "../history/operation.js";
import { builtInName, INCONSISTENT, type Model, ModelError } from "../model/model.js";
import { returnsValue } from "../model/signatures.js";
import { effective, splitIntoParts } from "./split.js";

/**
 * If a method of the user's client returned nothing, the history has null as its result. A
 * violation counts only if it remains when those results are ignored. `isViolated` checks the
 * history with another model.
 *
 * @throws ModelError if the violation depends on such a result
 */
export function requireResults(
  model: Model<unknown>,
  history: History,
  isViolated: (model: Model<unknown>) => boolean,
): void {
  const withoutResult = (history.run ?? []).flatMap(({ f, value }) =>
    f === "no-result" && typeof value === "string" ? value : [],
  );

  const rejected = new Set<string>();
  const accepted = new Set<string>();
  const step: typeof model.step = (state, op) => {
    if (!withoutResult.includes(op.f) || op.result !== null) return model.step(state, op);
    // Any result fits an operation of this type. It must still take effect before its completion.
    const after = model.step(state, copyOperation(op, { type: "info" }));
    (after === INCONSISTENT ? rejected : accepted).add(op.f);
    return after;
  };

  let needed = withoutResult;
  if (builtInName(model) !== null) {
    needed = withoutResult.filter(returnsValue);
  } else if (withoutResult.length > 0 && isViolated({ ...model, step })) {
    // The violation remains with the results ignored. But a model that does not look at `op.type`
    // cannot ignore them, which shows in operations that it has never accepted.
    needed = [...rejected].filter((f) => !accepted.has(f));
  }

  if (needed.length === 0) return;
  throw new ModelError(
    `the client returned nothing for ${needed.join(" and ")}, but the model ${model.name} needs a result: return it, or null if there is none`,
  );
}

/**
 * Detects a model that looks for an operation's result in `op.value` instead of `op.result`. The
 * sign is an operation for which the model's answer depends on `value` and not on `result`, and
 * which the model never accepts with an argument. A model that uses `value` both as the argument
 * and as the result is not detected.
 *
 * @throws ModelError if it finds that mistake
 */
export function requireUseOfResults(model: Model<unknown>, history: History): void {
  if (builtInName(model) !== null) return;

  const acceptedWithArgument = new Set<string>();
  const suspects: Operation[] = [];
  for (const part of splitIntoParts(model, effective(history, model))) {
    // Any states will do, but those of a nearly legal order make the model accept some results.
    let state = model.init;
    for (const op of part.operations) {
      if (op.result !== null && dependsOnlyOnValue(model, state, op)) suspects.push(op);
      const after = tryStep(model, state, op);
      if (after === INCONSISTENT) continue;
      state = after;
      if (op.type === "ok" && op.value !== null) acceptedWithArgument.add(op.f);
    }
  }

  const op = suspects.find(({ f }) => !acceptedWithArgument.has(f));
  if (op !== undefined) {
    throw new ModelError(
      `the model ${model.name} looks for the result of ${op.f} in op.value, which is its argument (${JSON.stringify(op.value)}): use op.result (${JSON.stringify(op.result)})`,
    );
  }
}

/**
 * Tries all four ways to put the recorded argument and result into `value` and `result`, and
 * returns whether the model's answer changes with `value` but not with `result`.
 */
function dependsOnlyOnValue(model: Model<unknown>, state: unknown, op: Operation): boolean {
  const accepts = (value: Operation["value"], result: Operation["result"]): boolean =>
    tryStep(model, state, copyOperation(op, { value, result })) !== INCONSISTENT;
  const { value, result } = op;
  const asRecorded = accepts(value, result);
  const exchanged = accepts(result, value);
  return (
    asRecorded !== exchanged &&
    asRecorded === accepts(value, value) &&
    exchanged === accepts(result, result)
  );
}

/** A correct model may throw for operations and states that cannot occur. */
function tryStep(model: Model<unknown>, state: unknown, op: Operation): unknown {
  try {
    return model.step(state, op);
  } catch {
    return INCONSISTENT;
  }
}
