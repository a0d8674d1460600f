/** Upgrades the files of a run directory. */

import { attempt } from "es-toolkit";
import { split } from "shlex";
import { isObject, type Json } from "../../checker/base/json.js";
import { FORMAT } from "../core/format.js";
import type { RerunCommand } from "../core/test-spec.js";
import type { Purpose } from "../core/trial.js";
import { parseWalk } from "../plan/walk-text.js";
import { readFields } from "./formats.js";
import { FOR_EACH_NODE } from "./walk.js";

/** `config.json` of both earlier releases says "format 2", and has the line of its reruns only as text. */
export function upgradeConfig(config: unknown): unknown {
  if (!isObject(config) || config["format"] !== 2) return config;

  // The faults of a run are recorded, so their interval is not needed.
  const { intervalMs: _interval, ...nemesis } = readFields(config["nemesis"]);
  const rerun = splitRerunCommand(config["like"]);
  return { ...config, format: FORMAT, nemesis, ...(rerun && { rerun }) };
}

/** The parts of a line such as `npx kvtest run --for 5m --like runs/1`. Undefined if it is another line. */
export function splitRerunCommand(line: Json | undefined): RerunCommand | undefined {
  const [start, argument] = typeof line === "string" ? line.split(" --like ") : [];
  if (start === undefined || argument === undefined) return undefined;

  const [like] = attempt(() => split(argument))[1] ?? [];
  return like === undefined ? undefined : { start: start.replace(/ --for \d+m$/, ""), like };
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
