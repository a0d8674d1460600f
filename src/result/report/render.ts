/** Renders the body and the data of a report page. */

import { formatCount } from "../../../checker/base/text.js";
import { findDetails } from "../../../checker/checks.js";
import { clientOf, countClients, type History } from "../../../checker/history/operation.js";
import { measurePerformance } from "../../../checker/run/performance.js";
import type { RunConfig } from "../../core/test-spec.js";
import { describeSubject, type TestedSystem } from "../diagnosis/describe.js";
import { truncate } from "../diagnosis/format.js";
import { explainScore, type Score, scoreVerdict } from "../diagnosis/scorecard.js";
import { renderAssertions } from "./assertions-section.js";
import { type Html, html } from "./chart/html.js";
import { renderVerdictIcon } from "./chart/verdict-icon.js";
import { renderHeader } from "./header.js";
import { renderLogLinks } from "./logs-section.js";
import type { PackedOperations } from "./packed.js";
import { buildPageContent } from "./page-data.js";
import type { PageDetails, Payload } from "./payload.js";
import { renderPerformance } from "./performance-section.js";
import { NODE_STATES } from "./plot-legend.js";
import type { ReportInput, RunVerdict } from "./report-input.js";
import {
  describeExample,
  renderCoverage,
  renderExample,
  renderVerdict,
  renderWhy,
} from "./sections.js";
import { renderTrials } from "./trials-section.js";

export interface RenderedReport {
  readonly body: Html;
  readonly payload: Payload;
  readonly packed: PackedOperations;
  readonly details: PageDetails;
}

export const renderReportParts = (input: ReportInput): RenderedReport => {
  const { payload, packed, details, table } = buildPageContent(input);
  const trials = renderTrials(table, payload.faults, input.history);
  return { payload, packed, details, body: renderBody(payload, trials, input) };
};

/** The width at which the picture is drawn for readers without scripts. */
const PICTURE_WIDTH = 880;

/**
 * Renders what the page shows without its script. The script fills the timeline and the other tabs.
 */
const renderBody = (
  payload: Payload,
  trials: Html,
  { config, history, verdict, above, notes = [] }: ReportInput,
): Html => {
  const [first] = payload.violations;
  return html`<div id="report">
<a class="skip" href="#plot">Skip to the timeline</a>
${renderHeader(
  { title: payload.name, above, startedAt: config?.startedAt, commit: config?.commit },
  html`${payload.command === null ? null : html`<button type="button" data-copy="command">Copy command</button>`}
<button type="button" data-copy="link">Copy link</button>
<button type="button" id="help" aria-label="Keyboard shortcuts">?</button>`,
)}
<main>
<div id="lead">${config === null ? null : renderSubject(describeSubject(config))}
<section id="verdict" aria-label="Verdict">${renderVerdict(payload, 0)}</section></div>
<div id="side">
<section id="scorecard" aria-label="Summary">${renderScorecard(verdict)}
${notes.length === 0 ? null : html`<h2>How the file was read</h2>${notes.map((note) => html`<p class="note">${note}</p>`)}`}</section>
<aside id="panel" aria-label="Details"><div role="tablist" id="tabs" aria-label="Details"></div><div id="details" role="tabpanel" tabindex="0" aria-label="Details">${renderWhy(payload, 0)}${renderCoverage(payload)}</div></aside>
</div>
<div id="evidence">
${first === undefined ? null : renderFirstExample(payload, describeExample(first))}
${renderPerformance(measurePerformance(history))}
${trials}${renderAssertions(findDetails(verdict.verdicts, "assertions")?.wanted, (title) => html`<h2>${title}</h2>`)}
<section id="timeline" aria-labelledby="timeline-title">
<div class="bar"><h2 id="timeline-title">Timeline</h2><output id="range"></output><span id="filters"></span><span class="grow"></span><span id="pager"></span>
<span class="group" role="group" aria-label="Group operations by" id="rows"></span><span class="group" role="group" aria-label="Zoom" id="zoom"></span></div>
<div id="lanes"><div id="heads"></div><div id="lanes-names" class="names"></div><canvas id="overview" aria-hidden="true"></canvas>
<canvas id="plot" tabindex="0" role="application" aria-label="Timeline of the run" aria-describedby="plot-help"></canvas>
<div id="cursor" hidden></div><div id="tip" hidden></div></div>
<p id="lanes-names-key" class="names-key"></p>
${renderLegend(payload)}
${renderReplaced(history, config)}${renderLogLinks(payload)}
<p id="plot-help" class="sr">Arrow keys pan, plus and minus zoom, 0 shows the whole run, Enter selects an operation, Escape clears the selection. The Operations tab lists the same operations as a table.</p>
</section>
</div>
</main>
<dialog id="shortcuts" aria-label="Keyboard shortcuts"></dialog>
<div id="announce" class="sr" aria-live="polite"></div>
</div>`;
};

/** The timeline has a row for each number of a client, and a run may have more of those than clients. */
function renderReplaced({ operations, run }: History, config: RunConfig | null): Html | null {
  const rows = new Set(operations.map(clientOf)).size;
  if (config === null || rows <= config.concurrency) return null;

  const { concurrency } = config;
  let why = "";
  if (countClients(run) !== null) {
    why = `While a client waits for a reply, it sends its next request under another number: its own plus a multiple of ${concurrency}.`;
  } else if (operations.some(({ type }) => type === "info")) {
    why =
      "A client gets a new number after an operation whose outcome is unknown, such as a timeout.";
  }
  return html`<p class="note">The ${formatCount(concurrency, "client")} had ${formatCount(rows, "number")}, and each number has a row. ${why}</p>`;
}

function renderScorecard(verdict: RunVerdict): Html {
  const renderRow = (score: Score, _: number, scorecard: readonly Score[]): Html => {
    const { name, status, answer, isExpected } = score;
    const detail = explainScore(score, verdict.status, scorecard);
    // The defect behind a broken expectation is explained in full beside the scorecard.
    const text = status === "invalid" && isExpected ? truncate(detail, 90) : detail;
    return html`<tr><th scope="row">${renderVerdictIcon(status)}${name}</th><td class="${status}">${answer}</td><td class="note">${text}</td></tr>`;
  };
  return html`<table>${scoreVerdict(verdict).map(renderRow)}</table>`;
}

const renderFirstExample = (payload: Payload, [title, note]: readonly [string, string]): Html =>
  html`<section id="example" aria-labelledby="example-title">
<div class="bar"><h2 id="example-title">${title}</h2>
<span class="note" id="example-note">${note}</span></div>
<div id="picture">${renderExample(payload, 0, PICTURE_WIDTH)}</div>
</section>`;

const renderSubject = ({ database, version, nodes, simulated, settings }: TestedSystem): Html =>
  html`<p id="subject"><b>${database}${version === null ? "" : ` ${version}`}</b> ${[formatCount(nodes, "node"), ...(simulated ? ["simulated"] : []), ...settings].join(" · ")}</p>`;

/** The legend of the timeline. It has only the states that some node had. */
function renderLegend({ lanes, stale }: Payload): Html {
  const item = (name: string, colour: string, shape = "box"): Html =>
    html`<li><span class="swatch ${shape} ${colour}"></span>${name}</li>`;
  const group = (name: string, items: readonly Html[]): Html | null =>
    items.length === 0 ? null : html`<ul class="legend"><li><b>${name}</b></li>${items}</ul>`;

  const states = Object.entries(NODE_STATES).filter(([name]) =>
    lanes.states.some(({ state }) => state === name),
  );
  return html`<div id="legend">${[
    group("Nodes", [
      ...states.map(([name, { colour, isFilled }]) =>
        item(name, colour, isFilled ? "box" : "box hollow"),
      ),
      ...((stale?.count ?? 0) > 0 ? [item("stale reads", "bad", "rule")] : []),
    ]),
    group("Operations", [
      item("too short to draw", "quiet", "rule"),
      item("write", "write"),
      item("read or failed", "quiet", "box hollow"),
      item("unknown outcome", "warn"),
      item("wrong result", "bad"),
    ]),
  ]}</div>`;
}
