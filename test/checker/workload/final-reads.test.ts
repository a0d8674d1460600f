/** Convergence in histories that have final reads instead of the states of the replicas. */

import { expect, test } from "vitest";
import { checkHistory } from "../../../checker/check-history.js";
import { explainFindings } from "../../../src/result/diagnosis/diagnosis-text.js";
import { diagnose } from "../../../src/result/diagnosis/violations.js";
import { events, inTurn } from "../history/in-turn.js";

/** `answers`: of the final reads at n1, n2 and so on; null for one that timed out. */
function judge(writes: readonly string[], answers: readonly (string | null)[], argument = "nil") {
  const reads = answers.flatMap((answer, i) => {
    const common = `:process ${i + 1} :f :read :final? true :node "n${i + 1}"`;
    const type = answer === null ? "info" : "ok";
    return [
      `{${common} :type :invoke :value ${argument}}`,
      `{${common} :type :${type} :value ${answer ?? argument}}`,
    ];
  });
  return checkHistory([inTurn(...writes), ...reads].join("\n"), { expectedChecks: ["converges"] })
    .verdict;
}

test("replicas whose final reads differ have not converged", () => {
  const { status, because } = judge(["add 1", "add 2"], ["[1 2]", "[2]"]);
  expect(status).toBe("invalid");
  expect(because).toMatchInlineSnapshot(
    `"reads diverged: The final reads differ: n1 returned [1,2] and n2 returned [2]."`,
  );
  expect(judge(["add 1", "add 2"], ["3", null, "2"]).status).toBe("invalid");
  expect(judge(["write [:x 1]", "write [:x 2]"], ["[:x 1]", "[:x 2]"], "[:x nil]").status).toBe(
    "invalid",
  );
  expect(judge(["append 1", "append 2"], ["[1 2]", "[2 1]"]).status).toBe("invalid");
});

test("replicas whose final reads agree have converged, whatever the order of a set's elements", () => {
  expect(judge(["add 1", "add 2"], ["[1 2]", "[2 1]"]).status).toBe("valid");
  expect(judge(["add 1", "add -1"], ["0", "nil"]).status).toBe("valid");
  expect(judge(["write 1", "write 2"], ["1", "1"]).status).toBe("valid");
});

test("convergence is unknown if a node or a key was not read at the end", () => {
  expect(judge(["add 1"], ["[1]", "[1]", null]).because).toMatchInlineSnapshot(
    `"undecided whether the nodes converge: No final read succeeded at n3 after the last write."`,
  );
  expect(judge(["add 1"], ["[1]"]).status).toBe("unknown");
  expect(
    judge(["write [:x 1]", "write [:y 2]"], ["[:x 1]", "[:x 1]"], "[:x nil]").because,
  ).toContain("of key y");
});

const timeOut = (operation: string): string =>
  events(`9 invoke ${operation}`, `9 info ${operation}`);

/** A final read at node n1 or n2, such as `get [:x nil] -> [:x 1]`. */
const readAt = (node: number, read: string): string =>
  inTurn(read).replaceAll(":process 0", `:process ${node} :final? true :node "n${node}"`);

const check = (...parts: string[]) =>
  checkHistory(parts.join("\n"), { expectedChecks: ["converges"] });

test.each([
  ["write 1", "write 8", "1", "8", "unknown"],
  ["write 1", "write 8", "8", "1", "unknown"],
  ["write 1", "write 8", "1", "nil", "invalid"],
  ["write 1", "write 8", "8", "8", "valid"],
  ["write 1", "cas [1 8]", "1", "8", "unknown"],
  ["write 1", "cas [1 8]", "1", "nil", "invalid"],
  ["put 1", "delete nil", "1", "nil", "unknown"],
  ["add 1", "add 2", "[1]", "[2 1]", "unknown"],
  ["add 1", "add 2", "[2]", "[2 1]", "invalid"],
  ["add 5", "add 2", "5", "7", "unknown"],
  ["add 5", "add 2", "0", "7", "invalid"],
  ["append 1", "append 2", "[1]", "[1 2]", "unknown"],
  ["append 1", "append 2", "nil", "[1 2]", "invalid"],
])(
  "after %s and a %s that timed out, final reads of %s and %s are %s",
  (write, late, first, second, status) => {
    const reads = [readAt(1, `read nil -> ${first}`), readAt(2, `read nil -> ${second}`)];
    expect(check(inTurn(write), timeOut(late), ...reads).verdict.status).toBe(status);
  },
);

test("a write that timed out excuses a difference only until a read has shown that it took effect", () => {
  const writes = [inTurn("write 1"), timeOut("write 8")];
  const round = [readAt(1, "read nil -> 1"), readAt(2, "read nil -> 8")];
  expect(check(...writes, ...round).verdict.because).toMatchInlineSnapshot(
    `"undecided whether the nodes converge: The final reads differ: n1 returned 1 and n2 returned 8. A write of unknown outcome may have taken effect only then. Wait, and read every node again."`,
  );
  expect(check(...writes, ...round, ...round).verdict.status).toBe("invalid");
  // The first round may have seen the other write of 8.
  expect(check(inTurn("write 8"), ...writes, ...round, ...round).verdict.status).toBe("unknown");
});

test("a difference that a timeout explains does not hide one that it cannot explain", () => {
  const reads = ["8", "1", "nil"].map((answer, i) => readAt(i + 1, `read nil -> ${answer}`));
  expect(check(inTurn("write 1"), timeOut("write 8"), ...reads).verdict.because).toContain(
    "n2 returned 1 and n3 returned null",
  );
});

test("the picture of final reads that differ shows what they returned", () => {
  const reads = [readAt(1, "get [:x nil] -> [:x 1]"), readAt(2, "get [:x nil] -> [:x 2]")];
  const { violations } = diagnose(check(inTurn("put [:x 1]", "put [:x 2]"), ...reads));
  expect(explainFindings(violations, 100).join("\n")).toMatch(/\|-get 1-\|\n.*\|-get 2-\|/);
});

test.each([
  ["scan [nil nil] -> {:a 1 :b 2}", "valid"],
  ["scan [nil nil] -> [[:b 2] [:a 1]]", "valid"],
  ["scan [nil nil] -> {:a 1}", "invalid"],
  ["scan [nil nil] -> {:a 1 :b 3}", "invalid"],
  ["get [:b nil] -> [:b nil]", "invalid"],
  // These say nothing about b.
  ["scan [:a :b] -> {:a 1}", "unknown"],
  ["scan [nil nil 1] -> {:a 1}", "unknown"],
  ["scan [nil nil] -> nil", "unknown"],
])("a final scan of all rows at one node and %s at another are %s", (read, status) => {
  const reads = [readAt(1, "scan [nil nil] -> {:a 1 :b 2}"), readAt(2, read)];
  expect(check(inTurn("put [:a 1]", "put [:b 2]"), ...reads).verdict.status).toBe(status);
});
