/** The walks that break disks, and those that time the service during partial faults. */

import { expect, test } from "vitest";
import { createCast } from "../../../src/core/plan/cast.js";
import { drawWalk, listMixes, type MixName } from "../../../src/core/plan/mixes.js";
import type { ResolvedTest } from "../../../src/core/resolved-test.js";
import { listEffects, listFaults, type Trial } from "../../../src/core/trial.js";
import { findUntestedPromise } from "../../../src/search/pool/shares.js";
import { planStore } from "./plan-store.js";

/** The walks of this test do not depend on whether this machine has strace. */
async function plan(definition: object, nodes = 3): Promise<ResolvedTest> {
  const { test: spec, database, ...rest } = await planStore(definition, { nodes, trials: "all" });
  const faults = { ...database.support.faults, hangsDisks: true };
  return {
    ...rest,
    test: spec,
    database: { ...database, support: { ...database.support, faults } },
  };
}

const drawMany = (resolved: ResolvedTest, mix: MixName, count = 10): readonly Trial[] =>
  [...Array(count).keys()].map((number) =>
    drawWalk(resolved, createCast(resolved, { leader: null }), { mix, number }),
  );

const listNames = (resolved: ResolvedTest) => listMixes(resolved).map(({ name }) => name);

test("no walk has an error of a disk, a torn write or damage that the store does not promise to survive", async () => {
  const resolved = await plan({});
  const walks = listNames(resolved).flatMap((mix) => drawMany(resolved, mix, 3));
  const effects = listEffects(listFaults(walks).map(({ fault }) => fault));
  for (const effect of ["disk", "power failure", "damage"]) expect(effects).not.toContain(effect);
});

test("all walks damage the same minority, while other nodes are away", async () => {
  const steps = drawMany(await plan({ survives: ["file-damage"] }, 5), "damage")
    .flatMap(({ walk }) => walk!.steps)
    .filter(({ restarts }) => restarts.length > 0);
  const damaged = new Set(steps.flatMap(({ restarts }) => restarts));

  expect(damaged.size).toBe(2);
  expect(steps.flatMap(({ away }) => away).filter((node) => damaged.has(node))).toEqual([]);
  expect(new Set(steps.map(({ restartAs }) => restartAs))).toEqual(
    new Set(["flipped bit", "truncated file"]),
  );
  expect(listNames(await plan({ survives: ["file-damage"] }, 2))).not.toContain("damage");
});

test("each node has its turn at each cut during which the service is timed", async () => {
  const [walk] = drawMany(await plan({}), "partial", 1);
  for (const way of ["cut off from one", "cannot send", "cannot receive"]) {
    const steps = walk!.walk!.steps.filter((step) => step.way === way && step.until === "service");
    expect(steps.map(({ away }) => away.join()).sort()).toEqual(["n1", "n2", "n3"]);
  }
});

test("a promise of service that no walk can test prevents a pass", async () => {
  const definition = { promises: { serviceWithin: "5s" } };
  expect(findUntestedPromise(await plan(definition))).toBeUndefined();
  expect(findUntestedPromise(await plan(definition, 2))?.because).toContain("serviceWithin");
});
