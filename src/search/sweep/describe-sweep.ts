/** Makes a `Result` of the report of a sweep. Pure. */

import type { Result } from "../../result/diagnosis/result.js";
import type { SweepReport } from "./report.js";
import { tabulateSweep } from "./table.js";

/** What a sweep recommends. `dir` is its folder. */
export function describeRecommendation(report: SweepReport, dir: string): Result {
  const { status, title, sentences, setting, story = null } = report.recommendation;
  return {
    status,
    mark: "",
    subject: null,
    title,
    verdict: status,
    reason: "",
    defects: [],
    violations: [],
    outline: setting === null ? {} : { untested: report.settings[setting]!.untested },
    logged: [],
    advice: null,
    dir,
    command: report.interrupted ? report.command : null,
    sweep: { table: tabulateSweep(report), reasons: sentences, story },
  };
}
