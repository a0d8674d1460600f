/** Merges services as Compose does for `extends` and override files (Compose Specification, "Merge"). */

import { homedir } from "node:os";
import { resolve } from "node:path";
import { isArray, isObject, type Json, type JsonObject } from "../../../../checker/base/json.js";
import type { Path } from "./compose-yaml.js";

/** A context of a build that is a repository or an archive somewhere else. */
export const REMOTE_CONTEXT = /^(?:\w+:\/\/|git@|github\.com\/)/;

/**
 * Converts the keys that have a short form to their long one, so that any two can be merged. Paths
 * become absolute, because each file has its own `folder`.
 */
export function toLongForms(service: JsonObject, folder: string): JsonObject {
  const locate = (path: string): string => resolve(folder, path.replace(/^~(?=\/|$)/, homedir()));
  const withPath = (value: Json, key: string): Json => {
    const long = typeof value === "string" ? { [key]: value } : value;
    if (!isObject(long)) return long;
    const path = long[key];
    const isLocal = typeof path === "string" && !REMOTE_CONTEXT.test(path);
    return isLocal ? { ...long, [key]: locate(path) } : long;
  };
  const toKeys = (value: Json, member: Json): Json =>
    isArray(value) ? Object.fromEntries(value.map((name) => [name, member])) : value;

  const toVolume = (value: Json): Json => {
    if (typeof value !== "string") {
      return isObject(value) && value["type"] === "bind" ? withPath(value, "source") : value;
    }
    const [source = "", target, modes = ""] = value.split(":");
    if (target === undefined) return { type: "volume", target: source };
    const read_only = String(modes.split(",").findLast((mode) => /^r[ow]$/.test(mode)) === "ro");
    return /^[./~]/.test(source)
      ? { type: "bind", source: locate(source), target, read_only }
      : { type: "volume", source, target, read_only };
  };

  const convert = (key: string, value: Json): Json => {
    if (value === null) return value;
    if (key === "build") return withPath(value, "context");
    if (key === "env_file") return [value].flat().map((file: Json) => withPath(file, "path"));
    if (key === "volumes" && isArray(value)) return value.map(toVolume);
    if (key === "networks") return toKeys(value, null);
    if (key !== "depends_on") return value;
    return toKeys(value, { condition: "service_started", required: "true" });
  };
  return Object.fromEntries(Object.entries(service).map(([key, one]) => [key, convert(key, one)]));
}

/** What a service replaces, and does not add to. */
const COMMANDS = new Set(["command", "entrypoint", "healthcheck.test"]);
/** These may be a map, or a list of NAME=VALUE. */
const VARIABLES = new Set(["environment", "build.args"]);

/** Maps are merged and lists are joined. Of the members of a list with one name, the last counts. */
export function mergeService(below: Json | undefined, above: Json, path = ""): Json {
  if (below === undefined || COMMANDS.has(path)) return above;
  if (VARIABLES.has(path)) return [...toAssignments(below), ...toAssignments(above)];
  if (isArray(below) && isArray(above)) return [...below, ...above];
  if (!isObject(below) || !isObject(above)) return above ?? below;

  const merged = Object.entries(above).map(([key, value]) => {
    const inner = Object.hasOwn(below, key) ? below[key] : undefined;
    return [key, mergeService(inner, value, path === "" ? key : `${path}.${key}`)] as const;
  });
  return { ...below, ...Object.fromEntries(merged) };
}

function toAssignments(variables: Json): readonly Json[] {
  if (!isObject(variables)) return isArray(variables) ? variables : [];
  return Object.entries(variables).map(([name, value]) => {
    if (value === null) return name;
    // Anything but a text is left for the schema to refuse.
    return typeof value === "string" ? `${name}=${value}` : value;
  });
}

/** A copy of the data without the values at these paths. Paths do not lead into lists. */
export function omitPaths(data: Json, paths: readonly Path[]): Json {
  if (!isObject(data) || paths.length === 0) return data;
  return Object.fromEntries(
    Object.entries(data).flatMap(([key, value]) => {
      const inner = paths.filter((path) => path[0] === key).map((path) => path.slice(1));
      return inner.some((path) => path.length === 0) ? [] : [[key, omitPaths(value, inner)]];
    }),
  );
}
