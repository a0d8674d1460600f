/** External databases in private namespaces, as an ordinary user. */

import { spawn } from "node:child_process";
import { existsSync, readFileSync, readlinkSync, writeFileSync } from "node:fs";
import { readlink } from "node:fs/promises";
import { join } from "node:path";
import { expect, test } from "vitest";
import { explainNoDataDisk } from "../../nemesis/host/data-disk.js";
import { addDescendants, isAlive, listProcesses } from "../../nemesis/host/processes.js";
import { readSocketTable } from "../../nemesis/host/sockets.js";
import { freshDir, kvtest } from "../cli/kvtest.js";
import { HAS_NAMESPACES, kvtestAsUser } from "../cli/ordinary-user.js";
import { askKvtestAsUser } from "../cli/resident.js";
import { missingFor } from "../store/database/installed.js";

/** A directory with db.yaml. */
function defineStore(host: string, more: object = {}): string {
  const dir = freshDir();
  const args = [
    join(import.meta.dirname, "../store/database/fixture/loopback.mjs"),
    host,
    "{index}",
    "{port}",
    "{peers}",
  ];
  const http = { read: { path: "/{key}" }, write: { path: "/{key}" } };
  const start = { command: "node", args, peer: "{port}" };
  writeFileSync(
    join(dir, "db.yaml"),
    JSON.stringify({ name: "loopback", start, http, edgeCases: [], ...more }),
  );
  return dir;
}

const RUN = [
  "run",
  "--db",
  "db.yaml",
  "--rate",
  "60",
  "--concurrency",
  "3",
  "--timeout",
  "300",
  "--seed",
  "1",
];
const readLatest = (dir: string, file: string): string =>
  readFileSync(join(dir, "runs/latest", file), "utf8");
const hasServed = (dir: string, node: string): boolean =>
  existsSync(join(dir, "runs/latest/history.jsonl")) &&
  readLatest(dir, "history.jsonl")
    .split("\n")
    .some((line) => line.includes('"ok"') && line.includes(`"${node}"`));

test.runIf(HAS_NAMESPACES).each([
  ["127.0.0.1", "at 2s isolate n1 for 2s"],
  ["{host}", "at 2s isolate n1 for 2s"],
  ["127.0.0.1", "at 1s delay all latency=20ms for 2s; at 3s isolate n1 for 2s"],
])("a store that listens on %s and dials 127.0.0.1 works, with: %s", async (host, faults) => {
  const dir = defineStore(host);
  const { exitCode, stdout, stderr } = await askKvtestAsUser(
    [...RUN, "--time-limit", "6", "--faults", faults, "--verbose"],
    dir,
  );
  expect(exitCode, stdout + stderr).toBe(0);
  expect(["n1", "n2", "n3"].filter((node) => hasServed(dir, node))).toHaveLength(3);
  expect(stderr).toMatch(/partition ends: [1-9]\d* bytes.*n2 > n1.*n3 > n1/);
  if (faults.includes("delay")) {
    expect(stderr).toMatch(/delay ends: [1-9]\d* bytes delayed on 4 of 6 links/);
  }
  expect(readLatest(dir, "logs/n2.log")).toContain("running on n2");
  expect(JSON.parse(readLatest(dir, "config.json"))).toMatchObject({ network: "namespaces" });
});

test.runIf(HAS_NAMESPACES)(
  "nobody else can connect, and SIGKILL during faults leaves nothing",
  async () => {
    const dir = defineStore("0.0.0.0");
    const faults =
      "at 0s pause n2 for 100s; at 0s isolate n3 for 100s; at 0s disk n3 full for 100s; at 0s disk n1 slow=write/50ms for 100s";
    const running = kvtestAsUser([...RUN, "--time-limit", "120", "--faults", faults], dir);
    const listRun = async () => {
      const [all, pids] = [await listProcesses(), new Set([running.pid])];
      addDescendants(pids, all);
      return all.filter(({ pid }) => pids.has(pid));
    };
    try {
      await expect
        .poll(
          async () => hasServed(dir, "n1") && (await listRun()).some(({ state }) => state === "T"),
        )
        .toBe(true);
      await expect.poll(async () => (await listRun()).map(({ name }) => name)).toContain("strace");
      const processes = await listRun();
      // A short-lived process may have ended since it was listed.
      const networks = await Promise.all(
        processes.map(({ pid }) => readlink(`/proc/${pid}/ns/net`).catch(() => "ended")),
      );
      const outside = processes.filter((_, i) => networks[i] === readlinkSync("/proc/self/ns/net"));
      expect(outside.map(({ pid }) => pid)).toEqual([running.pid]);
      expect(networks.filter((network) => network !== "ended").length).toBeGreaterThan(3);
      expect(
        readSocketTable().filter(
          ({ local }) => local.port === 4321 || local.host.startsWith("198.18.0."),
        ),
      ).toEqual([]);
      expect(readFileSync("/proc/self/mounts", "utf8")).not.toContain(dir);
      running.kill("SIGKILL");
      // Namespaces end with their last process, and take their mounts and rules with them.
      await expect
        .poll(async () => (await Promise.all(processes.map(isAlive))).filter(Boolean))
        .toEqual([]);
      expect(readFileSync("/proc/self/mounts", "utf8")).not.toContain(dir);
    } finally {
      running.kill("SIGKILL");
    }
  },
);

test.runIf(HAS_NAMESPACES)("Ctrl-C reaches the run once, and its history is checked", async () => {
  const dir = defineStore("127.0.0.1");
  const running = kvtestAsUser([...RUN, "--time-limit", "200", "--json"], dir);
  await expect.poll(() => hasServed(dir, "n1")).toBe(true);
  running.kill("SIGINT");
  expect(JSON.parse((await running).stdout)).toMatchObject({ interrupted: true });
});

test.runIf(HAS_NAMESPACES)(
  "without user namespaces, a run says so once and uses proxies",
  async () => {
    const dir = defineStore("127.0.0.1");
    const flags = [
      ...RUN,
      "--nodes",
      "2",
      "--time-limit",
      "3",
      "--faults",
      "at 1s isolate n1 for 1s",
      "--quiet",
    ];
    const { exitCode, stdout, stderr } = await kvtestAsUser(flags, dir, { deniesNamespaces: true });
    expect(exitCode, stdout + stderr).toBe(0);
    // A busy machine adds a line about the rate.
    expect(stderr.match(/^.*namespaces.*$/gm)).toEqual([
      expect.stringMatching(/^kvtest: no private namespaces .*; to fix it: .+$/),
    ]);
    expect(JSON.parse(readLatest(dir, "config.json"))).toMatchObject({ network: "proxies" });
  },
);

test.runIf(HAS_NAMESPACES)(
  "without user namespaces, a database that needs them is refused with the fix",
  async () => {
    const dir = defineStore("{host}", { network: "namespaces" });
    const { exitCode, stderr } = await kvtestAsUser(RUN, dir, { deniesNamespaces: true });
    expect(exitCode).toBe(254);
    expect(stderr).toMatch(
      /loopback requires a network namespace .*\n +to fix it: (sudo sysctl -w user.max_user|.*--privileged)/,
    );
  },
);

const noDisk = explainNoDataDisk();
if (noDisk !== null) console.log(`skipped: ${noDisk}`);

test.runIf(HAS_NAMESPACES && noDisk === null && !missingFor("redis"))(
  "a mount namespace that somebody creates during the run does not break a power failure",
  async () => {
    const dir = freshDir();
    const flags = [
      "--set",
      "failover=none",
      "--nodes",
      "2",
      "--time-limit",
      "5",
      "--rate",
      "30",
      "--out",
      join(dir, "runs"),
    ];
    const running = kvtest([
      "run",
      "--db",
      "redis",
      ...flags,
      "--faults",
      "at 2s damage n1 lose-unsynced for 1s",
    ]);
    await expect.poll(() => hasServed(dir, "n1")).toBe(true);
    const bystander = spawn("unshare", ["--mount", "cat"]);
    const { exitCode, stdout, stderr } = await running;
    bystander.stdin.end();
    expect(exitCode, stdout + stderr).toBe(0);
  },
);
