/** No line that kvtest prints lets npx fetch a package. */

import { mkdirSync, symlinkSync } from "node:fs";
import { join } from "node:path";
import { afterEach, expect, test, vi } from "vitest";
import { isOnPath, ON_PATH_VARIABLE } from "../../src/core/own-command.js";
import { readConfig } from "../../src/result/directory/run-directory.js";
import { freshDir, program, repoRoot } from "./kvtest.js";

afterEach(() => void vi.unstubAllEnvs());

test.each([
  [".local/bin", program, true],
  [".local/bin", process.execPath, false],
  ["node_modules/.bin", program, false],
])(
  "with %s/kvtest leading to %s, the shell finds this installation: %s",
  (folder, target, isFound) => {
    const bin = join(freshDir(), folder);
    mkdirSync(bin, { recursive: true });
    symlinkSync(target, join(bin, "kvtest"));
    vi.stubEnv("PATH", bin);
    vi.stubEnv(ON_PATH_VARIABLE, undefined);
    expect(isOnPath()).toBe(isFound);
  },
);

test("the command that an earlier release has stored no longer fetches anything", () => {
  expect(readConfig(join(repoRoot, "test/stored/format-2/run/20270105-141159"))).toMatchObject({
    value: { command: expect.stringMatching(/^(?:npx --no-install )?kvtest run /) },
  });
});
