/**
 * Simulated runs with every kind of fault on a system where faults have no effect. Their verdict
 * must be unknown, even if the history is linearizable.
 */

import { expect, test } from "vitest";
import type { HistoryEvent } from "../../checker/history/event.js";
import { pairEvents } from "../../checker/history/pair.js";
import { judgeHistory, type RunVerdict } from "../../checker/judge.js";
import { FAULT_KINDS, type Fault, type System } from "../../nemesis/index.js";
import { createPlan } from "../../src/config/choose-plan.js";
import type { TestCluster } from "../../src/core/test-cluster.js";
import { createJudgeOptions } from "../../src/result/check/judge-options.js";
import { HistoryWriter } from "../../src/result/directory/history-writer.js";
import { runTrials } from "../../src/run/run-trials.js";
import { describeClients } from "../../src/store/reference/reference.js";
import { SimulatedCluster } from "../../src/store/reference/simulated-cluster.js";
import { planReference, withFaults } from "../config/plan-test.js";
import { createNoOpSystem, FAULTS, nodes } from "../nemesis/no-op-system.js";
import { storeOf } from "../store/reference/simulate.js";
import { leaveAlone } from "./in-memory.js";

/** Runs two simulated nodes with one fault, which is injected into `system` if given. */
async function runWith(
  fault: Fault,
  system?: System,
): Promise<(allowUntested: boolean) => RunVerdict> {
  const resolved = planReference({
    mode: "leader",
    nodes: "2",
    timeLimit: "2",
    rate: "100",
    simulate: true,
  });
  const config = { ...resolved.test, ...storeOf(resolved.test) };
  const plan = createPlan(withFaults(resolved, [{ id: "f1", atMs: 300, forMs: 500, fault }]));
  const cluster = new SimulatedCluster({
    nodes: config.nodes,
    protocol: config.protocol,
    seed: config.seed,
  });
  const testCluster: TestCluster = {
    nodes: cluster.nodes,
    system: system ?? cluster.system,
    time: cluster.time,
    isResponding: (node, timeoutMs) => cluster.isResponding(node, timeoutMs),
    killNow: () => cluster.killNow(),
    stop: () => cluster.stop(),
  };
  const events: HistoryEvent[] = [];
  const journal = new HistoryWriter(null, {
    listener: (event) => void events.push(event),
    time: testCluster.time,
  });
  await cluster.drive(
    runTrials({
      ...resolved,
      plan,
      cluster: testCluster,
      clients: describeClients(config, cluster),
      history: journal,
      ...leaveAlone(),
    }),
  );
  const history = pairEvents(events);
  return (allowUntested) => judgeHistory(history, createJudgeOptions(config, { allowUntested }));
}

test("every fault kind is tested", () => {
  expect(FAULTS.map(({ f }) => f)).toEqual(FAULT_KINDS);
});

/** A result says which fault of a disk it was, and has words of its own for a new address. */
const NAMES: Readonly<Record<string, string>> = {
  disk: "full disk",
  damage: "power failure during a write",
  "new-address": "change of address",
};

for (const fault of FAULTS) {
  test(`${fault.f}: a run is unknown when the fault had no effect, unless that is allowed`, async () => {
    const verdictOf = await runWith(fault, createNoOpSystem());
    const strict = verdictOf(false);
    expect(strict.status).toBe("unknown");
    const kind = fault.f === "action" ? `action ${fault.name}` : (NAMES[fault.f] ?? fault.f);
    expect(strict.because).toMatch(new RegExp(`the ${kind}( fault)? at [\\d.]+ s had no effect`));
    expect(strict.verdicts.map(({ checker, status }) => `${checker} ${status}`)).toContain(
      "linearizable valid",
    );
    expect(verdictOf(true).status).toBe("valid");
  });
}

// The same runs with effective faults.
const [one, two] = nodes;
const EFFECTIVE_FAULTS: readonly Fault[] = [
  { f: "partition", pattern: "one", grudge: { [one]: [two], [two]: [one] } },
  { f: "kill", who: [two] },
  { f: "pause", who: [two] },
  { f: "delay", links: [{ from: one, to: two }], latencyMs: 20, jitterMs: 0 },
];
for (const fault of EFFECTIVE_FAULTS) {
  test(`${fault.f}: the same run is valid when the fault takes effect`, async () => {
    const verdict = (await runWith(fault))(false);
    expect([verdict.status, verdict.because]).toEqual(["valid", expect.any(String)]);
  });
}
