/** Compares the output of scenarios with the documentation. */

import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { describe, expect, test } from "vitest";
import type { Scenario } from "../../../src/reference/shell/scenario.js";
import { kvtest, repoRoot } from "../../cli/kvtest.js";

const README = join(repoRoot, "src/reference/server/scenarios.md");

/** Replaces ports and elapsed times, which differ between runs. */
const normalize = (text: string): string =>
  text.replace(/127\.0\.0\.1:\d+/g, "127.0.0.1:PORT").replace(/\d+(\.\d+)? ms old/g, "MS ms old");

const blockOf = (name: string): RegExp => new RegExp(`(\`\`\`text\\n)(${name}: [^\`]*)(\`\`\`)`);

export const testOutput = (scenarios: readonly Scenario[]): void =>
  describe.each(scenarios)("$name", ({ name }) => {
    test("has the expected result, and the README shows its output", async () => {
      const { exitCode, stdout } = await kvtest(["cluster", "demo", name]);
      expect(exitCode, stdout).toBe(0);
      const output = normalize(`${stdout}\n`);
      const readme = readFileSync(README, "utf8");
      if (process.env["UPDATE"] === "1") writeFileSync(README, readme.replace(blockOf(name), `$1${output}$3`));
      expect(blockOf(name).exec(readFileSync(README, "utf8"))?.[2]).toBe(output);
    });
  });
