/** Text for people: plural forms, tables, and messages of errors. */

/** Matches each place before the decimal point that is followed by groups of three digits. */
const THOUSANDS_BOUNDARY = /(?<!\.\d*)\B(?=(?:\d{3})+(?!\d))/g;

/** Formats a number as `1,234,567.891`. `toLocaleString` would take 20 ms to load its data. */
export const formatNumber = (n: number): string =>
  `${Number(n.toFixed(3))}`.replace(THOUSANDS_BOUNDARY, ",");

/** A number with its noun, such as `1,200 reads` or `1 read`. */
export const formatCount = (count: number, noun: string, plural = `${noun}s`): string =>
  `${formatNumber(count)} ${count === 1 ? noun : plural}`;

/** Turns `writeQuorum` into `write-quorum`. */
export const toKebabCase = (name: string): string =>
  name.replace(/[A-Z]/g, (letter) => `-${letter.toLowerCase()}`);

/** Joins the items as in `a, b and c`. */
export const formatList = (items: readonly string[], last: "and" | "or" = "and"): string =>
  items.length < 2
    ? (items[0] ?? "")
    : `${items.slice(0, -1).join(", ")} ${last} ${items.at(-1) ?? ""}`;

/** The message of anything that was thrown. */
export const errorMessage = (error: unknown): string =>
  error instanceof Error ? error.message : String(error);

/** Breaks lines at blanks, but not at no-break spaces. Longer words get their own line. */
export function wrap(text: string, width: number): string[] {
  const lines: string[] = [];
  let line = "";
  for (const word of text.split(" ")) {
    if (line !== "" && line.length + 1 + word.length > width) {
      lines.push(line);
      line = word;
    } else {
      line = line === "" ? word : `${line} ${word}`;
    }
  }

  lines.push(line);
  return lines;
}

/** Wraps a text after a label. Further lines are indented to where the text begins. */
export const wrapAfter = (label: string, text: string, width: number): string[] =>
  wrap(text, width - label.length).map(
    (line, i) => (i === 0 ? label : " ".repeat(label.length)) + line,
  );

/**
 * Aligns the cells of each column. Returns one line per row. A row may have fewer cells than the
 * others.
 */
export function formatTable(
  rows: readonly (readonly string[])[],
  align: "left" | "right" = "left",
): readonly string[] {
  const columns = Math.max(0, ...rows.map((row) => row.length));
  const widths = Array.from({ length: columns }, (_, i) =>
    Math.max(...rows.map((row) => row[i]?.length ?? 0)),
  );
  return rows.map((row) =>
    row
      .map((cell, i) => (align === "left" ? cell.padEnd(widths[i]!) : cell.padStart(widths[i]!)))
      .join("  ")
      .trimEnd(),
  );
}

/** A no-break space, so that a number and its unit stay on one line. */
const SPACE = "\u00a0";

/** A length of time: `0.42 ms`, `4.2 ms`, `412 ms`, `4.51 s`, `2 min 05 s`. */
export const formatDuration = (ms: number): string => {
  if (!Number.isFinite(ms)) return "for ever";
  if (ms === 0) return `0${SPACE}ms`;
  if (ms < 0.01) return `<${SPACE}0.01${SPACE}ms`;
  if (ms < 9995) {
    const { unitMs, decimals } = choosePrecision(ms);
    return `${(ms / unitMs).toFixed(decimals)}${SPACE}${unitMs === 1 ? "ms" : "s"}`;
  }
  if (ms < 59_950) return `${trimZero((ms / 1000).toFixed(1))}${SPACE}s`;

  const seconds = Math.round(ms / 1000);
  const secondsOfMinute = String(seconds % 60).padStart(2, "0");
  return `${Math.floor(seconds / 60)}${SPACE}min${SPACE}${secondsOfMinute}${SPACE}s`;
};

/** Formats a share from 0 to 1 as in `12.4 %`. Never rounds to `0 %` or `100 %`. */
export const formatPercent = (share: number): string => {
  if (share === 0) return `0${SPACE}%`;
  if (share === 1) return `100${SPACE}%`;

  const percent = share * 100;
  if (percent < 0.01) return `<${SPACE}0.01${SPACE}%`;
  if (percent > 99.99) return `>${SPACE}99.99${SPACE}%`;
  const digits = percent < 0.1 || percent > 99.9 ? 2 : 1;
  return `${percent.toFixed(digits)}${SPACE}%`;
};

/** Formats operations per second, as in `1,200/s` or `4.5/s`. */
export const formatRate = (perSecond: number): string =>
  `${perSecond >= 100 ? formatNumber(Math.round(perSecond)) : trimZero(perSecond.toFixed(1))}/s`;

const trimZero = (digits: string): string => digits.replace(/\.0$/, "");

/** The message for a value that an option does not accept. */
export const invalidValue = (option: string, text: string, expected: string): string =>
  `invalid value for ${option}: "${text}" (${expected})`;

export const capital = (text: string): string => text.charAt(0).toUpperCase() + text.slice(1);

/** Shortens a text to at most `max` code points, of which the last is then an ellipsis. */
export const truncate = (text: string, max: number): string => {
  if (text.length <= max) return text;

  // Counting code points keeps surrogate pairs whole. The slice limits the work for long texts.
  const characters = Array.from(text.slice(0, max * 2 + 2));
  return characters.length <= max ? text : `${characters.slice(0, max - 1).join("")}…`;
};

/**
 * The unit and the decimals in which `formatDuration` gives a time below a minute. Each bound is the value
 * that would be rounded up to 10 ms, 1000 ms or 10 s.
 */
export function choosePrecision(ms: number): {
  readonly unitMs: number;
  readonly decimals: number;
} {
  if (ms < 1) return { unitMs: 1, decimals: 2 };
  if (ms < 9.95) return { unitMs: 1, decimals: 1 };
  if (ms < 999.5) return { unitMs: 1, decimals: 0 };
  return { unitMs: 1000, decimals: ms < 9995 ? 2 : 1 };
}
