import { mkdirSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { expect, test } from "vitest";
import type { Outline } from "../../../src/result/diagnosis/outline.js";
import { type FinishedSuite, writeSuitePage } from "../../../src/search/gate/page.js";
import { listLanes } from "../../../src/search/gate/search-picture.js";
import {
  type Attempt,
  describeFailure,
  type TestResult,
} from "../../../src/search/gate/test-result.js";
import type { ClusterSummary } from "../../../src/search/record/cluster.js";
import { freshDir } from "../../cli/kvtest.js";
import { recordCluster, recordTrial } from "../pool/search-records.js";

const TEST = { name: "<img>", index: 0, expect: [], expected: "valid", unknown: "fail" } as const;
const suite: FinishedSuite = {
  file: "kvtest.config.yaml",
  startedAt: new Date(0).toISOString(),
  seed: 1,
  tests: [{ ...TEST, database: "store", faults: [] }],
  results: [],
  searches: [],
  interrupted: false,
};

const suiteDir = join(freshDir(), "runs/suite");
mkdirSync(suiteDir, { recursive: true });

const writePage = async (changes: Partial<FinishedSuite>): Promise<string> => {
  const file = join(suiteDir, "suite.html");
  await writeSuitePage(file, { ...suite, ...changes }, { warning: expect.unreachable });
  return readFileSync(file, "utf8");
};

test("an interrupted suite is not shown as a pass, and lists the tests that did not finish", async () => {
  const page = await writePage({ interrupted: true });
  expect(page).toMatch(/<h1 class="unknown">.*1 not finished/);
  expect(page).toContain("The suite was interrupted.");
  expect(page).toContain("the results of &quot;&lt;img&gt;&quot;");
});

test("passes do not make an interrupted suite valid", async () => {
  const results = [{ ...describeFailure("", "<img>"), outcome: "pass" as const }];
  expect(await writePage({ results })).toContain('<span class="valid">Passed:');
  expect(await writePage({ results, interrupted: true })).toContain('<h1 class="unknown">');
});

test("the name of a test and the output of its database are escaped", async () => {
  const page = await writePage({ results: [describeFailure("the run failed: <img>", "<img>")] });
  expect(page).toContain("the run failed: &lt;img&gt;");
  expect(page).not.toContain("<img>");
});

test("a page that cannot be written is a warning", async () => {
  const warnings: string[] = [];
  const file = join(import.meta.filename, "suite.html");
  expect(
    await writeSuitePage(file, suite, { warning: (text) => void warnings.push(text) }),
  ).toBeNull();
  expect(warnings.map((warning) => warning.split(": ENOTDIR")[0])).toMatchInlineSnapshot(`
    [
      "the page of the suite was not written",
    ]
  `);
});

const OUTLINE: Outline = {
  subject: "store, 3 nodes",
  title: "linearizable",
  reason: "",
  nextStep: null,
  scorecard: [
    { name: "stale reads", status: "valid", answer: "none", detail: "of 40", isExpected: true },
  ],
  expected: [],
  untested: [{ what: ["clocks"], why: "they are not listed" }],
  outcomes: "",
  reached: {
    situations: [
      { id: "seen", name: "a leader was lost", count: 4, obstacle: null, trials: [] },
      {
        id: "unseen",
        name: "a key was deleted",
        count: 0,
        obstacle: "it has no deletes",
        trials: [],
      },
    ],
    faults: [{ name: "kill", count: 7 }],
    takeoversMs: [100, 900, 300],
    restartsMs: [],
  },
};

/** A result whose attempts have these fields, and otherwise those of a pass. */
function describeResult(name: string, ...changes: readonly Partial<Attempt>[]): TestResult {
  const result = describeFailure("", name);
  const passed = {
    ...result.attempts[0]!,
    outcome: "pass",
    verdict: "valid",
    outline: OUTLINE,
  } as const;
  const attempts = changes.map((change) => ({ ...passed, ...change }));
  const { outcome } = attempts.at(-1)!;
  return { ...result, outcome, flaky: outcome === "pass" && attempts.length > 1, attempts };
}

const readText = (page: string): string =>
  page.slice(page.indexOf("<main")).replaceAll(/(<[^>]+>|\s)+/g, " ");

const LOCK = {
  name: "lock: busy",
  mix: "busy",
  workload: "lock",
  subject: "1",
  share: 1,
  effects: [],
};
const SCOPE = { shares: [LOCK], untested: [] };
const RECORDS = [
  recordTrial(1, { share: "lock: busy", tookMs: 2000, endedMs: 5000 }),
  recordTrial(0, { share: "quick", tookMs: 3000, endedMs: 4000 }),
  recordTrial(0, { share: "busy", tookMs: 2000, endedMs: 6000 }),
  recordCluster(1, "valid", { tookMs: 3500, endedMs: 5500 }),
  recordCluster(0, "valid", { tookMs: 7000, endedMs: 7000 }),
  recordTrial(2, { share: "of a killed process", endedMs: 9000 }),
];

test("each cluster with a verdict has a lane, in which its trials are at their times", () => {
  expect(listLanes([{ part: 2, scope: SCOPE, records: RECORDS }])).toMatchObject([
    {
      name: "2.1",
      fromMs: 0,
      toMs: 7000,
      trials: [
        { mix: "quick", fromMs: 1000, toMs: 4000 },
        { mix: "busy", fromMs: 4000, toMs: 6000 },
      ],
    },
    {
      name: "lock 2.2",
      fromMs: 2000,
      toMs: 5500,
      trials: [{ mix: "busy", fromMs: 3000, toMs: 5000 }],
    },
  ]);
});

test("the page of a pass has its answers, its search, what happened and what was not tested", async () => {
  const search = { test: "<img>", seed: 0, part: null, scope: SCOPE, wasRetried: false };
  const page = await writePage({
    results: [describeResult("<img>", {})],
    searches: [
      { ...search, records: RECORDS },
      { ...search, seed: 7, records: [recordCluster(0, "unknown")] },
    ],
  });

  const expected = [
    "Passed: linearizable 3 trials on 2 clusters in 7.00 s",
    "stale reads none of 40",
    "busy (2) quick (1)",
    "7 kill",
    "3 failovers timed: median 300 ms , longest 900 ms",
    "No restart was timed: no killed node was seen to become ready.",
    "4 a leader was lost",
    "clocks (they are not listed)",
    "1 situation not tested, because it has no deletes a key was deleted",
  ];
  expect(expected.filter((text) => !readText(page).includes(text))).toEqual([]);
});

test("each defect has its story and its line, and each failed cluster links to its report or its defect", async () => {
  const defects = ["hang", "crash"].map((name) => ({
    name,
    title: name,
    count: 1,
    trials: 9,
    story: [`the story of ${name}`],
    text: { steps: [], conclusion: `the story of ${name}`, excerpt: null },
    rerun: null,
    dir: null,
    command: `the line of ${name}`,
    baseline: null,
  }));
  const kept = join(suiteDir, "a cluster");
  mkdirSync(kept);
  writeFileSync(join(kept, "report.html"), "");
  const records = [kept, null].map((dir, cluster) => {
    // The page reads only these fields.
    const summary = { dir, outline: OUTLINE, findings: [{ violation: { signature: "crash" } }] };
    return recordCluster(cluster, "invalid", {
      endedMs: 1000,
      summary: summary as unknown as ClusterSummary,
    });
  });
  const page = await writePage({
    results: [describeResult("<img>", { outcome: "fail", because: "the reasons", defects })],
    searches: [{ test: "<img>", seed: 0, part: null, scope: SCOPE, wasRetried: false, records }],
  });

  expect(page.match(/the (reasons|(story|line) of \w+)/g)).toEqual([
    "the story of hang",
    "the line of hang",
    "the story of crash",
    "the line of crash",
  ]);
  const marks = [...page.matchAll(/href="([^"]+)"[^>]*><text[^>]*>([^<]+)/g)];
  expect(new Set(marks.map(([, href, text]) => `${text} ${href}`))).toEqual(
    new Set(["✕ B a%20cluster/report.html#defect=crash", "✕ B #test-0-1"]),
  );
  expect(page).toContain('id="test-0-1"');
});

test("a suite of several tests begins with a table of them, with their times and earlier attempts", async () => {
  const unknown = { outcome: "unknown", because: "It was busy.", outline: undefined } as const;
  const page = await writePage({
    results: [
      describeResult("first", { ...unknown, tookMs: 2000 }, { tookMs: 3000 }),
      describeResult("second", { ...unknown, tookMs: 4000 }),
    ],
  });
  expect(readText(page)).toContain(
    [
      "second unknown It was busy. 4.00 s –",
      "first flaky linearizable 3.00 s unknown after 2.00 s: It was busy.",
      "&lt;img&gt; not finished",
    ].join(" "),
  );
});
