/**
 * Operations from a file read their fields from columns. Models that copy an operation must keep
 * all of them.
 */

import { expect, test } from "vitest";
import { checkLinearizable } from "../../../checker/check-linearizable.js";
import type { Json } from "../../../checker/history/event.js";
import { readHistory } from "../../../checker/history/reader.js";
import { createModel, type ModelName } from "../../../checker/model/models.js";

type Event = readonly [process: number, type: "invoke" | "ok", f: string, value: Json];

const check = (model: ModelName, events: readonly Event[]) => {
  const lines = events.map(([process, type, f, value]) =>
    JSON.stringify({ process, type, f, value }),
  );
  const read = readHistory(`${lines.join("\n")}\n`);
  if (!read.ok) throw new Error(JSON.stringify(read.problems));
  return checkLinearizable(read.history, { model: createModel(model) });
};

const sequential = (
  ...calls: readonly (readonly [f: string, value: Json, result: Json])[]
): readonly Event[] =>
  calls.flatMap(([f, value, result]): Event[] => [
    [0, "invoke", f, value],
    [0, "ok", f, result],
  ]);

test("polls with different results are different operations", () => {
  const inserts = [["insert", 1, 1] as const, ["insert", 2, 2] as const];
  expect(
    check("priority-queue", sequential(...inserts, ["poll", null, 1], ["poll", null, 2])).status,
  ).toBe("valid");
  expect(
    check("priority-queue", sequential(...inserts, ["poll", null, 2], ["poll", null, 1])).status,
  ).toBe("invalid");
});

test("a counterexample shows every operation, even one that was reduced to a few elements", () => {
  const { status, details } = check("set", [
    [0, "invoke", "read", null],
    [1, "invoke", "add", 1],
    [0, "ok", "read", [1]],
    [1, "ok", "add", false],
  ]);
  expect(status).toBe("invalid");
  const [example] = details.counterexamples;
  expect(example?.because).toMatchInlineSnapshot(
    `"the set holds no elements, but client 0's read returned [1], and client 1's add of 1 cannot come before it"`,
  );
  expect(example?.operations.map(({ process, f }) => [process, f])).toEqual([
    [0, "read"],
    [1, "add"],
  ]);
});
