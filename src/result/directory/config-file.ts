/** Validates `config.json` and `faults.json`. */

import { isObject } from "../../../checker/base/json.js";
import { errorMessage } from "../../../checker/base/text.js";
import { validate } from "../../../nemesis/schedule/validate-schedule.js";
import { type ParseResult, type RunConfig, runConfigSchema } from "../../core/test-spec.js";
import { describeTrial, listRoles, type Trial } from "../../core/trial.js";
import { refuseLaterFormat } from "../upgrade/formats.js";
import { upgradeConfig, upgradeTrial } from "../upgrade/run.js";

/** Validates the content of `faults.json`, whose trials may name only these nodes. */
export function parseTrials(
  json: unknown,
  nodes: readonly string[],
): ParseResult<readonly Trial[]> {
  const refusal = refuseLaterFormat(json);
  if (refusal !== null) return { ok: false, problems: [refusal] };

  const list = isObject(json) ? json["trials"] : undefined;
  if (!Array.isArray(list)) return { ok: false, problems: ["expected { trials: [...] }"] };

  const ofRoles = describeTrial(listRoles(nodes.length));
  const ofNodes = describeTrial(nodes);
  const read = list
    .map((item) => upgradeTrial(item, nodes))
    .map((item, i) =>
      validate<Trial>(isObject(item) && "hasRoles" in item ? ofRoles : ofNodes, item, [
        "trials",
        i,
      ]),
    );

  const problems = read.flatMap((trial) => trial.problems.map((problem) => problem.text));
  return problems.length > 0
    ? { ok: false, problems }
    : { ok: true, value: read.map(({ value }) => value!) };
}

/** Validates the content of `config.json`. Each problem names its field. */
export function parseConfigFile(text: string): ParseResult<RunConfig> {
  let json: unknown;
  try {
    json = JSON.parse(text);
  } catch (error) {
    return { ok: false, problems: [`invalid JSON: ${errorMessage(error)}`] };
  }

  const refusal = refuseLaterFormat(json);
  if (refusal !== null) return { ok: false, problems: [refusal] };

  const parsed = runConfigSchema.safeParse(upgradeConfig(json));
  if (parsed.success) return { ok: true, value: parsed.data };
  return {
    ok: false,
    problems: parsed.error.issues.map(
      ({ path, message }) => `${path.join(".") || "(top)"}: ${message}`,
    ),
  };
}
