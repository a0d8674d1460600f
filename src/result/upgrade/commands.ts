/** Reads the commands that were stored as text: by an earlier release, or by another installation. */

import { attempt } from "es-toolkit";
import { split } from "shlex";
import { isObject, type Json, type JsonObject } from "../../../checker/base/json.js";
import { toKebabCase } from "../../../checker/base/text.js";
import { KVTEST, STORE_OPTIONS } from "../../core/own-command.js";

/** Matches the words that call kvtest in a line of any installation, and of any release. */
export const ANY_KVTEST = /^(?:npx (?:--no-install )?)?kvtest(?= |$)/;

const splitWords = (line: string): readonly string[] => attempt(() => split(line))[1] ?? [];

/** The parts of a line such as `npx kvtest run --for 5m --like runs/1`. Undefined if it is another line. */
export function splitRerunCommand(line: Json | undefined): JsonObject | undefined {
  const [start, argument] = typeof line === "string" ? line.split(" --like ") : [];
  if (start === undefined || argument === undefined) return undefined;

  const [like] = splitWords(argument);
  return like === undefined ? undefined : { start: start.replace(/ --for \d+m$/, ""), like };
}

/**
 * A reviver for `JSON.parse`. A line that goes through npx then calls this installation, since earlier
 * releases let npx fetch. Up to 1.1.0, a rerun had the options of its store only in its line.
 */
export function upgradeCommands(field: string, value: unknown): unknown {
  if (typeof value === "string") {
    return value.startsWith("npx ") ? value.replace(ANY_KVTEST, KVTEST) : value;
  }
  if (field !== "rerun" || !isObject(value) || "store" in value) return value;

  const words = typeof value["start"] === "string" ? splitWords(value["start"]) : [];
  const store = STORE_OPTIONS.flatMap((name) => {
    const place = words.indexOf(`--${toKebabCase(name)}`);
    return place === -1 ? [] : [[name, words[place + 1]] as const];
  });
  return { ...value, store: Object.fromEntries(store) };
}
