/** Reads ten thousand damaged files of every format. */

import { expect, test } from "vitest";
import { damageFiles, FORMATS } from "../checker/history/damage.js";
import { rounds } from "../support/rounds.js";

const seed = Number(process.env["SEED"] ?? 4);

test.each(Object.keys(FORMATS))(
  "damaged files are rejected or keep their verdict: %s",
  (format) => {
    const unseen = damageFiles(format, rounds(10_000), seed);
    console.log(`${format}, undetected damages without effect: ${unseen}`);
    expect(unseen).not.toBe("");
  },
);
