/** Finds the pages above a page: that of its suite or sweep, and the index. No link leads to a missing file. */

import { existsSync, realpathSync } from "node:fs";
import { basename, dirname, join, relative } from "node:path";
import type { RunObserver } from "../../core/observer.js";
import type { RunConfig } from "../../core/test-spec.js";
import type { PageLink } from "../report/header.js";
import { PAGE_FILES } from "../report/page-summary.js";
import { renderUnfinishedPage } from "../report/runs-page.js";
import { writeFileAtomically } from "./create-run.js";
import { isCluster, isDirectory } from "./files.js";
import { hasIndex, locateIndex, updateIndex } from "./update-index.js";

/** The address of a file, as seen from a page in the folder `from`. */
export const linkTo = (from: string, file: string): string =>
  relative(resolveLinks(from), resolveLinks(file)).split("/").map(encodeURIComponent).join("/");

/** The address of a file of a run, by default its report. Null if it has none, as most clusters that pass. */
export function findPage(
  dir: string | null,
  from: string,
  name: string = PAGE_FILES.run,
): string | null {
  return dir !== null && existsSync(join(dir, name)) ? linkTo(from, join(dir, name)) : null;
}

/** The address at which the report of a run shows the proof of this defect. Null if it has no report. */
export function findProof(dir: string | null, from: string, defect?: string): string | null {
  const page = findPage(dir, from);
  if (page === null || defect === undefined) return page;
  return `${page}#defect=${encodeURIComponent(defect)}`;
}

const resolveLinks = (path: string): string => (existsSync(path) ? realpathSync(path) : path);

/** The folder in the directory of all runs that has this result. For a cluster, it is that of its search. */
function findTopFolder(dir: string): string {
  const real = resolveLinks(dir);
  return isCluster(real) ? dirname(dirname(real)) : real;
}

/** Lists the links from a page in `from` to the pages above the result in `dir`, from the top. */
export function listPagesAbove(dir: string, from: string = dir): readonly PageLink[] {
  const top = findTopFolder(dir);
  const kinds = top === resolveLinks(dir) ? [] : (["suite", "sweep"] as const);
  const pages = [
    ...(hasIndex(dirname(top)) ? [{ name: "all runs", file: locateIndex(dirname(top)) }] : []),
    ...kinds.map((name) => ({ name, file: join(top, PAGE_FILES[name]) })),
  ];
  return pages.flatMap(({ name, file }) =>
    existsSync(file) ? { name, href: linkTo(from, file) } : [],
  );
}

/**
 * Writes those pages above a new result that do not exist yet. A search writes its page when it ends,
 * which may be never. Until then it has one that says so.
 */
export function createPagesAbove(
  dir: string,
  run: Pick<RunConfig, "startedAt" | "commit"> | null,
  observer: Pick<RunObserver, "warning">,
): void {
  const top = findTopFolder(dir);
  if (!isDirectory(top)) return;

  const out = dirname(top);
  if (!existsSync(locateIndex(out))) updateIndex(out, observer);

  const [, writer] = /^\d+-\d+-(suite|campaign|sweep)\b/.exec(basename(top)) ?? [];
  const kind = writer === "sweep" ? writer : "suite";
  const file = join(top, PAGE_FILES[kind]);
  if (run === null || writer === undefined || existsSync(file)) return;

  writeFileAtomically(file, renderUnfinishedPage({ ...run, kind }, listPagesAbove(top)));
  updateIndex(out, observer);
}
