/**
 * Draws the proof of a violation as SVG of a given width. There are four kinds of drawings: the
 * path of a value between nodes, operations as intervals, transactions with their dependencies, and
 * the final state of the replicas.
 *
 * Time runs to the right; events are spaced evenly, because a read of 0.3 ms and a timeout of 1 s
 * must both be visible.
 */

import { isArray, sameJson } from "../../../checker/base/json.js";
import { formatCount } from "../../../checker/base/text.js";
import { assignRows, nameRow } from "../../../checker/counterexample/picture.js";
import { REJECTED, tabulateOrder } from "../../../checker/counterexample/steps.js";
import type { Json } from "../../../checker/history/event.js";
import { findAnsweringNode } from "../../../checker/history/operation.js";
import type { ShownTransaction } from "../../../checker/isolation/details.js";
import type { LongestOrder, ShownOperation } from "../../../checker/linearizability/details.js";
import { isPredicateStep, isReadStep } from "../../../checker/model/signatures.js";
import { markKey, sentenceText } from "../../../checker/sentence.js";
import {
  formatDuration,
  formatJson,
  formatKey,
  formatOperation,
  formatPredicate,
  truncate,
} from "../diagnosis/format.js";
import type { Picture, Violation } from "../diagnosis/violations.js";
import { type Content, EMPTY_HTML, type Html, html } from "./chart/html.js";
import type { ShownViolation } from "./evidence.js";
import type { FaultOnPage, Payload } from "./payload.js";

// All positions and sizes in this file are in pixels.

/** Below this width labels are shorter and stand above their rows. */
const SMALL_WIDTH = 560;
/** The average width of a character in a label. */
const CHARACTER_WIDTH = 7.2;

/** The longest value below a picture, in characters. */
const TEXT_MAX = 2000;

/** Draws the picture of a violation, with its sentences as the text for screen readers. */
export const drawViolation = (
  { violation, picture, caption }: ShownViolation,
  faults: Payload["faults"],
  width: number,
): Html => {
  if (picture.kind === "log") {
    return html`<pre class="log-end" tabindex="0">${picture.lines.join("\n") || "(no output)"}</pre>`;
  }

  let drawn: Drawing;
  if (picture.kind === "path") drawn = drawPath(picture, { violation, faults, width });
  else if (picture.kind === "intervals") drawn = drawIntervals(picture, violation, width);
  else if (picture.kind === "transactions") drawn = drawTransactions(picture, width);
  else drawn = drawReplicas(picture, width);

  const order = picture.kind === "intervals" ? picture.order : undefined;
  const alternative = `${sentenceText(violation.what)} ${sentenceText(violation.why)}`;
  return html`<svg role="group" aria-label="${alternative}" width="${width}" height="${drawn.height}" viewBox="0 0 ${width} ${drawn.height}">${DEFINITIONS}${drawn.content}</svg>${order === undefined ? renderInFull(picture, width < SMALL_WIDTH || caption !== undefined) : renderOrder(order)}`;
};

/** Lists what the labels of a picture may have no room for. */
function renderInFull(picture: Picture, isUnfolded: boolean): Html {
  const describe = (op: ShownOperation): string => {
    const outcome = { ok: "", fail: ", failed", info: ", outcome unknown" }[op.type];
    const took =
      op.end === null || op.end === op.start
        ? ""
        : `, took ${formatDuration((op.end - op.start) / 1e6)}`;
    return `${nameRow(op)}: ${op.key === null ? "" : `${markKey(op.key)} `}${formatOperation(op, TEXT_MAX)}${op.node === null ? "" : ` at ${findAnsweringNode(op)}`}${outcome}${took}`;
  };

  let lines: readonly string[] = [];
  if (picture.kind === "intervals") lines = picture.operations.map(describe);
  if (picture.kind === "path") {
    lines = [picture.source ?? [], picture.write, picture.read].flat().map(describe);
  }
  if (picture.kind === "replicas") {
    lines = picture.replicas.map(({ node, value }) => `${node}: ${value}`);
  }
  if (picture.kind === "transactions") {
    lines = picture.transactions.map(
      ({ name, value }) =>
        `${name}: ${value.map(([f, key, argument]) => `${f} ${formatKey(key)} ${show(argument, TEXT_MAX)}`).join("; ")}`,
    );
  }
  if (lines.length === 0) return EMPTY_HTML;
  return html`<details class="in-full"${isUnfolded ? html` open` : null}><summary>In full</summary><ul>${lines.map((line) => html`<li><code>${line}</code></li>`)}</ul></details>`;
}

interface Drawing {
  readonly height: number;
  readonly content: Content;
}

const ARROW_HEADS = ["write", "bad", "plain"].map(
  (colour) =>
    html`<marker id="arrow-${colour}" viewBox="0 0 8 8" refX="7" refY="4" markerWidth="7" markerHeight="7" orient="auto"><path d="M0 0l8 4-8 4z" class="fill-${colour}"/></marker>`,
);
const DEFINITIONS = html`<defs><pattern id="hatch" width="6" height="6" patternUnits="userSpaceOnUse" patternTransform="rotate(45)"><rect width="6" height="6" class="hatch"/><path d="M0 0v6" class="hatch-line"/></pattern>${ARROW_HEADS}</defs>`;

type Anchor = "start" | "middle" | "end";
const text = (x: number, y: number, words: string, name = "", anchor: Anchor = "start"): Html =>
  html`<text x="${px(x)}" y="${px(y)}" class="${name}" text-anchor="${anchor}">${words}</text>`;
/** Rounds a coordinate to a tenth of a pixel, which keeps the page small. */
const px = (n: number): number => Math.round(n * 10) / 10;
/** Truncates a text to what fits into a width. */
const fit = (words: string, room: number): string =>
  truncate(words, Math.max(2, Math.floor(room / CHARACTER_WIDTH)));
const show = (value: Json, max = 12): string => (value === null ? "nil" : formatJson(value, max));

interface Bar {
  readonly x: number;
  readonly y: number;
  readonly width: number;
  readonly height: number;
  readonly words: string;
  readonly kind: "write" | "read" | "bad" | "failed";
  readonly operation: number;
  /** Set if the database has refused the operation. The bar is then dashed, and begins with a cross. */
  readonly hasFailed?: boolean;
}

/** The attributes with which the keyboard and screen readers reach a part of a picture. */
const asButton = (name: string): Html => html` role="button" tabindex="0" aria-label="${name}"`;

/** Draws an operation as a bar. A click on the bar selects the operation. */
const bar = ({ x, y, width, height, words, kind, operation, hasFailed = false }: Bar): Html =>
  html`<g class="bar ${kind}${hasFailed ? " refused" : ""}" data-operation="${operation}"${asButton(words)}><rect x="${px(x)}" y="${px(y)}" width="${px(width)}" height="${height}" rx="4"/>${text(x + width / 2, y + height / 2 + 4.5, fit(hasFailed ? `✕ ${words}` : words, width - 6), "", "middle")}</g>`;

const arrow = (d: string, colour: "write" | "bad" | "plain", dashed = false): Html =>
  html`<path d="${d}" class="arrow ${colour}${dashed ? " dashed" : ""}" marker-end="url(#arrow-${colour})"/>`;

/* The path of a value */

interface PathContext {
  readonly violation: Violation;
  readonly faults: Payload["faults"];
  readonly width: number;
}

/**
 * Draws four rows: the clients that wrote, the node that acknowledged the write, the node that had
 * not received it, and the client that read there. The fault lies between the two nodes.
 */
const drawPath = (
  { source, write, read }: Extract<Picture, { readonly kind: "path" }>,
  { violation, faults, width }: PathContext,
): Drawing => {
  // The bars of the old write, the new write and the read begin at x0, x1 and x2.
  const small = width < SMALL_WIDTH;
  const left = small ? 30 : 116;
  const tail = small ? 52 : 130;
  const slots = source === null ? 2 : 3;
  const barWidth = small ? Math.min(118, Math.floor((width - left - tail) / slots) - 8) : 118;
  const gap = (width - left - barWidth * slots - tail) / slots;
  const starts = Array.from({ length: slots }, (_, i) => left + gap * (i + 0.6) + barWidth * i);
  const [x0, x1, x2] =
    source === null ? [left, starts[0]!, starts[1]!] : [starts[0]!, starts[1]!, starts[2]!];
  const confirmedX = x1 + barWidth;
  const writes = [{ op: write, x: x1 }];
  if (source !== null) writes.unshift({ op: source, x: x0 });

  // The upper edges of the four rows, and the middle between the nodes.
  const top = 19;
  const writerY = 62;
  const readerY = 116;
  const bottom = 160;
  const middle = (writerY + 20 + readerY) / 2;

  const oldValue = show(violation.observed?.value ?? null);
  const newValue = show(violation.missed?.value ?? null);
  const name = (value: string): string =>
    small || violation.key === null ? value : `${markKey(truncate(violation.key, 12))} = ${value}`;
  const strip = (from: number, to: number, y: number, words: string, kind = ""): Html =>
    html`<rect x="${px(from)}" y="${y}" width="${px(to - from - 1)}" height="20" class="strip ${kind}"/>${text(from + 7, y + 14.5, fit(words, to - from - 8), kind === "" ? "" : "red")}`;

  // A cross at `heldX` marks the message that the fault held. The name of the fault moves to the
  // right of the cross if it would cover it.
  const { delivery } = violation;
  const fault = faults.find(({ id }) => id === delivery?.fault?.id);
  const faultX =
    fault === undefined ? 0 : cutStart(fault, { source, write, left, x0, x1, bars: barWidth });
  const heldX = confirmedX - 8;
  const faultName = fault?.kind ?? "";
  const faultLeft =
    faultX + faultName.length * CHARACTER_WIDTH + 30 > heldX ? heldX + 12 : faultX + 4;

  let late = `${newValue} never arrives`;
  if (delivery !== null && delivery.arrived !== null) {
    const delay = formatDuration((delivery.arrived - delivery.sent) / 1e6);
    late = `${newValue} arrives ${fault === undefined ? "too" : delay} late`;
  }
  const lateWidth = late.length * CHARACTER_WIDTH + 12;

  return {
    height: 208,
    content: [
      fault === undefined
        ? EMPTY_HTML
        : html`<g data-fault="${fault.id}"${asButton(fault.name)}><rect x="${px(faultX)}" y="${writerY + 20}" width="${px(width - faultX)}" height="${readerY - writerY - 20}" fill="url(#hatch)"/></g>`,
      // What a node held is recorded only where it acknowledged a write or answered a read.
      [writerY, readerY].map((y) => html`<path d="M${left} ${y + 10}H${width}" class="row"/>`),
      source === null ? EMPTY_HTML : strip(x0, x0 + barWidth, writerY, name(oldValue)),
      strip(x1, confirmedX, writerY, name(newValue)),
      strip(
        confirmedX,
        x2 + barWidth,
        readerY,
        small ? `no ${newValue}` : `has not received ${newValue}`,
        "old",
      ),
      text(
        left - 8,
        writerY + 14.5,
        truncate(findAnsweringNode(write) ?? "", small ? 4 : 14),
        "",
        "end",
      ),
      text(
        left - 8,
        readerY + 14.5,
        truncate(findAnsweringNode(read) ?? "", small ? 4 : 14),
        "",
        "end",
      ),
      writes.map(({ op, x }) => [
        text(x, top - 7, `client ${op.process}`, "dim"),
        arrow(`M${px(x + barWidth * 0.6)} ${top + 24}V${writerY - 1}`, "write"),
        bar({
          x,
          y: top,
          width: barWidth,
          height: 24,
          words: small ? shorten(op, barWidth) : formatOperation(op, 17),
          kind: "write",
          operation: op.invoked,
        }),
      ]),
      arrow(`M${px(heldX)} ${writerY + 20}V${middle}H${width - 4}`, "bad", true),
      fault === undefined
        ? EMPTY_HTML
        : html`${label(faultLeft, middle, faultName, "purple")}<circle cx="${px(heldX)}" cy="${middle}" r="7" class="fill-bad"/><path d="M${px(heldX - 2.5)} ${middle - 2.5}l5 5m0-5l-5 5" class="cross"/>`,
      small ? EMPTY_HTML : label(width - lateWidth - 18, middle, late, "red"),
      html`<path d="M${px(confirmedX + 0.5)} 5V204" class="moment"/>`,
      text(
        confirmedX - 7,
        198,
        small ? "confirmed" : `write of ${newValue} confirmed`,
        "dim",
        "end",
      ),
      arrow(`M${px(x2 + barWidth * 0.4)} ${readerY + 20}V${bottom - 1}`, "bad"),
      bar({
        x: x2,
        y: bottom,
        width: barWidth,
        height: 24,
        words: small ? shorten(read, barWidth) : formatOperation(read, 17),
        kind: "bad",
        operation: read.invoked,
        hasFailed: read.type === "fail",
      }),
      text(
        x2 + barWidth + 8,
        bottom + 16.5,
        small ? `not ${newValue}` : `misses ${newValue}`,
        "red",
      ),
      text(
        x2,
        bottom + 38,
        `client ${read.process}${read.type === "fail" ? ", failed" : ""}`,
        "dim",
      ),
    ],
  };
};

/** The value matters most, so the name of the operation gives way first. */
function shorten({ f, value }: ShownOperation, barWidth: number): string {
  const shown = show(f === "cas" && isArray(value) ? value[1]! : value);
  const forms = [`${f} ${shown}`, `${f.charAt(0)} ${shown}`];
  return forms.find((form) => fit(form, barWidth - 6) === form) ?? shown;
}

/** Draws a text on a background of its own, centred vertically on `y`. */
const label = (x: number, y: number, words: string, name: string): Html =>
  html`<rect x="${px(x)}" y="${px(y - 9)}" width="${px(words.length * CHARACTER_WIDTH + 12)}" height="18" rx="4" class="ground"/>${text(x + 6, y + 4.5, words, name)}`;

/** The x coordinate at which a fault begins, in its order among the operations. */
const cutStart = (
  fault: FaultOnPage,
  at: {
    readonly source: ShownOperation | null;
    readonly write: ShownOperation;
    readonly left: number;
    readonly x0: number;
    readonly x1: number;
    readonly bars: number;
  },
): number => {
  const begin = fault.from * 1e9;
  if (at.source !== null && begin >= (at.source.end ?? at.source.start) && begin < at.write.start) {
    return at.x0 + at.bars + (at.x1 - at.x0 - at.bars) * 0.35;
  }
  if (begin < at.write.start) return at.left;
  return at.x1 + (begin < (at.write.end ?? begin) ? at.bars * 0.3 : at.bars + 4);
};

/* Operations as bars, one row per client */

const drawIntervals = (
  { operations: proof, order }: Extract<Picture, { readonly kind: "intervals" }>,
  violation: Violation,
  width: number,
): Drawing => {
  const steps = order?.steps.map(({ operation }) => operation) ?? [];
  const rejected = order?.rejected.map(({ operation }) => operation) ?? [];
  const operations =
    order === undefined ? proof : [...steps, ...rejected].sort((a, b) => a.invoked - b.invoked);
  if (operations.length === 0) {
    return { height: 24, content: text(0, 16, "The checker names no operations.", "dim") };
  }

  const small = width < SMALL_WIDTH;
  const left = small && !operations.some(({ isReadBack }) => isReadBack) ? 24 : 116;
  const rows = assignRows(operations);
  const clients = rows.map(([first]) => first!);
  const rowHeight = clients.length > 5 && order === undefined ? 26 : 44;
  const events = operations.flatMap((op) =>
    isOpen(op) ? [op.invoked] : [op.invoked, op.completed ?? op.invoked],
  );
  const at = spread(events, left, width - 8);
  const boxOf = (op: ShownOperation): Box => ({
    x: at(op.invoked),
    end: isOpen(op) ? width : at(op.completed ?? op.invoked),
    y: rows.findIndex((own) => own.includes(op)) * rowHeight + 8,
  });
  const path = traceOrder(steps.map(boxOf), rejected.map(boxOf), order?.earlier ?? 0);

  return {
    height: clients.length * rowHeight + 6,
    content: [
      clients.map((first, i) => [
        html`<path d="M${left} ${i * rowHeight + 20}H${width}" class="row"/>`,
        text(left - 8, i * rowHeight + 24.5, nameRow(first, small ? "" : undefined), "dim", "end"),
      ]),
      path.lines,
      operations.map((op) => {
        const { x, end, y } = boxOf(op);
        const isBad =
          order === undefined
            ? op.invoked === violation.observed?.operation ||
              (violation.observed === null && op === operations.at(-1))
            : rejected.includes(op);
        const isRead = op.f === "read" || op.f === "dequeue" || op.f === "drain";
        let kind: "read" | "write" | "bad" = "write";
        const hasFailed = op.type === "fail";
        // A failed operation has only observed the state, as a read does.
        if (isBad) kind = "bad";
        else if (isRead || hasFailed) kind = "read";

        const words = describeWithin(op, end - x - 6);
        const under = [
          op.node === null ? "" : truncate(findAnsweringNode(op)!, 12),
          op.type === "info" ? "outcome unknown" : "",
          hasFailed ? "failed" : "",
        ];
        return [
          bar({
            x,
            y,
            width: Math.max(4, end - x),
            height: rowHeight > 30 ? 24 : 20,
            words,
            kind,
            operation: op.invoked,
            hasFailed,
          }),
          rowHeight > 30 && order === undefined
            ? text(
                x + 1,
                y + 35,
                fit(under.filter((each) => each !== "").join(", "), Math.max(40, end - x)),
                "dim",
              )
            : EMPTY_HTML,
        ];
      }),
      path.marks,
    ],
  };
};

interface Box {
  readonly x: number;
  readonly end: number;
  readonly y: number;
}

/**
 * Draws a legal order of operations: a numbered point below each step, at a time at which the step
 * can have taken effect, and a line through the points. Dashed lines lead from the last point to
 * the rejected operations, which cannot come next. `earlier` counts the steps that are not drawn.
 */
function traceOrder(steps: readonly Box[], rejected: readonly Box[], earlier: number) {
  const points = steps.map(({ y }, i) => {
    const from = Math.max(...steps.slice(0, i + 1).map(({ x }) => x));
    const to = Math.min(
      ...[...steps.slice(i), ...rejected.filter(({ end }) => end > from)].map(({ end }) => end),
    );
    return {
      x: from + ((to - from) * (i + 2)) / (steps.length + 3),
      y: y + 29,
      mark: String(earlier + i + 1),
    };
  });

  const last = points.at(-1);
  const ends = rejected.map(({ x, end, y }) => ({
    x: Math.max((x + end) / 2, Math.min(end, (last?.x ?? 0) + 30)),
    y: y + 29,
  }));

  const connect = (corners: readonly { x: number; y: number }[], name: string): Html =>
    html`<polyline points="${corners.map(({ x, y }) => `${px(x)},${y}`).join(" ")}" class="arrow ${name}"/>`;
  const mark = ({ x, y }: { x: number; y: number }, words: string, name: string): Html =>
    html`<g class="step ${name}"><rect x="${px(x - 4 - words.length * 4)}" y="${y - 8}" width="${8 + words.length * 8}" height="16" rx="8"/>${text(x, y + 4, words, "", "middle")}</g>`;

  return {
    lines:
      last === undefined
        ? null
        : [connect(points, "order"), ends.map((end) => connect([last, end], "bad dashed"))],
    marks: [
      points.map((point) => mark(point, point.mark, "")),
      ends.map((end) => mark(end, "✕", "bad")),
    ],
  };
}

const renderOrder = (order: LongestOrder): Html =>
  html`<table class="order"><thead><tr><th scope="col">Step</th><th scope="col">The longest legal order found</th><th scope="col">State after it</th></tr></thead><tbody>${tabulateOrder(
    order,
  ).map(
    ({ mark, text: what, state }) =>
      html`<tr class="${state === null ? "invalid" : ""}"><td>${mark}</td><td>${what}</td><td>${state === null ? REJECTED : html`<code>${state}</code>`}</td></tr>`,
  )}</tbody></table>`;

/** Describes an operation as `read → 23`, or as `r 23` if there is too little room. */
const describeWithin = (op: ShownOperation, room: number): string => {
  const unknown = op.type === "info" ? " ?" : "";
  const long = formatOperation(op, 60) + unknown;
  const hasInitial = op.f === "read" || op.f === "write";
  const value = op.f === "read" && op.type !== "ok" ? "?" : show(op.value, 60) + unknown;
  return hasInitial && !op.hasOthers && long.length * CHARACTER_WIDTH > room
    ? `${op.f.charAt(0)} ${value}`
    : long;
};

/** Whether an operation may still take effect, so that its bar extends to the right edge. */
const isOpen = (op: ShownOperation): boolean => op.completed === null || op.type === "info";

/**
 * Distributes events between two x coordinates in their order, and returns the position of each.
 * `weigh` gives the relative room between an event and the next one.
 */
const spread = (
  events: readonly number[],
  from: number,
  to: number,
  weigh: (event: number) => number = () => 1,
): ((event: number) => number) => {
  const margin = 0.15;
  const sorted = [...new Set(events)].sort((a, b) => a - b);
  const offsets = new Map<number, number>();
  let length = margin;
  for (const event of sorted) {
    offsets.set(event, length);
    length += event === sorted.at(-1) ? margin : weigh(event);
  }

  return (event) => from + ((offsets.get(event) ?? 0) / Math.max(1, length)) * (to - from);
};

/* Transactions, and what each of them missed */

const TRANSACTIONS_MAX = 8;
/** The room that a micro-operation should have, and the least room that it gets. */
const CELL_WIDTH = 100;
const CELL_WIDTH_MIN = 44;

const drawTransactions = (
  { transactions: allTransactions, edges }: Extract<Picture, { readonly kind: "transactions" }>,
  width: number,
): Drawing => {
  const small = width < SMALL_WIDTH;
  const left = small ? 0 : 116;
  const transactions = allTransactions.slice(0, TRANSACTIONS_MAX);
  const roomyRowHeight = small ? 112 : 100;
  const rowHeight = transactions.length > 4 ? 68 : roomyRowHeight;
  const top = small ? 18 : 6;

  // The boxes need room for their text, and a gap between two of them only has to be visible.
  const spans = transactions.map(({ invoked, completed }) => [
    invoked ?? -1,
    completed ?? Number.MAX_SAFE_INTEGER,
  ]);
  const isInBox = (event: number): boolean =>
    spans.some(([begin, end]) => begin! <= event && event < end!);
  const at = spread(spans.flat(), left, width, (event) => (isInBox(event) ? 1 : 0.2));

  // Draw a box for each transaction, and note where its steps are, so that arrows can find them.
  const cells = new Map<string, { readonly x: number; readonly y: number }>();
  const boxes = transactions.map((txn, i) => {
    const x = Math.max(left + 1, at(txn.invoked ?? -1));
    const end = Math.min(width - 1, at(txn.completed ?? Number.MAX_SAFE_INTEGER));
    const y = top + i * rowHeight;
    const involved = edges.flatMap(({ from, to, fromMop, toMop }) => [
      ...(from === txn.name && fromMop !== null ? [fromMop] : []),
      ...(to === txn.name && toMop !== null ? [toMop] : []),
    ]);
    const shown = chooseCells(txn, new Set(involved), end - x);

    const cell = (end - x - 8) / Math.max(1, shown.length);
    return html`<g class="transaction" data-operation="${txn.invoked ?? txn.completed ?? -1}"><rect x="${px(x)}" y="${y}" width="${px(end - x)}" height="42" rx="6"/>${shown.map(
      (position, j) => {
        const [f, key, value] = txn.value[position]!;
        const place = { x: x + 4 + j * cell, y: y + 5 };
        cells.set(`${txn.name} ${position}`, { x: place.x + cell / 2, y: y + 21 });
        const involvedKind = isReadStep(f) ? "bad" : "write";
        const kind = involved.includes(position) ? involvedKind : "failed";
        const words = formatMicroOperation(
          [f, key, value],
          Math.floor((cell - 12) / CHARACTER_WIDTH),
          findElement(txn.value[position]!, { transactions, edges }),
        );
        return bar({
          ...place,
          width: cell - 4,
          height: 32,
          words,
          kind,
          operation: txn.invoked ?? txn.completed ?? -1,
        });
      },
    )}</g>${small ? label(Math.min(x, width - 110), y - 9, `${txn.name}, client ${txn.process}`, "dim") : [text(left - 8, y + 18, txn.name, "", "end"), text(left - 8, y + 34, `client ${txn.process}`, "dim", "end")]}`;
  });

  const arrows = edges.flatMap(({ from, to, fromMop, toMop, kind, key, nextValue }, i) => {
    const fromRow = transactions.findIndex(({ name }) => name === from);
    const toRow = transactions.findIndex(({ name }) => name === to);
    if (fromRow === -1 || toRow === -1 || fromRow === toRow) return [];

    const pointsDown = toRow > fromRow;
    const locateEnd = (
      index: number,
      mop: number | null,
      isStart: boolean,
    ): { readonly x: number; readonly y: number } => {
      const txn = transactions[index]!;
      const known = mop === null ? undefined : cells.get(`${txn.name} ${mop}`);
      const y = top + index * rowHeight + (isStart === pointsDown ? 42 : 0);
      if (known !== undefined) return { x: known.x, y };
      const event = isStart ? (txn.completed ?? Number.MAX_SAFE_INTEGER) : (txn.invoked ?? -1);
      return { x: Math.min(width - 8, Math.max(left + 8, at(event))), y };
    };
    const start = locateEnd(fromRow, fromMop, true);
    const end = locateEnd(toRow, toMop, false);

    // Two writes to a key have an arrow in each direction if either order leads to a contradiction.
    // Each of these arrows is an assumption, not a fact.
    const isAssumed = edges.some(
      (other) =>
        kind === "ww" &&
        other.kind === kind &&
        other.from === to &&
        other.to === from &&
        other.key === key,
    );
    const words = isAssumed
      ? "if it wrote first"
      : (EDGE_WORDS[kind]?.replace("%", show(nextValue, 10)) ?? kind);

    // Arrows in opposite directions cross in the middle, so labels are placed near the start of
    // each arrow.
    const share = Math.abs(fromRow - toRow) > 1 ? 0.18 : 0.24 + (i % 2) * 0.06;
    const middle = {
      x: start.x + (end.x - start.x) * share,
      y: start.y + (end.y - start.y) * share,
    };
    const x = Math.min(
      width - words.length * CHARACTER_WIDTH - 12,
      Math.max(0, middle.x - (words.length * CHARACTER_WIDTH + 12) / 2),
    );

    const isBad = kind === "rw" || kind === "rwp" || kind === "differs" || kind === "own";
    return [
      arrow(
        `M${px(start.x)} ${start.y}L${px(end.x)} ${end.y}`,
        isBad ? "bad" : "plain",
        isBad || isAssumed,
      ),
      label(x, middle.y, words, isBad ? "red" : "dim"),
    ];
  });

  const omitted = allTransactions.length - transactions.length;
  const height = top + (transactions.length - 1) * rowHeight + 44;
  const more =
    omitted === 0 ? EMPTY_HTML : text(left, height + 16, `and ${omitted} more transactions`, "dim");
  return { height: omitted === 0 ? height : height + 22, content: [boxes, arrows, more] };
};

/** The label of each kind of edge. The % stands for the value that was missed. */
const EDGE_WORDS: { readonly [kind: string]: string } = {
  rw: "misses %",
  rwp: "misses the row",
  wr: "is read by",
  ww: "is overwritten by",
  realtime: "ends before",
  process: "same client, earlier",
  own: "contradicts",
  differs: "contradicts",
};

/**
 * Chooses the micro-operations (the reads and writes of a transaction) to draw in `room` pixels:
 * all if they fit, or else only those that are part of the proof.
 */
const chooseCells = (
  { value }: ShownTransaction,
  involved: ReadonlySet<number>,
  room: number,
): readonly number[] => {
  const positions = value.map((_, i) => i);
  if (positions.length * CELL_WIDTH <= room) return positions;
  const chosen = positions.filter((i) => involved.has(i));
  return (chosen.length === 0 ? positions : chosen).slice(
    0,
    Math.max(1, Math.floor(room / CELL_WIDTH_MIN)),
  );
};

type MicroOperation = ShownTransaction["value"][number];

/**
 * The position of the element that matters in a list that was read: the first in which it differs from
 * another read of its key, or else the last that the proof names, or else its last.
 */
function findElement(
  [f, key, list]: MicroOperation,
  { transactions, edges }: Omit<Extract<Picture, { readonly kind: "transactions" }>, "kind">,
): number {
  if (f !== "r" || !isArray(list)) return -1;

  const ofKey = transactions.flatMap(({ value }) => value).filter((step) => sameJson(step[1], key));
  const others = ofKey.flatMap(([name, , value]) =>
    name === "r" && isArray(value) ? [value] : [],
  );
  const differing = list.findIndex((element, i) =>
    others.some((other) => i < other.length && !sameJson(other[i]!, element)),
  );
  const repeated = list.findIndex(
    (element, i) => list.findIndex((one) => sameJson(one, element)) < i,
  );
  const named = [
    ...edges
      .filter((edge) => sameJson(edge.key, key))
      .flatMap(({ value, nextValue }) => [value, nextValue]),
    ...ofKey.flatMap(([name, , value]) => (name === "append" ? [value] : [])),
  ];
  const last = list.findLastIndex((element) => named.some((one) => sameJson(one, element)));
  return [differing, repeated, last].find((place) => place >= 0) ?? list.length - 1;
}

const formatMicroOperation = (
  [f, key, value]: MicroOperation,
  room: number,
  element: number,
): string => {
  const name = markKey(formatKey(key));
  if (f === "w" && value === null) return `delete ${name}`;

  if (isPredicateStep(f)) {
    const rows = Object.keys(value ?? {}).length;
    const rowCount = rows === 0 ? "none" : formatCount(rows, "row");
    const long = `${f} ${formatPredicate(f, key)} → ${rowCount}`;
    return long.length <= room ? long : `${f} → ${rowCount}`;
  }

  if (f !== "r") {
    let long: string;
    if (f === "append") long = `append ${show(value)} to ${name}`;
    else if (f === "w") long = `write ${show(value)} to ${name}`;
    else long = `${f} ${name} ${show(value)}`;

    return long.length <= room ? long : `${name} ${f === "w" ? "=" : "+"} ${show(value)}`;
  }

  // A long list is shown around the element that matters, which is the last thing to give way.
  const excerpt = (before: number): string => {
    if (!isArray(value) || value.length === 0) return show(value, 16);
    const from = Math.max(0, element - before);
    const shown = value.slice(from, element + 1).map((each) => show(each));
    return `[${from > 0 ? "… " : ""}${shown.join(", ")}${element < value.length - 1 ? " …" : ""}]`;
  };
  const whole = isArray(value) && value.length <= 2 ? show(value, 16) : excerpt(1);
  const forms = [`read ${name} → ${whole}`, `${name} → ${whole}`, `${name} → ${excerpt(0)}`];
  return forms.find(({ length }) => length <= room) ?? excerpt(0).replaceAll(" ", "");
};

/* The final state of the replicas */

const drawReplicas = (
  { replicas }: Extract<Picture, { readonly kind: "replicas" }>,
  width: number,
): Drawing => {
  const columns = Math.max(1, Math.min(replicas.length, Math.floor(width / 130)));
  const cell = width / columns;
  return {
    height: Math.ceil(replicas.length / columns) * 64,
    content: replicas.map(({ node, value, differs }, i) => {
      const x = (i % columns) * cell;
      const y = Math.floor(i / columns) * 64;
      return html`<g class="replica${differs ? " differs" : ""}" data-node="${node}"${asButton(`${node}: ${truncate(value, 60)}`)}>${text(x + 1, y + 14, truncate(node, 20), "dim")}<rect x="${px(x + 1)}" y="${y + 20}" width="${px(cell - 10)}" height="32" rx="4"/>${text(x + 11, y + 40.5, fit(value, cell - 34), differs ? "red" : "")}</g>`;
    }),
  };
};
