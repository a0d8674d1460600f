/**
 * Renders a sweep: the recommendation, a grid if two options vary, the table of the terminal with the
 * details of each setting folded into its row, and each figure against the setting.
 */

import { groupBy } from "es-toolkit";
import { formatCount } from "../../../checker/base/text.js";
import { formatLatency } from "../../../checker/run/performance-text.js";
import { formatArguments, formatSetting } from "../../config/axes.js";
import { capitalize, formatList } from "../../result/diagnosis/format.js";
import type { SweepTable } from "../../result/diagnosis/result.js";
import { listSections, type Section } from "../../result/diagnosis/sections.js";
import { nameSignature } from "../../result/diagnosis/signature.js";
import { findPage, findProof, listPagesAbove } from "../../result/directory/page-links.js";
import { type Content, EMPTY_HTML, type Html, html } from "../../result/report/chart/html.js";
import { renderChart } from "../../result/report/chart/svg-chart.js";
import { renderVerdictIcon } from "../../result/report/chart/verdict-icon.js";
import { renderRemark } from "../../result/report/remark.js";
import {
  renderExperimentPage,
  renderExperimentTable,
  renderSection,
} from "../../result/report/runs-page.js";
import { renderProse } from "../../result/report/sentence.js";
import { listAxes, listSweepCharts } from "./charts.js";
import { describeRecommendation } from "./describe-sweep.js";
import { WISHES } from "./recommendation.js";
import type { SweepReport } from "./report.js";
import {
  findNeeded,
  isGuaranteed,
  LINEARIZABLE,
  type Property,
  type SettingSummary,
} from "./rows.js";
import { findProperty, formatLinearizable, listColumns } from "./table.js";

/** Two charts fit side by side on a wide page, and one on a phone. */
const CHART_WIDTHS = { wide: 570, narrow: 360 } as const;

/** `dir` is the folder of the page. */
export async function renderSweep(report: SweepReport, dir: string): Promise<string> {
  const { settings, faults } = report;
  const result = describeRecommendation(report, dir);
  const sections = listSections(result, "full");
  const [first = "", ...others] = sections
    .filter((one) => one.kind === "reason")
    .map(({ text }) => text);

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
    commit: report.commit,
    above: listPagesAbove(dir),
    tested: report.database,
    settings: settings.map(({ name }) => name).join(" · "),
    faults,
    status: result.status,
    title: result.title,
    because: first,
    more: others,
    facts: [
      formatCount(settings.length, "setting"),
      faults.length === 0 ? "no faults" : `faults: ${formatList(faults)}`,
      html`<code>${formatArguments(report.fixed)}</code>`,
    ],
    sections: [
      html`${sections.map((section) => renderAdvice(section, report, dir))}`,
      renderGrid(report),
      ...sections
        .filter((one) => one.kind === "settings")
        .map(({ table }) => renderSettings(table, report, dir)),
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

/** Renders the sections that follow the reasons. What was not tested is in the details of each setting. */
function renderAdvice(section: Section, report: SweepReport, dir: string): Content {
  if (section.kind === "line" || section.kind === "command") return renderRemark(section);
  if (section.kind !== "file" || section.label !== "story") return null;

  const href = findPage(section.dir, dir);
  const { name } = report.settings[report.recommendation.closest!]!;
  return href && html`<p><a href="${href}">The story against ${name}</a></p>`;
}

/** The word that marks a setting, if the sweep has singled it out. */
function findTag({ settings, recommendation }: SweepReport, one: SettingSummary): string | null {
  const { setting, closest, isGuaranteed: isProven } = recommendation;
  const index = settings.indexOf(one);
  if (index === setting) return isProven ? "recommended" : "best, but unproven";
  return index === closest && settings.length > 1 ? "closest" : null;
}

/** A property in the words of `--expect`, such as "fresh" for the stale reads. */
function nameExpectation(property: Property): string {
  const needed = findNeeded(property);
  return needed === null || needed === "limit" ? property.name : needed;
}

const VERDICTS = { valid: "valid", invalid: "invalid", unknown: "no verdict" };

/** Renders settings that differ in two options, such as R and W, with a row and a column for each value. */
function renderGrid(report: SweepReport): Html {
  const { settings } = report;
  const axes = listAxes(settings);
  const [down, across] = axes;
  if (down === undefined || across === undefined || axes.length > 2) return EMPTY_HTML;

  const columns = listColumns(report);
  const renderCell = (one: SettingSummary): Html => {
    const tag = findTag(report, one);
    const expected = one.properties.filter(({ isExpected }) => isExpected).map(nameExpectation);
    const untested = one.untested.flatMap(({ what }) => what);
    const figures = [
      ["expected", expected.join(", ") || "nothing"],
      ...columns.map(({ title, format }) => [title, format(one)]),
      ...(untested.length === 0 ? [] : [["not tested", untested.join(", ")]]),
    ].map(([title, text]) => html`<dt>${title!}</dt><dd>${text!}</dd>`);
    const verdict = html`<span class="verdict ${one.status}">${renderVerdictIcon(one.status)} ${VERDICTS[one.status]}</span>`;
    return html`<td${tag && html` class="framed"`}><b class="setting">${one.name}</b>${verdict}${tag && html` <mark>${tag}</mark>`}<dl>${figures}</dl></td>`;
  };
  const rows = down.values.map((value) => {
    const cells = settings.filter(({ setting }) => setting[down.field] === value).map(renderCell);
    return html`<tr><th scope="row">${formatSetting({ [down.field]: value })}</th>${cells}</tr>`;
  });
  const heads = across.values.map(
    (value) => html`<th scope="col">${formatSetting({ [across.field]: value })}</th>`,
  );

  const table = html`<div class="scroll" tabindex="0" role="region" aria-label="Grid of the settings"><table class="grid"><thead><tr><td></td>${heads}</tr></thead><tbody>${rows}</tbody></table></div>`;
  return renderSection(
    "grid",
    "The trade-off",
    "A setting is valid if it has met what is expected.",
    table,
  );
}

/** The defect that violates a check, for those that have one of their own. */
const DEFECTS = new Map([
  ["fresh", nameSignature({ pattern: "stale read" })],
  ["durable", nameSignature({ pattern: "lost write" })],
  ["converges", nameSignature({ pattern: "diverged replicas" })],
]);

function renderSettings(shown: SweepTable, report: SweepReport, dir: string): Html {
  const { columns } = shown;
  const renderTag = (one: SettingSummary): Content => {
    const tag = findTag(report, one);
    return tag && html` <mark>${tag}</mark>`;
  };

  // A violation links to the report of its run.
  const renderCell = (one: SettingSummary, title: string, text: string): Content => {
    const { status, example, checker = "" } = findProperty(one, title) ?? {};
    if (status !== "invalid") return text;

    const label = html`<span class="verdict invalid">${renderVerdictIcon("invalid")} ${text}</span>`;
    const href = findProof(example ?? null, dir, DEFECTS.get(checker));
    return href === null ? label : html`<a href="${href}">${label}</a>`;
  };
  const table = renderExperimentTable(
    "Table of the settings",
    [{ title: "Setting" }, ...columns.map(({ title }) => ({ title: capitalize(title) }))],
    report.settings.map((one, row) => [
      html`<details><summary>${one.name}${renderTag(one)}</summary>${renderDetails(one, report.settings)}</details>`,
      ...columns.map(({ title, cells }) => renderCell(one, title, cells[row]!)),
    ]),
  );

  const notes = [
    ...shown.notes.map((note) => html`<li>${note}</li>`),
    ...Object.entries(groupBy(columns, ({ legend = "" }) => legend)).map(([legend, same]) =>
      legend ? html`<li><b>${same.map(({ title }) => title).join(", ")}:</b> ${legend}</li>` : null,
    ),
  ];
  const content = html`${table}<ul class="plain note">${notes}</ul>`;
  return renderSection("settings", "Settings", "Open a setting for its details.", content);
}

/** Renders what the row of a setting has no room for. */
function renderDetails(setting: SettingSummary, all: readonly SettingSummary[]): Html {
  const { meaning, because, properties, survives, untested } = setting;
  const groups: Record<string, readonly (readonly [term: string, text: string])[]> = {
    Results: properties.map(({ name, answer, detail }) => [
      name,
      `${name === LINEARIZABLE ? formatLinearizable(setting, all) : answer}: ${detail}`,
    ]),
    Guarantees: properties
      .filter((property) => isGuaranteed(property, all))
      .map(({ name, guarantee }) => [WISHES.get(name) ?? name, guarantee!]),
    "Slowest 1 % (p99)": (["write", "read"] as const).flatMap((kind) => {
      const p99 = setting[kind]?.p99;
      return p99 && !p99.hasFewSamples ? [[kind, formatLatency(p99)] as const] : [];
    }),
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
        html`<p><b>${title}</b></p><dl>${entries.map(([term, text]) => html`<dt>${term}</dt><dd>${renderProse(text)}</dd>`)}</dl>`,
    );
  return html`<p class="note">${meaning}</p><p>${because}</p>${lists}`;
}
