/** Parses the values in the statements of a script, such as the `50ms` in `latency=50ms`. Pure. */

/** Thrown for an invalid statement of a script. */
export class StatementError extends Error {}

/** "2s", "500ms", "1.5m", or a plain number of seconds -> ms; null for anything else. */
export function parseMs(text: string): number | null {
  const match = /^([+-]?\d+(?:\.\d+)?)(ms|s|m)?$/.exec(text);
  return match === null
    ? null
    : Number(match[1]) * ({ ms: 1, s: 1000, m: 60_000 }[match[2] ?? "s"] ?? 1000);
}

/** Returns ms. @throws StatementError */
export function parseTime(text = ""): number {
  const ms = parseMs(text);
  if (ms === null) throw new StatementError("expected a time such as 50ms or 2s");
  return ms;
}

/** Also accepts "10k" and "2M". @throws StatementError */
export function parseNumber(text = ""): number {
  const value = Number(text.replace(/k$/, "000").replace(/M$/, "000000") || Number.NaN);
  if (!Number.isFinite(value)) throw new StatementError("expected a number");
  return value;
}
