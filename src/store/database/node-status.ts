/** Reads the reply to the `status` request of a definition as named fields. Pure. */

import { isArray, isObject, type Json, parseData } from "../../../checker/base/json.js";
import type { StatusFields } from "../../../nemesis/system.js";
import { shorten } from "../../core/exchange-text.js";
import { isNestedTooDeeply } from "../../core/nesting.js";
import { HIDDEN, isSecretName } from "../../core/secrets.js";

/** Every status goes into the history, so a long one is cut. A further field says so. */
const FIELDS_MAX = 200;

type Field = readonly [name: string, value: StatusFields[string]];

/**
 * The reply may be JSON, or lines such as `role: leader` and `term=2`. Any other is one field.
 * @param wanted the names of the fields to keep, each with those below it. Default: all.
 */
export function readStatusReply(reply: string, wanted?: readonly string[]): StatusFields {
  if (reply.trim() === "") throw new Error("the reply is empty");

  const all = listFields(reply);
  const isWanted = ([name]: Field): boolean =>
    wanted?.some((one) => name === one || name.startsWith(`${one}/`)) ?? true;
  const kept = all.filter(isWanted);
  if (kept.length === 0) {
    const names = shorten(all.map(([name]) => name).join(", ")) || "none";
    throw new Error(`the reply has no field that is wanted; it has ${names}`);
  }

  const shown = kept.slice(0, FIELDS_MAX).map(([name, value]): Field => {
    if (name.split("/").some(isSecretName)) return [shorten(name), HIDDEN];
    return [shorten(name), typeof value === "string" ? shorten(value) : value];
  });
  if (kept.length > FIELDS_MAX) shown.push(["(fields left out)", kept.length - FIELDS_MAX]);
  return Object.fromEntries(shown);
}

function listFields(reply: string): readonly Field[] {
  const json = parseData(reply);
  const isNested = (isObject(json) || isArray(json)) && !isNestedTooDeeply(json);
  if (isNested) return flatten(json, []);

  const text = typeof json === "string" ? json : reply;
  const pairs = [...text.matchAll(/^[ \t]*([\w.-][\w .-]{0,99})[:=](.*)$/gm)];
  if (pairs.length === 0) return [["reply", text]];
  return pairs.map(([, name, value]): Field => [name!.trim(), value!.trim()]);
}

/** A name is a JSON pointer without its first slash. */
function flatten(json: Json, path: readonly string[]): readonly Field[] {
  if (typeof json !== "object" || json === null) return [[path.join("/"), json]];
  return Object.entries(json).flatMap(([name, member]) =>
    flatten(member, [...path, name.replaceAll("~", "~0").replaceAll("/", "~1")]),
  );
}
