/** The reads of a client whose requests are templates: of a key, of a list, and of the whole state of a node. */

import { chunk, uniqBy } from "es-toolkit";
import { isArray, isObject, type Json, type JsonObject } from "../../../../checker/base/json.js";
import { shorten } from "../../../core/exchange-text.js";
import { type OperationOptions } from "../database-client.js";
import { markUnexpected } from "../written-values.js";
import {
  AbsentOrFailed,
  describe,
  ERROR_LENGTH,
  interpretRead,
  readValue,
  requireList,
  requireValue,
} from "./replies.js";
import {
  findUnreadSiblings,
  followEach,
  generalizePointer,
  hasSiblings,
  mayHaveSiblings,
  readContext,
  readEach,
  UnreadSiblings,
} from "./siblings.js";
import {
  followPointer,
  isSuccess,
  matches,
  type ParsedReply,
  parseReply,
  ReplyTooLarge,
} from "./template.js";
import type { TemplateSession } from "./template-session.js";

/** A value up to this length is never shortened. */
const KEPT_VALUE_LENGTH = 1000;

export const read = (
  session: TemplateSession,
  key: string,
  options: OperationOptions,
): Promise<Json> =>
  sendRead(session, { f: "read", key, options }, (reply) =>
    readVersions(session, reply, { key, options }),
  );

export const readList = (
  session: TemplateSession,
  key: string,
  options: OperationOptions,
): Promise<Json> =>
  sendRead(session, { f: "readList", key, options }, (reply) =>
    requireList(session.templates.requests.readList!, reply, key),
  );

export async function dump(
  session: TemplateSession,
  options: OperationOptions,
): Promise<JsonObject> {
  const { requests } = session.templates;
  const spec = requests.dump!;
  const reply = await session.send("dump", {}, options);
  const [place, inEntry = ""] = spec.value?.split("/{key}") ?? [];
  const state = readState(
    requireValue({ ...spec, value: place || undefined, absent: [] }, reply, ""),
  );
  if (!isObject(state)) {
    throw new Error(`invalid dump (expected an object, key -> value): ${describe(reply)}`);
  }

  // An entry without the member stays as it is, so that it cannot pass for a missing key.
  const ofVersions = hasSiblings(requests.read) ? generalizePointer(inEntry) : null;
  const entries = Object.entries(state).map(([key, entry]) => {
    const listed = ofVersions === null ? [] : followEach(entry, ofVersions, key);
    if (listed.length > 1) return [key, joinVersions(session, listed, { key, options })] as const;

    const value = followPointer(entry, inEntry, key);
    return [key, limit(session, value === undefined ? entry : value)] as const;
  });
  return Object.fromEntries(entries);
}

/**
 * Some protocols have no objects, such as that of Redis. A dump is then JSON within a text, or a list
 * in which keys and values alternate, like the reply to HGETALL.
 */
function readState(dumped: Json): Json {
  if (typeof dumped === "string") {
    return parseReply({ status: 200, code: "", text: dumped }).json ?? dumped;
  }
  if (!isArray(dumped) || dumped.length % 2 !== 0) return dumped;

  const pairs = chunk(dumped, 2);
  return pairs.every(([key]) => typeof key === "string") ? Object.fromEntries(pairs) : dumped;
}

interface Reading {
  readonly key: string;
  readonly options: OperationOptions;
}

/** `interpret` gets the replies that the definition does not list as failures. */
async function sendRead(
  session: TemplateSession,
  { f, key, options }: Reading & { readonly f: "read" | "readList" },
  interpret: (reply: ParsedReply) => Json,
): Promise<Json> {
  const { templates, values } = session;
  const { notDone = [], absentOrFailed = [], value: place } = templates.requests[f]!;
  const reply = await session.send(f, { key }, options).catch((error: unknown) => {
    const isOfOneValue = f === "read" && place?.includes("/{key}") !== true;
    if (error instanceof ReplyTooLarge && isSuccess(error.status) && isOfOneValue) return error;
    throw error;
  });
  // No value that kvtest writes is nearly as large.
  if (reply instanceof ReplyTooLarge) return markUnexpected(reply.message);
  if (matches(notDone, reply, key)) throw new Error(describe(reply));
  if (matches(absentOrFailed, reply, key)) {
    if (!values.existing.has(key)) return null;
    throw new AbsentOrFailed(`the key is gone, or the read has failed: ${describe(reply)}`);
  }

  const found = interpret(reply);
  if (found !== null) values.existing.add(key);
  return found;
}

/** Returns what a read has found, and keeps its context. @throws UnreadSiblings */
function readVersions(session: TemplateSession, reply: ParsedReply, reading: Reading): Json {
  const { templates, versions, values, forms } = session;
  const { key } = reading;
  const spec = templates.requests.read;
  const context = spec.context === undefined ? null : readContext(reply, spec.context, key);
  if (context !== null && mayHaveSiblings(reply)) versions.contexts.set(key, context);

  const found = readValue(spec, reply, key, (text) => values.hasText(key, text));
  // The reply may have one more version at the place of a single value.
  const joinAt = (place: string): Json => {
    const isVersion = found !== undefined && found !== null && versions.isWritten(key, found);
    const listed = readEach(spec, reply, place, key);
    return joinVersions(session, isVersion ? [...listed, found] : listed, reading);
  };

  if (hasSiblings(spec) && mayHaveSiblings(reply)) {
    const listed = readEach(spec, reply, spec.siblings!, key);
    const isUsual = listed.length === 1 && listed[0] === found;
    if (!isUsual && listed.some((value) => value !== null)) return joinAt(spec.siblings!);
  }

  const unread = findUnreadSiblings(spec, reply, { key, found, versions, forms });
  if (unread !== null) {
    if (unread.place !== null) joinAt(unread.place);
    throw new UnreadSiblings(templates.name, unread.place, describe(reply));
  }
  return limit(session, interpretRead(spec, reply, { key, found, values, forms }));
}

/** Reports the different versions of a key if there are several, and returns the one that stands for them. */
function joinVersions(
  session: TemplateSession,
  found: readonly Json[],
  { key, options }: Reading,
): Json {
  const restored = found.map((value) => limit(session, session.values.restore(key, value)));
  const siblings = uniqBy(restored, (value) => JSON.stringify(value));
  if (siblings.length > 1) options.onSiblings?.(key, siblings);
  return session.versions.chooseLatest(key, siblings);
}

/** A value that is much longer than all that were written is still a wrong value, but is kept short in the history. */
function limit({ values }: TemplateSession, found: Json): Json {
  const text = JSON.stringify(found);
  const isLong = text.length > Math.max(KEPT_VALUE_LENGTH, 2 * values.lengthMax);
  return isLong ? `${shorten(text, ERROR_LENGTH)} (${text.length} characters)` : found;
}
