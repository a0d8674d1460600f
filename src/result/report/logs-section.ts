/** Renders what each node logged around some time, and the links to the whole logs. */

import { formatCount } from "../../../checker/base/text.js";
import { formatTime, matchNames } from "../diagnosis/format.js";
import { EMPTY_HTML, type Html, html } from "./chart/html.js";
import { chooseLinesAround, type DatedLog, LOG_INTERVAL_MS, type ShownLine } from "./dated-logs.js";
import type { Payload } from "./payload.js";

export function renderLogLinks({ logFiles }: Pick<Payload, "logFiles">): Html {
  if (logFiles.length === 0) return EMPTY_HTML;
  return html`<p class="log-links note">Whole logs:${logFiles.map(({ name, href }) => html` <a href="${href}">${name}</a>`)}</p>`;
}

interface Around {
  /** In seconds since the start of the run. */
  readonly from: number;
  readonly to: number;
  /** Lines that name this key are shown even if they are further away. */
  readonly key?: string;
  /** This node comes first. */
  readonly node?: string;
}

export function renderLogsAround(
  logs: readonly DatedLog[],
  { from, to, key, node }: Around,
  { isAttached, isSimulated, keyPrefix = "" }: Payload,
): Html {
  if (isAttached) {
    return html`<p class="note">kvtest did not start these nodes, so it has none of their log lines.</p>`;
  }
  if (logs.length === 0) return EMPTY_HTML;

  const period = {
    fromMs: from * 1000,
    toMs: to * 1000,
    lagMs: isSimulated ? 0.002 : LOG_INTERVAL_MS,
  };
  const patterns = key ? [key, keyPrefix + key].map((name) => matchNames(name, [])) : [];
  const namesKey = (text: string): boolean => patterns.some((pattern) => text.search(pattern) >= 0);

  const renderLog = (log: DatedLog): Html => {
    const lines = chooseLinesAround(log, period, namesKey);
    const rows = lines.map((line, i) => renderLine(line, lines[i - 1]));
    const none = log.marks.length === 0 ? "No line of this log has a recorded time." : "";
    return html`<h3><a href="${log.href}">Log of ${log.node}</a></h3>${rows.length === 0 ? html`<p class="note">${none}</p>` : html`<ol>${rows}</ol>`}`;
  };
  const ordered = logs.toSorted((a, b) => Number(b.node === node) - Number(a.node === node));
  return html`<div class="logs"><h2>What the nodes logged</h2><p class="note">Shaded lines are from that time.${isSimulated ? "" : ` A line has the time at which kvtest saw it, about ${LOG_INTERVAL_MS} ms after it was written at most.`}</p>${ordered.map(renderLog)}</div>`;
}

function renderLine({ number, timeMs, text, isDuring }: ShownLine, before?: ShownLine): Html {
  const between = before === undefined ? 0 : number - before.number - 1;
  const gap = between > 0 ? html`<li class="gap">… ${formatCount(between, "line")}</li>` : null;
  const time = timeMs < 0 ? "before" : formatTime(timeMs * 1e6, 4);
  return html`${gap}<li class="${isDuring ? "during" : ""}"><time title="line ${number}">${time}</time><code>${text ?? `(line ${number} of the whole log)`}</code></li>`;
}
