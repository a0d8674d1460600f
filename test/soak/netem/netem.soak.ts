/**
 * Delays by a kernel with netem, which many virtual machines and containers lack. The tests run in
 * a user-mode Linux of Debian, as root. This takes about five minutes.
 */

import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { execa } from "execa";
import { afterAll, beforeAll, expect, test } from "vitest";
import { findExecutable } from "../../../nemesis/host/run-program.js";
import { repoRoot } from "../../cli/kvtest.js";

const PACKAGES = {
  "linux.uml": "user-mode-linux",
  modprobe: "kmod",
  flex: "flex",
  bison: "bison",
  bc: "bc",
  gcc: "gcc",
  make: "make",
  sshd: "openssh-server",
  nft: "nftables",
};
const TESTS = ["test/nemesis/network/namespaces.system.ts", "test/cluster/hosts.system.ts"];
const SLOWDOWN = 5;

const folder = join(repoRoot, "test/soak/netem");
const built = mkdtempSync(join(tmpdir(), "kvtest-netem-"));
beforeAll(async () => {
  const missing = Object.entries(PACKAGES).flatMap(([program, name]) =>
    findExecutable(program) === null ? [name] : [],
  );
  if (missing.length > 0) {
    throw new Error(`missing packages: apt-get install linux-source ${missing.join(" ")}`);
  }
  await execa("sh", [join(folder, "build.sh"), built]);
}, 1_200_000);
afterAll(() => rmSync(built, { recursive: true }));

test("delays are as long as requested in namespaces, and take effect on remote hosts", async () => {
  const run =
    "node_modules/vitest/vitest.mjs run --config test/vitest.config.ts --mode system --no-file-parallelism --no-color";
  writeFileSync(
    join(built, "command"),
    `CI=true '${process.execPath}' ${run} -t delay ${TESTS.join(" ")}\n`,
  );
  // All of it ends with this process, however that ends.
  const enclosed = [
    "--pdeathsig",
    "KILL",
    "unshare",
    "--pid",
    "--fork",
    "--kill-child",
    "--mount-proc",
  ];
  const shell = ["sh", "-c", '"$@"; exit', "sh"];
  const machine = [
    "linux.uml",
    "mem=4G",
    "root=none",
    "rootfstype=hostfs",
    "rootflags=/",
    "ro",
    `uml_dir=${built}`,
  ];
  const console = ["quiet", "con=null", "con0=null,fd:1"];
  const guest = [`init=${folder}/guest.sh`, `BUILT=${built}`, `REPOSITORY=${repoRoot}`];
  const { stdout } = await execa(
    "setpriv",
    [...enclosed, ...shell, ...machine, ...console, ...guest],
    {
      env: { LD_PRELOAD: join(built, "preload.so"), SLOWDOWN: String(SLOWDOWN) },
      stdin: "ignore",
      reject: false,
    },
  );
  expect(stdout).toMatch(/Tests {2}2 passed/);
});
