/** The reference lists what each answer claims. These tests are generated from that list. */

import { readFileSync } from "node:fs";
import { join } from "node:path";
import { expect, test } from "vitest";
import { WORKLOADS } from "../../src/workload/presets.js";
import { repoRoot } from "../cli/kvtest.js";
import { createLyingStore } from "./lying-store.js";
import { runService } from "./virtual-service.js";

const page = readFileSync(join(repoRoot, "src/docs/reference/answers.md"), "utf8");
const CHECKED = [...page.matchAll(/^\| (`.*?`) \| (.*?) \| .* \|$/gm)].flatMap(
  ([, workloads, answer]) =>
    workloads!
      .replaceAll("`", "")
      .split(", ")
      .map((workload) => [workload, answer!] as const),
);

async function judge(workload: string, lie: string | null) {
  // Leases last for seconds.
  const hasLeases = workload === "lock" || workload === "jobs";
  const load = hasLeases ? { timeLimit: "30", rate: "40" } : { timeLimit: "5", rate: "100" };
  const { verdict } = await runService(createLyingStore(lie), { workload, ...load });
  return verdict;
}

test("the list has every workload", () => {
  expect(new Set(CHECKED.map(([workload]) => workload))).toEqual(new Set(WORKLOADS.keys()));
});

test.each([...WORKLOADS.keys()])("%s passes on a store that never lies", async (workload) => {
  const { status, because } = await judge(workload, null);
  expect(status, because).toBe("valid");
});

test.each(CHECKED)("%s catches a store that lies only in: %s", async (workload, answer) => {
  const { verdicts, claims, because } = await judge(workload, answer);
  const refuted = verdicts.filter(
    ({ checker, status, role }) =>
      status === "invalid" && role !== "evidence" && claims.includes(checker),
  );
  expect(refuted.length, because).toBeGreaterThan(0);
});

test.each(["bank", "long-fork"])(
  "%s counts a commit without effect as a lost write",
  async (workload) => {
    expect((await judge(workload, "commit")).lostWrites?.count).toBeGreaterThan(0);
  },
);

test("a free lock that is refused is not called a lock with two holders", async () => {
  expect((await judge("lock", '"taken"')).because).toMatch(/^Requests were refused for an untrue/);
});

test.each([
  ['"not found" for a delete', ["wrong refusal"]],
  // The value is gone although no request claims to have removed it, exactly as after a loss.
  ['"not found" after a delete', ["lost write"]],
])("a store that wrongly says %s is accused of %j only", async (lie, patterns) => {
  const { violations } = await runService(createLyingStore(lie), { timeLimit: "5", rate: "100" });
  expect(violations.map(({ violation }) => violation.pattern)).toEqual(patterns);
});
