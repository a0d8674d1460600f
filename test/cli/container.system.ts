/**
 * From init to a verdict through kvtest's container. To save minutes, its image is made of the
 * programs of this machine. `test/soak/container.soak.ts` builds the real Dockerfile.
 */

import * as fs from "node:fs";
import { join } from "node:path";
import { afterAll, beforeAll, expect, test } from "vitest";
import { nameOwnImage } from "../../src/cluster/container/own-image.js";
import { copyPrograms } from "../store/database/build-image.js";
import { repeatIfBusy } from "../support/repeat-if-busy.js";
import { listProcesses, repoRoot, until } from "./kvtest.js";
import { createLaptop, INIT } from "./laptop.js";

const PROGRAMS =
  "node sh bash env cat sed chmod mkdir rm sleep timeout hostname ps pidwait mount umount unshare nsenter setpriv ip ss tc nft tini";
const PACKAGES =
  "shlex dockerfile-ast vscode-languageserver-types vscode-languageserver-textdocument @balena fzstd jiti fast-check pure-rand vega-interpreter vega-util";

const { home, store, shell, importImage, close } = createLaptop("localhost/node");
afterAll(close);

beforeAll(async () => {
  await importImage(copyPrograms({ node: "node" }), "localhost/node", ["ENV PATH=/usr/bin"]);

  const root = copyPrograms(Object.fromEntries(PROGRAMS.split(" ").map((name) => [name, name])));
  for (const file of ["/usr/bin/ldd", "/etc/fstab"]) fs.cpSync(file, join(root, file));
  fs.symlinkSync("usr/bin", join(root, "bin"));
  for (const folder of ["", "tmp", "var/tmp", "var/tmp/home"]) {
    fs.mkdirSync(join(root, folder), { recursive: true });
    fs.chmodSync(join(root, folder), 0o1777);
  }
  const modules = PACKAGES.split(" ").map((name) => `node_modules/${name}`);
  for (const part of ["dist", "package.json", ...modules]) {
    fs.cpSync(join(repoRoot, part), join(root, "opt/kvtest", part), { recursive: true });
  }
  const dockerfile = fs.readFileSync(join(repoRoot, "src/Dockerfile"), "utf8");
  await importImage(root, nameOwnImage(), dockerfile.match(/^(?:ENV|VOLUME|ENTRYPOINT) .*/gm)!);

  const init = await shell(`kvtest ${INIT}`);
  expect(init.exitCode, init.stderr).toBe(0);
}, 300_000);

const listContainers = async () =>
  (await shell("podman ps --all --quiet; podman volume ls --quiet")).stdout;

test("without consent or without an engine, kvtest says what it needs", async () => {
  expect(await shell("kvtest run")).toMatchObject({
    exitCode: 254,
    stderr: expect.stringMatching(
      /without any capability.*write access to \S+my store.*add --container/s,
    ),
  });
  expect(
    await shell(`ln -s ${process.execPath} ~/bin/node; PATH=~/bin kvtest run --container`),
  ).toMatchObject({
    exitCode: 254,
    stderr: expect.stringContaining("install and start Docker Desktop or podman"),
  });
});

test("the reference store needs no container", async () => {
  const { stdout, stderr } = await shell("kvtest run --db reference --nodes 1 --operations 20");
  expect(stdout, stderr).toMatch(/^(?:VALID|UNKNOWN) /);
});

test("a violation has its exit code, and results that belong to the user", async () => {
  const line =
    'READS=local kvtest run --container --json --out ../results --time-limit 2 --faults "at 0.5s isolate n2 for 1s"';
  const { exitCode, stdout, stderr } = await repeatIfBusy(async () => shell(line));
  expect(exitCode, stderr).toBe(1);
  expect(stderr).not.toMatch(/no file boundary|stand in/);

  const { dir } = JSON.parse(stdout) as { readonly dir: string };
  const found = await shell(
    `ls "${dir}/report.html" "${dir}/data/n1/files/tmp/log" >&2; find ../results . ! -user $(id -u)`,
  );
  expect(found).toMatchObject({ exitCode: 0, stdout: "" });
  expect(await listContainers()).toBe("");
});

test("in a terminal, an answer gives consent and a pass has colours", async () => {
  const run = async () => {
    const running = shell('script -qec "stty cols 100; kvtest run --time-limit 1" /dev/null');
    running.stdout.on("data", (chunk) => {
      if (String(chunk).includes("Start that container?")) running.stdin.write("y");
    });
    return running;
  };
  const { exitCode, stdout } = await repeatIfBusy(run);
  expect(exitCode, stdout).toBe(0);
  expect(stdout).toMatch(/\[[\d;]+mVALID/);
});

test.each(["SIGINT", "SIGKILL"] as const)(
  "with consent in the file, %s leaves nothing",
  async (signal) => {
    const suite = fs.readFileSync(join(store, "kvtest.config.yaml"), "utf8");
    fs.writeFileSync(join(store, "allowed.yaml"), `${suite}container: true\n`);
    const running = shell(`exec kvtest run --db allowed.yaml --time-limit 600 --out ${signal}`);
    const history = join(store, signal, "latest/history.jsonl");
    await until(
      "operations",
      () => fs.existsSync(history) && fs.statSync(history).size > 0,
      Boolean,
    );

    const log = join(store, signal, "latest/logs/n1.log");
    fs.appendFileSync(log, "-----BEGIN PRIVATE KEY-----\nMIGHAgEA\n-----END PRIVATE KEY-----\n");

    running.kill(signal);
    const { exitCode, stdout } = await running;
    const expected =
      signal === "SIGINT" ? [2, expect.stringContaining("interrupted")] : [undefined, ""];
    expect([exitCode, stdout]).toEqual(expected);
    await until("no container", listContainers, (ids) => ids === "");
    expect(fs.readFileSync(log, "utf8")).not.toContain("MIGHAgEA");
    await until(
      "no process",
      () => listProcesses(home),
      (lines) => lines.length === 0,
    );
  },
);
