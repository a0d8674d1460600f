import { expect, test } from "vitest";
import { createInjector } from "../../nemesis/inject/injector.js";
import type { System } from "../../nemesis/system.js";
import { drawSchedule } from "./draw-schedule.js";

/** A system with a leader; n3 cannot be promoted. */
function createSystem(first: string): System & { current: string } {
  const system = {
    current: first,
    targets: [],
    leader: async () => system.current,
    promote: async (node: string) => {
      if (node === "n3") throw new Error("n3 cannot lead");
      system.current = node;
    },
  };
  return system;
}

test("the first follower that can be promoted becomes the leader, and stays leader after the fault", async () => {
  const system = createSystem("n1");
  const injector = createInjector(system);
  const injected = await injector.inject({ f: "promote", who: ["n1", "n3", "n2"] });
  if (injected.kind !== "done") throw new Error(injected.why);
  expect(injected.value).toEqual({ nodes: ["n2"], before: "n1" });
  await injected.undo();
  expect(await injector.revertAll()).toEqual([]);
  expect(system.current).toBe("n2");
  expect(await injected.evidence()).toEqual({
    effective: true,
    evidence: "leader was n1, then n2",
  });
});

test("the evidence waits for a late leader change, and a promotion without one is not effective", async () => {
  for (const [oldReplies, last] of [
    [3, "n2"],
    [Number.POSITIVE_INFINITY, "n1"],
  ] as const) {
    const system = createSystem("n1");
    let calls = 0;
    const slow: System = { ...system, leader: async () => (calls++ > oldReplies ? "n2" : "n1") };
    const injected = await createInjector(slow).inject({ f: "promote", who: ["n2"] });
    if (injected.kind !== "done") throw new Error(injected.why);
    expect(await injected.evidence()).toEqual({
      effective: last === "n2",
      evidence: `leader was n1, then ${last}`,
    });
  }
});

test("impossible promotions are reported as unsupported, and change nothing", async () => {
  const system = createSystem("n1");
  expect(await createInjector(system).inject({ f: "promote", who: ["n1", "n3"] })).toEqual({
    kind: "unsupported",
    why: "n1 already leads; n3 cannot lead",
  });
  expect(system.current).toBe("n1");
  const without: System = { targets: [], leader: async () => "n1" };
  const result = await createInjector(without).inject({ f: "promote", who: ["n2"] });
  expect(result).toEqual({ kind: "unsupported", why: expect.any(String) });
  expect(result).toMatchInlineSnapshot(`
    {
      "kind": "unsupported",
      "why": "the system cannot change its leader",
    }
  `);
});

test("a drawn promotion lists all nodes in its own order, because the leader is not known yet", () => {
  const nodes = ["n1", "n2", "n3"];
  const orders = drawSchedule(["promote"], 12, { nodes }).map(({ fault }) =>
    fault.f === "promote" ? fault.who.join() : "",
  );
  expect(orders.length).toBeGreaterThan(5);
  expect(new Set(orders).size).toBeGreaterThan(2);
  for (const order of orders) expect(order.split(",").toSorted()).toEqual(nodes);
});
