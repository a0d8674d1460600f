/**
 * Handles the pointer and the wheel on the timeline. Dragging zooms into a range, dragging with
 * Shift or a finger pans, and the wheel zooms at the pointer.
 */

import type { Hit, Timeline } from "./timeline.js";
import type { View } from "./view.js";

export interface PointerOptions {
  readonly timeline: Timeline;
  readonly seconds: number;
  readonly view: () => View;
  readonly zoomTo: (from: number, to: number) => void;
  readonly zoom: (factor: number, around: number) => void;
  /** Moves the range by this many seconds. */
  readonly pan: (by: number) => void;
  readonly choose: (hit: Hit) => void;
  readonly describe: (hit: Hit) => string | null;
}

/** A pointer that moved fewer pixels than this has clicked. */
const CLICK_PX = 4;
/** The zoom for each pixel that the wheel turns, as the logarithm of its factor. */
const ZOOM_PER_PIXEL = 0.002;
/** An edge of the overview's window can be grabbed from this many pixels away. */
const HANDLE_PX = 10;

export const listenToPointer = (options: PointerOptions): void => {
  const { timeline, view } = options;
  const plot = document.getElementById("plot") as HTMLCanvasElement;
  const tip = document.getElementById("tip") as HTMLElement;
  let drag: { readonly kind: "zoom" | "pan"; readonly from: number; last: number } | null = null;

  // The cursor is an element of its own, because redrawing the timeline for every move is slow.
  const cursor = document.getElementById("cursor") as HTMLElement;
  const showCursor = (x: number | null, dragFrom: number | null): void => {
    cursor.hidden = x === null;
    if (x === null) return;
    cursor.classList.toggle("range", dragFrom !== null);
    cursor.style.left = `${plot.offsetLeft + Math.min(x, dragFrom ?? x)}px`;
    cursor.style.width = `${Math.max(1, Math.abs(x - (dragFrom ?? x)))}px`;
  };
  const timeAt = (x: number): number =>
    view().from + (x / timeline.width) * (view().to - view().from);

  plot.addEventListener("pointerdown", (event) => {
    const isPan = event.pointerType === "touch" || event.shiftKey || event.button === 1;
    drag = { kind: isPan ? "pan" : "zoom", from: event.offsetX, last: event.offsetX };
    plot.setPointerCapture(event.pointerId);
    tip.hidden = true;
  });

  plot.addEventListener("pointermove", (event) => {
    const { offsetX: x, offsetY: y } = event;
    if (drag?.kind === "pan") {
      options.pan(timeAt(drag.last) - timeAt(x));
      drag.last = x;
    }
    showCursor(event.pointerType === "touch" ? null : x, drag?.kind === "zoom" ? drag.from : null);

    const text = drag === null ? options.describe(timeline.hit(view(), x, y)) : null;
    tip.hidden = text === null;
    if (text === null) return;

    tip.textContent = text;
    // The tip is to the right of the pointer if there is room, and otherwise to its left.
    const left = plot.offsetLeft + x + 14;
    const fits = left + tip.offsetWidth <= (tip.parentElement?.clientWidth ?? 0) - 8;
    tip.style.left = `${fits ? left : Math.max(0, left - tip.offsetWidth - 26)}px`;
    tip.style.top = `${Math.min(plot.offsetTop + plot.clientHeight - tip.offsetHeight, y + 44)}px`;
  });

  plot.addEventListener("pointerup", ({ offsetX: x, offsetY: y }) => {
    const ended = drag;
    drag = null;
    if (ended === null) return;

    showCursor(x, null);
    if (Math.abs(x - ended.from) < CLICK_PX) {
      options.choose(timeline.hit(view(), x, y));
    } else if (ended.kind === "zoom") {
      options.zoomTo(timeAt(Math.min(x, ended.from)), timeAt(Math.max(x, ended.from)));
    }
  });

  const leave = (): void => {
    drag = null;
    tip.hidden = true;
    showCursor(null, null);
  };
  plot.addEventListener("pointercancel", leave);
  plot.addEventListener("pointerleave", leave);
  plot.addEventListener("dblclick", () => options.zoomTo(0, options.seconds));

  const onWheel = (event: WheelEvent): void => {
    // On a page that scrolls, the wheel belongs to the page unless Ctrl is held.
    const isPageScrollable = document.documentElement.scrollHeight > innerHeight + 2;
    if (isPageScrollable && !event.ctrlKey) return;

    event.preventDefault();
    const isSideways = Math.abs(event.deltaX) > Math.abs(event.deltaY) || event.shiftKey;
    if (isSideways) {
      options.pan(((event.deltaX || event.deltaY) / timeline.width) * (view().to - view().from));
    } else {
      options.zoom(Math.exp(event.deltaY * ZOOM_PER_PIXEL), timeAt(event.offsetX));
    }
  };
  plot.addEventListener("wheel", onWheel, { passive: false });

  listenToOverview(options);
};

/**
 * Handles the overview, a strip that shows the whole run with a window around the visible range.
 * Dragging an edge of the window resizes the range, and dragging elsewhere moves it.
 */
const listenToOverview = ({ seconds, view, zoomTo, pan }: PointerOptions): void => {
  const overview = document.getElementById("overview") as HTMLCanvasElement;
  const timeAt = (x: number): number => (x / overview.clientWidth) * seconds;
  let handle: "from" | "to" | "window" | null = null;
  let last = 0;

  overview.addEventListener("pointerdown", ({ offsetX, pointerId }) => {
    overview.setPointerCapture(pointerId);
    const { from, to } = view();
    const time = timeAt(offsetX);
    const near = timeAt(HANDLE_PX);

    if (Math.abs(time - from) < near) handle = "from";
    else if (Math.abs(time - to) < near) handle = "to";
    else handle = "window";

    last = time;
    if (handle === "window" && (time < from || time > to)) pan(time - (from + to) / 2);
  });

  overview.addEventListener("pointermove", ({ offsetX }) => {
    if (handle === null) return;

    const { from, to } = view();
    const time = timeAt(offsetX);
    if (handle === "from") zoomTo(Math.min(time, to), to);
    else if (handle === "to") zoomTo(from, Math.max(time, from));
    else pan(time - last);
    last = time;
  });

  const release = (): void => {
    handle = null;
  };
  overview.addEventListener("pointerup", release);
  overview.addEventListener("pointercancel", release);
};
