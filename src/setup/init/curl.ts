/**
 * Turns pasted `curl` lines into request templates, and finds the key and the values in any request
 * with JSON.
 */

import { isObject, type Json, parseJson } from "../../../checker/base/json.js";
import { isTooDeep, TOO_DEEP } from "../../../checker/base/nesting.js";
import { invalidValue } from "../../../checker/base/text.js";
import { UsageError } from "../../core/usage-error.js";
import { isQuorum } from "../../store/database/quorums.js";
import type { HttpRequest, HttpTemplate } from "../../store/database/templates/http.js";
import { fromBase64 } from "../../store/database/templates/template.js";
import type { TlsSettings } from "../../store/database/tls.js";
import { type CurlRequest, type Operation, parseCurl, parseHeader } from "./curl-line.js";

/** The names under which APIs take a key and a value. */
const KEY_NAME = /^(?:x-)?(?:key|k|id|name)$/i;
const VALUE_NAME = /^(?:x-)?(?:value|val|v|data|content)$/i;

const FROM_NAME = /^(?:x-)?(?:from$|old|prev|expect|current)/i;
const TO_NAME = /^(?:x-)?(?:to$|new|next)/i;

/**
 * The names under which APIs take the numbers that distinguish a new request from a repeated one.
 */
const ID_NAMES = {
  requestId: /^(?:x-)?(?:(?:req|request|op|operation|cmd|command)[-_]?id|idempotency[-_]?key)$/i,
  clientId: /^(?:x-)?client[-_]?id$/i,
  sequence: /^(?:x-)?(?:seq|sequence|serial)[-_]?(?:num|number|no|id)?$/i,
};

/** A part of a request that may be the key or the value. */
interface Slot {
  readonly place: "segment" | "parameter" | "header" | "member" | "name" | "body";
  readonly name: string;
  readonly text: string;
  /** Whether it belongs to a quorum, as both parts of "W":2 and of /w/2 do. It is then neither. */
  readonly isQuorum?: boolean;
}

/** Replaces the slots for which `replace` returns a placeholder. */
function mapSlots(request: CurlRequest, replace: (slot: Slot) => string | null): CurlRequest {
  const at = (place: Slot["place"], name: string, text: string): string =>
    replace({ place, name, text }) ?? text;
  const mapParameters = (query: string): string =>
    query.replace(
      /(?<![^&=])([^&=]+)=([^&]*)/g,
      (_, name: string, text: string) => `${name}=${at("parameter", name, text)}`,
    );
  const mapJson = (json: Json, name: string): string => {
    if (Array.isArray(json)) return `[${json.map((item: Json) => mapJson(item, name)).join()}]`;
    // An object under the name of the value is the value itself, unless it has a value inside.
    const isContainer =
      isObject(json) &&
      (name === "" ||
        !VALUE_NAME.test(name) ||
        Object.keys(json).some((member) => VALUE_NAME.test(member)));
    if (isContainer) {
      const members = Object.entries(json).map(
        ([member, value]) => `${JSON.stringify(at("name", "", member))}:${mapJson(value, member)}`,
      );
      return `{${members.join()}}`;
    }
    if (typeof json === "string" && !json.startsWith("\0")) {
      return JSON.stringify(at("member", name, json));
    }
    return at("member", name, JSON.stringify(json).replaceAll(/"\\u0000([^"]*)"/g, "$1"));
  };

  const [segments = "", query] = request.path.split(/\?(.*)/);
  const path =
    segments.replace(/[^/]+/g, (text) => at("segment", "", text)) +
    (query === undefined ? "" : `?${mapParameters(query)}`);
  const headers = Object.entries(request.headers).map(
    ([name, text]) => [name, at("header", name, text)] as const,
  );
  const json = parseBody(request.body);
  const mapText = (text: string): string =>
    /^[\w.-]+=/.test(text) ? mapParameters(text) : text && at("body", "", text);
  return {
    ...request,
    path,
    headers: Object.fromEntries(headers),
    body: json === undefined ? mapText(request.body) : mapJson(json, ""),
  };
}

/**
 * Parses a body of JSON, or returns undefined. Each number becomes a text of a null character and
 * its digits, so that it is sent as it was written.
 */
function parseBody(body: string): Json | undefined {
  const plain = parseJson(body);
  if (plain === undefined) return undefined;
  if (isTooDeep(plain)) throw new UsageError("invalid options:", [`a body is ${TOO_DEEP}`]);

  const marked = body.replaceAll(/"(?:[^"\\]|\\.)*"?|-?\d[\d.eE+-]*/g, (token) =>
    token.startsWith('"') ? token : `"\\u0000${token}"`,
  );
  // The cast is safe, because `JSON.parse` gives only JSON values.
  return JSON.parse(marked) as Json;
}

function listSlots(request: CurlRequest): readonly Slot[] {
  const slots: Slot[] = [];
  mapSlots(request, (slot) => {
    slots.push(slot);
    return null;
  });

  // In a path, and among the names in JSON, a name comes just before its value.
  const isValueOfQuorum = (i: number): boolean => {
    const { place, name, text } = slots[i] ?? { name: "", text: "" };
    const isAfterSegment = place === "segment" && slots[i - 1]?.place === "segment";
    return isQuorum(isAfterSegment ? slots[i - 1]!.text : name, text);
  };
  const isNameOfQuorum = (i: number): boolean =>
    isValueOfQuorum(i + 1) && (slots[i]!.place === "name" || slots[i + 1]!.place === "segment");
  return slots.map((slot, i) => ({ ...slot, isQuorum: isValueOfQuorum(i) || isNameOfQuorum(i) }));
}

/** Puts a placeholder into the slot that has this index in `listSlots`. */
function fillSlot(request: CurlRequest, index: number, placeholder: string): CurlRequest {
  let next = 0;
  return mapSlots(request, () => (next++ === index ? placeholder : null));
}

const has = ({ path, headers, body }: CurlRequest, placeholder: string): boolean =>
  JSON.stringify([path, headers, body]).includes(placeholder);

/**
 * Takes the first test that any slot passes, and returns the index of the last such slot, or -1.
 * A quorum passes no test.
 */
const findSlot = (
  slots: readonly Slot[],
  tests: readonly ((slot: Slot, index: number) => boolean)[],
): number =>
  tests
    .map((test) => slots.findLastIndex((slot, index) => !slot.isQuorum && test(slot, index)))
    .find((index) => index >= 0) ?? -1;

const isNamedKey = ({ name }: Slot): boolean => /^(?:x-)?key$/i.test(name);
/** Whether the slot is a member or a parameter whose text could be a key. */
const isField = (slot: Slot): boolean =>
  (slot.place === "member" || slot.place === "parameter") &&
  !slot.isQuorum &&
  !/^(?:null|true|false|)$/.test(slot.text);
const isSegment = (slot: Slot): boolean => slot.place === "segment" && !slot.isQuorum;
/** A single digit is as likely to count nodes as to be a key, whatever its name. */
const isDigit = ({ text }: Slot): boolean => /^\d$/.test(text);

/** Something for each operation that the user has pasted. */
export type Pasted<Request> = { readonly [f in "read" | "write"]: Request } & {
  readonly [f in "delete" | "cas" | "dump"]?: Request;
};

export const mapPasted = <From, To>(
  pasted: Pasted<From>,
  change: (request: From, f: Operation) => To,
): Pasted<To> => ({
  read: change(pasted.read, "read"),
  write: change(pasted.write, "write"),
  ...(pasted.delete !== undefined && { delete: change(pasted.delete, "delete") }),
  ...(pasted.cas !== undefined && { cas: change(pasted.cas, "cas") }),
  ...(pasted.dump !== undefined && { dump: change(pasted.dump, "dump") }),
});

/** Only the user can say where a request has its key, or one of its values. */
export class UnclearRequest extends UsageError {
  readonly operation: Operation;
  readonly line: string;
  readonly part: string;

  constructor(operation: Operation, line: string, part: string) {
    super("invalid options:", [
      invalidValue(
        `--${operation}`,
        line,
        `cannot tell which part is the ${part}: write {${part}} there`,
      ),
    ]);
    this.operation = operation;
    this.line = line;
    this.part = part;
  }
}

/**
 * Makes templates of curl lines, and returns them with the port of the write. The lines are
 * examples with some key and value, or contain {key}, {value}, {from} and {to}.
 * @throws UsageError if a line is no HTTP request, or its key or value cannot be found
 */
export function readCurlLines(
  writeLine: string,
  readLine: string,
  others: Omit<Pasted<string>, "read" | "write"> = {},
): { readonly http: HttpTemplate; readonly port: number; readonly tls?: TlsSettings } {
  const encoded = new Set<string>();
  const lines = { ...others, write: writeLine, read: readLine };
  const requests = markRequests(lines, parseCurl, (name, example) => {
    if (isEncodedText(example)) encoded.add(name);
  });

  const http = mapPasted(requests, (request, f) => {
    if (f === "dump") return toTemplate(request, "GET");

    // The smoke test sees in the reply to a read whether its value is in base64.
    const operands =
      f === "write" || f === "cas" ? (["key", "value"] as const) : (["key"] as const);
    const base64 = operands.filter((name) => encoded.has(name));
    return {
      ...toTemplate(request, USUAL_METHODS[f]),
      ...(base64.length > 0 && { base64 }),
      ...(!has(request, "{key}") && { value: "/{key}" }),
    };
  });
  return { http, port: requests.write.port, tls: requests.write.tls };
}

/** Whether an example is a word in base64, such as Zm9v for foo. */
const isEncodedText = (example: string): boolean => /^[\w ./:-]+$/.test(fromBase64(example) ?? "");

/** Puts placeholders in the place of ids and sequence numbers. A UUID keeps its form. */
function markIds(request: CurlRequest): CurlRequest {
  const markText = (text: string, ids: readonly (readonly [string, RegExp])[]): string =>
    text.replaceAll(
      /(?<![\w-])([\w-]+)("?[:=]"?)([\w.-]+)/g,
      (whole, name: string, separator: string, example: string) => {
        const [id] = ids.find(([, pattern]) => pattern.test(name)) ?? [];
        const uuidStart = /^[\da-f-]{24}(?=[\da-f]{12}$)/i.exec(example)?.[0] ?? "";
        return id === undefined ? whole : `${name}${separator}${uuidStart}{${id}}`;
      },
    );
  const markAll = (ids: readonly (readonly [string, RegExp])[]): CurlRequest => {
    const headers = Object.entries(request.headers).map(([name, text]) =>
      parseHeader(markText(`${name}:${text}`, ids)),
    );
    return {
      ...request,
      path: markText(request.path, ids),
      headers: Object.fromEntries(headers),
      body: markText(request.body, ids),
    };
  };

  // The id of a client alone identifies no request. It is more likely a credential.
  const marked = markAll(Object.entries(ID_NAMES));
  return has(marked, "{requestId}") || has(marked, "{sequence}") ? marked : request;
}

const USUAL_METHODS = { read: "GET", write: "PUT", delete: "DELETE", cas: "POST" };

/**
 * Puts placeholders in the place of the key, the values and ids. `onExample` gets the text that a
 * placeholder has replaced.
 * @throws UsageError
 */
export function markRequests(
  lines: Pasted<string>,
  parse: (f: Operation, line: string) => CurlRequest,
  onExample?: (name: string, text: string) => void,
): Pasted<CurlRequest> {
  let write = parse("write", lines.write);
  let read = parse("read", lines.read);
  const mark = (f: Operation, request: CurlRequest, index: number, name: string): CurlRequest => {
    if (has(request, `{${name}}`)) return request;
    if (index < 0) throw new UnclearRequest(f, lines[f]!, name);

    onExample?.(name, listSlots(request)[index]!.text);
    return fillSlot(request, index, `{${name}}`);
  };

  const readSlots = listSlots(read);
  const writeSlots = listSlots(write);
  const readKey = isKeyUnclear(readSlots, writeSlots)
    ? -1
    : findKeyOfRead(read, readSlots, writeSlots);
  const example = readSlots[readKey]?.text;
  if (!readsAllKeys(read, readSlots, writeSlots)) read = mark("read", read, readKey, "key");

  const writeKey = findKeyOfWrite(writeSlots, example);
  write = mark("write", write, writeKey, "key");
  write = mark("write", write, findValueOfWrite(write, writeKey, readSlots), "value");

  const readOther = (f: "delete" | "cas", line: string): CurlRequest => {
    const tests = {
      key: [
        isNamedKey,
        ({ text }: Slot) => text === example,
        ({ name }: Slot) => KEY_NAME.test(name),
        isSegment,
      ],
      ...(f === "cas" && {
        from: [({ name }: Slot) => FROM_NAME.test(name)],
        to: [({ name }: Slot) => TO_NAME.test(name), ({ name }: Slot) => VALUE_NAME.test(name)],
      }),
    };
    // All slots are found before any is replaced, because a body with a placeholder may no longer
    // be JSON.
    const request = parse(f, line);
    const names = Object.entries(tests).flatMap(([name, slotTests]) => {
      const index = findSlot(listSlots(request), slotTests);
      return mark(f, request, index, name) === request ? [] : [[index, `{${name}}`] as const];
    });
    let next = 0;
    return mapSlots(request, () => new Map(names).get(next++) ?? null);
  };

  return mapPasted(lines, (line, f) => {
    if (f === "read") return markIds(read);
    if (f === "dump") return markIds(parse(f, line));
    return markIds(f === "write" ? write : readOther(f, line));
  });
}

const listSameText = (slots: readonly Slot[], { text }: Slot): readonly Slot[] =>
  slots.filter((slot) => slot.text === text && !slot.isQuorum);

/** Whether the path of the read ends like /kv/foo/2, where the word may be the key, and the digit a quorum. */
function isKeyUnclear(readSlots: readonly Slot[], writeSlots: readonly Slot[]): boolean {
  const [prefix, word, digit] = readSlots.filter(isSegment).slice(-3);
  return (
    prefix !== undefined &&
    digit !== undefined &&
    isDigit(digit) &&
    listSameText(writeSlots, word!).length > 0 &&
    !readSlots.some(({ name }) => KEY_NAME.test(name))
  );
}

/** The index of the slot with the key in a read, or -1. The strongest evidence is tried first. */
function findKeyOfRead(
  read: CurlRequest,
  readSlots: readonly Slot[],
  writeSlots: readonly Slot[],
): number {
  const isInWrite = (slot: Slot): boolean => listSameText(writeSlots, slot).length > 0;
  const isSharedField = (slot: Slot): boolean => isField(slot) && isInWrite(slot);
  // An option has the same name in both requests. So a text that they have under different names is the
  // key, unless it is a number of nodes for reads and for writes.
  const isRenamed = (slot: Slot): boolean =>
    isSharedField(slot) && listSameText(writeSlots, slot).every(({ name }) => name !== slot.name);
  return findSlot(readSlots, [
    isNamedKey,
    (slot) => isRenamed(slot) && !isDigit(slot),
    ({ name }) => KEY_NAME.test(name),
    ({ place }) => place === "body",
    (slot) => slot === readSlots.findLast(isSegment) && isInWrite(slot) && read.method === "GET",
    isRenamed,
    (slot) =>
      isSharedField(slot) && readSlots.filter(isSharedField).every((shared) => shared === slot),
    isSegment,
  ]);
}

/**
 * Whether the read returns all keys. It does if the write names its key, and the read has neither
 * that key nor a place for another key.
 */
function readsAllKeys(
  read: CurlRequest,
  readSlots: readonly Slot[],
  writeSlots: readonly Slot[],
): boolean {
  const named = writeSlots.find(isNamedKey)?.text;
  const candidates = readSlots.filter((slot) => !slot.isQuorum);
  const hasPlace =
    !candidates.every(isSegment) ||
    (candidates.length > 1 && listSameText(writeSlots, candidates.at(-1)!).length === 0);
  return (
    read.path !== "" &&
    named !== undefined &&
    !hasPlace &&
    readSlots.every(({ text }) => text !== named)
  );
}

/** The index of the slot with the key in a write, or -1. `example` is the key of the read. */
const findKeyOfWrite = (slots: readonly Slot[], example: string | undefined): number =>
  findSlot(slots, [
    isNamedKey,
    ({ text, name }) => text === example && !VALUE_NAME.test(name),
    ({ name }) => KEY_NAME.test(name),
    ({ place, text }) =>
      place === "name" &&
      !VALUE_NAME.test(text) &&
      slots.filter((slot) => slot.place === "name" && !slot.isQuorum).length === 1,
    isSegment,
  ]);

/** The index of the slot with the value in a write whose key is marked already, or -1. */
function findValueOfWrite(
  write: CurlRequest,
  keyIndex: number,
  readSlots: readonly Slot[],
): number {
  const slots = listSlots(write);
  const isFree = (slot: Slot): boolean => !slot.text.includes("{key}") && !slot.isQuorum;
  const afterKey = slots.findIndex((slot, index) => index > keyIndex && !slot.isQuorum);
  const inBody = slots.filter(
    (slot) => isFree(slot) && (slot.place === "member" || slot.place === "body"),
  );
  const onlyInWrite = inBody.filter(({ name }) => readSlots.every((slot) => slot.name !== name));
  return findSlot(slots, [
    (slot) => isFree(slot) && /^val(?:ue)?$/i.test(slot.name),
    (slot) => isFree(slot) && VALUE_NAME.test(slot.name),
    (slot) => inBody.length === 1 && slot === inBody[0],
    (slot) => onlyInWrite.length === 1 && slot === onlyInWrite[0],
    (slot, index) =>
      write.body === "" && isFree(slot) && index === afterKey && slot.place !== "header",
  ]);
}

const toTemplate = (
  { method, path, headers, body }: CurlRequest,
  usualMethod: string,
): HttpRequest => ({
  ...(method !== usualMethod && { method }),
  path,
  ...(Object.keys(headers).length > 0 && { headers }),
  ...(body !== "" && { body }),
});
