import { mkdtempSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, test } from "vitest";
import { listSupportedFaults } from "../../nemesis/index.js";
import { createDryRunSystem } from "../../src/spec/capabilities.js";
import { startReferenceCluster } from "../../src/reference/cluster.js";
import { leaderConfig } from "../replica/protocol/single-node.js";

const protocol = leaderConfig({ quorumTimeoutMs: 500 });

const NETWORK_OPERATIONS = ["cut", "heal", "delay", "bandwidth", "slowClose", "corrupt", "packet", "counters"] as const;

test("the dry-run system supports the same faults as the started cluster", async () => {
  const nodes = ["n1", "n2"];
  const dir = mkdtempSync(join(tmpdir(), "kvtest-abilities-"));
  const cluster = await startReferenceCluster({ nodes, protocol, fsync: false, seed: 1, dir, portBase: null });
  try {
    const [dryRun, started] = [createDryRunSystem(nodes, protocol), cluster.system];
    expect(listSupportedFaults(dryRun)).toEqual(listSupportedFaults(started));
    for (const [i, target] of started.targets.entries())
      expect(Object.keys(dryRun.targets[i] ?? {}).sort()).toEqual(Object.keys(target).sort());
    expect(NETWORK_OPERATIONS.filter((operation) => dryRun.network?.[operation] !== undefined)).toEqual(
      NETWORK_OPERATIONS.filter((operation) => started.network?.[operation] !== undefined),
    );
    expect(dryRun.network?.cutModes ?? []).toEqual(started.network?.cutModes ?? []);
    expect("leader" in dryRun).toBe(true);
    expect(await started.leader?.()).toBe("n1");
  } finally {
    await cluster.stop();
  }
});
