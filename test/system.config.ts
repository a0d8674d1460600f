/**
 * `npm run test:system`: real databases, browsers, hosts, containers, faults on real processes, and
 * all random rounds.
 */

import { readdirSync, readFileSync } from "node:fs";
import { fileURLToPath } from "node:url";
import { defineConfig } from "vitest/config";
import { COMPUTING_OPTIONS, SEARCHES, SHARED_OPTIONS } from "./vitest.config.js";

const BROKEN_STORES = "test/run/broken-stores.system.ts";
const DOCUMENTATION = "test/docs/commands.system.ts";

/** `npm test` runs only a part of these files. It has run all of the others. */
const SAMPLED = readdirSync("test", { recursive: true, encoding: "utf8" })
  .map((file) => `test/${file}`)
  .filter((file) => file.endsWith(".test.ts"))
  .filter((file) => /\/(rounds|long-tests)\.js"/.test(readFileSync(file, "utf8")));

export default defineConfig({
  test: {
    // More than two cores: tests with processes often wait.
    maxWorkers: 3,
    globalSetup: fileURLToPath(new URL("temporary-folder.mjs", import.meta.url)),
    teardownTimeout: 60_000,
    projects: [
      {
        test: {
          ...COMPUTING_OPTIONS,
          name: "all rounds",
          include: [...SAMPLED, ...SEARCHES],
          env: { ...COMPUTING_OPTIONS.env, ROUNDS: "1" },
        },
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
