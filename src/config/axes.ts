/** Parses options with several values each and combines them into settings. Pure. */

import { toKebabCase } from "../../checker/base/text.js";
import {
  formatValue,
  type Given,
  type GivenOptions,
  type Options,
  readMeta,
} from "../core/option.js";
import { quoteArgument } from "../core/quote-argument.js";
import type { TestSource } from "../core/resolved-test.js";
import { REFERENCE } from "../store/reference/reference.js";
import { findStoreSetting } from "../store/reference/settings.js";
import { FAULT_SETTINGS } from "./faults.js";
import { requireDatabase } from "./load.js";
import { DB_OPTION, formatOptions, normalizeOptions, TEST_OPTIONS } from "./options.js";

export interface SweepAxis {
  /** A field of a `Setting`. */
  readonly flag: string;
  readonly values: readonly string[];
}

/**
 * Options of a test in camel case, `db`, and `set NAME` for each setting. A switch that is on has
 * an empty value.
 */
export type Setting = { readonly [field: string]: string };

/** A field with this prefix stands for `--set NAME`. */
const SET = "set ";

/** Returns the options of the test of a setting. `db` is not among them. */
export function toOptions(setting: Setting): GivenOptions {
  const entries = Object.entries(setting).filter(([field]) => field !== "db");
  const set = entries
    .filter(([field]) => field.startsWith(SET))
    .map(([field, value]) => [field.slice(SET.length), value]);
  const options = entries
    .filter(([field]) => !field.startsWith(SET))
    .map(([field, value]) => [field, value === "" || value]);
  return { ...Object.fromEntries(options), set: Object.fromEntries(set) };
}

/** Formats the setting as arguments of `kvtest run`, for people to copy. */
export const formatArguments = (setting: Setting): string =>
  formatOptions({ db: setting["db"], ...toOptions(setting) })
    .map(quoteArgument)
    .join(" ");

/** The options of a test, without the seed and those for a cluster that is already running. */
export const SWEPT_OPTIONS: Options = Object.fromEntries(
  Object.entries({ ...DB_OPTION, ...TEST_OPTIONS }).filter(
    ([name]) => !["seed", "endpoints", "nodeCommand"].includes(name),
  ),
);

/** These options are lists themselves, and all that they name applies to every setting. */
const LISTS = ["expect", "nemesis", "trials", "faults"];

/**
 * Divides the options of the command line into axes, which have several values, and fixed options.
 * Appends a problem for each option with invalid values.
 */
export function readAxes(
  given: Given,
  problems: string[],
): { readonly axes: readonly SweepAxis[]; readonly fixed: Setting } {
  const isReference = (given["db"] ?? REFERENCE) === REFERENCE;
  const { set = {} } = normalizeOptions({ set: given["set"] }, (problem) => problems.push(problem));

  const fields = [
    ...Object.entries(SWEPT_OPTIONS).flatMap(([name, schema]) =>
      name === "set" ? [] : { field: name, value: given[name], schema },
    ),
    ...Object.entries(set).map(([name, value]) => ({
      field: SET + name,
      value,
      schema: FAULT_SETTINGS[name] ?? (isReference ? findStoreSetting(name) : undefined),
    })),
  ];

  const axes: SweepAxis[] = [];
  const fixed: { [field: string]: string } = {};
  for (const { field, value, schema } of fields) {
    if (value === undefined || value === false) continue;
    const written = value === true ? "" : formatValue(value);
    const isRange = schema !== undefined && readMeta(schema).placeholder === "<min..max>";
    // A setting may be empty.
    const values =
      written === "" || LISTS.includes(field)
        ? [written]
        : parseValues(written, isRange, field.startsWith(SET));

    if ("problem" in values) {
      problems.push(`${formatArguments({ [field]: written })}: ${values.problem}`);
    } else if (values.length > 1) axes.push({ flag: field, values });
    else fixed[field] = values[0] ?? "";
  }
  return { axes, fixed };
}

/**
 * Loads the databases that the settings name, which executes the code of their files.
 * @throws UsageError if one cannot be loaded
 */
export async function loadDatabases(
  settings: readonly Setting[],
): Promise<ReadonlyMap<string, TestSource>> {
  const databases = new Map<string, TestSource>();
  for (const name of new Set(settings.map(({ db = REFERENCE }) => db))) {
    databases.set(name, await requireDatabase(name));
  }
  return databases;
}

const RANGE = /^(\d+)\.\.(\d+)(?:\/(\d+))?$/;

/** The number of settings is limited, so that a typing error does not start a week of runs. */
export const SETTINGS_MAX = 10_000;

/**
 * Parses the values of a flag, separated by commas. `1..5` means 1, 2, 3, 4, 5 and `100..500/100`
 * has a step of 100. `+` stands for a comma within one value: `one,halves+bridge` are two values.
 *
 * @param isRange the values of this flag have the form a..b themselves, and are not expanded
 * @param isText a value that is no range may contain two dots, as paths do
 */
export function parseValues(
  text: string,
  isRange: boolean,
  isText = false,
): readonly string[] | { readonly problem: string } {
  const parts = text.split(",").map((part) => part.trim());

  // "eu=3,us=3" is a single value, and so is "read=90,write=10".
  const isListOfPairs = parts.length > 1 && parts.every((part) => /^[^+][^+=]*=[^+]+$/.test(part));
  const values = isListOfPairs ? [parts.join("+")] : parts;
  if (values.some((value) => value === "")) return { problem: `empty value in "${text}"` };

  const all: string[] = [];
  for (const value of values) {
    const match = isRange ? null : RANGE.exec(value);
    if (match === null) {
      if (!isRange && !isText && value.includes("..")) {
        return { problem: `invalid range: "${value}" (expected whole numbers, such as 1..5)` };
      }
      all.push(value.replaceAll("+", ","));
      continue;
    }

    const from = Number(match[1]);
    const to = Number(match[2]);
    const step = Number(match[3] ?? 1);
    if (from > to || step === 0) {
      return {
        problem: `invalid range: "${value}" (expected ascending numbers and a step of at least 1)`,
      };
    }
    if ((to - from) / step > SETTINGS_MAX) {
      return { problem: `too many values: "${value}" (expected at most ${SETTINGS_MAX})` };
    }
    for (let n = from; n <= to; n += step) all.push(String(n));
  }
  return [...new Set(all)];
}

/**
 * Lists every combination of values, with the first flag varying slowest. Without axes, there is
 * one empty setting.
 */
export function combineSettings(axes: readonly SweepAxis[]): readonly Setting[] {
  return axes.reduce<readonly Setting[]>(
    (settings, { flag, values }) =>
      settings.flatMap((setting) => values.map((value) => ({ ...setting, [flag]: value }))),
    [{}],
  );
}

/** The usual symbols for quorums and replicas. */
const SYMBOLS: { readonly [flag: string]: string } = {
  readQuorum: "R",
  writeQuorum: "W",
  "set replicas": "N",
};

/** Flags whose values say what they are. */
const SELF_EXPLANATORY: readonly string[] = [
  "mode",
  "set consistency-level",
  "db",
  "dbImage",
  "workload",
  "set isolation",
];

/** Formats a setting like `R=1 W=2`. */
export const formatSetting = (setting: Setting): string =>
  Object.entries(setting)
    .toSorted(([a], [b]) => rankOf(a) - rankOf(b))
    .map(([flag, value]) => {
      if (SELF_EXPLANATORY.includes(flag)) return value;
      const name =
        SYMBOLS[flag] ?? (flag.startsWith(SET) ? flag.slice(SET.length) : toKebabCase(flag));
      return `${name}=${value}`;
    })
    .join(" ") || "this setting";

/** The read quorum comes first, as in R + W > N. */
const rankOf = (flag: string): number => -["writeQuorum", "readQuorum"].indexOf(flag);
