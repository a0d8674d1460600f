/** Parses the values in the statements of a schedule, such as the `50ms` in `latency=50ms`. Pure. */

/** Thrown for an invalid statement of a schedule. */
export class StatementError extends Error {}

const MS_PER_UNIT: { readonly [unit: string]: number } = { ms: 1, s: 1000, m: 60_000 };

/**
 * Parses "2s", "500ms", "1.5m" or a plain number of seconds to ms. Returns null for other texts.
 */
export function parseMs(text: string): number | null {
  const [, amount, unit = "s"] = /^([+-]?\d+(?:\.\d+)?)(ms|s|m)?$/.exec(text) ?? [];
  return amount === undefined ? null : Number(amount) * MS_PER_UNIT[unit]!;
}

/**
 * Parses a time to ms.
 * @throws StatementError if the text is no time
 */
export function parseTime(text = ""): number {
  const ms = parseMs(text);
  if (ms === null) throw new StatementError("expected a time such as 50ms or 2s");
  return ms;
}

/**
 * Parses a number, also one such as "10k" or "2.5M".
 * @throws StatementError if the text is no number
 */
export function parseNumber(text = ""): number {
  const value = Number(text.replace(/k$/, "e3").replace(/M$/, "e6") || Number.NaN);
  if (!Number.isFinite(value)) throw new StatementError("expected a number");
  return value;
}

/** The lines of a schedule or a walk, each without its comment and its surplus white space. */
export const listCleanLines = (text: string): readonly string[] =>
  text.split(/\r\n?|\n/).map((line) =>
    line
      .split(/(?:^|\s)#/, 1)[0]!
      .replaceAll(/\s+/g, " ")
      .trim(),
  );
