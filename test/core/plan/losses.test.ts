/** The ways of losing nodes after which a pass needs a takeover. */

import { expect, test } from "vitest";
import { drawTrial, listShares } from "../../../src/core/plan/shares.js";
import { planStore } from "./plan-store.js";

/** Each step that waits for a takeover, such as "n1 n2 cut off". */
async function listLosses(definition: object, options: object): Promise<readonly string[]> {
  const { test: spec, database } = await planStore(definition, { trials: "all", ...options });
  const resolved = {
    database,
    test: { ...spec, nemesis: { ...spec.nemesis, search: true as const } },
  };
  return listShares(resolved)
    .filter(({ situation }) => situation === "all-served")
    .flatMap((share) => drawTrial(resolved, share, { number: 0 }).walk!.steps)
    .map(({ away, way }) => `${away.join(" ")} ${way}`);
}

const listGroups = (losses: readonly string[]) => losses.filter((one) => /^n\d n\d/.test(one));

test("each node is lost in each way that the test has", async () => {
  const ways = ["paused and cut off", "killed", "paused", "cut off"];
  expect(await listLosses({}, { nodes: 3 })).toEqual(
    ways.flatMap((way) => ["n1", "n2", "n3"].map((node) => `${node} ${way}`)),
  );
  expect(await listLosses({}, { nodes: 2, nemesis: "kill" })).toEqual(["n1 killed", "n2 killed"]);
});

test("each node is lost as a part of a largest minority", async () => {
  expect(listGroups(await listLosses({}, { nodes: 5 }))).toEqual([
    "n1 n2 cut off",
    "n3 n4 cut off",
    "n5 n1 cut off",
  ]);
});

test("a store with three copies of a key need not go on without two of five nodes", async () => {
  const http = { read: { path: "/{key}" }, write: { path: "/{key}" }, dump: { path: "/" } };
  expect(listGroups(await listLosses({ http, copies: 3 }, { nodes: 5 }))).toEqual([]);
});

test("behind a router the replicas are lost, unless the definition has no failover", async () => {
  const nodes = { n1: {}, n2: {}, router: { role: "router" } };

  expect(await listLosses({ nodes }, { nemesis: "kill" })).toEqual(["n1 killed", "n2 killed"]);
  expect(await listLosses({ nodes, failover: "never" }, {})).toEqual([]);
});
