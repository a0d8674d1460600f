import { expect, test } from "vitest";
import { checkHistory } from "../../checker/check-history.js";
import { diagnose } from "../../src/diagnosis/violations.js";
import { inTurn } from "../checker/history/in-turn.js";

test.each([
  ["at unknown nodes", "stale read", "", ""],
  ["at another node", "stale read", ':node "n1"', ':node "n2"'],
  ["at the node that acknowledged it", "lost write", ':node "n1"', ':node "n1"'],
  ["as final reads", "lost write", "", ":final? true"],
])("imported reads that miss a write %s show a %s", (_, pattern, ofWrite, ofRead) => {
  const name = (write: string, read: string): string => {
    const text = inTurn(`${write} ${ofWrite}`, `${read} ${ofRead}`, `${read} ${ofRead}`);
    return diagnose(checkHistory(text)).violations[0]!.violation.pattern;
  };
  expect(name("write 1", "read nil")).toBe(pattern);
  expect(name("txn [[:append :x 1]]", "txn [[:r :x []]]")).toBe(pattern);

  const text = inTurn(`txn [[:append :x 1]] ${ofWrite}`, `txn [[:r :x []]] ${ofRead}`);
  const count = pattern === "lost write" ? 1 : 0;
  expect(checkHistory(text).verdict.lostWrites).toEqual({ count, possibly: 1 - count });
});
