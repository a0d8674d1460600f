import { existsSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { expect, test } from "vitest";
import { freshDir, kvtestHere } from "./kvtest.js";

test.each([
  [[], "found no Compose file"],
  [["--start", "x", "--write", "curl localhost"], "--write and --read require each other"],
  [["--start", "x", "--compose", "c.yaml"], "--start cannot be combined with c.yaml"],
  [["--start", "x", "--expect", "strong!"], 'invalid value for --expect: "strong!"'],
  [["--start", "x {prot}"], "unknown placeholder {prot}"],
  [["--db", "redis", "--start", "x"], "--start has no effect with --db"],
])("kvtest init %j is refused before anything starts", async (args, says) => {
  const { exitCode, stderr } = await kvtestHere(["init", ...args], freshDir());
  expect([exitCode, stderr]).toEqual([254, expect.stringContaining(says)]);
});

test("kvtest init never overwrites a suite, and adds none in another format", async () => {
  const dir = freshDir();
  writeFileSync(join(dir, "kvtest.config.ts"), "mine");
  const { exitCode, stderr } = await kvtestHere(["init", "--db", "redis"], dir);
  expect([exitCode, stderr]).toEqual([254, expect.stringContaining("kvtest.config.ts: already exists")]);
  expect(existsSync(join(dir, "kvtest.config.yaml"))).toBe(false);
});

test("kvtest init --db writes a suite that needs no changes", async () => {
  const dir = freshDir();
  expect((await kvtestHere(["init", "--db", "redis"], dir)).stdout).toContain("wrote kvtest.config.yaml");
  const workflow = readFileSync(join(dir, ".github/workflows/kvtest.yml"), "utf8");
  expect(workflow).toContain("apt-get install -y redis-server\n");
  expect(workflow).toMatch(/sysctl -w kernel.apparmor_restrict_unprivileged_userns=0\n[^]*- run: npx kvtest ci/);
  expect((await kvtestHere(["ci", "--list"], dir)).stdout).toMatch(
    /^trials\n.*  all nodes killed\n.*  leader isolated\n/s,
  );
  const unknown = await kvtestHere(["init", "--db", "oracle"], freshDir());
  expect([unknown.exitCode, unknown.stderr]).toEqual([254, expect.stringContaining("expected one of etcd, redis")]);
});
