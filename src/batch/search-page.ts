/** The page of a gate or a campaign: a row for each test, and then its evidence and findings. */

import type { Reached } from "../../checker/run/situation-count.js";
import { groupSituations } from "../../checker/run/situations.js";
import type { Validity } from "../../checker/verdict.js";
import { type Content, type Html, html } from "../report/chart/html.js";
import { renderVerdictIcon } from "../report/chart/verdict-icon.js";
import { PAGE_FILES, type PageSummary } from "../report/page-summary.js";
import {
  type ExperimentPage,
  NONE,
  renderDiagram,
  renderExperimentPage,
  renderExperimentTable,
  renderScores,
  renderSection,
} from "../report/runs-page.js";
import { renderSituations } from "../report/sections.js";

export interface Search extends Omit<ExperimentPage, "sections"> {
  readonly tests: readonly SearchedTest[];
}

export interface SearchedTest {
  readonly name: string;
  readonly status: Validity;
  /** The result in a few words, and a remark below it. */
  readonly label: string;
  readonly note?: string;
  readonly scorecard?: PageSummary["scorecard"];
  readonly time?: string;
  readonly reports: readonly ReportLink[];
  /** Each of these gets a section. */
  readonly evidence: readonly Evidence[];
}

export interface ReportLink {
  readonly text: string;
  /** The folder of the run, relative to the page. */
  readonly dir: string;
}

export type Labelled = readonly [label: string, text: string];

/** A finding, or what a test has put the database through. */
export interface Evidence {
  readonly title: string;
  readonly paragraphs: readonly string[];
  /** The lines of a drawing or a table. */
  readonly diagram?: readonly string[];
  readonly counts?: readonly Labelled[];
  readonly reached?: Reached | null;
  readonly reports: readonly ReportLink[];
  readonly commands: readonly Labelled[];
}

const COLUMNS = [
  { title: "Test" },
  { title: "Result" },
  { title: "Summary" },
  { title: "Time", isNumber: true },
  { title: "Report" },
];

export function renderSearch({ tests, ...page }: Search): string {
  const table = renderExperimentTable("Tests", COLUMNS, tests.map(listCells));
  const evidence = tests.flatMap((test) => test.evidence).map(renderEvidence);
  return renderExperimentPage({
    ...page,
    sections: [renderSection("tests", "Tests", null, table), ...evidence],
  });
}

function listCells(test: SearchedTest): readonly Content[] {
  const { name, status, label, note, scorecard, time, reports } = test;
  const remark = note === undefined ? null : html`<small>${note}</small>`;
  return [
    name,
    html`<span class="verdict ${status}">${renderVerdictIcon(status)} ${label}</span>${remark}`,
    renderScores(scorecard),
    time ?? NONE,
    reports.length === 0 ? NONE : reports.map(renderLink),
  ];
}

const renderLink = ({ text, dir }: ReportLink): Html =>
  html`<a href="${dir.split("/").map(encodeURIComponent).join("/")}/${PAGE_FILES.run}">${text}</a> `;

function renderEvidence(evidence: Evidence, index: number): Html {
  const { title, paragraphs, diagram = [], counts = [], reached = null } = evidence;
  const rows = counts.map(([label, text]) => html`<dt>${label}</dt><dd>${text}</dd>`);
  const commands = evidence.commands.map(
    ([label, command]) => html`<p class="note">${label}:</p><pre tabindex="0">${command}</pre>`,
  );
  return renderSection(
    `test-${index}`,
    title,
    null,
    html`${paragraphs.map((text) => html`<p>${text}</p>`)}
${diagram.length === 0 ? null : renderDiagram(diagram)}
${rows.length === 0 ? null : html`<dl>${rows}</dl>`}
${renderSituations(groupSituations(reached))}
${evidence.reports.map((link) => html`<p>${renderLink(link)}</p>`)}
${commands}`,
  );
}
