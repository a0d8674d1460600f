/**
 * Renders config, faults, history and verdict as one self-contained HTML page. The caller writes
 * the file.
 */

import { readFile } from "node:fs/promises";
import { promisify } from "node:util";
import { deflateRaw } from "node:zlib";
import { formatCount } from "../../../checker/base/text.js";
import { sentenceText } from "../../../checker/sentence.js";
import { packageFile } from "../../../nemesis/host/package-file.js";
import type { RunConfig } from "../../core/test-spec.js";
import { describeSubject } from "../diagnosis/describe.js";
import { capitalize, truncate } from "../diagnosis/format.js";
import { scoreVerdict } from "../diagnosis/scorecard.js";
import { describeExample } from "../diagnosis/story-text.js";
import { html, jsonInScript } from "./chart/html.js";
import { renderDocument } from "./document.js";
import type { PageSummary } from "./page-summary.js";
import type { Payload } from "./payload.js";
import { renderReportParts } from "./render.js";
import type { ReportInput, RunVerdict } from "./report-input.js";
import { describeHeadline } from "./sections.js";

export type { ReportInput, RunVerdict };

/**
 * Returns the whole page as text. The same input gives the same page.
 *
 * @throws Error if the page's script was not built (`npm run build`)
 */
export const renderReport = async (input: ReportInput): Promise<string> => {
  const { body, payload, packed, details } = renderReportParts(input);
  const script = await readFile(packageFile("dist/src/result/report/page.bundle.js"), "utf8");
  const columns = await promisify(deflateRaw)(
    Buffer.concat([packed.bytes, Buffer.from(JSON.stringify(details))]),
  );

  const subject = payload.violations[0]?.violation.title ?? payload.summary.title;
  return renderDocument({
    title: `${payload.status}: ${subject}, ${truncate(payload.name, 100)} (kvtest)`,
    body: html`${body}
<script type="application/json" id="payload">${jsonInScript(payload)}</script>
<script type="text/plain" id="columns">${columns.toString("base64")}</script>`,
    script,
    summary: input.config === null ? undefined : summarizeRun(payload, input.config, input.verdict),
  });
};

function summarizeRun(payload: Payload, config: RunConfig, verdict: RunVerdict): PageSummary {
  const { status, violations, summary, faults } = payload;
  const { database, version, nodes, simulated, settings } = describeSubject(config);
  const defects = violations.map(({ violation }) =>
    violations.length === 1 ? describeExample(violation) : `${capitalize(violation.title)}.`,
  );

  return {
    kind: "run",
    startedAt: config.startedAt,
    commit: config.commit,
    workload: config.workload.name,
    seed: config.seed,
    status,
    title: `${capitalize(status)}: ${describeHeadline(payload)}`,
    because: defects.join(" ") || sentenceText(summary.what),
    tested: version === null ? database : `${database} ${version}`,
    settings: [formatCount(nodes, "node"), ...(simulated ? ["simulated"] : []), ...settings].join(
      " · ",
    ),
    faults: [...new Set(faults.map(({ kind }) => kind))],
    scorecard: scoreVerdict(verdict),
  };
}
