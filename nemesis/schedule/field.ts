/**
 * Describes the fields of faults. One description serves saved schedules (JSON), scripts (`latency=50ms`), the flag
 * `--set` and the values of drawn faults. Pure.
 */

import { interpolate, interpolateScale, type LabelledDraw, pickOne } from "./draw.js";
import { isObject } from "../../checker/base/json.js";

export interface Field<T> {
  /** Reports a problem and returns null if the value is invalid. */
  readonly read: (json: unknown, at: string, reader: JsonReader) => T | null;
  /** The words that set the field in a script, and how the text behind the `=` becomes JSON. */
  readonly words?: { readonly [word: string]: (text: string) => unknown };
  /** Each of the words sets a part of the value, so a statement may have several. */
  readonly isCombined?: true;
  /** Absent: the value is not drawn, or together with the time or the nodes of the fault. */
  readonly draw?: (draws: Draws) => T | undefined;
  /** What `draw` uses, by the names of `--set`. */
  readonly params?: ParamSpecs;
  readonly isOptional?: true;
}

export type Fields = { readonly [name: string]: Field<unknown> };

type ValueOf<F> = F extends Field<infer T> ? T : never;
type OptionalName<F extends Fields> = {
  [name in keyof F]: F[name] extends { readonly isOptional: true } ? name : never;
}[keyof F];

type Merged<T> = { [name in keyof T]: T[name] };

/** The object that the fields describe. */
export type Values<F extends Fields> = Merged<
  { readonly [name in Exclude<keyof F, OptionalName<F>>]: ValueOf<F[name]> } & {
    readonly [name in OptionalName<F>]?: ValueOf<F[name]>;
  }
>;

export interface Limits {
  /** Default 0. */
  readonly min?: number;
  readonly max?: number;
  readonly unit?: "ms" | "bytes a second";
}

type NumberRange = readonly [low: number, high: number];

/** What a drawn value can be drawn from: some of the words, or a range within the limits. */
export type ParamSpec = { readonly among: readonly string[] } | { readonly among?: undefined; readonly limits: Limits };
export type ParamSpecs = { readonly [param: string]: ParamSpec };

/** Replaces what values are drawn from. */
export type FaultParams = { readonly [param: string]: NumberRange | readonly string[] | undefined };

export interface Draws {
  readonly pick: LabelledDraw;
  readonly params: FaultParams;
}

/** Collects the problems of untrusted JSON with their locations, for example `faults[3].fault.who[0]`. */
export class JsonReader {
  readonly problems: { readonly at: string; readonly text: string }[] = [];
  /** Valid node names; null: any. */
  readonly nodes: readonly string[] | null;

  constructor(nodes: readonly string[] | null) {
    this.nodes = nodes;
  }

  report(at: string, text: string): void {
    this.problems.push({ at, text });
  }

  reject(at: string, json: unknown, expected: string): null {
    this.report(
      at,
      json === undefined ? `missing (expected ${expected})` : `${JSON.stringify(json)} is not ${expected}`,
    );
    return null;
  }
}

/** Unknown fields are reported, because a misspelled one would be ignored silently. */
export function readFields<F extends Fields>(
  fields: F,
  json: { readonly [name: string]: unknown },
  at: string,
  reader: JsonReader,
): Values<F> | null {
  const names = Object.keys(fields);
  for (const name of Object.keys(json))
    if (!names.includes(name))
      reader.report(`${at}.${name}`, `unknown field (expected ${names.join(", ") || "no other field"})`);
  const entries = Object.entries(fields)
    .filter(([name, { isOptional }]) => json[name] !== undefined || isOptional !== true)
    .map(([name, field]) => [name, field.read(json[name], `${at}.${name}`, reader)] as const);
  // Each field has returned a value of its type.
  return entries.some(([, value]) => value === null) ? null : (Object.fromEntries(entries) as Values<F>);
}

export function readList<T>(
  json: unknown,
  at: string,
  reader: JsonReader,
  read: (item: unknown, at: string) => T | null,
): readonly T[] | null {
  if (!Array.isArray(json) || json.length === 0) return reader.reject(at, json, "a non-empty list");
  const items = json.map((item: unknown, i) => read(item, `${at}[${i}]`)).filter((item) => item !== null);
  if (new Set(items.map((item) => JSON.stringify(item))).size !== items.length) reader.report(at, "duplicate entry");
  return items.length === json.length ? items : null;
}

/** Draws all fields that are drawn by themselves. */
export const drawFields = <F extends Fields>(fields: F, draws: Draws): Partial<Values<F>> =>
  // The fields draw values of their types.
  Object.fromEntries(
    Object.entries(fields).flatMap(([name, { draw }]) => {
      const value = draw?.(draws);
      return value === undefined ? [] : [[name, value]];
    }),
  ) as Partial<Values<F>>;

export const listParams = (fields: Fields): ParamSpecs =>
  Object.assign({}, ...Object.values(fields).map(({ params }) => params));

/** Thrown for an invalid statement of a script. */
export class StatementError extends Error {}

/** "2s", "500ms", "1.5m", or a plain number of seconds -> ms; null for anything else. */
export function parseMs(text: string): number | null {
  const match = /^([+-]?\d+(?:\.\d+)?)(ms|s|m)?$/.exec(text);
  return match === null ? null : Number(match[1]) * ({ ms: 1, s: 1000, m: 60_000 }[match[2] ?? "s"] ?? 1000);
}

function parseNumber(text: string, unit: Limits["unit"]): number {
  const value = unit === "ms" ? parseMs(text) : Number(text.replace(/k$/, "000").replace(/M$/, "000000") || Number.NaN);
  if (value === null || !Number.isFinite(value))
    throw new StatementError(`expected ${unit === "ms" ? "a time such as 50ms or 2s" : "a number"}`);
  return value;
}

const isWithin = (value: number, { min = 0, max = Number.MAX_VALUE }: Limits): boolean => value >= min && value <= max;

/** `from 0 to 1`, `of at least 0 ms`. */
const describeLimits = ({ min = 0, max, unit }: Limits): string =>
  `${max === undefined ? `of at least ${min}` : `from ${min} to ${max}`}${unit === undefined ? "" : ` ${unit}`}`;

/** How a value is drawn. */
export interface Drawn<Range> {
  /** Name for `--set`. */
  readonly param: string;
  readonly from: Range;
  /** Label of the draw, if it differs from the word in scripts. */
  readonly label?: string;
}

/** With `digits`, values are drawn linearly and have so many decimal places; otherwise they are integers. */
export function number(
  word: string,
  { drawn, digits, ...limits }: Limits & { readonly drawn?: Drawn<NumberRange>; readonly digits?: number },
): Field<number> {
  return {
    read: (json, at, reader) =>
      typeof json === "number" && isWithin(json, limits)
        ? json
        : reader.reject(at, json, `a number ${describeLimits(limits)}`),
    words: { [word]: (text) => parseNumber(text, limits.unit) },
    ...(drawn && {
      params: { [drawn.param]: { limits } },
      draw: (draws) => {
        const range = rangeOf(draws, drawn);
        const share = draws.pick(drawn.label ?? word);
        return digits === undefined
          ? Math.round(interpolateScale(range, share))
          : Number(interpolate(...range, share).toFixed(digits));
      },
    }),
  };
}

/** The range or the words that a value is drawn from. */
export const rangeOf = <Range extends NumberRange | readonly string[]>(
  { params }: Draws,
  { param, from }: Pick<Drawn<Range>, "param" | "from">,
): Range =>
  // A parameter has the type of its default.
  (params[param] ?? from) as Range;

export const ms = (word: string, drawn?: Drawn<NumberRange>): Field<number> =>
  number(word, { unit: "ms", ...(drawn && { drawn }) });

/** A number from 0 to 1. */
export const share = (word: string, drawn?: Drawn<NumberRange>): Field<number> =>
  number(word, { max: 1, digits: 3, ...(drawn && { drawn }) });

export function choice<const T extends string>(
  word: string,
  among: readonly T[],
  drawn?: Drawn<readonly T[]>,
): Field<T> {
  return {
    read: (json, at, reader) =>
      among.find((one) => one === json) ?? reader.reject(at, json, `one of ${among.join(", ")}`),
    words: { [word]: (text) => text },
    ...(drawn && {
      params: { [drawn.param]: { among } },
      draw: (draws) => pickOne(rangeOf(draws, drawn), draws.pick(drawn.label ?? word)),
    }),
  };
}

/** A drawn value is left out if it is the default. */
export const optional = <T>({ draw, ...field }: Field<T>, fallback?: T): Field<T> & { readonly isOptional: true } => ({
  ...field,
  isOptional: true,
  ...(draw && {
    draw: (draws) => {
      const value = draw(draws);
      return value === fallback ? undefined : value;
    },
  }),
});

/** An object. In a script, its values are separated by slashes: `flap=100ms/50ms`. */
export const group = <const F extends Fields>(
  word: string,
  fields: F,
): Field<Values<F>> & { readonly draw: (draws: Draws) => Values<F> } => ({
  read: (json, at, reader) =>
    isObject(json)
      ? readFields(fields, json, at, reader)
      : reader.reject(at, json, `{ ${Object.keys(fields).join(", ")} }`),
  words: { [word]: (text) => parseParts(text, fields) },
  params: listParams(fields),
  draw: (draws) => drawFields(fields, draws) as Values<F>, // every part is drawn
});

function parseParts(text: string, fields: Fields): object {
  const parts = text === "" ? [] : text.split("/");
  const entries = Object.entries(fields).slice(0, parts.length);
  return Object.fromEntries(
    entries.map(([name, { words = {} }], i) => [name, Object.values(words)[0]?.(parts[i] ?? "")]),
  );
}

type Variants = { readonly [kind: string]: Fields };
type Variant<V extends Variants> = { [kind in keyof V]: Merged<{ readonly kind: kind } & Values<V[kind]>> }[keyof V];

/** An object with one of several sets of fields; `kind` names the variant. Scripts write `full` or `slow=fsync/50ms`. */
export function variants<const V extends Variants>(
  fields: V,
  drawn: Drawn<readonly (keyof V & string)[]> & { readonly label: string },
): Field<Variant<V>> {
  const names = Object.keys(fields);
  return {
    read: (json, at, reader) => {
      if (!isObject(json)) return reader.reject(at, json, `{ kind: ${names.join(" | ")}, ... }`);
      const { kind, ...rest } = json;
      const variant = names.find((name) => name === kind);
      if (variant === undefined) return reader.reject(`${at}.kind`, kind, `one of ${names.join(", ")}`);
      const values = readFields(fields[variant] ?? {}, rest, at, reader);
      // `variant` is one of the names, and the values are those of its fields.
      return values === null ? null : ({ kind: variant, ...values } as Variant<V>);
    },
    words: Object.fromEntries(
      Object.entries(fields).map(([kind, parts]) => [kind, (text: string) => ({ kind, ...parseParts(text, parts) })]),
    ),
    params: {
      [drawn.param]: { among: names },
      ...Object.assign({}, ...Object.values(fields).map(listParams)),
    },
    draw: (draws) => {
      const kind: string = pickOne(rangeOf(draws, drawn), draws.pick(drawn.label));
      return { kind, ...drawFields(fields[kind] ?? {}, draws) } as Variant<V>; // as above
    },
  };
}
