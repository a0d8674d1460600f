/**
 * Tells whether a reply to a write says anything that the store's acknowledgements have never said. A store
 * may answer 201 when it has stored a value, and 202 or 200 with errors when it has not.
 */

import { isObject, type Json } from "../../../../checker/base/json.js";
import { findForm } from "../../../../checker/run/log-form.js";
import { type ParsedReply, textOf } from "./template.js";

/** A text such as "ok" or "not replicated", and no identifier, time or encoded value. */
const WORDS = /^(?:[A-Z]?[a-z _-]{1,40}|[A-Z _-]{1,40})$/;

/**
 * Lists the traits of a reply that are the same for all keys, values and versions: its status, its kind of
 * body, the members that have any content, and its words.
 *
 * @param isData whether a text is a key, a value or the name of a node
 */
export function listTraits(
  reply: ParsedReply,
  isData: (text: string) => boolean,
): readonly string[] {
  const { status, code, json } = reply;
  const ofStatus = `status ${code ?? status}`;
  if (isObject(json)) return [ofStatus, "an object", ...listMembers(json, isData)];

  const text = textOf(reply);
  if (text === "") return [ofStatus, "no body"];
  if (typeof json === "boolean") return [ofStatus, text];
  // A store may answer with a version, or with the new or the former value.
  const isValue = isData(text) || (json !== undefined && typeof json !== "string");
  const words = isValue ? [] : findForm(text.replaceAll('"', "")).split(" ");
  return [ofStatus, ...words.filter((word) => WORDS.test(word) && !isData(word))];
}

/** The members of the object and of the objects in it. Only those of the first have words that count. */
function listMembers(json: Json, isData: (text: string) => boolean, path = ""): readonly string[] {
  const named = Object.entries(json ?? {}).filter(([name]) => !/\d/.test(name) && !isData(name));
  return named.flatMap(([name, value]: [string, Json]) => {
    const member = `${path}/${name}`;
    const isEmpty =
      typeof value === "object" ? Object.keys(value ?? {}).length === 0 : value === "";
    if (isEmpty) return [];

    if (isObject(value) && path === "") return [member, ...listMembers(value, isData, member)];
    const isWord = typeof value === "string" && path === "" && WORDS.test(value) && !isData(value);
    return isWord || typeof value === "boolean" ? [member, `${member} ${value}`] : [member];
  });
}
