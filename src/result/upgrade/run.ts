/** Upgrades the files of a run directory. */

import { pick } from "es-toolkit";
import { isObject, type JsonObject } from "../../../checker/base/json.js";
import { FORMAT } from "../../core/format.js";
import { parseWalk } from "../../core/plan/walk-text.js";
import type { Purpose } from "../../core/trial.js";
import { splitRerunCommand, upgradeCommands } from "./commands.js";
import { readFields } from "./formats.js";
import { FOR_EACH_NODE } from "./walk.js";

/** Upgrades `config.json`. */
export function upgradeConfig(stored: unknown): unknown {
  if (!isObject(stored)) return stored;

  const config = stored["format"] === 2 ? upgradeFormat2(stored) : stored;
  const commands = JSON.stringify(pick(config, ["command", "like", "rerun"]));
  return { ...config, ...readFields(JSON.parse(commands, upgradeCommands)) };
}

/** The file of both earlier formats says "format 2", and has the line of its reruns only as text. */
function upgradeFormat2(config: JsonObject): JsonObject {
  // The faults of a run are recorded, so their interval is not needed.
  const { intervalMs: _interval, ...nemesis } = readFields(config["nemesis"]);
  const rerun = splitRerunCommand(config["like"]);
  return { ...config, format: FORMAT, nemesis, ...(rerun && { rerun }) };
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

/** Upgrades a trial of `faults.json` or of a regression test. */
export function upgradeTrial(trial: unknown, nodes: readonly string[]): unknown {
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
        lines.filter((line) => typeof line === "string" && line !== FOR_EACH_NODE),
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
