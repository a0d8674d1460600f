/**
 * Finds the quorums in the requests, arguments and files of a definition, such as "W":2, ?r=2 or
 * --write-quorum 2. Each is a setting with that name, so `--set W=3` needs no placeholder.
 */

import { mapValues, uniq, uniqBy } from "es-toolkit";
import { formatList, invalidValue } from "../../../checker/base/text.js";
import type { NodeDefinition } from "../../cluster/launch.js";
import { nameOption } from "../../core/option.js";
import type { DatabaseDefinition } from "./definition.js";
import { findTemplates } from "./templates/protocols.js";

export interface Quorum {
  /** As the definition spells it, without the dashes of a flag. */
  readonly name: string;
  readonly value: number;
}

/** The names for how many nodes must answer a request. */
const ANSWERS =
  /^(?:x-)?(?:[pd]?[rw]|[rw]q|(?=.*quorum).*|.*(?<![a-z])acks?|(?=.*consistency).*|cl|(?:read|write)[-_]?(?:concern|replicas|nodes|count)|min[-_]?(?:acks|replicas))$/i;
/** The names for how many nodes hold a key. */
const COPIES = /^(?:x-)?(?:n|n[-_]?val|rf|replicas|replication[-_]?factor)$/i;

const LEVEL = /^(?:\d{1,2}|one|two|three|any|all|quorum|majority)$/i;

/** Whether a name and its value say how many nodes take part in a request. */
export const isQuorum = (name: string, value: string): boolean =>
  (ANSWERS.test(name) || COPIES.test(name)) && LEVEL.test(value);

/** Whether this quorum is the number of copies of a key, and not that of the answers to a request. */
export const countsCopies = ({ name }: Quorum): boolean => COPIES.test(name);

/** A name, and then a number: in JSON, a query, a path, a header or a command line. */
const NAMED_NUMBER =
  /(?<![\w{])([a-z][\w-]{0,100})(\\?"?\s{0,100}[:=]\s{0,100}\\?"?|[ /])(\d{1,2})(?![\w.:-])/gi;

/** Gives the new value of a quorum, or undefined to keep it. */
type Change = (quorum: Quorum) => string | undefined;

/** Where a definition has a quorum. */
interface QuorumPlace extends Quorum {
  readonly kind: "request" | "args" | "files";
  /** Such as `http.write` or `nodes.a.start.args`. */
  readonly field: string;
}

/** Gives the change for the quorums of one field. */
type ChangeAt = (kind: QuorumPlace["kind"], field: string) => Change;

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

function changeStart<Part extends NodeDefinition>(part: Part, at: ChangeAt, field = "start"): Part {
  const { start } = part;
  if (typeof start !== "object") return part;

  const args = start.args?.map((word, i, all) => {
    const flag = /^--?([\w-]+)$/.exec(all[i - 1] ?? "")?.[1] ?? "";
    return changeValue(flag, word, at("args", `${field}.args`));
  });
  const files =
    start.files &&
    mapValues(start.files, (text) => changeText(text, at("files", `${field}.files`)));
  return { ...part, start: { ...start, ...(args && { args }), ...(files && { files }) } };
}

function changeQuorums(definition: DatabaseDefinition, at: ChangeAt): DatabaseDefinition {
  const { nodes } = definition;
  const templates = findTemplates(definition);
  const requests = Object.entries(templates?.requests ?? {}).map(([f, part]: [string, unknown]) => {
    const isRequest = typeof part === "object" && part !== null && !Array.isArray(part);
    return [f, isRequest ? changeRequest(part, at("request", `${templates!.name}.${f}`)) : part];
  });
  return {
    ...changeStart(definition, at),
    ...(nodes && {
      nodes: mapValues(nodes, (node, name) => changeStart(node, at, `nodes.${name}.start`)),
    }),
    ...(templates && { [templates.name]: Object.fromEntries(requests) }),
  };
}

function listQuorumPlaces(definition: DatabaseDefinition): readonly QuorumPlace[] {
  const places: QuorumPlace[] = [];
  changeQuorums(
    definition,
    (kind, field) => (quorum) => void places.push({ ...quorum, kind, field }),
  );
  return places;
}

/** Lists each name once, with the first number that it has. */
export const listQuorums = (definition: DatabaseDefinition): readonly Quorum[] =>
  uniqBy(listQuorumPlaces(definition), ({ name }) => name).map(({ name, value }) => ({
    name,
    value,
  }));

/**
 * Says what these settings change, and which of them cannot be set by their names alone. A name is one
 * quorum if all requests have it with the same number, or all command lines do. But `-w 1` of a server may
 * be its workers, while `?w=1` of a write is a quorum.
 */
export function reviewQuorumSettings(
  definition: DatabaseDefinition,
  settings: { readonly [name: string]: string | undefined },
): { readonly notes: readonly string[]; readonly problems: readonly string[] } {
  const notes: string[] = [];
  const problems: string[] = [];
  for (const [name, value = ""] of Object.entries(settings)) {
    const places = listQuorumPlaces(definition).filter((place) => place.name === name);
    const fields = formatList(uniq(places.map(({ field }) => field)));
    if (uniqBy(places, (place) => `${place.kind} ${place.value}`).length === 1) {
      notes.push(`the setting ${name} replaces ${places[0]!.value} in ${fields}`);
    } else {
      const fix = `list it under "settings", and write {${name}} where it belongs`;
      problems.push(
        invalidValue(
          nameOption("set"),
          `${name}=${value}`,
          `${name} stands in ${fields}, and may not mean the same there; ${fix}`,
        ),
      );
    }
  }
  return { notes, problems };
}

/** Gives every quorum that has the name of a setting its value. */
export const setQuorums = (
  definition: DatabaseDefinition,
  settings: { readonly [name: string]: string | undefined },
): DatabaseDefinition =>
  Object.keys(settings).length === 0
    ? definition
    : changeQuorums(
        definition,
        () =>
          ({ name }) =>
            settings[name],
      );
