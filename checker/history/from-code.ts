/**
 * Turns values from a user's code into JSON. JSON.stringify would make different values equal:
 * every Set and Map becomes {}, and NaN becomes null. Such values are refused here.
 */

import type { Json } from "../base/json.js";
import { parseExactJson } from "../base/numbers.js";

/**
 * Formats a record as a line of a file.
 * @throws TypeError if JSON cannot hold a part of it
 */
export function formatRecord(record: unknown): string {
  if (
    typeof record !== "object" ||
    record === null ||
    Array.isArray(record) ||
    "toJSON" in record
  ) {
    return format(record, "record");
  }

  // These two members are never compared, so they may lose their types.
  const members: { [name: string]: unknown } = { ...record };
  if (members["error"] instanceof Error) members["error"] = members["error"].message;
  if (members["end"] === Number.POSITIVE_INFINITY) members["end"] = null;
  // The times of a table are texts, and the reader would store each of them as a value.
  for (const name of ["start", "end"]) {
    const time = members[name];
    if (typeof time === "string" && /^\d{1,15}$/.test(time)) members[name] = Number(time);
  }

  // Most records are flat, and the platform formats those several times faster.
  return Object.values(members).every(isSimple)
    ? JSON.stringify(members)
    : format(members, "record");
}

/** Whether JSON.stringify writes a member as `format` does. */
const isSimple = (value: unknown): boolean =>
  typeof value === "number"
    ? Math.abs(value) <= Number.MAX_SAFE_INTEGER
    : typeof value === "string" || typeof value === "boolean" || (value ?? null) === null;

/**
 * Returns a value as JSON. Only a value that needs a conversion is copied.
 * @throws TypeError if JSON cannot hold a part of it
 */
export const toJson = (value: unknown): Json =>
  // The cast is safe, because the parser gives only JSON values.
  isJson(value) ? value : (parseExactJson(format(value, "value")) as Json);

function isJson(value: unknown): value is Json {
  if (typeof value === "number") return Number.isFinite(value);
  if (typeof value !== "object") return typeof value === "string" || typeof value === "boolean";
  if (Array.isArray(value)) return value.every(isJson);
  return value === null || (isPlainObject(value) && Object.values(value).every(isJson));
}

/** Whether an object is of no class. Test runners may have their own `Object.prototype`. */
export function isPlainObject(value: object): boolean {
  const prototype: unknown = Object.getPrototypeOf(value);
  return prototype === null || Object.getPrototypeOf(prototype) === null;
}

/** `name` is that of the member that holds the value. */
function format(value: unknown, name: string): string {
  const refuse = (what: string): never => {
    throw new TypeError(`"${name}" is ${what} (expected a value of JSON)`);
  };

  if (value === null || value === undefined) return "null";
  if (typeof value === "string" || typeof value === "boolean") return JSON.stringify(value);
  if (typeof value === "bigint") return String(value);
  if (typeof value === "number") {
    if (!Number.isFinite(value)) return refuse(String(value));
    return String(Math.abs(value) > Number.MAX_SAFE_INTEGER ? BigInt(value) : value);
  }
  if (typeof value !== "object") return refuse(`a ${typeof value}`);

  if (Array.isArray(value)) return `[${Array.from(value, (item) => format(item, name)).join()}]`;
  if ("toJSON" in value && typeof value.toJSON === "function") {
    return format(value.toJSON() ?? refuse(`an invalid ${value.constructor.name}`), name);
  }
  if (!isPlainObject(value)) return refuse(`an instance of ${value.constructor.name}`);

  const members = Object.entries(value)
    .filter(([, member]) => member !== undefined)
    .map(([inner, member]) => `${JSON.stringify(inner)}:${format(member, inner)}`);
  return `{${members.join()}}`;
}
