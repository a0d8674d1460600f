/** Compose files and nodes that differ, from YAML alone and as an ordinary user. */

import { execFileSync } from "node:child_process";
import { cpSync, readdirSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { expect, test } from "vitest";
import { findExecutable } from "../../nemesis/host/run-program.js";
import { freshDir, kvtest, kvtestHere, listProcesses } from "../cli/kvtest.js";
import { HAS_NAMESPACES, kvtestAsUser } from "../cli/ordinary-user.js";
import { buildImage } from "../store/database/build-image.js";
import { repeatIfBusy } from "../support/repeat-if-busy.js";
import { hideFolders, linesWith } from "../support/wording.js";

function copyStore(name: string): string {
  const dir = freshDir();
  cpSync(join(import.meta.dirname, "fixture", name), dir, { recursive: true });
  return dir;
}

const RUN = ["run", "--db", "db.yaml", "--rate", "50", "--concurrency", "6", "--time-limit", "4"];
const runIn = (dir: string, args: readonly string[]) =>
  repeatIfBusy(async (seed) => kvtestAsUser([...RUN, "--seed", String(seed), ...args], dir));

const readFiles = (dir: string, isWanted: (path: string) => boolean): Record<string, string> =>
  Object.fromEntries(
    readdirSync(dir, { recursive: true, withFileTypes: true })
      .filter((entry) => entry.isFile())
      .map((entry) => join(entry.parentPath, entry.name))
      .filter(isWanted)
      .map((path) => [path, readFileSync(path, "utf8")]),
  );

const KILL = ["--faults", "at 1s kill store for 300ms"];

test.runIf(HAS_NAMESPACES)(
  "a correct store behind a router keeps its volume at a kill, and changes no file",
  async () => {
    const dir = copyStore("compose");
    const readOwn = () => readFiles(dir, (path) => !/\/(?:runs|\.cache)\//.test(path));
    const before = readOwn();
    const { exitCode, stdout, stderr } = await runIn(dir, KILL);
    expect(exitCode, stdout + stderr).toBe(0);
    expect(linesWith(stderr, "node:20-slim")).toMatchInlineSnapshot(
      `"store, init, gateway: kvtest runs the programs that are installed on this machine instead of the image node:20-slim"`,
    );
    expect(stderr).toContain("tests: left out");
    expect(readOwn()).toEqual(before);
    expect(JSON.parse(readFileSync(join(dir, "runs/latest/config.json"), "utf8")).nodes).toEqual([
      "store",
      "gateway",
    ]);
    expect(listProcesses(dir)).toEqual([]);
  },
);

test.runIf(HAS_NAMESPACES)(
  "the same store loses writes if a setting moves its log to memory",
  async () => {
    const dir = copyStore("compose");
    const { exitCode, stdout, stderr } = await runIn(dir, [...KILL, "--set", "LOG=/dev/shm/log"]);
    expect(exitCode, stdout + stderr).toBe(1);
    expect(stdout).toMatch(/writes were lost|old values/);
    const run = join(dir, "runs/latest");
    const report = readFileSync(join(run, "report.html"), "utf8");
    expect(report).toMatch(/→ gateway<\/th><td>PUT \/<mark>kvtest\w+<\/mark> (<mark>)?\d+/);
    expect(report).toMatch(/store\.log:\d+<\/th><td>stored <mark>kvtest\w+<\/mark> = (<mark>)?\d+/);
    // The store prints the password of its Compose file.
    expect(readFileSync(join(run, "logs/store.log"), "utf8")).toContain("logging in with ***");
    expect(JSON.stringify(readFiles(`${run}/`, () => true))).not.toContain("correct-horse");
    rmSync(join(run, "report.html"));
    await kvtestHere(["report", run]);
    expect(readFileSync(join(run, "report.html"), "utf8")).toContain("stored <mark>");

    // A value from a run directory could be a command.
    const repeated = await kvtestHere(["run", "--like", run, "--db", "db.yaml"], dir);
    expect(repeated.exitCode, repeated.stderr).toBe(254);
    expect(hideFolders(linesWith(repeated.stderr, "LOG"))).toMatchInlineSnapshot(
      `"its setting LOG is not a plain word or number: use the command in its report"`,
    );
  },
);

test.runIf(HAS_NAMESPACES).each([
  ['CMD ["python3", "-c", "import no_such_module"]', "lacks the Python module no_such_module"],
  ['CMD ["no-such-server"]', "lacks the program no-such-server"],
  ["RUN echo 'syntax error' && false build", "line 5 failed with the programs of this machine"],
  ["COPY absent.py .", "line 5: absent.py does not exist"],
  ['RUN echo "locale: $(locale charmap)" && false build', "locale: UTF-8"],
  ["ADD --unpack=false . .", "line 5 needs Docker or podman: the flag --unpack"],
])("a Dockerfile that ends with %s is refused with the reason", async (line, reason) => {
  const dir = copyStore("semi-sync");
  writeFileSync(join(dir, "Dockerfile"), `${line}\n`, { flag: "a" });
  const { exitCode, stderr } = await kvtestAsUser(RUN, dir);
  expect([exitCode, stderr]).toEqual([254, expect.stringContaining(reason)]);
});

test.runIf(HAS_NAMESPACES)(
  "followers that join only once start after the leader, and their stale reads are found",
  async () => {
    const dir = copyStore("join-once");
    const { exitCode, stdout, stderr } = await runIn(dir, [
      "--faults",
      "at 3s pause leader for 200ms",
    ]);
    expect(exitCode, stdout + stderr).toBe(1);
    expect(stdout).toContain("reads returned old values");
    // The leader is the node that accepts writes.
    expect(readFileSync(join(dir, "runs/latest/history.jsonl"), "utf8")).toMatch(
      /"f":"pause".*"nodes":\["n1"\]/,
    );
  },
);

test.runIf(HAS_NAMESPACES)(
  "an image that cannot be pulled is replaced by the Dockerfile beside it",
  async () => {
    const dir = copyStore("semi-sync");
    const file = join(dir, "docker-compose.yml");
    writeFileSync(
      file,
      readFileSync(file, "utf8").replaceAll("build: .", "image: localhost/kvtest-absent:1"),
    );
    const { exitCode, stderr } = await kvtestAsUser(["doctor", "--db", "./db.yaml"], dir);
    expect(exitCode, stderr).toBe(0);
    expect(stderr).toMatch(
      /localhost\/kvtest-absent:1 was not pulled.*, so Dockerfile is built instead/,
    );
  },
);

test.runIf(HAS_NAMESPACES)(
  "so is the image of a definition, but not one that --db-image asks for",
  async () => {
    const dir = freshDir();
    const image = "localhost/kvtest-absent:1";
    writeFileSync(join(dir, "Dockerfile"), "FROM scratch\nCOPY absent /\n");
    const http = "http: { read: { path: '/{key}' }, write: { path: '/{key}' } }";
    writeFileSync(
      join(dir, "db.yaml"),
      `name: notes\nimage: ${image}\nstart: { command: notes }\n${http}`,
    );
    const [own, asked] = [
      await kvtestAsUser(RUN, dir),
      await kvtestAsUser([...RUN, "--db-image", image], dir),
    ];
    expect([own.exitCode, asked.exitCode]).toEqual([254, 254]);
    expect(own.stderr).toContain("so the Dockerfile beside the definition is built instead");
    expect(asked.stderr).not.toContain("Dockerfile");
  },
);

const hasPodman = findExecutable("podman") !== null || process.env["CI"] === "true";

test.runIf(HAS_NAMESPACES && hasPodman)(
  "the programs come from the image if podman can build it",
  async () => {
    const [dir, base] = [copyStore("compose"), "localhost/kvtest-other-node:1"];
    // This machine has no program of that name.
    buildImage(base, { "other-node": "node" });
    const files = {
      Dockerfile: `FROM ${base}\nWORKDIR /app\nCOPY server/main.mjs is-open ./\nENV PORT=80 LOG=log\nENTRYPOINT ["other-node"]\nCMD ["main.mjs"]`,
      "is-open": "",
      "compose.yaml": "services: { store: { build: . } }",
      "db.yaml": readFileSync(join(dir, "db.yaml"), "utf8").replace(
        /compose: .*/,
        "compose: compose.yaml",
      ),
    };
    for (const [name, text] of Object.entries(files)) writeFileSync(join(dir, name), text);
    const cache = freshDir();
    process.env["XDG_CACHE_HOME"] = cache;
    try {
      const run = async (seed: number) => kvtest([...RUN, ...KILL, "--seed", String(seed)], dir);
      const { exitCode, stdout, stderr } = await repeatIfBusy(run);
      expect(exitCode, stdout + stderr).toBe(0);
      expect(stderr).not.toContain("programs of this machine");
    } finally {
      delete process.env["XDG_CACHE_HOME"];
      const built = execFileSync(
        "podman",
        [
          "images",
          "--quiet",
          "--filter",
          "reference=localhost/kvtest-build",
          "--filter",
          `since=${base}`,
        ],
        {
          encoding: "utf8",
        },
      );
      execFileSync("podman", ["rmi", ...built.split("\n").filter(Boolean), base]);
      rmSync(cache, { recursive: true });
    }
  },
);

test("beside a Compose file without a definition, the reference store is not tested unasked", async () => {
  const { exitCode, stderr } = await kvtestHere(
    ["run", "--nemesis", "partition"],
    copyStore("semi-sync"),
  );
  expect([exitCode, stderr]).toEqual([254, expect.stringContaining("kvtest init")]);
});
