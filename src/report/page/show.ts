/**
 * Makes the report page interactive. All state is in one `View` (see view.ts). Every click, key and
 * drag calls `change` with a part of the view, which redraws what depends on that part and writes
 * the view into the address of the page.
 */

import { markKey } from "../../../checker/sentence.js";
import { escapeInvisible, formatDuration, formatTime } from "../../diagnosis/format.js";
import { type Html, html } from "../chart/html.js";
import { describeExample, renderExample, renderVerdict } from "../sections.js";
import type { PageData } from "./data.js";
import { type Operations, readOperations, UNKNOWN_AGE_MS } from "./operations.js";
import { renderPanel, renderTabs } from "./panel.js";
import { showPlots } from "./plots.js";
import { listenToPointer } from "./pointer.js";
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
/** The key + shrinks the range to this share of its length, and the key - undoes that. */
const KEY_ZOOM = 0.6;
/** An arrow key pans by this share of the range. */
const KEY_PAN = 0.2;

const element = (id: string): HTMLElement => document.getElementById(id) as HTMLElement;
/** Replaces the content of an element. An `Html` is escaped already. */
const fill = (id: string, content: Html): void => void (element(id).innerHTML = content.markup);

/** Draws the page, and connects its controls, keys and address to the view. */
export const showPage = async ({ payload, table }: PageData): Promise<void> => {
  const operations = readOperations(table, payload);
  const bounds: Bounds = {
    seconds: payload.seconds,
    violations: payload.violations.length,
    find: operations.find,
    eventOf: (position) => operations.invoked[position]!,
  };
  const timeline = new Timeline(payload, operations);
  let view: View = readAddress(location.hash, bounds);
  let frame = 0;
  let panelTimer: ReturnType<typeof setTimeout> | undefined;

  const zoomTo = (from: number, to: number): void => change({ from, to });
  const redrawPlots = showPlots({ payload, operations, view: () => view, zoomTo });

  const draw = (): void => {
    frame = 0;
    timeline.draw(view);
  };
  const redraw = (): void => void (frame ||= requestAnimationFrame(draw));

  const fillPicture = (): void => {
    const chosen = payload.violations[view.violation];
    if (chosen === undefined) return;

    const [title, note] = describeExample(chosen.picture);
    element("example-title").textContent = title;
    element("example-note").textContent = note;
    const width = Math.floor(element("picture").clientWidth);
    if (width > 0) fill("picture", renderExample(payload, view.violation, width));
  };

  const fillPanel = (): void => {
    element("report").classList.toggle("selected", view.selected !== null);
    fill("tabs", renderTabs(view, payload));
    fill("details", renderPanel(view, { payload, operations }));
  };

  const fillControls = (): void => {
    const count = payload.violations.length;
    if (count > 1) {
      fill(
        "pager",
        html`<button type="button" data-step="-1" aria-label="Previous violation">‹</button>${view.violation + 1} of ${count}<button type="button" data-step="1" aria-label="Next violation">›</button>`,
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

    const showsAllTime = view.from <= 0 && view.to >= payload.seconds;
    element("range").textContent = showsAllTime
      ? `whole run, ${formatTime(payload.seconds * 1e9, 1)}`
      : `${formatTime(view.from * 1e9)} to ${formatTime(view.to * 1e9)} (${formatDuration((view.to - view.from) * 1000)})`;

    if (payload.span === null) return;
    const filters = Object.entries(view.only).map(
      ([kind, value]) => `, only ${kind} ${escapeInvisible(value)}`,
    );
    element("plots-range").textContent = `${element("range").textContent}${filters.join("")}`;
    fill("plots-zoom", zoomButtons);
  };

  /** Changes a part of the view, and updates what depends on that part. */
  const change = (part: Partial<View>): void => {
    const before = view;
    const next = { ...view, ...part };
    view = { ...next, ...clampRange(next.from, next.to, payload.seconds) };
    const isSame = (...names: readonly (keyof View)[]): boolean =>
      names.every((name) => view[name] === before[name]);

    if (!isSame("rows")) timeline.layOut(view);
    if (!isSame("violation")) {
      fill("verdict", renderVerdict(payload, view.violation));
      fillPicture();
    }
    fillControls();

    const dependsOnRange =
      view.tab === "operations" || (view.tab === "why" && view.selected === null);
    if (!isSame("tab", "selected", "violation")) {
      fillPanel();
    } else if (dependsOnRange && !isSame("from", "to", "only")) {
      clearTimeout(panelTimer);
      panelTimer = setTimeout(fillPanel, PANEL_REST_MS);
    }

    redraw();
    if (!isSame("from", "to", "only")) redrawPlots();

    try {
      history.replaceState(null, "", `#${writeAddress(view, bounds)}`);
    } catch {
      // Browsers limit how often the address may change; the next change writes it.
    }
  };

  const select = (position: number | null): void => {
    if (position === null) return change({ selected: null });

    const start = operations.start[position]!;
    const width = view.to - view.from;
    const isOutside = start < view.from || start > view.to;
    change({
      selected: { kind: "operation", position },
      tab: "why",
      ...(isOutside ? { from: start - width / 2, to: start + width / 2 } : {}),
    });
    element("announce").textContent =
      `Client ${operations.process[position]!}, ${operations.text(position)}, ${formatTime(start * 1e9)}`;
  };

  const goToViolation = (position: number): void => {
    const count = payload.violations.length;
    if (count === 0) return;

    const chosen = (position + count) % count;
    const { violation } = payload.violations[chosen]!;
    const positions = violation.operations.flatMap((event) => operations.find(event) ?? []);
    const from = Math.min(violation.time / 1e9, ...positions.map((i) => operations.start[i]!));
    const to = Math.max(
      violation.time / 1e9,
      ...positions.map((i) => operations.start[i]! + operations.duration[i]!),
    );
    const margin = Math.max(0.0005, (to - from) * MARGIN);
    change({ violation: chosen, selected: null, tab: "why", from: from - margin, to: to + margin });
  };

  const toggleFilter = (kind: RowKind, value: string): void => {
    const { [kind]: old, ...others } = view.only;
    change({ only: old === value ? others : { ...others, [kind]: value } });
  };

  const zoom = (factor: number, around = (view.from + view.to) / 2): void =>
    change({
      from: around - (around - view.from) * factor,
      to: around + (view.to - around) * factor,
    });

  const selectFault = (id: string): void => {
    const fault = payload.faults.find((each) => each.id === id);
    if (fault === undefined) return;

    const margin = (fault.to - fault.from) * MARGIN;
    change({
      selected: { kind: "fault", id },
      tab: "why",
      from: fault.from - margin,
      to: fault.to + margin,
    });
  };

  /** The handler for a click on an element with the attribute `data-NAME`, by that name. */
  const handlers: { readonly [name: string]: (value: string, target: HTMLElement) => void } = {
    operation: (event) => select(operations.find(Number(event))),
    fault: selectFault,
    client: (value) => toggleFilter("client", value),
    node: (value) => toggleFilter("node", value),
    key: (value) => toggleFilter("key", value),
    tab: (value) => change({ tab: TABS.find((each) => each === value) ?? "why", selected: null }),
    rows: (value) => change({ rows: ROWS.find(([kind]) => kind === value)?.[0] ?? "client" }),
    violation: (value) => goToViolation(Number(value)),
    step: (value) => goToViolation(view.violation + Number(value)),
    scale: (value) => zoom(Number(value)),
    zoom: (value) => {
      const [from = 0, to = payload.seconds] = value.split(" ").map(Number);
      change({ from, to });
    },
    back: () => change({ selected: null }),
    copy: (what, target) =>
      void copy(what === "link" ? location.href : (payload.command ?? ""), target),
  };

  const CONTROL_SELECTOR = Object.keys(handlers)
    .map((name) => `[data-${name}]`)
    .join(",");
  element("report").addEventListener("click", ({ target }) => {
    const control =
      target instanceof Element ? target.closest<HTMLElement | SVGElement>(CONTROL_SELECTOR) : null;
    const [name, value] =
      Object.entries(control?.dataset ?? {}).find(([each]) => each in handlers) ?? [];
    if (control !== null && name !== undefined) {
      handlers[name]?.(value ?? "", control as HTMLElement);
    }
  });
  markNames(element("report"));

  const help = element("shortcuts") as HTMLDialogElement;
  fill(
    "shortcuts",
    html`<dl>${KEYS.map(([key, meaning]) => html`<dt>${key}</dt><dd>${meaning}</dd>`)}</dl><form method="dialog" class="actions"><button>Close</button></form>`,
  );
  element("help").addEventListener("click", () => help.showModal());

  const plot = element("plot") as HTMLCanvasElement;
  /** Selects the next or previous operation in the same row. */
  const stepFrom = (position: number, direction: number): void => {
    const columns = { client: operations.thread, node: operations.node, key: operations.key };
    const column = columns[view.rows];
    for (let i = position + direction; i >= 0 && i < operations.count; i += direction) {
      if (column[i] === column[position]) return select(i);
    }
  };
  const pan = (share: number): void => {
    const by = (view.to - view.from) * share;
    change(clampRange(view.from + by, view.to + by, payload.seconds));
  };
  const move = (direction: number): void =>
    view.selected?.kind === "operation"
      ? stepFrom(view.selected.position, direction)
      : pan(direction * KEY_PAN);

  const shortcuts: { readonly [key: string]: () => void } = {
    ArrowLeft: () => move(-1),
    ArrowRight: () => move(1),
    "+": () => zoom(KEY_ZOOM),
    "=": () => zoom(KEY_ZOOM),
    "-": () => zoom(1 / KEY_ZOOM),
    "0": () => change({ from: 0, to: payload.seconds }),
    n: () => goToViolation(view.violation + 1),
    p: () => goToViolation(view.violation - 1),
    c: () => change({ rows: "client" }),
    d: () => change({ rows: "node" }),
    k: () => change({ rows: "key" }),
    Enter: () =>
      select(Math.min(operations.count - 1, operations.firstFrom((view.from + view.to) / 2))),
    "?": () => help.showModal(),
  };

  plot.addEventListener("keydown", (event) => {
    const act = event.ctrlKey || event.metaKey || event.altKey ? undefined : shortcuts[event.key];
    if (act === undefined) return;
    event.preventDefault();
    act();
  });

  addEventListener("keydown", ({ key }) => {
    if (key !== "Escape" || help.open) return;
    change(view.selected === null ? { only: {} } : { selected: null });
  });

  element("tabs").addEventListener("keydown", (event) => {
    const direction = { ArrowLeft: -1, ArrowRight: 1 }[event.key];
    if (direction === undefined) return;

    const tabs = [...element("tabs").querySelectorAll<HTMLElement>("[role=tab]")];
    const current = tabs.findIndex((tab) => tab.dataset["tab"] === view.tab);
    const next = (current + direction + tabs.length) % tabs.length;
    change({
      tab: TABS.find((each) => each === tabs[next]?.dataset["tab"]) ?? "why",
      selected: null,
    });
    element("tabs").querySelector<HTMLElement>("[aria-selected=true]")?.focus();
  });

  listenToPointer({
    timeline,
    seconds: payload.seconds,
    view: () => view,
    zoomTo,
    zoom,
    pan: (by) => change(clampRange(view.from + by, view.to + by, payload.seconds)),
    choose: (hit) => {
      if (hit === null || "text" in hit) return select(null);
      return "fault" in hit ? selectFault(hit.fault.id) : select(hit.operation);
    },
    describe: (hit) => describeHit(hit, operations),
  });

  const showAll = (): void => {
    timeline.layOut(view);
    fillPicture();
    fillControls();
    fillPanel();
    draw();
    redrawPlots();
  };
  if (view.violation > 0) fill("verdict", renderVerdict(payload, view.violation));
  showAll();

  const followSize = new ResizeObserver(() => {
    timeline.layOut(view);
    fillPicture();
    draw();
    redrawPlots();
  });
  // This element has the width of the lanes but no height, so `layOut`, which changes the height of
  // the lanes, does not trigger the observer again.
  followSize.observe(element("heads"));

  const followAddress = (): void => {
    view = readAddress(location.hash, bounds);
    fill("verdict", renderVerdict(payload, view.violation));
    showAll();
  };
  addEventListener("hashchange", followAddress);
  matchMedia("(prefers-color-scheme: dark)").addEventListener("change", showAll);

  // The page is printed in the light theme.
  const root = document.documentElement;
  const print = (isPrinting: boolean): void => {
    if (isPrinting) root.dataset["theme"] = "light";
    else delete root.dataset["theme"];
    showAll();
  };
  addEventListener("beforeprint", () => print(true));
  addEventListener("afterprint", () => print(false));

  root.dataset["timeline"] = "drawn";
};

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
  const before = button.textContent;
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
