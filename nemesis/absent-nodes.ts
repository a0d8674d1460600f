/** The one rule for which nodes a fault takes away. Runs, explanations and pages all use it. */

import { isArray, isObject, type Json } from "../checker/base/json.js";
import { majorityOf } from "../checker/base/quorum.js";
import { definitionOf, FAULT_KINDS } from "./fault.js";
import type { FaultDefinition } from "./fault-definition.js";
import { areClients } from "./schedule/target-fields.js";
import type { LinkName } from "./system.js";

export interface AbsentNodes {
  readonly how: NonNullable<FaultDefinition["takesAway"]>;
  readonly nodes: readonly string[];
}

/**
 * Finds the nodes that a fault has taken away, or returns null if there are none. `done` is the
 * value of its begin event, which may be untrusted. `cluster` may be empty if it is not known.
 */
export function findAbsentNodes(
  kind: string,
  done: Json,
  cluster: readonly string[],
): AbsentNodes | null {
  const known = FAULT_KINDS.find((name) => name === kind);
  const how = known && definitionOf(known).takesAway;
  const nodes = how === "cut off" ? listCutOff(readCutLinks(done), cluster) : readTargets(done);
  return how === undefined || areClients(...nodes) ? null : { how, nodes };
}

/** The nodes that cannot talk with a majority. If none can, it is the side that is named first. */
function listCutOff(links: readonly LinkName[], cluster: readonly string[]): readonly string[] {
  const named = links.flatMap(({ from, to }) => [to, from]).filter((name) => !areClients(name));
  const nodes = [...new Set([...cluster, ...named])];
  const cut = new Set(links.flatMap(({ from, to }) => [`${from}\n${to}`, `${to}\n${from}`]));

  const listSide = (node: string) => nodes.filter((peer) => !cut.has(`${node}\n${peer}`));
  const cutOff = nodes.filter((node) => listSide(node).length < majorityOf(nodes.length));
  if (cutOff.length < nodes.length) return cutOff;

  // A cluster that is not known may have further nodes, with which both sides have a majority.
  return cluster.length === 0 ? [] : listSide(named[0]!);
}

const readNames = (list: Json = null): readonly string[] =>
  isArray(list) ? list.filter((name) => typeof name === "string") : [];

/** The nodes and clients that the begin event of a fault lists. */
export const readTargets = (done: Json): readonly string[] =>
  isObject(done) ? readNames(done["nodes"]) : [];

/** The directed links that were cut, according to the begin event of a fault. */
export function readCutLinks(done: Json): readonly LinkName[] {
  const grudge = isObject(done) ? (done["grudge"] ?? null) : null;
  return Object.entries(isObject(grudge) ? grudge : {}).flatMap(([to, senders]) =>
    readNames(senders).map((from) => ({ from, to })),
  );
}
