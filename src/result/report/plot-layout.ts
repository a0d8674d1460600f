/**
 * Computes positions in the plots: the measured part of a range, the bands and names of faults, and
 * the segments of the percentile lines.
 */

import { wrap } from "../../../checker/base/text.js";
import type { TimeRange } from "../../../checker/run/performance-details.js";
import { escapeInvisible } from "../diagnosis/format.js";

interface Seconds {
  readonly from: number;
  readonly to: number;
}

/**
 * Returns the part of the visible range that lies in the measured `span`, and the width of that
 * part in pixels. Returns null if the two do not overlap.
 */
export function clipToSpan<View extends Seconds>(
  view: View,
  width: number,
  span: TimeRange | null,
): { view: View & { from: number; to: number }; width: number } | null {
  if (span === null) return null;
  const from = Math.max(view.from, span.fromMs / 1000);
  const to = Math.min(view.to, span.toMs / 1000);
  return from < to
    ? { view: { ...view, from, to }, width: (width * (to - from)) / (view.to - view.from) }
    : null;
}

export interface NamedPeriod extends Seconds {
  readonly name: string;
}

/** The width of a character in a name, in pixels, and the lines that a name may take. */
const CHARACTER_WIDTH = 6;
const NAME_LINES = 3;

function fitsInto(name: string, room: number): boolean {
  const columns = Math.floor((room - 3) / CHARACTER_WIDTH);
  const lines = wrap(name, Math.max(1, columns));
  return lines.length <= NAME_LINES && lines.every(({ length }) => length <= columns);
}

/**
 * Places each name at the beginning of its period, with the room until the next period begins, in
 * pixels. A name without enough room gets a number to show instead. The periods are in the order of
 * their beginnings.
 */
export function listNames(
  periods: readonly NamedPeriod[],
  view: Seconds,
  width: number,
): { name: string; number?: number; left: number; room: number }[] {
  const locate = (seconds: number): number =>
    Math.max(0, Math.min(width, (width * (seconds - view.from)) / (view.to - view.from)));

  const numbers = new Map<string, number>();
  return periods.flatMap(({ name, from, to }, i) => {
    const left = locate(from);
    const room = locate(periods[i + 1]?.from ?? Infinity) - left;
    if (to < view.from || room <= 0) return [];
    if (fitsInto(name, room)) return { name, left, room };

    if (!numbers.has(name)) numbers.set(name, numbers.size + 1);
    return { name, number: numbers.get(name)!, left, room };
  });
}

/** Lists the bands that shade the faults. Even the shortest fault gets a band of two pixels. */
export const listFaultBands = (
  faults: readonly NamedPeriod[],
  view: Seconds,
  width: number,
): { name: string; from: number; to: number }[] =>
  faults
    .filter(({ to }) => to >= view.from)
    .map(({ name, from, to }) => ({
      name: escapeInvisible(name),
      from: Math.max(from, view.from),
      to: Math.max(to, from + (2 * (view.to - view.from)) / width),
    }));

interface MeasuredWindow {
  /** The beginning and the end, in seconds. */
  readonly from: number;
  readonly to: number;
  readonly ms: number;
}

/**
 * The segments of one line through windows in the order of time, each from `ms` to `toMs`. The line
 * is level within a window, so that a slow period does not seem to begin early. It takes `slope`
 * seconds on each side of an edge to reach the next window. A segment with `isGap` crosses a time
 * without a value.
 */
export function joinWindows<Window extends MeasuredWindow>(
  windows: readonly Window[],
  slope: number,
): (Window & { from: number; to: number; toMs: number; isGap: boolean })[] {
  const levels = windows.map((window, i) => ({
    ...window,
    from: window.from + (i === 0 ? 0 : slope),
    to: window.to - (i === windows.length - 1 ? 0 : slope),
    toMs: window.ms,
    isGap: false,
  }));
  return levels.flatMap((level, i) => {
    const next = levels[i + 1];
    if (next === undefined) return level;
    const isGap = windows[i + 1]!.from - windows[i]!.to > slope;
    return [level, { ...level, from: level.to, to: next.from, toMs: next.ms, isGap }];
  });
}
