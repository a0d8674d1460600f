/** A variable of the environment may hold words that kvtest uses itself. */

import { expect, test } from "vitest";
import { pairEvents } from "../../checker/history/pair.js";
import { type Checker, judgeHistory, linearizable } from "../../checker/judge.js";
import { createJudgeOptions } from "../../src/check/judge-options.js";
import { NodeStartError } from "../../src/cluster/node.js";
import { describeRunError } from "../../src/config/worker.js";
import { planReference } from "../config/plan-test.js";
import { addSecrets } from "../../src/core/secrets.js";

const WORDS = process.env["JOB_NAME"]!;

test("the message of a failed run keeps the words of kvtest, and no secret", () => {
  addSecrets({ TOKEN: "t0ken-of-run" });
  const message = `${WORDS} at redis://ann:pw@db with t0ken-of-run`;
  expect([new NodeStartError(message), new Error(message)].map(describeRunError)).toEqual([
    `${WORDS} at redis://ann:***@db with ***`,
    "*** at redis://ann:***@db with ***",
  ]);
});

test("a checker that passes on a verdict of kvtest keeps its words, and another does not", () => {
  const own: Checker = { name: "own", check: () => ({ status: "valid", because: WORDS }) };
  const spec = { ...planReference({ simulate: true }).test, checkers: ["linearizable", "own"] };
  const write = { process: 0, f: "write", key: "k", value: 1 };
  const history = pairEvents(
    (["invoke", "ok", "invoke", "ok"] as const).map((type, index) => ({
      ...write,
      type,
      index,
      time: index,
    })),
  );

  const options = createJudgeOptions(spec, { allowVacuous: true, checkers: [linearizable(), own] });
  const reasons = judgeHistory(history, options).verdicts.map(({ because }) => because);
  expect(reasons.slice(-2)).toEqual([expect.stringContaining(WORDS), "***"]);
});
