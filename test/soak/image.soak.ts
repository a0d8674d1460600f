/**
 * `--db-image` with a whole distribution. Requires root, podman and debootstrap, and downloads 100
 * MB of packages.
 */

import { execFileSync } from "node:child_process";
import { existsSync, readdirSync } from "node:fs";
import { join } from "node:path";
import { afterAll, beforeAll, expect, test } from "vitest";
import { freshDir, kvtest, until } from "../cli/kvtest.js";
import { runDatabase } from "../store/database/run-database.js";
import { repeatIfBusy } from "../support/repeat-if-busy.js";

const IMAGE = "localhost/kvtest-postgres:1";
const podman = (...args: readonly string[]): string =>
  execFileSync("podman", args, { encoding: "utf8" });

beforeAll(() => {
  const root = freshDir();
  execFileSync("debootstrap", ["--variant=minbase", "--include=postgresql", "stable", root], {
    stdio: "ignore",
  });
  // As in the official image.
  const [version] = readdirSync(join(root, "usr/lib/postgresql"));
  const path = `/usr/sbin:/usr/bin:/usr/lib/postgresql/${version}/bin`;
  const changes = [`ENV PATH=${path}`, "ENV LANG=C.UTF-8", "VOLUME /var/lib/postgresql/data"];
  const script = 'cd "$1" && shift && tar -c . | podman import --quiet "$@"';
  const options = changes.flatMap((change) => ["--change", change]);
  execFileSync("sh", ["-c", script, "sh", root, ...options, "-", IMAGE], { stdio: "ignore" });
  execFileSync("rm", ["-rf", root]);
}, 1_800_000);
afterAll(() => podman("rmi", IMAGE), 120_000);

const useFreshCache = (): string => (process.env["XDG_CACHE_HOME"] = freshDir());

test("PostgreSQL and its replicas run from an image of a distribution", async () => {
  useFreshCache();
  const flags = [
    "--db",
    "postgres",
    "--db-image",
    IMAGE,
    "--workload",
    "list-append",
    "--nemesis",
    "kill",
  ];
  const { status, because } = await repeatIfBusy((seed) => runDatabase(seed, ...flags));
  expect(status, because).toBe("valid");
});

test("kvtest leaves neither a container nor files if it is killed while it copies an image", async () => {
  const cache = useFreshCache();
  const running = kvtest(["run", "--db", "postgres", "--db-image", IMAGE, "--out", freshDir()]);
  const images = join(cache, "kvtest/images");
  const copies = (): readonly string[] =>
    existsSync(images)
      ? readdirSync(images).flatMap((id) =>
          readdirSync(join(images, id)).map((name) => join(images, id, name)),
        )
      : [];
  await until("a copy", copies, (found) => found.some((copy) => existsSync(join(copy, "usr"))));
  running.kill("SIGKILL");
  await running;
  await until("no copy", copies, (found) => found.length === 0);
  expect(podman("ps", "--all", "--format", "{{.Names}}")).not.toContain("kvtest");
});
