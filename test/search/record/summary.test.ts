/** How a search tells the findings of several clusters. */

import { expect, test } from "vitest";
import { formatTestResult } from "../../../src/cli/ci-text.js";
import { describeCount, formatKnownList } from "../../../src/result/diagnosis/defects.js";
import { NO_FAULTS } from "../../../src/result/diagnosis/outline.js";
import { diagnose } from "../../../src/result/diagnosis/violations.js";
import { describeFailure } from "../../../src/search/gate/test-result.js";
import type { ClusterSummary } from "../../../src/search/record/cluster.js";
import { joinClusters, summarizeRun } from "../../../src/search/record/summary.js";
import { freshDir } from "../../cli/kvtest.js";
import { failedWalk } from "../../result/report/failed-walk.js";
import { validRun } from "../../result/report/sample-runs.js";

function summarize({ history, verdict }: Pick<ReturnType<typeof validRun>, "history" | "verdict">) {
  const run = { dir: freshDir(), config: validRun().config!, verdict };
  const diagnosis = diagnose({ history, verdict });
  return summarizeRun({ ...run, ...diagnosis, logs: [], interrupted: false, warnings: [] });
}

const wrong = { ...summarize(failedWalk()), workload: "unique-register" };
const [finding] = wrong.findings;

/** A run whose answers were all right, with a failure of another signature. */
const failOtherwise = (
  signature: string,
  title: string,
  steps = ["n1 exits."],
): ClusterSummary => ({
  ...summarize(validRun()),
  command: `npx kvtest run --like ${signature}-${steps.length}`,
  workload: "register",
  proven: "invalid",
  logged: 'n1 logged "panic".',
  trials: 5,
  findings: [
    {
      ...finding!,
      violation: { ...finding!.violation, checker: "survived", signature, title },
      observations: undefined,
      text: {
        steps: steps.map((faults, i) => ({ number: i + 1, faults, texts: [] })),
        conclusion: "",
        excerpt: [],
      },
    },
  ],
});
const crashed = failOtherwise("crash-01", "a node crashed");

const toCluster = (summary: ClusterSummary) =>
  ({ status: "invalid", because: "", summary }) as const;
const clusters = [wrong, crashed].map(toCluster);

function tell(failed: typeof clusters): string {
  const { attempts, ...result } = describeFailure("");
  const attempt = { ...attempts[0]!, ...joinClusters(failed, failed), outcome: "fail" } as const;
  const style = { colour: false, columns: 100 };
  return formatTestResult({ ...result, outcome: "fail", attempts: [attempt] }, style);
}

test("each defect has its story and its line, the most harmful first", () => {
  const lines = tell(clusters).split("\n");

  expect(lines.filter((line) => /^[A-Z]\. |<- expected|exits|^ {2}reproduce/.test(line))).toEqual([
    "A. A node crashed",
    "  1. n1 exits.",
    "  reproduce  npx kvtest run --like crash-01-1",
    "B. Reads returned old values",
    expect.stringContaining("<- expected"),
    `  reproduce  ${wrong.command}`,
  ]);
});

test("failures with one signature are one defect, with the story and the line of the shortest", () => {
  const long = failOtherwise("crash-01", "a node crashed", ["n2 killed.", "n1 exits."]);
  const all = [long, crashed, wrong].map(toCluster);

  expect(joinClusters(all, all).defects[0]).toEqual({
    name: "crash-01",
    entries: [{ defect: "crash-01" }],
    title: "a node crashed",
    count: 2,
    trials: 10 + wrong.trials,
    story: ["1. n1 exits.", ""],
    text: crashed.findings[0]!.text,
    dir: crashed.dir,
    command: crashed.command,
    rerun: null,
    baseline: null,
  });
});

test("reruns give stories and further defects, but add to no count", () => {
  const long = [toCluster(failOtherwise("crash-01", "a node crashed", ["1.", "2."]))];
  const reruns = { clusters, baselines: new Map() };
  const { defects } = joinClusters(long, long, { reruns });

  expect(defects).toMatchObject([
    { name: "crash-01", count: 1, trials: 5, dir: crashed.dir },
    { name: "wrong-answers", count: 0, dir: wrong.dir },
  ]);
});

test("of more than three defects, the rest get one line each", () => {
  const all = ["01", "02", "03", "04", "05"].map((id) =>
    toCluster(failOtherwise(`crash-${id}`, "a node crashed")),
  );
  const text = tell(all);

  expect(text.match(/n1 exits/g)).toHaveLength(3);
  expect(text).toContain(
    "\nD. A node crashed (crash-04, in 1 of 25 trials): npx kvtest run --like crash-04-1\nE. ",
  );
});

test("a logged failure gets a line of its own, unless a story is that of the crash", () => {
  const logging = [toCluster({ ...wrong, logged: 'n1 logged "panic".' })];

  expect(tell(logging)).toContain('n1 logged "panic".');
  expect(tell(clusters)).not.toContain('n1 logged "panic".');
});

test("two workloads of registers have one answer to each question, which is the worse", () => {
  const { scorecard } = joinClusters(clusters, clusters).outline;

  expect(scorecard.filter(({ name }) => name.includes("linearizable"))).toMatchObject([
    { name: "linearizable", answer: "no" },
  ]);
});

test("a search has had faults if any of its clusters has", () => {
  const calm = {
    ...wrong,
    findings: [],
    outline: { ...wrong.outline, reached: null, untested: [NO_FAULTS] },
  };
  const listGaps = (runs: readonly (typeof wrong)[]) =>
    joinClusters(runs.map(toCluster), runs.map(toCluster)).outline.untested;

  expect([listGaps([calm]), listGaps([calm, wrong])]).toEqual([[NO_FAULTS], []]);
});

test("a defect that only reruns have shown gets no entry among the known ones", () => {
  const found = [toCluster(crashed)];
  const { defects } = joinClusters(found, found, { reruns: { clusters, baselines: new Map() } });

  expect(formatKnownList([], defects)).toBe("known: [{ defect: crash-01 }]");
});

test.each([
  [
    "every failure",
    ["restart"],
    "{ defect: hang, trigger: restart }",
    "; only with a restart, like a known defect",
  ],
  ["only one failure", ["pause"], "{ defect: hang }", ""],
])(
  "if %s of a new defect had the trigger of a known one, the second with %j, the entry is %s",
  (_, traits, entry, remark) => {
    const known = [{ defect: "lost-writes", trigger: "restart" }];
    const all = [["pause", "restart"], traits].map((had) => {
      const run = failOtherwise("hang", "the database did not recover in time");
      return toCluster({ ...run, findings: [{ ...run.findings[0]!, traits: had }] });
    });
    const { defects } = joinClusters(all, all, { known });

    expect(defects.map(describeCount)).toEqual([`hang, in 2 of 10 trials${remark}`]);
    expect(formatKnownList(known, defects)).toBe(
      `known: [{ defect: lost-writes, trigger: restart }, ${entry}]`,
    );
  },
);

test("that most operations have failed is said once, and only if it is true of all clusters together", () => {
  const run = (ok: number, fail: number, failures?: string) =>
    toCluster({
      ...wrong,
      outcomes: { ok, rejected: 0, fail, info: 0 },
      outline: { ...wrong.outline, failures, notes: failures === undefined ? [] : [failures] },
    });
  const failing = [run(1, 9, "most were refused"), run(1, 9, "most timed out")];
  const listNotes = (all: typeof failing) => joinClusters(all, all).outline.notes;

  expect(listNotes(failing)).toEqual(["most were refused"]);
  expect(listNotes([...failing, run(100, 0)])).toEqual([]);
});
