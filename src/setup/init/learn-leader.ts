/** Finds the field by which the status of a node says that it leads, from a takeover that was watched. Pure. */

import type { NodeStatus } from "../../../checker/run/run-record.js";
import type { StatusFields } from "../../../nemesis/system.js";
import { findStatusRequest } from "../../store/database/actions.js";
import type { DatabaseDefinition } from "../../store/database/definition.js";

/** The statuses around an outage after which the other nodes took over. */
export interface Takeover {
  /** The node on which the keys depended. */
  readonly leader: string;
  /** The latest status of each node before the outage. */
  readonly before: readonly NodeStatus[];
  /** That of each other node, once they served every key. */
  readonly after: readonly NodeStatus[];
}

/** A field of a status, and what a leader has there. */
type Sign = readonly [name: string, wanted: StatusFields[string]];

/**
 * The field `leader` of a definition, or undefined if its status is no request over HTTP or has no such sign.
 * A sign fits only the leader before the outage, and exactly one other node after it.
 */
export function learnLeader(
  definition: DatabaseDefinition,
  { leader, before, after }: Takeover,
): DatabaseDefinition["leader"] {
  const request = findStatusRequest(definition)?.do;
  if (typeof request !== "object" || !("path" in request)) return undefined;
  // The request of `leader` is the same for every node.
  const hasPlaceholder = /\{[\w.-]+\}/.test(JSON.stringify(request));
  if (hasPlaceholder || request.to !== undefined) return undefined;

  const own = Object.entries(before.find(({ node }) => node === leader)?.fields ?? {});
  // The plainest signs come first: a fixed value, the name of the node, and then another field.
  const signs: readonly Sign[] = [
    ...own,
    ...own.filter(([, value]) => value === leader).map(([name]): Sign => [name, "{name}"]),
    ...own.flatMap(([name, value]) =>
      own
        .filter(([other, same]) => other !== name && same === value)
        .map(([other]): Sign => [name, `{/${other}}`]),
    ),
  ];
  const select = (statuses: readonly NodeStatus[], [name, wanted]: Sign) =>
    statuses.filter(({ node, fields = {} }) => {
      const [, other] = /^\{\/(.*)\}$/.exec(String(wanted)) ?? [];
      if (other !== undefined) {
        return (fields[name] ?? null) !== null && fields[name] === fields[other];
      }
      return fields[name] === (wanted === "{name}" ? node : wanted);
    });
  const fitting = signs.filter(
    (sign) => select(before, sign).length === 1 && select(after, sign).length === 1,
  );

  // A counter may single out a node by chance. So a word comes before a number, and all signs must agree.
  const [sign] = fitting.filter(([name]) => typeof Object.fromEntries(own)[name] !== "number");
  const successors = new Set(fitting.map((one) => select(after, one)[0]!.node));
  const chosen = sign ?? fitting[0];
  if (chosen === undefined || successors.size > 1) return undefined;

  const { method, path, headers, body } = request;
  return {
    ...(method !== "GET" && { method }),
    path,
    ...(headers && { headers }),
    ...(body !== undefined && { body }),
    ok: [{ [`/${chosen[0]}`]: chosen[1] }],
  };
}
