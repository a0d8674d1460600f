/** `--db-image`: programs from a container image. `test/soak/image.soak.ts` tests a whole distribution. */

import { execFileSync } from "node:child_process";
import { rmSync } from "node:fs";
import { afterAll, beforeAll, expect, test } from "vitest";
import { findExecutable } from "../../nemesis/host/run-program.js";
import { repeatUntil, freshDir, isDecided, kvtest } from "../cli/kvtest.js";
import { buildImage } from "./build-image.js";
import { missingFor } from "./installed.js";
import { runDatabase } from "./run-database.js";

const IMAGE = "localhost/kvtest-valkey:1";
const isMissing = missingFor("redis") || (findExecutable("podman") === null && process.env["CI"] !== "true");
const cache = freshDir();

const podman = (...args: readonly string[]): string => execFileSync("podman", args, { encoding: "utf8" });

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
    const flags = ["--set", "failover=none", "--nodes", "1", "--nemesis", "kill", "--time-limit", "3"];
    const run = (seed: number) => runDatabase(seed, "--db", "valkey", "--db-image", IMAGE, ...flags);
    const { status, because, version, dir } = await repeatUntil(isDecided, run, 1);
    expect(status, because).toBe("valid");
    expect(version).toMatch(/^\d+\./);
    await expect.poll(() => podman("ps", "--all", "--format", "{{.Names}}")).not.toContain("kvtest");

    const repeated = await kvtest(["run", "--like", dir]);
    expect([repeated.exitCode, repeated.stderr]).toEqual([254, expect.stringContaining(`add --db-image ${IMAGE}`)]);
  },
);

test.skipIf(isMissing)("an image without the programs of the database is refused", async () => {
  const { exitCode, stderr } = await kvtest(["run", "--db", "postgres", "--db-image", IMAGE]);
  expect([exitCode, stderr]).toEqual([254, expect.stringContaining(`${IMAGE} does not contain postgres, initdb`)]);
});
