import { expect, test } from "vitest";
import { formatTestResult } from "../../src/cli/ci-text.js";

function print(otherDirs: readonly string[]): readonly string[] {
  const attempt = {
    verdict: "invalid",
    outcome: "fail",
    details: [],
    logged: [],
    dir: null,
    otherDirs,
  };
  const result = { name: "all trials", outcome: "fail", attempts: [attempt] };
  return formatTestResult(result as never, { colour: false, columns: 100 }).split("\n");
}

test("a failure on several clusters says why its counts differ", () => {
  const added = print(["other"]).filter((line) => !print([]).includes(line));
  expect(added.join("\n").trim()).toMatchInlineSnapshot(
    `"Each finding has the counts of one run. The table has those of all runs."`,
  );
});
