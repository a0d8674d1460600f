import { expect, test } from "vitest";
import { requireDatabase } from "../../src/config/load.js";
import { withOptions } from "../../src/config/options.js";
import { requireResolved } from "../../src/config/resolve-test.js";
import { listKnownFaults } from "../config/plan-test.js";

test.each(["reference", "mysql"])(
  "two nodes of %s are partitioned in the patterns that two nodes have",
  async (name) => {
    const resolved = requireResolved(
      withOptions(await requireDatabase(name), { nodes: "2", nemesis: "partition" }),
    );
    expect(listKnownFaults(resolved).length).toBeGreaterThan(0);
  },
);
