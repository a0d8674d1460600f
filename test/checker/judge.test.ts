import { expect, test } from "vitest";
import { checkHistory } from "../../checker/check-history.js";
import { findDetails } from "../../checker/checks.js";
import { pairEvents } from "../../checker/history/pair.js";
import { judgeHistory, listModelMistakes, nameViolatedProperty } from "../../checker/judge.js";
import { defineModel } from "../../checker/model/user.js";
import { inTurn } from "./history/in-turn.js";

test("a checker that throws makes the verdict unknown and keeps its stack trace", () => {
  const broken = defineModel<number>({
    name: "broken",
    init: 0,
    step: function divideByZero() {
      throw new Error("division by zero");
    },
    equal: (a, b) => a === b,
    hash: (state) => state,
  });
  const write = { time: 0, process: 0, f: "write", key: "x", value: 1 } as const;
  const history = pairEvents([
    { index: 0, type: "invoke", ...write },
    { index: 1, type: "ok", ...write },
  ]);
  const options = {
    expectedChecks: ["linearizable"],
    plannedFaults: [],
    allowUntested: true,
    convergenceTimeoutMs: 0,
  } as const;
  const judged = judgeHistory(history, {
    ...options,
    model: broken,
    informational: [],
  });
  const { status, verdicts } = judged;
  expect(status).toBe("unknown");
  expect(verdicts).toMatchObject([{ thrown: { stack: expect.stringContaining("divideByZero") } }]);
  expect(verdicts[0]!.because).toMatchInlineSnapshot(
    `"the checker failed: the model broken failed in step at write (#0): division by zero"`,
  );

  // A mistake of the model ends the command as invalid input, and limits get no figures from it.
  expect(listModelMistakes(judged)).toEqual([expect.stringContaining("division by zero")]);
  expect(listModelMistakes({ ...judged, status: "invalid" })).toEqual([]);
  expect(findDetails(verdicts, "linearizable")).toBeNull();

  const undecided = judgeHistory(history, { expectedChecks: ["bank"] });
  expect(listModelMistakes(undecided)).toEqual([]);
  expect(undecided.verdicts.find(({ checker }) => checker === "bank")!.details).toBeNull();
  expect(findDetails(undecided.verdicts, "completed")).toBeNull();
});

test("a violation names only the expectations that are violated", () => {
  const consistency = ["strong-read-committed", "strong-session-serializable"];
  const { verdict } = checkHistory(
    inTurn("txn [[:append 3 1]]", "txn [[:r 3 nil]] -> [[:r 3 []]]"),
    {
      workload: { consistency },
    },
  );
  expect(nameViolatedProperty(verdict.verdicts[0]!)).toBe("strong-session-serializable");
  const stale = checkHistory(inTurn("write 1", "read nil"), {
    consistency: ["monotonic-reads", "read-your-writes"],
  });
  expect(
    nameViolatedProperty(stale.verdict.verdicts.find(({ checker }) => checker === "consistency")!),
  ).toBe("read-your-writes");
});
