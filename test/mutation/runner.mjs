/**
 * Runs the tests of the verdict for Stryker. Its own runner starts vitest and loads all modules
 * again for each mutant, which takes far longer than these tests. This one loads them once, and
 * again only for a mutant in code that runs while they load, such as a table.
 */

import { cpSync, mkdirSync, rmSync } from "node:fs";
import { dirname, resolve } from "node:path";
import { pathToFileURL } from "node:url";
import { build } from "esbuild";

/** The tests of the checkers and the cells. They use no process. The quickest come first. */
const TEST_FILES = [
  "checker/history/outcome",
  "checker/run/lost-writes",
  "result/diagnosis/scorecard",
  "result/diagnosis/trial-cells",
  "result/diagnosis/trial-table",
  "checker/run/tested",
  "checker/run/rules",
  "checker/run/proofs",
  "checker/run/evidence",
  "checker/run/excuses",
  "checker/run/convergence",
  "checker/run/replicas",
  "checker/run/comparisons",
  "checker/run/run-record",
  "checker/run/slow-services",
  "checker/run/situations",
  "result/check/limits",
  "checker/judge",
  "search/gate/test-result",
  "run/trial-evidence",
  "checker/budgets",
];

const GATE_TESTS = [
  "search/gate/test-result",
  "search/record/weigh",
  "search/record/triggers",
  "search/pool/evidence",
  "search/gate/conclusion",
  "search/gate/policy",
  "search/gate/with-reruns",
  "search/gate/gate-model",
];
const SWEEP_TESTS = [
  "search/sweep/policy",
  "search/sweep/recommendation",
  "search/sweep/sweep-model",
];
const RERUN_TESTS = [
  "search/rerun/policy",
  "search/rerun/confirm",
  "search/gate/with-reruns",
  "search/rerun/reruns",
  "search/rerun/shrink-walks",
];

/**
 * The policies are tested by whole searches, and the code that waits and probes by whole runs against
 * simulated stores. Those are slow, so the mutants of each of these folders and files get only its
 * nearest tests, and other mutants get none of them.
 */
const NEAREST_TESTS = {
  "src/search/gate/": GATE_TESTS,
  "src/search/sweep/": SWEEP_TESTS,
  "src/search/rerun/": RERUN_TESTS,
  "src/search/record/": [...GATE_TESTS, ...SWEEP_TESTS, "search/rerun/reruns"],
  "src/search/pool/": [...GATE_TESTS, ...SWEEP_TESTS, "search/rerun/reruns"],
  "src/result/diagnosis/signature.ts": ["result/diagnosis/signature", "search/rerun/reruns"],
  "src/run/serving.ts": [
    "run/serving",
    "run/recovery-stages",
    "run/final-reads",
    "run/parking",
    "run/old-keys",
    "run/refused-actions",
    "run/healthy-service",
  ],
  "src/run/recovery.ts": [
    "run/recovery-stages",
    "run/serving",
    "run/old-keys",
    "run/last-requests",
    "run/refused-actions",
    "run/survival",
    "run/healthy-service",
    "run/recovery",
    "run/parking",
  ],
  "src/run/read-back.ts": [
    "run/final-reads",
    "run/serving",
    "run/last-requests",
    "run/survival",
    "run/healthy-service",
    "run/read-back-services",
    "run/read-back",
    "run/sought",
    "run/changed-nodes",
    "run/parking",
  ],
  "src/run/changed-nodes.ts": ["run/changed-nodes", "run/refused-actions"],
};

const listTestFiles = (mutatedFile) =>
  Object.entries(NEAREST_TESTS).find(([path]) => mutatedFile.includes(path))?.[1] ?? TEST_FILES;

/**
 * This file remembers its results. They would hide its mutants and their coverage, and those of a
 * mutant would fail later tests. So each of its mutants gets new modules, and all of its tests.
 */
const WITH_CACHE = "src/search/record/fisher.ts";

const BUNDLE = "dist/test/mutation/tests.mjs";
/** The folders of the simulated runs. Stryker removes its copy of the project, and this with it. */
const RUNS = "dist/test/mutation/runs";

/** Each file is imported on its own, so that its tests can be told from those of the others. */
async function bundleTests() {
  const all = new Set([...TEST_FILES, ...Object.values(NEAREST_TESTS).flat()]);
  const files = [...all].filter((file) => new RegExp(process.env.TESTS ?? "").test(file));
  const lines = [
    'import "./test/support/seed-fast-check.ts";',
    'import { collect } from "vitest";',
    ...files.map((file) => `await collect("${file}", () => import("./test/${file}.test.ts"));`),
    'export { tests } from "vitest";',
  ];
  await build({
    stdin: { contents: lines.join("\n"), resolveDir: "." },
    alias: { vitest: "./test/mutation/collect-tests.mjs" },
    // Stryker enters its mutated copy only after esbuild has been imported.
    absWorkingDir: process.cwd(),
    bundle: true,
    packages: "external",
    platform: "node",
    format: "esm",
    outfile: resolve(BUNDLE),
  });
}

/** Node.js evaluates the bundle anew for each `version`. */
async function loadTests(version) {
  // What a file of tests writes while it loads must outlast its tests.
  process.env.FOLDER_OF_TESTS = resolve(dirname(BUNDLE));
  const { tests } = await import(`${pathToFileURL(BUNDLE).href}?${version}`);
  return tests;
}

/** The mutated code asks this object which mutant is active, and counts its coverage there. */
const stryker = (globalThis.__stryker__ ??= {});

async function runTest({ id, name, body }) {
  rmSync(RUNS, { recursive: true, force: true });
  mkdirSync(RUNS);
  process.env.FOLDER_OF_TESTS = resolve(RUNS);

  const beganMs = performance.now();
  const outcome = await Promise.resolve()
    .then(body)
    .then(
      () => ({ status: SUCCESS }),
      (error) => ({ status: FAILED, failureMessage: String(error) }),
    );
  return { id, name, ...outcome, timeSpentMs: performance.now() - beganMs };
}

/** Stryker's `TestStatus`. */
const SUCCESS = 0;
const FAILED = 1;

class BundledRunner {
  #tests = [];

  capabilities() {
    // No mutant needs a new process.
    return { reloadEnvironment: true };
  }

  async init() {
    // With a share of the rounds, the long tests run too.
    process.env.ROUNDS ??= "0.05";
    // Stryker's copy is not built, and the page of a sweep needs this file.
    cpSync("src/result/report/style.css", "dist/src/result/report/style.css");
    await bundleTests();
    this.#tests = await loadTests("original");
  }

  async dryRun() {
    const tests = [];
    for (const test of this.#tests) {
      stryker.currentTestId = test.id;
      tests.push(await runTest(test));
    }
    if (stryker.mutantCoverage === undefined) throw new Error("the tests reach no mutated code");
    return { status: "complete", tests, mutantCoverage: stryker.mutantCoverage };
  }

  async mutantRun({ activeMutant, mutantActivation, testFilter, hitLimit }) {
    // A mutant that is reached more often than `hitLimit` throws, which ends an endless loop.
    Object.assign(stryker, { activeMutant: activeMutant.id, hitCount: 0, hitLimit });
    const hasCache = activeMutant.fileName.endsWith(WITH_CACHE);
    let tests = this.#tests;
    try {
      if (mutantActivation === "static" || hasCache) tests = await loadTests(activeMutant.id);
    } catch (error) {
      return { status: "killed", killedBy: [], failureMessage: String(error), nrOfTests: 0 };
    }
    const covering = listTestFiles(activeMutant.fileName)
      .flatMap((file) => tests.filter((test) => test.file === file))
      .filter(({ id }) => hasCache || (testFilter?.includes(id) ?? true));

    for (const [i, test] of covering.entries()) {
      const { status, failureMessage } = await runTest(test);
      if (status === FAILED) {
        return { status: "killed", killedBy: [test.id], failureMessage, nrOfTests: i + 1 };
      }
    }
    return { status: "survived", nrOfTests: covering.length };
  }
}

export const strykerPlugins = [
  { kind: "TestRunner", name: "bundled", injectableClass: BundledRunner },
];
