/**
 * The timeline: trials, faults, nodes, stale reads and operations over one time range, on a canvas.
 *
 * The timeline is a stack of lanes, one for each of these things. The lane of operations has a row
 * for each client, node or key, and a row has tracks so that concurrent operations do not cover
 * each other.
 *
 * Operations narrower than a few pixels are merged into bins of one pixel, so that the time for
 * drawing depends on the width and not on the number of operations. The most remarkable operation
 * in a bin decides its colour.
 */

import { formatCount } from "../../../../checker/base/text.js";
import { markKey } from "../../../../checker/sentence.js";
import {
  escapeInvisible,
  formatDuration,
  formatNumber,
  formatTime,
} from "../../diagnosis/format.js";
import type { FaultOnPage, Payload } from "../payload.js";
import { NODE_STATES } from "../plot-legend.js";
import { writeNames } from "./names.js";
import { createFilter, FAILED, type Operations, UNKNOWN_AGE_MS } from "./operations.js";
import type { View } from "./view.js";

const COLOURS = [
  "bg",
  "soft",
  "ink",
  "dim",
  "line",
  "edge",
  "bad",
  "warn",
  "good",
  "tail",
  "write",
  "quiet",
  "fault",
  "fault-soft",
  "on",
  "font",
] as const;
type Colour = (typeof COLOURS)[number];

interface Lane {
  readonly name: string;
  readonly y: number;
  readonly height: number;
}

interface Period {
  readonly y: number;
  readonly height: number;
  readonly colour: Colour;
  readonly isFilled: boolean;
  readonly labels: readonly string[];
}

/** What is at a position of the timeline. */
export type Hit =
  | { readonly operation: number }
  | { readonly fault: FaultOnPage }
  | { readonly text: string }
  | null;

/** Concurrent operations of one node or key are packed into at most this many tracks. */
const TRACKS = 4;

// All sizes are in pixels.

/** The height of the time axis. */
const AXIS = 22;
/** The width of a bin of stale reads. */
const BIN = 4;
/** The height of a labelled period of a node. */
const PERIOD = 14;
/** The height of a track of faults. */
const FAULT_TRACK = 20;
/** The height of a row of operations. Rows of nodes and keys have several tracks. */
const ROW = { client: 14, node: 44, key: 44 } as const;
/** The limits of the height of all rows of operations together. */
const OPERATIONS_MIN = 42;
const OPERATIONS_MAX = 280;
/** An operation that is at least this wide gets a bar of its own. */
const WIDE = 3;
/** A page that is narrower than this gets the small layout. */
const SMALL_PAGE = 620;
/** With more nodes than this, there is no lane of nodes. */
const NODES_MAX = 16;

// How remarkable an operation is. The highest level in a pixel decides its colour.
const FILTERED = 1;
const UNREMARKABLE = 2;
const WRITTEN = 3;
const UNKNOWN = 4;
const WRONG = 5;

export class Timeline {
  readonly #payload: Payload;
  readonly #operations: Operations;
  readonly #plot: HTMLCanvasElement;
  readonly #overview: HTMLCanvasElement;
  readonly #heads: HTMLElement;
  readonly #box: HTMLElement;
  #colours = new Map<Colour, string>();
  #lanes = new Map<string, Lane>();
  #rowNames: readonly string[] = [];
  /** What the names of the rows stand for. */
  #rowKind: View["rows"] = "client";
  #rowOf: Uint32Array = new Uint32Array();
  #tracks: Uint8Array = new Uint8Array();
  #trackCount = 1;
  /** Track of each fault, so that overlapping faults do not cover each other. */
  readonly #faultTracks: readonly number[];
  #left = 0;
  #top = 0;
  #width = 0;
  #height = 0;
  #isSmall = false;

  constructor(payload: Payload, operations: Operations) {
    this.#payload = payload;
    this.#operations = operations;
    this.#faultTracks = packFaults(payload.faults);
    this.#plot = document.getElementById("plot") as HTMLCanvasElement;
    this.#overview = document.getElementById("overview") as HTMLCanvasElement;
    this.#heads = document.getElementById("heads") as HTMLElement;
    this.#box = document.getElementById("lanes") as HTMLElement;
  }

  get width(): number {
    return this.#width;
  }

  /** Computes the sizes of all lanes. Call this after a change of size, theme or rows. */
  layOut(view: View): void {
    const style = getComputedStyle(document.documentElement);
    this.#colours = new Map(
      COLOURS.map((name) => [name, style.getPropertyValue(`--${name}`).trim()]),
    );
    this.#assignRows(view);

    const { clientWidth } = this.#box;
    this.#isSmall = clientWidth < SMALL_PAGE;
    this.#left = this.#isSmall ? 44 : 168;
    this.#width = Math.max(50, clientWidth - this.#left - (this.#isSmall ? 12 : 20));
    // On a narrow page the overview is a scrubber at the lower edge.
    this.#top = this.#isSmall ? 0 : 32;

    // Stack the lanes. On a narrow page their names stand above them.
    const above = this.#isSmall ? 16 : 0;
    let y = AXIS;
    this.#lanes = new Map();
    for (const [id, name, height] of this.#listLanes(view)) {
      y += above;
      this.#lanes.set(id, { name, y, height });
      y += height + 7;
    }
    this.#height = y;
    this.#box.style.height = `${this.#top + y}px`;

    place(this.#plot, {
      left: this.#left,
      top: this.#top,
      width: this.#width,
      height: this.#height,
    });
    const overviewWidth = this.#isSmall ? clientWidth : this.#width;
    place(this.#overview, {
      left: this.#isSmall ? 0 : this.#left,
      top: this.#isSmall ? null : 2,
      width: overviewWidth,
      height: this.#isSmall ? 34 : 26,
    });
    this.#nameLanes();
  }

  /** The lanes that have something to show, from top to bottom. */
  #listLanes(view: View): readonly (readonly [id: string, name: string, height: number])[] {
    const { faults, stale, violations, nodes, lanes } = this.#payload;
    const hasStaleReads = (stale?.count ?? 0) > 0;
    const wanted: [string, string, number][] = [];

    if (lanes.trials.length > 0) wanted.push(["trials", "Trials", (this.#isSmall ? 4 : 3) * 12]);
    if (faults.length > 0) {
      wanted.push(["faults", "Faults", (Math.max(...this.#faultTracks) + 1) * FAULT_TRACK]);
    }

    const doNodesFit = nodes.length > 0 && nodes.length <= NODES_MAX;
    if (doNodesFit && (lanes.states.length > 0 || hasStaleReads)) {
      // A leader may be cut off, so leading has a track of its own.
      const tracks = lanes.states.some(({ state }) => state === "leader") ? 2 : 1;
      wanted.push(["nodes", "Nodes", nodes.length * (PERIOD * tracks + 4)]);
    }

    if (hasStaleReads) wanted.push(["stale", "Stale reads", 56]);
    else if (violations.length > 0) wanted.push(["violations", "Violations", 27]);

    const rowsHeight = Math.max(OPERATIONS_MIN, this.#rowNames.length * ROW[view.rows]);
    wanted.push(["operations", "Operations", Math.min(OPERATIONS_MAX, rowsHeight)]);
    return wanted;
  }

  /** Gives each operation its row, and its track within that row. */
  #assignRows({ rows }: View): void {
    const { count, thread, threads, node, nodes, key, keys, start, duration } = this.#operations;
    let grouping: [Uint32Array, string[]];
    if (rows === "node") grouping = [node, nodes.slice(1)];
    else if (rows === "key") grouping = [key, keys.slice(1)];
    else grouping = [thread, threads.map(String)];

    const [column, names] = grouping;
    this.#rowKind = rows;
    this.#rowNames = names;
    // Number 0 of a text column stands for none.
    this.#rowOf = rows === "client" ? column : column.map((each) => each - 1);
    this.#tracks = new Uint8Array(count);
    this.#trackCount = rows === "client" ? 1 : TRACKS;
    if (rows === "client") return;

    // An operation takes the first track that is free when it begins, or else the last one.
    const free = new Float64Array(names.length * TRACKS);
    for (let i = 0; i < count; i++) {
      const row = this.#rowOf[i]!;
      if (row >= names.length) continue;
      let track = 0;
      while (track < TRACKS - 1 && free[row * TRACKS + track]! > start[i]!) track++;
      this.#tracks[i] = track;
      free[row * TRACKS + track] = start[i]! + duration[i]!;
    }
  }

  #nameLanes(): void {
    const heads = [...this.#lanes].map(([id, { name, y }]) => {
      const head = document.createElement("div");
      head.append(Object.assign(document.createElement("b"), { textContent: name }));
      head.append(Object.assign(document.createElement("span"), { id: `head-${id}` }));
      head.style.top = `${y + this.#top - (this.#isSmall ? 16 : 1)}px`;
      if (this.#isSmall) Object.assign(head.style, { display: "flex", gap: "8px", width: "90%" });
      return head;
    });
    this.#heads.replaceChildren(...heads, ...this.#nameRows());
  }

  /** Creates the names of the rows, as buttons that filter by the row. */
  #nameRows(): readonly HTMLElement[] {
    const named = (
      laneId: string,
      kind: string,
      names: readonly string[],
    ): readonly HTMLElement[] => {
      const lane = this.#lanes.get(laneId);
      if (lane === undefined || names.length === 0) return [];

      const height = lane.height / names.length;
      // If the rows are too low for a name each, only every n-th row is named.
      const every = Math.ceil(ROW.client / height);
      return names.flatMap((name, i) => {
        if (i % every !== 0) return [];

        const button = Object.assign(document.createElement("button"), {
          type: "button",
          textContent: escapeInvisible(
            kind === "client" && !this.#isSmall ? `client ${name}` : name,
          ),
        });
        button.dataset[kind] = name;
        if (this.#isSmall) Object.assign(button.style, { left: "4px", width: "35px" });
        button.style.top = `${lane.y + this.#top + (i + 0.5) * height - 7.5}px`;
        return [button];
      });
    };

    return [
      ...named("operations", this.#rowKind, this.#rowNames),
      ...named("nodes", "node", this.#payload.nodes),
    ];
  }

  #colour(name: Colour): string {
    return this.#colours.get(name) ?? "";
  }

  draw(view: View): void {
    const context = this.#plot.getContext("2d");
    if (context === null) return;

    const ratio = devicePixelRatio || 1;
    context.setTransform(ratio, 0, 0, ratio, 0, 0);
    context.clearRect(0, 0, this.#width, this.#height);
    context.font = `11px ${this.#colour("font")}`;
    context.textBaseline = "middle";

    const x = (seconds: number): number =>
      ((seconds - view.from) / (view.to - view.from)) * this.#width;
    this.#shadeFaults(context, x);
    this.#drawAxis(context, view, x);
    this.#drawTrials(context, view, x);
    this.#drawFaults(context, x);
    const summary = this.#drawOperations(context, view, x);
    this.#drawNodes(context, summary, x);
    this.#drawStale(context, summary, x);
    this.#drawViolations(context, view, x);
    this.#writeFigures(summary);
    this.#drawOverview(view);
  }

  #shadeFaults(context: CanvasRenderingContext2D, x: (seconds: number) => number): void {
    context.fillStyle = this.#colour("fault-soft");
    for (const { from, to } of this.#payload.faults) {
      const left = Math.max(0, x(from));
      context.fillRect(
        left,
        AXIS - 4,
        Math.max(0, Math.min(this.#width, x(to)) - left),
        this.#height,
      );
    }
  }

  #drawTrials(context: CanvasRenderingContext2D, view: View, x: (seconds: number) => number): void {
    const lane = this.#lanes.get("trials");
    if (lane === undefined) return;

    const { trials } = this.#payload.lanes;
    context.fillStyle = this.#colour("edge");
    for (const { from } of trials) context.fillRect(Math.round(x(from)), lane.y, 1, this.#height);

    const names = document.getElementById("lanes-names")!;
    Object.assign(names.style, { left: `${this.#left}px`, top: `${this.#top + lane.y}px` });
    writeNames(names, trials, { view, width: this.#width });
  }

  #drawFaults(context: CanvasRenderingContext2D, x: (seconds: number) => number): void {
    for (const [i, { name, kind, from, to }] of this.#payload.faults.entries()) {
      const y = this.#lanes.get("faults")!.y + this.#faultTracks[i]! * FAULT_TRACK;
      const labels = [name, kind];
      this.#drawPeriod(context, [x(from), x(to)], {
        y,
        height: 18,
        colour: "fault",
        isFilled: true,
        labels,
      });
    }
  }

  /** Draws a bar between two positions. */
  #drawPeriod(
    context: CanvasRenderingContext2D,
    [from, to]: readonly [number, number],
    period: Period,
  ): void {
    const { y, height, colour, isFilled, labels } = period;
    const left = Math.max(-1, from);
    const right = Math.min(this.#width + 1, Math.max(from + 3, to));
    if (right <= left) return;

    context.fillStyle = this.#colour(colour);
    context.fillRect(left, y, right - left, height);
    context.fillStyle = this.#colour("bg");
    if (!isFilled) context.fillRect(left + 1, y + 1, right - left - 2, height - 2);
    context.fillStyle = this.#colour(isFilled ? "on" : "ink");
    writeLabel(context, labels, [left, right], y + height / 2);
  }

  #drawAxis(
    context: CanvasRenderingContext2D,
    { from, to }: View,
    x: (seconds: number) => number,
  ): void {
    // Labels are at least 76 pixels apart.
    const step = chooseStep(((to - from) / this.#width) * 76);
    const digits = Math.max(0, -Math.floor(Math.log10(step) + 1e-9));

    for (let i = Math.ceil(from / step); i * step <= to; i++) {
      const at = Math.round(x(i * step)) + 0.5;
      context.fillStyle = this.#colour("line");
      context.fillRect(at - 0.5, AXIS - 6, 1, this.#height);

      context.fillStyle = this.#colour("dim");
      if (at < 16) context.textAlign = "left";
      else if (at > this.#width - 24) context.textAlign = "right";
      else context.textAlign = "center";
      context.fillText(`${(i * step).toFixed(digits)} s`, at, 8);
    }
    context.textAlign = "left";
  }

  /** Draws the operations lane, and counts what the other lanes show. */
  #drawOperations(
    context: CanvasRenderingContext2D,
    view: View,
    x: (seconds: number) => number,
  ): Summary {
    const operations = this.#operations;
    const { start, duration, outcome, staleMs, isProof, isRead, node } = operations;
    const lane = this.#lanes.get("operations")!;
    const pixels = Math.ceil(this.#width);
    const rows = this.#rowNames.length;
    const tracks = this.#trackCount;
    const rowHeight = lane.height / Math.max(1, rows);
    const trackHeight = (rowHeight - (tracks === 1 ? 1 : 3)) / tracks;

    // Sort the visible operations. A narrow operation goes into the bin of its pixel. A wide one is
    // appended to `wide` as two numbers, its position and its level.
    const bins = new Uint8Array(pixels * rows * tracks);
    const wide: number[] = [];
    const summary = createSummary(Math.ceil(this.#width / BIN), operations.nodes.length);
    const passes = createFilter(operations, view);
    const perSecond = this.#width / (view.to - view.from);
    const end = operations.firstFrom(view.to);
    for (let i = operations.firstFrom(view.from - operations.longest); i < end; i++) {
      const begin = start[i]!;
      const length = duration[i]!;
      if (begin + length < view.from) continue;

      const at = x(begin);
      const passesFilter = passes(i);
      const stale = staleMs[i]!;
      if (passesFilter && begin >= view.from) {
        const bin = Math.min(summary.bins - 1, Math.floor(at / BIN));
        summary.count++;
        if (stale > 0) {
          summary.stale.push(i);
          summary.staleByNode[bin * operations.nodes.length + node[i]!]!++;
        }
      }

      const row = this.#rowOf[i]!;
      if (row >= rows) continue;
      let level: number = WRITTEN;
      if (!passesFilter) level = FILTERED;
      else if (stale > 0 || isProof[i] === 1) level = WRONG;
      else if (outcome[i] === 2) level = UNKNOWN;
      else if (isRead[i] === 1 || outcome[i] === FAILED) level = UNREMARKABLE;

      if (length * perSecond >= WIDE) {
        wide.push(i, level);
      } else {
        const pixel =
          (row * tracks + this.#tracks[i]!) * pixels +
          Math.max(0, Math.min(pixels - 1, Math.floor(at)));
        if (bins[pixel]! < level) bins[pixel] = level;
      }
    }

    const top = (row: number, track: number): number =>
      lane.y + row * rowHeight + track * trackHeight;
    // Ordinary operations are short and grey, remarkable ones tall and coloured.
    const ordinary = Math.max(1, trackHeight * 0.4);
    const levelColours = (["bg", "line", "quiet", "quiet", "warn", "bad"] as const).map((name) =>
      this.#colour(name),
    );
    for (let track = 0; track < rows * tracks; track++) {
      for (let pixel = 0, next = 0; pixel < pixels; pixel = next) {
        const level = bins[track * pixels + pixel]!;
        // Adjacent pixels of the same kind are drawn as one rectangle, because the number of canvas
        // calls dominates the time.
        next = pixel + 1;
        while (next < pixels && bins[track * pixels + next] === level) next++;
        if (level === 0) continue;

        const height = level >= UNKNOWN ? Math.max(1, trackHeight - 1) : ordinary;
        context.fillStyle = levelColours[level]!;
        const y = top(Math.floor(track / tracks), track % tracks);
        context.fillRect(pixel, y + (trackHeight - height) / 2, next - pixel + 0.3, height);
      }
    }

    for (let j = 0; j < wide.length; j += 2) {
      const i = wide[j]!;
      const left = Math.max(-2, x(start[i]!));
      const width = Math.min(this.#width + 4, x(start[i]! + duration[i]!)) - left;
      const y = top(this.#rowOf[i]!, this.#tracks[i]!);
      this.#drawWide(context, {
        operation: i,
        level: wide[j + 1]!,
        left,
        width,
        y,
        height: trackHeight,
      });
    }

    if (view.selected?.kind === "operation") {
      const i = view.selected.position;
      context.strokeStyle = this.#colour("ink");
      context.lineWidth = 2;
      const width = Math.max(4, duration[i]! * perSecond);
      context.strokeRect(
        x(start[i]!) - 2,
        top(this.#rowOf[i]!, this.#tracks[i]!) - 1,
        width + 4,
        Math.max(5, trackHeight) + 2,
      );
      context.lineWidth = 1;
    }
    return summary;
  }

  /** Draws the bar of one operation, with as much of its text as fits. */
  #drawWide(
    context: CanvasRenderingContext2D,
    bar: {
      readonly operation: number;
      readonly level: number;
      readonly left: number;
      readonly width: number;
      readonly y: number;
      readonly height: number;
    },
  ): void {
    const { operation: i, level, left, width, y, height: room } = bar;
    const height =
      width < 12 && level < UNKNOWN ? Math.max(1.5, room * 0.4) : Math.max(1.5, room - 1);
    let colourName: "write" | "quiet" | "bad" | "warn" | "line" = "quiet";
    if (level === WRONG) colourName = "bad";
    else if (level === UNKNOWN) colourName = "warn";
    else if (level === WRITTEN && width >= 12) colourName = "write";
    else if (level === FILTERED) colourName = "line";

    const colour = this.#colour(colourName);
    const isFilled = level > UNREMARKABLE || width < 12;
    context.beginPath();
    context.roundRect(
      left + 0.5,
      y + (room - height) / 2,
      Math.max(1.5, width - 1),
      height,
      Math.min(3, height / 3),
    );
    context.fillStyle = isFilled ? colour : this.#colour("bg");
    context.fill();
    context.strokeStyle = colour;
    if (!isFilled) context.stroke();

    const space = left + width - Math.max(left, 0) - 9;
    if (height < 10 || space < 12) return;
    const { keys, key, outcome } = this.#operations;
    const keyName = escapeInvisible(keys[key[i]!] ?? "");
    const text = `${outcome[i] === FAILED ? "✕ " : ""}${this.#operations.text(i)}`;
    const fitting = [
      `${keyName && markKey(keyName)} ${text}`.trim(),
      text,
      text.startsWith("txn") ? "" : (text.split(" ").at(-1) ?? ""),
    ].find((each) => context.measureText(each).width <= space);
    const unfilledColour = level === FILTERED ? "dim" : "ink";
    context.fillStyle = this.#colour(isFilled ? "on" : unfilledColour);
    if (fitting !== undefined) context.fillText(fitting, Math.max(left, 0) + 5, y + room / 2 + 0.5);
  }

  /** Draws the states of each node, and below them the times at which it returned stale values. */
  #drawNodes(
    context: CanvasRenderingContext2D,
    summary: Summary,
    x: (seconds: number) => number,
  ): void {
    const lane = this.#lanes.get("nodes");
    if (lane === undefined) return;

    const { nodes, lanes } = this.#payload;
    const rowHeight = lane.height / nodes.length;
    for (const { node, state, from, to } of lanes.states) {
      const y =
        lane.y +
        nodes.indexOf(node) * rowHeight +
        (state === "leader" ? 1 : rowHeight - PERIOD - 3);
      this.#drawPeriod(context, [x(from), x(to)], {
        ...NODE_STATES[state],
        y,
        height: PERIOD - 1,
        labels: [state],
      });
    }

    const known = this.#operations.nodes;
    for (const [row, name] of nodes.entries()) {
      const bottom = lane.y + (row + 1) * rowHeight;
      context.fillStyle = this.#colour("line");
      context.fillRect(0, bottom - 1, this.#width, 1);
      context.fillStyle = this.#colour("bad");
      for (let bin = 0; bin < summary.bins && known.includes(name); bin++) {
        if (summary.staleByNode[bin * known.length + known.indexOf(name)]! > 0) {
          context.fillRect(bin * BIN, bottom - 4, BIN, 4);
        }
      }
    }
  }

  /** Draws each stale read as a dot. The staler the read, the higher the dot. */
  #drawStale(
    context: CanvasRenderingContext2D,
    { stale }: Summary,
    x: (seconds: number) => number,
  ): void {
    const lane = this.#lanes.get("stale");
    if (lane === undefined) return;

    const { staleMs, isProof, start } = this.#operations;
    const axisMaxMs = stale.reduce((max, i) => Math.max(max, staleMs[i]!), 1) * 1.08;
    context.fillStyle = this.#colour("bad");
    for (const i of stale) {
      const radius = isProof[i] === 1 ? 3.4 : 1.7;
      context.beginPath();
      context.arc(
        x(start[i]!),
        lane.y + lane.height - (staleMs[i]! / axisMaxMs) * lane.height,
        radius,
        0,
        2 * Math.PI,
      );
      context.fill();
    }
    context.fillStyle = this.#colour("line");
    context.fillRect(0, lane.y + lane.height, this.#width, 1);
  }

  /** Marks each violation in its lane, and the chosen one with a line through all lanes. */
  #drawViolations(
    context: CanvasRenderingContext2D,
    view: View,
    x: (seconds: number) => number,
  ): void {
    const lane = this.#lanes.get("violations");
    context.fillStyle = this.#colour("bad");
    for (const [i, { violation }] of this.#payload.violations.entries()) {
      const at = x(violation.time / 1e9);
      const isChosen = i === view.violation;
      if (lane !== undefined) {
        context.fillRect(at - 2, lane.y + (isChosen ? 2 : 7), 4, isChosen ? 20 : 10);
      }

      if (!isChosen || at < 0 || at > this.#width) continue;
      context.fillRect(Math.round(at), AXIS - 6, 1, this.#height);
      context.beginPath();
      context.moveTo(at - 5, AXIS - 7);
      context.lineTo(at + 5, AXIS - 7);
      context.lineTo(at, AXIS - 1);
      context.fill();
    }
  }

  /** Writes the counts for the visible range and filter below the names of the lanes. */
  #writeFigures(summary: Summary): void {
    const { violations } = this.#payload;
    const { staleMs, count } = this.#operations;
    const separator = this.#isSmall ? ", " : "\n";
    const oldest = summary.stale.reduce((most, i) => Math.max(most, staleMs[i]!), 0);
    const age = oldest === UNKNOWN_AGE_MS ? "" : `${separator}up to ${formatDuration(oldest)} old`;
    const staleCount = summary.stale.length;
    writeHead("stale", staleCount === 0 ? "none" : `${formatNumber(staleCount)}${age}`);
    writeHead("violations", formatCount(violations.length, "example"));
    writeHead(
      "operations",
      summary.count === count
        ? formatNumber(count)
        : `${formatNumber(summary.count)}${separator}of ${formatNumber(count)}`,
    );
  }

  /** Draws the whole run with its faults and violations, and a frame around the visible range. */
  #drawOverview({ from, to }: View): void {
    const context = this.#overview.getContext("2d");
    if (context === null) return;

    const ratio = devicePixelRatio || 1;
    const width = this.#overview.width / ratio;
    const height = this.#overview.height / ratio;
    const { seconds, faults, violations, stale } = this.#payload;
    const x = (time: number): number => (time / seconds) * width;

    context.setTransform(ratio, 0, 0, ratio, 0, 0);
    context.fillStyle = this.#colour("soft");
    context.fillRect(0, 0, width, height);

    context.fillStyle = this.#colour("fault");
    context.globalAlpha = 0.28;
    for (const fault of faults) {
      context.fillRect(x(fault.from), 0, Math.max(1, x(fault.to) - x(fault.from)), height);
    }
    context.globalAlpha = 1;

    // A bar for every two pixels shows the stale reads there, or else the violations.
    const counts = new Uint16Array(Math.ceil(width / 2) + 1);
    const count = (time: number): void => void counts[Math.floor(x(time) / 2)]!++;
    if (stale !== null && stale.count > 0) {
      const { staleMs, start } = this.#operations;
      for (const [i, ms] of staleMs.entries()) if (ms > 0) count(start[i]!);
    } else {
      for (const { violation } of violations) count(violation.time / 1e9);
    }
    context.fillStyle = this.#colour("bad");
    for (const [i, barCount] of counts.entries()) {
      if (barCount > 0) {
        context.fillRect(i * 2, height, 1.5, -Math.min(height - 4, 5 + barCount * 2.5));
      }
    }

    const left = x(from);
    const right = x(to);
    context.fillStyle = this.#colour("bg");
    context.globalAlpha = 0.72;
    context.fillRect(0, 0, left, height);
    context.fillRect(right, 0, width - right, height);
    context.globalAlpha = 1;
    context.strokeStyle = this.#colour("ink");
    context.strokeRect(left + 0.5, 0.5, Math.max(3, right - left - 1), height - 1);
  }

  /** Finds what is at a position of the plot, which is given in pixels. */
  hit(view: View, at: number, y: number): Hit {
    const time = view.from + (at / this.#width) * (view.to - view.from);
    const slack = (4 / this.#width) * (view.to - view.from);
    const isInLane = (id: string): boolean => {
      const lane = this.#lanes.get(id);
      return lane !== undefined && y >= lane.y - 3 && y <= lane.y + lane.height + 3;
    };

    if (isInLane("faults")) {
      const track = Math.floor((y - this.#lanes.get("faults")!.y) / FAULT_TRACK);
      const fault = this.#payload.faults.find(
        ({ from, to }, i) =>
          this.#faultTracks[i] === track && from <= time + slack && time - slack <= to,
      );
      return fault === undefined ? null : { fault };
    }

    const { nodes, lanes } = this.#payload;
    const isNow = ({ from, to }: { from: number; to: number }): boolean =>
      from <= time + slack && time - slack <= to;
    if (isInLane("trials")) {
      const trial = lanes.trials.find(isNow);
      return {
        text:
          trial === undefined ? "waiting for recovery, and reading back" : `trial: ${trial.name}`,
      };
    }

    if (isInLane("nodes")) {
      const { y: top, height } = this.#lanes.get("nodes")!;
      const name = nodes[Math.floor(((y - top) / height) * nodes.length)];
      const lines = lanes.states
        .filter((period) => period.node === name && isNow(period))
        .map(({ node, state, from, to, source }) => {
          const times = [...new Set([from, to])].map((each) => formatTime(each * 1e9, 1));
          return `${node} ${state}, ${times.join(" to ")} (${source})`;
        });
      return lines.length === 0 ? null : { text: lines.join("\n") };
    }

    const operations = this.#operations;
    const lane = this.#lanes.get("operations")!;
    const place = ((y - lane.y) / lane.height) * this.#rowNames.length;
    const isStaleLane = isInLane("stale");
    if (!isStaleLane && place < 0) return null;

    // Find the nearest stale read, or the nearest operation in the track under the pointer.
    const track = Math.min(this.#trackCount - 1, Math.floor((place % 1) * this.#trackCount));
    let nearest = -1;
    let nearestDistance = slack;
    const end = operations.firstFrom(time + slack);
    for (let i = operations.firstFrom(time - operations.longest - slack); i < end; i++) {
      const isCandidate = isStaleLane
        ? operations.staleMs[i] !== 0
        : this.#rowOf[i] === Math.floor(place) && this.#tracks[i] === track;
      if (!isCandidate) continue;

      const start = operations.start[i]!;
      const last = isStaleLane ? start : start + operations.duration[i]!;
      const distance = time < start ? start - time : Math.max(0, time - last);
      if (distance <= nearestDistance) {
        nearest = i;
        nearestDistance = distance;
      }
    }
    return nearest === -1 ? null : { operation: nearest };
  }
}

/** What is counted of the operations that begin in the visible range and pass the filter. */
interface Summary {
  count: number;
  readonly bins: number;
  /** The positions of the stale reads. */
  readonly stale: number[];
  /** The number of stale reads by bin and node, at the index `bin * nodes + node`. */
  readonly staleByNode: Uint32Array;
}

const createSummary = (bins: number, nodes: number): Summary => ({
  count: 0,
  bins,
  stale: [],
  staleByNode: new Uint32Array(bins * nodes),
});

/**
 * Writes the first label that fits between two positions, or else the beginning of the last label.
 */
function writeLabel(
  context: CanvasRenderingContext2D,
  labels: readonly string[],
  [from, to]: readonly [number, number],
  y: number,
): void {
  const left = Math.max(0, from);
  const last = labels.at(-1)!.slice(0, 60);
  const beginnings = Array.from(
    { length: Math.max(0, last.length - 3) },
    (_, i) => `${last.slice(0, -1 - i)}…`,
  );
  const label = [...labels, ...beginnings].find(
    (text) => context.measureText(text).width + 6 < to - left,
  );
  if (label !== undefined) context.fillText(escapeInvisible(label), left + 4, y + 0.5);
}

const writeHead = (lane: string, text: string): void => {
  const head = document.getElementById(`head-${lane}`);
  if (head !== null && head.textContent !== text) head.textContent = text;
};

const FAULT_TRACKS = 3;

/** Gives each fault the first track that is free when it begins, or else the last one. */
const packFaults = (faults: readonly FaultOnPage[]): readonly number[] => {
  const free = Array.from({ length: FAULT_TRACKS }, () => 0);
  return faults.map(({ from, to }) => {
    const firstFree = free.findIndex((end) => end <= from);
    const track = firstFree === -1 ? FAULT_TRACKS - 1 : firstFree;
    free[track] = Math.max(free[track]!, to);
    return track;
  });
};

/** The smallest round step, 1, 2 or 5 times a power of ten, that is not below `least`. */
const chooseStep = (least: number): number => {
  const power = 10 ** Math.floor(Math.log10(least));
  return power * ([1, 2, 5, 10].find((factor) => factor * power >= least) ?? 10);
};

/** Positions a canvas, and gives it as many pixels as the screen has there. */
const place = (
  canvas: HTMLCanvasElement,
  at: {
    readonly left: number;
    readonly top: number | null;
    readonly width: number;
    readonly height: number;
  },
): void => {
  const ratio = devicePixelRatio || 1;
  canvas.style.left = `${at.left}px`;
  canvas.style.top = at.top === null ? "" : `${at.top}px`;
  canvas.style.width = `${at.width}px`;
  canvas.style.height = `${at.height}px`;
  canvas.width = Math.round(at.width * ratio);
  canvas.height = Math.round(at.height * ratio);
};
