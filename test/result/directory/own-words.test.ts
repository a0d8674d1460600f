/** A variable of the environment may hold words that kvtest uses itself. */

import { rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { execa } from "execa";
import { expect, onTestFinished, test } from "vitest";
import { pairEvents } from "../../../checker/history/pair.js";
import { defineModel, INCONSISTENT } from "../../../checker/index.js";
import { type Checker, judgeHistory, linearizable } from "../../../checker/judge.js";
import { NodeStartError } from "../../../src/cluster/node.js";
import { loadDatabase } from "../../../src/config/load.js";
import { requireResolved } from "../../../src/config/resolve-test.js";
import { addSecrets, hideValues } from "../../../src/core/secrets.js";
import { requireValue } from "../../../src/core/usage-error.js";
import { createJudgeOptions } from "../../../src/result/check/judge-options.js";
import { describeRunError } from "../../../src/run/placement/worker.js";
import { freshDir, program } from "../../cli/kvtest.js";
import { planReference } from "../../config/plan-test.js";
import { longTest } from "../../support/long-tests.js";

const WORDS = process.env["JOB_NAME"]!;

test("the message of a failed run keeps the words of kvtest, and no secret", () => {
  addSecrets({ TOKEN: "t0ken-of-run" });
  const message = `${WORDS} at redis://ann:pw@db with t0ken-of-run`;
  expect([new NodeStartError(message), new Error(message)].map(describeRunError)).toEqual([
    `${WORDS} at redis://ann:***@db with ***`,
    "*** at redis://ann:***@db with ***",
  ]);
});

test("the assignments of a script for Redis are no secrets, unless their names say so", async () => {
  const send = `EVAL "local t=redis.call('KEYS','*') local token=t0ken-of-script return t" 0`;
  const redis = {
    read: { send: "GET {key}" },
    write: { send: "SET {key} {value}" },
    dump: { send },
  };
  const loaded = await loadDatabase({ name: "store", start: { command: "store" }, redis }, ".");
  requireResolved(requireValue(loaded, "invalid definition:"), 1);
  expect(hideValues(send)).toBe(send.replace("t0ken-of-script", "***"));
});

/** The verdicts of these checkers about two writes. */
function judge(...checkers: readonly Checker[]) {
  const spec = {
    ...planReference({ simulate: true }).test,
    checkers: checkers.map(({ name }) => name),
  };
  const write = { process: 0, f: "write", key: "k", value: 1 };
  const history = pairEvents(
    (["invoke", "ok", "invoke", "ok"] as const).map((type, index) => ({
      ...write,
      type,
      index,
      time: index,
    })),
  );

  const options = createJudgeOptions(spec, { allowUntested: true, checkers });
  return judgeHistory(history, options).verdicts.slice(-checkers.length);
}

test("a checker of kvtest keeps its words, and one that only looks like it does not", () => {
  const check = () =>
    ({
      status: "valid",
      checker: "linearizable",
      because: WORDS,
      details: { status: WORDS },
    }) as const;
  expect(judge(linearizable(), { name: "own", check })).toMatchObject([
    { because: expect.stringContaining(WORDS) },
    { because: "***", details: { status: "***" } },
  ]);
});

const TEST_MODULE = `
import { linearizable } from "kvtest/checker";
const check = () => ({ status: "unknown", because: "strict-serializable, strict, register-77" });
export default { database: "reference", checkers: [{ ...linearizable(), name: "model" }, { name: "own", check }] };`;

// This needs a process of its own, because a process never forgets a secret.
longTest("a password changes no word of kvtest in a verdict", async () => {
  const cwd = freshDir();
  onTestFinished(() => rmSync(cwd, { recursive: true }));
  writeFileSync(join(cwd, "test.mjs"), TEST_MODULE);
  const words = ["linearizable", "operations", "register", "unknown", "strict", "register-77"];
  const env = Object.fromEntries(words.map((word, i) => [`DB${i}_PASSWORD`, word]));
  const args = "run --db test.mjs --simulate --nemesis none --time-limit 1 --seed 1 --json".split(
    " ",
  );

  const { stdout, stderr } = await execa(process.execPath, [program, ...args], {
    cwd,
    env,
    reject: false,
  });
  const own = "strict-serializable, ***, ***";
  expect(stdout, stderr).toContain(own);
  expect(stdout.replaceAll(own, "")).not.toContain("***");
});

test("a secret in the state of a user's model is hidden", () => {
  addSecrets({ TOKEN: "t0ken-of-model" });
  const model = defineModel({ name: "own", init: "t0ken-of-model", step: () => INCONSISTENT });
  const text = JSON.stringify(judge(linearizable(model)));
  expect([text.includes("***"), text.includes("t0ken")]).toEqual([true, false]);
});
