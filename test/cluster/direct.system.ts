/** Clusters without proxies or namespaces. */

import { expect, test } from "vitest";
import { listSupportedFaults } from "../../nemesis/index.js";
import { describeProcessSupport } from "../../src/cluster/fault-support.js";
import { startReferenceCluster } from "../../src/store/reference/start-cluster.js";
import { freshDir, kvtest, kvtestHere, listProcesses } from "../cli/kvtest.js";
import { leaderConfig } from "../store/reference/server/protocol/single-node.js";
import { repeatIfBusy } from "../support/repeat-if-busy.js";

const nodes = ["n1", "n2"];
const protocol = leaderConfig({ quorumTimeoutMs: 20_000 });

test("clients and peers connect directly, and no network faults are supported", async () => {
  const dir = freshDir();
  const cluster = await startReferenceCluster({
    nodes,
    protocol,
    fsync: false,
    seed: 1,
    dir,
    network: "direct",
  });
  try {
    expect(listSupportedFaults(cluster.system)).toEqual(
      describeProcessSupport({
        network: "direct",
        hardware: "reference",
        hasLeader: true,
        more: [],
      }).kinds,
    );
    expect(cluster.system.network).toBeUndefined();
    for (const node of nodes) {
      expect(cluster.addressOf(node)).toEqual(cluster.directAddressOf(node));
    }
    const opened = await cluster.dial("n1", 20_000);
    if (opened.kind !== "open") throw new Error(opened.why);
    // One follower must acknowledge, so n1 has found n2.
    expect(
      await opened.connection.request({ op: "write", key: "k", value: 1 }, 20_000),
    ).toMatchObject({ ok: true });
    opened.connection.close();
  } finally {
    await cluster.stop();
  }
});

test("a run with kills is valid, and a partition is rejected before the start", async () => {
  const out = freshDir();
  const flags = ["run", "--network", "direct", "--nodes", "3", "--time-limit", "3", "--out", out];
  const run = [...flags, "--rate", "100", "--nemesis", "kill,pause", "--json"];
  const { exitCode, stdout } = await repeatIfBusy(
    async (seed) => kvtest([...run, "--seed", String(seed)]),
    3,
  );
  expect([exitCode, JSON.parse(stdout).because]).toEqual([0, expect.anything()]);
  const refused = await kvtestHere([...flags, "--nemesis", "partition"]);
  expect(refused.exitCode).toBe(254);
  expect(refused.stderr.split(";")[0]).toMatchInlineSnapshot(`
    "kvtest: invalid options:
      partition: the system has no network to inject faults into"
  `);
  expect(listProcesses(out)).toEqual([]);
});
