import { expect, test } from "vitest";
import {
  completionTypeOf,
  ERRORS,
  type ErrorName,
  isMismatchError,
  isRefusal,
} from "../../../checker/history/outcome.js";

const names = Object.keys(ERRORS) as ErrorName[];

test("a write that may have happened is info, never fail", () => {
  for (const name of ["timeout", "reset", "partial", "no-quorum", "crash"] as const) {
    expect([name, completionTypeOf(name, "write"), completionTypeOf(name, "cas")]).toEqual([
      name,
      "info",
      "info",
    ]);
  }
});

test("a write that was not sent, or was rejected, is fail", () => {
  for (const name of [
    "unreachable",
    "not-leader",
    "mismatch",
    "conflict",
    "bad-request",
    "unsupported",
  ] as const) {
    expect([name, completionTypeOf(name, "write"), completionTypeOf(name, "cas")]).toEqual([
      name,
      "fail",
      "fail",
    ]);
  }
});

test("a read without a reply is fail, since it has no effect", () => {
  for (const name of names) {
    expect([name, completionTypeOf(name, "read"), completionTypeOf(name, "dump")]).toEqual([
      name,
      "fail",
      "fail",
    ]);
  }
});

test.each([
  ["mismatch", true, true],
  ["conflict: try again", true, false],
  ["key-does-not-exist: k", false, true],
  ["error: mismatch", false, false],
  ["mismatched", false, false],
])("only the name of the error %s says whether it is a refusal", (error, refusal, mismatch) => {
  expect([isRefusal(error), isMismatchError(error)]).toEqual([refusal, mismatch]);
});
