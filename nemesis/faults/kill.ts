/** Kills nodes, and restarts them when the fault ends. The evidence is the process state. */

import { type FaultDefinition, needNodeMethods } from "../fault-definition.js";
import type { FaultLimits } from "../fault-support.js";
import { haltNodes } from "../inject/halt-nodes.js";
import { createDraw, type LabelledDraw, pickOne, shuffle } from "../schedule/draw.js";
import { planWindows } from "../schedule/fault-windows.js";
import { wordParam } from "../schedule/fault-params.js";
import { TARGET_SHARES, drawMinoritySize, listTargetedGroups } from "../schedule/placement.js";
import type { ScheduleOptions } from "../schedule/schedule-options.js";
import { NODES, parseNodes } from "../schedule/target-fields.js";
import type { NodeSelector } from "../system.js";

/** With SIGTERM the injector waits until the node has exited. */
export const SIGNALS = wordParam("kill.signals", ["SIGKILL", "SIGTERM"], ["SIGKILL"]);
export type Signal = (typeof SIGNALS.among)[number];

/** Parses the value of `signal=term`. */
export const parseSignal = (text = "") => ({ signal: text.toUpperCase().replace(/^(?!SIG)/, "SIG") });

export const findSignalProblem = ({ signals }: FaultLimits, { signal }: { readonly signal?: Signal }): string | null =>
  signal === "SIGTERM" && signals?.includes(signal) === false ? "no way to terminate a node with SIGTERM" : null;

const fields = { who: NODES, signal: SIGNALS.schema.exactOptional() };

export const KILL: FaultDefinition<typeof fields> = {
  fields,
  findMissingCapability: needNodeMethods({ kill: "kill", start: "start" }),
  findUnsupportedOption: findSignalProblem,
  parseSubject: parseNodes,
  words: { signal: parseSignal },
  params: [SIGNALS],
  drawFields: (draws) => (SIGNALS.draw(draws, "signal") === "SIGTERM" ? { signal: "SIGTERM" } : {}),
  endVerb: "start",
  halts: "down",
  place: ({ kind, options }) =>
    planWindows(kind, options).map((window, i) => {
      const pick = createDraw(options.seed, i, kind);
      return { ...window, pick, fields: { who: drawKilledNodes(options, pick) } };
    }),
  inject: (context, { who, signal }, begin) =>
    signal === "SIGTERM"
      ? haltNodes(context, who, { state: "terminated", record: { signal } }, begin)
      : haltNodes(context, who, { state: "killed" }, begin),
  describe: ({ signal = "SIGKILL" }, nodes) => `${signal} ${nodes}`,
};

/** One node, a minority or the leader. Never a majority of three or more nodes. */
export function drawKilledNodes(options: ScheduleOptions, pick: LabelledDraw): NodeSelector {
  const { leader, minority } = TARGET_SHARES.kill;
  const groups = listTargetedGroups(options);
  if (groups !== null) return pickOne(groups, pick("datacenter"));
  const what = pick("what");
  if (options.hasLeader && (what < leader || options.target === "leader")) return "leader";
  return shuffle(options.nodes, pick, "who").slice(0, what >= 1 - minority ? drawMinoritySize(options, pick) : 1);
}
