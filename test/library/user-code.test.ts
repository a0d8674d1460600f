/** Tests in code: what happens when the code of a user fails. */

import { expect, onTestFinished, test, vi } from "vitest";
import { defineModel, INCONSISTENT, linearizable } from "../../checker/index.js";
import {
  faults,
  gen,
  type Op,
  runTest,
  type Test,
  UsageError,
  workloads,
} from "../../src/index.js";
import { longTest } from "../support/long-tests.js";
import "../../src/vitest.js";
import { freshDir } from "../cli/kvtest.js";

const SIMULATED = { database: "reference", simulate: true, timeLimit: "1s", seed: 1 } as const;

longTest("a checker that throws makes the run unknown, and its stack trace is kept", async () => {
  const check = (): never => {
    throw new Error("oops");
  };
  expect(await runTest(SIMULATED, { out: freshDir() })).toBeValid();
  const { verdict } = await runTest(
    { ...SIMULATED, checkers: [{ name: "mine", check }] },
    { out: freshDir() },
  );
  expect(verdict.status).toBe("unknown");
  expect(JSON.stringify(verdict)).toContain("user-code.test.ts");
});

test("a model that takes the value of a read for its result ends the run without a verdict", async () => {
  const model = defineModel<unknown>({
    name: "cell",
    init: null,
    partition: ({ key }) => key,
    step: (held, { f, value }) => {
      if (f === "write") return value;
      return value === held ? held : INCONSISTENT;
    },
  });
  const checkers = [{ ...linearizable(model), name: "mine" }];
  const running = runTest(
    { ...SIMULATED, workload: workloads.register({ cas: false }), checkers },
    { out: freshDir() },
  );
  await expect(running).rejects.toThrow(UsageError);
  await expect(running).rejects.toThrowErrorMatchingInlineSnapshot(`
    [UsageError: the test has a mistake, so the database was not judged:
      the model cell looks for the result of read in op.value, which is its argument (null): use op.result (3)]
  `);
});

test("all problems of a test are reported before anything starts", async () => {
  await expect(runTest({ database: "etdc", timeLimt: 1 } as unknown as Test)).rejects.toThrow(
    /timeLimt[^]*etdc/,
  );
});

const passing = (name: string) => ({
  name,
  check: () => ({ status: "valid", because: "always" }) as const,
});

longTest("a checker of a user cannot take the place of a built-in one", async () => {
  const stale = { ...SIMULATED, readFrom: "any", writeQuorum: 0, nemesis: ["partition"] } as const;
  const extend = (name: string) => ({
    ...stale,
    workload: { ...workloads.register(), checkers: [passing(name)] },
  });
  await expect(
    runTest(extend("linearizable"), { out: freshDir() }),
  ).rejects.toThrowErrorMatchingInlineSnapshot(`
    [UsageError: invalid test:
      invalid value for checkers: "linearizable" (a checker of kvtest has this name; expected another, as in { ...checker, name: "mine" })]
  `);
  expect((await runTest(extend("mine"), { out: freshDir() })).verdict.status).toBe("invalid");
});

const generating = (op: (n: number) => Op) => ({
  ...SIMULATED,
  workload: { ...workloads.register(), generator: () => gen.generateOps(1, op) },
});

test("operations that no register has are the user's mistake, and not the database's", async () => {
  const keyless = (n: number): Op => (n % 2 === 0 ? { f: "write", value: n } : { f: "read" });
  expect(
    await runTest(
      generating((n) => ({ ...keyless(n), key: "a" })),
      { out: freshDir() },
    ),
  ).toBeValid();
  for (const op of [keyless, () => ({ f: "reed", key: "a" })]) {
    await expect(runTest(generating(op), { out: freshDir() })).rejects.toThrow(UsageError);
  }
});

test.each([
  [
    "a misspelt field of a workload",
    { workload: { ...workloads.register(), checker: [] } },
    '"checker"',
  ],
  ["a preset that is not called", { workload: workloads.register }, "is a function"],
  [
    "a fault with two values of a setting",
    { nemesis: [faults.delay({ latency: "1ms..2ms" }), faults.delay({ latency: "5ms..6ms" })] },
    "different values",
  ],
])("%s is refused", async (_, parts, problem) => {
  await expect(runTest({ ...SIMULATED, ...parts } as Test, { out: freshDir() })).rejects.toThrow(
    problem,
  );
});

test.each([
  ["returns nothing", () => undefined],
  ["is async", () => Promise.resolve({})],
])("a function for the client that %s is refused", async (_, client) => {
  const database = { name: "mine", start: { command: "node" }, client };
  await expect(
    runTest({ database } as unknown as Test, { out: freshDir() }),
  ).rejects.toThrowErrorMatchingSnapshot();
});

test("a run that is not awaited is a type error, and the matcher says what is missing", async () => {
  const running = runTest(SIMULATED, { out: freshDir() });
  // @ts-expect-error: the await is missing
  expect(() => expect(running).toBeValid()).toThrowErrorMatchingInlineSnapshot(
    `[TypeError: the matcher got a promise: an await is missing, as in expect(await runTest(test))]`,
  );
  await expect(running).resolves.toBeValid();
});

longTest(
  "a failed test with code of its own shows its counterexample, and a command that repeats its seed",
  async () => {
    const stale = {
      ...SIMULATED,
      readFrom: "any",
      writeQuorum: 0,
      nemesis: ["partition"],
      checkers: [passing("mine")],
    } as const;
    const result = await runTest(stale, { out: freshDir() });
    expect(() => expect(result).toBeValid()).toThrow(
      /\|-read -> [^]*\nreproduce: KVTEST_SEED=1 npx --no-install vitest run$/,
    );
    onTestFinished(() => void vi.unstubAllEnvs());
    vi.stubEnv("KVTEST_SEED", "7");
    expect((await runTest(stale, { out: freshDir() })).config.seed).toBe(7);
  },
);
