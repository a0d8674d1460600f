/**
 * All tests, as projects. `--mode system`, `--mode corpus` and `--mode soak` each choose a suite of
 * them. Without a mode, only the project "unit" runs, so that nobody starts hours of tests by mistake.
 */

import { readdirSync, readFileSync } from "node:fs";
import { availableParallelism } from "node:os";
import { fileURLToPath } from "node:url";
import { defaultExclude, defineConfig, type TestUserConfig } from "vitest/config";
import { DefaultReporter, type TestModule, type TestSpecification } from "vitest/node";
import { FLAGS_OF_WORKERS, OPTIONS_OF_SHORT_RUNS } from "./support/compiler-flags.js";
import { hasAllTests } from "./support/rounds.js";

const BROKEN_STORES = "test/run/*-stores.system.ts";
/** These files test the package as a user gets it, with its declarations. */
const DOCUMENTATION = [
  "test/docs/{api,package,commands-*}.system.ts",
  "test/library/examples.system.ts",
];

/** These files start no processes and write no files. The soak repeats them with new seeds. */
const PURE_TESTS = [
  "test/{checker,config,core/plan,core/workload}/**/*.test.ts",
  "test/checker/history/outcome.test.ts",
  "test/nemesis/schedule/**/*.test.ts",
  "test/nemesis/{timings,run-schedule,network/latency}.test.ts",
  "test/store/reference/server/conformance.test.ts",
  "test/store/reference/server/{protocol,quorum}/**/*.test.ts",
];

/**
 * Most tests of these files simulate whole runs, run commands, search for planted bugs or estimate a
 * probability. `npm test` leaves them out unless it is given ROUNDS.
 */
const LONG_FILES = [
  "test/{audit,result/check}/*.test.ts",
  "test/checker/{isolation/repeats,model/scan}.test.ts",
  "test/cli/{bugs,campaign,check-jepsen,check-model,ci,container,inert-text}.test.ts",
  "test/cli/{options,outputs,saved-files,scorecard,summary,untrusted-run,uses,windows}.test.ts",
  "test/config/{any-text,compose}.test.ts",
  "test/store/database/{client-errors,copies,http-client,program-pool,smoke-test,tls}.test.ts",
  "test/result/diagnosis/{proofs,trial-count,workload-proofs}.test.ts",
  "test/result/directory/{damaged-gzip,history-file,unwritable}.test.ts",
  "test/search/gate/{draw-test,gate-model,load,page,strength}.test.ts",
  "test/library/{four-uses,user-code}.test.ts",
  "test/store/maelstrom/client.test.ts",
  "test/nemesis/{host/files,ineffective-faults,promotion}.test.ts",
  "test/core/plan/{operations,trials,walk,walk-model}.test.ts",
  "test/search/record/summary.test.ts",
  "test/store/reference/simulated-run.test.ts",
  "test/store/reference/server/{conformance,hunt/bugs,protocol/isolation}.test.ts",
  "test/store/reference/server/protocol/{emptied-disk,quorum-change,quorum-parts,raft-invariants}.test.ts",
  "test/result/report/recount.test.ts",
  "test/search/rerun/{keep-walk,planted,rerun-model,reruns}.test.ts",
  "test/run/{answers,healthy-service,blocked-keys,busy-machine,changed-nodes,client-exceptions}.test.ts",
  "test/run/{client-faults,expectations,fail-fast,final-reads,idle-partitions,idle-steps}.test.ts",
  "test/run/{inconclusive,last-requests,leases,measurements,old-keys,parking}.test.ts",
  "test/run/{partial-dump,patient-clients,read-back,read-back-services,recovery}.test.ts",
  "test/run/{recovery-limit,recovery-stages,refused-actions,serving,slow-services,sought}.test.ts",
  "test/run/{anomalies,services,wrong-stores}.test.ts",
  "test/run/{survival,takeovers,trial-evidence,trials,uncompared-rerun}.test.ts",
  "test/setup/{learn,learn-siblings}.test.ts",
  "test/stored/stored.test.ts",
  "test/search/sweep/{figures,parts,policy,recommendation,sweep-model}.test.ts",
  "test/core/workload/{transactions,workload}.test.ts",
];

/**
 * Extra certificates make each start of Node.js cost up to four times as much, and tests start
 * thousands of processes. Only the tests that install packages need them.
 */
const WITHOUT_CERTIFICATES = {
  NODE_EXTRA_CA_CERTS: "",
  CERTIFICATES_OF_NPM: process.env["NODE_EXTRA_CA_CERTS"] ?? "",
};

/** Soak runs measure, and so get the programs as users do. */
const SHORT_RUNS = {
  NODE_OPTIONS: `${process.env["NODE_OPTIONS"] ?? ""} ${OPTIONS_OF_SHORT_RUNS}`.trim(),
};

const SHARED_OPTIONS = {
  // Processes, because the command line changes the working directory.
  pool: "forks",
  // Most of the time would be imports. Programs that a test starts are isolated anyway.
  isolate: false,
  // Simulations make many short-lived objects. With more room for them, fewer are ever copied.
  execArgv: [
    "--min-semi-space-size=64",
    "--max-semi-space-size=64",
    ...FLAGS_OF_WORKERS,
  ] as string[],
  // Node.js imports the modules itself. Vite would turn each use of an import into a call of a getter.
  experimental: { viteModuleRunner: false, nodeLoader: false },
  setupFiles: "test/support/register-typescript.mjs",
  // A forgotten `.only` would silently skip the rest of its file. `-t` chooses tests instead.
  allowOnly: false,
  // These limits only catch a hang.
  testTimeout: 600_000,
  hookTimeout: 120_000,
  expect: { poll: { timeout: 60_000, interval: 20 } },
} as const;

/** The options of `*.test.ts`. These tests spend their time computing, and hardly ever wait. */
const COMPUTING_OPTIONS = {
  ...SHARED_OPTIONS,
  env: {
    // A variable with words of kvtest, for own-words.test.ts. It must be set before modules load.
    JOB_NAME: "2 operations on 1 key",
  },
};

const GLOBAL_SETUP = ["temporary-folder", "compile-sources"].map((name) =>
  fileURLToPath(new URL(`support/${name}.mjs`, import.meta.url)),
);

/** Prints the failures, the progress and the sum. */
class ProgressReporter extends DefaultReporter {
  #files = 0;
  #finished = 0;

  override onTestRunStart(files: readonly TestSpecification[]): void {
    super.onTestRunStart(files);
    this.#files = files.length;
    this.#finished = 0;
  }

  override printTestModule(file: TestModule): void {
    if (!file.ok()) super.printTestModule(file);

    // In a terminal, Vitest shows the progress itself. A log gets a line for each twentieth.
    const twentieths = () => Math.floor((20 * this.#finished) / this.#files);
    const before = twentieths();
    this.#finished++;
    if (!this.isTTY && twentieths() > before) {
      this.log(`${this.#finished} of ${this.#files} files after ${Math.round(process.uptime())} s`);
    }
  }
}

/** `npm test`: everything that needs only Node.js, and passes on a machine of any speed. */
const UNIT: TestUserConfig = {
  maxWorkers: availableParallelism(),
  reporters: [new ProgressReporter()],
  silent: "passed-only",
  globalSetup: GLOBAL_SETUP,
  projects: [
    {
      test: {
        ...COMPUTING_OPTIONS,
        name: "unit",
        include: ["test/**/*.test.ts"],
        exclude: [...defaultExclude, ...(hasAllTests ? [] : LONG_FILES)],
      },
    },
  ],
};

/** `npm run test:system`: real databases, browsers, hosts, containers, and faults on real processes. */
const SYSTEM: TestUserConfig = {
  // Twice the two cores: tests with processes often wait.
  maxWorkers: 4,
  globalSetup: GLOBAL_SETUP,
  teardownTimeout: 60_000,
  // Projects begin in the order of their names. The longest files come first, so that no core is
  // idle while a file ends.
  projects: [
    {
      // Its clusters mostly wait, so two of them run at a time.
      test: {
        ...SHARED_OPTIONS,
        name: "1 broken stores",
        include: [BROKEN_STORES],
        maxConcurrency: 2,
      },
    },
    {
      test: {
        ...SHARED_OPTIONS,
        name: "2 documentation",
        include: DOCUMENTATION,
        globalSetup: fileURLToPath(new URL("docs/prepare-package.mjs", import.meta.url)),
      },
    },
    {
      test: {
        ...SHARED_OPTIONS,
        name: "3 system",
        include: ["test/**/*.system.ts"],
        exclude: [BROKEN_STORES, ...DOCUMENTATION],
        env: { ROUNDS: "1" },
      },
    },
  ],
};

/** `npm run test:corpus`: recorded histories with known verdicts, from outside this repository. */
const CORPUS: TestUserConfig = {
  maxWorkers: 2,
  projects: [
    { test: { name: "corpus", include: ["test/**/*.corpus.ts"], testTimeout: 3_600_000 } },
  ],
};

/** The files that draw random cases, or of which `npm test` leaves out something. */
const listSampledFiles = (): string[] => [
  ...readdirSync("test", { recursive: true, encoding: "utf8" })
    .map((file) => `test/${file}`)
    .filter((file) => file.endsWith(".test.ts"))
    .filter((file) => /\/(rounds|long-tests)\.js"/.test(readFileSync(file, "utf8"))),
  ...LONG_FILES,
];

/**
 * `npm run soak`: hours of real clusters, and the tests of pure code with new seeds.
 * `npm run soak -- modes` runs one file, and ROUNDS=0.2 runs a fifth of the seeds of each test.
 */
const SOAK: TestUserConfig = {
  maxWorkers: 1,
  globalSetup: GLOBAL_SETUP,
  reporters: ["verbose"],
  projects: [
    {
      test: {
        name: "soak",
        include: [
          "test/soak/**/*.soak.ts",
          "test/store/reference/server/hunt/*.test.ts",
          ...PURE_TESTS,
        ],
        env: { ROUNDS: process.env["ROUNDS"] ?? "1", SOAK: "1" },
        fileParallelism: false,
        testTimeout: 3_600_000,
      },
    },
    {
      test: {
        ...COMPUTING_OPTIONS,
        name: "all cases",
        include: listSampledFiles(),
        env: { ...COMPUTING_OPTIONS.env, ROUNDS: process.env["ROUNDS"] ?? "1" },
      },
    },
  ],
};

const SUITES: Record<string, TestUserConfig> = { system: SYSTEM, corpus: CORPUS, soak: SOAK };

export default defineConfig(({ mode }) => ({
  test: {
    ...(SUITES[mode] ?? UNIT),
    // Vitest would pass the mode on to every program that a test starts, as the variable MODE.
    // Printed commands would be spelled differently on a machine that has this clone on its PATH.
    env: {
      MODE: "test",
      KVTEST_ON_PATH: "false",
      ...WITHOUT_CERTIFICATES,
      ...(mode !== "soak" && SHORT_RUNS),
    },
  },
}));
