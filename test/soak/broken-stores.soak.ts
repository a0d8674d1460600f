/** Every defect of the broken store with ten seeds. Prints how often each exit code occurred. */

import { describe, expect, test } from "vitest";
import { DEFECTS, listExitCodes, testDefect } from "../run/broken-stores.js";
import { rounds } from "../support/rounds.js";

const SEEDS = rounds(10);

describe.concurrent("with the suite of kvtest init", () => {
  test.each(Object.keys(DEFECTS))("a store that %s passes with no seed", async (defect) => {
    const codes: (number | undefined)[] = [];
    for (let seed = 1; seed <= SEEDS; seed++) codes.push((await testDefect(defect, seed)).exitCode);
    console.log(`${defect}: ${codes.join(" ")}`);
    expect(codes.filter((code) => !listExitCodes(defect).includes(code))).toEqual([]);
  });
});
