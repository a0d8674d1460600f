/**
 * The expected shape of replies, as data: used to validate replies and to show an example in error
 * messages.
 */

import { isObject, type JsonObject } from "../../../checker/base/json.js";
import type { Json } from "../../../checker/history/event.js";

export interface Field {
  readonly accepts: (value: Json) => boolean;
  /** An example value as JSON. */
  readonly example: string;
}

export interface ReplyShape {
  readonly type: string;
  readonly fields: { readonly [name: string]: Field };
}

export const replyShape = (type: string, fields: ReplyShape["fields"] = {}): ReplyShape => ({
  type,
  fields,
});

export const anyValue = (example: string): Field => ({ accepts: () => true, example });
export const INTEGER: Field = { accepts: (value) => Number.isInteger(value), example: "42" };
/** A list. Null counts as an empty list, because that is how Go encodes a nil slice. */
export const LIST: Field = {
  accepts: (value) => value === null || Array.isArray(value),
  example: "[1, 2, 3]",
};
/** A map with such values. Null counts as empty, because that is how Go encodes a nil map. */
export const mapOf = (accepts: (value: Json) => boolean, example: string): Field => ({
  accepts: (value) => value === null || (isObject(value) && Object.values(value).every(accepts)),
  example,
});

/** Formats an example reply: `{"type": "read_ok", "in_reply_to": 7, "messages": [1, 2, 3]}` */
export const formatExample = ({ type, fields }: ReplyShape, inReplyTo: number): string => {
  const members = Object.entries(fields).map(([name, { example }]) => `, "${name}": ${example}`);
  return `{"type": "${type}", "in_reply_to": ${inReplyTo}${members.join("")}}`;
};

/** Describes how the body differs from the expected shape. Returns null if it matches. */
export function findReplyProblem(body: JsonObject, expected: ReplyShape): string | null {
  const { type } = body;
  if (type !== expected.type) {
    return `its type is ${JSON.stringify(type ?? null)}, not "${expected.type}"`;
  }
  const problems = Object.entries(expected.fields).flatMap(([name, { accepts, example }]) => {
    const value = body[name];
    if (value === undefined) return [`it has no "${name}"`];
    return accepts(value)
      ? []
      : [`"${name}" is ${JSON.stringify(value)} (expected a value such as ${example})`];
  });
  return problems.length === 0 ? null : problems.join("; ");
}
