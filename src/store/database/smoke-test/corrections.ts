/** Finds the mistakes in request templates, and derives their corrections from replies. */

import { isObject, type Json, sameJson } from "../../../../checker/base/json.js";
import { OWN_PREFIX } from "../../../core/client.js";
import { addDefaults, type HttpRequest } from "../templates/http.js";
import type { Templates } from "../templates/protocols.js";
import {
  extractValue,
  fromBase64,
  ID_NAMES,
  isJsonTemplate,
  isOk,
  isSuccess,
  listMembers,
  matches,
  NOT_FOUND,
  OPERATIONS,
  type Operation,
  type ParsedReply,
  PLACEHOLDER,
  type Protocol,
  type ReplyPattern,
  type ReplyRules,
  textOf,
  toUrl,
} from "../templates/template.js";
import { decodeText } from "../written-values.js";
import type { Mistake } from "./mistake.js";

const OPERANDS: { readonly [f in Operation]: readonly string[] } = {
  read: ["key"],
  write: ["key", "value"],
  delete: ["key"],
  cas: ["key", "from", "to"],
  dump: [],
  append: ["key", "value"],
  readList: ["key"],
};

/** The statuses with which stores answer when they give up waiting, for example for a quorum. */
const SERVER_ERRORS: readonly ReplyPattern[] = [500, 502, 503, 504];

/**
 * Finds the first mistake that can be seen in the templates themselves, without a request. Some of
 * these mistakes would otherwise show only under faults.
 */
export function findTemplateMistake({ name, protocol, requests }: Templates): Mistake | null {
  if (requests.read.absentOrFailed !== undefined && requests.delete !== undefined) {
    const problem = "with absentOrFailed, the read of a deleted key cannot be told from a failure";
    return { field: [name, "delete"], problem, correction: "" };
  }

  const sendsContext = JSON.stringify(requests).includes("{context}");
  if (sendsContext !== (requests.read.context !== undefined)) {
    const problem = sendsContext
      ? "a request has {context}, but the read does not say where its reply has that (expected a JSON pointer or the name of a header)"
      : "no request sends it back (expected {context} in the write)";
    return { field: [name, "read", "context"], problem };
  }

  for (const f of OPERATIONS) {
    const spec = requests[f];
    if (spec === undefined) continue;
    const mistake = findRequestMistake(f, spec, protocol.listParts(f, spec));
    if (mistake !== null) return { ...mistake, field: [name, f, ...mistake.field] };
  }
  return null;
}

function findRequestMistake(
  f: Operation,
  spec: ReplyRules,
  texts: ReturnType<Protocol["listParts"]>,
): Mistake | null {
  const { value = "" } = spec;
  const isRead = f === "read" || f === "readList";
  const body = texts.find(([field]) => field === "body")?.[1];
  const expected = OPERANDS[f].map((name) => `{${name}}`);
  const allowed = [...expected, ...ID_NAMES.map((name) => `{${name}}`)];
  if (f === "write" || f === "delete" || f === "cas") allowed.push("{context}");

  for (const [field, text] of texts) {
    const unknown = text
      .match(PLACEHOLDER)
      ?.find(
        (placeholder) =>
          !allowed.includes(
            isJsonTemplate(text) ? placeholder : placeholder.replace("Length}", "}"),
          ),
      );
    if (unknown !== undefined) {
      return {
        field: [field],
        problem: `unknown placeholder ${unknown} (expected ${allowed.join(", ")})`,
      };
    }
  }

  const sent = [...texts.map(([, text]) => text), isRead ? value : ""].join();
  const unsent = expected.find((placeholder) => !sent.includes(placeholder));
  if (unsent !== undefined) {
    return {
      field: [unsent === "{key}" || body === undefined ? texts[0]![0] : "body"],
      problem: `the request does not contain ${unsent}`,
    };
  }

  if (body !== undefined && /^\s*\{\s*(?:["']|\w+\s*:)/.test(body) && !isJsonTemplate(body)) {
    return { field: ["body"], problem: `invalid JSON: ${body}` };
  }

  for (const field of ["notDone", "absent", "mismatch"] as const) {
    const status = spec[field]?.find((pattern) => SERVER_ERRORS.includes(pattern));
    if (typeof status !== "number") continue;
    const why = isRead
      ? "the key may exist"
      : "the write may have been stored on some nodes, and survive";
    return {
      field: [field],
      problem: `after status ${status} ${why}, so kvtest could accuse a correct store`,
      advice: `remove ${status}; if one such reply is a guarantee, name it: { status: ${status}, text: "..." }`,
    };
  }
  return null;
}

/** Other forms of a write that the store refuses, each with one field changed. */
export function listWriteVariants(
  write: HttpRequest,
  status: number,
): readonly (readonly ["method" | "body", string])[] {
  const { method, body } = addDefaults("write", write);
  const methods = ([404, 405, 501].includes(status) ? ["PUT", "POST"] : []).filter(
    (candidate) => candidate !== method.toUpperCase(),
  );

  const requoted = body?.replace(/"\{value\}"|\{value\}/, (placeholder) =>
    placeholder === "{value}" ? '"{value}"' : "{value}",
  );
  const wrapped = body === "{value}" ? ['{"value":"{value}"}', '{"value":{value}}'] : [];
  const bodies = [...wrapped, ...(requoted === undefined || requoted === body ? [] : [requoted])];
  return [
    ...methods.map((otherMethod) => ["method", otherMethod] as const),
    ...bodies.map((otherBody) => ["body", otherBody] as const),
  ];
}

/** A text reply must be shorter than this to become a pattern around the value. */
const VALUE_TEXT_LENGTH_MAX = 200;

/**
 * Finds the setting of `value` that extracts the value from this reply: a JSON pointer, a text, or
 * "" for the whole reply. Returns null if the reply does not have the value.
 */
export function findValue(reply: ParsedReply, key: string, value: Json): string | null {
  const { json, text, code } = reply;
  // A reply with all keys may have the same value under the key of an earlier smoke test.
  const isValue = (member: Json): boolean =>
    sameJson(decodeText(member), value) || isEncodedValue(member, value);
  const match = listMembers(json ?? null, key).find(
    ([pointer, member]) => !pointer.includes(OWN_PREFIX) && isValue(member),
  );
  if (match !== undefined) return match[0];

  const parts = textOf(reply).replaceAll(key, "{key}").split(JSON.stringify(value));
  const isPlainText = parts.length === 2 && !isObject(json) && text.length < VALUE_TEXT_LENGTH_MAX;
  if (!isPlainText) return null;
  return (code === undefined ? parts : parts.map(hideNumbers)).join("{value}");
}

/** Whether this is the value in base64. */
export const isEncodedValue = (found: Json | undefined, value: Json): boolean =>
  typeof found === "string" && sameJson(decodeText(fromBase64(found)), value);

const hideNumbers = (text: string): string => text.replaceAll(/\d+(?:\.\d+)*/g, "{number}");

/** A longer text reply is not turned into a pattern. */
const DESCRIBED_LENGTH = 120;
/** A longer text is not proposed as the sign of a missing key. */
const ABSENCE_LENGTH_MAX = 80;

/**
 * Describes all that is constant in a reply, for protocols in which an error can look like any
 * other reply. A reply that differs from it later has an unknown outcome, which is safe. `values`
 * are those that the request had. Returns null if nothing is constant.
 */
export function describeReply(
  reply: ParsedReply,
  key: string,
  values: readonly number[] = [],
): Exclude<ReplyPattern, number | string> | null {
  const { json, code = "" } = reply;
  if (code === "" && isObject(json)) {
    const marks = listMembers(json, key).filter(([pointer, member]) =>
      typeof member === "number"
        ? /(?:code|status|err|error)$/i.test(pointer)
        : typeof member === "boolean" || (typeof member === "string" && !/\d/.test(member)),
    );
    if (marks.length === 0) return null;
    // The cast is safe, because the filter has left no objects.
    return Object.fromEntries(marks) as { readonly [pointer: string]: string };
  }

  const text = values.reduce(
    (partial, value) => partial.replaceAll(String(value), "{value}"),
    textOf(reply).replaceAll(key, "{key}"),
  );
  if (text.length > DESCRIBED_LENGTH) return null;
  // 0 and 1 are a no and a yes, so they stay. Other numbers may be versions.
  return {
    ...(code !== "" && { status: code }),
    reply: /^[01]$/.test(text) ? text : hideNumbers(text),
  };
}

const FURTHER_CLAUSE = /\w[.:;,] +\w/;

const EXISTS = /found|exist|present|hit/i;

/** What is known about the read of a key that exists. */
interface KnownRead {
  /** Where a reply has the value: the field `value` of the read's template. */
  readonly place?: string;
  /** The reply for the existing key. */
  readonly found: ParsedReply;
}

/**
 * Whether the reply for a missing key says so, or is a success with an empty value. Any other reply
 * could also be the reply for a failure.
 */
export function saysAbsent(reply: ParsedReply, key: string, { place, found }: KnownRead): boolean {
  // A server error such as "quorum failed: key not found" has the same words if only one copy is missing.
  const isServerError = reply.code === undefined && reply.status >= 500;
  if (isServerError && FURTHER_CLAUSE.test(reply.text.replaceAll(key, ""))) return false;
  if (reply.status === 404 || NOT_FOUND.test(reply.text)) return true;
  if (!isOk({}, reply, key)) return false;
  const marks = isObject(reply.json) ? describeReply({ ...reply, code: "" }, key) : null;
  return Object.entries(marks ?? {}).every(
    ([pointer, member]) =>
      pointer === place ||
      member === "" ||
      EXISTS.test(pointer) ||
      matches([{ [pointer]: member }], found, key),
  );
}

/**
 * Like `describeAbsence`, for protocols in which an error can look like any other reply.
 */
export function describeAbsenceExactly(
  reply: ParsedReply,
  key: string,
  { place, found }: KnownRead,
): ReplyPattern | null {
  const pattern = describeReply(reply, key);

  if (!isSuccess(reply.status)) {
    const saysMissing = reply.status === 404 || NOT_FOUND.test(reply.text) || reply.text === "";
    return saysMissing ? (pattern ?? describeAbsence(reply, key, { place, found })) : null;
  }

  if (!isObject(reply.json)) return /^\d+$/.test(textOf(reply)) ? null : pattern;
  const held = extractValue(place, reply, key) ?? null;
  const isMarked = pattern !== null && !matches([pattern], found, key);
  const isContainer = held !== null && typeof held === "object";
  // Workloads write small numbers, so 0 cannot stand for a missing key.
  const mayBeValue = typeof held === "number" && held >= 0 && !isMarked;
  if (place === undefined || isContainer || mayBeValue) return null;
  return { ...pattern, [place]: held };
}

/**
 * Describes what sets the reply for a missing key apart from other replies. Returns null if it has
 * nothing that a server error would not have too.
 */
export function describeAbsence(
  reply: ParsedReply,
  key: string,
  { place }: KnownRead,
): ReplyPattern | null {
  const { status, json, text } = reply;
  if (status === 404) return status;

  const withStatus: { readonly [field: string]: number | string } = isSuccess(status)
    ? {}
    : { status: reply.code ?? status };

  const phrase = NOT_FOUND.exec(text.replaceAll(key, ""))?.[0];
  if (phrase !== undefined) return isSuccess(status) ? phrase : { ...withStatus, text: phrase };
  if (status >= 500) return null;

  const members = listMembers(json ?? null, key).slice(1);
  const flag = members.find(([pointer, member]) => member === false && EXISTS.test(pointer));
  if (flag !== undefined) return { ...withStatus, [flag[0]]: false };
  if (isObject(json) && place?.startsWith("/") === true) {
    // A marker such as -1 can stand for a missing key, but 0 cannot: workloads write small numbers.
    const held = members.find(([pointer]) => pointer === place)?.[1] ?? null;
    if (typeof held === "number" && held >= 0) return null;
    if (held !== null) return typeof held === "object" ? null : { ...withStatus, [place]: held };
    const echo = members.find(([, member]) => member === key);
    // Many stores leave out an empty value too, but then the reply has the member that holds it.
    const parents = place.split("/").map((_, i, segments) => segments.slice(0, i).join("/"));
    const lacking = parents.find(
      (parent) => parent !== "" && members.every(([pointer]) => pointer !== parent),
    );
    return { ...withStatus, ...(echo && { [echo[0]]: "{key}" }), [lacking ?? place]: null };
  }

  const line = text.trim().replaceAll(key, "{key}");
  if (line === "") return status;
  if (line.length > ABSENCE_LENGTH_MAX || /^"?\d+"?$/.test(line)) return null;
  return isSuccess(status) ? line : { status, text: line };
}

/** A reply, and the key of its request. */
interface KeyedReply {
  readonly reply: ParsedReply;
  readonly key: string;
}

/**
 * Finds a pattern that matches this reply and none of the `others`. Returns null if another reply
 * has the same form: it differs only in numbers, such as a version or the name n2.
 * `values` are those that the requests had.
 */
export function describeDifference(
  own: KeyedReply,
  others: readonly KeyedReply[],
  values: readonly number[],
): ReplyPattern | null {
  const fits = (pattern: ReplyPattern, { reply, key }: KeyedReply) =>
    matches([pattern], reply, key);
  const constant = Object.entries(describeReply(own.reply, own.key, values) ?? {});
  // A success may have no mark of its own, and only lack a member such as "leader".
  const lacking = others
    .flatMap(({ reply, key }) => listMembers(reply.json ?? null, key).slice(1))
    .map(([pointer]) => [pointer, null] as const)
    .filter(([pointer]) => fits({ [pointer]: null }, own));

  for (const marks of [constant, [...constant, ...lacking]]) {
    const pattern = Object.fromEntries(
      marks.filter(([field, mark]) => others.some((other) => !fits({ [field]: mark }, other))),
    );
    if (!others.some((other) => fits(pattern, other))) return pattern;
  }
  return null;
}

/**
 * Describes where a reply has the name or the address of the leader, as the field `redirect` does.
 * Returns null if it has none.
 */
export function describeRedirect(
  { reply, key }: KeyedReply,
  isLeader: (url: URL) => boolean,
): string | null {
  const namesLeader = (text: Json): boolean =>
    typeof text === "string" && URL.canParse(toUrl(text)) && isLeader(new URL(toUrl(text)));
  if (isObject(reply.json)) {
    return listMembers(reply.json, key).find(([, member]) => namesLeader(member))?.[0] ?? null;
  }

  const words = textOf(reply).replaceAll(key, "{key}").split(" ");
  const at = words.findIndex(namesLeader);
  return at < 0 ? null : hideNumbers(words.with(at, "{leader}").join(" "));
}

/** The members that call a reply a success, such as { "/status": "ok" }, or null if it has none. */
export function describeSuccess({ json }: ParsedReply): ReplyPattern | null {
  const marks = Object.entries(isObject(json) ? json : {}).flatMap(([name, value]) => {
    const isMark =
      (value === true && /^(?:ok|success|status|result)$/i.test(name)) ||
      (typeof value === "string" && /^(?:ok|success)$/i.test(value));
    return isMark ? [[`/${name}`, value] as const] : [];
  });
  return marks.length === 0 ? null : Object.fromEntries(marks);
}
