import { existsSync, mkdirSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { expect, test } from "vitest";
import { hideFolders, lastLine, shortenLists } from "../support/wording.js";
import { freshDir, kvtestHere } from "./kvtest.js";

const COMPOSE = join(freshDir(), "c.yaml");
writeFileSync(COMPOSE, "services: {}");

const REQUESTS = ["--write", "curl localhost/kv/a -d 1", "--read", "curl localhost/kv/a"];

test.each([
  [[]],
  [["--start", "x", "--write", "curl localhost"]],
  [["--start", "x", COMPOSE]],
  [["--start", "x", "--expect", "strong!", ...REQUESTS]],
  [["--start", "x {prot}", ...REQUESTS]],
  [["--start", "x", "--set", "failover=11m", ...REQUESTS]],
  [["--start", "x", "--client", "./client"]],
  [["--start", "x", "--client", "c {port}", ...REQUESTS]],
  [["--db", "redis", "--start", "x"]],
])("kvtest init refuses wrong options before anything starts: %#", async (args) => {
  const { exitCode, stderr } = await kvtestHere(["init", ...args], freshDir());
  expect(exitCode).toBe(254);
  // A draft may follow the problems. It is named after the temporary folder.
  const problems = stderr.split("\ndatabase:")[0]!;
  expect(shortenLists(hideFolders(problems))).toMatchSnapshot();
});

test("a failed init says that the secrets in its draft must be put back", async () => {
  const header = "-H 'Authorization: Bearer s3cr3t-t0ken'";
  const requests = REQUESTS.map((word) => word.replace("curl", `curl ${header}`));
  const { stderr } = await kvtestHere(["init", "--start", "x {prot}", ...requests], freshDir());
  expect(stderr).toMatch(/write {env\.NAME} in place of each \*{3}, .*\n[^]*Bearer \*{3}/);
  expect(stderr).not.toContain("s3cr3t");
});

test("kvtest init adds no suite beside one in another format", async () => {
  const dir = freshDir();
  writeFileSync(join(dir, "kvtest.config.ts"), "mine");
  const { exitCode, stderr } = await kvtestHere(["init", "--db", "redis"], dir);
  expect(exitCode).toBe(254);
  expect(hideFolders(lastLine(stderr))).toMatchInlineSnapshot(`"kvtest.config.ts: already exists"`);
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
  expect(workflow).toContain("iproute2 nftables strace faketime\n");
  // A pull request from a fork gets no variables.
  expect(workflow).not.toContain("vars.");
  expect(workflow).toMatch(
    /sysctl -w kernel.apparmor_restrict_unprivileged_userns=0\n[^]*--global \.\/\.github\/kvtest\.tgz @redis\/client .*\n[^]*- run: kvtest ci/,
  );
  expect((await kvtestHere(["ci", "--list"], dir)).stdout).toMatch(
    /^the search\n.*  usual\n.*  bulk\n/s,
  );
  const unknown = await kvtestHere(["init", "--db", "oracle"], freshDir());
  expect(unknown.exitCode).toBe(254);
  expect(lastLine(unknown.stderr)).toMatchInlineSnapshot(
    `"invalid value for --db: "oracle" (expected one of etcd, redis, valkey, postgres, patroni, mysql, galera, mongodb, nats, rabbitmq)"`,
  );
});
