/** A project with a suite, for the tests of `kvtest ci`. */

import { writeFileSync, copyFileSync } from "node:fs";
import { join } from "node:path";
import { freshDir, repoRoot } from "./kvtest.js";

export function project(text: string): string {
  const dir = freshDir();
  copyFileSync(join(repoRoot, "test/batch/ci/fixture/store.py"), join(dir, "store.py"));
  writeFileSync(join(dir, "kvtest.config.yaml"), text);
  return dir;
}
