/**
 * Siblings are versions of a key that a store keeps side by side, because none of their writes has
 * seen the others (DeCandia et al. 2007, "Dynamo", section 4.4). A read returns all of them, often
 * with a context. A write that sends this context back replaces them.
 *
 * This file finds siblings in replies, and remembers what the clients of a cluster need for them.
 */

import { isArray, isObject, type Json } from "../../../../checker/base/json.js";
import { formatText } from "../../../core/encoding.js";
import { ClientMistake } from "../client-mistakes.js";
import type { ReplyForms } from "../reply-forms.js";
import { decodeText } from "../written-values.js";
import {
  followPointer,
  fromBase64,
  isSuccess,
  listMembers,
  type ParsedReply,
  type ReplyRules,
  reportsError,
} from "./template.js";

/** The value of the field `siblings` which says that no reply has any. */
export const NO_SIBLINGS = "none";

const MULTIPLE_CHOICES = 300;
const CONFLICT = 409;

/** Whether a reply to a read may have siblings, and is no other error. */
export const mayHaveSiblings = (reply: ParsedReply): boolean =>
  isSuccess(reply.status)
    ? !reportsError(reply)
    : [MULTIPLE_CHOICES, CONFLICT].includes(reply.status);

export const hasSiblings = ({ siblings = NO_SIBLINGS }: ReplyRules): boolean =>
  siblings !== NO_SIBLINGS;

/**
 * Follows a JSON pointer in which one segment is `*`, for each element of a list or member of an
 * object. An element that lacks the rest of the pointer, as a tombstone may, gives null.
 */
export function followEach(json: Json | undefined, pointer: string, key: string): readonly Json[] {
  const [toList = "", inElement = ""] = pointer.split(/\/\*(?=\/|$)/);
  const list = followPointer(json, toList, key);
  const elements = isArray(list) || isObject(list) ? Object.values(list) : [];
  return elements.map((element) => followPointer(element, inElement, key) ?? null);
}

/** Puts `*` in the place of the last index of a pointer. Returns null if it has no index. */
export function generalizePointer(pointer = ""): string | null {
  const general = pointer.replace(/^(\/.*)?\/\d+(?=\/|$)/, "$1/*");
  return general === pointer ? null : general;
}

/** The elements at a place of a reply, decoded as the request says. */
export function readEach(
  { base64 = [] }: ReplyRules,
  reply: ParsedReply,
  place: string,
  key: string,
): readonly Json[] {
  const decode = (element: Json): Json =>
    base64.includes("value") && typeof element === "string"
      ? (fromBase64(element) ?? element)
      : element;
  return followEach(reply.json, place, key).map(decode);
}

/** The places of a reply at which a list has values, as pointers with `*`. */
export function listPlacesOfLists({ json = null, text }: ParsedReply, key: string): string[] {
  if (!text.includes("[")) return [];

  const leaves = listMembers(json, key).filter(([, one]) => !isArray(one) && !isObject(one));
  return [...new Set(leaves.flatMap(([pointer]) => generalizePointer(pointer) ?? []))];
}

/** A reply has several versions, and the definition reads at most one. That ends a run without a verdict. */
export class UnreadSiblings extends ClientMistake {
  /** The field `siblings` that would read them, or null if kvtest has not found them. */
  readonly place: string | null;

  constructor(protocol: string, place: string | null, reply: string) {
    const field = `${protocol}.read`;
    const advice =
      place === null
        ? `add siblings to ${field}, with a JSON pointer such as "/values/*"; if the reply is an error, list it in notDone`
        : `add siblings: "${place}" to ${field}; if those are no versions of the key, add siblings: ${NO_SIBLINGS}`;
    super(
      `a read got several versions: ${reply}\n  to fix it: ${advice}`,
      "a reply cannot be read in full",
    );
    this.place = place;
  }
}

const VERSIONS_BY_OWNER = new WeakMap<object, Versions>();

/** A store of texts returns 5 as "5", and may return a text in quotes. */
const identify = (value: Json): string => formatText(decodeText(value));

/** What all clients of one cluster know about the versions of its keys. */
export class Versions {
  /**
   * The context of the latest read of each key, by any client. It covers only versions that were read
   * before a write begins, so the write may replace them all.
   */
  readonly contexts = new Map<string, Json>();
  /** For each key and value, the number of its latest write. */
  readonly #written = new Map<string, Map<string, number>>();
  #writes = 0;

  /** `owner` stands for the cluster. The context of another one would cover versions that nobody has read. */
  static of(owner: object): Versions {
    if (!VERSIONS_BY_OWNER.has(owner)) VERSIONS_BY_OWNER.set(owner, new Versions());
    return VERSIONS_BY_OWNER.get(owner)!;
  }

  /** Notes a write that is about to be sent. The value of a delete is null. */
  addWrite(key: string, value: Json): void {
    if (!this.#written.has(key)) this.#written.set(key, new Map());
    this.#written.get(key)!.set(identify(value), ++this.#writes);
  }

  isWritten(key: string, value: Json): boolean {
    return this.#written.get(key)?.has(identify(value)) === true;
  }

  /** Whether a text is in any value that was written to the key. */
  isPartOfWritten(key: string, text: string): boolean {
    const written = this.#written.get(key);
    return (
      this.isWritten(key, text) || [...(written?.keys() ?? [])].some((one) => one.includes(text))
    );
  }

  /**
   * The sibling that stands for a read where a model knows only one value: that whose write began last.
   * A value that nobody wrote comes before all others, so that it is reported.
   */
  chooseLatest(key: string, siblings: readonly Json[]): Json {
    const rank = (value: Json): number =>
      this.#written.get(key)?.get(identify(value)) ?? (value === null ? 0 : Infinity);
    return siblings.reduce((latest, value) => (rank(value) > rank(latest) ? value : latest));
  }
}

interface Read {
  readonly key: string;
  /** What the definition reads in the reply, if anything. */
  readonly found: Json | undefined;
  readonly versions: Versions;
  readonly forms: ReplyForms | undefined;
}

/** The kind of `ReplyForms` whose forms are the places of lists that hold no siblings. */
const OTHER_LIST = "other list";

/**
 * Looks for siblings that the definition does not read: a list of several values, all of which were
 * written to the key. Returns null if the reply has none, and a null `place` if only its status says so.
 *
 * A list of small numbers, such as a vector clock, can look like that by chance. So a place is never
 * suspected again once it has held anything else, as it does for the large values of the smoke test.
 */
export function findUnreadSiblings(
  spec: ReplyRules,
  reply: ParsedReply,
  { key, found, versions, forms }: Read,
): { readonly place: string | null } | null {
  const hasAllKeys = spec.value?.includes("/{key}") === true;
  const mayBeListed = spec.siblings !== NO_SIBLINGS && mayHaveSiblings(reply) && !hasAllKeys;
  const isValue = found !== undefined && found !== null && versions.isWritten(key, found);

  for (const place of mayBeListed ? listPlacesOfLists(reply, key) : []) {
    if (forms?.has(OTHER_LIST, place) === true) continue;

    const values = readEach(spec, reply, place, key).filter((value) => value !== null);
    const names = new Set(values.map(identify));
    const isOfValues = values.every((value) => versions.isWritten(key, value));
    if (isOfValues && (names.size < 2 || (isValue && !names.has(identify(found))))) continue;

    // A store may return the history of a key beside its latest value.
    const isHistory =
      forms?.isLearning === true &&
      isValue &&
      place !== generalizePointer(spec.value) &&
      identify(versions.chooseLatest(key, values)) === identify(found);
    if (isOfValues && !isHistory) return { place };
    forms?.add(OTHER_LIST, place);
  }
  return reply.status === MULTIPLE_CHOICES ? { place: null } : null;
}

/** The context in the reply to a read, at a JSON pointer or in a header. Null if it has none. */
export const readContext = (reply: ParsedReply, place: string, key: string): Json =>
  (place.startsWith("/")
    ? followPointer(reply.json, place, key)
    : reply.headers?.[place.toLowerCase()]) ?? null;

const MEMBER = String.raw`"[^"]*"\s*:\s*"?\{context\}"?`;
const PARAMETER = String.raw`(?<![\w.-])[\w.-]+=\{context\}`;
const CARRIER = new RegExp(
  String.raw`,\s*${MEMBER}|${MEMBER}\s*,?|${PARAMETER}&|[?&]?${PARAMETER}(?!&)|\{context\}`,
  "g",
);

/** The request for a key that nobody has read yet: without the member, parameter or header that has {context}. */
export function removeContext<Request extends object>(request: Request): Request {
  const entries = Object.entries(request)
    .filter(([, part]) => part !== "{context}")
    .map(([name, part]: [string, unknown]) => {
      if (typeof part === "string") return [name, part.replaceAll(CARRIER, "")];
      return [name, name === "headers" ? removeContext(part as object) : part];
    });
  // The cast is safe, because only texts have changed, and optional ones were removed.
  return Object.fromEntries(entries) as Request;
}
