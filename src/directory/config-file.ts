/** Validates `config.json` and `faults.json`. */

import { isObject } from "../../checker/base/json.js";
import { errorMessage } from "../../checker/base/text.js";
import { validate } from "../../nemesis/schedule/validate-schedule.js";
import { type ParseResult, type RunConfig, runConfigSchema } from "../core/test-spec.js";
import { describeTrial, listRoles, type Purpose, type Trial } from "../core/trial.js";
import { parseWalk } from "../plan/walk-text.js";

/** Validates the content of `faults.json`, whose trials may name only these nodes. */
export function parseTrials(
  json: unknown,
  nodes: readonly string[],
): ParseResult<readonly Trial[]> {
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

/** Earlier versions named an instruction by a field with its main value, which is now in this field. */
const FIELD_OF_VERB = {
  inject: "fault",
  revert: "id",
  send: "request",
  repeat: "request",
  pass: "count",
  load: "load",
};

/** Keeps the runs and the regression tests of earlier versions readable. */
function upgradeTrial(trial: unknown, nodes: readonly string[]): unknown {
  if (!isObject(trial) || !Array.isArray(trial["actions"])) return trial;

  const actions = trial["actions"].map(upgradeInstruction);
  if ("purpose" in trial) return { ...trial, actions };

  // Earlier versions had flags in place of the purpose, and kept the steps of a walk as lines.
  const { isWalk, measuresFailover, lines, ...fields } = trial;
  let purpose: Purpose = isWalk === true ? "walk" : "named";
  if (measuresFailover === true) {
    const ofWalk = "aims" in trial ? "takeovers" : "survival";
    purpose = isWalk === true ? ofWalk : "failover";
  }

  // If the lines cannot be read any more, the instructions still run, but the walk is not shrunk by its steps.
  const walk = Array.isArray(lines)
    ? parseWalk(
        lines.filter((line) => typeof line === "string" && line !== "again for each node"),
        nodes,
      )
    : null;
  return { ...fields, purpose, actions, ...(walk?.ok && { walk: walk.value }) };
}

function upgradeInstruction(instruction: unknown): unknown {
  if (!isObject(instruction) || "kind" in instruction) return instruction;

  const { until, as: id, ...fields } = instruction;
  if (until === "time") return { kind: "sleep", ms: fields["limitMs"] };
  if (until === "asked") return { kind: "await-requests", count: 1, ...fields };
  if (until === "writes") return { kind: "await-writes", count: 1, ...fields };
  if (typeof until === "string") return { kind: `await-${until}`, ...fields };

  for (const [kind, field] of Object.entries(FIELD_OF_VERB)) {
    const { [kind]: value, ...rest } = fields;
    if (value !== undefined) {
      return { kind, [field]: value, ...(id !== undefined && { id }), ...rest };
    }
  }
  return instruction;
}

/** Validates the content of `config.json`. Each problem names its field. */
export function parseConfigFile(text: string): ParseResult<RunConfig> {
  let json: unknown;
  try {
    json = JSON.parse(text);
  } catch (error) {
    return { ok: false, problems: [`invalid JSON: ${errorMessage(error)}`] };
  }

  // Runs of earlier versions have this field. Their faults are recorded, so it is not needed.
  if (isObject(json) && isObject(json["nemesis"])) {
    Reflect.deleteProperty(json["nemesis"], "intervalMs");
  }

  const parsed = runConfigSchema.safeParse(json);
  if (parsed.success) return { ok: true, value: parsed.data };
  return {
    ok: false,
    problems: parsed.error.issues.map(
      ({ path, message }) => `${path.join(".") || "(top)"}: ${message}`,
    ),
  };
}
