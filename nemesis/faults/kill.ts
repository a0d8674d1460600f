/** Kills nodes, and restarts them when the fault ends. The evidence is the process state. */

import * as z from "zod";
import { type DrawContext, type FaultDefinition, needNodeMethods } from "../fault-definition.js";
import type { FaultLimits } from "../fault-support.js";
import { haltNodes } from "../inject/halt-nodes.js";
import { NO_SILENCE } from "../inject/silence-evidence.js";
import { drawNodes } from "../schedule/draw-targets.js";
import { wordParam } from "../schedule/fault-params.js";
import { NODES, parseNodes } from "../schedule/target-fields.js";
import type { NodeSelector, Signal } from "../system.js";

/** With SIGTERM the injector waits until the node has exited. */
export const SIGNALS = wordParam("kill.signals", ["SIGKILL", "SIGTERM"], ["SIGKILL"]);

/** Parses the value of `signal=term`. */
export const parseSignal = (text = "") => ({
  signal: text.toUpperCase().replace(/^(?!SIG)/, "SIG"),
});

export const findSignalProblem = (
  { signals }: FaultLimits,
  { signal }: { readonly signal?: Signal },
): string | null =>
  signal === "SIGTERM" && signals?.includes(signal) === false
    ? "no way to terminate a node with SIGTERM"
    : null;

/** With this field, the connections of the node are not closed. See `Target.vanish`. */
export const SILENT = z.literal(true, "true").exactOptional();

export const parseSilent = (...texts: readonly string[]): { silent: unknown } => ({
  silent: texts.length === 0 || texts.join("/"),
});

interface KillOptions {
  readonly signal?: Signal;
  readonly silent?: true;
}

export function findSilenceProblem(
  { canVanish }: FaultLimits,
  { signal, silent }: KillOptions,
): string | null {
  if (silent !== true) return null;
  if (signal === "SIGTERM") {
    return "a node that gets SIGTERM closes its connections, so it cannot be silent";
  }
  return canVanish === true ? null : `no way to kill a node in silence: ${NO_SILENCE.why}`;
}

export const describeKill = ({ signal = "SIGKILL", silent }: KillOptions, nodes: string): string =>
  `${signal} ${nodes}${silent ? " in silence" : ""}`;

const fields = { who: NODES, signal: SIGNALS.schema.exactOptional(), silent: SILENT };

export const KILL: FaultDefinition<typeof fields> = {
  fields,
  findMissingCapability: needNodeMethods({ kill: "kill", start: "start" }),
  findUnsupportedOption: (limits, fault) =>
    findSignalProblem(limits, fault) ?? findSilenceProblem(limits, fault),
  parseSubject: parseNodes,
  words: { signal: parseSignal, silent: parseSilent },
  params: [SIGNALS],
  endVerb: "start",
  takesAway: "down",
  draw: (context) => ({
    who: drawKilledNodes(context),
    ...(SIGNALS.draw(context, "signal") === "SIGTERM" && { signal: "SIGTERM" }),
  }),
  inject: (context, { who, signal, silent }, begin) => {
    if (signal === "SIGTERM") {
      return haltNodes(context, who, { state: "terminated", record: { signal } }, begin);
    }
    return silent
      ? haltNodes(context, who, { state: "vanished", record: { silent } }, begin)
      : haltNodes(context, who, { state: "killed" }, begin);
  },
  describe: describeKill,
};

export const drawKilledNodes = (context: DrawContext): NodeSelector =>
  context.stopsAll === true ? context.nodes : drawNodes(context, "minority");
