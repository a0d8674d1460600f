import fs, {
  cpSync,
  existsSync,
  mkdirSync,
  readFileSync,
  rmSync,
  symlinkSync,
  writeFileSync,
} from "node:fs";
import { syncBuiltinESMExports } from "node:module";
import { join } from "node:path";
import { expect, onTestFinished, test, vi } from "vitest";
import { updateIndex, updateIndexAbove } from "../../../src/result/directory/update-index.js";
import type { PageSummary } from "../../../src/result/report/page-summary.js";
import { renderExperimentPage } from "../../../src/result/report/runs-page.js";
import { freshDir, kvtestHere, repoRoot } from "../../cli/kvtest.js";
import { hideFolders } from "../../support/wording.js";

const readIndex = (out: string): string => readFileSync(join(out, "index.html"), "utf8");
const linksOf = (page: string) => [...page.matchAll(/<a href="([^"]*)"/g)].map(([, link]) => link);

function addRun(out: string, id: string, changes: Partial<PageSummary> = {}): void {
  const page = renderExperimentPage({
    kind: "run",
    startedAt: "2020-01-02T03:04:05.678Z",
    status: "invalid",
    title: "Invalid: lost writes",
    because: "Client 1 read nil.",
    tested: "nats 2.10",
    settings: "reads=leader",
    faults: ["partition"],
    above: [],
    facts: [],
    sections: [],
    ...changes,
  });
  mkdirSync(join(out, id));
  writeFileSync(
    join(out, id, changes.kind === undefined ? "report.html" : `${changes.kind}.html`),
    page,
  );
}

/** Without its report, which the gallery has once it has been rendered. */
const copyRun = (name: string, to: string): void =>
  cpSync(join(repoRoot, "runs/gallery", name), to, {
    recursive: true,
    filter: (file) => !file.endsWith(".html"),
  });

function update(out: string): readonly string[] {
  const warnings: string[] = [];
  updateIndex(out, { warning: (text) => void warnings.push(text) });
  return warnings;
}

test("the index lists the pages that exist, newest first, with their times and relative links", () => {
  const out = freshDir();
  addRun(out, "a", { kind: "sweep", startedAt: "2020-03-01T00:00:00.000Z" });
  addRun(out, "b");
  addRun(out, "c", { kind: "suite", startedAt: "2020-02-01T00:00:00.000Z" });
  symlinkSync("b", join(out, "latest"));
  mkdirSync(join(out, "other"));
  expect(update(out)).toEqual([]);
  expect(linksOf(readIndex(out))).toEqual(["./a/sweep.html", "./c/suite.html", "./b/report.html"]);
  for (const text of [
    "Invalid: lost writes",
    "nats 2.10",
    "reads=leader",
    "partition",
    "2020-01-02 03:04:05 UTC",
  ]) {
    expect(/<tbody>.*<\/tbody>/s.exec(readIndex(out))?.[0]).toContain(text);
  }
  rmSync(join(out, "c"), { recursive: true });
  update(out);
  expect(linksOf(readIndex(out))).toEqual(["./a/sweep.html", "./b/report.html"]);
});

test.each([
  "",
  '<meta name="kvtest-summary" content="%">',
  '<meta name="kvtest-summary" content="%7B%7D">',
])("a run whose page is %j is listed without a report", (page) => {
  const out = freshDir();
  mkdirSync(join(out, "1"));
  writeFileSync(join(out, "1", "config.json"), "{}");
  writeFileSync(join(out, "1", "report.html"), page);
  expect(update(out)).toEqual([]);
  expect(linksOf(readIndex(out))).toEqual([]);
  expect(readIndex(out)).toContain("No report");
});

test("a page with very long texts is listed", () => {
  const out = freshDir();
  const long = "💥".repeat(5000);
  addRun(out, "1", {
    title: long,
    because: long,
    tested: long,
    settings: long,
    faults: Array(100).fill(long),
  });
  update(out);
  expect(linksOf(readIndex(out))).toEqual(["./1/report.html"]);
});

test("the index has the headline of the report, also if the stored verdict counts otherwise", async () => {
  const out = freshDir();
  // Its verdict.json is of an earlier version, which listed five violations.
  copyRun("redis-loses-acknowledged-writes", join(out, "1"));
  update(out);
  await kvtestHere(["report", "1"], out);
  const report = readFileSync(join(out, "1", "report.html"), "utf8");
  const [, headline = "no headline"] = /Invalid:<\/span> ([^<]+)/.exec(report) ?? [];
  expect(readIndex(out)).toContain(`Invalid: ${headline}</a>`);
});

test("kvtest report writes the missing reports of a directory of runs, also if one run is damaged", async () => {
  const out = freshDir();
  copyRun("write-skew-under-snapshots", join(out, "missing"));
  addRun(out, "kept");
  mkdirSync(join(out, "damaged"));
  writeFileSync(join(out, "damaged", "config.json"), "{");
  const { exitCode, stdout, stderr } = await kvtestHere(["report", "."], out);
  expect([exitCode, stdout]).toEqual([0, "index.html"]);
  expect(stderr).toContain("damaged has no report");
  expect(new Set(linksOf(readIndex(out)))).toEqual(
    new Set(["./kept/report.html", "./missing/report.html"]),
  );
  expect(readIndex(out)).toContain("Invalid: lost writes");
});

test("the parent of a directory that the user has named gets no index", () => {
  const out = freshDir();
  addRun(out, "results");
  updateIndexAbove(join(out, "results"), { warning: expect.unreachable });
  expect(existsSync(join(out, "index.html"))).toBe(false);
});

test("a run that ends while another writes the index is listed", () => {
  const out = freshDir();
  addRun(out, "1");
  // The second run ends just before the first one moves its index into place.
  const rename = fs.renameSync;
  const spy = vi.spyOn(fs, "renameSync").mockImplementationOnce((from, to) => {
    addRun(out, "2");
    update(out);
    rename(from, to);
  });
  syncBuiltinESMExports();
  onTestFinished(() => {
    spy.mockRestore();
    syncBuiltinESMExports();
  });

  update(out);
  expect(linksOf(readIndex(out))).toEqual(["./2/report.html", "./1/report.html"]);
});

test("names and texts of a run are escaped, and a link in place of the index is not followed", () => {
  const out = freshDir();
  addRun(out, 'javascript:"><img>', {
    title: "<img>",
    because: "</script><img>",
    tested: '"><img>',
    faults: ['"><img>'],
  });
  writeFileSync(join(out, "precious"), "kept");
  symlinkSync("precious", join(out, "index.html"));
  expect(update(out)).toEqual([]);
  expect(readIndex(out)).not.toContain("<img>");
  expect(linksOf(readIndex(out))).toEqual(["./javascript%3A%22%3E%3Cimg%3E/report.html"]);
  expect(readFileSync(join(out, "precious"), "utf8")).toBe("kept");
});

test("another page of that name is kept, with a warning", () => {
  const out = freshDir();
  writeFileSync(join(out, "index.html"), "mine");
  expect(update(out).map(hideFolders)).toMatchInlineSnapshot(`
    [
      "<dir>/index.html was not written: another page has this name",
    ]
  `);
  expect(readIndex(out)).toBe("mine");
});
