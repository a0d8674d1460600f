/**
 * Faults of single clients: how they are written, drawn and refused, and what they do to a
 * simulated cluster.
 */

import { readFileSync } from "node:fs";
import { join } from "node:path";
import { expect, test } from "vitest";
import type { OpEvent } from "../../checker/history/event.js";
import { listClients } from "../../nemesis/fault.js";
import { runTest } from "../../src/index.js";
import { describeFault } from "../../src/result/diagnosis/fault-text.js";
import { freshDir } from "../cli/kvtest.js";
import { listKnownFaults, listProblems, planReference } from "../config/plan-test.js";
import { shortenLists } from "../support/wording.js";

test.each([
  "isolate client:0",
  "cut n1,n2 > client:3",
  "partition n1,client:0 | n2,n3,client:1",
  "delay client:2 latency=1s",
])("a schedule can name a client: %s", (statement) => {
  const faults = listKnownFaults(planReference({ nodes: 3, faults: `at 1s ${statement} for 1s` }));
  expect(faults.map(({ fault }) => describeFault(fault))).toMatchSnapshot();
});

test.each([
  "kill client:0",
  "pause client:0",
  "isolate client:10",
  "isolate client0",
  "cut client:0 > client:1",
])("a fault that cannot hit a client is refused: %s", (statement) => {
  expect(
    shortenLists(listProblems({ faults: `at 1s ${statement} for 1s` }).join()),
  ).toMatchSnapshot();
});

test("drawn faults hit no single client if the workload has no leases", () => {
  const faults = listKnownFaults(
    planReference({ nemesis: "partition,delay", set: "partition.modes=reset,delay.latency=5" }),
  );
  expect(new Set(faults.map(({ fault }) => listClients(fault).length))).toEqual(new Set([0]));
});

test("only the client that is cut off fails, and the cluster counts as available", async () => {
  const options = {
    simulate: true,
    seed: 1,
    rate: 300,
    timeLimit: "4s",
    concurrency: 3,
    expect: ["linearizable", "p99 < 100ms"],
  } as const;
  const { verdict, dir } = await runTest(
    { database: "reference", ...options, faults: "at 0.5s isolate client:1 for 3s" },
    { out: freshDir() },
  );
  expect(verdict.status, verdict.because).toBe("valid");
  const lines = readFileSync(join(dir, "history.jsonl"), "utf8").trim().split("\n");
  const waited = lines
    .map((line) => JSON.parse(line) as OpEvent)
    .filter(({ error = "" }) => /^(timeout|unreach)/.test(error));
  expect(new Set(waited.map(({ process }) => process % 3))).toEqual(new Set([1]));
});
