/**
 * Builds src/Dockerfile, on a base image from debootstrap and this machine's Node.js. Requires root
 * and podman, and downloads 150 MB of packages.
 */

import { cpSync, realpathSync, symlinkSync } from "node:fs";
import { join } from "node:path";
import { execa } from "execa";
import { afterAll, beforeAll, expect, test } from "vitest";
import { findExecutable } from "../../nemesis/host/run-program.js";
import { freshDir } from "../cli/kvtest.js";
import { createLaptop, INIT } from "../cli/laptop.js";
import { readPage } from "../docs/pages.js";
import { repeatIfBusy } from "../support/repeat-if-busy.js";

const [, BASE = ""] = /^FROM (.*)/m.exec(readPage("src/Dockerfile"))!;
const { shell, importImage, close } = createLaptop(BASE);
afterAll(close, 120_000);

beforeAll(async () => {
  const root = freshDir();
  await execa("debootstrap", ["--variant=minbase", "trixie", root]);
  await execa("sh", ["-c", "chmod 755 . && rm -r dev/*"], { cwd: root });
  cpSync(process.execPath, join(root, "usr/bin/node"));
  cpSync(join(realpathSync(findExecutable("npm")!), "../.."), join(root, "opt/npm"), {
    recursive: true,
  });
  symlinkSync("/opt/npm/bin/npm-cli.js", join(root, "usr/bin/npm"));
  cpSync("/etc/ssl/certs/ca-certificates.crt", join(root, "etc/authorities.pem"));

  const { stdout: registry } = await execa("npm", ["config", "get", "registry"]);
  await importImage(root, BASE, [
    "ENV PATH=/usr/local/bin:/usr/sbin:/usr/bin",
    "ENV NODE_EXTRA_CA_CERTS=/etc/authorities.pem",
    `ENV npm_config_registry=${registry}`,
  ]);
}, 1_800_000);

test.each([
  ["a Compose store", `kvtest ${INIT} && kvtest ci --container --only "n1 down"`],
  ["a known database", "kvtest run --container --db etcd --nemesis partition --time-limit 5"],
])(
  "%s passes in the image of the Dockerfile",
  async (_, line) => {
    const { exitCode, stdout, stderr } = await repeatIfBusy(async () => shell(line));
    expect(exitCode, stdout + stderr).toBe(0);
    expect(stderr).toContain("in a container that has");
    expect(stderr).not.toContain("no file boundary");
  },
  1_800_000,
);
