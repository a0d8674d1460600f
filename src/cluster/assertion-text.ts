/**
 * Reads what a node has written about its assertions, in the format of the SDKs of Antithesis. Pure.
 *
 * People also write that format by hand. So a text that means to be an assertion is either understood,
 * or returned as unreadable, which prevents a pass.
 */

import * as z from "zod";
import type { Assertion } from "../../checker/run/run-record.js";
import { attempt } from "../../nemesis/host/file-boundary.js";
import { hideSecrets } from "../core/secrets.js";

type ParsedAssertion = Omit<Assertion, "node">;

/** A recorded text is cut after this many characters. */
const LENGTH_MAX = 1000;

const clean = (text: string): string => hideSecrets(text).slice(0, LENGTH_MAX);

/**
 * Splits a text into records. One ends with its JSON object, which may have several lines, or else with
 * its line. `rest` is the beginning of a record that has not ended.
 */
export function splitRecords(text: string): { records: readonly string[]; rest: string } {
  const records: string[] = [];
  let start = 0;
  let depth = 0;
  let isQuoted = false;
  for (let i = 0; i < text.length; i++) {
    const char = text[i];
    let isEnd = false;
    if (char === "\n") {
      isQuoted = false;
      // An object that was never closed must not swallow the assertions after it.
      NEXT_RECORD.lastIndex = i + 1;
      isEnd = depth === 0 || NEXT_RECORD.test(text);
    } else if (isQuoted) {
      if (char === "\\" && text[i + 1] !== "\n") i++;
      isQuoted = char !== '"';
    } else if (char === '"') {
      isQuoted = depth > 0;
    } else if (char === "{") {
      depth++;
    } else if (char === "}" && depth > 0) {
      isEnd = --depth === 0;
    }
    if (!isEnd) continue;

    if (i > start) records.push(text.slice(start, i + 1));
    start = i + 1;
    depth = 0;
  }
  return { records, rest: text.slice(start) };
}

const NEXT_RECORD = /\{\s*"antithesis_/y;

/** C prints a truth value as 0 or 1, and a shell script puts it in quotes. */
const truth = z.union([z.boolean(), z.literal([0, 1]).transform(Boolean), z.stringbool()]);
const name = z.union([z.string(), z.number().transform(String)]);

/** The SDKs write the first three as `assert_type`. The others are the names of their functions. */
const TYPES = [
  "always",
  "sometimes",
  "reachability",
  "alwaysorunreachable",
  "reachable",
  "unreachable",
] as const;

/** The SDKs write all of these fields. A line that is written by hand needs only some. */
const recordSchema = z.object({
  antithesis_assert: z.object({
    message: name.nullish(),
    id: name.nullish(),
    assert_type: z
      .string()
      .transform((type) => type.toLowerCase().replaceAll(/[ _-]/g, ""))
      .pipe(z.enum(TYPES))
      .nullish(),
    /** False if the line only says that the assertion exists. */
    hit: truth.nullish(),
    must_hit: truth.nullish(),
    condition: truth.nullish(),
    location: z
      .object({
        file: z.string().nullish(),
        begin_line: name.nullish(),
        function: z.string().nullish(),
      })
      .nullish()
      .catch(null),
    details: z.unknown().optional(),
  }),
});
type Fields = z.output<typeof recordSchema>["antithesis_assert"];

/**
 * The messages of what an SDK asserts about its own build, without a place in the code. The SDK for Go
 * breaks this one at each start of a program that was built without cgo.
 */
const OF_AN_SDK = ["Go application under test compiled with CGO enabled"];

/** Returns null for other records, such as the version of an SDK, and for those that say nothing. */
export function parseAssertion(record: string): ParsedAssertion | null {
  // Another process of the node may have emptied the file, which leaves zeros before the next line.
  const text = record.replaceAll("\0", "").trim();
  const json = parseObject(text);
  const fields = recordSchema.safeParse(json).data?.antithesis_assert;
  if (fields !== undefined) return judgeFields(fields, text);
  return meansAssertion(text, json) ? quoteUnreadable(text) : null;
}

/**
 * Like `parseAssertion`, for the end of a file. A kill may cut any assertion short, so half of one
 * counts only if it may have been broken.
 */
export function parseUnfinished(record: string): ParsedAssertion | null {
  const isHarmless = /"condition":\s*(?:true|1)\b|"hit":\s*false|"sometimes"/i.test(record);
  const mayBeBroken = /condition\W+\w|"must_hit":\s*false|unreachable/i.test(record) && !isHarmless;
  const isCut = record.includes("{") && !record.endsWith("\n");
  return isCut && !mayBeBroken ? null : parseAssertion(record);
}

function judgeFields(fields: Fields, text: string): ParsedAssertion | null {
  const { condition = null, location, details } = fields;
  const type = fields.assert_type ?? "always";
  const hit = fields.hit ?? true;
  const mustHit = (fields.must_hit ?? true) && !type.endsWith("unreachable");
  // Nobody expects to reach these.
  if (!hit && !mustHit) return null;

  const kind = findKind(type, mustHit);
  if (hit && kind === "always" && condition === null) return quoteUnreadable(text);

  const file = [location?.file, Number(location?.begin_line)].filter(Boolean).join(":");
  const place = clean([file, location?.function].filter(Boolean).join(", in "));
  const named = { kind, message: clean(fields.message || fields.id || place), place } as const;
  if (place === "" && OF_AN_SDK.includes(named.message)) return null;

  const breaks = kind === "unreachable" || (kind === "always" && condition === false);
  const isMet = kind !== "sometimes" || condition === true;
  if (!hit || !breaks) return { ...named, state: hit && isMet ? "reached" : "pending" };

  // Details that are nested too deeply to be printed are still in the text.
  const values = attempt(() => JSON.stringify(details ?? {}), text);
  return { ...named, state: "broken", details: values === "{}" ? undefined : clean(values) };
}

function findKind(type: (typeof TYPES)[number], mustHit: boolean): Assertion["kind"] {
  if (type === "alwaysorunreachable") return "always";
  if (type === "reachability") return mustHit ? "reachable" : "unreachable";
  return type;
}

/** Matches a string, or one of the words that Python and C print for a number which JSON lacks. */
const STRING_OR_NO_NUMBER = /"[^"\\]*(?:\\.[^"\\]*)*"|-?\b(?:nan|inf|infinity)\b/gi;

/** Returns null if the text has no such object after what a logger has put before it. */
function parseObject(text: string): object | null {
  const start = text.indexOf("{");
  if (start === -1) return null;

  const quote = (token: string): string => (token.startsWith('"') ? token : `"${token}"`);
  // A text that begins with a brace can only be an object.
  const parse = () => JSON.parse(text.slice(start).replace(STRING_OR_NO_NUMBER, quote)) as object;
  return attempt(parse, null);
}

const MENTIONS_ASSERTION = /antithesis|assert|condition/i;

/** The SDKs also write events with any name and any fields, so JSON needs more than a word. */
function meansAssertion(text: string, json: object | null): boolean {
  if (json === null) return MENTIONS_ASSERTION.test(text);

  const hasFields = (value: unknown): boolean =>
    value instanceof Object && ("condition" in value || "assert_type" in value);
  return (
    /antithesis.?assert/i.test(text) ||
    hasFields(json) ||
    Object.entries(json).some(([key, value]) => MENTIONS_ASSERTION.test(key) && hasFields(value))
  );
}

const quoteUnreadable = (text: string): ParsedAssertion => ({
  kind: "always",
  message: clean(text).replaceAll(/\s+/g, " "),
  place: "",
  state: "unreadable",
});
