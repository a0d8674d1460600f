import { expect, test } from "vitest";
import type { StatusFields } from "../../nemesis/system.js";
import { learnLeader } from "../../src/setup/init/learn-leader.js";
import { readStatusRequest } from "../../src/setup/init/operators.js";
import type { DatabaseDefinition } from "../../src/store/database/definition.js";

type Describe = (node: string, leader: string) => StatusFields;

/** n3 takes over from n1. */
function learn(describe: Describe, status: DatabaseDefinition["status"] = { path: "/status" }) {
  const ask = (nodes: readonly string[], leader: string) =>
    nodes.map((node) => ({ node, fields: describe(node, leader) }));
  const takeover = {
    leader: "n1",
    before: ask(["n1", "n2", "n3"], "n1"),
    after: ask(["n2", "n3"], "n3"),
  };
  return learnLeader({ name: "store", status }, takeover);
}

const byRole: Describe = (node, leader) => ({ id: node, role: node === leader ? "L" : "F" });

test.each<[string, Describe, object]>([
  ["a role", byRole, { "/role": "L" }],
  ["its own name", (_, leader) => ({ "raft/leader": leader }), { "/raft/leader": "{name}" }],
  ["its own id", (node, leader) => ({ id: `#${node}`, by: `#${leader}` }), { "/id": "{/by}" }],
])("a leader is recognised by %s", (_, describe, sign) => {
  expect(learn(describe)).toEqual({ path: "/status", ok: [sign] });
});

test("a status that singles out no leader gives none, although each node has its own name", () => {
  expect(learn((node) => ({ id: node, term: 1 }))).toBeUndefined();
});

test("signs that name different successors give no leader", () => {
  const describe: Describe = (node, leader) => ({
    ...byRole(node, leader),
    isBusy: node === (leader === "n1" ? "n1" : "n2"),
  });
  expect(learn(describe)).toBeUndefined();
});

test("the request for the leader is that of the status, if every node gets the same one over HTTP", () => {
  const posted = { method: "POST", path: "/s", body: "{}" };
  expect(learn(byRole, posted)).toMatchObject(posted);
  expect(learn(byRole, { path: "/nodes/{name}" })).toBeUndefined();
  expect(learn(byRole, { redis: "ROLE" })).toBeUndefined();
});

test("a pasted status goes to the node that it is about, also if it names that node", () => {
  const read = (status: string) => readStatusRequest({ status }).status;
  expect(read("curl localhost:8000/nodes/{name}")).toEqual({ path: "/nodes/{name}" });
  expect(read("curl -X POST localhost:8000/s")).toEqual({ method: "POST", path: "/s" });
  expect(read("./admin --at localhost:8000 info")).toBe("./admin --at {host}:{port} info");
});
