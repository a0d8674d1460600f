/** A repository with a store of one node, whose bugs a commit plants or fixes. */

import { copyFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { execaSync } from "execa";
import { freshDir } from "../../cli/kvtest.js";

export const SECRET = "hunter2-of-the-store";

export function createProject(bugs: string): string {
  const dir = freshDir();
  copyFileSync(
    join(import.meta.dirname, "../../search/gate/planted-store.mjs"),
    join(dir, "store.mjs"),
  );
  execaSync("git", ["init", "-q"], { cwd: dir });
  commitBugs(dir, bugs);
  return dir;
}

/** Returns the short name of the commit. */
export function commitBugs(dir: string, bugs: string): string {
  writeFileSync(
    join(dir, "kvtest.config.yaml"),
    `database:
  name: store
  start:
    command: node
    args: [store.mjs, "{host}", "{port}", "{data}", "${bugs}"]
    env: { STORE_TOKEN: ${SECRET} }
  settings: { LOG_LEVEL: info }
  http:
    read: { path: "/{key}" }
    write: { path: "/{key}", headers: { authorization: Bearer ${SECRET} } }
  actions: { mark: { method: PUT, path: /marked, body: "5" } }
  edgeCases: []
  failover: never
run: { nodes: 1, rate: 100 }
`,
  );
  const git = (...words: readonly string[]): string =>
    execaSync("git", ["-c", "user.name=a", "-c", "user.email=a@example.com", ...words], {
      cwd: dir,
    }).stdout;
  git("add", "kvtest.config.yaml", "store.mjs");
  git("commit", "-qm", `bugs: ${bugs}`);
  return git("rev-parse", "--short=7", "HEAD");
}
