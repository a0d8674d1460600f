/** Reads `--model`, whose value is the name of a built-in model or a file that exports a model. */

import { existsSync } from "node:fs";
import { errorMessage, invalidValue } from "../../../checker/base/text.js";
import type { Model } from "../../../checker/model/model.js";
import { MODEL_NAMES, type ModelName } from "../../../checker/model/models.js";
import { defineModel, type ModelSpec } from "../../../checker/model/user.js";
import { importUserModule } from "../../core/user-module.js";

type ModelFlags = { readonly model?: string; readonly initial?: string };

/** Resolves with the model of `--model`, or with null if there is none or it cannot be loaded. */
export async function readModel(
  flags: ModelFlags,
  problems: string[],
): Promise<ModelName | Model<unknown> | null> {
  const text = flags.model;
  const name = MODEL_NAMES.find((known) => known === text);
  if (text === undefined || name !== undefined) return name ?? null;

  const refuse = (why: string): null => {
    problems.push(invalidValue("--model", text, why));
    return null;
  };

  if (!/\.[cm]?[jt]s$/.test(text)) {
    return refuse(`expected one of ${MODEL_NAMES.join(", ")}, or a .ts or .js file`);
  }
  if (!existsSync(text)) return refuse("no such file");
  if (flags.initial !== undefined) {
    problems.push("--initial: cannot be combined with a model from a file");
  }

  try {
    const exported = await importUserModule(text);
    if (typeof exported !== "object" || exported === null || !("step" in exported)) {
      return refuse("expected a file with `export default defineModel({ name, init, step })`");
    }
    // A model with `effect` comes from `defineModel`, which has validated it.
    return "effect" in exported
      ? (exported as Model<unknown>)
      : defineModel(exported as ModelSpec<unknown>);
  } catch (error) {
    return refuse(errorMessage(error));
  }
}
