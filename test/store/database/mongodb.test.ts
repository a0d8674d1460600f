/** What the definition of MongoDB decides without a server. */

import { MongoNetworkError, MongoServerError, MongoWriteConcernError } from "mongodb";
import { expect, test } from "vitest";
import { mongodb } from "../../../src/store/database/known/mongodb.js";
import { classify } from "../../../src/store/database/known/mongodb-client.js";

test("only an error with which the server refuses a write is definite", () => {
  const serverError = (code: number) => new MongoServerError({ message: "", code });
  expect([10_107, 112, 11_000].map((code) => classify(serverError(code)))).toEqual([
    "not-leader",
    "conflict",
    "conflict",
  ]);
  // InterruptedDueToReplStateChange, PrimarySteppedDown, InterruptedAtShutdown, MaxTimeMSExpired
  expect([11_602, 189, 11_600, 50].map((code) => classify(serverError(code)))).toEqual([
    null,
    null,
    null,
    null,
  ]);
  expect(classify(new MongoNetworkError("connection closed"))).toBeNull();
});

test("a write whose write concern failed is indefinite, also with the code of a refusal", () => {
  const error = new MongoWriteConcernError({
    ok: 1,
    writeConcernError: { code: 10_107, errmsg: "not primary" },
  });
  expect([error.code, classify(error)]).toEqual([10_107, null]);
});

test.each([
  ["majority", "linearizable", "primary", "linearizable", "snapshot-isolation", true],
  ["majority", "linearizable", "nearest", "linearizable", "snapshot-isolation", true],
  ["majority", "majority", "primary", null, "read-committed", true],
  ["majority", "majority", "nearest", null, null, true],
  ["majority", "local", "primary", null, null, true],
  ["1", "linearizable", "primary", null, null, false],
  ["3", "linearizable", "primary", null, null, false],
] as const)(
  "w=%s, readConcern=%s, readPreference=%s promises %s registers and %s transactions",
  (w, readConcern, readPreference, registers, transactions, underFaults) => {
    const { promises } = mongodb({ w, j: "false", readConcern, readPreference });
    expect(promises).toMatchObject({ registers, transactions, underFaults });
  },
);
