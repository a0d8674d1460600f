/**
 * The numbers and words in a fault: which values are valid, and which ones are drawn unless `--set`
 * says otherwise. Pure.
 */

import * as z from "zod";
import { interpolate, interpolateScale, type LabelledDraw, pickOne } from "./draw.js";

/** The object that these schemas describe. */
export type Values<Fields extends z.ZodRawShape> = Readonly<z.output<z.ZodObject<Fields>>>;

export interface Limits {
  /** Default 0. */
  readonly min?: number;
  readonly max?: number;
  readonly unit?: "ms" | "bytes a second";
}

/**
 * The schema of a number within the limits. The message of every schema says what it expects, so
 * that a problem reads "7 is not a number from 0 to 1".
 */
function numberWithin({ min = 0, max, unit }: Limits) {
  const range = max === undefined ? `of at least ${min}` : `from ${min} to ${max}`;
  const expected = `a number ${range}${unit === undefined ? "" : ` ${unit}`}`;
  return z
    .number(expected)
    .min(min, expected)
    .max(max ?? Number.MAX_VALUE, expected);
}

export const MILLISECONDS = numberWithin({ unit: "ms" });

export const oneOf = <const Word extends string>(words: readonly Word[]) =>
  z.enum(words, `one of ${words.join(", ")}`);

type NumberRange = readonly [low: number, high: number];

/**
 * The ranges and words that values are drawn from instead of the default ones, by their names in
 * `--set`.
 */
export type FaultParams = { readonly [param: string]: NumberRange | readonly string[] | undefined };

export interface Draws {
  readonly pick: LabelledDraw;
  readonly params: FaultParams;
}

/** A setting of `--set`. It accepts some of the words, or a range within the limits. */
export type Param = { readonly name: string } & (
  | { readonly among: readonly string[] }
  | { readonly among?: undefined; readonly limits: Limits }
);

/**
 * Declares a setting that is a number, which is drawn from `usual` by default. With `digits`,
 * values are drawn linearly and have so many decimal places. Otherwise they are integers.
 */
export function numberParam(
  name: string,
  usual: NumberRange,
  limits: Limits & { readonly digits?: number },
) {
  // The options were validated with these limits.
  const rangeIn = (params: FaultParams) => (params[name] ?? usual) as NumberRange;
  const draw = ({ pick, params }: Draws, label: string): number =>
    limits.digits === undefined
      ? Math.round(interpolateScale(rangeIn(params), pick(label)))
      : Number(interpolate(...rangeIn(params), pick(label)).toFixed(limits.digits));
  return { name, limits, schema: numberWithin(limits), rangeIn, draw };
}

/** A number from 0 to 1. */
export const shareParam = (name: string, usual: NumberRange) =>
  numberParam(name, usual, { max: 1, digits: 3 });

/** Declares a setting that is one of some words, which is drawn from `usual` by default. */
export function wordParam<const Word extends string>(
  name: string,
  among: readonly Word[],
  usual = among,
) {
  // The options were validated with these words.
  const draw = ({ pick, params }: Draws, label: string) =>
    pickOne((params[name] ?? usual) as readonly Word[], pick(label));
  return { name, among, schema: oneOf(among), draw };
}
