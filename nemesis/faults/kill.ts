/** Kills nodes, and restarts them when the fault ends. The evidence is the process state. */

import { type DrawContext, type FaultDefinition, needNodeMethods } from "../fault-definition.js";
import type { FaultLimits } from "../fault-support.js";
import { haltNodes } from "../inject/halt-nodes.js";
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

const fields = { who: NODES, signal: SIGNALS.schema.exactOptional() };

export const KILL: FaultDefinition<typeof fields> = {
  fields,
  findMissingCapability: needNodeMethods({ kill: "kill", start: "start" }),
  findUnsupportedOption: findSignalProblem,
  parseSubject: parseNodes,
  words: { signal: parseSignal },
  params: [SIGNALS],
  endVerb: "start",
  takesAway: "down",
  draw: (context) => ({
    who: drawKilledNodes(context),
    ...(SIGNALS.draw(context, "signal") === "SIGTERM" && { signal: "SIGTERM" }),
  }),
  inject: (context, { who, signal }, begin) =>
    signal === "SIGTERM"
      ? haltNodes(context, who, { state: "terminated", record: { signal } }, begin)
      : haltNodes(context, who, { state: "killed" }, begin),
  describe: ({ signal = "SIGKILL" }, nodes) => `${signal} ${nodes}`,
};

export const drawKilledNodes = (context: DrawContext): NodeSelector =>
  context.stopsAll === true ? context.nodes : drawNodes(context, "minority");
