/**
 * Promotes a follower, as an operator would in a planned failover. The evidence is the leader
 * before and after.
 */

import { errorMessage } from "../../checker/base/text.js";
import type { FaultDefinition } from "../fault-definition.js";
import { type InjectionContext, unsupported } from "../inject/injection-context.js";
import { shuffle } from "../schedule/draw.js";
import type { Values } from "../schedule/fault-params.js";
import { NODE_LIST, parseNodes } from "../schedule/target-fields.js";
import type { InjectionResult, NodeName, System } from "../system.js";
import { poll } from "../timeout.js";

/**
 * How long to wait for the promoted node to be reported as the leader. A busy new leader may answer
 * late while the old leader still claims to lead.
 */
const LEADER_CHANGE_MAX_MS = 2_000;

const fields = { who: NODE_LIST };

const findMissingCapability = (system: System): string | null =>
  system.promote === undefined || system.leader === undefined
    ? "the system cannot change its leader"
    : null;

/**
 * Promotes the first listed node that does not lead and can be promoted. The old leader is not
 * restored.
 */
export const PROMOTE: FaultDefinition<typeof fields> = {
  fields,
  findMissingCapability,
  parseSubject: parseNodes,
  isPermanent: true,
  // The leader at that time is unknown, so all nodes are listed.
  draw: ({ nodes, pick }) => ({ who: shuffle(nodes, pick, "who") }),
  inject: promoteNode,
  describe: (_, nodes) => `${nodes} promoted to leader`,
};

async function promoteNode(
  context: InjectionContext,
  { who }: Values<typeof fields>,
): Promise<InjectionResult> {
  const { system } = context;
  const promote = system.promote?.bind(system);
  if (promote === undefined || system.leader === undefined) {
    return unsupported("the system cannot change its leader");
  }

  const before = await readLeader(context);
  const failures: string[] = [];
  for (const node of who) {
    const why =
      node === before
        ? `${node} already leads`
        : await explainFailure(context.withTimeout(`promote ${node}`, promote(node)));
    if (why === null) return describePromotion(node, before, await waitForLeader(context, node));
    failures.push(why);
  }
  return unsupported(failures.join("; "));
}

/** Waits for a known leader; null if there is none. */
async function readLeader(context: InjectionContext): Promise<NodeName | null> {
  const resolved = await context.resolveNodes("leader");
  return "why" in resolved ? null : (resolved.nodes[0] ?? null);
}

/** Polls until this node leads or the timeout expires; returns the last known leader. */
async function waitForLeader(context: InjectionContext, node: NodeName): Promise<NodeName | null> {
  let last: NodeName | null = null;
  const isLeading = async (): Promise<true | null> => {
    last = await readLeader(context);
    return last === node ? true : null;
  };
  await poll(LEADER_CHANGE_MAX_MS, isLeading, context.time);
  return last;
}

/** The error message, or null on success. */
const explainFailure = (work: Promise<void>): Promise<string | null> =>
  work.then(() => null, errorMessage);

function describePromotion(
  node: NodeName,
  before: NodeName | null,
  after: NodeName | null,
): InjectionResult {
  return {
    kind: "done",
    value: { nodes: [node], ...(before === null ? {} : { before }) },
    undo: () => Promise.resolve(),
    evidence: async () => ({
      effective: after !== null && after !== before,
      evidence: `leader was ${before ?? "unknown"}, then ${after ?? "unknown"}`,
    }),
  };
}
