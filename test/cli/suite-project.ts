/** A project with a suite, for the tests of `kvtest ci`. */

import { copyFileSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { onTestFinished } from "vitest";
import { freshDir, repoRoot } from "./kvtest.js";

export function project(text: string): string {
  const dir = freshDir();
  copyFileSync(join(repoRoot, "test/search/gate/fixture/store.py"), join(dir, "store.py"));
  writeFileSync(join(dir, "kvtest.config.yaml"), text);
  return dir;
}

/** A project for `quirky-store.cjs`. `fields`: of the definition. `rest`: of the suite. */
export function createQuirkyProject(quirks: string, { fields = "", rest = "" } = {}): string {
  const dir = project(`
database:
  name: quirky
  network: proxies
  edgeCases: []
  start: { command: node, args: [store.cjs, "{port}", "{data}", ${quirks}] }
  http: { read: { path: "/{key}" }, write: { path: "/{key}" } }
  promises: { registers: linearizable }
  run: { nodes: 1, rate: 100, concurrency: 4 }
  ${fields}
${rest}`);
  copyFileSync(join(repoRoot, "test/cli/quirky-store.cjs"), join(dir, "store.cjs"));
  onTestFinished(() => rmSync(dir, { recursive: true, force: true }));
  return dir;
}
