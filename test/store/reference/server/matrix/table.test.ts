import { expect, test } from "vitest";
import type { Validity } from "../../../../../checker/index.js";
import { toOptions } from "../../../../../src/config/axes.js";
import {
  MATRIX_FAULTS,
  type MatrixRowSpec,
  PROPERTIES,
} from "../../../../../src/store/reference/modes/promises.js";
import { listProblems } from "../../../../config/plan-test.js";
import type { MatrixOutcome } from "./outcome.js";
import { COMMON_FLAGS, MATRIX_ROWS, toSetting } from "./rows.js";
import { buildMatrix, formatMatrixMarkdown } from "./table.js";

const ROW: MatrixRowSpec = {
  name: "a store",
  settings: { mode: "abd" },
  promises: { linearizable: MATRIX_FAULTS, survives: ["none"] },
};
const ROWS_UNDER_FAULT = MATRIX_FAULTS.map((fault) => ({ row: ROW, fault }));

/** An outcome in which all properties are valid, except for the given ones. */
const outcome = (
  setting: number,
  repeat: number,
  exceptions: Partial<Record<string, Validity>> = {},
  inconclusive = false,
): MatrixOutcome => ({
  setting,
  repeat,
  inconclusive,
  dir: Object.values(exceptions).includes("invalid") ? `runs/r${setting}-${repeat}` : null,
  findings: Object.fromEntries(
    PROPERTIES.map((property) => [
      property,
      { status: exceptions[property] ?? "valid", because: `because of ${repeat}` },
    ]),
  ) as MatrixOutcome["findings"],
});

test("the table marks promises that hold, lists violated ones, and counts violations of unpromised properties", () => {
  const outcomes = MATRIX_FAULTS.flatMap((_, setting) => [
    outcome(setting, 0, setting === 1 ? { linearizable: "invalid" } : {}),
    outcome(setting, 1, setting > 2 ? { converges: "invalid" } : {}),
  ]);
  const matrix = buildMatrix(ROWS_UNDER_FAULT, outcomes, { seeds: 2 });
  const [, , row = ""] = formatMatrixMarkdown(matrix).split("\n");
  expect(row.split("|").map((cell) => cell.trim())).toEqual([
    "",
    "a store",
    "✓ **✗1** ✓ ✓ ✓",
    "0 0 0 0 0",
    "0 0 0 1 1",
    "✓ 0 0 0 0",
    "",
  ]);
  expect(matrix.broken).toEqual([
    "a store: linearizable, partition, in 1: because of 0 (runs/r1-0)",
  ]);
  expect(matrix.neverViolated).toMatchInlineSnapshot(`
    [
      "a store: session guarantees (no fault, partition, kill, pause, delay)",
      "a store: acknowledged writes survive (partition, kill, pause, delay)",
    ]
  `);
  expect(matrix.missing).toBe(0);
});

test("inconclusive and unknown runs do not count as valid, but their violations count", () => {
  const outcomes = MATRIX_FAULTS.map((_, setting) => {
    if (setting === 0) return outcome(setting, 0, {}, true);
    return setting === 1
      ? outcome(setting, 0, { linearizable: "unknown" })
      : outcome(setting, 0, { linearizable: "invalid" }, true);
  });
  const matrix = buildMatrix(ROWS_UNDER_FAULT, outcomes, { seeds: 1 });
  expect(formatMatrixMarkdown(matrix).split("\n")[2]).toContain("? ? **✗1** **✗1** **✗1**");
  expect(matrix.rows[0]!.cells.linearizable[0]).toMatchObject({ judged: 0, inconclusive: 1 });
});

test("missing runs are reported", () => {
  const matrix = buildMatrix(ROWS_UNDER_FAULT, [outcome(0, 0)], { seeds: 3 });
  expect(matrix.missing).toBe(14);
  expect(formatMatrixMarkdown(matrix)).toContain("Incomplete: 14 runs are missing.");
});

test("every row is a valid and distinct configuration, and every promise names known faults", () => {
  const texts = new Set<string>();
  for (const row of MATRIX_ROWS) {
    for (const fault of MATRIX_FAULTS) {
      const given = { ...COMMON_FLAGS, ...toSetting(row, fault) };
      expect(listProblems(toOptions(given)), row.name).toEqual([]);
    }
    texts.add(JSON.stringify(row.settings));
  }
  expect(texts.size).toBe(MATRIX_ROWS.length);
  expect(new Set(MATRIX_ROWS.map(({ name }) => name)).size).toBe(MATRIX_ROWS.length);
});

test("a row with a different load lists its flags", () => {
  const row: MatrixRowSpec = { ...ROW, load: { "workload.keys": "2", replicationDelay: "0..100" } };
  const matrix = buildMatrix([{ row, fault: "none" }], [outcome(0, 0)], { seeds: 1 });
  expect(formatMatrixMarkdown(matrix)).toContain(
    "\n- a store: --replication-delay 0..100 --set workload.keys=2\n",
  );
  expect(toSetting(row, "kill")).toEqual({
    mode: "abd",
    "set workload.keys": "2",
    replicationDelay: "0..100",
    nemesis: "kill",
  });
});
