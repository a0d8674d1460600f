/** What earlier releases have stored opens with every command that only reads it. */

import { readdirSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { describe, expect, test } from "vitest";
import { FORMAT } from "../../src/core/format.js";
import { kvtestHere } from "../cli/kvtest.js";
import { copyStored, FORMATS } from "./stored.js";

test("each format before today's has its folder", () => {
  const earlier = Array.from({ length: FORMAT - 1 }, (_, i) => `format-${i + 1}`);
  expect(FORMATS).toEqual(expect.arrayContaining(earlier));
});

describe.each(FORMATS)("in %s", (format) => {
  test("a run and a cluster of a gate are judged as they were", async () => {
    const { dir, run, failed } = copyStored(format);

    for (const [one, defect] of [
      [run, "wrong-answers, in 1 of 2 trials"],
      [failed, "lost-writes, in 1 of"],
    ] as const) {
      const checked = await kvtestHere(["check", one], dir);
      expect(checked).toMatchObject({ exitCode: 1, stderr: "" });
      expect(checked.stdout).toContain(defect);
    }
  });

  test("they get a new report, and are listed", async () => {
    const { dir, run, failed } = copyStored(format);

    for (const one of [run, failed]) {
      expect(await kvtestHere(["report", one], dir)).toMatchObject({ exitCode: 0, stderr: "" });
      expect(readFileSync(join(dir, one, "report.html"), "utf8")).toContain("acknowledges");
    }
    expect((await kvtestHere(["report", "--list", "run"], dir)).stdout).toMatch(/^invalid/m);
    expect((await kvtestHere(["report", "--list", "gate"], dir)).stdout).toContain("were lost");
  });

  test("the page of a gate names the store in its line for the shell", async () => {
    const { dir, failed } = copyStored(format);
    await kvtestHere(["ci", "--merge", "gate", "--html", "gate.html"], dir);

    const page = readFileSync(join(dir, "gate.html"), "utf8");
    expect(page).toContain(`kvtest shell --db kvtest.config.yaml --like ${failed}`);
  });

  test("a failed gate is merged with its story, its count and its line to reproduce", async () => {
    const { dir, failed } = copyStored(format);
    const { exitCode, stdout } = await kvtestHere(
      ["ci", "--merge", "gate", "--junit", "j.xml"],
      dir,
    );

    expect(exitCode).toBe(1);
    expect(stdout).toMatch(/2\. n1 killed\.[^]*<- expected[^]*lost-writes, in \d of \d trials?/);
    expect(stdout).toContain(`--like ${failed}`);
    expect(readFileSync(join(dir, "j.xml"), "utf8")).toContain("n1 killed");
  });

  test("a suite that has passed still does, with each of its tests", async () => {
    const { exitCode, stdout } = await kvtestHere(
      ["ci", "--merge", "suite"],
      copyStored(format).dir,
    );

    expect(exitCode).toBe(0);
    expect(stdout).toMatch(/pass +raft[^]*pass +stale reads[^]*2 passed/);
  });

  test("a sweep has its table, and is no result of a suite", async () => {
    const { dir } = copyStored(format);
    const { exitCode, stdout } = await kvtestHere(["sweep", "--merge", "sweep"], dir);

    expect(exitCode).toBe(1);
    expect(stdout).toMatch(/R=1 +no .* 5\.6 ms .* 2\.3 ms.*\nR=2 +no .* 4\.1 ms/);
    expect(await kvtestHere(["ci", "--merge", "sweep"], dir)).toMatchObject({
      exitCode: 254,
      stderr: expect.stringContaining("results of a sweep"),
    });
  });
});

test("a gate of format 3 still tells its known defect from the new ones", async () => {
  const { dir } = copyStored("format-3");
  const { stdout } = await kvtestHere(["ci", "--merge", "gate", "--junit", "j.xml"], dir);

  expect(stdout).toMatch(/known +crash-e436f7, in 1 of 3 trials with a restart \(the index\)/);
  expect(readFileSync(join(dir, "j.xml"), "utf8")).toMatch(/known crash-e436f7[^>]*><skipped/);
});

test("a cluster of format 3 gives the walk that its release has kept", async () => {
  const { dir, failed } = copyStored("format-3");
  const readWalk = (folder: string): unknown => {
    const [name] = readdirSync(join(dir, folder));
    const { steps, trials } = JSON.parse(readFileSync(join(dir, folder, name!), "utf8"));
    return { steps, trials };
  };

  expect(await kvtestHere(["keep", failed], dir)).toMatchObject({ exitCode: 0 });
  expect(readWalk("kvtest-walks")).toEqual(readWalk("kept/kvtest-walks"));
});

test("a run of format 3 gets a bug report that names its store", async () => {
  const { dir, failed } = copyStored("format-3");
  await kvtestHere(["report", failed], dir);

  const report = readFileSync(join(dir, failed, "bug-report-lost-writes.md"), "utf8");
  expect(report).toContain("kvtest report --db kvtest.config.yaml --bug ");
});

test("an unfinished part of format 3 is merged, and is no pass", async () => {
  const { exitCode, stdout } = await kvtestHere(
    ["ci", "--merge", "part"],
    copyStored("format-3").dir,
  );

  expect([exitCode, stdout]).toEqual([
    2,
    expect.stringContaining("these have not finished: 1 and 2"),
  ]);
});

test("a run of a later format is refused in one sentence", async () => {
  const { dir, run } = copyStored(FORMATS.at(-1)!);
  const file = join(dir, run, "config.json");
  const stored = JSON.parse(readFileSync(file, "utf8")) as object;
  writeFileSync(file, JSON.stringify({ ...stored, format: FORMAT + 1 }));

  for (const command of ["check", "report"]) {
    expect(await kvtestHere([command, run], dir)).toMatchObject({
      exitCode: 254,
      stderr: expect.stringContaining(`it has format ${FORMAT + 1}, and this kvtest reads`),
    });
  }
});

test("results of a later format are refused in one sentence", async () => {
  const { dir, gate } = copyStored(FORMATS.at(-1)!);
  const header = { kind: "header", format: FORMAT + 1, laidOut: "in another way" };
  writeFileSync(join(dir, gate, "results.jsonl"), `${JSON.stringify(header)}\n`);

  expect(await kvtestHere(["ci", "--merge", "gate"], dir)).toMatchObject({
    exitCode: 254,
    stderr: expect.stringContaining(`it has format ${FORMAT + 1}, and this kvtest reads`),
  });
});
