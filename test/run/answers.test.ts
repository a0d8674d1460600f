/** `checker/answers.md` lists what each answer means. These tests are generated from that list. */

import { readFileSync } from "node:fs";
import { join } from "node:path";
import { expect, test } from "vitest";
import { WORKLOADS } from "../../src/core/workload/presets.js";
import { repoRoot } from "../cli/kvtest.js";
import { oneIn } from "../support/long-tests.js";
import { createLyingStore } from "./lying-store.js";
import { runService } from "./virtual-service.js";

const page = readFileSync(join(repoRoot, "checker/answers.md"), "utf8");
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

oneIn(4).each([...WORKLOADS.keys()])("%s passes on a store that never lies", async (workload) => {
  const { status, because } = await judge(workload, null);
  expect(status, because).toBe("valid");
});

oneIn(9).each(CHECKED)("%s catches a store that lies only in: %s", async (workload, answer) => {
  const { verdicts, expectedChecks, because } = await judge(workload, answer);
  const refuted = verdicts.filter(
    ({ checker, status, role }) =>
      status === "invalid" && role !== "evidence" && expectedChecks.includes(checker),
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
  expect((await judge("lock", '"taken"')).because.split(". ")[0]).toMatchInlineSnapshot(
    `"Requests were refused for an untrue reason"`,
  );
});

test.each([
  '"not found" after a delete',
  '"not found" after every delete',
  "a refusal after a compare-and-set",
])("if a store says %s, the example names that request", async (lie) => {
  const { verdict } = await runService(createLyingStore(lie), { timeLimit: "5", rate: "100" });
  expect(verdict.status).toBe("invalid");
  expect(verdict.because).toMatch(/Meanwhile, the database refused client \d+'s (delete|cas)/);
});

test.each(['"not found" for a delete', '"not found" for every delete'])(
  "a store that wrongly says %s is accused of that only",
  async (lie) => {
    const { violations, verdict } = await runService(createLyingStore(lie), {
      timeLimit: "5",
      rate: "100",
    });
    expect(violations.map(({ violation }) => violation.pattern)).toEqual(["wrong refusal"]);
    expect(verdict.lostWrites).toMatchObject({ count: 0, possibly: 0 });
  },
);

test("where refusals are not checked, a store that refuses every delete has lost that service", async () => {
  const store = createLyingStore('"not found" for every delete');
  const { verdict } = await runService(store, {
    timeLimit: "3",
    rate: "20",
    recoveryTimeout: "2s",
    expect: ["fresh"],
  });
  expect(verdict.because).toContain("no delete succeeds");
});

test("refusals do not explain away writes that were lost", async () => {
  expect(
    (await judge("register", "success of a write")).because.split(". ")[0],
  ).toMatchInlineSnapshot(`"Acknowledged writes were lost"`);
});

test("the example of a failed write that was read shows that write too", async () => {
  const store = createLyingStore("definite failure of a write");
  const { violations } = await runService(store, {
    workload: "unique-register",
    timeLimit: "3",
    rate: "100",
  });
  const found = violations.find(({ violation }) => violation.pattern === "read of a failed write");
  expect(found?.picture).toMatchObject({ operations: [{ type: "fail" }, { type: "ok" }] });
});
