/** Deterministic simulated runs. */

import { readFileSync, rmSync } from "node:fs";
import { join } from "node:path";
import { afterAll, describe, expect, test } from "vitest";
import type { RunVerdict } from "../../../checker/judge.js";
import { RUN_FILES } from "../../../src/result/directory/archive.js";
import { freshDir, kvtest, kvtestHere } from "../../cli/kvtest.js";
import { planReference } from "../../config/plan-test.js";
import type { JudgedHistory } from "../../run/in-memory.js";
import { runInMemory } from "../../run/in-memory.js";
import { longTest, oneIn } from "../../support/long-tests.js";
import { rounds } from "../../support/rounds.js";

const out = freshDir();
afterAll(() => rmSync(out, { recursive: true, force: true }));

const simulateFlags = (flags: object): Promise<JudgedHistory> =>
  runInMemory(planReference({ timeLimit: "4", rate: "200", ...flags, simulate: true }, 0));

const verdictOf = ({ verdict }: JudgedHistory, checker: string): string | undefined =>
  verdict.verdicts.find((one) => one.checker === checker)?.status;

describe("the workload scan", () => {
  const simulateScans = (flags: object) =>
    simulateFlags({ workload: "scan", timeLimit: "2", seed: "1", ...flags });

  oneIn(7).each([
    { set: { isolation: "serializable" } },
    { set: { isolation: "repeatable-read" } },
    { set: { isolation: "snapshot-isolation" } },
    { set: { isolation: "read-committed" } },
    { set: { isolation: "read-uncommitted" } },
    { mode: "raft" },
    { set: { failover: "fenced" } },
  ])("finds the promised level with %j", async (flags) => {
    const run = await simulateScans({ ...flags, nemesis: "kill", trials: "random" });
    expect(run.history.operations.filter(({ type }) => type === "ok").length).toBeGreaterThan(50);
    expect([verdictOf(run, "isolation"), verdictOf(run, "converges")]).toEqual(["valid", "valid"]);
  });

  longTest("tells repeatable read from serializable, which list-append cannot", async () => {
    const flags = { set: { isolation: "repeatable-read" }, expect: "serializable" };
    expect((await simulateScans(flags)).verdict.because).toMatch(
      /not serializable: G(2|-single)[,.].* did not return /,
    );
    expect(verdictOf(await simulateScans({ ...flags, workload: "list-append" }), "isolation")).toBe(
      "valid",
    );
  });
});

describe("a simulated run", () => {
  oneIn(4).each(["abd", "leader", "sequencer", "raft"])(
    "of mode %s is valid under partition,kill,pause",
    async (mode) => {
      let effective = 0;
      for (let seed = 1; seed <= rounds(2); seed++) {
        const run = await simulateFlags({
          mode,
          nemesis: "partition,kill,pause",
          trials: "random",
          seed: String(seed),
        });
        expect(run.history.operations.length).toBeGreaterThan(500);
        expect([seed, verdictOf(run, "linearizable"), verdictOf(run, "converges")]).toEqual([
          seed,
          "valid",
          "valid",
        ]);
        if (verdictOf(run, "tested") === "valid") effective++;
      }
      expect(effective).toBeGreaterThan(0);
    },
  );

  for (const [what, checkName, flags] of [
    [
      "nodes leave the ring and join it, and are killed",
      "fresh",
      { mode: "quorum", set: { replicas: 3 }, nemesis: "remove,kill" },
    ],
    ["voters leave and join", "linearizable", { mode: "raft", nemesis: "remove" }],
    ["followers are promoted", "linearizable", { set: { failover: "manual" }, nemesis: "promote" }],
  ] as const) {
    longTest(`is valid while ${what}`, async () => {
      const run = await simulateFlags({ ...flags, trials: "random", seed: "1" });
      const verdicts = ["converges", "tested", checkName].map((checker) => verdictOf(run, checker));
      expect(verdicts, run.verdict.because).toEqual(["valid", "valid", "valid"]);
      expect(run.verdict.lostWrites?.count).toBe(0);
    });
  }

  longTest(
    "is invalid with reads from any node, and with quorums that do not overlap",
    async () => {
      const common = { nemesis: "partition", seed: "1" };
      const anywhere = await simulateFlags({ ...common, readFrom: "any", writeQuorum: "0" });
      const quorum = await simulateFlags({
        ...common,
        mode: "quorum",
        readQuorum: "1",
        writeQuorum: "1",
      });
      expect([anywhere, quorum].map((run) => verdictOf(run, "linearizable"))).toEqual([
        "invalid",
        "invalid",
      ]);
    },
  );

  longTest("distinguishes snapshot isolation from serializability", async () => {
    const flags = {
      workload: "list-append",
      expect: "serializable",
      nemesis: "kill",
      trials: "random",
      seed: "1",
    };
    const serializable = await simulateFlags(flags);
    const snapshot = await simulateFlags({ ...flags, set: { isolation: "snapshot-isolation" } });
    expect([serializable.verdict.status, snapshot.verdict.status]).toEqual(["valid", "invalid"]);
  });

  longTest("detects a planted bug", async () => {
    const flags = {
      mode: "abd",
      rate: "500",
      replicationDelay: "0..60",
      nemesis: "kill",
      seed: "5",
    };
    const withBug = await simulateFlags({ ...flags, set: { bug: "abd-no-write-back" } });
    const withoutBug = await simulateFlags(flags);
    expect([withBug, withoutBug].map((run) => verdictOf(run, "linearizable"))).toEqual([
      "invalid",
      "valid",
    ]);
  });
});

const run = (...flags: readonly string[]) =>
  kvtestHere(["run", "--simulate", "--time-limit", "2", "--out", out, "--json", ...flags]);

describe("kvtest run --simulate", () => {
  longTest(
    "writes the same history for the same seed, byte for byte, and repeats its faults",
    async () => {
      const flags = [
        "--nemesis",
        "partition,kill,pause,delay,packet,crash-loop,rolling",
        "--nodes",
        "3",
        "--rate",
        "50",
      ];
      const dirs: string[] = [];
      for (const seed of ["11", "11", "12"]) {
        const ended = await run(...flags, "--seed", seed);
        dirs.push((JSON.parse(ended.stdout) as RunVerdict & { readonly dir: string }).dir);
      }
      // The repetition has a process of its own, so that it shares no state with the others.
      const again = await kvtest(["run", "--like", dirs[0]!, "--out", out, "--json"]);
      dirs.push((JSON.parse(again.stdout) as RunVerdict & { readonly dir: string }).dir);
      const [first, second, other, replayed] = dirs.map((dir) =>
        readFileSync(join(dir, RUN_FILES.history), "utf8"),
      );
      expect(first?.split("\n").length).toBeGreaterThan(1000);
      expect(second).toBe(first);
      // Only the first run had a plan that could leave trials out.
      const dropPlan = (text = "") => text.replaceAll(/.*"f":"(start|left-out)".*/g, "");
      expect(dropPlan(replayed)).toBe(dropPlan(first));
      expect(other).not.toBe(first);
    },
  );

  test("reports all unsupported options before the start", async () => {
    const refused = await run("--nemesis", "clock,damage", "--seed", "1");
    expect(refused.exitCode).toBe(254);
    expect(refused.stderr).toContain("clock: ");
    expect(refused.stderr).toContain("damage: ");
    expect(refused.stderr).toContain("a simulated cluster supports");
    const incompatible = await run("--set", "fsync=off", "--network", "namespaces");
    expect(incompatible.exitCode).toBe(254);
    expect(incompatible.stderr).toMatchInlineSnapshot(`
      "kvtest: invalid options:
        --set fsync=off cannot be combined with --simulate (a simulated disk is always synced)
        --network namespaces cannot be combined with --simulate (a simulated cluster has no network)"
    `);
    expect(incompatible.stderr).toMatchInlineSnapshot(`
      "kvtest: invalid options:
        --set fsync=off cannot be combined with --simulate (a simulated disk is always synced)
        --network namespaces cannot be combined with --simulate (a simulated cluster has no network)"
    `);
  });
});
