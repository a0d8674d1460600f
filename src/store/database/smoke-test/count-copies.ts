/**
 * Finds out from the dumps whether a store keeps each key on only some nodes, and on how many.
 *
 * A slow or broken replica also lacks keys, and a number that is too small would excuse it. So a
 * number is proposed only if every replica holds some keys, and every key has that many copies.
 */

import { isArray } from "../../../../checker/base/json.js";
import { formatCount } from "../../../../checker/base/text.js";
import {
  ask,
  hasSucceeded,
  listNodes,
  type SentRequest,
  type SentRequests,
  shows,
} from "./attempt.js";
import type { Mistake } from "./mistake.js";
import { GRACE_MS, type Sender } from "./sender.js";
import type { Results, Survey } from "./survey.js";

/** With an even hash and one copy, a node gets none of the keys in one of 3,000 clusters. */
const KEYS_PER_NODE = 8;

/** Writes some keys and lists the holders of each, unless an earlier key is on every node. */
export async function findHolders(sender: Sender, survey: Survey): Promise<Results["holders"]> {
  const briefly = { waitMs: GRACE_MS, isEnough: () => false };
  const earlier = await sender.repeat(survey.results.dumps!, { ...briefly, isDone: shows });
  if (earlier.every(shows) || !earlier.every(hasSucceeded)) return [];

  // One node gets all writes. Otherwise nodes that keep their own writes would look like shards.
  const entry = survey.entryOf(survey.overwritten!.writer, "h");
  const keys: string[] = [];
  while (keys.length < KEYS_PER_NODE * survey.nodes.length) {
    // A store may take long for each write, so several go at once.
    const batch = survey.nodes.map((_, i) => entry.key + (keys.length + i));
    const writes = await sender.repeat(
      batch.map((key) => ask("write", { ...entry, key })),
      { isDone: hasSucceeded, isEnough: () => false },
    );
    if (!writes.every(hasSucceeded)) return [];
    keys.push(...batch);
  }

  const holds = ({ value = null }: SentRequest, key: string) =>
    isArray(value) && value.includes(key);
  const listHolders = (dumps: SentRequests) =>
    keys.map((key) => listNodes(dumps.filter((dump) => holds(dump, key))));
  const isDone = (dump: SentRequest) => keys.every((key) => holds(dump, key));
  const requests = survey.nodes.map((node) => ({ ...ask("dump", entry, node), listsKeys: true }));
  let dumps = await sender.repeat(requests, { ...briefly, isDone });

  // Nothing shows that the last copy has arrived, so keys that are spread get the whole wait.
  // If one node has them all and the others do not share them evenly, that wait could only confirm
  // that copies are late or lost, which is for the run to judge.
  const holders = listHolders(dumps);
  if (dumps.some(isDone) && !haveSameCount(holders)) return [];

  const isSpread = new Set(holders.map(String)).size > 1;
  const isAnyEverywhere = (latest: SentRequests) =>
    keys.some((key) => latest.every((dump) => holds(dump, key)));
  if (isSpread) dumps = await sender.repeat(dumps, { isDone, isEnough: isAnyEverywhere });
  return dumps.every(hasSucceeded) && !isAnyEverywhere(dumps) ? listHolders(dumps) : [];
}

const haveSameCount = (holders: Results["holders"]): boolean =>
  holders.every(({ length }) => length === holders[0]!.length);

/** Asks for `copies` if the holders show its value. Other missing copies are left to the run. */
export function checkHolders(
  holders: Results["holders"],
  { nodes, definition, waitMs }: Survey,
): Mistake | { readonly warning: string } | null {
  if (holders.length === 0) return null;

  const countKeys = (node: string) => holders.filter((ofKey) => ofKey.includes(node)).length;
  const counts = nodes.map((node) => `${node} has ${countKeys(node)}`);
  const seen = `of ${holders.length} new keys, ${counts.join(", ")}`;

  const copies = holders[0]!.length;
  const replicas = nodes.filter((node) => definition.nodes?.[node]?.role !== "router");
  if (!haveSameCount(holders) || replicas.some((node) => countKeys(node) === 0)) {
    return {
      warning: `smoke test: ${seen}. Runs expect every key in every dump; if only some nodes should hold a key, set copies to their number`,
    };
  }
  return {
    field: ["copies"],
    problem: `the dumps show each key on ${formatCount(copies, "node")} of ${nodes.length}`,
    evidence: [seen],
    correction: copies,
    advice: `if there should be more copies, set that number, or all; if they take longer than ${waitMs / 1000} s, raise readyWithin`,
  };
}
