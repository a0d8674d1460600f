/** Renders one test on the page of its suite: its answers and its defects, and then all that it has tried. */

import { isEqual, sortBy } from "es-toolkit";
import { formatCount, formatDuration } from "../../../checker/base/text.js";
import type { Untested } from "../../../checker/run/completion.js";
import { describeReached } from "../../../checker/run/situations.js";
import { formatCommand } from "../../core/own-command.js";
import { ADVICE } from "../../result/diagnosis/advice.js";
import {
  describeKnown,
  type KnownResult,
  labelDefect,
  listDistinct,
  type ShownDefect,
} from "../../result/diagnosis/defects.js";
import { NO_FAULTS } from "../../result/diagnosis/outline.js";
import { explainScore, type Score } from "../../result/diagnosis/scorecard.js";
import { listSections, type Section } from "../../result/diagnosis/sections.js";
import { listParagraphs } from "../../result/diagnosis/story-text.js";
import { nameBugReport } from "../../result/directory/files.js";
import { findPage, findProof } from "../../result/directory/page-links.js";
import { renderAssertions } from "../../result/report/assertions-section.js";
import { type Content, type Html, html } from "../../result/report/chart/html.js";
import { renderVerdictIcon } from "../../result/report/chart/verdict-icon.js";
import { type RenderHeading, renderCoverageOfRuns } from "../../result/report/coverage-section.js";
import { renderNextSteps } from "../../result/report/next-steps.js";
import { renderRemark } from "../../result/report/remark.js";
import { renderProse } from "../../result/report/sentence.js";
import { acceptKnown, isKnown } from "../record/known.js";
import { hasVerdict, hasViolation } from "../record/weigh.js";
import { isOfReruns } from "../rerun/policy.js";
import { describeTest } from "./describe-test.js";
import { drawSearch, explainMixes, type Lane, type LaneMark, RERUNS } from "./search-picture.js";
import { type TestResult } from "./test-result.js";

/** A test, and where it is shown. */
export interface ShownTest {
  readonly result: TestResult;
  /** The clusters of its last attempt. There are none if it is no search. */
  readonly lanes: readonly Lane[];
  /** The anchor of its section, which is unique within the page. */
  readonly id: string;
  /** The folder of the page. */
  readonly pageDir: string;
  readonly renderHeading: RenderHeading;
}

/** How long the last attempt took. A search that was continued has also run in earlier processes. */
export const measureTime = ({ result, lanes }: ShownTest): number =>
  lanes.reduce((ms, { toMs }) => Math.max(ms, toMs), result.attempts.at(-1)!.tookMs);

/** These lines have their own places on the page: the effort above the answers, and the evidence below. */
const SHOWN_ELSEWHERE = ["tested", "strength", "assertions", "reproduce"];

/** The sections at the top, in their order. All others follow as `listSections` has them. */
const FIRST = ["why", "advice", "answers", "defects"];

/** Renders what a reader needs first: how much was tested, the answers, and why the test did not pass. */
export function renderFindings(test: ShownTest): Html {
  const result = describeTest(test.result);
  const rank = (section: Section): number => {
    const place = FIRST.indexOf("label" in section ? section.label : section.kind);
    return place === -1 ? FIRST.length : place;
  };
  // The answers already give the reason of a plain pass.
  const sections = listSections(result, "full").filter(
    (section) => rank(section) > 0 || result.reason !== "",
  );

  const hasRun = result.outline.scorecard !== undefined;
  return html`${hasRun ? html`<p class="effort">${describeEffort(test)}</p>` : null}
${sortBy(sections, [rank]).map((section) => renderSection(section, test))}`;
}

function renderSection(section: Section, test: ShownTest): Content {
  switch (section.kind) {
    case "answers": {
      const { origins = {} } = test.result.attempts.at(-1)!.outline ?? {};
      const answers = section.scorecard.map((score) =>
        renderAnswer(score, section, origins[score.name] === "known"),
      );
      return html`<dl class="answers">${answers}</dl>`;
    }
    case "defects":
      return section.defects.map((defect, place) => renderDefect(defect, place, test));
    case "known":
      return renderKnown(section.known, test);
    case "advice":
      return html`<p class="note">${renderProse(ADVICE[section.step])}</p>`;
    case "line":
    case "command":
      if (section.label === "why") return renderReason(section.texts);
      return SHOWN_ELSEWHERE.includes(section.label) ? null : renderRemark(section);
    // `renderEvidence` draws these.
    case "situations":
    case "untested":
    case "file":
      return null;
    // Only the result of one history or of a sweep has these.
    case "reason":
    case "settings":
    case "trials":
    case "findings":
      return null;
    default:
      return section satisfies never;
  }
}

/** Such as `61 trials on 7 clusters in 64 s: 400 outages, 80 restarts. 9,000 operations succeeded, ...` */
function describeEffort(test: ShownTest): Html {
  const { lanes, result } = test;
  const { reached, outcomes, strength } = result.attempts.at(-1)!.outline!;
  const trials = lanes.flatMap((lane) => lane.trials);
  const reruns = trials.filter(({ mix }) => mix === RERUNS).length;
  const counts = [
    formatCount(trials.length - reruns, "trial"),
    ...(reruns > 0 ? [formatCount(reruns, "rerun")] : []),
  ];

  const work =
    lanes.length === 0
      ? "One run"
      : `${counts.join(" and ")} on ${formatCount(lanes.length, "cluster")}`;
  const faults = reached === null ? "" : `: ${describeReached(reached)}`;
  return html`${work} in ${formatDuration(measureTime(test))}${faults}<small>${outcomes}</small>${strength ? html`<small>${strength}</small>` : null}`;
}

const renderReason = (texts: readonly string[]): Html =>
  html`<div class="reason">${texts.map((text) => html`<p>${renderProse(text)}</p>`)}</div>`;

/** @param isAccepted whether only known defects have refuted it. Red is kept for what fails the gate. */
function renderAnswer(
  score: Score,
  { verdict, scorecard }: Extract<Section, { kind: "answers" }>,
  isAccepted: boolean,
): Html {
  const { name, status, answer } = score;
  return html`<div${isAccepted ? html` class="accepted"` : null}><dt>${renderVerdictIcon(status)}${name}</dt><dd class="answer ${status}">${answer}</dd><dd class="note">${explainScore(score, verdict, scorecard)}</dd></div>`;
}

function renderDefect(defect: ShownDefect, place: number, test: ShownTest): Html {
  const { label, tally, text, measured, dir, command, rerun } = defect;
  const shell = rerun ? formatCommand("shell", rerun.store, "--like", rerun.like) : null;
  const heading = html`<span class="invalid">${label}.</span> ${defect.heading}`;
  // A narrow screen has no room for the columns of a story, and wraps each of its paragraphs anew.
  const paragraphs = listParagraphs(text).map((lines) => lines.join("\n"));
  return html`<article class="finding" id="${test.id}-${place}">
<header>${test.renderHeading(heading)}<span class="note">${tally}</span></header>
<div class="lines" tabindex="0" role="group" aria-label="Story">${paragraphs.map((paragraph) => html`<div>${paragraph}</div>`)}</div>
<div>${measured.map((sentence) => html`<p>${sentence}</p>`)}
${renderLink(findProof(dir, test.pageDir, defect.name))}
<p class="note">To reproduce it, or to confirm a fix:</p><pre tabindex="0">${command}</pre>
${renderNextSteps({ shell, bugReport: findPage(dir, test.pageDir, nameBugReport(defect.name)) ?? undefined })}</div>
</article>`;
}

function renderKnown(known: KnownResult, { pageDir }: ShownTest): Html {
  const href = findProof(known.dir, pageDir, known.defect);
  return html`<p class="remark">Known: ${describeKnown(known)}. ${href && html`<a href="${href}">Open a report</a>`}</p>`;
}

/** Renders the picture of the search, what the database went through, and how to repeat the test. */
export async function renderEvidence(test: ShownTest): Promise<Html> {
  const { id, result, lanes, pageDir, renderHeading } = test;
  const { outline, defects, dir, command } = result.attempts.at(-1)!;
  const picture = lanes.length === 0 ? null : await renderSearch(test);
  const untested = [...(outline?.untested ?? []), ...listUntested(lanes)];
  const coverage = await renderCoverageOfRuns(
    { id, reached: outline?.reached ?? null, untested },
    renderHeading,
  );
  const assertions = renderAssertions(outline?.assertions, renderHeading);
  if (defects.length > 0) return html`${picture}${coverage}${assertions}`;

  const label = lanes.length === 0 ? undefined : "Open the report of one cluster";
  return html`${picture}${coverage}${assertions}
<div class="again">${renderReportLink(dir, pageDir, label)}
<p class="note">To repeat this:</p><pre tabindex="0">${command}</pre></div>`;
}

/** The outline of a failure says nothing about this, but those of the clusters that have passed do. */
const listUntested = (lanes: readonly Lane[]): readonly Untested[] =>
  lanes
    .filter(({ cluster }) => cluster.whole === undefined && !isOfReruns(cluster))
    .flatMap(({ cluster }) => cluster.summary?.outline.untested ?? [])
    // Whether the whole search had no fault is in its own outline.
    .filter((gap) => !isEqual(gap, NO_FAULTS));

async function renderSearch(test: ShownTest): Promise<Html> {
  const { id, lanes, renderHeading } = test;
  const picture = await drawSearch(`${id}-search`, lanes, (lane) => markLane(lane, test));
  const notes = [
    "Each row is a cluster, and each bar a trial in the colour of its mix. Pale parts are the start and the last checks.",
    lanes.some((lane) => markLane(lane, test).isNew)
      ? " ✕ names the defects of a cluster, and links to them."
      : "",
    lanes.some(({ cluster }) => !hasVerdict(cluster))
      ? " ? marks a cluster without a verdict."
      : "",
  ];
  return html`<div class="search">${renderHeading("Clusters and their trials")}<p class="note">${notes}</p>
${picture}${explainMixes(lanes)}</div>`;
}

/** A cluster whose folder was not kept has no report, and leads to the story of its defect instead. */
function markLane({ cluster }: Lane, { id, result, pageDir }: ShownTest): LaneMark {
  const { dir = null, findings = [] } = cluster.summary ?? {};
  const { defects, outline } = result.attempts.at(-1)!;
  const known = outline?.known ?? [];
  const places = listDistinct(findings.filter((failure) => !isKnown(known, failure)))
    .map(({ violation, traits = [] }) =>
      defects.findIndex(
        ({ name, trigger }) =>
          name === violation.signature && (!trigger || traits.includes(trigger.trait)),
      ),
    )
    .filter((place) => place >= 0)
    .toSorted((a, b) => a - b);
  const isNew = hasViolation(cluster, acceptKnown(known));
  const failure = isNew ? `✕ ${places.map(labelDefect).join(" ")}` : "known";
  return {
    text: hasViolation(cluster) ? failure : "?",
    isNew,
    href:
      findProof(dir, pageDir, defects[places[0] ?? -1]?.name) ??
      (places.length === 0 ? `#${id}` : `#${id}-${places[0]}`),
  };
}

export const renderReportLink = (dir: string | null, pageDir: string, label?: string): Content =>
  renderLink(findPage(dir, pageDir), label);

const renderLink = (href: string | null, label = "Open the report"): Content =>
  href === null ? null : html`<p><a href="${href}">${label}</a></p>`;
