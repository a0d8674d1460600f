/** A run knows the program behind a start script, so that a rebuilt one is another program. */

import { copyFileSync, readFileSync, writeFileSync } from "node:fs";
import { join, relative } from "node:path";
import { expect, test } from "vitest";
import { readPrograms } from "../../../src/result/directory/programs.js";
import { freshDir, kvtest, repoRoot } from "../../cli/kvtest.js";

test("a script in another folder, which only a start script names, is among the programs of a run", async () => {
  const [build, dir] = [freshDir(), freshDir()];
  const stored = join(repoRoot, "test/stored/format-2");
  copyFileSync(join(stored, "store.mjs"), join(build, "store.mjs"));
  const script = `#!/bin/sh\nexec node ${relative(dir, build)}/store.mjs "$@"\n`;
  writeFileSync(join(dir, "start.sh"), script, { mode: 0o755 });
  const definition = readFileSync(join(stored, "kvtest.config.yaml"), "utf8");
  writeFileSync(
    join(dir, "kvtest.config.yaml"),
    definition.replace("node, args: [store.mjs,", "./start.sh, args: ["),
  );

  const { exitCode, stderr } = await kvtest(["run", "--nemesis", "none", "--time-limit", "1"], dir);
  expect(exitCode, stderr).toBe(0);
  expect(Object.keys(readPrograms(join(dir, "runs/latest")))).toEqual(
    expect.arrayContaining([join(build, "store.mjs"), process.execPath]),
  );
});
