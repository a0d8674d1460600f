/** Renders a story as a list, and that of a walk also in full, with a lane for each node. */

import { formatCount } from "../../../checker/base/text.js";
import { formatTime } from "../diagnosis/format.js";
import type { StoryEvent, StoryStep } from "../diagnosis/story.js";
import type { Trace } from "../diagnosis/trace.js";
import { type Content, type Html, html } from "./chart/html.js";
import type { Payload } from "./payload.js";
import { renderSentence } from "./sentence.js";
import { highlightNames } from "./trace-section.js";

export function renderStorySteps(steps: readonly StoryStep[]): Html {
  const items = steps.map(({ faults, summary, events }) => {
    const lines = events
      .filter(({ kind }) => kind === "proof" || kind === "note")
      .map(
        ({ kind, text, objection, timing }) =>
          html`<p class="is-${kind}">${text}${objection === undefined ? null : html` <span class="invalid">← ${objection}</span>`}${renderTiming(timing)}</p>`,
      );
    return html`<li>${renderSentence(faults)} ${summary}${lines}</li>`;
  });
  return html`<h2>How it happened</h2><ol class="story-steps">${items}</ol>`;
}

const renderTiming = (timing: string | undefined): Content =>
  timing === undefined ? null : html` <span class="timing">${timing}</span>`;

interface Row {
  readonly time: number;
  /** A row without a node spans all lanes. */
  readonly node?: string | null;
  /** Rows of the kind "other" are folded. */
  readonly kind: string;
  readonly content: Content;
}

/** The chosen violation must have a story. Time runs downwards, so that log lines have room. */
export function renderStoryLanes(payload: Payload, chosen: number): Html {
  const { nodes, lanes, violations, traces, messages } = payload;
  const trace = traces[chosen];
  const { steps, statuses } = violations[chosen]!.story!;
  const rows: readonly Row[] = [
    ...steps.flatMap(({ time, faults, events, omitted }, i) => [
      { time, kind: "step", content: html`<b>${i + 1}.</b> ${renderSentence(faults)}` },
      ...(omitted > 0 ? [{ time, kind: "note", content: describeOmitted(omitted) }] : []),
      ...events.map((event) => ({ ...event, content: renderEvent(event) })),
    ]),
    ...statuses.map(({ time, node, text }) => ({
      time,
      node,
      kind: "status",
      content: html`<code><b>status</b> ${text}</code>`,
    })),
    ...messages[chosen]!.filter(({ from, to }) => nodes.includes(from) && nodes.includes(to)).map(
      ({ sent, from, to, label, delivery }) => ({
        time: sent,
        node: from,
        kind: "message",
        content: html`<code>→ ${to}: ${label} <b>${delivery}</b></code>`,
      }),
    ),
    ...(trace ? listTraceRows(trace, steps[1]?.time ?? -Infinity) : []),
  ];

  const renderRow = ({ time, node, kind, content }: Row): Html => {
    const away = lanes.states
      .filter(({ state, from, to }) => state !== "leader" && from <= time / 1e9 && time / 1e9 < to)
      .map((period) => period.node);
    const cells = nodes.includes(node ?? "")
      ? nodes.map(
          (lane) =>
            html`<td class="${away.includes(lane) ? "away" : ""}">${lane === node ? content : null}</td>`,
        )
      : html`<td colspan="${nodes.length}">${content}</td>`;
    return html`<tr class="is-${kind}"><th scope="row">${formatTime(time)}</th>${cells}</tr>`;
  };

  const folded = rows.filter(({ kind }) => kind === "other").length;
  const omitted = trace?.omitted ? ` (${formatCount(trace.omitted, "more line")} in logs/)` : "";
  return html`<div class="story"><h3>The walk, node by node</h3>
<p class="note">Time runs downwards. A column is shaded while its node is down, paused or has links cut.${trace ? " A log line has the time at which kvtest saw it." : ""}${statuses.length > 0 ? " A status has the fields that have changed since the node was last asked." : ""}</p>
${folded === 0 ? null : html`<label><input type="checkbox"> Show ${formatCount(folded, "other line")}, such as reads and failed requests${omitted}</label>`}
<div tabindex="0" role="region" aria-label="Steps, requests and logs"><table>
<thead><tr>${["time", ...nodes].map((name) => html`<th scope="col">${name}</th>`)}</tr></thead>
<tbody>${rows.toSorted((a, b) => a.time - b.time).map(renderRow)}</tbody></table></div></div>`;
}

const describeOmitted = (requests: number): string =>
  `This step has ${formatCount(requests, "more request")}: see history.jsonl.`;

const renderEvent = ({ operation, text, timing }: StoryEvent): Content =>
  operation === undefined
    ? text
    : html`<button type="button" data-operation="${operation}">${text}</button>${renderTiming(timing)}`;

/** A trace with at most this many lines is shown whole from the first fault on. */
const UNFOLDED_MAX = 80;

const listTraceRows = (trace: Trace, faultTime: number): readonly Row[] =>
  trace.lines.map(({ time, node, kind, source, text }) => ({
    time,
    node,
    kind:
      kind === "other" && trace.lines.length <= UNFOLDED_MAX && time >= faultTime ? "log" : kind,
    content: html`<code><b>${source}</b> ${highlightNames(text, trace)}</code>`,
  }));
