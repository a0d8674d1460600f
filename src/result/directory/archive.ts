/** Lists run directories (`runs/<id>/`). */

import { existsSync, readdirSync } from "node:fs";
import { join } from "node:path";
import type { RunVerdict } from "../../../checker/judge.js";
import type { Commit } from "../../core/commit.js";
import type { RunConfig } from "../../core/test-spec.js";
import { CLUSTERS_DIR, RUN_FILES } from "./files.js";
import { readConfig, readVerdict } from "./run-directory.js";
import { readEntry } from "./update-index.js";

export * from "./create-run.js";
export { isDirectory, RUN_FILES } from "./files.js";

/** The summary of a run. `verdict` is null while the run has not finished, or if it was killed. */
export interface RunSummary {
  readonly dir: string;
  readonly id: string;
  readonly config: RunConfig | null;
  /** The commit that was tested. Absent if the run was not made in a checkout. */
  readonly commit?: Commit;
  readonly verdict: Pick<RunVerdict, "status" | "because"> | null;
}

/**
 * Lists the runs in a directory, newest first, as `kvtest report --list` does. The clusters of a suite
 * count as one run, without a `config`. A directory that does not exist has no runs.
 */
export function listRuns(out: string = "runs"): readonly RunSummary[] {
  if (!existsSync(out)) return [];
  return readdirSync(out, { withFileTypes: true })
    .filter((entry) => entry.isDirectory())
    .flatMap(({ name }) => summarize(out, name) ?? [])
    .toSorted((a, b) => (a.id < b.id ? 1 : -1));
}

function summarize(out: string, id: string): RunSummary | null {
  const dir = join(out, id);
  if (!existsSync(join(dir, RUN_FILES.config))) {
    const entry = readEntry(out, id);
    if (entry === null && !existsSync(join(dir, CLUSTERS_DIR))) return null;
    return {
      dir,
      id,
      config: null,
      commit: entry?.commit,
      verdict: entry?.isUnfinished ? null : entry,
    };
  }

  const config = readConfig(dir);
  return {
    dir,
    id,
    config: config.ok ? config.value : null,
    commit: config.ok ? config.value.commit : undefined,
    verdict: readVerdict(dir),
  };
}
