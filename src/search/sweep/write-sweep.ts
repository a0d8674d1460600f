/** Writes the report of a sweep: its data, its page and its first chart. */

import { join } from "node:path";
import type { RunObserver } from "../../core/observer.js";
import { writeFileAtomically, writeJson } from "../../result/directory/create-run.js";
import { SWEEP_FILES } from "../../result/directory/files.js";
import { createPagesAbove } from "../../result/directory/page-links.js";
import { updateIndex } from "../../result/directory/update-index.js";
import { renderSvgFile } from "../../result/report/chart/svg-chart.js";
import { addTitle, listSweepCharts } from "./charts.js";
import { renderSweep } from "./page.js";
import type { SweepReport } from "./report.js";

export interface WrittenSweep {
  /** The folder with its page and its `sweep.json`. */
  readonly dir: string;
  readonly report: SweepReport;
}

/** `dir` is a folder in `out`, whose index then lists it. */
export async function writeSweep(
  report: SweepReport,
  dir: string,
  { out, observer }: { readonly out: string; readonly observer: RunObserver },
): Promise<WrittenSweep> {
  writeJson(join(dir, SWEEP_FILES.summary), report);
  createPagesAbove(dir, null, observer);
  writeFileAtomically(join(dir, SWEEP_FILES.page), await renderSweep(report, dir));
  const [chart] = listSweepCharts(report);
  if (chart !== undefined) {
    writeFileAtomically(join(dir, SWEEP_FILES.chart), await renderSvgFile(addTitle(chart)));
  }
  updateIndex(out, observer);
  return { dir, report };
}
