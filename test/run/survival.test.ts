/** What the walk that asks how many nodes may be down reports. The store runs in virtual time. */

import { mkdirSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { expect, test } from "vitest";
import type { Json } from "../../checker/base/json.js";
import type { Target } from "../../nemesis/system.js";
import { createCast } from "../../src/core/plan/cast.js";
import { buildTakeovers } from "../../src/core/plan/mixes.js";
import { drawTrial } from "../../src/core/plan/shares.js";
import type { TrialReport } from "../../src/core/trial.js";
import { freshDir } from "../cli/kvtest.js";
import { defineStore, plan } from "../search/sweep/play-sweep.js";
import { type Library, runService } from "./virtual-service.js";

const NODES = ["n1", "n2", "n3"];

interface Store {
  /** Whether a write of the key fails, given the nodes that are down and those that have ever been. */
  readonly blocks: (down: ReadonlySet<string>, killed: ReadonlySet<string>, key: string) => boolean;
  /** Whether the nodes wait for a processor while writes fail. */
  readonly isStarved?: boolean;
  readonly leader?: string;
  /** If the store states one, it gets the walk that needs takeovers. Default: never. */
  readonly failover?: string;
}

/** Takes each node away in turn. The nodes share their data. */
async function tryEachNode(store: Store): Promise<TrialReport> {
  const { blocks, isStarved, leader, failover = "never" } = store;
  const { settings } = await plan({ db: defineStore({ failover }), nodes: "3", nemesis: "kill" });
  const { resolved, shares } = settings[0]!;
  const [oneDown] = shares.flatMap((share) => ("own" in share ? share.own : []));
  const trial =
    buildTakeovers(resolved, createCast(resolved, { leader: null })) ??
    drawTrial(resolved, oneDown!, { number: 0 });

  // In place of a process id, the nodes have a path that leads from /proc to this folder.
  const dir = freshDir();
  mkdirSync(join(dir, "task/1"), { recursive: true });
  const processes = async () => [{ pid: `..${dir}` }];

  const values = new Map<string, Json>();
  const down = new Set<string>();
  const killed = new Set<string>();
  const client = ({ time, node, call }: Library) => ({
    read: (key: string) =>
      call(() => {
        if (down.has(node)) throw new Error("connection refused");
        return values.get(key) ?? null;
      }),
    write: (key: string, value: Json) =>
      call(() => {
        if (!down.has(node) && !blocks(down, killed, key)) return void values.set(key, value);
        if (isStarved) writeFileSync(join(dir, "task/1/schedstat"), `0 ${1e6 * time.nowMs()} 0`);
        throw new Error("no quorum");
      }),
  });
  const targets = NODES.map((name) => ({
    name,
    processes: processes as unknown as Target["processes"],
    async kill() {
      down.add(name);
      killed.add(name);
    },
    start: async () => void down.delete(name),
  }));

  const reports: TrialReport[] = [];
  await runService(
    client,
    { nodes: "3", rate: "20", concurrency: "3" },
    {
      trials: [trial],
      fields: { failover },
      system: () => ({ targets, leader: async () => leader ?? null }),
      async pickTrial(ended) {
        if (ended === null) return { trial };
        reports.push(ended);
        return null;
      },
    },
  );
  return reports[0]!;
}

const needsAll: Store["blocks"] = (down) => down.size > 0;

test("a store that needs all its nodes is reported to stop without the first that is tried", async () => {
  const { services } = await tryEachNode({ blocks: needsAll });
  expect(services).toEqual([{ nodes: ["n3"], blocked: "write" }]);
});

test.runIf(process.platform === "linux")(
  "keys that are blocked while a node waits for a processor say nothing about the store",
  async () => {
    const { services, aim } = await tryEachNode({ blocks: needsAll, isStarved: true });
    expect(services).toBeUndefined();
    expect(aim).toMatchObject({ count: 0, obstacle: expect.stringMatching(/for a processor/) });
  },
);

test("a walk that ends between two outages says why it has not tried every node", async () => {
  const { services, aim } = await tryEachNode({
    blocks: (down, killed, key) => killed.size > 0 && down.size === 0 && key.endsWith("probeK15"),
  });
  expect(services).toBeUndefined();
  expect(aim).toMatchObject({ count: 0, obstacle: "some writes failed with all nodes up" });
});

test.each(NODES)("a leader that nobody replaces is taken away last, also as %s", async (leader) => {
  const { services = [] } = await tryEachNode({ blocks: (down) => down.has(leader), leader });
  expect(services.map(({ blocked }) => blocked)).toEqual([null, null, "write"]);
  expect(services.flatMap(({ nodes }) => nodes).toSorted()).toEqual(NODES);
});

/** The first `takeovers` losses are survived after each key has been refused once, and no later one is. */
function takeOver(takeovers: number): Store["blocks"] {
  const refused = new Set<string>();
  return (down, killed, key) => {
    if (down.size === 0) return false;
    const isFirstTry = !refused.has(`${killed.size} ${key}`);
    refused.add(`${killed.size} ${key}`);
    return isFirstTry || killed.size > takeovers;
  };
}

test.runIf(process.platform === "linux").each([
  ["has had a takeover, and then has none", { blocks: takeOver(1) }, true],
  ["has each takeover", { blocks: takeOver(3) }, undefined],
  ["has had no takeover yet", { blocks: takeOver(0) }, undefined],
  ["is starved", { blocks: takeOver(1), isStarved: true }, undefined],
])("whether a cluster that %s has lost its failover", async (_, store, expected) => {
  const { end } = await tryEachNode({ ...store, failover: "1s" });
  expect(end === "no-takeover" || undefined).toBe(expected);
});
