import { expect, test } from "vitest";
import { checkHistory } from "../../checker/check-history.js";
import { MODEL_NAMES } from "../../checker/model/models.js";
import { CHECKABLE_NAMES } from "../../src/result/check/check-subject.js";
import { inTurn } from "./history/in-turn.js";

test("a last read under another name is refused, until the user renames it or leaves it out", () => {
  const text = inTurn(
    "read nil -> {0 60 1 40}",
    "transfer {:from 0 :to 1 :amount 5}",
    "final-read nil -> {0 55 1 38}",
  );
  expect(() => checkHistory(text)).toThrowErrorMatchingInlineSnapshot(`
    [Error: invalid history:
    the workload bank does not know final-read (1) (expected transfer or read)
    rename operations or leave them out with --map, or choose what knows them all: --model FILE]
  `);

  const rename = (op: { f: string }) => ({ ...op, f: op.f.replace("final-", "") });
  expect(checkHistory(text, { map: rename }).verdict.status).toBe("invalid");
  const leaveOut = (op: { f: string }) => (op.f === "final-read" ? null : op);
  const result = checkHistory(text, { map: leaveOut });
  expect(result).toMatchObject({ verdict: { status: "valid" } });
  expect(result.notes).toMatchInlineSnapshot(`
    [
      "not checked: 2 records that --map left out: final-read (2)",
    ]
  `);
});

test.each([
  ["set", "remove", "#{}"],
  ["counter", "decrement", "0"],
] as const)("a correct %s with %s is not accused, and the advice works", (model, f, state) => {
  const text = inTurn("add 1", `${f} 1`, `read nil :final? true -> ${state}`);
  expect(() => checkHistory(text)).toThrow(new RegExp(`--model ${model} .*--model FILE`));
  expect(() => checkHistory(text, { workload: { name: model } })).toThrow(`does not know ${f} (1)`);
  expect(checkHistory(text, { model }).verdict.status).toBe("valid");
});

test("no workload and no model passes over an unknown operation", () => {
  const text = inTurn("read nil", "truncate nil", "truncate nil");
  const choices = [
    {},
    ...CHECKABLE_NAMES.map((name) => ({ workload: { name } })),
    ...MODEL_NAMES.map((model) => ({ model })),
  ];
  for (const options of choices) expect(() => checkHistory(text, options)).toThrow("truncate (2)");
});

test("beside transactions, only a first init is known", () => {
  const start = ["init {1 0}", "txn [[:r 1 0] [:w 1 5]]"];
  expect(checkHistory(inTurn(...start)).verdict.status).toBe("valid");
  expect(() => checkHistory(inTurn(...start, "init {1 0}"))).toThrowErrorMatchingInlineSnapshot(`
    [Error: invalid history:
    the workload rw-register does not know init (2) (expected txn)
    rename operations or leave them out with --map, or choose what knows them all: --model FILE]
  `);
  expect(() => checkHistory(inTurn(...start, "reset nil"))).toThrowErrorMatchingInlineSnapshot(`
    [Error: invalid history:
    the workload rw-register does not know reset (1) (expected txn)
    rename operations or leave them out with --map, or choose what knows them all: --model FILE]
  `);
});
