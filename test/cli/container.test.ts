/**
 * What kvtest's container may reach. The engine is a script that records its arguments;
 * `container.system.ts` uses a real one.
 */

import { once } from "node:events";
import { existsSync, mkdirSync, readFileSync, realpathSync, writeFileSync } from "node:fs";
import { createServer } from "node:net";
import { dirname, join } from "node:path";
import { execa } from "execa";
import { expect, test } from "vitest";
import { longTest } from "../support/long-tests.js";
import { freshDir, program } from "./kvtest.js";

const FILES = {
  "bin/docker": '#!/bin/sh\nif [ "$1" = run ]; then printf "%s\\n" "$@" >"$HOME/arguments"; fi',
  "mac.cjs": `Object.defineProperty(process, "platform", { value: "darwin" });
    process.getuid = () => 501;
    process.getgid = () => 20;`,
  "work/notes.txt": "",
  "summary.md": "",
  "settings/store.conf": "",
  "store/compose.yaml": `services:
  n1:
    image: node
    command: node store.mjs
    expose: [8000]
    volumes: ["../settings:/settings", "../docker.sock:/var/run/docker.sock"]`,
  "store/db.yaml": `name: store
compose: { file: compose.yaml, programs: machine }
http: { read: { path: "/{key}" }, write: { path: "/{key}" } }`,
};

/** Runs a test in ~/work, as an ordinary user of a Mac. `args` are those of `docker run`. */
async function runOnMac(...flags: readonly string[]) {
  const home = realpathSync(freshDir());
  for (const [path, text] of Object.entries(FILES)) {
    mkdirSync(dirname(join(home, path)), { recursive: true });
    writeFileSync(join(home, path), text, { mode: 0o755 });
  }
  const engineSocket = createServer().listen(join(home, "docker.sock"));
  await once(engineSocket, "listening");

  const words = ["--require", "../mac.cjs", program, "run", "--db", "../store/db.yaml", ...flags];
  const { exitCode, stderr } = await execa(process.execPath, words, {
    cwd: join(home, "work"),
    env: {
      HOME: home,
      PATH: join(home, "bin"),
      PASSWORD: "swordfish",
      LANG: "de_DE.UTF-8",
      GITHUB_STEP_SUMMARY: join(home, "summary.md"),
    },
    extendEnv: false,
    reject: false,
  });
  engineSocket.close();

  const record = join(home, "arguments");
  const args = existsSync(record)
    ? readFileSync(record, "utf8").replaceAll(home, "~").split("\n")
    : [];
  return { exitCode, stderr, args };
}

longTest(
  "the container has no network, no capability, and only the folders that the test needs",
  async () => {
    const { exitCode, stderr, args } = await runOnMac("--container", "--out", "../results");
    const image = args.findIndex((word) => word.startsWith("localhost/kvtest"));
    const options = args.slice(1, image).filter((word) => !/^--(env|name)=/.test(word));

    // This is no snapshot, because `vitest -u` must not be able to grant the container more.
    expect(options.toSorted(), stderr).toEqual([
      "--cap-drop=ALL",
      "--interactive",
      "--network=none",
      "--pids-limit=-1",
      "--rm",
      "--security-opt=apparmor=unconfined",
      "--security-opt=label=disable",
      "--security-opt=no-new-privileges",
      "--security-opt=seccomp=unconfined",
      "--security-opt=systempaths=unconfined",
      "--user=501:20",
      "--volume=~/.cache/kvtest/tmp:~/.cache/kvtest/tmp:rw",
      "--volume=~/results:~/results:rw",
      "--volume=~/settings:~/settings:ro",
      "--volume=~/store:~/store:ro",
      "--volume=~/summary.md:~/summary.md:rw",
      "--volume=~/work:~/work:rw",
      "--workdir=~/work",
    ]);

    expect(args).toContain("--env=GITHUB_STEP_SUMMARY=~/summary.md");
    // The image has a locale and a temporary folder of its own.
    expect(args.filter((word) => /^--env=(?:LANG|TMPDIR)/.test(word))).toEqual([]);

    // Every user of the machine can read the arguments of a process.
    expect(args).toContain("--env=PASSWORD");
    expect(args.join(" ")).not.toContain("swordfish");
    // The engine has exited with 0 without a verdict, which must not count as a pass.
    expect(exitCode).toBe(254);
  },
);

test("no container starts without consent", async () => {
  expect(await runOnMac()).toEqual({
    exitCode: 254,
    stderr: expect.stringContaining("--container"),
    args: [],
  });
});
