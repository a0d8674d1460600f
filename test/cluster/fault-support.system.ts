import { expect, test } from "vitest";
import { describeSupport, type FaultSupport } from "../../nemesis/index.js";
import {
  describeAttachedSupport,
  describeProcessSupport,
} from "../../src/cluster/fault-support.js";
import { SimulatedCluster } from "../../src/store/reference/simulated-cluster.js";
import { describeSimulatedSupport } from "../../src/store/reference/simulated-system.js";
import { startReferenceCluster } from "../../src/store/reference/start-cluster.js";
import { freshDir } from "../cli/kvtest.js";
import { leaderConfig } from "../store/reference/server/protocol/single-node.js";

const protocol = leaderConfig({ quorumTimeoutMs: 500 });

const withoutReasons = (support: FaultSupport) => ({ ...support, reasons: undefined });

test("a started cluster supports what was stated", async () => {
  const nodes = ["n1", "n2"];
  const dir = freshDir();
  const cluster = await startReferenceCluster({
    nodes,
    protocol,
    fsync: false,
    seed: 1,
    dir,
  });
  try {
    const stated = describeProcessSupport({
      network: "proxies",
      hardware: "reference",
      hasLeader: true,
      more: [],
    });
    expect(withoutReasons(describeSupport(cluster.system))).toEqual(withoutReasons(stated));
    expect(await cluster.system.leader?.()).toBe("n1");
  } finally {
    await cluster.stop();
  }
});

test("a simulated cluster supports what was stated", () => {
  const { system } = new SimulatedCluster({ nodes: ["n1", "n2"], protocol, seed: 0 });
  expect(withoutReasons(describeSupport(system))).toEqual(
    describeSimulatedSupport({ hasLeader: true, more: [] }),
  );
});

test("a running cluster supports the faults that it has commands for", () => {
  const done = async (): Promise<void> => undefined;
  const stated = describeAttachedSupport(["kill", "start", "pause"], false);
  const live = describeSupport({ targets: [{ name: "n1", kill: done, start: done, pause: done }] });
  expect(withoutReasons(stated)).toEqual(withoutReasons(live));
  expect(stated.reasons?.pause).toMatchInlineSnapshot(
    `"no way to resume a node; a running cluster supports kill and pause, with --node-command kill=... and start=..., or pause=... and resume=..."`,
  );
});
