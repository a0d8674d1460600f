import { cpSync, mkdirSync, readFileSync, rmSync, symlinkSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { expect, test, vi } from "vitest";
import * as files from "../../src/run/create-run.js";
import { updateIndex } from "../../src/run/update-index.js";
import { freshDir } from "../cli/kvtest.js";

const RECORDED = "runs/gallery/nats-reads-from-a-deposed-leader";
const readIndex = (out: string): string => readFileSync(join(out, "index.html"), "utf8");
const linksOf = (page: string) => [...page.matchAll(/<a href="([^"]*)"/g)].map(([, link]) => link);

function addRun(out: string, id: string, changes: object = {}): void {
  mkdirSync(join(out, id));
  cpSync(join(RECORDED, "config.json"), join(out, id, "config.json"));
  const verdict = JSON.parse(readFileSync(join(RECORDED, "verdict.json"), "utf8")) as object;
  writeFileSync(join(out, id, "verdict.json"), JSON.stringify({ ...verdict, ...changes }));
  writeFileSync(join(out, id, "report.html"), "");
}

function update(out: string): readonly string[] {
  const warnings: string[] = [];
  updateIndex(out, { warning: (text) => void warnings.push(text) });
  return warnings;
}

test("the index lists the runs that exist, newest first, with relative links", () => {
  const out = freshDir();
  for (const id of ["1", "2", "3"]) addRun(out, id);
  symlinkSync("3", join(out, "latest"));
  mkdirSync(join(out, "other"));
  expect(update(out)).toEqual([]);
  for (const text of ["invalid", "nats", "2.10.27", "reads=leader", "partition", "not linearizable"])
    expect(/<tbody>.*<\/tbody>/s.exec(readIndex(out))?.[0]).toContain(text);
  rmSync(join(out, "2"), { recursive: true });
  writeFileSync(join(out, "1", "verdict.json"), "{");
  rmSync(join(out, "1", "report.html"));
  update(out);
  expect(linksOf(readIndex(out))).toEqual(["./3/report.html", "./1/"]);
  expect(readIndex(out)).toContain('data-verdict="no verdict"');
});

test("a run whose verdict has not changed is not read again", () => {
  const out = freshDir();
  addRun(out, "1");
  update(out);
  const first = readIndex(out);
  writeFileSync(join(out, "1", "config.json"), "{}");
  update(out);
  expect(readIndex(out)).toBe(first);
});

test("a run that ends while another writes the index is listed", () => {
  const out = freshDir();
  addRun(out, "1");
  const write = files.writeFileAtomically;
  const spy = vi.spyOn(files, "writeFileAtomically").mockImplementationOnce((file, text) => {
    addRun(out, "2");
    update(out);
    write(file, text);
  });
  update(out);
  spy.mockRestore();
  expect(linksOf(readIndex(out))).toEqual(["./2/report.html", "./1/report.html"]);
});

test("names and texts of a run are escaped, and a link in place of the index is not followed", () => {
  const out = freshDir();
  addRun(out, 'javascript:"><img>', { because: "</script><img>" });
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
  expect(update(out)).toEqual([`${join(out, "index.html")} was not written: another page has this name`]);
  expect(readIndex(out)).toBe("mine");
});
