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
  // A forgotten `.only` would silently skip the rest of its file. `-t` chooses tests instead.
  allowOnly: false,
  // These limits only catch a hang.
  testTimeout: 600_000,
  hookTimeout: 120_000,
  expect: { poll: { timeout: 60_000, interval: 20 } },
} as const;

/**
 * Node.js 20 optimizes functions so early that this takes much of the processor time of a short run.
 * Later versions do not have this flag.
 */
const OPTIMIZE_LATER = process.versions.node.startsWith("20.")
  ? ["--interrupt-budget=1000000"]
  : [];

/** Code that runs only briefly does not repay the time that the compiler spends on inlining. */
const NO_INLINING = "--no-turbo-inlining";

const PRELOAD = fileURLToPath(new URL("optimize-less.cjs", import.meta.url));

/** The options of `*.test.ts`. These tests spend their time computing, and hardly ever wait. */
export const COMPUTING_OPTIONS = {
  ...SHARED_OPTIONS,
  // Node.js imports the modules itself. Vite would turn each use of an import into a call of a getter.
  experimental: { viteModuleRunner: false, nodeLoader: false },
  setupFiles: "test/register-typescript.mjs",
  env: {
    NODE_OPTIONS: `${process.env["NODE_OPTIONS"] ?? ""} --require ${JSON.stringify(PRELOAD)}`,
    FLAGS_OF_SHORT_RUNS: [...OPTIMIZE_LATER, NO_INLINING].join(" "),
    // These tests stay on this machine, and extra certificates delay each start of Node.js by 0.1 s.
    NODE_EXTRA_CA_CERTS: "",
  },
};

export default defineConfig({
  test: {
    ...COMPUTING_OPTIONS,
    globalSetup: fileURLToPath(new URL("temporary-folder.mjs", import.meta.url)),
    include: ["test/**/*.test.ts"],
    exclude: [...defaultExclude, ...(hasAllRounds ? [] : SEARCHES)],
    execArgv: [...SHARED_OPTIONS.execArgv, NO_INLINING],
    maxWorkers: availableParallelism(),
    // A variable with words of kvtest, for own-words.test.ts. It must be set before modules load.
    env: { ...COMPUTING_OPTIONS.env, JOB_NAME: "2 operations on 1 key" },
  },
});
