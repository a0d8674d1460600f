import { mkdirSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { expect, test } from "vitest";
import { freshDir, kvtestHere } from "../cli/kvtest.js";
import { hideFolders } from "../support/wording.js";

test.each([[["docker", ".devcontainer", "node_modules/a"]], [["deploy/local", "docker"]]])(
  "with Compose files in %j, init names what it found",
  async (folders) => {
    const dir = freshDir();
    for (const folder of folders) {
      mkdirSync(join(dir, folder), { recursive: true });
      writeFileSync(join(dir, folder, "compose.yaml"), "services: {}");
    }
    const { exitCode, stderr } = await kvtestHere(["init", dir, "--nodes", "3"]);
    expect(exitCode).toBe(254);
    expect(hideFolders(stderr)).toMatchSnapshot();
  },
);
