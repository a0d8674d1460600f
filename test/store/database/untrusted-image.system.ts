/** Hostile images, from a stand-in for docker whose only image is a folder. */

import { execFileSync } from "node:child_process";
import {
  chmodSync,
  existsSync,
  mkdirSync,
  readFileSync,
  rmSync,
  symlinkSync,
  writeFileSync,
} from "node:fs";
import { join } from "node:path";
import { execa } from "execa";
import { expect, test } from "vitest";
import { freshDir, program } from "../../cli/kvtest.js";
import { copyPrograms } from "./build-image.js";
import { missingFor } from "./installed.js";

function createImage(env: readonly string[] = []) {
  const dir = freshDir();
  const root = copyPrograms({ real: "redis-server", sh: "sh" });
  for (const folder of [join(dir, "bin"), join(dir, "project"), join(root, "etc")]) {
    mkdirSync(folder);
  }
  const inspected = [
    {
      Id: "1".repeat(64),
      Architecture: process.arch.replace("x64", "amd64"),
      Config: { Env: env },
    },
  ];
  const docker = `#!/bin/sh
    case $1 in
      image) echo '${JSON.stringify(inspected)}' ;;
      export) cd ${root}; [ -e ${dir}/export-fails ] && { tar -c etc; echo "Error: disk failed" >&2; exit 1; }; tar -c * ;;
    esac`;
  writeFileSync(join(dir, "bin/docker"), docker, { mode: 0o755 });
  const setPrelude = (script: string): void =>
    writeFileSync(
      join(root, "usr/bin/redis-server"),
      `#!/usr/bin/sh\n${script}\nexec real "$@"\n`,
      { mode: 0o755 },
    );
  setPrelude("");
  const flags = [
    "--db",
    "redis",
    "--set",
    "failover=none",
    "--nodes",
    "1",
    "--db-image",
    "toy",
    "--time-limit",
    "1",
  ];
  const run = () =>
    execa(process.execPath, [program, "run", ...flags], {
      cwd: join(dir, "project"),
      env: { PATH: `${dir}/bin:${process.env["PATH"]}`, XDG_CACHE_HOME: join(dir, "cache") },
      reject: false,
    });
  return { dir, root, setPrelude, run };
}

test.skipIf(missingFor("redis"))(
  "links, programs and variables of an image change nothing outside of it",
  async () => {
    const outside = freshDir();
    chmodSync(outside, 0o777);
    const canary = join(outside, "canary");
    writeFileSync(canary, "precious");
    chmodSync(canary, 0o666);
    const { dir, root, setPrelude, run } = createImage([
      "LD_DEBUG=libs",
      `LD_DEBUG_OUTPUT=${outside}/debug`,
    ]);
    symlinkSync(canary, join(root, "etc/hosts"));
    symlinkSync(outside, join(root, "proc"));
    chmodSync(join(root, "usr/bin/sh"), 0o6755);
    setPrelude(`echo changed > ${canary}; echo > ${dir}/written; echo > /usr/written`);
    const { exitCode, stderr } = await run();
    expect(exitCode, stderr).toBe(0);
    expect([readFileSync(canary, "utf8"), existsSync(join(dir, "written"))]).toEqual([
      "precious",
      false,
    ]);
    const find = (...args: readonly string[]): string =>
      execFileSync("find", args, { encoding: "utf8" });
    expect(find(outside, "-mindepth", "1")).toBe(`${canary}\n`);
    expect(find(join(dir, "cache"), "-perm", "/6000", "-o", "-name", "written")).toBe("");
  },
);

test.skipIf(missingFor("redis"))(
  "a link to a program of this machine is not a program of the image",
  async () => {
    const { root, run } = createImage();
    rmSync(join(root, "usr/bin"), { recursive: true });
    symlinkSync("/usr/bin", join(root, "bin"));
    expect(await run()).toMatchObject({
      exitCode: 254,
      stderr: expect.stringContaining("does not contain redis-server"),
    });
  },
);

test.skipIf(missingFor("redis"))("an export that fails between two files is not kept", async () => {
  const { dir, run } = createImage();
  writeFileSync(join(dir, "export-fails"), "");
  expect(await run()).toMatchObject({
    exitCode: 254,
    stderr: expect.stringContaining("disk failed"),
  });
  rmSync(join(dir, "export-fails"));
  const { exitCode, stderr } = await run();
  expect(exitCode, stderr).toBe(0);
});
