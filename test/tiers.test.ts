/** No test may be left out of `.ci/run full`. */

import { readdirSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { range, uniq } from "es-toolkit";
import { expect, test } from "vitest";

const read = (file: string): string => readFileSync(join(import.meta.dirname, file), "utf8");

const FILES = readdirSync(import.meta.dirname, { recursive: true, encoding: "utf8" }).map((file) =>
  file.replaceAll("\\", "/"),
);

const ROWS = read("tiers.txt")
  .split("\n")
  .filter((line) => line.trim() !== "" && !line.startsWith("#"))
  .map((line) => {
    const [tier = "", , file = "", ...needs] = line.trim().split(/\s+/);
    return { tier, file, needs };
  });

test("each system test has exactly one row in tiers.txt", () => {
  expect(ROWS.map(({ file }) => file).sort()).toEqual(
    FILES.filter((file) => file.endsWith(".system.ts")).sort(),
  );
});

test("the shares are numbered from 1 without a gap, and it is the turn of one of them", () => {
  const shares = uniq(ROWS.map(({ tier }) => tier))
    .filter((tier) => tier !== "smoke" && tier !== "timed")
    .map(Number);

  expect(shares.toSorted((a, b) => a - b)).toEqual(range(1, shares.length + 1));
  expect(shares).toContain(Number(read("../.ci/turn")));
});

test("every program that a row needs is one that CI can install", () => {
  const known = read("../.ci/programs.txt")
    .split("\n")
    .map((line) => line.split(" ")[0]);

  expect(ROWS.flatMap(({ needs }) => needs).filter((need) => !known.includes(need))).toEqual([]);
});

test("a file with tests has a name under which it runs, or is imported by another", () => {
  const sources = FILES.filter((file) => file.endsWith(".ts"));
  const texts = sources.map(read);
  const runs = (file: string): boolean =>
    /\.(test|system|corpus)\.ts$/.test(file) || /^soak\/.*\.soak\.ts$/.test(file);
  const isImported = (file: string): boolean => {
    const name = `/${file.split("/").at(-1)!.replace(/ts$/, "js")}"`;
    return texts.some((text) => text.includes(name));
  };
  const hasTests = (text: string): boolean => /^(test|longTest|describe|oneIn)[.(]/m.test(text);

  expect(
    sources.filter((file, i) => hasTests(texts[i]!) && !runs(file) && !isImported(file)),
  ).toEqual([]);
});
