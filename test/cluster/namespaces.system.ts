/** Clusters in network namespaces, without proxies. */

import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, test } from "vitest";
import { readUndoJournal } from "../../nemesis/host/undo-journal.js";
import {
  createInjector,
  explainNoNamespaces,
  listSupportedFaults,
  openUndoJournal,
} from "../../nemesis/index.js";
import { describeProcessSupport } from "../../src/cluster/fault-support.js";
import { startReferenceCluster } from "../../src/store/reference/start-cluster.js";
import { freshDir, kvtest, kvtestHere, listProcesses } from "../cli/kvtest.js";
import { leaderConfig } from "../store/reference/server/protocol/single-node.js";
import { repeatIfBusy } from "../support/repeat-if-busy.js";

const unavailable = await explainNoNamespaces();
if (unavailable !== null) console.log(`skipped: clusters in network namespaces: ${unavailable}`);
// CI has everything installed, so nothing is skipped there.
const can = unavailable === null || process.env["CI"] === "true";

const nodes = ["n1", "n2", "n3"];
const protocol = leaderConfig({ quorumTimeoutMs: 500 });

test.runIf(can)(
  "a cluster in namespaces supports the same faults as its dry run, and leaves nothing behind",
  async () => {
    const dir = mkdtempSync(join(tmpdir(), "kvtest-spaces-"));
    const journal = await openUndoJournal(join(dir, "undo.jsonl"));
    const cluster = await startReferenceCluster({
      nodes,
      protocol,
      fsync: false,
      seed: 1,
      dir,
      network: "namespaces",
      journal,
      needs: { kinds: ["delay"], distributions: ["exponential"], clients: [] },
    });
    try {
      expect(listSupportedFaults(cluster.system)).toEqual(
        describeProcessSupport({
          network: "namespaces",
          hardware: "reference",
          hasLeader: true,
          more: [],
        }).kinds,
      );
      expect(cluster.directAddressOf("n1").host).not.toBe("127.0.0.1");
      const injector = createInjector(cluster.system);
      const write = async (): Promise<number> => {
        const { host } = cluster.directAddressOf("n1");
        const port = cluster.nodes[0]?.ready?.httpPort;
        const body = JSON.stringify({ key: "k", value: 1 });
        return (await fetch(`http://${host}:${port}/write`, { method: "POST", body })).status;
      };
      // Writes fail until the leader has connected to a follower.
      await expect.poll(write).toBe(200);
      const grudge = { n1: ["n2", "n3"], n2: ["n1"], n3: ["n1"] };
      const cut = await injector.inject({ f: "partition", pattern: "leader", grudge });
      // One follower must acknowledge, but none is reachable.
      expect(await write()).not.toBe(200);
      if (cut.kind !== "done") throw new Error(cut.why);
      await cut.undo();
      expect((await cut.evidence()).effective).toBe(true);
      await expect.poll(write).toBe(200);
    } finally {
      await cluster.stop();
      journal.close();
    }
    expect(readUndoJournal(join(dir, "undo.jsonl")).open).toEqual([]);
    rmSync(dir, { recursive: true });
  },
);

test.runIf(can)(
  "kvtest run --network namespaces ends in a verdict, and an unsupported fault is rejected",
  async () => {
    const out = freshDir();
    const flags = [
      "run",
      "--network",
      "namespaces",
      "--nodes",
      "3",
      "--time-limit",
      "4",
      "--rate",
      "50",
      "--out",
      out,
    ];
    const run = [...flags, "--nemesis", "partition,pause", "--json"];
    const ended = await repeatIfBusy(async (seed) => kvtest([...run, "--seed", String(seed)]), 3);
    const { exitCode, stdout, stderr } = ended;
    expect(exitCode, stderr + stdout).toBe(0);
    expect(listProcesses(out)).toEqual([]);
    const refused = await kvtestHere([
      ...flags,
      "--nemesis",
      "packet",
      "--set",
      "packet.reorder=0.5",
    ]);
    expect(refused.exitCode).toBe(254);
    expect(refused.stderr).toContain("unsupported packet effect: reorder");
    rmSync(out, { recursive: true });
  },
);
