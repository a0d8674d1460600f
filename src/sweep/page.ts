/**
 * Renders a sweep: the recommendation, the table of the terminal with the details of each setting
 * folded into its row, and each figure against the setting.
 */

import { relative } from "node:path";
import { formatCount } from "../../checker/base/text.js";
import { formatArguments } from "../config/axes.js";
import { capitalize, formatList } from "../diagnosis/format.js";
import { type Content, EMPTY_HTML, type Html, html } from "../report/chart/html.js";
import { renderChart } from "../report/chart/svg-chart.js";
import { renderVerdictIcon } from "../report/chart/verdict-icon.js";
import { renderExperimentPage, renderExperimentTable, renderSection } from "../report/runs-page.js";
import { listSweepCharts } from "./charts.js";
import type { SweepReport } from "./report.js";
import type { SettingSummary } from "./rows.js";
import { findProperty, listColumns, listNotes } from "./table.js";

/** Two charts fit side by side on a wide page, and one on a phone. */
const CHART_WIDTHS = { wide: 570, narrow: 360 } as const;

/** `dir` is the folder of the page. */
export async function renderSweep(report: SweepReport, dir: string): Promise<string> {
  const { settings, recommendation, faults } = report;
  const [first = "", ...others] = recommendation.sentences;

  const charts: Html[] = [];
  for (const chart of listSweepCharts(report)) {
    charts.push(
      html`<figure><figcaption><h3>${chart.title}</h3></figcaption>${await renderChart(chart, CHART_WIDTHS)}</figure>`,
    );
  }
  const machines = report.merged ? "the machines of the parts" : "this machine";
  const about = `Latencies and stale reads are without faults, on ${report.isSimulated ? "a simulated network" : machines}.`;

  return renderExperimentPage({
    kind: "sweep",
    startedAt: report.startedAt,
    tested: report.database,
    settings: settings.map(({ name }) => name).join(" · "),
    faults,
    status: recommendation.status,
    title: recommendation.title,
    because: first,
    more: others,
    facts: [
      formatCount(settings.length, "setting"),
      faults.length === 0 ? "no faults" : `faults: ${formatList(faults)}`,
      html`<code>${formatArguments(report.fixed)}</code>`,
    ],
    sections: [
      renderSettings(report, dir),
      charts.length > 0
        ? renderSection(
            "charts",
            "Figures by setting",
            about,
            html`<div class="charts">${charts}</div>`,
          )
        : EMPTY_HTML,
      renderSection(
        "repeat",
        "Repeat this sweep",
        null,
        html`<pre tabindex="0">${report.command}</pre>`,
      ),
    ],
  });
}

function renderSettings(report: SweepReport, dir: string): Html {
  const columns = listColumns(report);
  const { setting, isGuaranteed } = report.recommendation;
  const tag = html` <mark>${isGuaranteed ? "recommended" : "best, but unproven"}</mark>`;

  // A violation links to the report of its run.
  const renderCell = (
    one: SettingSummary,
    { title, format }: (typeof columns)[number],
  ): Content => {
    const { status, example } = findProperty(one, title) ?? {};
    if (status !== "invalid") return format(one);

    const label = html`<span class="verdict invalid">${renderVerdictIcon("invalid")} ${format(one)}</span>`;
    return example ? html`<a href="${relative(dir, example)}/report.html">${label}</a>` : label;
  };
  const table = renderExperimentTable(
    "Settings",
    [{ title: "Setting" }, ...columns.map(({ title }) => ({ title: capitalize(title) }))],
    report.settings.map((one, i) => [
      html`<details><summary>${one.name}${i === setting ? tag : null}</summary>${renderDetails(one)}</details>`,
      ...columns.map((column) => renderCell(one, column)),
    ]),
  );

  const notes = [
    ...listNotes(report).map((note) => html`<li>${note}</li>`),
    ...columns.map(({ title, legend }) =>
      legend ? html`<li><b>${title}:</b> ${legend}</li>` : null,
    ),
  ];
  const content = html`${table}<ul class="plain note">${notes}</ul>`;
  return renderSection("settings", "Settings", "Open a setting for its details.", content);
}

/** Renders what the row of a setting has no room for. */
function renderDetails(setting: SettingSummary): Html {
  const { meaning, because, properties, survives, untested } = setting;
  const groups: Record<string, readonly (readonly [term: string, text: string])[]> = {
    Results: properties.map(({ name, answer, detail }) => [name, `${answer}: ${detail}`]),
    Guarantees: properties.flatMap(({ name, guarantee }) =>
      guarantee === null ? [] : [[name, guarantee] as const],
    ),
    "Nodes down": (survives?.tried ?? []).map(({ nodes, blocked }) => [
      nodes.join(", "),
      blocked ? `${blocked}s of some keys stop` : "reads and writes go on",
    ]),
    "Not tested": untested.map(({ what, why }) => [what.join(", "), why]),
  };
  const lists = Object.entries(groups)
    .filter(([, entries]) => entries.length > 0)
    .map(
      ([title, entries]) =>
        html`<p><b>${title}</b></p><dl>${entries.map(([term, text]) => html`<dt>${term}</dt><dd>${text}</dd>`)}</dl>`,
    );
  return html`<p class="note">${meaning}</p><p>${because}</p>${lists}`;
}
