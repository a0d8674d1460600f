import { expect, test } from "vitest";
import { formatOwnSuite } from "../../src/setup/init/files.js";

const formatWith = (peer: string): string =>
  formatOwnSuite(
    { name: "store", start: { command: "store", args: ["{peers}"], peer } },
    { nodes: 3, slowestMs: 1 },
  );

test("init proposes new addresses only to a store whose peers are given by name", () => {
  expect(formatWith("{name}:{port}")).toContain("add new-address to survives");
  expect(formatWith("{host}:{port}")).not.toContain("new-address");
});
