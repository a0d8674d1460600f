/** A fault without any effect has `effective: false` or is reported as unsupported. */

import { expect, test } from "vitest";
import { FAULT_KINDS } from "../../nemesis/fault.js";
import { createInjector } from "../../nemesis/inject/injector.js";
import { openLinks } from "../../nemesis/network/links.js";
import { createNoOpSystem, FAULTS, nodes } from "./no-op-system.js";

test("there is an example of every kind of fault", () => {
  expect(FAULTS.map(({ f }) => f)).toEqual(FAULT_KINDS);
});

// Several faults wait two seconds for their effect, so they wait side by side.
for (const fault of FAULTS) {
  test.concurrent(`${fault.f}: without any effect, the fault is not reported as effective`, async ({
    onTestFinished,
  }) => {
    const network = await openLinks({ nodes, framing: { by: "lines" } });
    onTestFinished(() => network.close());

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
