/**
 * A request template is a request with placeholders, such as "GET {key}", and rules for its
 * replies. This file has what all protocols share: how the placeholders are filled with operands,
 * and what a reply means.
 */

import * as z from "zod";
import {
  isArray,
  isObject,
  type Json,
  type JsonObject,
  parseData,
  parseJson,
} from "../../../../checker/base/json.js";
import { lookUp } from "../../../../checker/base/lists.js";
import { isUnusualInteger } from "../../../../checker/edge-cases.js";
import type { SharedBoundary } from "../../../../nemesis/host/shared-boundary.js";
import type { Exchange, Reply } from "../../../core/client.js";
import type { Endpoint } from "../../../core/endpoint.js";
import type { Output, Parsed } from "../../../core/fields.js";
import { isNestedTooDeeply } from "../../../core/nesting.js";
import { fillTemplate } from "../database-client.js";
import type { TlsSettings } from "../tls.js";

const httpStatus = z.int().min(100).max(599);
const replyPattern = z.union(
  [
    httpStatus,
    z.string().min(1),
    z
      .record(
        z.string().regex(/^(?:status$|text$|reply$|\/)/),
        z.union([z.string(), z.number(), z.boolean(), z.null()]),
      )
      .refine(
        (fields) =>
          Object.keys(fields).length > 0 &&
          httpStatus.or(z.string().regex(/^\D/)).optional().safeParse(fields["status"]).success,
      ),
  ],
  "expected a status, a text, or an object with status, text and JSON pointers, such as { /found: false }",
);

/**
 * A kind of reply: a status; a text that the body contains; or an object whose entries must all
 * hold: `status`, `text`, `reply` (all of it, such as "OK {number}"), and JSON pointers with their
 * values, such as { "/found": false }. null also matches a missing member. Texts may contain {key}.
 */
export type ReplyPattern = Output<typeof replyPattern>;

const replies = z
  .array(replyPattern, "expected a list of replies, such as [404] or [{ /found: false }]")
  .exactOptional();

export const replyRules = {
  /**
   * Where the reply has the value: a JSON pointer such as /node/value or /{key}, or a text such as
   * "OK {value}". Default: all of it.
   */
  value: z
    .string()
    .regex(
      /^\/|\{value\}/,
      'expected a JSON pointer such as "/value", or a text such as "OK {value}"',
    )
    .exactOptional(),
  /**
   * Where the reply to a read has its versions, if it can have several: a JSON pointer with * for each
   * element of a list. Such a reply may also have the status 300 or 409. `none`: its lists are something
   * else. Default: a reply with several versions ends the run without a verdict.
   */
  siblings: z
    .string()
    .regex(
      /^none$|^(?:\/[^/*]*)*\/\*(?:\/[^/*]*)*$/,
      'expected a JSON pointer with one *, such as "/values/*", or none',
    )
    .exactOptional(),
  /**
   * Where the reply to a read has the context that later changes of its key send back as {context}: a
   * JSON pointer, or the name of an HTTP header. Until a read has returned one, the member, parameter or
   * header with {context} is left out. Default: there is none.
   */
  context: z
    .string()
    .regex(/^\/|^[\w-]+$/, 'expected a JSON pointer such as "/context", or the name of a header')
    .exactOptional(),
  /**
   * What is in base64: `key`, `value`, or both. That applies to the request, and to the value in
   * the reply to a read. Default: nothing.
   */
  base64: z
    .array(z.enum(["key", "value"]), "expected [key], [value] or [key, value]")
    .exactOptional(),
  /**
   * Replies without an error status that mean success. Default: for a read, all but those like
   * { success: false } or { error: "..." }; for a write, those with the status, members and words
   * that the store has shown before the first fault.
   */
  ok: replies,
  /**
   * Replies that mean that the key does not exist. Default: 404 and { found: false }. So do null
   * and "", if the store gave them for a missing key in the smoke test.
   */
  absent: replies,
  /**
   * Replies that a read gets both for a missing key and for a failure. They mean a missing key
   * until a write of it has been acknowledged or a value has been read, and a failure after that.
   * With them, `absent` has no default.
   */
  absentOrFailed: replies,
  /**
   * Replies to a compare-and-set that was refused. Default: 409 and 412. Those that look like the
   * reply to one that cannot match say that the value was not `from`, which is checked.
   */
  mismatch: replies,
  /**
   * Replies that guarantee that the request had no effect, on any node, and never will. For a
   * read, they are errors whatever their status. Default: none.
   */
  notDone: replies,
  /**
   * Where an error that gives the same guarantee has the name or address of the leader: a JSON
   * pointer, or a text such as "NOT_LEADER {leader}". The request is repeated there.
   */
  redirect: z
    .string()
    .regex(
      /^\/|\{leader\}/,
      'expected a JSON pointer such as "/leader", or a text such as "NOT_LEADER {leader}"',
    )
    .exactOptional(),
};

/**
 * What the replies to a request mean. A write that is not `ok` is indefinite, unless its reply is
 * listed as having no effect.
 */
export interface ReplyRules extends Parsed<typeof replyRules> {}

export const requestHeaders = z
  .record(
    z.string().regex(/^[\w-]+$/),
    z.union([z.string().regex(/^[ -~]*$/), z.number()]).transform(String),
  )
  .exactOptional();

export const requestLine = z.string('expected a text in quotes, such as "GET {key}"').min(1);

/** The requests of one protocol. Only `read` and `write` are required. */
export const requestsOf = <Request extends z.ZodType>(template: Request) => ({
  read: template,
  write: template,
  delete: template.exactOptional(),
  cas: template.exactOptional(),
  /**
   * Returns the local state of the node as an object, key -> value. If each key has more than its
   * value, `value` says where that is, as in /data/{key}/value. The object may be JSON within a
   * text, or a list in which keys and values alternate.
   */
  dump: template.exactOptional(),
  /**
   * Adds {value} to the end of the list at {key}, which may be new. With it and `readList`, a gate
   * also runs the workload list-append, which shows writes that are repeated or reordered.
   */
  append: template.exactOptional(),
  /** Returns the whole list at {key} as a list in JSON, with the oldest element first. */
  readList: template.exactOptional(),
});

/** The requests that read and write a key, and what their replies mean. */
export type Requests<Request extends ReplyRules = ReplyRules> = Parsed<
  ReturnType<typeof requestsOf<z.ZodType<Request>>>
>;

/** The requests for which a client has methods of the same names. Those for lists make `transact`. */
export const METHODS = ["read", "write", "delete", "cas", "dump"] as const;
export const OPERATIONS = [...METHODS, "append", "readList"] as const;
export type Operation = (typeof OPERATIONS)[number];

/**
 * How a part of a request carries an operand. In "json" it arrives unchanged, and in "text" nothing
 * is escaped.
 */
export type Place = "path" | "form" | "json" | "text";

/** What differs between protocols. */
export interface Protocol<All extends Requests = Requests> {
  /** The npm packages that it loads. */
  readonly packages: readonly string[];
  /** The texts of a request that may contain placeholders. */
  listParts(
    f: Operation,
    spec: All["read"],
  ): readonly (readonly [field: string, text: string, place: Place])[];
  /** @throws DefiniteError if it cannot carry an operand */
  buildRequest(f: Operation, spec: All["read"], operands: Operands): Exchange["request"];
  /** Returns null if the templates have no `transaction`. Without this method, they never have one. */
  findTransaction?(requests: All): TransactionTemplate | null;
  /** Creates a connection, which does not connect before its first request. */
  open(at: Endpoint, requests: All, files: ClientFiles): Connection;
}

/** A step of a transaction that a template can carry. */
export interface TransactionStep {
  readonly f: "read" | "write" | "append";
  readonly key: string;
  readonly value: Json;
}

/** How the steps of a transaction become one request, and how its reply is read. */
export interface TransactionTemplate {
  /** The step with which it writes. With `append`, its reads return lists. */
  readonly writesBy: "write" | "append";
  /** What the whole reply means. Its `value` is the place of a list that has a result for each step. */
  readonly rules: ReplyRules;
  /** What the result of a read means. */
  readonly readRules: ReplyRules;
  buildRequest(steps: readonly TransactionStep[], ids: Operands): Exchange["request"];
}

/** A reply with the parts that are not recorded. */
export interface ReceivedReply extends Reply {
  /** The URL of a redirect. */
  readonly location?: string;
  /** The headers of HTTP, by their names in lower case. */
  readonly headers?: { readonly [name: string]: string | readonly string[] | undefined };
}

/** A connection to one node. It sends a request at most once. */
export interface Connection {
  /** Rejects with a DefiniteError if nothing was sent. */
  send(request: Exchange["request"], limits: Limits): Promise<ReceivedReply>;
  close(): void;
}

/** The files that a client uses, and what its programs are given. */
export interface ClientFiles {
  /** The folder of the definition, in which programs start. */
  readonly cwd: string;
  /** The boundary in which programs run. Default: they have the files of kvtest. */
  readonly boundary?: SharedBoundary;
  /** All nodes, for a program that wants their addresses. Default: only its own. */
  readonly nodes?: readonly Endpoint[];
  /** Default: connections are not encrypted. */
  readonly tls?: TlsSettings;
}

export interface Limits {
  readonly signal: AbortSignal;
  readonly bytesMax: number;
}

/** A connection has stopped reading a reply. `status` is that of the reply, as far as it was seen. */
export class ReplyTooLarge extends Error {
  readonly status: number;

  constructor({ bytesMax }: Limits, status = 200) {
    super(`the reply is larger than ${bytesMax / 2 ** 20} MiB`);
    this.status = status;
  }
}

/**
 * A mistake in the templates that a connection has noticed. `field` is the path below the field of
 * the protocol.
 */
export class TemplateError extends Error {
  readonly field: readonly string[];
  readonly correction: Json | undefined;

  constructor(field: readonly string[], problem: string, correction?: Json) {
    super(problem);
    this.field = field;
    this.correction = correction;
  }
}

/** What the placeholders of a request stand for. */
export type Operands = {
  readonly key?: string;
  readonly value?: Json;
  readonly from?: Json;
  readonly to?: Json;
  readonly context?: Json;
} & { readonly [name in (typeof ID_NAMES)[number]]?: number };

/**
 * Any request may carry these numbers, by which a store recognizes a request that it has already
 * executed (Ongaro, "Consensus: Bridging Theory and Practice", section 6.3).
 */
export const ID_NAMES = ["requestId", "clientId", "sequence"] as const;

const toBase64 = (value: Json): string => Buffer.from(toText(value)).toString("base64");

/** Returns null if the text is not in base64. */
export function fromBase64(text: string): string | null {
  const bytes = Buffer.from(text, "base64");
  return bytes.toString("base64") === text ? bytes.toString() : null;
}

/** The operands as this request carries them. */
export function encodeOperands({ base64 = [] }: ReplyRules, operands: Operands): Operands {
  if (base64.length === 0) return operands;

  const entries = Object.entries(operands).map(([name, operand]) => {
    const isEncoded = base64.includes(name === "key" ? "key" : "value");
    return [name, isEncoded ? toBase64(operand) : operand];
  });
  return Object.fromEntries(entries);
}

export const PLACEHOLDER = /\{(\w+)\}/g;

/** Fills the placeholders of a text. {keyLength} and its like are lengths of operands in bytes. */
export const fillText = (
  text: string,
  operands: Operands,
  encode: (text: string) => string = String,
): string =>
  text.replace(
    /\{(key|value|from|to|context|requestId|clientId|sequence)(Length)?\}/g,
    (whole, name: keyof Operands, length?: string) => {
      const operand = operands[name];
      if (operand === undefined) return whole;
      return length === undefined
        ? encode(toText(operand))
        : String(Buffer.byteLength(toText(operand)));
    },
  );

const toText = (value: Json): string => {
  if (typeof value === "string") return value;
  return value === null ? "" : JSON.stringify(value);
};

const SAMPLE_OPERANDS: Required<Operands> = {
  key: "",
  value: 0,
  from: 0,
  to: 0,
  context: 0,
  requestId: 0,
  clientId: 0,
  sequence: 0,
};

/** Whether the text is valid JSON once its placeholders are filled. */
export const isJsonTemplate = (body: string): boolean =>
  parseJson(fillJson(body, SAMPLE_OPERANDS)) !== undefined;

/** Fills a JSON template. An operand inside quotes is escaped, and any other is written as JSON. */
export function fillJson(body: string, operands: { readonly [name: string]: Json }): string {
  const fill = (part: string, encode: (value: Json) => string): string =>
    part.replace(PLACEHOLDER, (whole, name: string) => {
      const operand = lookUp(operands, name);
      return operand === undefined ? whole : encode(operand);
    });
  return body.replace(/"(?:[^"\\]|\\.)*"?|\{\w+\}/g, (part) =>
    fill(part, part[0] === '"' ? encodeInString : encodeBare),
  );
}

const encodeInString = (value: Json): string => JSON.stringify(toText(value)).slice(1, -1);
const encodeBare = (value: Json): string =>
  isUnusualInteger(value) ? toText(value) : JSON.stringify(value);

/** A reply with its parsed body, which is undefined if it is not JSON. */
export interface ParsedReply extends Omit<ReceivedReply, "location"> {
  readonly json: Json | undefined;
}

export function parseReply({
  status,
  code,
  isJson,
  mayBeCut,
  text,
  headers,
}: ReceivedReply): ParsedReply {
  const parsed = parseData(text);
  // No value is nested so deeply, so such a reply is only a text, and is judged like any other.
  const json = parsed !== undefined && isNestedTooDeeply(parsed) ? undefined : parsed;
  return { json, status, code, isJson, mayBeCut, text, headers };
}

export const isSuccess = (status: number): boolean => status >= 200 && status < 300;

/** Follows a JSON pointer (RFC 6901) with {key} in any segment. Undefined means no such member. */
export function followPointer(
  json: Json | undefined,
  pointer: string,
  key: string,
): Json | undefined {
  let member = json;
  for (const segment of pointer.split("/").slice(1)) {
    const name = fillTemplate(segment.replaceAll("~1", "/").replaceAll("~0", "~"), { key });
    if (isArray(member)) member = member[Number(name)];
    else if (isObject(member) && Object.hasOwn(member, name)) member = member[name];
    else member = undefined;
  }
  return member;
}

/**
 * Every value in a document with its JSON pointer, in which the key is {key}. Outer values come
 * first.
 */
export function listMembers(
  json: Json,
  key: string,
  pointer = "",
): readonly (readonly [string, Json])[] {
  const members =
    typeof json === "object" && json !== null ? Object.entries(json as JsonObject) : [];
  const escape = (name: string): string =>
    name.replaceAll("~", "~0").replaceAll("/", "~1").replaceAll(key, "{key}");
  return [
    [pointer, json],
    ...members.flatMap(([name, member]) => listMembers(member, key, `${pointer}/${escape(name)}`)),
  ];
}

/** Whether the reply fits any of the patterns. `key` fills their {key}. */
export function matches(
  patterns: readonly ReplyPattern[],
  reply: ParsedReply,
  key: string,
): boolean {
  return patterns.some((pattern) =>
    Object.entries(expandPattern(pattern)).every(([field, expected]) => {
      const wanted = typeof expected === "string" ? fillTemplate(expected, { key }) : expected;
      if (field === "status") {
        return (typeof wanted === "string" ? reply.code : reply.status) === wanted;
      }
      if (field === "reply") return matchText(String(expected), textOf(reply), key) !== null;
      if (field === "text") return reply.text.includes(String(wanted));
      return reply.json !== undefined && (followPointer(reply.json, field, key) ?? null) === wanted;
    }),
  );
}

/** The reply as a person would quote it. */
export const textOf = ({ json, text, isJson }: ParsedReply): string =>
  isJson === true && typeof json === "string" ? json : text.trim();

/**
 * Matches a whole text against a pattern, which may have {key}, {number}, {value} and {leader}.
 * Returns what {value} or {leader} stands for, or null if the text does not match.
 */
function matchText(pattern: string, text: string, key: string): string | null {
  const escape = (part: string): string => part.replaceAll(/[^\w\s]/g, "\\$&");
  const parts: { readonly [placeholder: string]: string } = {
    "{key}": escape(key),
    "{number}": String.raw`\d+(?:\.\d+)*`,
    "{value}": "([^]*)",
    "{leader}": String.raw`(\S+)`,
  };
  const source = pattern.replaceAll(
    /\{(?:key|number|value|leader)\}|[^\w\s]/g,
    (part) => parts[part] ?? escape(part),
  );
  const match = new RegExp(`^${source}$`).exec(text);
  return match && (match[1] ?? "");
}

/** The name or address of a node in a reply, as a URL. */
export const toUrl = (address: string): string => address.replace(/^(?:\w+:\/\/)?/, "http://");

/** The URL of the node to which an error redirects, or null if the reply is no such error. */
export function findRedirect(spec: ReplyRules, reply: ParsedReply, key: string): string | null {
  const { redirect } = spec;
  if (redirect === undefined) return null;
  if (!redirect.startsWith("/")) {
    const named = matchText(redirect, textOf(reply), key);
    return named === null ? null : toUrl(named);
  }
  const leader = isOk(spec, reply, key) ? null : followPointer(reply.json, redirect, key);
  return typeof leader === "string" && leader !== "" ? toUrl(leader) : null;
}

/**
 * Matches the texts with which a node says that it is a follower. Many stores send them with the
 * status of a server error. "No leader" does not match, because it names no role.
 */
export const FOLLOWER =
  /(?:not|wrong)[ _-]?(?:the |an? |current )*(?:leader|primary|master)|non-?leader|only (?:the )?(?:leader|primary|master)|(?:is|am) a (?:follower|replica)|read[ _-]?only|leader is \S*\d|^\W*(?:err(?:or)?\W+)?(?:redirect|moved)/i;

/**
 * Guesses a status for protocols whose errors do not distinguish a refusal from a failure. This
 * only guides the smoke test: the outcome of a write is unknown in both cases.
 */
export const createErrorReply = (code: string, text: string, status = 500): Reply => {
  if (FOLLOWER.test(text)) return { status: 421, code, text };
  if (/unknown command/i.test(text)) return { status: 501, code, text };
  return { status, code, text };
};

/**
 * Makes a reply of a text that comes without a status. Successes may name the leader too, so only
 * the beginning of the text can mark an error.
 */
export function createTextReply(text: string): Reply {
  const isError =
    FAILURE.test(text) || /^\W*(?:(?:not|no|wrong)[\w ]{0,5}leader|redirect|moved)/i.test(text);
  return isError && !isObject(parseJson(text))
    ? createErrorReply("error", text)
    : { status: 200, code: "", text };
}

const expandPattern = (pattern: ReplyPattern): Exclude<ReplyPattern, number | string> => {
  if (typeof pattern === "number") return { status: pattern };
  return typeof pattern === "string" ? { text: pattern } : pattern;
};

/** Whether the reply counts as a success: by the list `ok`, or else if it reports no error. */
export function isOk({ ok }: ReplyRules, reply: ParsedReply, key: string): boolean {
  if (!isSuccess(reply.status)) return false;
  return ok === undefined ? !reportsError(reply) : matches(ok, reply, key);
}

const FAILURE = /^\W*(?:[a-z]+[_ -])?(?:err(?:or)?|fail(?:ed|ure)?|timeout|partial)(?![a-z])/i;

/**
 * Whether the body of a reply reports an error. Taking such a reply for a success would accuse the
 * store of losing a write that it never acknowledged.
 */
export function reportsError({ json, text }: Pick<ParsedReply, "json" | "text">): boolean {
  if (json === undefined) return FAILURE.test(text);
  if (!isObject(json)) return false;
  return Object.entries(json).some(([name, value]) => {
    if (/^(?:ok|success)$/i.test(name)) return value === false;
    if (/^err(?:or)?$/i.test(name)) return Boolean(value) && value !== "OK";
    return /^status$/i.test(name) && typeof value === "string" && FAILURE.test(value);
  });
}

const ABSENT: readonly ReplyPattern[] = [404, { "/found": false }, { "/exists": false }];

/** Whether the reply says that the key does not exist. */
export function isAbsent(spec: ReplyRules, reply: ParsedReply, key: string): boolean {
  const isError = !isSuccess(reply.status) && reply.status !== 404;
  // An error says nothing about the key, even if it has no value or `found: false`.
  const patterns = (spec.absent ?? (spec.absentOrFailed ? [] : ABSENT)).filter((pattern) => {
    const fields = expandPattern(pattern);
    const isVague = spec.absent === undefined || Object.values(fields).includes(null);
    return "status" in fields || !(isError || (isVague && hasOtherError(reply)));
  });
  return matches(patterns, reply, key);
}

export const NOT_FOUND = /not.?found|not exist|no such|missing|unknown key|no.(?:value|key)/i;

const hasOtherError = (reply: ParsedReply): boolean =>
  reportsError(reply) && !NOT_FOUND.test(reply.text);

/**
 * What the reply to a read or dump contains. "missing" means that it is a success, but has nothing
 * at the place of the value.
 */
export type Reading =
  { readonly kind: "value"; readonly value: Json } | { readonly kind: "error" | "missing" };

export function readReply(spec: ReplyRules, reply: ParsedReply, key: string): Reading {
  if (isAbsent(spec, reply, key)) return { kind: "value", value: null };
  if (!isOk(spec, reply, key)) return { kind: "error" };
  // A program that gives up may print nothing, which is not how this store reports a missing key.
  if (reply.code !== undefined && spec.absent !== undefined && reply.text.trim() === "") {
    return { kind: "error" };
  }
  const value = extractValue(spec.value, reply, key);
  if (value === undefined) return { kind: "missing" };

  const isEncoded = typeof value === "string" && spec.base64?.includes("value") === true;
  return { kind: "value", value: isEncoded ? (fromBase64(value) ?? value) : value };
}

/**
 * Takes the value from its `place` in a reply: a JSON pointer, a text with {value}, or by default
 * the whole body. Returns null for an empty reply, and undefined if nothing is at that place.
 */
export function extractValue(
  place: string | undefined,
  reply: ParsedReply,
  key: string,
): Json | undefined {
  const { json, text } = reply;
  if (text.trim() === "" || json === null) return null;
  if (place === undefined) return json;
  if (!place.startsWith("/")) return matchText(place, textOf(reply), key) ?? undefined;

  // An object of keys and values lacks the keys that do not exist.
  const isInObjectOfKeys =
    place.endsWith("/{key}") &&
    isObject(followPointer(json, place.slice(0, -"/{key}".length), key));
  const member = followPointer(json, place, key);
  return isInObjectOfKeys ? (member ?? null) : member;
}
