import { appendFileSync, cpSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { beforeAll, expect, test } from "vitest";
import { mergeParts } from "../../../src/search/gate/merge-parts.js";
import type { SearchRecord } from "../../../src/search/record/records.js";
import { openResultsFile } from "../../../src/search/record/results-file.js";
import {
  describeScope,
  joinParts,
  mergeSweep,
  type SweepLine,
} from "../../../src/search/sweep/parts.js";
import { type PlannedSweep, SHARES } from "../../../src/search/sweep/plan.js";
import { freshDir, kvtestHere } from "../../cli/kvtest.js";
import { longTest } from "../../support/long-tests.js";
import { plan, play, report, type Store } from "./play-sweep.js";

const FLAGS = { mode: "quorum", nodes: "3", readQuorum: "2", writeQuorum: "2,3" };
let sweep: PlannedSweep;
let soundRecords: readonly SearchRecord[];
beforeAll(async () => {
  sweep = await plan(FLAGS);
  soundRecords = play(sweep, [{}, { ms: 2 }]);
});

const joinPlayed = (...parts: readonly (readonly Store[])[]) =>
  report(
    sweep,
    joinParts(
      sweep.settings,
      parts.map((stores) => play(sweep, stores)),
    ),
  );

/** Writes the results of one of two parts, and returns the path of their file. */
function writePart(
  out: string,
  index: number,
  { planned = sweep, isFinished = true, writer = "sweep" } = {},
): string {
  const { dir, append, finish } = openResultsFile<SweepLine>(out, writer, {
    file: "sweep",
    note: () => undefined,
    seed: 1,
    part: { index, count: 2 },
    options: [],
    tests: planned.settings.map((one) => ({
      ...one,
      expect: [],
      expected: "valid",
      unknown: "fail",
    })),
  });
  append({ kind: "scope", scope: describeScope(planned) });
  for (const record of soundRecords) append(record);
  if (isFinished) finish();
  return join(dir, "results.jsonl");
}

test("each part tests all settings, with a seed of its own", async () => {
  const parts = [await plan({ ...FLAGS, shard: "1/2" }), await plan({ ...FLAGS, shard: "2/2" })];
  const seeds = parts.map(({ settings }) => settings.map(({ resolved }) => resolved.test.seed));
  expect(seeds).toEqual([
    [1, 1],
    [1_000_004, 1_000_004],
  ]);
  await expect(plan({ ...FLAGS, shard: "3/2" })).rejects.toThrow(/--shard: "3\/2" \(expected k\/n/);
});

test("the scope in the file gives the same report as the plan", () => {
  const scope = JSON.parse(JSON.stringify(describeScope(sweep))) as PlannedSweep;
  expect(report(scope, soundRecords)).toEqual(report(sweep, soundRecords));
});

test("the worst that any part has seen counts, in either order", () => {
  const sound: Store[] = [{ survives: 2 }, { survives: 2 }];
  const broken: Store[] = [{ violates: ["durable"] }, { survives: 0 }];
  expect(joinPlayed(sound, sound).recommendation.title).toBe("Use W=2");
  for (const { settings } of [joinPlayed(sound, broken), joinPlayed(broken, sound)]) {
    expect(settings.map(({ status }) => status)).toEqual(["invalid", "valid"]);
    expect(settings[1]!.survives?.count).toBe(0);
  }
});

test("a cluster that ended at a check of the table alone is held against no part", () => {
  const played = play(sweep, [{ violates: ["linearizable"] }, {}]);
  const cut = played.find((one) => one.kind === "cluster" && one.status === "invalid")!;
  const problem = { status: "unknown", because: "It ended early." } as const;
  const again = played
    .filter(({ cluster }) => cluster === cut.cluster)
    .map((one) => ({
      ...one,
      cluster: 999,
      ...("summary" in one && { summary: { ...one.summary!, problem } }),
    }));
  const part = [...again, ...played];
  expect(report(sweep, part).settings[0]!.status).toBe("valid");
  expect(report(sweep, joinParts(sweep.settings, [part, part])).settings[0]!.status).toBe("valid");
});

test("a slow machine weighs the same in every row, or in none", () => {
  const fast = play(sweep, [{ ms: 1 }, { ms: 2 }]);
  const slow = play(sweep, [{ ms: 11 }, { ms: 22 }]);
  const listLatencies = (...parts: (readonly SearchRecord[])[]) =>
    report(sweep, joinParts(sweep.settings, parts)).settings.map(({ write }) => write?.p50.ms);
  expect(listLatencies(fast, slow)).toEqual([6, 12]);

  const half = slow.filter(
    (one) => one.kind === "trial" || one.whole?.share !== `1: ${SHARES.figures}`,
  );
  expect(listLatencies(fast, half)).toEqual([1, 2]);
});

test("all parts give a recommendation, and a copy of one adds nothing", () => {
  const [out, copy] = [freshDir(), freshDir()];
  writePart(out, 0);
  cpSync(out, copy, { recursive: true });
  writePart(out, 1);
  const { merged, recommendation, settings } = mergeSweep([copy, out]);
  expect(merged).toEqual({ parts: 2, gaps: [], leftOut: null });
  expect(recommendation).toMatchObject({ status: "valid", title: "Use W=2" });
  expect(settings[0]!.reads.total).toBe(2000);
});

const damage = (file: string, text: string): void =>
  writeFileSync(file, readFileSync(file, "utf8").replace(text, `${text}x`));

test.each<[string, (out: string) => unknown, string]>([
  ["missing", () => undefined, "these have not finished: 2"],
  ["unfinished", (out) => writePart(out, 1, { isFinished: false }), "these have not finished: 2"],
  ["torn", (out) => appendFileSync(writePart(out, 1), "{"), "these have not finished: 2"],
  ["damaged in a record", (out) => damage(writePart(out, 1), '"trial'), "line 3 of the results"],
  [
    "damaged in its scope",
    (out) => damage(writePart(out, 1), '"scope'),
    "does not say what it has tested",
  ],
  ["damaged in its header", (out) => damage(writePart(out, 1), '"header'), "has no valid header"],
  [
    "of other settings",
    async (out) => writePart(out, 1, { planned: await plan({ ...FLAGS, writeQuorum: "1,2" }) }),
    "these have not finished: 1",
  ],
  [
    "of other faults",
    async (out) => writePart(out, 1, { planned: await plan({ ...FLAGS, nemesis: "pause" }) }),
    "differ in their faults or promises",
  ],
])("a part that is %s leaves no recommendation", async (_, writeSecond, reason) => {
  const out = freshDir();
  writePart(out, 0);
  await writeSecond(out);
  const { status, setting, sentences } = mergeSweep([out]).recommendation;
  expect([status, setting]).toEqual(["unknown", null]);
  expect(sentences.join(" ")).toContain(reason);
});

test("the only part may be damaged too", async () => {
  const out = freshDir();
  damage(writePart(out, 0), '"header');
  const { exitCode, stdout } = await kvtestHere(["sweep", "--merge", out], freshDir());
  expect(exitCode).toBe(2);
  expect(stdout).toContain("No recommendation");
});

test("each merge refuses the results of the other command, and names it", () => {
  const [ofSweep, ofSuite] = [freshDir(), freshDir()];
  writePart(ofSweep, 0);
  writePart(ofSuite, 0, { writer: "ci" });
  expect(() => mergeParts([ofSweep], "ci")).toThrow("kvtest sweep --merge joins those");
  expect(() => mergeSweep([ofSuite])).toThrow("kvtest ci --merge joins the others");
  expect(() => mergeSweep([freshDir()])).toThrow("no results of a sweep");
});

longTest("two simulated parts are merged into one table", async () => {
  const dir = freshDir();
  const run = (words: string) => kvtestHere(`sweep ${words}`.split(" "), dir);
  const part =
    "--mode quorum --nodes 3 --read-quorum 2 --write-quorum 2,3 --nemesis none --simulate --jobs 1 --out results --shard";
  expect((await run(`${part} 1/2`)).stdout).toContain(
    "npx --no-install kvtest sweep --merge results",
  );
  expect((await run("--merge results")).exitCode).toBe(2);

  await run(`${part} 2/2`);
  const { exitCode, stdout } = await run("--merge results");
  expect(stdout).toMatch(/in 2 parts.*Use W=2/s);
  expect(exitCode).toBe(0);
  expect((await run("--merge results --nodes 3")).stderr).toContain(
    "--nodes has no effect with --merge",
  );
});
