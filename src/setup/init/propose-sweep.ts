/** Shows how to compare the quorums that a definition has. */

import { sortBy, uniqBy } from "es-toolkit";
import { KVTEST } from "../../core/own-command.js";
import type { DatabaseDefinition } from "../../store/database/definition.js";
import {
  countsCopies,
  isQuorum,
  listQuorums,
  type Quorum,
  reviewQuorumSettings,
} from "../../store/database/quorums.js";

/** The quorums in the requests, arguments, variables and settings of a definition whose nodes are final. */
export function listAllQuorums(
  definition: DatabaseDefinition,
  settings: { readonly [name: string]: string },
): readonly Quorum[] {
  const variables = [definition, ...Object.values(definition.nodes ?? {})].flatMap(({ start }) =>
    Object.entries((typeof start === "object" && start.env) || {}),
  );
  const named = [...Object.entries(settings), ...variables]
    .filter(([name, value]) => isQuorum(name, value) && /^\d+$/.test(value))
    .map(([name, value]) => ({ name, value: Number(value) }));
  const unambiguous = listQuorums(definition).filter(
    ({ name }) => reviewQuorumSettings(definition, { [name]: "1" }).problems.length === 0,
  );
  return uniqBy([...named, ...unambiguous], ({ name }) => name);
}

/**
 * The command that varies each quorum from 1 to a majority of the nodes, or to its present value if that
 * is larger. A quorum that has no partner to overlap with may need all followers.
 *
 * Returns null if there is nothing to vary. `expect` is what the user has said to `init`.
 */
export function proposeSweep(
  quorums: readonly Quorum[],
  nodeCount: number,
  expect: string | undefined,
): string | null {
  const varied = quorums.filter((quorum) => !countsCopies(quorum));
  const majority = Math.floor(nodeCount / 2) + 1;
  const enough = varied.length === 1 ? Math.max(majority, nodeCount - 1) : majority;
  const ranges = sortBy(varied, ["name"])
    .filter(({ value }) => Math.max(enough, value) > 1)
    .map(({ name, value }) => `--set ${name}=1..${Math.max(enough, value)}`);
  if (ranges.length === 0) return null;

  // Without a word from the user, runs expect linearizability, which quorums alone do not give.
  const goal = expect === undefined ? ["--expect fresh,durable"] : [];
  return [`${KVTEST} sweep`, ...ranges, ...goal].join(" ");
}
