/** `npm test`: everything that needs only Node.js, and passes on a machine of any speed. */

import { availableParallelism } from "node:os";
import { fileURLToPath } from "node:url";
import { defaultExclude, defineConfig } from "vitest/config";
import { hasAllRounds } from "./rounds.js";

/** These files search for planted bugs or estimate a probability. They run only with all rounds. */
export const SEARCHES = [
  "test/batch/{lucky-reruns,planted}.test.ts",
  "test/reference/server/hunt/bugs.test.ts",
];

export const SHARED_OPTIONS = {
  // Processes, because the command line changes the working directory.
  pool: "forks",
  // Most of the time would be imports. Programs that a test starts are isolated anyway.
  isolate: false,
  // Simulations make many short-lived objects. With more room for them, fewer are ever copied.
  execArgv: ["--min-semi-space-size=64", "--max-semi-space-size=64"] as string[],
  setupFiles: "test/seed-fast-check.ts",
  // These limits only catch a hang.
  testTimeout: 600_000,
  hookTimeout: 120_000,
  expect: { poll: { timeout: 60_000, interval: 20 } },
} as const;

/** The options of `*.test.ts`. These tests spend their time computing, and hardly ever wait. */
export const COMPUTING_OPTIONS = {
  ...SHARED_OPTIONS,
  // Node.js imports the modules itself. Vite would turn each use of an import into a call of a getter.
  experimental: { viteModuleRunner: false, nodeLoader: false },
  setupFiles: ["test/register-typescript.mjs", SHARED_OPTIONS.setupFiles],
  sequence: { setupFiles: "list" as const },
};

export default defineConfig({
  test: {
    ...COMPUTING_OPTIONS,
    globalSetup: fileURLToPath(new URL("temporary-folder.mjs", import.meta.url)),
    include: ["test/**/*.test.ts"],
    exclude: [...defaultExclude, ...(hasAllRounds ? [] : SEARCHES)],
    // Most code runs too briefly here to repay the time that the compiler spends on inlining.
    execArgv: [...SHARED_OPTIONS.execArgv, "--no-turbo-inlining"],
    maxWorkers: availableParallelism(),
    // A variable with words of kvtest, for own-words.test.ts. It must be set before modules load.
    env: { JOB_NAME: "2 operations on 1 key" },
  },
});
