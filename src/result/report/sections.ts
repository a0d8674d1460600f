/**
 * Renders the parts of a report page from its data. The page is written with the first violation;
 * its script calls the same functions when the reader chooses another one.
 */

import type { Json } from "../../../checker/base/json.js";
import type { ShownTransaction } from "../../../checker/isolation/details.js";
import type { ShownOperation } from "../../../checker/linearizability/details.js";
import { isPredicateStep } from "../../../checker/model/signatures.js";
import type { FaultImpact } from "../../../checker/run/performance-details.js";
import { NOT_MEASURED } from "../../../checker/run/performance-text.js";
import {
  answeringNodePhrase,
  markKey,
  type Phrase,
  type Sentence,
} from "../../../checker/sentence.js";
import { describeCount, labelDefect } from "../diagnosis/defects.js";
import {
  capitalize,
  formatDuration,
  formatKey,
  formatList,
  formatNumber,
  formatPredicate,
  formatTime,
} from "../diagnosis/format.js";
import type { Picture, Violation } from "../diagnosis/violations.js";
import { type Content, EMPTY_HTML, type Html, html } from "./chart/html.js";
import { renderVerdictIcon } from "./chart/verdict-icon.js";
import type { ShownViolation } from "./evidence.js";
import { renderLogLinks } from "./logs-section.js";
import { renderNextSteps } from "./next-steps.js";
import type { Check, FaultOnPage, Payload, Summary } from "./payload.js";
import { drawViolation } from "./picture.js";
import { drawCut, drawNodes } from "./reach.js";
import { renderRemark } from "./remark.js";
import { renderPhrase, renderProse, renderSentence } from "./sentence.js";
import { renderStoryLanes, renderStorySteps } from "./story-section.js";
import { renderTrace } from "./trace-section.js";

/** The headline after the verdict. */
export function describeHeadline({ violations, summary }: Payload): string {
  const count = new Set(violations.map(({ violation }) => violation.signature)).size;
  return count > 1 ? `${count} defects` : (violations[0]?.violation.title ?? summary.title);
}

/** The name and the count of the defect of a violation, and the line that reruns it. It is said once. */
function renderDefect({ violations, defects }: Payload, place: number): Html {
  const { signature } = violations[place]!.violation;
  const defect = defects.find(({ name }) => name === signature);
  const isFirst = violations.findIndex((one) => one.violation.signature === signature) === place;
  if (defect === undefined || !isFirst) return EMPTY_HTML;
  return html`<p class="note defect">${describeCount(defect)}: <code>${defect.command}</code></p>${renderNextSteps(defect)}`;
}

export const renderVerdict = (payload: Payload, chosen: number): Html => {
  const { status, violations, undecided, summary, logged, remarks } = payload;
  const renderCause = ({ what, why }: Pick<Summary, "what" | "why">): Html =>
    html`<p class="cause">${renderSentence(what)} <span class="why">${renderSentence(why)}</span></p>`;
  // The violations of one defect have its letter.
  const signatures = [...new Set(violations.map(({ violation }) => violation.signature))];
  const label = ({ signature }: Violation): string =>
    signatures.length > 1 ? `${labelDefect(signatures.indexOf(signature))}. ` : "";
  const findings = violations.map(
    (
      { violation },
      i,
    ) => html`<li>${violations.length === 1 ? EMPTY_HTML : html`<h2><button type="button" class="link" data-violation="${i}" aria-current="${String(i === chosen)}">${label(violation)}${capitalize(violation.title)}</button></h2>`}
${renderCause(violation)}<p class="meaning">${violation.meaning} ${violation.circumstances} <b>${violation.holds}</b></p>${renderDefect(payload, i)}</li>`,
  );
  return html`<h1>${renderVerdictIcon(status)}<span><span class="${status}">${capitalize(status)}:</span> ${describeHeadline(payload)}</span></h1>
${violations.length === 0 ? renderCause(summary) : html`<ol class="findings">${findings}</ol>`}
${undecided.map((text) => html`<p class="meaning">${text}</p>`)}
${remarks.map(renderRemark)}
${renderLogged(logged)}`;
};

function renderLogged(lines: readonly string[]): Html {
  if (lines.length === 0) return EMPTY_HTML;
  return html`<p class="service"><b>The nodes logged ${countText(lines.length, "failure")}.</b> Only lines that match <code>failOnLog</code> in the definition fail a run.</p>
<pre class="failures" tabindex="0">${lines.join("\n")}</pre>`;
}

/** The counterexample of the chosen violation, which must exist. */
export function renderExample(payload: Payload, chosen: number, width: number): Html {
  const violation = payload.violations[chosen]!;
  const details = violation.story?.isWalk
    ? renderStoryLanes(payload, chosen)
    : renderTrace(payload.traces[chosen] ?? null, payload, violation.story?.statuses);
  return html`${drawViolation(violation, payload.faults, width)}${details}${renderLogLinks(payload)}`;
}

const NOT_TO_SCALE = "Time runs to the right, not to scale";

/** The heading of the picture, and a note on how to read it. */
export function describeExample({
  picture,
  caption,
}: Pick<ShownViolation, "picture" | "caption">): readonly [title: string, note: string] {
  if (caption !== undefined) return [caption, picture.kind === "log" ? "" : NOT_TO_SCALE];
  if (picture.kind === "log") return [`Output of ${picture.node}`, ""];
  if (picture.kind === "replicas") return ["Nodes at the end", ""];
  // It is not called minimal: it may be an excerpt, or the budget for shrinking it may have ended.
  return ["Counterexample", NOT_TO_SCALE];
}

/** At most this many cuts are drawn. A ring of many nodes has more cuts than anyone would read. */
const CUTS_MAX = 5;

/** The links that a fault cut, or else its kind and the nodes that it hit. */
export function drawFault({ kind, cuts, nodes }: FaultOnPage): Html {
  if (cuts.length === 0) {
    return html`<span class="cut">${kind} ${nodes.length === 0 ? null : drawNodes(nodes)}</span>`;
  }
  const others = cuts.length - CUTS_MAX;
  return html`${cuts.slice(0, CUTS_MAX).map(drawCut)}${others > 0 ? `and ${countText(others, "more cut")}` : null}`;
}

export function formatRecovery(impact: FaultImpact | null): string {
  if (impact === null) return NOT_MEASURED;

  const { recoveryMs, isCut } = impact;
  if (recoveryMs === null) return "not recovered";
  if (isCut !== true) return formatDuration(recoveryMs);
  // Another fault began before the database had recovered.
  return recoveryMs === 0 ? NOT_MEASURED : `> ${formatDuration(recoveryMs)}`;
}

/** How a violation came about, and what permits it. */
export const renderWhy = (payload: Payload, chosen: number): Html => {
  const { weakSettings } = payload;
  return html`${renderSteps(payload, chosen)}
${
  weakSettings.length === 0
    ? EMPTY_HTML
    : html`<h2>Settings that permit this</h2><dl class="reasons">${weakSettings.map(
        ({ option, reason }) => html`<dt><code>${option}</code></dt><dd>${reason}</dd>`,
      )}</dl>`
}
${renderMessages(payload.messages[chosen] ?? [])}`;
};

/** What the run put the database through, and what it left out. */
export function renderCoverage({ situations, coverage, untested, faults, status }: Payload): Html {
  const renderPart = (title: string, items: readonly Html[]): Html | null =>
    items.length === 0 ? null : html`<h2>${title}</h2>${items}`;
  const renderList = (items: readonly Content[]): Html =>
    html`<ul class="items">${items.map((item) => html`<li>${item}</li>`)}</ul>`;

  const withoutEffect = faults
    .filter(({ isEffective }) => isEffective === false)
    .map(
      ({ id, name, evidence }) =>
        html`${renderPhrase({ kind: "fault", id, text: name })} <span class="note">${evidence}</span>`,
    );

  return html`${[
    faults.length === 0 && status !== "invalid"
      ? html`<p>The history records no fault, so it says nothing about failures.</p>`
      : null,
    renderPart("Situations", renderSituations(situations)),
    renderPart(
      "Not tested",
      untested.map(
        ({ what, why }) => html`<p class="note">${renderProse(why)}:</p>${renderList(what)}`,
      ),
    ),
    renderPart(
      "Faults without effect",
      withoutEffect.length === 0 ? [] : [renderList(withoutEffect)],
    ),
    coverage.map(([name, text]) => html`<h2>${name}</h2><p>${text}</p>`),
  ]}`;
}

/** How often the database went through each situation, or why it never did. */
const renderSituations = (groups: Payload["situations"]): readonly Html[] =>
  groups.map(({ title, situations }, i) => {
    const list = html`<dl class="situations">${situations.map(({ name, count }) => html`<dt>${count}</dt><dd>${name}</dd>`)}</dl>`;
    // The first group has the situations that were reached. Each later group has situations that
    // were not, folded under the reason why.
    return i === 0
      ? html`<p>${title}. A situation is a sequence of events in which bugs tend to show.</p>${list}`
      : html`<details class="zeros"><summary>${situations.length} ${renderProse(title)}</summary>${list}</details>`;
  });

const renderMessages = (messages: Payload["messages"][number]): Html =>
  messages.length === 0
    ? EMPTY_HTML
    : html`<details><summary>${countText(messages.length, "message")} of these operations</summary><ol class="steps">${messages.map(
        ({ sent, from, to, label, delivery }) =>
          html`<li><time>${formatTime(sent, 4)}</time><span>${from} → ${to}: ${label}${delivery === "" ? EMPTY_HTML : html` <span class="invalid">${delivery}</span>`}</span></li>`,
      )}</ol></details>`;

const client = (process: number): Phrase => ({
  kind: "client",
  id: String(process),
  text: `Client ${process}`,
});

/** An event behind a violation. Events at the same time are ordered by their index. */
interface Step {
  readonly time: number;
  readonly event?: number;
  readonly sentence: Sentence;
}

/** Renders the story of a violation, or without one its operations in the order of time. */
const renderSteps = (payload: Payload, chosen: number): Html => {
  const drawn = payload.violations[chosen];
  if (drawn === undefined) return EMPTY_HTML;
  if (drawn.story) return renderStorySteps(drawn.story.steps);

  const steps = listSteps(drawn.picture);
  if (steps.length === 0) return EMPTY_HTML;

  // In a history without times, all times are 0, and the indexes of the events are shown instead.
  const hasTimes = steps.some(({ time }) => time !== 0);
  const items = steps
    .toSorted((a, b) => a.time - b.time || (a.event ?? 0) - (b.event ?? 0))
    .map(
      ({ time, event, sentence }) =>
        html`<li><time>${hasTimes ? formatTime(time) : `#${event}`}</time><span>${renderSentence(sentence)}</span></li>`,
    );
  return html`<h2>How it happened</h2><ol class="steps">${items}</ol>`;
};

/** Lists the steps that a picture shows. A picture with a legal order has a table instead. */
function listSteps(picture: Picture): readonly Step[] {
  if (picture.kind === "transactions") return picture.transactions.flatMap(listTransactionSteps);
  if (picture.kind === "path") {
    return [picture.source, picture.write, picture.read].flatMap((op) => op ?? []).map(toStep);
  }
  const isPlain = picture.kind === "intervals" && picture.order === undefined;
  return isPlain ? picture.operations.map(toStep) : [];
}

function toStep(op: ShownOperation): Step {
  const at: Sentence =
    op.node === null ? [] : [op.f === "read" ? " from " : " on ", answeringNodePhrase(op)!];
  const outcome = { ok: "", fail: " It fails.", info: " Its outcome is unknown." }[op.type];

  return {
    time: op.start,
    event: op.invoked,
    sentence: [
      op.isReadBack ? "The final check" : client(op.process),
      ` ${describeStep(op)}`,
      ...at,
      `.${outcome}`,
    ],
  };
}

/** The sentence about a transaction names this many of its micro-operations. */
const MICRO_OPS_MAX = 4;

/** The beginning and the end of a transaction, as far as they were recorded. */
function listTransactionSteps(transaction: ShownTransaction): readonly Step[] {
  const { name, process, invoked, completed, invokedTime, completedTime, type, value } =
    transaction;
  const steps: Step[] = [];

  if (invokedTime !== null) {
    const work = value.slice(0, MICRO_OPS_MAX).map(describeMicroOp);
    if (value.length > MICRO_OPS_MAX) work.push(`${value.length - MICRO_OPS_MAX} more`);
    const sentence = [client(process), ` begins ${name}: ${formatList(work)}.`];
    steps.push({ time: invokedTime, event: invoked ?? 0, sentence });
  }

  if (completedTime !== null) {
    const ending = { ok: "commits", fail: "aborts", info: "ends with an unknown outcome" }[type];
    steps.push({ time: completedTime, event: completed ?? 0, sentence: [`${name} ${ending}.`] });
  }
  return steps;
}

const describeMicroOp = ([f, key, argument]: readonly [string, Json, Json]): string => {
  if (isPredicateStep(f)) return `${f === "scan" ? "scans" : "selects"} ${formatPredicate(f, key)}`;
  if (f === "r") return `reads ${markKey(formatKey(key))}`;
  if (f === "w" && argument === null) return `deletes ${markKey(formatKey(key))}`;
  return `writes ${JSON.stringify(argument)?.slice(0, 20)} to ${markKey(formatKey(key))}`;
};

const describeStep = ({ f, type, key, value }: ShownOperation): string => {
  const text = value === null ? "nil" : JSON.stringify(value).slice(0, 60);
  const name = key === null ? "the object" : markKey(key);
  const on = key === null ? "" : `${name} `;

  if (f === "read") return type === "ok" ? `reads ${on}= ${text}` : `reads ${name}`;
  if (f === "write" && value === null) return `deletes ${name}`;
  if (f === "write") return `writes ${text} to ${name}`;
  if (f === "cas" && Array.isArray(value)) {
    return `changes ${on}from ${JSON.stringify(value[0])} to ${JSON.stringify(value[1])}`;
  }
  return `calls ${f}${key === null ? "" : ` on ${name}`}${value === null ? "" : `: ${text}`}`;
};

export const renderAllChecks = ({ checks, levels }: Payload): Html => {
  const required = checks.filter(({ isRequired }) => isRequired);
  const others = checks.filter(({ isRequired }) => !isRequired);
  return html`${required.length === 0 ? EMPTY_HTML : html`<h2>Required</h2>${required.map(renderCheck)}`}${
    others.length === 0
      ? EMPTY_HTML
      : html`<h2>Informational</h2><p class="note">These do not affect the verdict.</p>${others.map(renderCheck)}`
  }${
    levels.length === 0
      ? EMPTY_HTML
      : html`<h2>Consistency levels</h2><ul class="levels">${levels.map(
          ({ name, status }) =>
            html`<li>${renderVerdictIcon(status)}<span>${name}</span><span class="sr">${{ valid: "not refuted", invalid: "refuted", unknown: "not decided" }[status]}</span></li>`,
        )}</ul>`
  }`;
};

const renderCheck = ({ name, status, because }: Check): Html =>
  html`<div class="check">${renderVerdictIcon(status)}<b>${name}</b><small class="${status}">${status}</small><p>${because}</p></div>`;

export const renderSetup = ({
  setup,
  command,
  status,
  logs,
  logFiles,
}: Payload): Html => html`<h2>This run</h2>
<dl>${setup.map(([name, value]) => html`<dt>${name}</dt><dd>${value}</dd>`)}</dl>${renderLogLinks({ logFiles })}
${command === null ? EMPTY_HTML : html`<h2>Run it again</h2><pre tabindex="0">${command}</pre><p class="note">The seed fixes the operations and faults, but not the scheduling of real processes.</p>`}
${
  logs.length === 0
    ? EMPTY_HTML
    : html`<h2>Logs of the nodes</h2>${logs.map(
        ({ node, text, isComplete }) =>
          html`<details><summary>${node}${isComplete ? "" : ", some lines"}</summary><pre tabindex="0">${text}</pre></details>`,
      )}`
}
<h2>What this verdict means</h2><p class="note">${
  status === "invalid"
    ? "Invalid is proved: the operations shown contradict the requirement, whatever else happened."
    : "Valid means that no check found a contradiction in what the clients saw under these faults. Another run may find one."
}</p>`;

export const countText = (count: number, noun: string): string =>
  `${formatNumber(count)} ${noun}${count === 1 ? "" : "s"}`;
