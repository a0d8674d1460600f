/** Faults on remote hosts, and the cleanup after kvtest, its agents or connections fail. */

import { rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { afterEach, beforeEach, expect, test } from "vitest";
import { freshDir, type RunningCommand, until } from "../cli/kvtest.js";
import { type SshHosts, startSshHosts } from "../cluster/ssh-hosts.js";
import { repeatIfBusy } from "../support/repeat-if-busy.js";

let hosts: SshHosts;
let out: string;
beforeEach(async () => {
  hosts = await startSshHosts(5);
  out = freshDir();
});
afterEach(async () => {
  await hosts.close();
  rmSync(out, { recursive: true });
});

const run = (...flags: readonly string[]): RunningCommand =>
  hosts.kvtest(
    "run",
    "--hosts",
    hosts.names.join(","),
    "--via",
    hosts.via,
    "--mode",
    "raft",
    "--out",
    out,
    ...flags,
  );

/** Waits until all nodes run and have firewall rules. */
const waitUntilStarted = (): Promise<readonly string[]> =>
  until(
    "firewall rules and nodes exist",
    () => hosts.listResources(),
    (left) => left.filter((line) => /server\/main|table inet kvtest/.test(line)).length === 10,
  );

const waitUntilClean = (): Promise<readonly string[]> =>
  until(
    "nothing is left",
    () => hosts.listResources(),
    (left) => left.length === 0,
  );

test("every kind of fault takes effect on hosts", async () => {
  for (const kinds of [
    "partition,kill,pause",
    "starve,crash-loop,packet,bandwidth",
    "clock,disk",
    "damage,wipe",
  ]) {
    // Raft does not tolerate the loss of a disk, so convergence is not required.
    const flags = [
      "--nemesis",
      kinds,
      "--time-limit",
      "15",
      "--expect",
      "linearizable",
      "--verbose",
    ];
    const { exitCode, stdout, stderr } = await repeatIfBusy(async (seed) =>
      run(...flags, "--seed", `${seed}`),
    );
    expect(exitCode, `${kinds}\n${stderr}${stdout}`).toBe(0);
    expect(await hosts.listResources()).toEqual([]);
  }
});

test("a run is valid if a host crashes, so that its connections are not reset", async () => {
  const faults = join(out, "faults.yaml");
  writeFileSync(faults, "- at 3s isolate n1 for 5s\n- at 3s kill n1 for 5s\n");
  const { exitCode, stdout, stderr } = await repeatIfBusy(async (seed) =>
    run("--faults", faults, "--time-limit", "12", "--verbose", "--seed", `${seed}`),
  );
  expect(exitCode, stderr + stdout).toBe(0);
  expect(await hosts.listResources()).toEqual([]);
});

test("etcd and a custom database run on hosts", async () => {
  const on = (names: readonly string[], ...flags: readonly string[]): RunningCommand =>
    hosts.kvtest(
      "run",
      "--hosts",
      names.join(","),
      "--via",
      hosts.via,
      "--out",
      out,
      "--time-limit",
      "10",
      ...flags,
    );
  const ledger = "test/store/database/fixture/ledger.ts";
  for (const test of [
    async (seed: number) =>
      on(hosts.names, "--db", "etcd", "--nemesis", "partition,kill", "--seed", `${seed}`),
    async (seed: number) =>
      on(["db-1"], "--db", ledger, "--workload", "bank", "--nemesis", "pause", "--seed", `${seed}`),
  ]) {
    const { exitCode, stdout, stderr } = await repeatIfBusy(test);
    expect(exitCode, stderr + stdout).toBe(0);
    expect(await hosts.listResources()).toEqual([]);
  }
});

test("partitions of clients do not cut the connection of kvtest, even if sudo hides it", async () => {
  const flags = [
    "--mode",
    "raft",
    "--nemesis",
    "partition",
    "--set",
    "partition.patterns=clients",
    "--time-limit",
    "10",
    "--out",
    out,
  ];
  const via = `${hosts.via} env -u SSH_CONNECTION`;
  const { exitCode, stdout, stderr } = await repeatIfBusy(async (seed) =>
    hosts.kvtest("run", "--hosts", "db-1,db-2,db-3", "--via", via, ...flags, "--seed", `${seed}`),
  );
  expect(exitCode, stderr + stdout).toBe(0);
  expect(await hosts.listResources()).toEqual([]);
});

test("--via accepts any command that runs a shell on the host, and --like requires --hosts", async () => {
  const where = ["--hosts", "h1,h2,h3", "--via", "ip netns exec {}"];
  const flags = [
    "--mode",
    "raft",
    "--nemesis",
    "partition,kill",
    "--time-limit",
    "10",
    "--out",
    out,
  ];
  const { exitCode, stdout, stderr } = await repeatIfBusy(async (seed) =>
    hosts.kvtest("run", ...where, ...flags, "--seed", `${seed}`),
  );
  expect(exitCode, stderr + stdout).toBe(0);
  const like = ["run", "--like", `${out}/latest`, "--out", out];
  const unnamed = await hosts.kvtest(...like);
  expect([unnamed.exitCode, unnamed.stderr]).toEqual([
    254,
    expect.stringContaining("add --hosts with 3 names"),
  ]);
  expect((await hosts.kvtest(...like, ...where)).exitCode).toBeLessThan(3);
  expect(await hosts.listResources()).toEqual([]);
});

test("when kvtest is killed and a host is disconnected, the host cleans up after its lease expires", async () => {
  const running = run("--nemesis", "partition,pause", "--time-limit", "100");
  await waitUntilStarted();
  await hosts.run("ip", "link", "set", "v1", "down");
  await hosts.run("pkill", "-KILL", "-f", "cli/main.js run");
  await running;
  await waitUntilClean();
});

test("when a host is disconnected, the run fails with its name, and nothing is left on any host", async () => {
  const running = run("--nemesis", "partition,pause", "--time-limit", "100");
  await waitUntilStarted();
  await hosts.run("ip", "link", "set", "v2", "down");
  const { exitCode, stderr } = await running;
  expect(stderr).toMatch(/^kvtest: db-2: no answer for 20 s$/m);
  expect(exitCode).toBe(254);
  await waitUntilClean();
});

test("when the agent of a host is killed, its guardian kills the node, and the run fails without a stack trace", async () => {
  const running = run("--nemesis", "partition,pause", "--time-limit", "100");
  await waitUntilStarted();
  await hosts.run("pkill", "-KILL", "-o", "^kvtest-host");
  const { exitCode, stderr } = await running;
  expect(stderr).toMatch(/^kvtest: .*db-\d/m);
  expect(exitCode).toBe(254);
  await waitUntilClean();
});

test("when kvtest, its agents and their guardians are all killed, heal reverts everything", async () => {
  const running = run("--nemesis", "partition,pause,bandwidth", "--time-limit", "100");
  await waitUntilStarted();
  await hosts.run("pkill", "-KILL", "-f", "kvtest-guardian");
  await hosts.run("pkill", "-KILL", "^kvtest-host");
  await hosts.run("pkill", "-KILL", "-f", "cli/main.js run");
  await running;
  expect(await hosts.listResources()).not.toEqual([]);
  const { exitCode, stdout } = await hosts.kvtest(
    "heal",
    "--hosts",
    hosts.names.join(","),
    "--via",
    hosts.via,
  );
  expect(exitCode, stdout).toBe(0);
  expect(stdout).toContain("done: remove the packet filters");
  expect(stdout).toContain("done: remove the traffic control of eth0");
  await waitUntilClean();
});
