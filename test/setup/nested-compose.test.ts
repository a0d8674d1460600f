import { mkdirSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { expect, test } from "vitest";
import { freshDir, kvtestHere } from "../cli/kvtest.js";

test.each([
  [["docker", ".devcontainer", "node_modules/a"], /--nodes cannot be combined with docker.compose/],
  [["deploy/local", "docker"], /several Compose files .*local.compose.yaml, .*docker.compose.yaml/],
])("with Compose files in %j, init says %s", async (folders, message) => {
  const dir = freshDir();
  for (const folder of folders) {
    mkdirSync(join(dir, folder), { recursive: true });
    writeFileSync(join(dir, folder, "compose.yaml"), "services: {}");
  }
  const { exitCode, stderr } = await kvtestHere(["init", dir, "--nodes", "3"]);
  expect(exitCode).toBe(254);
  expect(stderr).toMatch(message);
});
