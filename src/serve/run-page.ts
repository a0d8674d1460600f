/** The page of one run: its verdict, report and files, or its progress. */

import type { RunState, RunFile } from "../run/folder.js";
import type { RunConfig } from "../config/config.js";
import { describeRun } from "../report/describe.js";
import { html, type Html, EMPTY_HTML } from "../report/chart/html.js";
import type { RunVerdict } from "../report/report-input.js";
import { renderVerdictIcon } from "../report/chart/verdict-icon.js";
import { renderNumber, renderTable } from "../report/table-section.js";
import { truncate } from "../report/chart/format.js";
import { formatCount } from "../../checker/base/text.js";
import { renderPage } from "./layout.js";

export interface RunPageData {
  readonly id: string;
  readonly config: RunConfig | null;
  readonly verdict: RunVerdict | null;
  readonly state: RunState;
  readonly files: readonly RunFile[];
  /** Sent with a request to delete the run, to prove that it comes from a page of this server. */
  readonly token: string;
}

export const renderRunPage = (run: RunPageData): string => {
  const { id, config, verdict, state, files } = run;
  const base = `/runs/${encodeURIComponent(id)}`;
  const inProgress = verdict === null && state !== "abandoned" && state !== "finished";
  const hasReport = files.some(({ path }) => path === "report.html");
  const body = html`<h1>${id}</h1>
${config === null ? html`<p class="note">Cannot read <code>config.json</code>.</p>` : html`<p class="tested">${describeRun(config, verdict).map((part) => html`<span>${part}</span> `)}</p>`}
${verdict === null ? EMPTY_HTML : html`<p><span class="verdict ${verdict.status}">${renderVerdictIcon(verdict.status)}${verdict.status}</span></p><p class="because">${truncate(verdict.because, 700)}</p>`}
${verdict === null && state === "abandoned" ? html`<p class="note">This run has no verdict. Check its history with <code>kvtest check</code>.</p>` : EMPTY_HTML}
<div class="bar-of">
${hasReport ? html`<a href="${base}/files/report.html"><b>Report</b></a>` : EMPTY_HTML}
<a href="${base}/archive.tar.gz" download>All files (.tar.gz)</a>
${renderDeleteForm(run, base, inProgress)}
</div>
${inProgress ? renderLiveSection(config, base) : EMPTY_HTML}
<section id="files" class="files" aria-labelledby="files-title"><h2 id="files-title">Files</h2>
${renderTable(
  "Files",
  ["File", "Size"],
  files.map(({ path, bytes }) => [
    html`<a href="${base}/files/${path.split("/").map(encodeURIComponent).join("/")}">${truncate(path, 120)}</a>`,
    renderNumber(formatBytes(bytes)),
  ]),
)}
</section>`;
  return renderPage({ title: id, script: inProgress ? "live" : null }, body);
};

const renderDeleteForm = ({ id, token }: RunPageData, base: string, inProgress: boolean): Html =>
  inProgress
    ? html`<span class="muted">a run in progress cannot be deleted</span>`
    : html`<details><summary>Delete…</summary><form method="post" action="${base}/delete?token=${token}">
<p>Permanently removes all files of <code>${truncate(id, 90)}</code>.</p>
<button type="submit" class="danger">Delete this run</button></form></details>`;

/** The script fills these elements from the server-sent events. */
const renderLiveSection = (
  config: RunConfig | null,
  base: string,
): Html => html`<section id="live" class="live" aria-labelledby="live-title" data-events="${base}/events">
<h2 id="live-title">In progress</h2>
<p class="note" id="phase" aria-live="polite">Waiting for the first event.</p>
<noscript><p class="note">Live measurements need JavaScript.</p></noscript>
<dl class="figures">
${["operations", "rate now", "ok", "fail, info", "stale reads", "faults"].map(
  (name) => html`<div><dt>${name}</dt><dd><b data-figure="${name}">–</b><span data-note="${name}"></span></dd></div>`,
)}
</dl>
<p class="violation" id="violation" hidden></p>
<h3>Completions per second</h3>
<canvas id="rates" role="img" aria-label="Completions in each second, ok, fail and info, with faults shaded"></canvas>
<h3>${formatCount(config?.nodes.length ?? 0, "replica")}</h3>
${renderTable(
  "Replicas",
  ["Replica", "Faults", "ok replies in 5 s", "Last log message"],
  (config?.nodes ?? []).map((name) => [
    truncate(name, 60),
    html`<span data-node="${name}" data-what="trouble"></span>`,
    html`<span class="number" data-node="${name}" data-what="answers"></span>`,
    html`<span data-node="${name}" data-what="lastMessage"></span>`,
  ]),
  "cards",
)}
<h3>Faults</h3>
<ul class="plain" id="faults"><li class="muted">none yet</li></ul>
</section>`;

const formatBytes = (bytes: number): string =>
  bytes < 1000 ? `${bytes} B` : bytes < 1e6 ? `${(bytes / 1e3).toFixed(1)} kB` : `${(bytes / 1e6).toFixed(1)} MB`;
