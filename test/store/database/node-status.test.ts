import { expect, test } from "vitest";
import { HIDDEN } from "../../../src/core/secrets.js";
import { DATABASES } from "../../../src/store/database/known/catalogue.js";
import { readStatusReply } from "../../../src/store/database/node-status.js";

test.each([
  [
    '{"role":"leader","raft":{"term":2,"peers":["a"]}}',
    { role: "leader", "raft/term": 2, "raft/peers/0": "a" },
  ],
  ["# Replication\r\nrole:master\r\noffset=7\r\n", { role: "master", offset: "7" }],
  ['"role: leader"', { role: "leader" }],
  ["LEADER\n", { reply: "LEADER" }],
])("the reply %j is read as fields", (reply, fields) => {
  expect(readStatusReply(reply)).toEqual(fields);
});

test("only the wanted fields are kept, each with those below it", () => {
  const reply = '{"role":"leader","uptime":9,"raft":{"term":2},"rafter":1}';
  expect(readStatusReply(reply, ["role", "raft"])).toEqual({ role: "leader", "raft/term": 2 });
  expect(() => readStatusReply(reply, ["state"])).toThrow("it has role, uptime, raft/term, rafter");
});

test("an empty reply is no status", () => {
  expect(() => readStatusReply("\n")).toThrow("the reply is empty");
});

test("a field with the name of a secret is hidden, and a long reply says that it was cut", () => {
  expect(readStatusReply('{"auth":{"password":"hunter22"}}')).toEqual({ "auth/password": HIDDEN });

  const long = JSON.stringify(Array.from({ length: 203 }, () => 1));
  expect(readStatusReply(long)["(fields left out)"]).toBe(3);
});

test.each([...DATABASES])("%s has a request for the status of a node", (_, database) => {
  expect(database().status).toBeDefined();
});
