/** A real sharded database, in which an outage blocks only the keys of one shard. */

import { readFileSync } from "node:fs";
import { join } from "node:path";
import { expect, test } from "vitest";
import { hasFailedOver, listOutages } from "../../checker/run/outages.js";
import { freshDir, repoRoot } from "../cli/kvtest.js";
import { HAS_NAMESPACES } from "../cli/ordinary-user.js";
import { askKvtest } from "../cli/resident.js";
import { readRecordedHistory } from "../result/directory/recorded-history.js";

test.runIf(HAS_NAMESPACES)(
  "Redis Cluster loses writes when a replica takes over from a primary that is cut off",
  async () => {
    const example = join(repoRoot, "src/docs/examples/redis-cluster");
    const args = ["run", "--nemesis", "partition", "--time-limit", "1", "--rate", "50", "--json"];
    const { exitCode, stdout, stderr } = await askKvtest([...args, "--out", freshDir()], example);
    expect(exitCode, stdout + stderr).toBe(1);

    const { dir, lostWrites } = JSON.parse(stdout);
    expect(lostWrites.count).toBeGreaterThan(0);

    const { served } = listOutages(await readRecordedHistory(dir)).find(hasFailedOver)!.keys;
    const logs = served
      .filter(({ refusedMs }) => refusedMs !== undefined)
      .map(({ node }) => readFileSync(join(dir, "logs", `${node}.log`), "utf8"));
    expect(logs.join()).toContain("Failover election won");
  },
);
