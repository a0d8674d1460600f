/** Weak settings of the reference store show their anomalies. The runs are simulated. */

import { expect } from "vitest";
import { findDetails } from "../../checker/checks.js";
import type { RunVerdict } from "../../checker/judge.js";
import { freshDir, kvtestHere } from "../cli/kvtest.js";
import { longTest } from "../support/long-tests.js";

async function simulate(options: string): Promise<RunVerdict & { readonly exitCode?: number }> {
  const line = `run --simulate --seed 1 --json ${options}`;
  const { exitCode, stdout, stderr } = await kvtestHere(line.split(" "), freshDir());
  expect(stdout, stderr).not.toBe("");
  return { ...(JSON.parse(stdout) as RunVerdict), exitCode };
}

longTest("with quorums of one among five replicas, a violation is found", async () => {
  const weak = "--mode quorum --read-quorum 1 --write-quorum 1 --workload unique-register";
  const verdict = await simulate(
    `${weak} --nemesis partition --rate 100 --time-limit 2 --fail-fast`,
  );

  expect(verdict).toMatchObject({ exitCode: 1, status: "invalid" });
});

longTest("snapshot isolation allows write skew, which violates only serializability", async () => {
  const store =
    "--nodes 3 --workload list-append --set isolation=snapshot-isolation --time-limit 2";
  const strict = await simulate(`${store} --expect strict-serializable`);
  const { anomalyTypes } = findDetails(strict.verdicts, "isolation")!;

  expect(strict).toMatchObject({ exitCode: 1, status: "invalid" });
  expect(anomalyTypes).not.toEqual([]);
  // The cycle of a write skew sometimes includes a real-time dependency.
  expect(anomalyTypes.filter((type) => !type.startsWith("G2-item"))).toEqual([]);
  expect(await simulate(store)).toMatchObject({ exitCode: 0, status: "valid" });
});

longTest("the bank total changes under read committed, but not under serializable", async () => {
  const bank = "--nodes 3 --workload bank --time-limit 1";

  expect(await simulate(`${bank} --set isolation=read-committed --expect bank`)).toMatchObject({
    exitCode: 1,
    because: expect.stringContaining("Money appeared or vanished"),
  });
  expect(await simulate(bank)).toMatchObject({ exitCode: 0 });
});
