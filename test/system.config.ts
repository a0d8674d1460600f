/**
 * `npm run test:system`: real databases, browsers, hosts, containers, faults on real processes, and
 * all random rounds.
 */

import { fileURLToPath } from "node:url";
import { defineConfig } from "vitest/config";
import { UNIT_TESTS } from "./unit.config.js";
import { SHARED_OPTIONS } from "./vitest.config.js";

const BROKEN_STORES = "test/run/broken-stores.system.ts";
const DOCUMENTATION = "test/docs/commands.system.ts";

export default defineConfig({
  test: {
    // More than two cores: tests with processes often wait.
    maxWorkers: 3,
    globalSetup: fileURLToPath(new URL("temporary-folder.ts", import.meta.url)),
    teardownTimeout: 60_000,
    projects: [
      {
        test: { ...SHARED_OPTIONS, name: "all rounds", include: UNIT_TESTS, env: { ROUNDS: "1" } },
      },
      {
        // This is the longest file. Projects begin in the order of their names, so with one of its
        // own it does not run alone at the end.
        test: { ...SHARED_OPTIONS, name: "documentation", include: [DOCUMENTATION] },
      },
      {
        test: {
          ...SHARED_OPTIONS,
          name: "system",
          include: ["test/**/*.system.ts"],
          exclude: [BROKEN_STORES, DOCUMENTATION],
          env: { ROUNDS: "1" },
        },
      },
      {
        // Several clusters at once, most of which wait. After the other tests, which they would
        // slow down.
        test: {
          ...SHARED_OPTIONS,
          name: "broken stores",
          include: [BROKEN_STORES],
          maxConcurrency: 5,
          sequence: { groupOrder: 1 },
        },
      },
    ],
  },
});
