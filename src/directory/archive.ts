/** Lists run directories (`runs/<id>/`). */

import { existsSync, readdirSync } from "node:fs";
import { basename, join } from "node:path";
import type { RunVerdict } from "../../checker/judge.js";
import type { RunConfig } from "../core/test-spec.js";
import { RUN_FILES } from "./files.js";
import { readConfig, readVerdict } from "./run-directory.js";

export * from "./create-run.js";
export { RUN_FILES, isDirectory } from "./files.js";

/** The summary of a run. `verdict` is null while the run has not finished, or if it was killed. */
export interface RunSummary {
  readonly dir: string;
  readonly id: string;
  readonly config: RunConfig | null;
  readonly verdict: Pick<RunVerdict, "status" | "because"> | null;
}

/** The runs in a directory, newest first. Other subdirectories are ignored. */
export function listRuns(out: string): readonly RunSummary[] {
  if (!existsSync(out)) return [];
  return readdirSync(out, { withFileTypes: true })
    .filter((entry) => entry.isDirectory() && existsSync(join(out, entry.name, RUN_FILES.config)))
    .map(({ name }) => summarize(join(out, name)))
    .toSorted((a, b) => (a.id < b.id ? 1 : -1));
}

function summarize(dir: string): RunSummary {
  const config = readConfig(dir);
  return {
    dir,
    id: basename(dir),
    config: config.ok ? config.value : null,
    verdict: readVerdict(dir),
  };
}
