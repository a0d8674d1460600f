import { defineConfig, defineProject } from "vitest/config";

export const UNIT_TESTS = [
  "test/{checker,config,workload}/**/*.test.ts",
  "test/core/outcome.test.ts",
  "test/nemesis/schedule/**/*.test.ts",
  "test/replica/conformance.test.ts",
  "test/replica/{hunt,protocol,quorum}/**/*.test.ts",
];

/** Pure code only: no processes, no browser. The files share workers, because most of their time would be imports. */
export const UNIT_PROJECT = defineProject({
  test: { name: "unit", include: UNIT_TESTS, pool: "threads", isolate: false, testTimeout: 600_000 },
});

export default defineConfig({ test: { maxWorkers: 2, projects: [UNIT_PROJECT] } });
