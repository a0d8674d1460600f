/**
 * Stops nodes with SIGSTOP, and continues them when the fault ends. The evidence is the process
 * state.
 */

import { type FaultDefinition, needNodeMethods } from "../fault-definition.js";
import { haltNodes } from "../inject/halt-nodes.js";
import { drawNodes } from "../schedule/draw-targets.js";
import { NODES, parseNodes } from "../schedule/target-fields.js";
import { drawFlap, FLAP, FLAP_PARAMS, parseFlap } from "./flap.js";

const fields = { who: NODES, flap: FLAP.exactOptional() };

export const PAUSE: FaultDefinition<typeof fields> = {
  fields,
  findMissingCapability: needNodeMethods({ pause: "pause", resume: "resume" }),
  parseSubject: parseNodes,
  words: { flap: parseFlap },
  params: FLAP_PARAMS,
  endVerb: "resume",
  takesAway: "paused",
  // A pause loses no data, so it may also hit a majority.
  draw: (context) => ({ who: drawNodes(context, "majority"), ...drawFlap(context) }),
  aimAtClient: (client) => ({ who: [client] }),
  inject: (context, { who, flap }, begin) =>
    haltNodes(context, who, { state: "paused", flap }, begin),
  describe: (_, nodes) => `SIGSTOP ${nodes}`,
};
