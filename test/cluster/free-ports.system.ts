import { readFileSync } from "node:fs";
import { join } from "node:path";
import { transform } from "esbuild";
import { execa } from "execa";
import { expect, test } from "vitest";
import { findFreePorts } from "../../src/cluster/free-ports.js";
import { repoRoot } from "../cli/kvtest.js";

test.runIf(process.platform === "linux")(
  "another process does not get the ports of nodes that are down",
  async () => {
    const own = await findFreePorts(200);
    const { code } = await transform(
      readFileSync(join(repoRoot, "src/cluster/free-ports.ts"), "utf8"),
      { loader: "ts" },
    );
    // It goes once through the whole range.
    const script = `${code} for (let i = 0; i < 100; i++) console.log((await findFreePorts(100)).join("\\n"));`;
    const { stdout } = await execa({ lines: true })`node --input-type=module --eval ${script}`;
    expect(stdout).toHaveLength(10_000);
    expect(own.filter((port) => stdout.includes(String(port)))).toEqual([]);
  },
);
