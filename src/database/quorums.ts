/**
 * Finds the quorums in the requests, arguments and files of a definition, such as "W":2, ?r=2 or
 * --write-quorum 2. Each is a setting with that name, so `--set W=3` needs no placeholder.
 */

import { mapValues, uniqBy } from "es-toolkit";
import type { NodeDefinition } from "../cluster/launch.js";
import type { DatabaseDefinition } from "./definition.js";
import { findTemplates } from "./templates/protocols.js";

export interface Quorum {
  /** As the definition spells it, without the dashes of a flag. */
  readonly name: string;
  readonly value: number;
}

/** The names for how many nodes must answer a request. */
const ANSWERS =
  /^(?:x-)?(?:[pd]?[rw]|[rw]q|.*quorum.*|.*(?<![a-z])acks?|.*consistency.*|cl|(?:read|write)[-_]?(?:concern|replicas|nodes|count)|min[-_]?(?:acks|replicas))$/i;
/** The names for how many nodes hold a key. */
const COPIES = /^(?:x-)?(?:n|n[-_]?val|rf|replicas|replication[-_]?factor)$/i;

const LEVEL = /^(?:\d{1,2}|one|two|three|any|all|quorum|majority)$/i;

/** Whether a name and its value say how many nodes take part in a request. */
export const isQuorum = (name: string, value: string): boolean =>
  (ANSWERS.test(name) || COPIES.test(name)) && LEVEL.test(value);

/** Whether this quorum is the number of copies of a key, and not that of the answers to a request. */
export const countsCopies = ({ name }: Quorum): boolean => COPIES.test(name);

/** A name, and then a number: in JSON, a query, a path, a header or a command line. */
const NAMED_NUMBER = /(?<![\w{])([a-z][\w-]*)(\\?"?\s*[:=]\s*\\?"?|[ /])(\d{1,2})(?![\w.:-])/gi;

/** Gives the new value of a quorum, or undefined to keep it. */
type Change = (quorum: Quorum) => string | undefined;

const changeText = (text: string, change: Change): string =>
  text.replaceAll(NAMED_NUMBER, (whole, name: string, separator: string, value: string) => {
    const changed = isQuorum(name, value) ? change({ name, value: Number(value) }) : undefined;
    return changed === undefined ? whole : name + separator + changed;
  });

/** Changes a value whose name is apart from it, as that of a header or of a flag is. */
function changeValue(name: string, value: string, change: Change): string {
  const isNumber = isQuorum(name, value) && /^\d+$/.test(value);
  return isNumber ? (change({ name, value: Number(value) }) ?? value) : changeText(value, change);
}

/** The fields of a request that are sent. The others describe its replies. */
const SENT = ["path", "body", "send", "run"];

const changeRequest = (request: object, change: Change): object =>
  Object.fromEntries(
    Object.entries(request).map(([field, part]: [string, unknown]) => {
      if (typeof part === "string" && SENT.includes(field)) {
        return [field, changeText(part, change)];
      }
      if (field !== "headers") return [field, part];

      // The cast is safe, because the headers of all protocols are texts.
      const headers = part as Record<string, string>;
      return [field, mapValues(headers, (value, name) => changeValue(name, value, change))];
    }),
  );

function changeStart<Part extends NodeDefinition>(part: Part, change: Change): Part {
  const { start } = part;
  if (typeof start !== "object") return part;

  const args = start.args?.map((word, i, all) => {
    const flag = /^--?([\w-]+)$/.exec(all[i - 1] ?? "")?.[1] ?? "";
    return changeValue(flag, word, change);
  });
  const files = start.files && mapValues(start.files, (text) => changeText(text, change));
  return { ...part, start: { ...start, ...(args && { args }), ...(files && { files }) } };
}

function changeQuorums(definition: DatabaseDefinition, change: Change): DatabaseDefinition {
  const { nodes } = definition;
  const templates = findTemplates(definition);
  const requests = Object.entries(templates?.requests ?? {}).map(([f, part]: [string, unknown]) => {
    const isRequest = typeof part === "object" && part !== null && !Array.isArray(part);
    return [f, isRequest ? changeRequest(part, change) : part];
  });
  return {
    ...changeStart(definition, change),
    ...(nodes && { nodes: mapValues(nodes, (node) => changeStart(node, change)) }),
    ...(templates && { [templates.name]: Object.fromEntries(requests) }),
  };
}

/** Lists each name once, with the first number that it has. */
export function listQuorums(definition: DatabaseDefinition): readonly Quorum[] {
  const quorums: Quorum[] = [];
  changeQuorums(definition, (quorum) => void quorums.push(quorum));
  return uniqBy(quorums, ({ name }) => name);
}

/** Gives every quorum that has the name of a setting its value. */
export const setQuorums = (
  definition: DatabaseDefinition,
  settings: { readonly [name: string]: string | undefined },
): DatabaseDefinition =>
  Object.keys(settings).length === 0
    ? definition
    : changeQuorums(definition, ({ name }) => settings[name]);
