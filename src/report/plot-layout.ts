/** Where the plots show their figures, and the bands and names of faults. */

import type { TimeRange } from "../../checker/run/performance-details.js";
import { escapeInvisible } from "../diagnosis/format.js";
import type { FaultOnPage } from "./payload.js";

interface Seconds {
  readonly from: number;
  readonly to: number;
}

/** The part of a range that the figures cover, and its width in px. Null if there is none. */
export function clipToSpan<View extends Seconds>(
  view: View,
  width: number,
  span: TimeRange | null,
) {
  if (span === null) return null;
  const from = Math.max(view.from, span.fromMs / 1000);
  const to = Math.min(view.to, span.toMs / 1000);
  return from < to
    ? { view: { ...view, from, to }, width: (width * (to - from)) / (view.to - view.from) }
    : null;
}

const LETTER_PX = 6.5;

/**
 * The name of a fault follows that of the one before, and is left out if its band has no room for
 * it.
 */
export function listFaultBands(
  faults: readonly Pick<FaultOnPage, "id" | "kind" | "from" | "to">[],
  view: Seconds,
  width: number,
) {
  const pixel = (view.to - view.from) / width;
  let free = view.from;
  return faults
    .toSorted((a, b) => a.from - b.from)
    .map(({ id, kind, from, to }) => {
      const name = escapeInvisible(`${kind} ${id}`);
      const start = Math.max(from, view.from);
      const namedAt = Math.max(start, free);
      const nameEnd = namedAt + LETTER_PX * name.length * pixel;
      const isNamed = nameEnd < to;
      if (isNamed) free = nameEnd + LETTER_PX * pixel;
      return {
        name,
        from: start,
        to: to < view.from ? start : Math.max(to, from + 2 * pixel),
        namedAt,
        isNamed,
      };
    });
}

interface MeasuredWindow {
  /** In seconds. */
  readonly from: number;
  readonly to: number;
  readonly ms: number;
}

/**
 * The segments of one line through windows in the order of time, each from `ms` to `toMs`. The line
 * is level within a window, so that a slow period does not seem to begin early. It takes `slope`
 * seconds on each side of an edge to reach the next window. `isGap`: the segment crosses a time
 * without a value.
 */
export function joinWindows<Window extends MeasuredWindow>(
  windows: readonly Window[],
  slope: number,
) {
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
