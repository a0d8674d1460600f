import { expect, test } from "vitest";
import { joinScores, type Score } from "../../../src/result/diagnosis/scorecard.js";

const agreeWithin = (ms: number, status: Score["status"] = "valid"): readonly Score[] => [
  { name: "converges", status, answer: "", detail: `${status} ${ms}`, ms, isExpected: true },
];

test("the replicas of several runs have agreed only within the longest of their times", () => {
  const join = (...runs: readonly (readonly Score[])[]) => joinScores("converges", runs).detail;

  expect(join(agreeWithin(600), agreeWithin(9000), agreeWithin(40))).toBe("valid 9000");
  expect(join(agreeWithin(9000), agreeWithin(0, "invalid"))).toBe("invalid 0");
});
