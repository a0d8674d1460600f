/** Stops nodes with SIGSTOP, and continues them when the fault ends. The evidence is the process state. */

import { majorityOf } from "../../checker/base/quorum.js";
import { type FaultDefinition, needNodeMethods, type PlacementContext } from "../fault-definition.js";
import { haltNodes } from "../inject/halt-nodes.js";
import { createDraw, pickOne, shuffle } from "../schedule/draw.js";
import {
  type FaultWindow,
  findLongest,
  lastFaultEndMs,
  planWindows,
  subtractWindows,
} from "../schedule/fault-windows.js";
import { wouldHidePartition } from "../schedule/partition-windows.js";
import { TARGET_SHARES, drawMinoritySize, listTargetedGroups } from "../schedule/placement.js";
import { NODES, parseNodes } from "../schedule/target-fields.js";
import type { NodeSelector } from "../system.js";
import { drawFlap, FLAP, FLAP_PARAMS, parseFlap } from "./flap.js";

const fields = { who: NODES, flap: FLAP.exactOptional() };

export const PAUSE: FaultDefinition<typeof fields> = {
  fields,
  findMissingCapability: needNodeMethods({ pause: "pause", resume: "resume" }),
  parseSubject: parseNodes,
  words: { flap: parseFlap },
  params: FLAP_PARAMS,
  drawFields: drawFlap,
  endVerb: "resume",
  halts: "paused",
  place: placePauses,
  aimAtClient: (client) => ({ who: [client] }),
  inject: (context, { who, flap }, begin) => haltNodes(context, who, { state: "paused", flap }, begin),
  describe: (_, nodes) => `SIGSTOP ${nodes}`,
};

/** Pauses avoid nodes that are down. */
function placePauses(context: PlacementContext) {
  const { kind, options, halted } = context;
  // While the leader or all nodes are down, no node is certain to be up. A targeted group is paused as a whole.
  const excluded =
    listTargetedGroups(options) === null
      ? halted.filter(({ who }) => who === "leader" || who.length === options.nodes.length)
      : halted;
  const wanted = planWindows(kind, options);
  const kept = wanted.flatMap((window, index) => {
    const free = findLongest(subtractWindows(window, excluded));
    return free !== null && free.forMs >= 0.3 * window.forMs ? [{ ...free, index }] : [];
  });
  const [first] = wanted;
  if (kept.length === 0 && first !== undefined) {
    const run = { atMs: first.atMs, forMs: lastFaultEndMs(options.durationMs) - first.atMs };
    const gap = findLongest(subtractWindows(run, excluded)) ?? first;
    kept.push({ atMs: gap.atMs, forMs: Math.min(gap.forMs, first.forMs), index: 0 });
  }
  return kept.map(({ index, ...window }) => placePause(context, index, window));
}

function placePause({ kind, options, halted }: PlacementContext, index: number, window: FaultWindow) {
  const pick = createDraw(options.seed, index, kind);
  const during = halted.filter((down) => (findLongest(subtractWindows(window, [down]))?.forMs ?? 0) < window.forMs);
  const { leader, minority, majority } = TARGET_SHARES.pause;
  const what = pick("what");
  const spared = wouldHidePartition(options, window, halted) ? options.hub : undefined;
  const place = (who: NodeSelector, when = window) => ({ ...when, pick, fields: { who } });
  const groups = listTargetedGroups(options);
  if (groups !== null) return place(pickOne(groups, pick("datacenter")));
  const aimed = options.hasLeader && during.length === 0;
  if (aimed && (options.target === "leader" || (what < leader && spared === undefined))) return place("leader");
  const size =
    what >= 1 - majority
      ? majorityOf(options.nodes.length)
      : what >= 1 - majority - minority
        ? drawMinoritySize(options, pick)
        : 1;
  const order = shuffle(options.nodes, pick, "who").filter((node) => node !== spared || options.nodes.length === 1);
  const up = order.filter((node) => !during.some(({ who }) => who.includes(node)));
  if (up.length > 0) return place(up.slice(0, size));
  // Successive kills reach every node during this pause: shorten it for the node that is up longest.
  const free = order.map((node) => ({
    node,
    at: findLongest(
      subtractWindows(
        window,
        during.filter(({ who }) => who.includes(node)),
      ),
    ),
  }));
  const best = free.reduce((best, next) => ((best.at?.forMs ?? 0) >= (next.at?.forMs ?? 0) ? best : next));
  return place([best.node], best.at ?? window);
}
