/** The requests, replies and log lines that belong to a violation. Their text is untrusted. */

import { formatTime } from "./chart/format.js";
import { EMPTY_HTML, html, type Html } from "./chart/html.js";

export interface TraceLine {
  /** ns since the start of the run. */
  readonly time: number;
  /** Such as `client 3 → n1`, or `n1.log:25` for a line of a log. */
  readonly source: string;
  readonly text: string;
}

export interface Trace {
  /** Those of its violation. */
  readonly operations: readonly number[];
  /** As the database knows it, with the prefix of the run. */
  readonly key: string | null;
  /** In the order of time. */
  readonly lines: readonly TraceLine[];
}

/** The parts of the text before, between and after the places that name the key: k1 is not named in k12. */
export const findKey = (text: string, key: string): readonly string[] =>
  text.includes(key) ? text.split(new RegExp(`${key.replaceAll(/\W/g, "\\$&")}(?![A-Za-z0-9])`)) : [text];

export function renderTrace(trace: Trace | null): Html {
  if (trace === null || trace.lines.length === 0) return EMPTY_HTML;
  const { key, lines } = trace;
  const highlight = (text: string) =>
    key === null ? text : findKey(text, key).map((part, i) => (i === 0 ? part : html`<mark>${key}</mark>${part}`));
  return html`<div class="trace" tabindex="0" role="region" aria-label="Requests, replies and logs"><table><caption>Requests, replies and logs at that time. A log line may be up to 20 ms older than shown.</caption>${lines.map(
    ({ time, source, text }) =>
      html`<tr class="${source.includes(".log:") ? "logged" : "sent"}"><td>${formatTime(time, 3)}</td><th scope="row">${source}</th><td>${highlight(text)}</td></tr>`,
  )}</table></div>`;
}
