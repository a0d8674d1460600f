/**
 * Runs the tests of the verdict for Stryker. Its own runner starts vitest and loads all modules
 * again for each mutant, which takes far longer than these tests. This one loads them once, and
 * again only for a mutant in code that runs while they load, such as a table.
 */

import { resolve } from "node:path";
import { pathToFileURL } from "node:url";
import { build } from "esbuild";

/** They use no process and no hook. The quickest come first. */
const TEST_FILES = [
  "checker/history/outcome",
  "checker/run/lost-writes",
  "diagnosis/scorecard",
  "diagnosis/trial-cells",
  "diagnosis/trial-table",
  "batch/reruns",
  "batch/circumstances",
  "checker/run/tested",
  "checker/run/rules",
  "checker/run/proofs",
  "checker/run/evidence",
  "checker/run/convergence",
  "checker/run/replicas",
  "checker/run/comparisons",
  "checker/run/run-record",
  "checker/run/slow-services",
  "checker/run/situations",
  "check/limits",
  "checker/judge",
  "batch/ci/policy",
  "search/gate-model",
  "batch/ci/later-clusters",
  "run/trial-evidence",
  "checker/budgets",
];

const BUNDLE = "dist/test/mutation/tests.mjs";

async function bundleTests() {
  const files = TEST_FILES.filter((file) => new RegExp(process.env.TESTS ?? "").test(file));
  const imports = files.map((file) => `import "./test/${file}.test.ts";`);
  await build({
    stdin: {
      contents: [...imports, 'export { tests } from "vitest";'].join("\n"),
      resolveDir: ".",
    },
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
  const { tests } = await import(`${pathToFileURL(BUNDLE).href}?${version}`);
  return tests;
}

/** The mutated code asks this object which mutant is active, and counts its coverage there. */
const stryker = (globalThis.__stryker__ ??= {});

async function runTest({ id, name, body }) {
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
    let tests = this.#tests;
    try {
      if (mutantActivation === "static") tests = await loadTests(activeMutant.id);
    } catch (error) {
      return { status: "killed", killedBy: [], failureMessage: String(error), nrOfTests: 0 };
    }
    const covering = tests.filter(({ id }) => testFilter?.includes(id) ?? true);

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
