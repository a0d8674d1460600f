/** Says what a reply means, by the rules of the template that its request came from. */

import { isArray, type Json } from "../../../../checker/base/json.js";
import { errorMessage } from "../../../../checker/base/text.js";
import type { Reply } from "../../../core/client.js";
import { formatReply } from "../../../core/exchange-text.js";
import { DefiniteError } from "../database-client.js";
import { ExcusedReply } from "../excused-reply.js";
import type { ReplyForms } from "../reply-forms.js";
import { decodeText, markUnexpected, WrittenValues } from "../written-values.js";
import {
  extractValue,
  FOLLOWER,
  fromBase64,
  isAbsent,
  isOk,
  isSuccess,
  matches,
  NOT_FOUND,
  type ParsedReply,
  type ReplyRules,
  readReply,
  reportsError,
} from "./template.js";

/**
 * A read of a key that has existed got a reply of `absentOrFailed`. Taking it for a missing key
 * could accuse a correct store.
 */
export class AbsentOrFailed extends ExcusedReply {
  constructor(message: string) {
    super("absent-or-failed", message);
  }
}

/**
 * Whether the node has answered the read of an existing key as it might for a missing key. Such a
 * node lacks the value, but has not refused the request.
 */
export function lacksValue(error: unknown): boolean {
  const text = errorMessage(error);
  if (FOLLOWER.test(text)) return false;
  if (error instanceof AbsentOrFailed) return true;
  return NOT_FOUND.test(text) && !(error instanceof DefiniteError);
}

export const ERROR_LENGTH = 120;

export const describe = (reply: Reply, length = ERROR_LENGTH): string =>
  `${reply.code === undefined ? "HTTP " : ""}${formatReply(reply, length)}` || "an empty reply";

/** Unless the definition says so, only its words make a reply with the status of a success an error. */
function failWith(spec: ReplyRules, reply: ParsedReply): Error {
  const isByWords = spec.ok === undefined && isSuccess(reply.status) && reportsError(reply);
  return isByWords ? new ExcusedReply("error-reply", describe(reply)) : new Error(describe(reply));
}

export function requireOk(spec: ReplyRules, reply: ParsedReply, key: string): void {
  if (matches(spec.notDone ?? [], reply, key)) {
    throw new DefiniteError("bad-request", describe(reply));
  }
  if (!isOk(spec, reply, key)) throw failWith(spec, reply);
}

export const isMismatch = (error: unknown): boolean =>
  error instanceof DefiniteError && error.error === "mismatch";

/** What `readValue` has found for a key, and what is known about the store. */
interface Finding {
  readonly key: string;
  readonly found: Json | undefined;
  readonly values: WrittenValues;
  readonly forms: ReplyForms | undefined;
}

/**
 * Returns what a read has found. Once the forms are learnt, every complete success is a value, even
 * if nobody wrote it. Before that, a reply without a value throws, because the definition may be
 * wrong.
 */
export function interpretRead(
  spec: ReplyRules,
  reply: ParsedReply,
  { key, found, values, forms }: Finding,
): Json {
  if (found === undefined) {
    if (forms?.isLearning !== false || !claimsSuccess(spec, reply, key)) {
      return requireValue(spec, reply, key);
    }
  } else {
    const value = values.restore(key, found);
    const extracted = extractValue(spec.value, reply, key);
    const isStated = found === null && isAbsent(spec, reply, key);
    // A form consists of the steps that lead from the reply to the value.
    const steps = [
      reply.text.trim() === "" && found === null,
      extracted === found,
      found === value,
    ];
    const isKnownForm = forms?.accept(key, value, isStated ? "stated" : steps.join()) ?? true;
    if (isKnownForm || isStated) return found;
  }

  const lacksItsEnd =
    spec.value?.includes("{value}") === true
      ? found === undefined
      : isOpenJson(reply.text) || values.hasBeginning(key, reply.text);
  if (reply.mayBeCut === true && (reply.text === "" || lacksItsEnd)) {
    throw new ExcusedReply(
      "cut-reply",
      `the connection ended before the reply was complete: ${describe(reply)}`,
    );
  }
  return markUnexpected(reply.text, reply.code === undefined ? `HTTP ${reply.status} ` : "");
}

/**
 * Whether a reply without a value presents itself as a success. In a protocol without statuses,
 * only `ok` or the words and members around the value can say so, if the definition has any.
 */
function claimsSuccess(spec: ReplyRules, reply: ParsedReply, key: string): boolean {
  if (readReply(spec, reply, key).kind === "error" || FOLLOWER.test(reply.text)) return false;
  return reply.code === undefined || spec.ok !== undefined || spec.value === undefined;
}

/** Whether a text opens more objects and lists of JSON than it closes. */
function isOpenJson(text: string): boolean {
  const outsideStrings = text.replaceAll(/"[^"\\]*(?:\\.[^"\\]*)*"?/g, "");
  return (
    /^\s*[[{]/.test(text) &&
    outsideStrings.split(/[[{]/).length > outsideStrings.split(/[\]}]/).length
  );
}

/**
 * Reads the value in a reply, or returns undefined if it has none. A text that was written may come
 * back without quotes, and may look like a missing key.
 */
export function readValue(
  spec: ReplyRules,
  reply: ParsedReply,
  key: string,
  isWritten: (text: string) => boolean,
): Json | undefined {
  const whole = [reply.text, reply.text.replace(/\r?\n$/, "")].find(isWritten);
  if (whole !== undefined && isSuccess(reply.status) && reply.isJson !== true) return whole;
  const reading = readReply(spec, reply, key);
  if (reading.kind !== "value") return undefined;
  return reading.value === "" && !isWritten("") ? null : reading.value;
}

export function requireValue(spec: ReplyRules, reply: ParsedReply, key: string): Json {
  const reading = readReply(spec, reply, key);
  if (reading.kind === "value") return reading.value;
  if (reading.kind === "error") throw failWith(spec, reply);
  const expected = spec.value ?? "JSON";
  throw new ExcusedReply(
    "unreadable-reply",
    `invalid reply (expected ${expected}): ${describe(reply)}`,
  );
}

/** Returns the list in a reply, or null if it is empty or does not exist. */
export function requireList(spec: ReplyRules, reply: ParsedReply, key: string): Json {
  // A reply without a body may be a failure. Outside of HTTP, the default of `absent` is too vague.
  const rules = reply.code === undefined ? spec : { absent: [], ...spec };
  const list = decodeText(requireValue(rules, reply, key));
  if (list === null && (reply.text.trim() !== "" || isAbsent(rules, reply, key))) return null;
  if (!isArray(list)) {
    throw new ExcusedReply(
      "unreadable-reply",
      `invalid reply (expected a list in JSON): ${describe(reply)}`,
    );
  }

  const isEncoded = spec.base64?.includes("value") === true;
  const decode = (element: Json): Json =>
    isEncoded && typeof element === "string" ? (fromBase64(element) ?? element) : element;
  return list.length === 0 ? null : list.map(decode);
}
