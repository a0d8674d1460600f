/**
 * The messages of the Maelstrom protocol: one JSON object per line with `src`, `dest` and `body`.
 */

import { isObject, type Json, type JsonObject } from "../../../checker/base/json.js";
import { parseExactJson } from "../../../checker/base/numbers.js";
import { errorMessage } from "../../../checker/base/text.js";
import { isNestedTooDeeply, NESTING_MAX } from "../../core/nesting.js";

/** The body of a request or reply. Requests have a `msg_id`, replies have an `in_reply_to`. */
export type Body = JsonObject & { readonly type: string };

export interface Message {
  readonly src: string;
  readonly dest: string;
  readonly body: JsonObject;
  /** The message as one line of JSON, without the line feed and without an `id`. */
  readonly text: string;
}

export type ParsedLine =
  | { readonly ok: true; readonly message: Message }
  | { readonly ok: false; readonly problem: string };

export const MESSAGE_EXAMPLE = '{"src": "n1", "dest": "n2", "body": {"type": "...", ...}}';

export const createMessage = (src: string, dest: string, body: JsonObject): Message => ({
  src,
  dest,
  body,
  text: `{"src":${JSON.stringify(src)},"dest":${JSON.stringify(dest)},"body":${JSON.stringify(body)}}`,
});

/** Parses a line that a node wrote to its standard output. */
export function parseLine(text: string): ParsedLine {
  let json: unknown;
  try {
    json = parseExactJson(text);
  } catch (error) {
    return { ok: false, problem: `not JSON: ${errorMessage(error)}` };
  }
  if (!isObject(json)) return { ok: false, problem: "not a JSON object" };
  // Each level of nesting takes two characters, so a short text needs no check.
  if (text.length > 2 * NESTING_MAX && isNestedTooDeeply(json)) {
    return { ok: false, problem: `nested more than ${NESTING_MAX} levels deep` };
  }

  const { src, dest, body } = json;
  if (typeof src !== "string") {
    return { ok: false, problem: describeField("src", src, "the name of the sender") };
  }
  if (typeof dest !== "string") {
    return { ok: false, problem: describeField("dest", dest, "the name of the receiver") };
  }
  if (!isObject(body)) return { ok: false, problem: describeField("body", body, "an object") };

  // An `id` from the node is removed, because the network adds its own, and strict parsers reject
  // an object that has a field twice.
  const { id, ...withoutId } = json;
  return {
    ok: true,
    message: {
      src,
      dest,
      body,
      text: id === undefined ? text.trimStart() : JSON.stringify(withoutId),
    },
  };
}

const describeField = (name: string, value: Json | undefined, expected: string): string =>
  value === undefined
    ? `"${name}" is missing (expected ${expected})`
    : `"${name}" is ${JSON.stringify(value)} (expected ${expected})`;

/**
 * The error codes of the protocol. After a definite error, the operation did not happen and never
 * will.
 */
export const ERROR_CODES: {
  readonly [code: string]: { readonly name: string; readonly definite: boolean };
} = {
  0: { name: "timeout", definite: false },
  1: { name: "node-not-found", definite: true },
  10: { name: "not-supported", definite: true },
  11: { name: "temporarily-unavailable", definite: true },
  12: { name: "malformed-request", definite: true },
  13: { name: "crash", definite: false },
  14: { name: "abort", definite: true },
  20: { name: "key-does-not-exist", definite: true },
  21: { name: "key-already-exists", definite: true },
  22: { name: "precondition-failed", definite: true },
  30: { name: "txn-conflict", definite: true },
};
