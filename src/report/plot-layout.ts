/** Where the plots show their figures, and the bands and names of faults. */

import type { TimeRange } from "../../checker/run/performance-details.js";
import { escapeInvisible } from "./chart/html.js";
import type { FaultOnPage } from "./payload.js";

interface Seconds {
  readonly from: number;
  readonly to: number;
}

/** The part of a range that the figures cover, and its width in px. Null if there is none. */
export function clipToSpan<View extends Seconds>(view: View, width: number, span: TimeRange | null) {
  if (span === null) return null;
  const [from, to] = [Math.max(view.from, span.fromMs / 1000), Math.min(view.to, span.toMs / 1000)];
  return from < to ? { view: { ...view, from, to }, width: (width * (to - from)) / (view.to - view.from) } : null;
}

const LETTER_PX = 6.5;

/** The name of a fault follows that of the one before, and is left out if its band has no room for it. */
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
      const [name, start] = [escapeInvisible(`${kind} ${id}`), Math.max(from, view.from)];
      const namedAt = Math.max(start, free);
      const nameEnd = namedAt + LETTER_PX * name.length * pixel;
      const isNamed = nameEnd < to;
      if (isNamed) free = nameEnd + LETTER_PX * pixel;
      return { name, from: start, to: to < view.from ? start : Math.max(to, from + 2 * pixel), namedAt, isNamed };
    });
}
