import * as fc from "fast-check";
import { expect, test } from "vitest";
import { UsageError } from "../../../src/core/usage-error.js";
import {
  type Candidate,
  chooseParts,
  describeLeftOut,
} from "../../../src/search/record/choose-parts.js";

/** A part of a search. Those with other options belong to another, and `isOld` ones to other code. */
interface Started {
  readonly index: number;
  readonly option: string;
  readonly isOld: boolean;
}

/** The folder of each part is its position in the order of their starts. */
const toCandidate = ({ index, option, isOld }: Started, position: number): Candidate => ({
  dir: String(position),
  header: {
    kind: "header",
    format: 3,
    writer: "suite",
    version: "1",
    startedAt: new Date(1000 * position).toISOString(),
    dir: "",
    file: isOld ? "old" : "present",
    seed: position,
    part: { index, count: 3 },
    options: [option],
    tests: [],
  },
});

function choose(parts: readonly Started[]): readonly string[] | "unclear" {
  try {
    const { files, leftOut } = chooseParts(parts.map(toCandidate).toReversed(), [
      ({ file }) => (file === "old" ? "other code" : null),
    ]);
    expect(files.length + leftOut.length).toBe(parts.length);
    return files.map(({ dir }) => dir).toSorted();
  } catch (error) {
    if (error instanceof UsageError) return "unclear";
    throw error;
  }
}

/** All ways to cut a list into pieces. */
function listCuts<Item>(items: readonly Item[]): Item[][][] {
  if (items.length === 0) return [[]];
  return items.flatMap((_, i) =>
    listCuts(items.slice(i + 1)).map((rest) => [items.slice(0, i + 1), ...rest]),
  );
}

/** Tries every way in which the fewest searches, one after the other, can have started these parts. */
function chooseSlowly(parts: readonly Started[]): readonly string[] | "unclear" {
  const all = parts.map((part, position) => ({ ...part, position }));
  const present = all.some(({ isOld }) => !isOld) ? all.filter(({ isOld }) => !isOld) : all;
  const alike = present.filter(({ option }) => option === present.at(-1)!.option);

  const possible = listCuts(alike).filter((searches) =>
    searches.every((search) => new Set(search.map(({ index }) => index)).size === search.length),
  );
  const fewest = Math.min(...possible.map(({ length }) => length));
  const lasts = possible.filter(({ length }) => length === fewest).map((one) => one.at(-1)!);
  const latest = lasts[0]!;
  const startedSince = present.filter(({ position }) => position >= latest[0]!.position);
  const isClear = [...lasts, startedSince].every(({ length }) => length === latest.length);
  return isClear ? latest.map(({ position }) => String(position)) : "unclear";
}

test("a merge takes the latest search of the present code, unless the order of the parts allows two", () => {
  const started = fc.record({
    index: fc.nat(2),
    option: fc.constantFrom("short", "short", "short", "long"),
    isOld: fc.constantFrom(false, false, true),
  });
  const seen = new Set<number | string>();
  fc.assert(
    fc.property(fc.array(started, { minLength: 1, maxLength: 8 }), (parts) => {
      const chosen = choose(parts);
      expect(chosen).toEqual(chooseSlowly(parts));
      seen.add(chosen === "unclear" ? chosen : chosen.length);
    }),
    { numRuns: 500 },
  );
  expect(seen).toEqual(new Set([1, 2, 3, "unclear"]));
});

test.each<[string, number[], string[] | string]>([
  ["a whole search replaces the one before", [0, 1, 2, 2, 0, 1], ["3", "4", "5"]],
  ["a part that ran again does not complete the search before", [0, 1, 2, 2], ["3"]],
  ["a part may begin a new search, or repeat one of the last", [0, 1, 2, 0], "unclear"],
])("%s", (_, indexes, chosen) => {
  expect(choose(indexes.map((index) => ({ index, option: "", isOld: false })))).toEqual(chosen);
});

test("what is left out is named in one line, with each reason once", () => {
  const leftOut = ["a.go has changed", "an earlier search", "a.go has changed"].map((why, i) => ({
    file: toCandidate({ index: 0, option: "", isOld: false }, i),
    why,
  }));
  expect([describeLeftOut(leftOut), describeLeftOut([])]).toEqual([
    "left out: 0 and 2 (a.go has changed); 1 (an earlier search)",
    null,
  ]);
});

test("a part that is left out because it differs is not called an earlier search", () => {
  const parts = ["--for 1m", "--for 5m"].map((option, index) => ({ index, option, isOld: false }));
  const { leftOut } = chooseParts(parts.map(toCandidate), []);

  expect(leftOut.map(({ why }) => why)).toEqual(["another search: options --for 1m, not --for 5m"]);
});
