import { existsSync, mkdirSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { expect, test } from "vitest";
import { freshDir, kvtestHere } from "./kvtest.js";

const COMPOSE = join(freshDir(), "c.yaml");
writeFileSync(COMPOSE, "services: {}");

const REQUESTS = ["--write", "curl localhost/kv/a -d 1", "--read", "curl localhost/kv/a"];

test.each([
  [[], "found no Compose file"],
  [["--start", "x", "--write", "curl localhost"], "--read is missing"],
  [["--start", "x", COMPOSE], `--start cannot be combined with ${COMPOSE}`],
  [["--start", "x", "--expect", "strong!", ...REQUESTS], '--expect "strong!"'],
  [["--start", "x {prot}", ...REQUESTS], "unknown placeholder {prot}"],
  [["--start", "x", "--set", "failover=11m", ...REQUESTS], "expected a time from 10ms to 10m"],
  [["--start", "x", "--client", "./client"], "expected {host} and {port}, or {nodes}"],
  [
    ["--start", "x", "--client", "c {port}", ...REQUESTS],
    "--read cannot be combined with --client",
  ],
  [["--db", "redis", "--start", "x"], "--start has no effect with --db"],
])("kvtest init %j is refused before anything starts", async (args, says) => {
  const { exitCode, stderr } = await kvtestHere(["init", ...args], freshDir());
  expect([exitCode, stderr]).toEqual([254, expect.stringContaining(says)]);
});

test("kvtest init adds no suite beside one in another format", async () => {
  const dir = freshDir();
  writeFileSync(join(dir, "kvtest.config.ts"), "mine");
  const { exitCode, stderr } = await kvtestHere(["init", "--db", "redis"], dir);
  expect([exitCode, stderr]).toEqual([
    254,
    expect.stringContaining("kvtest.config.ts: already exists"),
  ]);
  expect(existsSync(join(dir, "kvtest.config.yaml"))).toBe(false);
});

test("kvtest init can be run again, keeps what was changed, and ignores runs once", async () => {
  const dir = freshDir();
  const read = (file: string) => readFileSync(join(dir, file), "utf8");
  writeFileSync(join(dir, ".gitignore"), "build");
  writeFileSync(join(dir, "package.json"), '{"devDependencies":{"kvtest":"1"}}');
  await kvtestHere(["init", "--db", "redis"], dir);
  for (const file of ["kvtest.config.yaml", ".github/workflows/kvtest.yml"]) {
    writeFileSync(join(dir, file), "mine");
  }
  for (const name of ["etcd", "redis", "redis"]) {
    expect((await kvtestHere(["init", "--db", name], dir)).exitCode).toBe(0);
  }
  expect(
    ["kvtest.config.yaml.old1", ".github/workflows/kvtest.yml", ".gitignore"].map(read),
  ).toEqual(["mine", "mine", "build\nruns/\nnode_modules/\n"]);
  expect([read("kvtest.config.yaml.old2"), read("kvtest.config.yaml")]).toEqual([
    expect.stringContaining("database: etcd"),
    expect.stringContaining("database: redis"),
  ]);
  expect(existsSync(join(dir, "kvtest.config.yaml.old3"))).toBe(false);
});

test("an archive of kvtest outside of the project is moved into it, for the workflow", async () => {
  const dir = join(freshDir(), "store");
  mkdirSync(dir);
  writeFileSync(join(dir, "../kvtest-1.tgz"), "archive");
  const manifest = '{"devDependencies":{"kvtest":"file:../kvtest-1.tgz"}}';
  for (const file of ["package.json", "package-lock.json"]) {
    writeFileSync(join(dir, file), manifest);
  }
  await kvtestHere(["init", "--db", "redis"], dir);
  const files = ["kvtest-1.tgz", "package.json", "package-lock.json", ".gitignore"];
  const inside = manifest.replace("../", "");
  expect(files.map((file) => readFileSync(join(dir, file), "utf8"))).toEqual([
    "archive",
    inside,
    inside,
    "runs/\nnode_modules/\n!/kvtest-1.tgz\n",
  ]);
});

test("kvtest init --db writes a suite that needs no changes", async () => {
  const dir = freshDir();
  expect((await kvtestHere(["init", "--db", "redis"], dir)).stdout).toContain(
    "wrote kvtest.config.yaml",
  );
  const workflow = readFileSync(join(dir, ".github/workflows/kvtest.yml"), "utf8");
  expect(workflow).toContain("apt-get install -y redis-server\n");
  expect(workflow).toMatch(
    /sysctl -w kernel.apparmor_restrict_unprivileged_userns=0\n[^]*--global "\$\{KVTEST_PACKAGE:.* @redis\/client\n[^]*- run: kvtest ci/,
  );
  expect((await kvtestHere(["ci", "--list"], dir)).stdout).toMatch(
    /^all trials\n.*  all nodes killed\n.*  long partition of leader\n/s,
  );
  const unknown = await kvtestHere(["init", "--db", "oracle"], freshDir());
  expect([unknown.exitCode, unknown.stderr]).toEqual([
    254,
    expect.stringContaining("expected one of etcd, redis"),
  ]);
});
