import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { expect, test } from "vitest";
import type { Instruction, Trial } from "../../src/core/trial.js";
import { freshDir, listProcesses } from "../cli/kvtest.js";
import { askKvtest } from "../cli/resident.js";

interface FaultLine {
  readonly fault: string;
  readonly phase: "begin" | "end";
  readonly time: number;
}

const faultsIn = (dir: string): readonly FaultLine[] =>
  readFileSync(join(dir, "history.jsonl"), "utf8")
    .split("\n")
    .filter((line) => /"phase":"(begin|end)"/.test(line))
    .map((line) => JSON.parse(line) as FaultLine);

const planIn = (dir: string): readonly Instruction[] =>
  JSON.parse(readFileSync(join(dir, "faults.json"), "utf8")).trials.flatMap(
    ({ actions }: Trial) => actions,
  );

/** A low rate, because only the times of the faults matter. */
const CALM = "--nodes 3 --rate 50 --concurrency 4 --set fsync=off --allow-untested".split(" ");

const run = async (out: string, ...flags: readonly string[]): Promise<string> => {
  const ended = await askKvtest(["run", ...CALM, "--out", out, "--json", ...flags]);
  expect(ended.exitCode, ended.stderr).toBe(0);
  return (JSON.parse(ended.stdout) as { dir: string }).dir;
};

/** The begin and end events of all faults, in recorded order. */
const orderIn = (dir: string): readonly string[] =>
  faultsIn(dir).map(({ fault, phase }) => `${fault} ${phase}`);

test("a saved schedule can be repeated from its run directory or file", async () => {
  const out = freshDir();
  const first = await run(
    out,
    "--nemesis",
    "partition,pause,delay",
    "--time-limit",
    "2.5",
    "--seed",
    "11",
  );
  expect(orderIn(first)).toContain("f3 end");
  for (const saved of [first, join(first, "faults.json")]) {
    const again = await run(out, "--faults", saved, "--seed", "1");
    expect(planIn(again)).toEqual(planIn(first));
    expect(orderIn(again).toSorted()).toEqual(orderIn(first).toSorted());
  }
  expect(listProcesses(out)).toEqual([]);
});

test("a hand-written schedule is executed as written", async () => {
  const out = freshDir();
  const script = join(out, "faults.yaml");
  writeFileSync(
    script,
    "- at 300ms partition n1 | n2,n3\n- at 900ms heal\n- { at: 1.2s, for: 400ms, pause: leader }\n",
  );
  const dir = await run(out, "--faults", script, "--time-limit", "2.5");
  expect(planIn(dir)).toMatchObject([
    { kind: "sleep", ms: 300 },
    { id: "f1", forMs: 600, fault: { f: "partition", pattern: "by-hand" } },
    { kind: "sleep", ms: 900 },
    { id: "f2", forMs: 400, fault: { f: "pause", who: "leader" } },
    { kind: "sleep", ms: 1300 },
  ]);
  // How late a fault begins depends on the load of the machine.
  expect(faultsIn(dir).find(({ fault }) => fault === "f2")!.time / 1e6).toBeGreaterThan(1195);
  expect(faultsIn(dir)).toHaveLength(4);
  expect(JSON.parse(readFileSync(join(dir, "config.json"), "utf8"))).toMatchObject({
    nemesis: { faults: ["partition", "pause"], script },
  });
});
