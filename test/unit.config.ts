/**
 * Pure code only: no processes, no files. Soak runs repeat these tests with new seeds.
 */

import { defineConfig } from "vitest/config";

export const UNIT_TESTS = [
  "test/{checker,config,plan,workload}/**/*.test.ts",
  "test/checker/history/outcome.test.ts",
  "test/nemesis/schedule/**/*.test.ts",
  "test/nemesis/{timings,run-schedule,network/latency}.test.ts",
  "test/reference/server/conformance.test.ts",
  "test/reference/server/{protocol,quorum}/**/*.test.ts",
];

export default defineConfig({
  test: {
    include: UNIT_TESTS,
    maxWorkers: 2,
    pool: "threads",
    isolate: false,
    testTimeout: 600_000,
  },
});
