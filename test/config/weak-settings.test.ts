import { expect, test } from "vitest";
import { planReference } from "./plan-test.js";

const weakOptionsOf = (options: object) =>
  planReference(options).test.database.weakSettings?.map(({ option }) => option);

test("settings that promise linearizability are not listed", () => {
  for (const flags of [
    {},
    { writeQuorum: "0" },
    { set: { failover: "fenced" } },
    { mode: "abd" },
    { mode: "raft" },
    { mode: "raft", set: { reads: "lease", leaseClockBound: "0.1" } },
    { mode: "sequencer" },
  ]) {
    expect(weakOptionsOf(flags)).toEqual([]);
  }
});

test("each weak setting is listed as its command-line option", () => {
  expect(weakOptionsOf({ readFrom: "any", writeQuorum: "0" })).toEqual([
    "--read-from any",
    "--write-quorum 0",
  ]);
  expect(weakOptionsOf({ mode: "quorum", readQuorum: "1", writeQuorum: "1" })).toEqual([
    "--read-quorum 1 --write-quorum 1",
  ]);
  expect(weakOptionsOf({ mode: "quorum" })).toEqual(["--mode quorum"]);
  expect(
    weakOptionsOf({ workload: "list-append", set: { isolation: "snapshot-isolation" } }),
  ).toEqual(["--set isolation=snapshot-isolation"]);
  expect(weakOptionsOf({ mode: "sequencer", set: { reads: "eventual" } })).toEqual([
    "--set reads=eventual",
  ]);
});
