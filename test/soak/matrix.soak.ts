/**
 * Compares what every configuration of the reference store promises with many runs, and prints a
 * table. Simulated unless REAL=1. ROW: part of the names to test.
 */

import { rmSync } from "node:fs";
import { join } from "node:path";
import { expect, test } from "vitest";
import type { RunVerdict } from "../../checker/index.js";
import { toOptions } from "../../src/config/axes.js";
import { formatOptions } from "../../src/config/options.js";
import { readHistoryFile } from "../../src/result/directory/history-file.js";
import { MATRIX_FAULTS } from "../../src/store/reference/modes/promises.js";
import { freshDir, kvtestHere } from "../cli/kvtest.js";
import {
  findProperties,
  isAnyViolated,
  type MatrixOutcome,
} from "../store/reference/server/matrix/outcome.js";
import { COMMON_FLAGS, MATRIX_ROWS, toSetting } from "../store/reference/server/matrix/rows.js";
import { buildMatrix, formatMatrixMarkdown } from "../store/reference/server/matrix/table.js";
import { rounds } from "../support/rounds.js";

const { REAL, ROW = "" } = process.env;
const simulated = REAL !== "1";
/** The runs for each configuration and fault. */
const seeds = rounds(3);

test("no configuration violates what it promises", { timeout: 6 * 3_600_000 }, async () => {
  const rows = MATRIX_ROWS.filter(({ name }) => name.includes(ROW));
  const cells = rows.flatMap((row) => MATRIX_FAULTS.map((fault) => ({ row, fault })));
  const out = freshDir();
  const outcomes: MatrixOutcome[] = [];
  for (const [setting, { row, fault }] of cells.entries()) {
    for (let repeat = 0; repeat < seeds; repeat++) {
      const flags = {
        ...COMMON_FLAGS,
        timeLimit: "2",
        ...toSetting(row, fault),
        seed: String(1 + repeat),
      };
      const ended = await kvtestHere([
        "run",
        ...formatOptions(toOptions(flags)),
        "--out",
        out,
        ...(simulated ? ["--simulate"] : []),
        "--json",
      ]);
      expect(ended.exitCode, ended.stderr).toBeLessThanOrEqual(2);
      const { dir, ...verdict } = JSON.parse(ended.stdout) as RunVerdict & { readonly dir: string };
      const read = await readHistoryFile(join(dir, "history.jsonl"), { allowTruncatedTail: false });
      if (!read.ok) throw new Error(`${dir}: cannot read the history`);
      const properties = findProperties({ history: read.history, verdict });
      if (!isAnyViolated(properties)) rmSync(dir, { recursive: true });
      outcomes.push({
        setting,
        repeat,
        dir: isAnyViolated(properties) ? dir : null,
        ...properties,
      });
    }
  }
  const matrix = buildMatrix(cells, outcomes, { seeds, simulated });
  console.log(formatMatrixMarkdown(matrix));
  expect(rows.length).toBeGreaterThan(0);
  expect(matrix.broken).toEqual([]);
  rmSync(out, { recursive: true });
});
