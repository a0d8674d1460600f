/** Reads the YAML of one Compose file. Every value becomes the text that Compose makes of it. */

import { isNode, isScalar, LineCounter, visit, YAMLMap } from "yaml";
import { isArray, isObject, type Json } from "../../../../checker/base/json.js";
import { isTooDeep, TOO_DEEP } from "../../../../checker/base/nesting.js";
import { parseYaml } from "../../../../nemesis/schedule/parse-yaml.js";

export type Path = readonly string[];

export interface ComposeYaml {
  readonly data: Json;
  /** The places of `!reset` and `!override`, where the file keeps nothing of what it builds on. */
  readonly replaced: readonly Path[];
}

/** Until aliases are resolved, a value with a tag is a map with the tag as its only key. */
const RESET = "!reset";
const OVERRIDE = "!override";

/** @throws with a line for each problem */
export function parseComposeYaml(text: string): ComposeYaml {
  const lines = new LineCounter();
  const document = parseYaml(text, lines, {
    schema: "failsafe",
    customTags: ["null"],
    merge: true,
  });
  const problems = document.errors.map(
    ({ pos, message }) => `line ${lines.linePos(pos[0]).line}: ${message}`,
  );

  visit(document, (key, node) => {
    if (!isNode(node) || key === "key") return undefined;
    const { tag } = node;
    const isMarked = tag === RESET || tag === OVERRIDE;
    if (isScalar(node) && node.type === "PLAIN" && tag === undefined) {
      if (typeof node.value === "string") node.value = formatScalar(node.value);
    }
    if (!isMarked) return undefined;

    if ("anchor" in node && node.anchor !== undefined) {
      const { line } = lines.linePos(node.range?.[0] ?? 0);
      problems.push(`line ${line}: kvtest does not support an anchor on ${tag}`);
    }
    node.tag = "tag:yaml.org,2002:str";
    const marked = new YAMLMap();
    marked.set(tag, node);
    return marked;
  });
  if (problems.length > 0) throw new Error(problems.join("\n"));

  // The cast is safe, because the schema has only texts, null, lists and maps.
  const data = document.toJS() as Json;
  if (isTooDeep(data)) throw new Error(TOO_DEEP);

  const replaced: Path[] = [];
  const removeTags = (value: Json, path: Path): Json => {
    const isKept = (member: Json, name: string): boolean => {
      if (!isObject(member)) return true;
      if (RESET in member || OVERRIDE in member) replaced.push([...path, name]);
      return !(RESET in member);
    };
    if (isArray(value)) {
      return value
        .filter((item) => isKept(item, ""))
        .map((item) => removeTags(item, [...path, ""]));
    }
    if (!isObject(value)) return value;
    if (OVERRIDE in value) {
      const { length } = replaced;
      const inner = removeTags(value[OVERRIDE], path);
      // Compose would take such a value for a text.
      if (replaced.length > length) throw new Error(`${path.join(".")}: a tag within ${OVERRIDE}`);
      return inner;
    }
    return Object.fromEntries(
      Object.entries(value)
        .filter(([name, member]) => isKept(member, name))
        .map(([name, member]) => [name, removeTags(member, [...path, name])]),
    );
  };
  return { data: removeTags(data, []), replaced };
}

const INTEGER = /^([+-]?)(0x[\da-f]+|0b[01]+|0o?[0-7]+|0|[1-9]\d*)$/i;
const DECIMAL = /^[+-]?(?:\.\d+|\d+(?:\.\d*)?)(?:e[+-]?\d+)?$/i;
const TIME =
  /^(\d{4})-(\d\d?)-(\d\d?)(?:[Tt ](\d\d?):(\d\d?):(\d\d?)(\.\d{1,9})?(Z|[+-]\d\d:\d\d)?)?$/;

/**
 * Compose reads a value without quotes by its type, and prints it as Go does. So a program gets
 * `True` as true, `1.0` as 1, and `010` as 8.
 */
function formatScalar(text: string): string {
  if (/^(?:True|TRUE|False|FALSE)$/.test(text)) return text.toLowerCase();
  if (!/^[-+.\d]/.test(text)) return text;

  const digits = text.replaceAll("_", "");
  const [, sign, unsigned] = INTEGER.exec(digits) ?? [];
  if (unsigned !== undefined && digits !== "-0") {
    const integer = BigInt(unsigned.replace(/^0(?=\d)/, "0o"));
    const isNegative = sign === "-";
    if (isNegative ? integer <= 2n ** 63n : integer < 2n ** 64n) {
      return String(isNegative ? -integer : integer);
    }
  }
  const isDecimal = DECIMAL.test(digits) && Number.isFinite(Number(digits));
  return isDecimal ? formatDecimal(Number(digits)) : formatTime(text);
}

function formatDecimal(value: number): string {
  if (Object.is(value, -0)) return "-0";
  const [mantissa, power] = value.toExponential().split("e");
  const exponent = Number(power);
  if (exponent >= -4 && exponent < 6) return String(value);
  return `${mantissa}e${exponent < 0 ? "-" : "+"}${String(Math.abs(exponent)).padStart(2, "0")}`;
}

/** Returns any text but a date or a time as it is. */
function formatTime(text: string): string {
  const found = TIME.exec(text);
  if (found === null) return text;

  const [year, month, day, ...clock] = found
    .slice(1, 7)
    .map((part) => (part ?? "").padStart(2, "0"));
  const [fraction = "", zone] = found.slice(7);
  const hasWrongZone = /t/i.test(text) !== (zone !== undefined);
  if (hasWrongZone || Number.isNaN(Date.parse(`${year}-${month}-${day}`))) return text;

  const offset = zone === undefined || zone === "Z" ? "+0000" : zone.replace(":", "");
  const time = `${clock.join(":")}${fraction.replace(/\.?0{0,9}$/, "")}`;
  return `${year}-${month}-${day} ${time} ${offset} ${offset === "+0000" ? "UTC" : offset}`;
}
