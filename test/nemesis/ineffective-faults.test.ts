/** A fault without any effect has `effective: false` or is reported as unsupported. */

import { afterAll, beforeAll, expect, test } from "vitest";
import { FAULT_KINDS } from "../../nemesis/fault.js";
import { createInjector } from "../../nemesis/inject/injector.js";
import { openLinks } from "../../nemesis/network/links.js";
import type { Links } from "../../nemesis/network/relay.js";
import { FAULTS, createNoOpSystem, nodes } from "./no-op-system.js";

let network: Links;
beforeAll(async () => {
  network = await openLinks({ nodes, framing: { by: "lines" } });
});
afterAll(() => network.close());

test("there is an example of every kind of fault", () => {
  expect(FAULTS.map(({ f }) => f)).toEqual(FAULT_KINDS);
});

for (const fault of FAULTS) {
  test(`${fault.f}: without any effect, the fault is not reported as effective`, async () => {
    const injected = await createInjector(createNoOpSystem(network)).inject(fault);
    if (injected.kind !== "done") {
      expect(["damage", "wipe"]).toContain(fault.f);
      expect(injected).toMatchObject({ kind: "unsupported", why: `nothing to ${fault.f}` });
      return;
    }
    await injected.undo();
    expect(await injected.evidence()).toMatchObject({ effective: false });
  });
}
