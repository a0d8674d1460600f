/**
 * This folder is the only place that knows what earlier releases have stored. Its functions take parsed
 * JSON that nobody has validated yet, and return it in today's format. The readers validate that.
 *
 * | format | release |
 * | --- | --- |
 * | 1 | commit 57d43593 |
 * | 2 | 1.0.0 |
 * | 3 | 1.1.0 |
 */

import { isArray, isObject, type Json, type JsonObject } from "../../../checker/base/json.js";
import { FORMAT } from "../../core/format.js";

/** Says why a file or a line cannot be read, if a later release has written it. Otherwise returns null. */
export function refuseLaterFormat(stored: unknown, known = FORMAT): string | null {
  const format = isObject(stored) ? stored["format"] : undefined;
  return typeof format === "number" && format > known
    ? `it has format ${format}, and this kvtest reads formats up to ${known}, so install a later release`
    : null;
}

/** The fields of a value. Anything but an object has none. */
export const readFields = (value: unknown): JsonObject => (isObject(value) ? value : {});

/** The items of a value. Anything but a list has none. */
export const readItems = (value: Json | undefined): readonly Json[] =>
  value !== undefined && isArray(value) ? value : [];

export const readTexts = (value: Json | undefined): readonly string[] =>
  readItems(value).filter((item) => typeof item === "string");
