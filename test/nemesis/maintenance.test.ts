import { expect, test } from "vitest";
import { createInjector } from "../../nemesis/inject/injector.js";
import type { System } from "../../nemesis/system.js";
import { waitUntil } from "./network/peers.js";

test("maintenance runs on one node after the other until the fault ends, also after an error", async () => {
  const log: string[] = [];
  const system: System = {
    targets: [{ name: "n1" }, { name: "n2" }],
    maintain: async (node) => {
      log.push(node);
      if (log.length === 1) throw new Error("the node is down");
      return `compacted revision ${log.length}`;
    },
  };
  const injected = await createInjector(system).inject({ f: "maintenance", who: ["n1", "n2"] });
  if (injected.kind !== "done") throw new Error(injected.why);
  await waitUntil("maintenance has run twice on each node", () => log.length >= 4);
  expect(log.slice(0, 4)).toEqual(["n1", "n2", "n1", "n2"]);
  await injected.undo();
  const turns = log.length;
  expect(await injected.evidence()).toEqual({
    effective: true,
    evidence: expect.stringMatching(
      /^n1: \d runs?, last: compacted revision \d; n2: \d runs?, last: compacted revision \d$/,
    ),
  });
  expect(log).toHaveLength(turns);
});
