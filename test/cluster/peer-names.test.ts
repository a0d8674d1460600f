import { expect, test } from "vitest";
import { givesPeersByName } from "../../src/cluster/peer-names.js";

test.each([
  [true, { args: ["{peers}"], peer: "{name}:{port}" }],
  [true, { args: ["{nodes...}"], peer: ["--peer", "{name}=http://{name}:{port}"] }],
  [true, { args: ["--bind", "{host}", "--join", "n1:{n1.port}"] }],
  [true, { env: { SEED: "{n1.name}:7000" } }],
  [false, { args: ["{name}", "{port}"] }],
  [false, { args: ["{peers}"] }],
  [false, { args: ["{peers}"], peer: "{name}={port}" }],
  [false, { args: ["n1:7000", "{n2.host}:{n2.port}"] }],
])("it is %s that this start gives the peers by name: %j", (expected, start) => {
  expect(givesPeersByName({ name: "store", start })).toBe(expected);
});

test("the services of a Compose file know each other by name", () => {
  expect(givesPeersByName({ name: "store", compose: "compose.yaml" })).toBe(true);
});
