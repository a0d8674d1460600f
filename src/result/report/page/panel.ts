/** The panel beside the timeline: tabs, and the details of the selected operation or fault. */

import { OPERATION_KINDS } from "../../../../checker/run/performance-details.js";
import { markKey } from "../../../../checker/sentence.js";
import { capitalize, formatDuration, formatTime, truncate } from "../../diagnosis/format.js";
import { type Content, EMPTY_HTML, type Html, html } from "../chart/html.js";
import type { DatedLog } from "../dated-logs.js";
import { renderLogsAround } from "../logs-section.js";
import type { Payload } from "../payload.js";
import {
  countText,
  drawFault,
  formatRecovery,
  renderAllChecks,
  renderCoverage,
  renderSetup,
  renderWhy,
} from "../sections.js";
import { createFilter, FAILED, OK, type Operations, UNKNOWN_AGE_MS } from "./operations.js";
import { TABS, type Tab, type View } from "./view.js";

export interface PanelData {
  readonly payload: Payload;
  readonly operations: Operations;
  readonly logs: readonly DatedLog[];
}

export const renderTabs = ({ tab }: View, { violations }: Payload): Html => {
  const names: { readonly [tab in Tab]: string } = {
    why: violations.length === 0 ? "Coverage" : "Why",
    checks: "Checks",
    operations: "Operations",
    setup: "Setup",
  };
  return html`${TABS.map(
    (each) =>
      html`<button type="button" role="tab" data-tab="${each}" aria-controls="details" aria-selected="${String(each === tab)}" tabindex="${each === tab ? 0 : -1}">${names[each]}</button>`,
  )}`;
};

/** Renders what is selected, or else the chosen tab. */
export const renderPanel = (view: View, data: PanelData): Html => {
  const { payload } = data;
  if (view.selected?.kind === "operation") return renderOperation(view.selected.position, data);
  if (view.selected?.kind === "fault") return renderFault(view.selected.id, data);
  if (view.selected?.kind === "moment") return renderMoment(view.selected.seconds, view, data);
  if (view.tab === "checks") return renderAllChecks(payload);
  if (view.tab === "operations") return renderList(view, data);
  if (view.tab === "setup") return renderSetup(payload);
  return html`${renderWhy(payload, view.violation)}${renderShares(view, data)}${renderCoverage(payload)}`;
};

const BACK = html`<button type="button" data-back>← Back</button>`;
const fact = (name: string, value: Content): Html => html`<dt>${name}</dt><dd>${value}</dd>`;
const OUTCOMES = ["succeeded", "failed", "unknown: it may or may not have taken effect"];

/** The details of an operation list this many earlier writes to its key. */
const WRITES_MAX = 4;

const renderOperation = (i: number, { payload, operations, logs }: PanelData): Html => {
  const { keys, key, nodes, node, start, duration, process, outcome, staleMs, invoked } =
    operations;
  const keyName = keys[key[i]!] ?? "";
  const nodeName = nodes[node[i]!] ?? "";
  const error = operations.error(i);

  // Collect the latest earlier operations on the same key that may have changed it.
  const writes: number[] = [];
  for (let j = i - 1; j >= 0 && writes.length < WRITES_MAX && key[i]! > 0; j--) {
    const mayHaveWritten = operations.isRead[j] === 0 && outcome[j] !== FAILED;
    if (key[j] === key[i] && mayHaveWritten) writes.unshift(j);
  }

  return html`${BACK}<h2>${keyName === "" ? "" : `${markKey(keyName)}: `}${operations.text(i)}</h2>
<dl>${fact("Client", html`<button type="button" class="name" data-client="${process[i]!}">${process[i]!}</button>`)}
${nodeName === "" ? EMPTY_HTML : fact("Node", html`<button type="button" class="name" data-node="${nodeName}">${nodeName}</button>`)}
${fact("Start", formatTime(start[i]! * 1e9, 4))}${fact("Took", formatDuration(duration[i]! * 1000))}${fact("Outcome", OUTCOMES[outcome[i]!] ?? "")}
${error === "" ? EMPTY_HTML : fact("Error", error)}
${staleMs[i]! > 0 ? fact("Stale", html`<b class="invalid">overwritten ${staleMs[i] === UNKNOWN_AGE_MS ? "" : formatDuration(staleMs[i]!)} before the read began</b>`) : EMPTY_HTML}
${fact("Event", html`<code>#${invoked[i]!}</code>`)}</dl>
${
  writes.length === 0
    ? EMPTY_HTML
    : html`<h2>Writes to ${markKey(keyName)} before it</h2><ul class="list">${writes.map((j) => html`<li><button type="button" data-operation="${invoked[j]!}"><span>${operations.text(j)} by client ${process[j]!}</span><time>−${formatDuration((start[i]! - start[j]!) * 1000)}</time></button></li>`)}</ul>`
}
<div class="actions"><button type="button" data-zoom="${start[i]! - duration[i]! * 4} ${start[i]! + duration[i]! * 5}">Zoom to it</button>${keyName === "" ? EMPTY_HTML : html`<button type="button" data-key="${keyName}">Only ${markKey(truncate(keyName, 20))}</button>`}<button type="button" data-client="${process[i]!}">Only client ${process[i]!}</button></div>
${renderLogsAround(logs, { from: start[i]!, to: start[i]! + duration[i]!, key: keyName, node: nodeName }, payload)}`;
};

/** An occurrence of a violation that is no operation, such as a crash. */
const renderMoment = (seconds: number, view: View, { payload, logs }: PanelData): Html =>
  html`${BACK}<h2>At ${formatTime(seconds * 1e9)}: ${payload.violations[view.violation]?.violation.title ?? ""}</h2>
${renderLogsAround(logs, { from: seconds, to: seconds }, payload)}`;

const renderFault = (id: string, { payload, operations, logs }: PanelData): Html => {
  const fault = payload.faults.find((each) => each.id === id);
  if (fault === undefined) return BACK;

  let stale = 0;
  for (let i = operations.firstFrom(fault.from); i < operations.firstFrom(fault.to); i++) {
    if (operations.staleMs[i]! > 0) stale++;
  }

  const yesOrNo = fault.isEffective ? "yes" : "no";
  return html`${BACK}<h2>${capitalize(fault.name)}</h2>${drawFault(fault)}<dl>${fact("What", fault.description)}${fact("In the files", html`<code>${fault.id}</code>`)}${fact("From", formatTime(fault.from * 1e9))}${fact("Lasted", formatDuration((fault.to - fault.from) * 1000))}
${fact("Took effect", fault.isEffective === null ? "not recorded" : yesOrNo)}${fault.evidence === "" ? EMPTY_HTML : fact("Evidence", fault.evidence)}
${fact("Meanwhile", `${countText(fault.operations, "operation")}${stale === 0 ? "" : `, ${countText(stale, "stale read")}`}`)}
${OPERATION_KINDS.map((kind) => {
  const impact = fault.impact[kind];
  return (
    impact &&
    fact(
      `Downtime of ${kind}s`,
      `${impact.isStalled || (impact.outageMs === 0 && fault.doubt[kind]) ? "?" : formatDuration(impact.outageMs)}; time to recover: ${formatRecovery(impact)}`,
    )
  );
})}</dl>
<div class="actions"><button type="button" data-zoom="${fault.from} ${fault.to}">Zoom to it</button></div>
${renderLogsAround(logs, fault, payload)}`;
};

/** The tab "operations" lists at most this many of the operations in view. */
const LISTED_MAX = 200;
/** With more nodes than this, the shares of stale reads are not broken down by node. */
const SHARE_NODES_MAX = 9;

const renderList = (view: View, { operations }: PanelData): Html => {
  const { start, duration, process, outcome, staleMs, invoked, keys, key } = operations;
  const passes = createFilter(operations, view);

  const listed: number[] = [];
  let count = 0;
  for (let i = operations.firstFrom(view.from); i < operations.firstFrom(view.to); i++) {
    if (!passes(i)) continue;
    count++;
    if (listed.length < LISTED_MAX) listed.push(i);
  }

  const renderRow = (i: number): Html => {
    let took = "unknown";
    if (outcome[i] === OK) took = formatDuration(duration[i]! * 1000);
    else if (outcome[i] === FAILED) took = "failed";

    const keyName = keys[key[i]!] ?? "";
    return html`<tr class="${staleMs[i]! > 0 ? "stale" : ""}"><td><button type="button" data-operation="${invoked[i]!}">${formatTime(start[i]! * 1e9, 4)}</button></td><td>${process[i]!}</td><td>${keyName && markKey(keyName)}  ${operations.text(i)}</td><td>${took}</td></tr>`;
  };
  const note =
    count > LISTED_MAX
      ? `The first ${LISTED_MAX}. Zoom in or filter to narrow them down.`
      : "Zoom or filter the timeline to change this list.";

  return html`<h2>${countText(count, "operation")} in view</h2><p class="note">${note}</p>
<table><thead><tr><th>Start</th><th>Client</th><th>Operation</th><th>Took</th></tr></thead><tbody>${listed.map(renderRow)}</tbody></table>`;
};

/**
 * Shows what the stale reads in view have in common: which share of them happened during a fault or
 * at each node, beside the same share of all reads.
 */
const renderShares = (view: View, { payload, operations }: PanelData): Html => {
  const { staleMs, isRead, outcome, start, node, nodes } = operations;
  const names = payload.nodes.length <= SHARE_NODES_MAX ? payload.nodes : [];
  const passes = createFilter(operations, view);

  // Count the reads in rows. Row 0 has the reads during a fault, and each later row the reads of
  // one node.
  const rowOfNode = nodes.map((name) => names.indexOf(name) + 1);
  const staleByRow = new Uint32Array(names.length + 1);
  const readsByRow = new Uint32Array(names.length + 1);
  let staleCount = 0;
  let count = 0;
  for (let i = operations.firstFrom(view.from); i < operations.firstFrom(view.to); i++) {
    if (isRead[i] === 0 || outcome[i] !== OK || !passes(i)) continue;

    const isStale = staleMs[i]! > 0 ? 1 : 0;
    const isDuringFault = payload.faults.some(
      ({ from, to }) => from <= start[i]! && start[i]! <= to,
    );
    count++;
    staleCount += isStale;
    if (isDuringFault) {
      readsByRow[0]!++;
      staleByRow[0]! += isStale;
    }

    const row = rowOfNode[node[i]!]!;
    if (row === 0) continue;
    readsByRow[row]!++;
    staleByRow[row]! += isStale;
  }
  if (staleCount === 0) return EMPTY_HTML;

  const rows = [
    ...(payload.faults.length > 0 ? [{ row: 0, name: "during a fault" }] : []),
    ...names.map((name, i) => ({ row: i + 1, name: `from ${name}` })),
  ];
  if (rows.length === 0) return EMPTY_HTML;

  return html`<h2>What the stale reads have in common</h2>${rows.map(({ row, name }) => {
    const staleShare = staleByRow[row]! / staleCount;
    const readShare = readsByRow[row]! / count;
    return html`<div class="share"><span>${name}</span><svg viewBox="0 0 100 12" preserveAspectRatio="none" aria-hidden="true"><rect width="${staleShare * 100}" height="7" class="fill-bad"/><rect y="8.5" width="${readShare * 100}" height="3" class="fill-plain"/></svg><b>${Math.round(staleShare * 100)} %</b><span>${Math.round(readShare * 100)} %</span></div>`;
  })}<p class="note">Red: the ${countText(staleCount, "stale read")} in view. Grey: all ${countText(count, "read")} in view that succeeded, also those after the trials.</p>`;
};
