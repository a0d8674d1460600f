/** `kvtest init` and a first run on stores with ordinary habits, as an ordinary user. */

import {
  chmodSync,
  copyFileSync,
  existsSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  rmSync,
} from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { describe, expect, onTestFinished, test } from "vitest";
import { freshDir } from "../cli/kvtest.js";
import { HAS_NAMESPACES } from "../cli/ordinary-user.js";
import { askKvtestAsUser } from "../cli/resident.js";

const CURL = ["--write", "curl -X PUT localhost/foo -d bar", "--read", "curl localhost/foo"];

async function init(variables: string, flags: readonly string[] = CURL, dir = freshDir()) {
  copyFileSync(join(import.meta.dirname, "habits.mjs"), join(dir, "store.mjs"));
  const start = `${variables} node store.mjs {name} {port} {n1.host}:{n1.port}`;
  const { exitCode, stdout, stderr } = await askKvtestAsUser(
    ["init", "--set", "failover=never", "--start", start, ...flags],
    dir,
  );
  const file = join(dir, "kvtest.config.yaml");
  return {
    dir,
    exitCode,
    output: stdout + stderr,
    suite: existsSync(file) ? readFileSync(file, "utf8") : "",
  };
}

async function expectPass({
  dir,
  exitCode,
  output,
}: Awaited<ReturnType<typeof init>>): Promise<void> {
  expect(exitCode, output).toBe(0);
  const run = await askKvtestAsUser(
    ["run", "--operations", "20", "--concurrency", "6", "--timeout", "10s"],
    dir,
  );
  expect(run.exitCode, run.stdout + run.stderr).toBe(0);
}

describe.runIf(HAS_NAMESPACES)("a store", () => {
  test("whose client wants the addresses of all nodes gets them, and its early errors do not pass for successes", async () => {
    const client = "node store.mjs client localhost:7001,localhost:7002,localhost:7003 foo";
    const { exitCode, output, suite } = await init("EARLY=3", [
      "--write",
      `${client} bar`,
      "--read",
      client,
    ]);
    expect([exitCode, output]).toEqual([
      0,
      expect.stringContaining("the client program chooses its node"),
    ]);
    expect(suite).toContain("ok: [ { reply: OK } ]");
  });

  test("that answers a missing key with a server error gets the setting for that, and passes", async () => {
    const result = await init("MISSING=503");
    expect(result.suite).toMatch(
      /# absentOrFailed: .*\n.*\n +read: .*absentOrFailed: .*status: 503, reply: sorry/,
    );
    await expectPass(result);
  });

  test.each(["404", "503"])(
    "with a node that answers every read with %s has a finding, and keeps that node",
    async (status) => {
      const { output, suite } = await init(`ALONE=n3 MISSING=${status}`);
      expect(output).toMatch(/FINDING: .* n3\n/);
      expect(suite).not.toMatch(/^ +clientNodes: (?!CHANGE)/m);
    },
  );

  test("that writes beside its folder passes, and leaves nothing there", async () => {
    // Below a further folder of root, the sandbox of an ordinary user could not change this one.
    const top = mkdtempSync(join(tmpdir(), "kvtest-"));
    onTestFinished(() => rmSync(top, { recursive: true, force: true }));
    chmodSync(top, 0o777);
    mkdirSync(join(top, "store"));
    await expectPass(await init("FOLDER=../data", CURL, join(top, "store")));
    expect(readdirSync(top)).toEqual(["store"]);
  });

  test("that writes to a read-only folder gets the name of the setting, with which it passes", async () => {
    const folder = "/var/lib/kvtest-habits";
    const { exitCode, output } = await init("FOLDER=/var/lib");
    expect([exitCode, output]).toEqual([254, expect.stringContaining("list it under `writable`")]);
    expect(output).not.toContain("--network proxies");
    await expectPass(await init(`FOLDER=${folder}`, [...CURL, "--set", `writable=${folder}`]));
    expect(existsSync(folder)).toBe(false);
  });

  test("whose nodes talk through a socket in /tmp gets the name of the setting, with which it passes", async () => {
    const folder = "/tmp/kvtest-habits";
    expect((await init(`SOCKET=${folder}/n1.sock`)).output).toContain(`shared: [${folder}]`);
    await expectPass(
      await init(`SOCKET=${folder}/n1.sock`, [...CURL, "--set", `shared=${folder}`]),
    );
    expect(existsSync(folder)).toBe(false);
  });
});
