import { join } from "node:path";
import { expect, test } from "vitest";
import { runCommand } from "../../src/cli/run-command.js";
import type { RunConfig } from "../../src/core/test-spec.js";
import { renderComparison } from "../../src/report/compare-page.js";
import { formatChange, type ComparedFigure, type ComparedRun, compareRuns } from "../../src/report/compare.js";
import { readConfig, readVerdict } from "../../src/run/run-directory.js";
import { repoRoot } from "../cli/kvtest.js";
import { planReference } from "../config/plan-test.js";
import { HOSTILE } from "./sample-runs.js";

const runIn = (name: string): ComparedRun => {
  const dir = join(repoRoot, "runs/gallery", name);
  const config = readConfig(dir);
  const verdict = readVerdict(dir);
  if (!config.ok || verdict === null) throw new Error(name);
  return { name, config: config.value, verdict };
};
const [LEADER, QUORUM] = [runIn("stale-read-from-a-follower"), runIn("one-to-read-one-to-write")];

/** The gallery contains violations only, and values of an invalid run are not marked. */
const asValid = (run: ComparedRun): ComparedRun => ({ ...run, verdict: { ...run.verdict, status: "valid" } });

test("only settings that differ are listed, by the name of their option", () => {
  const { settings, checkers } = compareRuns(LEADER, QUORUM);
  expect(settings).toContainEqual({ name: "--mode", a: "leader", b: "quorum" });
  expect(settings).toContainEqual({ name: "--read-from", a: "any", b: null });
  const names = settings.map(({ name }) => name);
  for (const same of ["--concurrency", "--id", "--started-at", "--command"]) expect(names).not.toContain(same);
  expect(checkers[0]).toMatchObject({ name: "verdict", a: { status: "invalid" }, b: { status: "invalid" } });
  expect(checkers.map(({ name }) => name)).not.toContain("statistics");
});

test("every setting has the name of an option", () => {
  const options = new Set(runCommand().options.map(({ long }) => long));
  for (const flags of [
    { mode: "quorum", writeQuorum: "2", nemesis: "partition" },
    { mode: "raft", set: { reads: "lease", leaseClockBound: "0.1" }, workload: "list-append" },
    { mode: "gossip", set: { versioning: "counter" }, rate: "max" },
    { mode: "sequencer", set: { reads: "eventual" }, replicationDelay: "1..5", simulate: true },
  ]) {
    const config = {
      ...planReference(flags).test,
      id: "",
      version: "",
      startedAt: "",
      command: "",
      format: 2,
    } as RunConfig;
    const names = compareRuns({ ...LEADER, config }, { ...LEADER, config: null }).settings.map(({ name }) => name);
    expect(names.length).toBeGreaterThan(10);
    expect(names.filter((name) => name.startsWith("--") && !options.has(name.split(" ")[0]))).toEqual([]);
  }
});

test("less staleness and more throughput are better", () => {
  const { figures } = compareRuns(asValid(LEADER), asValid(QUORUM));
  const findFigure = (name: string): ComparedFigure => figures.find((each) => each.name === name)!;
  const stale = findFigure("stale reads");
  expect(stale).toMatchObject({ unit: "share", better: "b" });
  expect(stale.difference).toBeCloseTo((stale.b ?? 0) - (stale.a ?? 0));
  expect(stale.ratio).toBeCloseTo((stale.b ?? 0) / (stale.a ?? 1));
  expect(formatChange(stale)).toMatch(/^−\d+\.\d points$/);
  const { a, b, better } = findFigure("writes, throughput");
  expect(better).toBe(a! > b! ? "a" : "b");
});

test("values of an invalid run are not marked as better", () => {
  const { figures } = compareRuns(LEADER, asValid(QUORUM));
  expect(figures.some(({ better }) => better === "b")).toBe(true);
  expect(figures.some(({ better }) => better === "a")).toBe(false);
});

test("a run compared with itself has no differences", () => {
  const { settings, checkers, figures } = compareRuns(LEADER, LEADER);
  expect(settings).toEqual([]);
  for (const { a, b } of checkers) expect(a).toEqual(b);
  expect(figures.length).toBeGreaterThan(10);
  for (const { difference, better } of figures) expect([difference, better]).toEqual([0, null]);
});

test("swapping the runs swaps the better value and the sign of the difference", () => {
  const forward = compareRuns(asValid(LEADER), asValid(QUORUM)).figures;
  const reversed = compareRuns(asValid(QUORUM), asValid(LEADER)).figures;
  expect(forward.some(({ better }) => better === "a")).toBe(true);
  expect(forward.some(({ better }) => better === "b")).toBe(true);
  for (const [i, one] of forward.entries()) {
    expect(reversed[i]?.difference ?? 0).toBeCloseTo(-(one.difference ?? 0));
    expect(reversed[i]?.better).toBe(one.better === null ? null : one.better === "a" ? "b" : "a");
  }
});

const change = (unit: ComparedFigure["unit"], a: number | null, b: number | null): string => {
  const difference = a === null || b === null ? null : b - a;
  const ratio = a === null || b === null || a === 0 ? null : b / a;
  return formatChange({ name: "any", unit, a, b, difference, ratio, better: null });
};

test("differences are in points, in percent, or a factor if they are large", () => {
  expect(change("share", 0.5, 0.25)).toBe("−25.0 points");
  expect(change("share", 0, 0.031)).toBe("+3.1 points");
  expect(change("ms", 2, 3)).toBe("+50 %");
  expect(change("ms", 100, 97.5)).toBe("−2.5 %");
  expect(change("ms", 2, 50)).toBe("× 25.0");
  expect(change("count", 0, 4)).toBe("");
  expect(change("count", 4, 4)).toBe("=");
  expect(change("count", null, 4)).toBe("");
});

test("missing measurements are not compared, and text from a run is escaped", async () => {
  const because = `${HOSTILE} is wrong`;
  const verdicts = [{ checker: HOSTILE, status: "unknown", because, witness: [], details: null }] as const;
  const bare: ComparedRun = {
    name: HOSTILE,
    config: null,
    verdict: { format: 1, status: "unknown", because, claims: [], verdicts, lostWrites: null },
  };
  const { settings, figures } = compareRuns(bare, LEADER);
  expect(settings.every(({ a }) => a === null)).toBe(true);
  expect(figures.every(({ a, difference, better }) => a === null && difference === null && better === null)).toBe(true);
  const page = await renderComparison(bare, LEADER);
  expect(page).not.toContain("<img");
  expect(page).not.toContain("<script");
  expect(page).toContain("&lt;img");
});
