/** Replicas that do not agree in the end, and their twins that do. */

import { describe, expect, test } from "vitest";
import type { TrialTable } from "../../src/result/diagnosis/trial-table.js";
import { ISOLATE, runTest } from "./broken-stores.js";

const KILL_ALL = 'run: { time-limit: 4s, faults: "at 2s kill n1,n2,n3 for 0.5s" }';

describe.concurrent("without a dump, and although later writes use the same slots", () => {
  test("a follower that never gets what it missed has diverged", async () => {
    const { exitCode, output } = await runTest(`${ISOLATE}, expect: [converges]`, {
      DEFECT: "never-catches-up",
    });
    expect(exitCode, output).toBe(1);
    expect(output).toMatch(
      /They did not agree within [\d.]+ s \(.*\)\. New writes reached every node/,
    );
  });

  test("replicas that diverge in a partition fail in its row, although a later restart repairs them", async () => {
    const trials = "run: { trials: [n3 isolated, all nodes down] }, expect: [converges]";
    // With this seed, the trials run in this order.
    const env = { DEFECT: "repairs-only-at-restart" };
    const { exitCode, output, verdict } = await runTest(trials, env, "", "4");
    expect(exitCode, output).toBe(1);
    expect(output).toContain('after the trial "n3 isolated"');
    const { columns, rows } = JSON.parse(verdict).table as TrialTable;
    const column = columns.findIndex(({ name }) => name === "reads agree");
    expect(rows.map(({ cells }) => cells[column]?.text)).toEqual(["no", "yes"]);
  });

  test("a follower that catches up converges", async () => {
    const { exitCode, output } = await runTest(`${ISOLATE}, expect: [converges within 1m]`, {
      EVENTUAL: "1",
    });
    expect(exitCode, output).toBe(0);
  });

  test("a node that no write reaches has diverged", async () => {
    const env = { DEFECT: "never-joins" };
    const [open, limited] = await Promise.all([
      runTest(
        "run: { nemesis: none, time-limit: 2s, recovery-timeout: 30s }, expect: [converges]",
        env,
      ),
      runTest(
        "run: { nemesis: none, time-limit: 2s, recovery-timeout: 30s }, expect: [converges within 2s]",
        env,
      ),
    ]);
    expect([open.exitCode, limited.exitCode], open.output + limited.output).toEqual([1, 1]);
    expect(open.output).toContain("also missed new writes");
  });

  test("the writes that a restart loses are counted, and a durable store loses none", async () => {
    const test = `${KILL_ALL}, expect: [lost writes = 0]`;
    const [forgetful, durable] = await Promise.all([
      runTest(test, { DEFECT: "forgets" }),
      runTest(test, {}),
    ]);
    expect([forgetful.exitCode, durable.exitCode], forgetful.output + durable.output).toEqual([
      1, 0,
    ]);
    expect(JSON.parse(durable.verdict)).toMatchObject({
      lostWrites: { count: 0 },
      subject: { database: "my-store" },
    });
  });
});

describe.concurrent("if clients use only one node", () => {
  const run = (defect: string) =>
    runTest(
      "run: { nemesis: none, time-limit: 2s, recovery-timeout: 30s }",
      { DEFECT: defect },
      "clientNodes: [n1]",
    );

  test("the others need not answer reads", async () => {
    const { exitCode, output } = await run("only-one-serves");
    expect(exitCode, output).toBe(0);
  });

  test("but if they do, they must converge", async () => {
    const { exitCode, output } = await run("never-joins");
    expect([exitCode, output]).toEqual([1, expect.stringContaining("also missed new writes")]);
  });
});
