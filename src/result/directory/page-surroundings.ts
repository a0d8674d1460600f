/** Reads what the page of a run takes from the files around it: the logs, and the addresses of other files. */

import type { Diagnosis } from "../diagnosis/violations.js";
import type { ReportInput } from "../report/report-input.js";
import { nameBugReport } from "./files.js";
import { readDatedLogs } from "./log-times.js";
import { findPage, linkTo, listPagesAbove } from "./page-links.js";

/** `from` is the folder of the page. */
export const readSurroundings = (
  dir: string,
  { violations }: Diagnosis,
  from: string = dir,
): Pick<ReportInput, "datedLogs" | "above" | "bugReports"> => ({
  datedLogs: readDatedLogs(dir, {
    timesMs: violations.map(({ violation }) => violation.time / 1e6),
    locate: (file) => linkTo(from, file),
  }),
  above: listPagesAbove(dir, from),
  bugReports: new Map(
    violations.flatMap(({ violation: { signature } }) => {
      const href = findPage(dir, from, nameBugReport(signature));
      return href === null ? [] : [[signature, href] as const];
    }),
  ),
});
