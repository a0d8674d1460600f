/** Which budget a check gets decides between a verdict and "unknown". */

import { expect, test } from "vitest";
import type { Json } from "../../checker/history/event.js";
import { judgeBeginning, judgeHistory } from "../../checker/judge.js";
import { longTest } from "../support/long-tests.js";
import { call, toHistory } from "./run/complete-run.js";

longTest("a model that is expected gets a longer search than one that is only shown", () => {
  // With this seed, the search needs a little more than the smaller budget.
  let state = 45;
  const draw = (count: number): number => (state = (state * 16_807) % 2_147_483_647) % count;
  const held = new Map<string, number>();
  const serial = Array.from({ length: 80 }, () => {
    const place = { process: draw(6), key: `k${draw(3)}` };
    const f = draw(2) === 1 ? "read" : "write";
    if (f === "write") held.set(place.key, draw(5));
    return call("n1", f, held.get(place.key) ?? null).map((line) => ({ ...line, ...place }));
  });
  const history = toHistory(serial.flat().sort((a, b) => a.process - b.process));

  const options = { consistency: ["sequential"], informational: ["consistency"] as const };
  expect(judgeHistory(history, { ...options, expectedChecks: ["consistency"] }).status).toBe(
    "valid",
  );
  expect(judgeHistory(history, { ...options, expectedChecks: [] }).verdicts[0]!.status).toBe(
    "unknown",
  );
});

test("a check of transactions during the run has a budget of its own", () => {
  const transact = (process: number, ...steps: Json[]) =>
    call("n1", "txn", steps).map((line) => ({ ...line, process, key: null }));
  const history = toHistory(
    transact(0, ["w", "x", 1], ["w", "y", 1]),
    transact(1, ["r", "x", 1], ["w", "y", 2]),
    transact(2, ["r", "y", 1], ["w", "x", 2]),
  );

  const workload = { name: "rw-register", consistency: ["serializable"], stepsMax: 0 } as const;
  const options = { expectedChecks: ["isolation"], workload } as const;
  expect(judgeHistory(history, options).status).toBe("unknown");
  expect(judgeBeginning(history, options, true).proven[0]?.status).toBe("invalid");
});
