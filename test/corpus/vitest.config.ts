import { defineConfig } from "vitest/config";

// Recorded histories with known verdicts, which are not part of this repository:
// `npm run test:corpus`.
export default defineConfig({
  test: {
    include: ["test/**/*.corpus.ts"],
    pool: "forks",
    maxWorkers: 2,
    testTimeout: 3_600_000,
  },
});
