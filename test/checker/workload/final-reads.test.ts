/** Convergence in histories that have final reads instead of the states of the replicas. */

import { expect, test } from "vitest";
import { checkHistory } from "../../../checker/check-history.js";
import { inTurn } from "../history/in-turn.js";

/** `answers`: of the final reads at n1, n2 and so on; null for one that timed out. */
function judge(writes: readonly string[], answers: readonly (string | null)[], argument = "nil") {
  const reads = answers.flatMap((answer, i) => {
    const common = `:process ${i + 1} :f :read :final? true :node "n${i + 1}"`;
    const type = answer === null ? "info" : "ok";
    return [`{${common} :type :invoke :value ${argument}}`, `{${common} :type :${type} :value ${answer ?? argument}}`];
  });
  return checkHistory([inTurn(...writes), ...reads].join("\n"), { claims: ["converges"] }).verdict;
}

test("replicas whose final reads differ have not converged", () => {
  const { status, because } = judge(["add 1", "add 2"], ["[1 2]", "[2]"]);
  expect(status).toBe("invalid");
  expect(because).toContain("The final reads differ: n1 returned [1,2] and n2 returned [2].");
  expect(judge(["add 1", "add 2"], ["3", null, "2"]).status).toBe("invalid");
  expect(judge(["write [:x 1]", "write [:x 2]"], ["[:x 1]", "[:x 2]"], "[:x nil]").status).toBe("invalid");
  expect(judge(["append 1", "append 2"], ["[1 2]", "[2 1]"]).status).toBe("invalid");
});

test("replicas whose final reads agree have converged, whatever the order of a set's elements", () => {
  expect(judge(["add 1", "add 2"], ["[1 2]", "[2 1]"]).status).toBe("valid");
  expect(judge(["add 1", "add -1"], ["0", "nil"]).status).toBe("valid");
  expect(judge(["write 1", "write 2"], ["1", "1"]).status).toBe("valid");
});

test("convergence is unknown if a node or a key was not read at the end", () => {
  expect(judge(["add 1"], ["[1]", "[1]", null]).because).toContain("No final read succeeded at n3");
  expect(judge(["add 1"], ["[1]"]).status).toBe("unknown");
  expect(judge(["write [:x 1]", "write [:y 2]"], ["[:x 1]", "[:x 1]"], "[:x nil]").because).toContain("of key y");
});
