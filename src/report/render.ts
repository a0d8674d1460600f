/** Renders the body and the data of a report page. Pure. */

import { formatCount } from "../../checker/base/text.js";
import { measurePerformance } from "../../checker/run/performance.js";
import { type Html, html } from "./chart/html.js";
import type { PackedOperations } from "./packed.js";
import { buildPageContent } from "./page-data.js";
import { describeSubject, type Subject } from "../diagnosis/describe.js";
import { NODE_STATES, OUTCOMES } from "./plot-legend.js";
import { renderHeader } from "./header.js";
import type { Payload } from "./payload.js";
import { renderPerformance } from "./performance-section.js";
import type { ReportInput } from "./report-input.js";
import {
  describeExample,
  renderChecks,
  renderExample,
  renderVerdict,
  renderWhy,
} from "./sections.js";

export interface RenderedReport {
  readonly body: Html;
  readonly payload: Payload;
  readonly packed: PackedOperations;
}

export const renderReportParts = (input: ReportInput): RenderedReport => {
  const { payload, packed } = buildPageContent(input);
  return { payload, packed, body: renderBody(payload, input) };
};

/** The width at which the picture is drawn for readers without scripts. */
const PICTURE_WIDTH = 880;

/** What the page shows without its script. The script fills the timeline and the other tabs. */
const renderBody = (payload: Payload, { config, history, notes = [] }: ReportInput): Html => {
  const { plots, tables } = renderPerformance(measurePerformance(history));
  // A pass is read for its latency, anything else for its evidence.
  const isValid = payload.status === "valid";
  const [title, note] = describeExample(payload, 0);
  return html`<div id="report">
<a class="skip" href="#plot">Skip to the timeline</a>
${renderHeader(
  payload.name,
  html`${payload.command === null ? null : html`<button type="button" data-copy="command">Copy command</button>`}
<button type="button" data-copy="link">Copy link</button>
<button type="button" id="help" aria-label="Keyboard shortcuts">?</button>`,
)}
<main>
<div id="lead">${config === null ? null : renderSubject(describeSubject(config))}
<section id="verdict" aria-label="Verdict">${renderVerdict(payload, 0)}</section></div>
<div id="side">
<section id="checks" aria-label="Checks">${renderChecks(payload)}
${notes.length === 0 ? null : html`<h2>How the file was read</h2>${notes.map((note) => html`<p class="note">${note}</p>`)}`}</section>
<aside id="panel" aria-label="Details"><div role="tablist" id="tabs" aria-label="Details"></div><div id="details" role="tabpanel" tabindex="0" aria-label="Details">${renderWhy(payload, 0)}</div></aside>
</div>
<div id="evidence">
${isValid ? plots : null}
<section id="example" aria-labelledby="example-title">
<div class="bar"><h2 id="example-title">${title}</h2>
<span class="note" id="example-note">${note}</span><span class="grow"></span><span id="pager"></span></div>
<div id="picture">${renderExample(payload, 0, PICTURE_WIDTH)}</div>
</section>
<section id="timeline" aria-labelledby="timeline-title">
<div class="bar"><h2 id="timeline-title">Timeline</h2><output id="range"></output><span id="filters"></span><span class="grow"></span>
<span class="group" role="group" aria-label="Group operations by" id="rows"></span><span class="group" role="group" aria-label="Zoom" id="zoom"></span></div>
<div id="lanes"><div id="heads"></div><canvas id="overview" aria-hidden="true"></canvas>
<canvas id="plot" tabindex="0" role="application" aria-label="Timeline of the run" aria-describedby="plot-help"></canvas>
<div id="cursor" hidden></div><div id="tip" hidden></div></div>
${renderLegend(payload)}
<p id="plot-help" class="sr">Arrow keys pan, plus and minus zoom, 0 shows the whole run, Enter selects an operation, Escape clears the selection. The Operations tab lists the same operations as a table.</p>
</section>
${isValid ? null : plots}
</div>
${tables}
</main>
<dialog id="shortcuts" aria-label="Keyboard shortcuts"></dialog>
<div id="announce" class="sr" aria-live="polite"></div>
</div>`;
};

const renderSubject = ({ database, version, nodes, settings }: Subject): Html =>
  html`<p id="subject"><b>${database}${version === null ? "" : ` ${version}`}</b> ${[formatCount(nodes, "node"), ...settings].join(" · ")}</p>`;

/** Of the timeline. Has only the states that a node had. */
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
    group("Reads and writes", [
      ...OUTCOMES.map(({ name, colour }) => item(name, colour)),
      item("outage", "bad", "rule"),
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
