/**
 * Makes the report page interactive. All state is in one `View` (see view.ts). Every click, key and
 * drag calls `change` with a part of the view, which redraws what depends on that part and writes
 * the view into the address of the page.
 */

import { formatCount } from "../../../../checker/base/text.js";
import { markKey } from "../../../../checker/sentence.js";
import {
  escapeInvisible,
  formatDuration,
  formatNumber,
  formatTime,
} from "../../diagnosis/format.js";
import { type Html, html } from "../chart/html.js";
import { describeExample, renderExample, renderVerdict } from "../sections.js";
import type { PageData } from "./data.js";
import { createFilter, type Operations, readOperations, UNKNOWN_AGE_MS } from "./operations.js";
import { renderPanel, renderTabs } from "./panel.js";
import { showPlots } from "./plots.js";
import { listenToPointer } from "./pointer.js";
import { revealProof, revealTimeline, uncover } from "./reveal.js";
import { findStop, listStops, type Stop } from "./stops.js";
import { type Hit, Timeline } from "./timeline.js";
import {
  type Bounds,
  clampRange,
  type RowKind,
  readAddress,
  TABS,
  type View,
  writeAddress,
} from "./view.js";

const KEYS = [
  ["← →", "pan, or go to the next operation of the same row"],
  ["+ −", "zoom"],
  ["0", "whole run"],
  ["n p", "next and previous violation"],
  ["Enter", "select the operation in the middle"],
  ["c d k", "one row per client, node or key"],
  ["Esc", "clear the selection, then the filter"],
  ["drag", "zoom into a range"],
  ["Shift + drag", "pan"],
  ["Ctrl + wheel", "zoom at the pointer"],
] as const;

const ROWS: readonly (readonly [RowKind, string])[] = [
  ["client", "Clients"],
  ["node", "Nodes"],
  ["key", "Keys"],
];
/** Rows by node or key are offered only if there are at most this many. */
const ROWS_MAX = 40;
/** The panel is filled when the range has rested this long, so that panning stays fast. */
const PANEL_REST_MS = 160;
/** A violation or fault is shown with this share of its length on either side. */
const MARGIN = 0.15;
/** A single operation is shown with so many times its length on either side, and a moment with so many seconds. */
const AROUND_OPERATION = 4;
const AROUND_MOMENT = 0.5;
/** The key + shrinks the range to this share of its length, and the key - undoes that. */
const KEY_ZOOM = 0.6;
/** An arrow key pans by this share of the range. */
const KEY_PAN = 0.2;

const element = (id: string): HTMLElement => document.getElementById(id) as HTMLElement;

/**
 * Replaces the content of an element. An `Html` is escaped already. If the focus was in it, it goes to the
 * same control in the new content, or else to the element itself.
 */
function fill(id: string, content: Html): void {
  const box = element(id);
  const focused = box.contains(document.activeElement) ? document.activeElement : null;
  box.innerHTML = content.markup;
  if (!(focused instanceof HTMLElement || focused instanceof SVGElement) || focused === box) return;

  const [same] = [...box.querySelectorAll<HTMLElement>(focused.tagName)].filter(
    ({ dataset }) => JSON.stringify(dataset) === JSON.stringify(focused.dataset),
  );
  if (same === undefined && !box.hasAttribute("tabindex")) box.tabIndex = -1;
  (same ?? box).focus({ preventScroll: true });
}

/** Draws the page, and connects its controls, keys and address to the view. */
export const showPage = async (data: PageData): Promise<void> => {
  const page = new Page(data);
  const help = createHelp();
  listenToClicks(page);
  if (page.payload.violations.length > 0) listenToPicture(element("picture"));
  markNames(element("report"));
  listenToShortcuts(page, help);
  listenToTabKeys(page);
  listenToTimeline(page);

  if (page.view.violation > 0) page.fillVerdict();
  page.showAll();
  followBrowser(page);
  document.documentElement.dataset["timeline"] = "drawn";
};

/** The view, and the parts of the page that are drawn from it. */
class Page {
  readonly payload: PageData["payload"];
  readonly operations: Operations;
  readonly timeline: Timeline;
  readonly stops: readonly Stop[];
  readonly #logs: PageData["details"]["logs"];
  view: View;
  readonly #bounds: Bounds;
  readonly #redrawPlots: () => void;
  /** The animation frame in which the timeline will be drawn, or 0 if none is requested. */
  #frame = 0;
  #panelTimer: ReturnType<typeof setTimeout> | undefined;

  constructor(data: PageData) {
    const { payload } = data;
    const operations = readOperations(data);
    this.stops = listStops(data, operations);
    this.#logs = data.details.logs;
    this.payload = payload;
    this.operations = operations;
    this.#bounds = {
      seconds: payload.seconds,
      defects: payload.violations.map(({ violation }) => violation.signature),
      find: operations.find,
      eventOf: (position) => operations.invoked[position]!,
    };
    this.timeline = new Timeline(payload, operations);
    this.view = readAddress(location.hash, this.#bounds);
    this.#redrawPlots = showPlots({
      payload,
      operations,
      view: () => this.view,
      zoomTo: (from, to) => this.change({ from, to }),
    });
  }

  /** Changes a part of the view, and updates what depends on that part. */
  change(part: Partial<View>): void {
    const before = this.view;
    const next = { ...before, ...part };
    const view = { ...next, ...clampRange(next.from, next.to, this.payload.seconds) };
    this.view = view;
    const isSame = (...names: readonly (keyof View)[]): boolean =>
      names.every((name) => view[name] === before[name]);

    if (!isSame("rows")) this.timeline.layOut(view);
    if (!isSame("violation")) {
      this.fillVerdict();
      this.#fillPicture();
    }
    fillControls(this);

    const dependsOnRange =
      view.selected === null && (view.tab === "operations" || view.tab === "why");
    if (!isSame("tab", "selected", "violation")) {
      this.#fillPanel();
    } else if (dependsOnRange && !isSame("from", "to", "only")) {
      clearTimeout(this.#panelTimer);
      this.#panelTimer = setTimeout(() => this.#fillPanel(), PANEL_REST_MS);
    }

    if (this.#frame === 0) this.#frame = requestAnimationFrame(() => this.#drawTimeline());
    if (!isSame("from", "to", "only")) this.#redrawPlots();

    try {
      history.replaceState(null, "", `#${writeAddress(view, this.#bounds)}`);
    } catch {
      // Browsers limit how often the address may change; the next change writes it.
    }
  }

  showAll(): void {
    this.timeline.layOut(this.view);
    this.#fillPicture();
    fillControls(this);
    this.#fillPanel();
    this.#drawTimeline();
    this.#redrawPlots();
  }

  /** Draws again what depends on the width of the page. */
  followWidth(): void {
    this.timeline.layOut(this.view);
    this.#fillPicture();
    this.#drawTimeline();
    this.#redrawPlots();
  }

  /** Shows the view that the address names. */
  followAddress(): void {
    this.view = readAddress(location.hash, this.#bounds);
    this.fillVerdict();
    this.showAll();
  }

  fillVerdict(): void {
    fill("verdict", renderVerdict(this.payload, this.view.violation));
  }

  #drawTimeline(): void {
    this.#frame = 0;
    this.timeline.draw(this.view);
  }

  #fillPicture(): void {
    const { payload, view } = this;
    const chosen = payload.violations[view.violation];
    if (chosen === undefined) return;

    const [title, note] = describeExample(chosen);
    element("example-title").textContent = title;
    element("example-note").textContent = note;
    const width = Math.floor(element("picture").clientWidth);
    if (width === 0) return;

    fill("picture", renderExample(payload, view.violation, width));
    revealProof(element("picture"));
  }

  #fillPanel(): void {
    const { payload, operations, view } = this;
    element("report").classList.toggle("selected", view.selected !== null);
    fill("tabs", renderTabs(view, payload));
    fill("details", renderPanel(view, { payload, operations, logs: this.#logs }));
  }
}

/** Fills in the buttons around the timeline and the plots, and the range that they show. */
function fillControls({ payload, operations, stops, view }: Page): void {
  const count = stops.length;
  if (count > 1) {
    fill(
      "pager",
      html`<button type="button" data-step="-1" aria-label="Previous violation">‹</button>${formatNumber(findStop(stops, view) + 1)} of ${formatCount(count, "violation")}<button type="button" data-step="1" aria-label="Next violation">›</button>`,
    );
  }

  // Rows by node or key are offered only if there are at least two nodes or keys. The first entry
  // of each list of names does not count, because it stands for "none".
  const groups = ROWS.filter(([kind]) => {
    if (kind === "client") return true;
    const names = kind === "node" ? operations.nodes : operations.keys;
    return names.length > 2 && names.length <= ROWS_MAX;
  });
  fill(
    "rows",
    html`${groups.map(([kind, name]) => html`<button type="button" data-rows="${kind}" aria-pressed="${String(kind === view.rows)}">${name}</button>`)}`,
  );

  const zoomButtons = html`<button type="button" data-zoom="0 ${payload.seconds}">Whole run</button><button type="button" data-scale="2" aria-label="Zoom out">−</button><button type="button" data-scale="0.5" aria-label="Zoom in">+</button>`;
  fill(
    "zoom",
    html`${count === 0 ? null : html`<button type="button" data-step="0">Violation</button>`}${zoomButtons}`,
  );
  fill(
    "filters",
    html`${Object.entries(view.only).map(([kind, value]) => html`<button type="button" data-${kind}="${value}" aria-label="Remove the filter ${kind} ${value}">${kind === "client" ? `client ${value}` : value} ×</button>`)}`,
  );

  const showsWholeRun = view.from <= 0 && view.to >= payload.seconds;
  element("range").textContent = showsWholeRun
    ? `whole run, ${formatTime(payload.seconds * 1e9, 1)}`
    : `${formatTime(view.from * 1e9)} to ${formatTime(view.to * 1e9)} (${formatDuration((view.to - view.from) * 1000)})`;

  if (payload.span === null) return;
  const filters = Object.entries(view.only).map(
    ([kind, value]) => `, only ${kind} ${escapeInvisible(value)}`,
  );
  element("plots-range").textContent = `${element("range").textContent}${filters.join("")}`;
  fill("plots-zoom", zoomButtons);
}

/** Selects the operation at this position, and brings it into the range. Null selects nothing. */
function select(page: Page, position: number | null): void {
  if (position === null) return page.change({ selected: null });

  const { operations, view } = page;
  const start = operations.start[position]!;
  const width = view.to - view.from;
  const isOutside = start < view.from || start > view.to;
  page.change({
    selected: { kind: "operation", position },
    ...(isOutside ? { from: start - width / 2, to: start + width / 2 } : {}),
  });
  element("announce").textContent =
    `Client ${operations.process[position]!}, ${operations.text(position)}, ${formatTime(start * 1e9)}`;
}

/** Goes so many violations on, or back if the number is negative. */
function step(page: Page, by: number): void {
  const { stops, view } = page;
  if (stops.length === 0) return;

  const place = (findStop(stops, view) + by + stops.length) % stops.length;
  goTo(page, stops[place]!);
  element("announce").textContent = `Violation ${place + 1} of ${stops.length}`;
}

function goTo(page: Page, stop: Stop): void {
  const { payload, operations } = page;
  const { selected } = stop;
  const { violation } = payload.violations[stop.violation]!;
  const listTimes = (i: number): readonly number[] => [
    operations.start[i]!,
    operations.start[i]! + operations.duration[i]!,
  ];

  let times: readonly number[];
  if (selected?.kind === "operation") times = listTimes(selected.position);
  else if (selected?.kind === "moment") times = [selected.seconds];
  else {
    times = violation.operations
      .flatMap((event) => operations.find(event) ?? [])
      .flatMap(listTimes);
  }
  // A violation without a time is about the whole run.
  if (selected === null) {
    times =
      violation.time === 0 && times.length === 0
        ? [0, payload.seconds]
        : [...times, violation.time / 1e9];
  }

  const from = Math.min(...times);
  const to = Math.max(...times);
  const least = to === from ? AROUND_MOMENT : 0.0005;
  const margin = Math.max(least, (to - from) * (selected === null ? MARGIN : AROUND_OPERATION));

  // A filter that hides the violation would leave an empty frame.
  const shown =
    selected?.kind === "operation"
      ? [selected.position]
      : violation.operations.flatMap((event) => operations.find(event) ?? []);
  const isHidden = !shown.every(createFilter(operations, page.view));
  page.change({
    ...(isHidden && { only: {} }),
    violation: stop.violation,
    selected,
    tab: "why",
    from: from - margin,
    to: to + margin,
  });
}

function selectFault(page: Page, id: string): void {
  const fault = page.payload.faults.find((each) => each.id === id);
  if (fault === undefined) return;

  const margin = (fault.to - fault.from) * MARGIN;
  page.change({
    selected: { kind: "fault", id },
    from: fault.from - margin,
    to: fault.to + margin,
  });
}

function toggleFilter(page: Page, kind: RowKind, value: string): void {
  const { [kind]: old, ...others } = page.view.only;
  page.change({ only: old === value ? others : { ...others, [kind]: value } });
}

/** Multiplies the length of the range by `factor`. The time `around` stays in its place. */
function zoom(page: Page, factor: number, around = (page.view.from + page.view.to) / 2): void {
  const { from, to } = page.view;
  page.change({ from: around - (around - from) * factor, to: around + (to - around) * factor });
}

function pan(page: Page, seconds: number): void {
  const { view, payload } = page;
  page.change(clampRange(view.from + seconds, view.to + seconds, payload.seconds));
}

/** Selects the next or previous operation in the same row, or pans if no operation is selected. */
function move(page: Page, direction: number): void {
  const { operations, view } = page;
  if (view.selected?.kind !== "operation") {
    return pan(page, (view.to - view.from) * (direction * KEY_PAN));
  }

  const { position } = view.selected;
  const columns = { client: operations.thread, node: operations.node, key: operations.key };
  const column = columns[view.rows];
  for (let i = position + direction; i >= 0 && i < operations.count; i += direction) {
    if (column[i] === column[position]) return select(page, i);
  }
}

function listenToClicks(page: Page): void {
  const { payload, operations } = page;
  /** The handler for a click on an element with the attribute `data-NAME`, by that name. */
  const handlers: { readonly [name: string]: (value: string, target: HTMLElement) => void } = {
    operation: (event) => select(page, operations.find(Number(event))),
    fault: (id) => selectFault(page, id),
    client: (value) => toggleFilter(page, "client", value),
    node: (value) => toggleFilter(page, "node", value),
    key: (value) => toggleFilter(page, "key", value),
    tab: (value) =>
      page.change({ tab: TABS.find((each) => each === value) ?? "why", selected: null }),
    rows: (value) => page.change({ rows: ROWS.find(([kind]) => kind === value)?.[0] ?? "client" }),
    violation: (value) => goTo(page, page.stops[Number(value)]!),
    step: (value) => step(page, Number(value)),
    scale: (value) => zoom(page, Number(value)),
    zoom: (value) => {
      const [from = 0, to = payload.seconds] = value.split(" ").map(Number);
      page.change({ from, to });
    },
    back: () => page.change({ selected: null }),
    copy: (what, target) =>
      void copy(what === "link" ? location.href : (payload.command ?? ""), target),
  };

  const selector = Object.keys(handlers)
    .map((name) => `[data-${name}]`)
    .join(",");
  element("report").addEventListener("click", ({ target }) => {
    const control =
      target instanceof Element ? target.closest<HTMLElement | SVGElement>(selector) : null;
    const [name, value] =
      Object.entries(control?.dataset ?? {}).find(([each]) => each in handlers) ?? [];
    if (control === null || name === undefined) return;

    // These change only the timeline and the plots, which may be far away.
    const isRemote =
      ["zoom", "client", "node", "key"].includes(name) &&
      control.closest("#timeline, #performance") === null;
    handlers[name]?.(value ?? "", control as HTMLElement);
    if (isRemote) revealTimeline();
    else uncover(control.closest("#timeline") ? element("lanes") : control);
  });
}

function listenToPicture(picture: HTMLElement): void {
  // The parts of a picture are no real buttons, so no key clicks them by itself.
  picture.addEventListener("keydown", (event) => {
    if (!(event.target instanceof SVGElement) || !["Enter", " "].includes(event.key)) return;
    event.preventDefault();
    event.target.dispatchEvent(new MouseEvent("click", { bubbles: true }));
  });
  picture.addEventListener("change", () => revealProof(picture));
}

/** Fills the dialog that lists the keys, and connects its button. */
function createHelp(): HTMLDialogElement {
  const help = element("shortcuts") as HTMLDialogElement;
  fill(
    "shortcuts",
    html`<dl>${KEYS.map(([key, meaning]) => html`<dt>${key}</dt><dd>${meaning}</dd>`)}</dl><form method="dialog" class="actions"><button>Close</button></form>`,
  );
  element("help").addEventListener("click", () => help.showModal());
  return help;
}

function listenToShortcuts(page: Page, help: HTMLDialogElement): void {
  const { payload, operations } = page;
  const shortcuts: { readonly [key: string]: () => void } = {
    ArrowLeft: () => move(page, -1),
    ArrowRight: () => move(page, 1),
    "+": () => zoom(page, KEY_ZOOM),
    "=": () => zoom(page, KEY_ZOOM),
    "-": () => zoom(page, 1 / KEY_ZOOM),
    "0": () => page.change({ from: 0, to: payload.seconds }),
    c: () => page.change({ rows: "client" }),
    d: () => page.change({ rows: "node" }),
    k: () => page.change({ rows: "key" }),
    Enter: () =>
      select(
        page,
        Math.min(operations.count - 1, operations.firstFrom((page.view.from + page.view.to) / 2)),
      ),
  };
  const globalShortcuts: typeof shortcuts = {
    n: () => stepInView(1),
    p: () => stepInView(-1),
    "?": () => help.showModal(),
  };
  const stepInView = (by: number): void => {
    step(page, by);
    const hasPicture = page.view.selected === null;
    if (page.stops.length === 0) return;

    if (hasPicture) element("example").scrollIntoView({ block: "nearest" });
    else revealTimeline();
  };

  const listen = (keys: typeof shortcuts) => (event: KeyboardEvent) => {
    const act = event.ctrlKey || event.metaKey || event.altKey ? undefined : keys[event.key];
    if (act === undefined || help.open) return;
    event.preventDefault();
    act();
    if (keys === shortcuts) uncover(element("lanes"));
  };
  element("plot").addEventListener("keydown", listen(shortcuts));
  addEventListener("keydown", listen(globalShortcuts));

  // Following this link would replace the view in the address.
  document.querySelector(".skip")!.addEventListener("click", (event) => {
    event.preventDefault();
    element("plot").focus();
  });

  addEventListener("keydown", ({ key }) => {
    if (key !== "Escape" || help.open) return;
    page.change(page.view.selected === null ? { only: {} } : { selected: null });
  });
}

/** The arrow keys go from tab to tab. */
function listenToTabKeys(page: Page): void {
  element("tabs").addEventListener("keydown", (event) => {
    const direction = { ArrowLeft: -1, ArrowRight: 1 }[event.key];
    if (direction === undefined) return;

    const tabs = [...element("tabs").querySelectorAll<HTMLElement>("[role=tab]")];
    const current = tabs.findIndex((tab) => tab.dataset["tab"] === page.view.tab);
    const next = (current + direction + tabs.length) % tabs.length;
    page.change({
      tab: TABS.find((each) => each === tabs[next]?.dataset["tab"]) ?? "why",
      selected: null,
    });
    element("tabs").querySelector<HTMLElement>("[aria-selected=true]")?.focus();
  });
}

function listenToTimeline(page: Page): void {
  listenToPointer({
    timeline: page.timeline,
    seconds: page.payload.seconds,
    view: () => page.view,
    zoomTo: (from, to) => page.change({ from, to }),
    zoom: (factor, around) => zoom(page, factor, around),
    pan: (seconds) => pan(page, seconds),
    choose: (hit) => {
      if (hit === null || "text" in hit) return select(page, null);
      if ("fault" in hit) return selectFault(page, hit.fault.id);

      select(page, hit.operation);
      uncover(element("lanes"));
    },
    describe: (hit) => describeHit(hit, page.operations),
  });
}

/** Draws the page again when its width, its address or its theme changes, and for printing. */
function followBrowser(page: Page): void {
  // This element has the width of the lanes but no height, so `layOut`, which changes the height of
  // the lanes, does not trigger the observer again.
  new ResizeObserver(() => page.followWidth()).observe(element("heads"));

  addEventListener("hashchange", () => page.followAddress());
  matchMedia("(prefers-color-scheme: dark)").addEventListener("change", () => page.showAll());

  // The page is printed in the light theme.
  const root = document.documentElement;
  const print = (isPrinting: boolean): void => {
    if (isPrinting) root.dataset["theme"] = "light";
    else delete root.dataset["theme"];
    page.showAll();
  };
  addEventListener("beforeprint", () => print(true));
  addEventListener("afterprint", () => print(false));
}

/** The tip for what is under the pointer. */
function describeHit(hit: Hit, operations: Operations): string | null {
  if (hit === null) return null;
  if ("text" in hit) return hit.text.split("\n").map(escapeInvisible).join("\n");
  if ("fault" in hit) {
    const { name, from, to, description } = hit.fault;
    return escapeInvisible(`${name}, for ${formatDuration((to - from) * 1000)}\n${description}`);
  }

  const i = hit.operation;
  const key = operations.keys[operations.key[i]!] ?? "";
  const node = operations.nodes[operations.node[i]!] ?? "";
  const outcome = ["", " (failed)", " (unknown outcome)"][operations.outcome[i]!] ?? "";
  const start = formatTime(operations.start[i]! * 1e9, 4);
  const lines = [
    `client ${operations.process[i]!}: ${key && markKey(key)} ${operations.text(i)}${outcome}`,
    `${node} at ${start}, took ${formatDuration(operations.duration[i]! * 1000)}`,
  ];

  const staleMs = operations.staleMs[i]!;
  if (staleMs === UNKNOWN_AGE_MS) lines.push("stale");
  else if (staleMs > 0) lines.push(`stale: overwritten ${formatDuration(staleMs)} earlier`);
  return escapeInvisible(lines.join("\n"));
}

/** Copies a text, and shows the result on its button for a moment. */
const copy = async (text: string, button: HTMLElement): Promise<void> => {
  // A second click may come while the result of the first is shown.
  const before = (button.dataset["label"] ??= button.textContent);
  try {
    await navigator.clipboard.writeText(text);
    button.textContent = "Copied";
  } catch {
    button.textContent = "Not permitted";
  }
  setTimeout(() => (button.textContent = before), 1200);
};

/**
 * Highlights all occurrences of a client, node, key or fault while the pointer is on one of them.
 */
const markNames = (report: HTMLElement): void => {
  const kinds = ["client", "node", "key", "fault"] as const;
  const mark = (event: Event, isMarked: boolean): void => {
    const target =
      event.target instanceof Element
        ? event.target.closest<HTMLElement>(kinds.map((kind) => `[data-${kind}]`).join(","))
        : null;
    const kind = kinds.find((each) => target?.dataset[each] !== undefined);
    if (target === null || kind === undefined) return;

    for (const each of report.querySelectorAll<HTMLElement>(`[data-${kind}]`)) {
      if (each.dataset[kind] === target.dataset[kind]) each.classList.toggle("marked", isMarked);
    }
  };

  report.addEventListener("pointerover", (event) => mark(event, true));
  report.addEventListener("pointerout", (event) => mark(event, false));
};
