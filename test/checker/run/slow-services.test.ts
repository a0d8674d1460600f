/**
 * How long a node went without a kind of operation after a fault, and what a limit makes of that.
 */

import { expect, test } from "vitest";
import { listRefusalKinds } from "../../../checker/run/services.js";
import { createLimitChecker } from "../../../src/result/check/limits.js";
import { call, fault, type Line, note, toHistory } from "./complete-run.js";

const cas = (node: string) => call(node, "cas", [1, 1]);
function fail(node: string, f: string, error: string): readonly Line[] {
  const [invocation, completion] = call(node, f, [1, 1], "fail");
  return [invocation!, { ...completion, error }];
}
function probe(kind: string, error?: string, route = "routed"): readonly Line[] {
  const line = { process: -1, f: "probe", key: "probeW2", value: { kind, route }, node: "n2" };
  return [
    { ...line, type: "invoke" },
    error === undefined ? { ...line, type: "ok" } : { ...line, type: "fail", error },
  ];
}

/**
 * Each sign takes a second. In each, n1 serves a read and a write, so the cluster has no outage.
 */
const SIGNS: Record<string, readonly Line[]> = {
  "(": fault("f1", "begin"),
  ")": [...fault("f1", "end"), ...note("reverted")],
  "[": fault("f2", "begin", "pause"),
  "]": fault("f2", "end", "pause"),
  "1": cas("n1"),
  "2": cas("n2"),
  "-": fail("n2", "cas", "not-leader"),
  "3": fail("n3", "cas", "not-leader"),
  c: fail("n2", "cas", "conflict"),
  m: fail("n2", "cas", "mismatch"),
  a: fail("n2", "acquire", "not-leader"),
  t: fail("n2", "acquire", "mismatch"),
  r: fail("n2", "read", "not-leader"),
  P: probe("cas"),
  p: probe("cas", "conflict"),
  q: probe("read", "timeout"),
  d: probe("cas", "not-leader", "direct"),
};

function check(picture: string, limit: string) {
  const start = [
    ...note("start", { serving: ["n1", "n2", "n3"] }),
    ...note("baseline", { services: [{ node: "n2", kind: "read" }] }),
  ];
  const seconds = [start, ...picture.split("").map((sign) => SIGNS[sign]!)].map((lines, second) =>
    [...lines, ...call("n1", "write", 1), ...call("n1", "read", 1)].map((line, i) => ({
      ...line,
      time: second * 1e9 + i,
    })),
  );
  return createLimitChecker(limit).check(toHistory(...seconds), { verdicts: [], lostWrites: null });
}

test.each([
  ["failures count until the first success", "12(2)1--2-", "writes", 3],
  ["failures count until the end if nothing succeeds", "12(-)--", "writes", 2],
  ["a failure after a success does not count", "12(-)2--", "writes", 0],
  ["the failures of the next fault do not count", "12(-)-[---]2", "writes", 1],
  ["a kind that one node served may move", "2(1)-1--", "writes", 1],
  ["a node owes nothing that it did not serve before", "123(-)33", "writes", 0],
  ["a refused cas is neither a success nor a failure", "12(-)m-m2", "writes", 2],
  ["a lock that is taken is an answer", "t(a)ata", "writes", 1],
  ["the conflict of a probe is a failure", "12(-)-pP-", "writes", 2],
  ["a probe that ignores the routing of the clients does not count", "12(-)-dd2", "writes", 1],
  ["a failed cas does not count for reads", "12(-)r-p", "reads", 1],
  ["a failed read does not count for writes", "12(-)-rq", "writes", 1],
  ["a failed probe counts for reads", "12(-)rq", "reads", 2],
])("%s", (_, picture, kind, seconds) => {
  const { details } = check(picture, `recovery of ${kind} < 9s`);
  expect(details).toEqual({ value: expect.closeTo(1000 * seconds) });
});

test.each([
  ["12(-)cc2c", "< 2500ms", "valid"],
  ["12(-)ccc2", "< 2500ms", "unknown"],
  ["12(-)c2[-]ccc2", "< 2500ms", "unknown"],
  ["12(-)ccc2[-]c2", "< 2500ms", "unknown"],
  ["12(-)c2[-]ccc2", "< 2500ms during kill", "valid"],
  ["12(-)ccc2", "of reads < 2500ms", "valid"],
  ["12(-)cc-c2", "< 2500ms", "invalid"],
])("with the conflicts of %s, a recovery %s is %s", (picture, limit, status) => {
  expect(check(picture, `recovery ${limit}`).status).toBe(status);
});

test("a missed limit names the node and the kind that were slow", () => {
  expect(check("12(-)--2", "recovery < 1s").because).toContain("(n2 served no cas)");
});

test("a client that waits for longer than any request fails misses the limit", () => {
  const write = (type: string) => call("n1", "write", 1, type);
  const history = toHistory(
    note("start"),
    write("ok"),
    SIGNS["("]!,
    write("fail"),
    SIGNS[")"]!,
    write("fail"),
    write("ok"),
  );
  const found = { verdicts: [], lostWrites: null };
  expect(createLimitChecker("recovery < 300ms").check(history, found).status).toBe("invalid");
});

test("the refusal of an update shows no service", () => {
  expect(["cas", "delete", "write", "txn"].flatMap(listRefusalKinds)).toEqual([]);
});
