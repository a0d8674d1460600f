/**
 * Renders what happened around a counterexample in the order of time: its requests, the log lines
 * of the nodes, who led, and the faults.
 */

import { formatCount } from "../../../checker/base/text.js";
import { capitalize, formatTime, matchNames } from "../diagnosis/format.js";
import type { StatusChange } from "../diagnosis/story-statuses.js";
import type { Trace, TraceLine } from "../diagnosis/trace.js";
import { type Content, EMPTY_HTML, type Html, html } from "./chart/html.js";
import type { Payload } from "./payload.js";
import { drawCut } from "./reach.js";

interface Row {
  /** Nanoseconds since the start of the run. */
  readonly time: number;
  readonly kind: string;
  readonly source: string;
  readonly content: Content;
}

/** A period in seconds since the start of the run. */
interface Period {
  readonly from: number;
  readonly to: number;
}

type Surroundings = Pick<Payload, "lanes" | "faults" | "isAttached">;

export function renderTrace(
  trace: Trace | null,
  surroundings: Surroundings,
  statuses: readonly StatusChange[] = [],
): Html {
  if (trace === null || trace.lines.length === 0) return EMPTY_HTML;
  const { lines } = trace;
  const { lanes, faults, isAttached = false } = surroundings;

  // The period begins at most a second before the first request. The last log line of a quiet node
  // may be much older, and the faults since then would bury the lines that matter.
  const firstRequest = lines.find(({ kind }) => kind === "request") ?? lines[0]!;
  const from = Math.max(lines[0]!.time / 1e9, firstRequest.time / 1e9 - 1);
  const period = { from, to: lines.at(-1)!.time / 1e9 };
  const rows: readonly Row[] = [
    ...listLeaders(lanes, period),
    ...listFaults(faults, period),
    ...statuses.map(({ time, node, text }) => ({
      time,
      kind: "status",
      source: node,
      content: html`<b>status</b> ${text}`,
    })),
    ...lines.map((line) => ({ ...line, content: highlightNames(line.text, trace) })),
  ];
  const renderRow = ({ time, kind, source, content }: Row): Html =>
    html`<tr class="is-${kind}"><td>${formatTime(time, 3)}</td><th scope="row">${source}</th><td>${content}</td></tr>`;

  return html`<div class="trace"><h3>What the nodes said</h3>${renderNotes(trace, isAttached)}
<div tabindex="0" role="region" aria-label="Requests, replies and logs"><table>${rows.toSorted((a, b) => a.time - b.time).map(renderRow)}</table></div></div>`;
}

export const highlightNames = (text: string, { key, values }: Trace): Content =>
  // The pattern captures each name, so the names are the odd parts of the split.
  text
    .split(matchNames(key, values))
    .map((part, i) => (i % 2 === 0 ? part : html`<mark>${part}</mark>`));

/**
 * Says which log lines are shown. A checkbox unfolds the other lines through the style sheet,
 * without a script.
 */
function renderNotes({ lines, omitted }: Trace, isAttached: boolean): Html {
  if (isAttached) {
    return html`<p class="note">kvtest did not start these nodes, so it has none of their log lines.</p>`;
  }
  if (lines.every(({ kind }) => kind === "request")) {
    return html`<p class="note">kvtest saw no log line of the nodes involved at that time. It reads their standard output and error, which a program may buffer.</p>`;
  }

  const count = (wanted: TraceLine["kind"]) => lines.filter(({ kind }) => kind === wanted).length;
  const folded = count("other");
  const omittedNote = omitted === 0 ? "" : ` (${formatCount(omitted, "more line")} in logs/)`;
  // The counts show what is further down in the list.
  const shown = [
    count("failure") > 0 &&
      html`<span class="is-failure">${formatCount(count("failure"), "failure")}</span>`,
    count("unusual") > 0 &&
      html`${formatCount(count("unusual"), "line")} of a form that is <span class="is-unusual">unusual without faults</span>`,
    count("named") > 0 &&
      html`${formatCount(count("named"), "line")} with the <mark>key or a value</mark>`,
  ].filter((part) => part !== false);
  const choice =
    shown.length === 0
      ? "No log line of that time names the key or a value, or has an unusual form."
      : html`From the logs: ${shown.map((part, i) => html`${i === 0 ? "" : ", "}${part}`)}.`;

  return html`<p class="note">${choice} A line has the time at which kvtest saw it, usually within 20 ms.</p>
${folded === 0 ? null : html`<label><input type="checkbox"> Show ${formatCount(folded, "other line")} of that time${omittedNote}</label>`}`;
}

/**
 * Lists the leaders during a period. The last leader before the period is included, because it is
 * the best hint if no leader is known at the beginning.
 */
function listLeaders({ states }: Payload["lanes"], period: Period): readonly Row[] {
  const leaders = states.filter(({ state }) => state === "leader");
  const latest = leaders.findLast(({ from }) => from <= period.from);

  return leaders
    .filter((leader) => leader === latest || overlaps(leader, period))
    .map(({ node, from, to }) => ({
      time: from * 1e9,
      kind: "event",
      source: "leader",
      content: `${node} is the last known leader from here until ${formatTime(to * 1e9, 3)}.`,
    }));
}

function listFaults(faults: Payload["faults"], period: Period): readonly Row[] {
  const toRow = (seconds: number, content: Content): Row => ({
    time: seconds * 1e9,
    kind: "event",
    source: "fault",
    content,
  });

  return faults
    .filter((fault) => fault.isEffective !== false && overlaps(fault, period))
    .flatMap(({ name, from, to, description, cuts }) => [
      toRow(from, html`${capitalize(name)} begins: ${description}.${cuts.map(drawCut)}`),
      ...(to <= period.to ? [toRow(to, `${capitalize(name)} ends.`)] : []),
    ]);
}

const overlaps = (a: Period, b: Period): boolean => a.from <= b.to && b.from <= a.to;
