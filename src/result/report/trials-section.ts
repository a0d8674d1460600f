/**
 * The table of trials. A trial is one situation of a run, such as a killed leader. Its row shows
 * its faults, which properties held, and its costs: the outages and the time to recover.
 */

import type { History } from "../../../checker/history/operation.js";
import { SERVED } from "../../../checker/run/latency.js";
import {
  describeKeys,
  findFailoverMs,
  listOutages,
  type Outage,
} from "../../../checker/run/outages.js";
import { measurePerformance } from "../../../checker/run/performance.js";
import {
  type FaultImpact,
  OPERATION_KINDS,
  type OperationKind,
  type PerformanceDetails,
  type Service,
} from "../../../checker/run/performance-details.js";
import {
  findDoubt,
  hidesOutage,
  NOT_MEASURED,
  NOT_RETRIED,
  STALLED,
} from "../../../checker/run/performance-text.js";
import { listTrials } from "../../../checker/run/run-record.js";
import { classifyOperations } from "../../../checker/run/samples.js";
import { formatDuration, formatNumber, truncate } from "../diagnosis/format.js";
import { explainTable, listTableCells, type TrialTable } from "../diagnosis/trial-table.js";
import { type Content, EMPTY_HTML, type Html, html } from "./chart/html.js";
import type { FaultOnPage } from "./payload.js";
import { drawFault, formatRecovery } from "./sections.js";

/** The row of a trial draws only a few faults. If it has more, each of them gets a row. */
const PICTURES_MAX = 2;

/**
 * Renders the trials. If kvtest did not record the history, `table` is null and the faults are
 * listed.
 */
export function renderTrials(
  table: TrialTable | null,
  faults: readonly FaultOnPage[],
  history: History,
): Html {
  if (table === null && faults.length === 0) return EMPTY_HTML;

  const performance = measurePerformance(history);
  const trials = table?.rows ?? [];
  const columns =
    table === null ? [] : listTableCells(table)[0]!.slice(1, table.columns.length + 1);
  const recorded = listTrials(history);
  const { startMs, endMs } = classifyOperations(history);

  const renderFaultRow = (fault: FaultOnPage): Html => {
    const sent = countRequests(
      history,
      (row) => startMs[row]! <= fault.to * 1000 && endMs[row]! >= fault.from * 1000,
    );
    return renderRow(
      `${fault.name}${fault.isEffective === false ? " (no effect)" : ""}`,
      renderPictures([fault]),
      [
        columns.map(() => html`<td></td>`),
        renderCosts((kind) => describeFaultOutage(fault, kind), [fault], sent),
      ],
    );
  };

  const trialRows = trials.map(({ name, trial, cells }) => {
    const trialFaults = faults.filter((fault) => fault.trial === name);
    const turns = recorded.filter((turn) => turn.name === name);
    const sent = countRequests(history, (row) =>
      turns.some(
        ({ from, to }) =>
          from < history.operations[row]!.invoked && history.operations[row]!.invoked < to,
      ),
    );
    // One row for a whole schedule would not say which of its faults caused an outage.
    const hasFaultRows = trialFaults.length > (trials.length === 1 ? 1 : PICTURES_MAX);
    const row = renderRow(
      `${trial}${turns.length > 1 ? `, ${turns.length} times` : ""}`,
      [renderPictures(hasFaultRows ? [] : trialFaults), renderKeys(trialFaults, history)],
      [
        cells.map(
          ({ text, status }, i) =>
            html`<td data-label="${columns[i]!}" class="${status}">${text}</td>`,
        ),
        renderCosts((kind) => describeOutage(name, kind, performance), trialFaults, sent),
      ],
    );
    return [row, hasFaultRows ? trialFaults.map(renderFaultRow) : null];
  });
  const faultRows = faults
    .filter(({ trial }) => !trials.some(({ name }) => name === trial))
    .map(renderFaultRow);

  const notes = [
    faults.some(({ cuts }) => cuts.length > 0) ? "no message passes a crossed arrow" : "",
    table === null ? "" : explainTable(table, false),
  ];
  const title = table === null ? "Faults" : "Trials";
  const heads = ["fault", ...columns, REQUESTS, ...OPERATION_KINDS.map(nameOutage), RECOVERY];
  return html`<section id="trials" aria-labelledby="trials-title">
<div class="bar"><h2 id="trials-title">${title}</h2><span class="note">${notes.filter((note) => note !== "").join("; ")}</span></div>
<div class="scroll" tabindex="0" role="group" aria-label="Table of ${title}"><table><thead><tr><td></td>${heads.map((head) => html`<th scope="col">${head}</th>`)}</tr></thead><tbody>${trialRows}${faultRows}</tbody></table></div>
</section>`;
}

const renderRow = (name: string, faults: Content, cells: Content): Html =>
  html`<tr><th scope="row">${truncate(name, 120)}</th><td>${faults}</td>${cells}</tr>`;

/** How long the last probe key had to wait. A key that stayed blocked counts as the slowest. */
const measureWait = ({ keys }: Outage): number => findFailoverMs(keys) ?? Number.MAX_VALUE;

/** Says what became of the probe keys in the worst outages of these faults. */
const renderKeys = (faults: readonly FaultOnPage[], history: History): Content =>
  listOutages(history)
    .filter(({ fault, keys }) => faults.some(({ id }) => id === fault) && describeKeys(keys) !== "")
    .toSorted((a, b) => measureWait(b) - measureWait(a))
    .slice(0, PICTURES_MAX)
    .map(({ nodes, keys }) => `without ${nodes.join(", ")}: ${describeKeys(keys)}`)
    .map((text) => html`<small class="keys">${truncate(text, 200)}</small>`);

/** The picture of each fault is a button that opens the details of the fault. */
const renderPictures = (faults: readonly FaultOnPage[]): Content =>
  faults.map(
    (fault) => html`<button type="button" data-fault="${fault.id}">${drawFault(fault)}</button>`,
  );

const REQUESTS = "requests";
const RECOVERY = "time to recover";
const nameOutage = (kind: OperationKind): string => `downtime of ${kind}s`;

type RequestCounts = { readonly [kind in OperationKind]: { sent: number; ok: number } };

function countRequests(history: History, isIncluded: (row: number) => boolean): RequestCounts {
  const { isWrite, outcome } = classifyOperations(history);
  const counts = { read: { sent: 0, ok: 0 }, write: { sent: 0, ok: 0 } };
  for (let row = 0; row < outcome.length; row++) {
    if (!isIncluded(row)) continue;
    const count = isWrite[row] === 1 ? counts.write : counts.read;
    count.sent++;
    if (outcome[row] === SERVED) count.ok++;
  }
  return counts;
}

/**
 * Renders the cells for requests, outages and recovery. A narrow screen has no room for the head of the
 * table, so each cell carries its label.
 * @param describe returns null if the outage was not measured
 */
function renderCosts(
  describe: (kind: OperationKind) => Content,
  faults: readonly FaultOnPage[],
  counts: RequestCounts,
): Content {
  const describeUnmeasured = (kind: OperationKind, { sent, ok } = counts[kind]): Content =>
    sent === 0
      ? `? (no ${kind} was sent)`
      : html`${NOT_MEASURED}<small>${formatNumber(ok)} of ${formatNumber(sent)} succeeded</small>`;
  return [
    html`<td data-label="${REQUESTS}">${formatNumber(counts.read.sent + counts.write.sent)}</td>`,
    OPERATION_KINDS.map(
      (kind) =>
        html`<td data-label="${nameOutage(kind)}">${describe(kind) ?? describeUnmeasured(kind)}</td>`,
    ),
    html`<td data-label="${RECOVERY}">${describeRecovery(faults)}</td>`,
  ];
}

const renderUnknown = (why: string): Html => html`?<small>${why}</small>`;

const formatOutage = (ms: number): string => (ms === 0 ? "none" : formatDuration(ms));

function describeFaultOutage({ impact, doubt }: FaultOnPage, kind: OperationKind): Content {
  if (impact[kind] === null) return null;
  const { isStalled, outageMs } = impact[kind];
  if (isStalled) return renderUnknown(STALLED);
  return outageMs === 0 && doubt[kind] !== null
    ? renderUnknown(doubt[kind])
    : formatOutage(outageMs);
}

/** The longest outage, or undefined if no operation asked for service. */
const findLongestOutage = (services: readonly Service[]): number | undefined =>
  services.flatMap(({ longestOutageMs }) => longestOutageMs ?? []).sort((a, b) => b - a)[0];

/**
 * The longest outage in the trials of this name. If the database as a whole had no outage, the
 * nodes that had an outage are named.
 */
function describeOutage(name: string, kind: OperationKind, details: PerformanceDetails): Content {
  const turns = details[kind]?.trials.filter((trial) => trial.name === name) ?? [];
  if (hidesOutage(turns)) return renderUnknown(STALLED);

  const longestMs = findLongestOutage(turns);
  if (longestMs === undefined) return null;
  const doubt = findDoubt({ trials: turns });
  if (longestMs === 0 && doubt !== null) return renderUnknown(doubt);
  const nodes = turns.flatMap((turn) => turn.nodes).filter((node) => node.longestOutageMs);

  const isPartial = turns.some((turn) => turn.isPartial && turn.longestOutageMs === longestMs);
  let remark = "";
  if (turns.some(({ hasStopped }) => hasStopped)) {
    remark = isPartial ? "some keys, whole fault" : "whole fault";
  } else if (turns.some(({ hasStopped, stall }) => hasStopped === null && !stall)) {
    return renderUnknown(NOT_RETRIED);
  } else if (isPartial) {
    remark = "some keys";
  } else if (longestMs === 0 && nodes.length > 0) {
    const names = [...new Set(nodes.map((node) => node.name))].join(", ");
    remark = `${formatOutage(findLongestOutage(nodes)!)} at ${truncate(names, 40)}`;
  }
  return html`${formatOutage(longestMs)}${remark === "" ? null : html`<small>${remark}</small>`}`;
}

/** The slowest recovery of reads or writes from one of these faults. */
function describeRecovery(faults: readonly FaultOnPage[]): string {
  if (faults.length === 0) return "";

  const impacts = faults.flatMap(({ impact }) =>
    OPERATION_KINDS.flatMap((kind) => impact[kind] ?? []),
  );
  const rank = ({ recoveryMs }: FaultImpact): number => recoveryMs ?? Number.MAX_VALUE;
  const [slowest = null] = impacts.toSorted((a, b) => rank(b) - rank(a));

  // If one recovery was cut short, the slowest that was seen is only a lower bound.
  const isCut = impacts.some((impact) => impact.isCut) || undefined;
  return formatRecovery(slowest && { ...slowest, isCut });
}
