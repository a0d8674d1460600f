/** Modes that elect leaders, with many seeds in the simulation and on real clusters. */

import { expect, test } from "vitest";
import type { RunVerdict } from "../../checker/judge.js";
import { freshDir, kvtest, listProcesses } from "../cli/kvtest.js";
import {
  createBugHunt,
  huntBug,
  huntWithSeed,
  withoutBug,
} from "../store/reference/server/hunt/hunt.js";
import { ALL_BUGS } from "../store/reference/server/hunt/variants.js";
import { killAll } from "../store/reference/server/kill-all.js";
import { raftConfig } from "../store/reference/server/protocol/single-node.js";
import { RealCluster } from "../store/reference/server/real-node.js";
import { rounds } from "../support/rounds.js";

for (const bug of ALL_BUGS.filter(({ mode }) => mode === "raft" || mode === "leader")) {
  test(`${bug.name} is found within 2,000 seeds, and the correct protocol is never invalid`, async () => {
    const hunt = createBugHunt(bug);
    const seed = (await huntBug(hunt, 2000))?.seed;
    console.log(`${bug.name}: seed ${seed}`);
    expect(seed).toBeDefined();
    for (let n = 1; n <= rounds(200); n++) {
      expect((await huntWithSeed(withoutBug(hunt), n)).verdict.status, `seed ${n}`).not.toBe(
        "invalid",
      );
    }
  });
}

test("acknowledged writes survive SIGKILL of every node at once, twenty times", async () => {
  const cluster = new RealCluster();
  try {
    const protocol = raftConfig({
      electionTimeoutMs: [200, 400],
      heartbeatMs: 40,
      quorumTimeoutMs: 1000,
    });
    const { lost, acknowledged, unknown } = await killAll(await cluster.start(protocol), 20);
    console.log(`${acknowledged} acknowledged writes, ${unknown} unknown`);
    expect(lost).toEqual([]);
    expect(acknowledged).toBeGreaterThan(500);
  } finally {
    await cluster.end();
  }
});

test("real clusters are valid under partition, kill and pause", async () => {
  for (let seed = 1; seed <= rounds(5); seed++) {
    const out = freshDir();
    const flags = [
      "--mode",
      "raft",
      "--nemesis",
      "partition,kill,pause",
      "--time-limit",
      "8",
      "--seed",
      String(seed),
    ];
    const run = await kvtest(["run", ...flags, "--out", out, "--json"]);
    const verdict = JSON.parse(run.stdout) as RunVerdict;
    expect(verdict.status, verdict.because).toBe("valid");
    expect(listProcesses(out)).toEqual([]);
  }
});
