/**
 * Nodes change nothing of the user, share nothing, and leave no secret in results. As an ordinary
 * user with a home folder.
 */

import { execFileSync } from "node:child_process";
import { cpSync, mkdirSync, readdirSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { expect, test } from "vitest";
import { explainNoDataDisk } from "../../nemesis/host/data-disk.js";
import { enterBoundary } from "../../nemesis/host/file-boundary.js";
import { listOwnFiles } from "../../nemesis/host/files.js";
import { freshDir, kvtest, kvtestHere, program } from "../cli/kvtest.js";
import { HAS_NAMESPACES, kvtestAsUser, shellAsUser } from "../cli/ordinary-user.js";

function createHome(files: { readonly [path: string]: string }): string {
  const home = freshDir();
  cpSync(join(import.meta.dirname, "fixture/careless-store.mjs"), join(home, "store.mjs"));
  for (const [path, text] of Object.entries(files)) {
    mkdirSync(dirname(join(home, path)), { recursive: true });
    writeFileSync(join(home, path), text);
  }
  return home;
}

const isResult = (path: string): boolean => /\/(?:runs|\.cache)\//.test(path);
const readFiles = (dir: string, isWanted: (path: string) => boolean): Record<string, string> =>
  Object.fromEntries(
    listOwnFiles(dir)
      .filter(isWanted)
      .map((path) => [path, readFileSync(path, "latin1")]),
  );

const START = 'start: { command: node, args: [store.mjs], env: { PORT: "{port}" } }';
// The store uses keys as names of files.
const HTTP = 'edgeCases: []\nhttp: { read: { path: "/kv/{key}" }, write: { path: "/kv/{key}" } }';
const RUN = [
  "run",
  "--db",
  "db.yaml",
  "--operations",
  "60",
  "--rate",
  "100",
  "--expect",
  "linearizable",
];

test.runIf(HAS_NAMESPACES).each(["namespaces", "proxies"])(
  "nodes that all use ./data do not share it, and its earlier files are named, with the network %s",
  async (network) => {
    const nodes = `nodes:
  a: { role: task, start: { command: sh, args: [-c, "echo 1 >data/from-a"] } }
  b: { after: [a], start: { env: { BEFORE: ls data } } }`;
    const definition = ["name: db", START, nodes, HTTP, "smokeTest: false"].join("\n");
    const home = createHome({ "db.yaml": definition, "data/customer": "precious" });
    const { stderr } = await kvtestAsUser([...RUN, "--network", network], home);
    expect(readFileSync(join(home, "runs/latest/logs/b.log"), "utf8")).toMatch(/^customer\n\/kv/);
    expect(stderr).toContain("nodes started with files from before the run: data/customer");
    // An archive that follows links must not get the home folder.
    expect(
      execFileSync("find", ["-L", "runs", "-name", "store.mjs"], { cwd: home, encoding: "utf8" }),
    ).toBe("");
    expect(listOwnFiles(join(home, "data"))).toEqual([join(home, "data/customer")]);
  },
);

test.runIf(HAS_NAMESPACES)(
  "the boundary holds where a device, a pipe or a folder is mounted twice",
  async () => {
    const home = createHome({ "db.yaml": `name: db\n${START}\n${HTTP}`, "other/file": "mine" });
    const script = `mkfifo pipe
    for path in /dev/null /dev/null pipe pipe other other; do mount --bind $path $path; done
    node ${program} ${RUN.join(" ")} --nodes 1`;
    const { stdout, stderr } = await shellAsUser(`unshare -Urm sh -ec '${script}'`, home, []);
    expect(stdout, stderr).toMatch(/^(?:VALID|UNKNOWN) /);
    expect(stderr).not.toContain("no file boundary");
    expect(readdirSync(home)).not.toContain("data");
  },
);

test.runIf(HAS_NAMESPACES)("without a boundary, nodes that share ./data do not pass", async () => {
  const home = createHome({ "db.yaml": `name: db\n${START}\n${HTTP}` });
  const { exitCode, stdout, stderr } = await kvtestAsUser([...RUN, "--nodes", "2"], home, {
    deniesNamespaces: true,
  });
  expect([exitCode, stdout], stderr).toEqual([2, expect.stringMatching(/nodes share files/)]);
  expect(stderr.match(/nodes can change your files/g)).toHaveLength(1);
});

test.runIf(HAS_NAMESPACES)(
  "a container gets neither credentials nor variables of the user",
  async () => {
    const home = createHome({
      ".npmrc": "private",
      ".local/share/keyrings/login": "private",
      ".local/lib/module": "library",
      Dockerfile: 'FROM node\nCOPY store.mjs .\nCMD ["node", "store.mjs"]',
      "compose.yaml": `services:
  n1:
    build: .
    environment: { PORT: 80, LD_DEBUG: libs, LD_DEBUG_OUTPUT: "\${HOME}/debug", BEFORE: "grep -R '' ~/.local ~/.npmrc; env" }`,
      "db.yaml": `name: db\ncompose: { file: compose.yaml, programs: machine }\n${HTTP}`,
    });
    const before = readFiles(home, (path) => !isResult(path));
    await kvtestAsUser(RUN, home, { env: ["CLOUD=private"] });
    const log = readFileSync(join(home, "runs/latest/logs/n1.log"), "utf8");
    expect(log).toContain("module:library");
    expect(log).not.toContain("private");
    expect(readFiles(home, (path) => !isResult(path))).toEqual(before);
  },
);

const DEFINITION = `{
  name: db, edgeCases: [], writesUntilSnapshot: 101, hide: [data, old.log], secrets: [LICENCE], settings: { API_TOKEN: none, LICENCE: none, LEVEL: info },
  start: { command: node, args: [store.mjs], env: { PORT: "{port}", UPSTREAM: "db://ann:canary-url@host",
    BEFORE: "cat data/* old.log .env; ln -s ~/documents {data}; ln ~/documents/thesis {data}; echo >>~/documents/thesis; env" } },
  http: {
    read: { path: "/kv/{key}?tenant=canary-query", headers: { X-Tenant: canary-header } },
    write: { path: "/kv/{key}", body: '{"value":{value},"signature":"canary-body"}' } } }`;
const FAULTS =
  "at 0.3s damage n1 flip=3; at 0.6s damage n1 torn; at 0.9s damage n1 truncate=2; at 1.2s wipe n1";

test.runIf(HAS_NAMESPACES)(
  "no command and no fault changes the home folder, no result has a secret, and all can be read again",
  async () => {
    const home = createHome({
      "db.yaml": DEFINITION,
      "suite.yaml": `database: ${DEFINITION}\nretries: 0\ntests: [{ name: a, run: { nemesis: none, nodes: 1, time-limit: 1s, set: "API_TOKEN=canary-suite" } }]`,
      ".env": "UNUSUAL=canary-file",
      "documents/thesis": "kvtest ".repeat(100),
      "data/customer": "earlier",
      "old.log": "earlier",
    });
    const before = readFiles(home, (path) => !isResult(path));
    const set = ["--set", "API_TOKEN=canary-named,LICENCE=canary-declared,LEVEL=shown-level"];
    const common = ["--db", "db.yaml", "--nodes", "1", "--time-limit", "2", "--rate", "50", ...set];
    const env = ["UNKNOWN=canary-variable", "GITHUB_STEP_SUMMARY=runs/summary.md"];
    let printed = "";
    const run = async (...args: readonly string[]): Promise<void> => {
      const { exitCode, stdout, stderr } = await kvtestAsUser(args, home, { env });
      expect([0, 1, 2], stdout + stderr).toContain(exitCode);
      printed += stdout + stderr;
    };
    await run("run", ...common, "--faults", FAULTS);
    const log = readFileSync(join(home, "runs/latest/logs/n1.log"), "utf8");
    expect(log).toMatch(/UNUSUAL=\*{3}[^]*UNKNOWN=\*{3}/);
    expect(log).toContain("LEVEL=shown-level");
    expect(log).not.toContain("earlier");
    await run("sweep", ...common, "--nemesis", "none", "--for", "0", "--runs", "1");
    await run("campaign", ...common, "--nemesis", "kill", "--runs", "1", "--out", "runs/campaign");
    await run("ci", "suite.yaml", "--junit", "runs/junit.xml");

    expect(readFiles(home, (path) => !isResult(path))).toEqual(before);
    const results = readFiles(join(home, "runs"), (path) => !/\/(?:data|hardware)\//.test(path));
    expect(Object.keys(results).filter((path) => results[path]!.includes("canary"))).toEqual([]);
    expect(printed).not.toContain("canary");
    for (const config of Object.keys(results).filter((path) => path.endsWith("/config.json"))) {
      expect([0, 1, 2], config).toContain((await kvtestHere(["check", dirname(config)])).exitCode);
    }
  },
  300_000,
);

test.runIf(explainNoDataDisk() === null)(
  "a power failure loses what a node wrote to ./data without a sync",
  async () => {
    const home = createHome({ "db.yaml": `name: db\n${START}\n${HTTP}` });
    const faults = ["--faults", "at 0.1s after write damage n1 lose-unsynced", "--time-limit", "2"];
    // Another program may sync all file systems.
    const run = async () => {
      await kvtest(
        [
          "run",
          "--db",
          "db.yaml",
          "--nodes",
          "1",
          "--rate",
          "100",
          "--expect",
          "monotonic-writes",
          ...faults,
        ],
        home,
      );
      return readFileSync(join(home, "runs/latest/history.jsonl"), "utf8");
    };
    await expect.poll(run, { timeout: 100_000 }).toMatch(/power failure: [1-9]/);
  },
);

test.runIf(HAS_NAMESPACES)(
  "a mount below the project and the rest of the machine are read-only",
  () => {
    const home = createHome({ "disk/file": "" });
    const tries = `for path in disk/new /dev/shm/new /var/tmp/new /etc/new new; do touch $path && echo wrote $path; done; exit 1`;
    writeFileSync(
      join(home, "db.yaml"),
      `name: db\nstart: { command: sh, args: [-c, "${tries}"] }\n${HTTP}`,
    );
    const script =
      'mount -t tmpfs none disk; "$@" || true; find disk new /dev/shm/new /var/tmp/new 2>/dev/null || true';
    const main = [process.execPath, program, ...RUN, "--nodes", "1", "--network", "proxies"];
    const options = { cwd: home, encoding: "utf8", stdio: "pipe" } as const;
    expect(execFileSync("unshare", ["-Urm", "sh", "-ec", script, "sh", ...main], options)).toBe(
      "disk\n",
    );
    const log = readFileSync(join(home, "runs/latest/logs/n1.log"), "utf8");
    expect(log.match(/(?<=^wrote ).*/gm)).toEqual(["/dev/shm/new", "/var/tmp/new", "new"]);
  },
);

test.runIf(HAS_NAMESPACES)("the boundary holds if files go just before they are mounted", () => {
  const home = createHome({ "folder/file": "", file: "" });
  const gone = ["folder", "file"].map((name) => join(home, name));
  const copies = gone.map((path) => ({ kind: "copy", path }) as const);
  const [command, ...words] = enterBoundary({
    folder: freshDir(),
    mounts: [{ kind: "empty", path: home }, ...copies],
    cwd: home,
  });
  for (const path of gone) rmSync(path, { recursive: true });

  execFileSync(command!, [...words, "touch", "folder/new"]);
  expect(readdirSync(home)).toEqual(["store.mjs"]);
});
