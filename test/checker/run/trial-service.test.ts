/** What a trial shows about service while a node is away. One event takes 100 ms. */

import { expect, test } from "vitest";
import { measurePerformance } from "../../../checker/run/performance.js";
import { call, fault, type Line, note, toHistory } from "./complete-run.js";

const WRITE = call("n1", "write", 1);
const FAILED = call("n1", "write", 1, "fail");
const AWAY = [
  ...fault("f1", "begin"),
  ...note("away", { fault: "f1", nodes: ["n2"], how: "down" }),
];
const BACK = [...note("back", { fault: "f1" }), ...fault("f1", "end")];

/** The writes of a trial that has these events, and later a short outage. */
function measureWrites(...pieces: readonly (readonly Line[])[]) {
  const before = [
    note("start", { nodes: ["n1", "n2"] }),
    note("trial", { name: "n2 down" }),
    WRITE,
  ];
  const after = [WRITE, FAILED, FAILED, WRITE, note("reverted")];
  return measurePerformance(toHistory(...before, ...pieces, ...after)).write!.trials[0]!;
}

test("writes go on if one succeeds while the node is away", () => {
  expect(measureWrites(AWAY, WRITE, BACK)).toMatchObject({
    hasStopped: false,
    longestOutageMs: 500,
  });
});

test("if a write is held through a short fault, a later outage does not show that writes go on", () => {
  const held = measureWrites(AWAY, WRITE.slice(0, 1), BACK, WRITE.slice(1));
  expect(held.longestOutageMs).toBeNull();
});
