/** JSON values: their type, type guards, parsing and equality. */

import { parseExactJson } from "./numbers.js";

export type Json =
  null | boolean | number | string | readonly Json[] | { readonly [name: string]: Json };
export type JsonObject = { readonly [name: string]: Json };

export function isObject(json: unknown): json is JsonObject {
  return typeof json === "object" && json !== null && !isArray(json);
}

export function isArray(json: unknown): json is readonly Json[] {
  return Array.isArray(json);
}

/** Whether the value is a safe integer that is not negative. */
export function isCount(json: Json | undefined): json is number {
  return typeof json === "number" && Number.isSafeInteger(json) && json >= 0;
}

/** Parses text that may be incomplete or edited. Returns undefined if it is not JSON. */
export function parseJson(text: string, parse: (text: string) => unknown = JSON.parse): unknown {
  try {
    return parse(text);
  } catch {
    return undefined;
  }
}

/** Like `parseJson`, for what a database returns, whose numbers must not be rounded. */
export function parseData(text: string): Json | undefined {
  // Many replies are empty or plain words, and an exception costs as much as their request.
  if (!/^\s*[-\d"[{tfn]/.test(text)) return undefined;
  // The cast is safe, because the parser gives only JSON values.
  return parseJson(text, parseExactJson) as Json | undefined;
}

/** Deep equality. The order of an object's fields does not matter. */
export function sameJson(a: Json, b: Json): boolean {
  if (a === b) return true;
  if (isArray(a)) {
    return (
      isArray(b) && a.length === b.length && a.every((item, i) => sameJson(item, b[i] ?? null))
    );
  }
  if (!isObject(a) || !isObject(b)) return false;

  const names = Object.keys(a);
  return (
    names.length === Object.keys(b).length &&
    names.every((name) => Object.hasOwn(b, name) && sameJson(a[name] ?? null, b[name] ?? null))
  );
}
