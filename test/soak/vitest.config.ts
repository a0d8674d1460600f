import { fileURLToPath } from "node:url";
import { defineConfig } from "vitest/config";
import { UNIT_TESTS } from "../unit.config.js";

// Runs for hours: real clusters, and the unit tests with new seeds. `npm run soak -- modes` runs
// one file, and ROUNDS=0.2 runs a fifth of the seeds of each test.
export default defineConfig({
  test: {
    include: ["test/soak/**/*.soak.ts", "test/reference/server/hunt/*.test.ts", ...UNIT_TESTS],
    globalSetup: fileURLToPath(new URL("../temporary-folder.mjs", import.meta.url)),
    env: { ROUNDS: process.env["ROUNDS"] ?? "1", SOAK: "1" },
    pool: "forks",
    maxWorkers: 1,
    fileParallelism: false,
    testTimeout: 3_600_000,
    reporters: ["verbose"],
  },
});
