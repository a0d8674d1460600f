/** The promises of every protocol mode, over many seeds: `npm run soak -- conformance`. */

import { expect, test } from "vitest";
import { PROMISES } from "../store/reference/server/modes.js";
import { firstWithout } from "../store/reference/server/protocol/simulated.js";
import { rounds } from "../support/rounds.js";

for (const { mode, simulated, properties } of PROMISES) {
  test(`${mode}: ${Object.keys(properties).join(", ")}`, async () => {
    const holdsAll = Object.values(properties);
    expect(
      await firstWithout(rounds(500), simulated, (run) => holdsAll.every((holds) => holds(run))),
    ).toBeNull();
  });
}
