/**
 * Numbers without rounding. A *long number* is one that a double would round, such as an integer
 * beyond 2^53. It is kept as the text of its digits, so that equal numbers have equal texts.
 */

/** A number, or the text of a long number. */
export type ExactNumber = number | string;

/** The most digits that `toPrecision` accepts. */
const PRECISION_MAX = 100;
/** Beyond the exponents of doubles, a number is not written out, as it could fill the memory. */
const POWER_MAX = 400;

/** Parses a decimal number, which may have an exponent. */
export function parseDecimal(text: string): ExactNumber {
  const value = Number(text);
  // Up to 15 digits, different decimals are different doubles.
  if (/^[-.\d]{1,15}$/.test(text)) return value;

  const exact = normalize(text);
  if (Math.abs(value) > Number.MAX_SAFE_INTEGER) return exact;
  if (normalize(String(value)) === exact) return value;

  // Some programs print a double with more digits than it needs, such as 0.10000000000000001.
  const { length } = splitDecimal(text).digits;
  return length <= PRECISION_MAX && normalize(value.toPrecision(length)) === exact ? value : exact;
}

export const isLongNumber = (value: unknown): boolean =>
  typeof value === "string" && /^-?\d+(?:\.\d+)?$/.test(value) && parseDecimal(value) === value;

export const isExactNumber = (value: unknown): value is ExactNumber =>
  typeof value === "number" || isLongNumber(value);

export const isExactInteger = (value: unknown): value is ExactNumber =>
  Number.isInteger(value) || (isLongNumber(value) && !String(value).includes("."));

export function addIntegers(a: ExactNumber, b: ExactNumber): ExactNumber {
  if (typeof a === "number" && typeof b === "number" && Math.abs(a + b) < 2 ** 53) return a + b;
  return parseDecimal(String(BigInt(a) + BigInt(b)));
}

const MAY_BE_LONG = /[\d.]{16}|\d[eE]/;
const STRING_OR_NUMBER = /"[^"\\]*(?:\\.[^"\\]*)*"|-?\d+(?:\.\d+)?(?:[eE][+-]?\d+)?/g;

/**
 * Like JSON.parse, but keeps long numbers, so that two 64-bit ids cannot become equal.
 * @throws SyntaxError
 */
export function parseExactJson(text: string): unknown {
  const rounded: unknown = JSON.parse(text);
  if (!MAY_BE_LONG.test(text)) return rounded;

  const keepDigits = (token: string): string =>
    token.startsWith('"') ? token : JSON.stringify(parseDecimal(token));
  return JSON.parse(text.replace(STRING_OR_NUMBER, keepDigits));
}

/** The significant digits of a decimal, and how many places its point is behind their beginning. */
function splitDecimal(text: string): { readonly digits: string; readonly power: number } {
  const [mantissa = "", exponent = "0"] = text.toLowerCase().split("e");
  const [whole = "", fraction = ""] = mantissa.replace("-", "").split(".");
  const significant = (whole + fraction).replace(/^0+/, "");
  return {
    digits: /^.*[1-9]/.exec(significant)?.[0] ?? "",
    power: Number(exponent) + significant.length - fraction.length,
  };
}

/** Writes a decimal without needless zeros, and if possible without an exponent. */
function normalize(text: string): string {
  const { digits, power } = splitDecimal(text);
  if (digits === "") return "0";

  const sign = text.startsWith("-") ? "-" : "";
  if (Math.abs(power) > POWER_MAX) return `${sign}0.${digits}e${power}`;
  if (power <= 0) return `${sign}0.${"0".repeat(-power)}${digits}`;
  if (power >= digits.length) return sign + digits.padEnd(power, "0");
  return `${sign}${digits.slice(0, power)}.${digits.slice(power)}`;
}
