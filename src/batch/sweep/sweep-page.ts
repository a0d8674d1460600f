/**
 * Renders a sweep: the recommendation, the table of the terminal, each figure against the setting,
 * and the details.
 */

import { formatCount, formatNumber, formatPercent } from "../../../checker/base/text.js";
import { describeTrialService, FEW_SAMPLES_NOTE } from "../../../checker/run/performance-text.js";
import { groupSituations } from "../../../checker/run/situations.js";
import { capitalize, formatList } from "../../diagnosis/format.js";
import { type Content, html, type Html } from "../../report/chart/html.js";
import { renderChart } from "../../report/chart/svg-chart.js";
import { renderVerdictIcon } from "../../report/chart/verdict-icon.js";
import {
  NONE,
  renderExperimentPage,
  renderExperimentTable,
  renderSection,
} from "../../report/runs-page.js";
import { renderSituations } from "../../report/sections.js";
import { formatProperty, type Property } from "./properties.js";
import type { SweepReport } from "./recommendation.js";
import { formatArguments } from "./settings.js";
import type { PlaceSummary, SettingSummary } from "./summary.js";
import { listSweepCharts } from "./sweep-charts.js";
import { type SweepPlan, formatTaskCommand } from "./sweep-plan.js";
import { formatPercentiles, tabulateSweep } from "./sweep-text.js";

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
      renderOverview(report),
      ...renderCharts(report, charts),
      renderSection("by-setting", "Details", DETAILS_NOTE, renderDetails(report)),
      ...renderParts("trials", "Available during each trial", TRIALS_NOTE, settings, (one) =>
        one.trials.map(({ name, read, write }) => [
          name,
          describeTrialService(read, write) || NONE,
        ]),
      ),
      ...renderReached(settings),
      ...renderParts("datacenters", "By data centre", DATACENTERS_NOTE, settings, (one) =>
        one.datacenters.map(({ name, read, write }) => [
          name,
          html`${renderPlace("writes", write)}${renderPlace("reads", read)}`,
        ]),
      ),
      renderHowToRepeat(report),
    ],
  });
}

function renderCharts(report: SweepReport, charts: readonly Html[]): readonly Html[] {
  if (charts.length === 0) return [];
  const content = html`<div class="charts">${charts}</div>`;
  return [renderSection("charts", "Figures by setting", describeCharts(report), content)];
}

function renderHowToRepeat({ settings, plan }: SweepReport): Html {
  const links = settings
    .flatMap(({ folders }) => folders)
    .map((dir) => html`<li><a href="runs/${dir}/report.html">${dir}</a></li>`);
  const reports =
    links.length === 0
      ? null
      : html`<details><summary>${formatCount(links.length, "report")} of single runs</summary><ul class="plain">${links}</ul></details>`;
  const content = html`<pre tabindex="0">${plan.command}</pre>${reports}`;
  return renderSection("repeat", "Repeat this sweep", null, content);
}

const describeCharts = ({ plan }: SweepReport): string =>
  `Latencies are without faults, on ${plan.fixed["simulate"] === undefined ? "this machine" : "a simulated network"}.`;

const DETAILS_NOTE = `Half of the operations are faster than p50, and 99 % faster than p99. A read is stale if it missed an acknowledged write. > means "at least", because operations timed out. ${FEW_SAMPLES_NOTE}.`;
const TRIALS_NOTE =
  "Whether a client that reached a working node could read and write during the fault, and after how long. The worst run counts.";
const DATACENTERS_NOTE =
  "Latency (p50 / p99) and availability for the clients in each data centre.";

function renderOverview(report: SweepReport): Html {
  const { head, rows, legend } = tabulateSweep(report);
  const { setting, unproven } = report.recommendation;
  const tags = new Map([
    [setting, "recommended"],
    [unproven, "best, but unproven"],
  ]);
  const table = renderExperimentTable(
    "Settings",
    head.map((title) => ({ title: capitalize(title) })),
    rows.map(([name, ...cells], i) => [
      html`${name!}${tags.has(i) ? html` <mark>${tags.get(i)!}</mark>` : null}`,
      ...cells,
    ]),
  );

  const notes = legend.map(([words, meaning]) => html`<li><b>${words}:</b> ${meaning}</li>`);
  const content = html`${table}<ul class="plain note">${notes}</ul>`;
  return renderSection("settings", "Settings", null, content);
}

function renderDetails({ settings, plan }: SweepReport): Html {
  const numbers = ["Write p50 / p99", "Read p50 / p99"];
  const properties = (settings[0]?.properties ?? []).map(({ name }) => ({
    title: capitalize(name),
  }));
  return renderExperimentTable(
    "Details",
    [{ title: "Setting" }, ...numbers.map((title) => ({ title, isNumber: true })), ...properties],
    settings.map((one) => [
      html`${one.name}${renderNote(one.meaning)}${
        one.runs < one.planned
          ? renderNote(`${one.runs} of ${formatCount(one.planned, "run")}`)
          : null
      }${renderReason("invalid run", one.invalid)}${renderReason("inconclusive run", one.unknown)}`,
      ...[one.write, one.read].map(({ latency }) => formatPercentiles(latency) ?? NONE),
      ...one.properties.map((property) => renderProperty(property, plan)),
    ]),
  );
}

const renderNote = (text: string): Html | null =>
  text === "" ? null : html`<small>${text}</small>`;

const renderReason = (label: string, reason: string | null): Html | null =>
  reason === null
    ? null
    : html`<details><summary>${label}</summary>${renderNote(capitalize(reason))}</details>`;

function renderProperty(property: Property, plan: SweepPlan): Html {
  const { status, answer, detail, guarantee, example } = property;
  const facts = renderNote(detail);
  if (guarantee !== null) {
    const seen = renderNote(`in these runs: ${answer}`);
    return html`<span class="verdict valid">${renderVerdictIcon("valid")} ${formatProperty(property)}</span>${renderNote(guarantee)}${seen}`;
  }
  if (example === null) return html`<span class="none">${answer}</span>${facts}`;

  const label = html`<span class="verdict invalid">${renderVerdictIcon(status)} ${answer}</span>`;
  if (example.dir !== null) {
    return html`<a href="runs/${example.dir}/report.html">${label}</a>${facts}`;
  }
  const command = formatTaskCommand(plan, example);
  return html`<details><summary>${label}</summary><pre tabindex="0">${command}</pre></details>${facts}`;
}

/** Renders the situations that each setting went through, or nothing if there were no faults. */
function renderReached(settings: readonly SettingSummary[]): readonly Html[] {
  const lists = settings.flatMap(({ name, reached }) =>
    reached === null
      ? []
      : html`<details><summary>${name}</summary>${renderSituations(groupSituations(reached))}</details>`,
  );
  const note = "A setting was tested only in the situations that its runs have reached.";
  return lists.length === 0
    ? []
    : [renderSection("situations", "Situations", note, html`${lists}`)];
}

/** A table with a column for each part that the settings have; nothing if they have none. */
function renderParts(
  id: string,
  title: string,
  note: string,
  settings: readonly SettingSummary[],
  partsOf: (setting: SettingSummary) => readonly (readonly [name: string, cell: Content])[],
): readonly Html[] {
  const parts = settings.map((one) => new Map(partsOf(one)));
  const names = [...new Set(parts.flatMap((own) => [...own.keys()]))];
  if (names.length === 0) return [];

  const rows = settings.map((one, i) => [
    one.name,
    ...names.map((name) => parts[i]!.get(name) ?? NONE),
  ]);
  const columns = ["Setting", ...names].map((name) => ({ title: name }));
  return [renderSection(id, title, note, renderExperimentTable(title, columns, rows))];
}

function renderPlace(kind: string, { latency, availability }: PlaceSummary): Html {
  const parts = [
    formatPercentiles(latency),
    availability === null ? null : formatPercent(availability),
  ];
  return html`<div><span class="none">${kind}</span> ${parts.filter((part) => part !== null).join(", ") || "not measured"}</div>`;
}
