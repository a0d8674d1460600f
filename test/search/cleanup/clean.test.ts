import {
  cpSync,
  existsSync,
  mkdirSync,
  readdirSync,
  readFileSync,
  rmdirSync,
  symlinkSync,
  utimesSync,
  writeFileSync,
} from "node:fs";
import { dirname, join } from "node:path";
import { expect, test } from "vitest";
import { listResultFacts, writeResultFacts } from "../../../src/result/directory/result-facts.js";
import { findAddedFile } from "../../../src/search/cleanup/own-folders.js";
import { holdNamedFolders } from "../../../src/search/cleanup/used-folders.js";
import { freshDir, kvtestHere, repoRoot } from "../../cli/kvtest.js";

const id = (day: number): string => `2020010${day}-000000-suite`;

/** Results of one test, the oldest first. Only the last but one has changed lately. */
function createResults(): string {
  const dir = freshDir();
  const add = (path: string, text = ""): void => {
    mkdirSync(dirname(join(dir, path)), { recursive: true });
    writeFileSync(join(dir, path), text);
  };
  for (const day of [1, 2, 3, 4, 5, 6, 7, 8]) {
    const header = { kind: "header", version: "1.1.0", startedAt: "2020-01-01T00:00:00Z", seed: 1 };
    add(`runs/${id(day)}/results.jsonl`, JSON.stringify({ ...header, dir: `runs/${id(day)}` }));
    const defects = day === 2 || day === 3 ? [{ name: "hang", isKnown: true }] : [];
    const facts = {
      name: "gate",
      status: "valid",
      defects,
      failoversMs: [],
      latencies: [],
    } as const;
    writeResultFacts(join(dir, "runs", id(day)), { startedAt: id(day), tests: [facts] });
  }
  add(`runs/${id(4)}/clusters/1/hang/reruns.jsonl`, `{"dir":"runs/${id(5)}/clusters/2"}`);
  add("runs/mine/config.json");
  add("outside/file");
  for (const path of readdirSync(dir, { recursive: true, encoding: "utf8" })) {
    if (!path.includes(id(7))) utimesSync(join(dir, path), 0, 0);
  }
  symlinkSync(join(dir, "outside"), join(dir, "runs", id(1), "link"));
  symlinkSync(id(6), join(dir, "runs/latest"));
  return dir;
}

test("without being asked, clean only says what it would remove", async () => {
  const dir = createResults();
  const before = readdirSync(join(dir, "runs"));
  const { exitCode, stdout } = await kvtestHere(["clean"], dir);

  expect(exitCode).toBe(0);
  expect(stdout.match(/(?<=^remove +)\S+/gm)).toEqual([1, 2, 6].map(id));
  expect(readdirSync(join(dir, "runs"))).toEqual(before);
});

test("clean keeps what is recent, the latest result, a known defect, a baseline with its reruns, and the history", async () => {
  const dir = createResults();
  const out = join(dir, "runs");
  expect((await kvtestHere(["clean", "--yes"], dir)).exitCode).toBe(0);

  expect(readdirSync(out)).toEqual([
    ...[3, 4, 5, 7, 8].map(id),
    "index.html",
    "mine",
    "removed.jsonl",
  ]);
  expect(existsSync(join(dir, "outside/file"))).toBe(true);
  expect(listResultFacts(out)).toHaveLength(8);
  expect(readFileSync(join(out, "index.html"), "utf8")).not.toContain(`href="./${id(1)}`);
});

const listRemoved = async (dir: string): Promise<readonly string[]> =>
  (await kvtestHere(["clean", "--older-than", "0"], dir)).stdout.match(/(?<=^remove +)\S+/gm) ?? [];

/** What releases have stored, each in a directory of all runs. */
const STORED = ["format-1", "format-2"].flatMap((format) =>
  ["run", "suite", "sweep"].map((kind) => join(format, kind)),
);

test.each(STORED)(
  "the stored %s is removed, unless the user has made it their own",
  async (kind) => {
    const stored = join(repoRoot, "test/stored", kind);
    const name = readdirSync(stored).find((one) => /^\d/.test(one))!;
    const tryWith = (folder: string, added?: string): Promise<readonly string[]> => {
      const dir = freshDir();
      cpSync(join(stored, name), join(dir, "runs", folder), { recursive: true });
      if (added !== undefined) cpSync(import.meta.filename, join(dir, "runs", folder, added));
      for (const path of readdirSync(dir, { recursive: true, encoding: "utf8" })) {
        utimesSync(join(dir, path), 0, 0);
      }
      return listRemoved(dir);
    };

    expect(await tryWith(name)).toEqual([name]);
    for (const renamed of [`${name}-keep`, `${name}-2`, name.replace(/^\d{4}/, "1999")]) {
      expect(await tryWith(renamed)).toEqual([]);
    }
    for (const added of [
      "notes.md",
      "my-notes/first.md",
      "logs/notes.md",
      "clusters/1/logs/notes.md",
    ]) {
      expect(await tryWith(name, added)).toEqual([]);
    }
  },
);

test("no file that a release has stored is taken for one of the user's", () => {
  const stored = join(repoRoot, "test/stored");
  const results = readdirSync(stored, { recursive: true, encoding: "utf8" }).filter((path) =>
    /^format-\d+\/\w+\/\d[^/]*$/.test(path),
  );
  expect(results.length).toBeGreaterThan(STORED.length);
  expect(results.flatMap((path) => findAddedFile(join(stored, path)) ?? [])).toEqual([]);
});

test.each([
  ["20200101-000000", "config.json", '{"id":"20200101-000000","threads":8}'],
  ["20200101-000000-suite", "results.jsonl", '{"requestsPerSecond":9000}'],
  ["20200101-000000-sweep-merged", "sweep.json", '{"format":1,"command":"make"}'],
  ["20200101-000000", "clusters/1.csv", ""],
])("the folder %s of another tool stays with its %s", async (folder, name, text) => {
  const dir = freshDir();
  const file = join(dir, "runs", folder, name);
  mkdirSync(dirname(file), { recursive: true });
  writeFileSync(file, text);
  utimesSync(file, 0, 0);
  expect(await listRemoved(dir)).toEqual([]);
});

test.runIf(process.platform === "linux").each(["", "/hang", "/results.jsonl"])(
  "a result stays while a command runs that has named it, as RUN%s",
  async (rest) => {
    const dir = createResults();
    const release = holdNamedFolders(["run", `--like=${join(dir, "runs", id(1))}${rest}`]);
    const meanwhile = await listRemoved(dir);
    release();
    expect([meanwhile, await listRemoved(dir)]).toEqual([[2, 6].map(id), [1, 2, 6].map(id)]);
  },
);

test("a removal that cannot write the history has made room for it, and a later one finishes", async () => {
  const dir = createResults();
  const out = join(dir, "runs");
  const page = join(out, id(1), "suite.html");
  writeFileSync(page, "a large page");
  utimesSync(page, 0, 0);

  mkdirSync(join(out, "removed.jsonl"));
  expect((await kvtestHere(["clean", "--yes"], dir)).exitCode).not.toBe(0);
  expect(existsSync(page)).toBe(false);

  rmdirSync(join(out, "removed.jsonl"));
  expect((await kvtestHere(["clean", "--yes"], dir)).exitCode).toBe(0);
  expect([existsSync(join(out, id(1))), listResultFacts(out).length]).toEqual([false, 8]);
});

test.each([
  [["clean", "nowhere"], "nowhere is no directory"],
  [["clean", ".", "--older-than", "soon"], "--older-than"],
  [["report", "--runs", "3"], "requires --bug"],
])("%j is bad input", async (words, cause) => {
  expect(await kvtestHere(words, freshDir())).toMatchObject({
    exitCode: 254,
    stderr: expect.stringContaining(cause),
  });
});
