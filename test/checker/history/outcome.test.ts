import { expect, test } from "vitest";
import { ERRORS, type ErrorName, completionTypeOf } from "../../../checker/history/outcome.js";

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
