/** Writes the bug reports of a run. */

import { join, relative } from "node:path";
import { uniqBy } from "es-toolkit";
import { formatCommand } from "../../core/own-command.js";
import type { RunConfig } from "../../core/test-spec.js";
import { findTrace, type Trace } from "../diagnosis/trace.js";
import { type LiteralRequests, renderBugReport } from "../report/bug-report.js";
import type { ShownViolation } from "../report/evidence.js";
import { fence } from "../report/markdown.js";
import { writeFileAtomically } from "./create-run.js";
import { nameBugReport } from "./files.js";

export interface ReportedRun {
  readonly dir: string;
  readonly config: RunConfig;
  readonly requests: LiteralRequests;
  readonly traces: readonly Trace[];
}

/** Writes a report for each defect, which says how to get its script. */
export function writeBugReports(run: ReportedRun, violations: readonly ShownViolation[]): void {
  for (const defect of uniqBy(violations, ({ violation }) => violation.signature)) {
    const like = join(relative(".", run.dir), defect.violation.signature);
    const { db, dbBin } = run.config.rerun?.store ?? {};
    const command = fence([formatCommand("report", { db, dbBin }, "--bug", like)], "sh");
    writeBugReport(
      run,
      defect,
      `None has been tried yet. This line writes and tries one if it can, and completes this section:\n\n${command}`,
    );
  }
}

/** Returns the path of the report. */
export function writeBugReport(
  { dir, config, requests, traces }: ReportedRun,
  defect: ShownViolation,
  script: string,
): string {
  const file = join(dir, nameBugReport(defect.violation.signature));
  const trace = findTrace(defect.violation, traces, config.database.keyPrefix);
  writeFileAtomically(file, renderBugReport({ config, defect, requests, trace, script }));
  return file;
}
