/** The logs of the nodes as a page has them, and the choice of the lines around an operation. Pure. */

import { countWhile } from "../../../checker/base/lists.js";

/** The sizes of the logs are measured this often. */
export const LOG_INTERVAL_MS = 20;

/** At this time, in ms since the start of the run, a log had so many lines. A time below 0 is before the start. */
export type LogMark = readonly [timeMs: number, lines: number];

export interface DatedLog {
  readonly node: string;
  /** The address of the whole log. */
  readonly href: string;
  /** In the order of time. There are none if the times were not recorded. */
  readonly marks: readonly LogMark[];
  /** The lines up to the last mark. Null stands for one that the page has no room for. */
  readonly lines: readonly (string | null)[];
}

export interface ShownLine {
  /** Its number in the file, from 1. */
  readonly number: number;
  /** When kvtest saw it. */
  readonly timeMs: number;
  readonly text: string | null;
  /** Whether it may have been written while the operation was open. */
  readonly isDuring: boolean;
}

/** So many lines are shown on each side of an operation, and so many further ones that name its key. */
const CONTEXT = 3;
/** Of the lines during a long operation, so many are shown at each end. */
const DURING_MAX = 15;

/**
 * Chooses the lines around a period. A line is seen up to `lagMs` after it was written, and so may belong
 * to the period although it has a later time.
 */
export function chooseLinesAround(
  { marks, lines }: DatedLog,
  period: { readonly fromMs: number; readonly toMs: number; readonly lagMs: number },
  namesKey: (text: string) => boolean,
): readonly ShownLine[] {
  const countBefore = (ms: number): number =>
    marks[countWhile(marks.length, (i) => marks[i]![0] < ms) - 1]?.[1] ?? 0;
  const from = Math.min(lines.length, countBefore(period.fromMs));
  const to = Math.min(lines.length, countBefore(period.toMs + period.lagMs));

  const chosen = new Set<number>();
  const addRange = (first: number, end: number): void => {
    for (let i = Math.max(0, first); i < Math.min(lines.length, end); i++) chosen.add(i);
  };
  const addNamed = (
    first: number,
    step: number,
    isInside: (i: number) => boolean,
    count: number,
  ): void => {
    for (let i = first, left = count; left > 0 && isInside(i); i += step) {
      if (!namesKey(lines[i] ?? "")) continue;
      chosen.add(i);
      left--;
    }
  };
  addRange(from - CONTEXT, Math.min(to, from + DURING_MAX));
  addRange(Math.max(from, to - DURING_MAX), to + CONTEXT);
  addNamed(from - 1, -1, (i) => i >= 0, CONTEXT);
  addNamed(from, 1, (i) => i < to, DURING_MAX);
  addNamed(to, 1, (i) => i < lines.length, CONTEXT);

  return [...chosen]
    .toSorted((a, b) => a - b)
    .map((i) => ({
      number: i + 1,
      timeMs: marks[countWhile(marks.length, (place) => marks[place]![1] <= i)]![0],
      text: lines[i] ?? null,
      isDuring: from <= i && i < to,
    }));
}
