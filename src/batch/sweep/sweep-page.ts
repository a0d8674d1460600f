/**
 * Renders a sweep: the recommendation, the table of the terminal with the details of each setting
 * folded into its row, and each figure against the setting.
 */

import { formatCount, formatNumber, formatPercent } from "../../../checker/base/text.js";
import {
  describeTrialService,
  FEW_SAMPLES_NOTE,
  formatLatency,
  NOT_MEASURED,
} from "../../../checker/run/performance-text.js";
import { groupSituations } from "../../../checker/run/situations.js";
import { capitalize, formatList } from "../../diagnosis/format.js";
import { type Content, type Html, html } from "../../report/chart/html.js";
import { renderChart } from "../../report/chart/svg-chart.js";
import { renderVerdictIcon } from "../../report/chart/verdict-icon.js";
import {
  renderExperimentPage,
  renderExperimentTable,
  renderSection,
} from "../../report/runs-page.js";
import { renderSituations } from "../../report/sections.js";
import { formatGuarantees, type Property } from "./properties.js";
import type { SweepReport } from "./recommendation.js";
import { formatArguments } from "./settings.js";
import type { PlaceSummary, SettingSummary } from "./summary.js";
import { listSweepCharts } from "./sweep-charts.js";
import { formatTaskCommand, type SweepPlan } from "./sweep-plan.js";
import { tabulateSweep } from "./sweep-text.js";

/** Two charts fit side by side on a wide page, and one on a phone. */
const CHART_WIDTHS = { wide: 570, narrow: 360 } as const;

export async function renderSweep(report: SweepReport): Promise<string> {
  const { settings, plan, recommendation, finished, planned, faults, database } = report;
  const [first = "", ...others] = recommendation.sentences;

  const charts: Html[] = [];
  for (const chart of listSweepCharts(report)) {
    charts.push(
      html`<figure><figcaption><h3>${chart.title}</h3></figcaption>${await renderChart(chart, CHART_WIDTHS)}</figure>`,
    );
  }

  return renderExperimentPage({
    kind: "sweep",
    startedAt: plan.startedAt,
    tested: database,
    settings: settings.map(({ name }) => name).join(" · "),
    faults,
    status: recommendation.status,
    title: recommendation.title,
    because: first,
    more: others,
    facts: [
      formatCount(settings.length, "setting"),
      finished < planned
        ? `${formatNumber(finished)} of ${formatCount(planned, "run")}`
        : formatCount(planned, "run"),
      faults.length === 0 ? "no faults" : `faults: ${formatList(faults)}`,
      html`<code>${formatArguments(plan.fixed)}</code>`,
    ],
    sections: [
      renderSettings(report),
      ...renderCharts(report, charts),
      renderSection("repeat", "Repeat this sweep", null, renderCommand(plan.command)),
    ],
  });
}

function renderCharts(report: SweepReport, charts: readonly Html[]): readonly Html[] {
  if (charts.length === 0) return [];
  const content = html`<div class="charts">${charts}</div>`;
  return [renderSection("charts", "Figures by setting", describeCharts(report), content)];
}

const renderCommand = (command: string): Html => html`<pre tabindex="0">${command}</pre>`;

const describeCharts = ({ plan }: SweepReport): string =>
  `Latencies are without faults, on ${plan.fixed["simulate"] === undefined ? "this machine" : "a simulated network"}.`;

function renderSettings(report: SweepReport): Html {
  const { head, rows, marks, legend } = tabulateSweep(report);
  const { setting, unproven } = report.recommendation;
  const tags = new Map([
    [setting, "recommended"],
    [unproven, "best, but unproven"],
  ]);
  const table = renderExperimentTable(
    "Settings",
    head.map((title) => ({ title: capitalize(title) })),
    report.settings.map((one, i) => {
      const tag = tags.has(i) ? html` <mark>${tags.get(i)!}</mark>` : null;
      return [
        html`<details><summary>${one.name}${tag}</summary>${renderDetails(one, report.plan)}</details>`,
        // The properties are the first columns after the name.
        ...rows[i]!.slice(1).map((text, column) => renderCell(text, one.properties[column])),
      ];
    }),
  );

  const notes = [...marks, ...legend].map(
    ([words, meaning]) => html`<li><b>${words}:</b> ${meaning}</li>`,
  );
  const content = html`${table}<ul class="plain note">${notes}</ul>`;
  return renderSection("settings", "Settings", "Open a setting for its details.", content);
}

/** Marks a violation, and links it to the report of its run. */
function renderCell(text: string, property: Property | undefined): Content {
  if (!property?.example) return text;

  const { dir } = property.example;
  const label = html`<span class="verdict invalid">${renderVerdictIcon("invalid")} ${text}</span>`;
  return dir === null ? label : linkReport(dir, label);
}

const linkReport = (dir: string, label: Content): Html =>
  html`<a href="runs/${dir}/report.html">${label}</a>`;

/** Renders what the row of a setting has no room for. */
function renderDetails(setting: SettingSummary, plan: SweepPlan): Html {
  const { meaning, properties, trials, reached, folders, runs, planned } = setting;
  // The legend has the reason of each "?".
  const findings = properties
    .filter(({ status }) => status !== "unknown")
    .map(({ name, count, answer, detail, example }): Entry => {
      const command =
        example?.dir === null ? renderCommand(formatTaskCommand(plan, example)) : null;
      return [name, html`${count === undefined ? "" : answer} ${detail}${command}`];
    });
  const guarantees = properties
    .filter(({ guarantee }) => guarantee !== null)
    .map((property): Entry => [formatGuarantees([property]), property.guarantee]);
  const speeds: Entry[] = [
    ["writes", describeSpeed(setting.write)],
    ["reads", describeSpeed(setting.read)],
  ];
  const services = trials.map(
    ({ name, read, write }): Entry => [name, describeTrialService(read, write) || NOT_MEASURED],
  );

  return html`<p class="note">${meaning}</p>
${renderEntries(`Results of ${runs} of ${formatCount(planned, "run")}`, findings)}
${renderEntries("Guarantees", guarantees)}
${renderEntries("Latency", speeds)}
${renderEntries("Available during each trial, in the worst run", services)}
${reached && renderSituations(groupSituations(reached))}
${renderEntries(
  "Reports",
  folders.map((dir, i) => [`run ${i + 1}`, linkReport(dir, dir)]),
)}`;
}

type Entry = readonly [term: string, description: Content];

const renderEntries = (title: string, entries: readonly Entry[]): Html | null =>
  entries.length === 0
    ? null
    : html`<p><b>${title}</b></p><dl>${entries.map(([term, text]) => html`<dt>${term}</dt><dd>${text}</dd>`)}</dl>`;

function describeSpeed({ latency, availability = null }: Partial<PlaceSummary>): string {
  const available = availability === null ? "" : `, ${formatPercent(availability)} available`;
  if (!latency) return NOT_MEASURED + available;

  const note = latency.p99.hasFewSamples ? ` (${FEW_SAMPLES_NOTE})` : "";
  return `p50 ${formatLatency(latency.p50)}, p99 ${formatLatency(latency.p99)}${note}${available}`;
}
