/**
 * `--db-image`: programs from a container image. `test/soak/image.soak.ts` tests a whole
 * distribution.
 */

import { execFileSync } from "node:child_process";
import { readFileSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { execa } from "execa";
import { afterAll, beforeAll, expect, test } from "vitest";
import { findExecutable } from "../../../nemesis/host/run-program.js";
import { freshDir, kvtest, listProcesses, program, until } from "../../cli/kvtest.js";
import { runInProject } from "../../run/broken-stores.js";
import { repeatIfBusy } from "../../support/repeat-if-busy.js";
import { linesWith } from "../../support/wording.js";
import { buildImage } from "./build-image.js";
import { missingFor } from "./installed.js";
import { runDatabase } from "./run-database.js";

const IMAGE = "localhost/kvtest-valkey:1";
const isMissing =
  missingFor("redis") || (findExecutable("podman") === null && process.env["CI"] !== "true");
const cache = freshDir();

const podman = (...args: readonly string[]): string =>
  execFileSync("podman", args, { encoding: "utf8" });

beforeAll(() => {
  if (isMissing) return;
  process.env["XDG_CACHE_HOME"] = cache;
  // Valkey is not installed here, and speaks the protocol of Redis.
  buildImage(IMAGE, { "valkey-server": "redis-server" });
});
afterAll(() => {
  if (isMissing) return;
  podman("rmi", IMAGE);
  rmSync(cache, { recursive: true });
});

test.skipIf(isMissing)(
  "a database that is not installed runs from a container image, without a container",
  async () => {
    const flags = [
      "--set",
      "failover=none",
      "--nodes",
      "1",
      "--nemesis",
      "kill",
      "--time-limit",
      "3",
    ];
    const run = (seed: number) =>
      runDatabase(seed, "--db", "valkey", "--db-image", IMAGE, ...flags);
    const { status, because, version, dir } = await repeatIfBusy(run);
    expect(status, because).toBe("valid");
    expect(version).toMatch(/^\d+\./);
    await expect
      .poll(() => podman("ps", "--all", "--format", "{{.Names}}"))
      .not.toContain("kvtest");

    const repeated = await kvtest(["run", "--like", dir]);
    expect([repeated.exitCode, repeated.stderr]).toEqual([
      254,
      expect.stringContaining(`add --db-image ${IMAGE}`),
    ]);
  },
);

test.skipIf(isMissing)("an image without the programs of the database is refused", async () => {
  const { exitCode, stderr } = await kvtest(["run", "--db", "postgres", "--db-image", IMAGE]);
  expect(exitCode, stderr).toBe(254);
  expect(linesWith(stderr, "initdb").replaceAll(IMAGE, "<image>")).toMatchInlineSnapshot(
    `"<image> does not contain postgres, initdb, pg_basebackup"`,
  );
});

test("the process that podman leaves behind for an ordinary user ends with kvtest", async () => {
  const dir = freshDir();
  // The real one starts it only for a user with subordinate ids.
  const script = `#!/bin/sh\n_PODMAN_PAUSE=1 setsid -f tail -f "$0" >/dev/null 2>&1\necho "Error: paused" >&2\nexit 1`;
  writeFileSync(join(dir, "podman"), script, { mode: 0o755 });
  const args = [program, "run", "--db", "redis", "--db-image", "localhost/none"];
  // If an earlier test of this process has used an engine, kvtest would leave the end to this process.
  const env = { PATH: `${dir}:${process.env["PATH"]}`, KVTEST_ENGINE: undefined };
  const { stderr } = await execa(process.execPath, args, { cwd: dir, env, reject: false });
  expect(stderr).toContain("podman: Error: paused");
  await until(
    "it has ended",
    () => listProcesses(dir),
    (left) => left.length === 0,
  );
});

test.skipIf(isMissing)(
  "a node is upgraded from an image to a program of this machine",
  async () => {
    const dir = freshDir();
    const args = [
      "--port",
      "{port}",
      "--dir",
      "{data}",
      "--appendonly",
      "yes",
      "--protected-mode",
      "no",
    ];
    const database = {
      name: "store",
      start: { command: "redis-server", args },
      previous: { image: IMAGE, start: { command: "valkey-server" } },
      redis: {
        read: { send: "GET {key}" },
        write: { send: "SET {key} {value}", ok: [{ reply: "OK" }] },
      },
      edgeCases: [],
      writesUntilSnapshot: 100,
    };
    const run = { nodes: 1, rate: 100, trials: "rolling upgrade" };
    writeFileSync(join(dir, "kvtest.config.yaml"), JSON.stringify({ database, run }));

    const { exitCode, output } = await runInProject(dir, ["ci", "--quiet"], {});
    expect(exitCode, output).toBe(0);
    expect(readFileSync(join(dir, "runs/latest/kvtest.log"), "utf8")).toMatch(
      /valkey-server --port[^]*redis-server --port/,
    );
    await expect
      .poll(() => podman("ps", "--all", "--format", "{{.Names}}"))
      .not.toContain("kvtest");
  },
);
