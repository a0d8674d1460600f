import { expect, test } from "vitest";
import { checkHistory } from "../../../checker/check-history.js";
import { inTurn } from "../history/in-turn.js";

test.each([
  ["bank", "read nil -> {0 -1, 1 11}"],
  ["counter", "read nil -> 5"],
  ["echo", "echo 1 -> 2"],
] as const)("%s writes a share with separators in both numbers", (name, wrong) => {
  const text = inTurn(...Array.from({ length: 1001 }, () => wrong));
  expect(checkHistory(text, { workload: { name } }).verdict.because).toContain("1,001 of 1,001");
});
