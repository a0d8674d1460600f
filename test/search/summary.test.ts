/** How a search tells the findings of several clusters. */

import { relative } from "node:path";
import { expect, test } from "vitest";
import { formatTestResult } from "../../src/cli/ci-text.js";
import { diagnose } from "../../src/diagnosis/violations.js";
import { describeFailure } from "../../src/gate/test-result.js";
import type { RunSummary } from "../../src/search/records.js";
import { joinClusters, summarizeRun } from "../../src/search/summary.js";
import { freshDir } from "../cli/kvtest.js";
import { failedWalk } from "../report/failed-walk.js";
import { validRun } from "../report/sample-runs.js";

function summarize({ history, verdict }: Pick<ReturnType<typeof validRun>, "history" | "verdict">) {
  const run = { dir: freshDir(), config: validRun().config!, verdict };
  const diagnosis = diagnose({ history, verdict });
  return summarizeRun({ ...run, ...diagnosis, logs: [], interrupted: false, warnings: [] });
}

const wrong = { ...summarize(failedWalk()), workload: "unique-register" };
const [finding] = wrong.findings;

/** All its answers were right, and its story is the shorter one. */
const crashed: RunSummary = {
  ...summarize(validRun()),
  workload: "register",
  proven: "invalid",
  logged: 'n1 logged "panic".',
  findings: [
    {
      ...finding!,
      name: "crash",
      violation: { ...finding!.violation, checker: "survived", title: "a node crashed" },
      text: { steps: ["1. n1 exits."], conclusion: [], newLines: [] },
    },
  ],
};

const clusters = [crashed, wrong].map(
  (summary) => ({ status: "invalid", because: "", summary }) as const,
);

function tell(failed: typeof clusters): string {
  const { attempts, ...result } = describeFailure("");
  const attempt = { ...attempts[0]!, ...joinClusters(failed, failed), outcome: "fail" } as const;
  const style = { colour: false, columns: 100 };
  return formatTestResult({ ...result, outcome: "fail", attempts: [attempt] }, style);
}

test("a wrong answer is told before a crash, whose report is named", () => {
  const text = tell(clusters);

  expect(text).toContain("<- expected");
  expect(text.split("\n").filter((line) => line.startsWith("  also"))).toEqual([
    `  also       a node crashed: ${relative(".", crashed.dir!)}/report.html`,
  ]);
});

test("a logged failure gets a line of its own, unless the story is that of the crash", () => {
  expect(tell(clusters)).toContain('n1 logged "panic".');
  expect(tell(clusters.slice(0, 1))).not.toContain('n1 logged "panic".');
});

test("two workloads of registers have one answer to each question, which is the worse", () => {
  const { scorecard } = joinClusters(clusters, clusters).outline;

  expect(scorecard.filter(({ name }) => name.includes("linearizable"))).toMatchObject([
    { name: "linearizable", answer: "no" },
  ]);
});
