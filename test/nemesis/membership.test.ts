import { expect, test } from "vitest";
import { createInjector } from "../../nemesis/inject/injector.js";
import type { System } from "../../nemesis/system.js";

/** A system that only keeps a list of its members. */
function createSystem(...names: string[]): {
  readonly system: System;
  readonly members: Set<string>;
} {
  const members = new Set(names);
  const system: System = {
    targets: [],
    remove: async (node) => void members.delete(node),
    add: async (node) => void members.add(node),
    members: async () => [...members],
  };
  return { system, members };
}

test("a removed member rejoins, and an added one leaves again", async () => {
  for (const [f, who, during] of [
    ["remove", "n2", ["n1"]],
    ["add", "n3", ["n1", "n2", "n3"]],
  ] as const) {
    const { system, members } = createSystem("n1", "n2");
    const injected = await createInjector(system).inject({ f, who: [who] });
    if (injected.kind !== "done") throw new Error(injected.why);
    expect([...members]).toEqual(during);
    await injected.undo();
    await injected.undo();
    expect([...members].toSorted()).toEqual(["n1", "n2"]);
    expect(await injected.evidence()).toMatchObject({ effective: true });
  }
});

test("impossible membership changes are reported as unsupported", async () => {
  const { system } = createSystem("n1");
  const result = await createInjector(system).inject({ f: "remove", who: ["n9"] });
  expect(result).toMatchObject({});
  expect(result).toMatchInlineSnapshot(`
    {
      "kind": "unsupported",
      "why": "n9: not a member",
    }
  `);
  const outcome = await createInjector(system).inject({ f: "add", who: ["n1"] });
  expect(outcome).toMatchObject({});
  expect(outcome).toMatchInlineSnapshot(`
    {
      "kind": "unsupported",
      "why": "n1: already a member",
    }
  `);
  expect(await createInjector({ targets: [] }).inject({ f: "add", who: ["n1"] })).toMatchObject({
    kind: "unsupported",
  });
});

test("revertAll adds removed members again", async () => {
  const { system, members } = createSystem("n1", "n2");
  const injector = createInjector(system);
  await injector.inject({ f: "remove", who: ["n2"] });
  expect(await injector.revertAll()).toEqual([]);
  expect(members.has("n2")).toBe(true);
});
