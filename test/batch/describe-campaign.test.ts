import { expect, test } from "vitest";
import type {
  CampaignBlock,
  CampaignHeader,
  PartFile,
} from "../../src/batch/campaign/campaign-file.js";
import { listKnownFailures, reportCampaign } from "../../src/batch/campaign/campaign-report.js";
import { describeSearch, formatCampaign } from "../../src/batch/campaign/describe-campaign.js";
import { judgeCampaign } from "../../src/batch/campaign/judge-campaign.js";
import { sumExercised } from "../../src/batch/campaign/run-outcome.js";
import { renderSearch } from "../../src/batch/search-page.js";
import { expectStatus, lastLine, linesWith } from "../support/wording.js";

/** A part with ten runs of each test, `invalid` of which found a violation. */
function partOf(
  tests: readonly { readonly expected: "valid" | "invalid"; readonly invalid: number }[],
): PartFile {
  const header: CampaignHeader = {
    format: 9,
    kind: "part",
    version: "1",
    program: { commit: null, sources: {}, programs: {}, host: "a" },
    startedAt: "2026-01-01T00:00:00Z",
    part: { index: 0, count: 1 },
    seed: 1,
    tests: tests.map(({ expected }, i) => ({
      name: `t${i}`,
      expected,
      simulated: true,
      drawn: true,
      command: "kvtest run",
    })),
  };
  const blocks = tests.map(({ invalid }, test): CampaignBlock => {
    const counts = {
      runs: 10,
      valid: 10 - invalid,
      invalid,
      inconclusive: 0,
      unknown: 0,
      failed: 0,
    };
    const refuted: CampaignBlock["refuted"] =
      invalid === 0 ? {} : { "not linearizable: stale read": invalid };
    return {
      kind: "block",
      test,
      begun: 0,
      unfinished: [],
      ...counts,
      refuted,
      failures: [],
      error: null,
      exercised: sumExercised([]),
      firstInconclusive: null,
      costMs: 100,
      tookMs: 100,
    };
  });
  return {
    file: "results-1-of-1.jsonl",
    header,
    blocks,
    repeats: [],
    known: [],
    goal: { budget: { forMs: null, runs: 10 }, unknownMax: 0 },
    isFinished: true,
    damaged: [],
  };
}

const summarize = (tests: Parameters<typeof partOf>[0]): string =>
  formatCampaign(reportCampaign([partOf(tests)])).split("\n")[0] ?? "";

test("known bugs count neither as violations nor as expectations that held", () => {
  const found = { expected: "invalid", invalid: 4 } as const;
  const missed = { expected: "invalid", invalid: 0 } as const;
  expect(expectStatus("VALID", summarize([found, found]))).toMatchInlineSnapshot(
    `"2 of 2 known bugs found."`,
  );
  expect(expectStatus("UNKNOWN", summarize([found, missed]))).toMatchInlineSnapshot(
    `"1 of 2 known bugs found, but not t1."`,
  );
  expect(
    expectStatus("VALID", summarize([found, { expected: "valid", invalid: 0 }])),
  ).toMatchInlineSnapshot(
    `"Every expectation held in 10 runs. At most 27.8 % of such runs show a violation (95 % confidence). 1 of 1 known bug found."`,
  );
  expect(
    expectStatus("INVALID", summarize([found, { expected: "valid", invalid: 1 }])),
  ).toMatchInlineSnapshot(
    `"1 test of 1 violated an expectation: t1 in 1 of 10 runs. 1 of 1 known bug found."`,
  );
});

test("an inconclusive campaign begins with the reason, and gives no bound", () => {
  const part = partOf([{ expected: "valid", invalid: 0 }]);
  const format = (counts: Partial<CampaignBlock>, isFinished = true): string =>
    formatCampaign(
      reportCampaign([
        { ...part, isFinished, blocks: part.blocks.map((block) => ({ ...block, ...counts })) },
      ]),
    ).split("\n\n")[0]!;
  expect(expectStatus("UNKNOWN", format({ valid: 8, unknown: 2 }))).toMatchInlineSnapshot(
    `"t0: 2 of 10 runs proved nothing (the campaign accepts none). No expectation was violated in 8 runs."`,
  );
  expect(expectStatus("UNKNOWN", format({ valid: 9, failed: 1 }))).toMatchInlineSnapshot(
    `"1 run ended without a result. No expectation was violated in 9 runs."`,
  );
  expect(expectStatus("UNKNOWN", format({ valid: 8, unknown: 2 }, false))).toMatchInlineSnapshot(`
    "results-1-of-1.jsonl: the part stopped after 10 runs, before the end of its budget. No expectation was violated in 8 runs.
      t0: 2 of 10 runs proved nothing (the campaign accepts none)"
  `);
  expect(
    expectStatus(
      "UNKNOWN",
      summarize([
        { expected: "valid", invalid: 0 },
        { expected: "invalid", invalid: 0 },
      ]),
    ),
  ).toMatchInlineSnapshot(
    `"0 of 1 known bug found, but not t1. No expectation was violated in 10 runs."`,
  );
});

test("runs that proved nothing are accepted only up to the stated share", () => {
  const part = partOf([{ expected: "valid", invalid: 0 }]);
  const judge = (unknownMax: number): string =>
    formatCampaign(
      reportCampaign([
        {
          ...part,
          blocks: part.blocks.map((block) => ({
            ...block,
            valid: 8,
            inconclusive: 1,
            unknown: 1,
          })),
          goal: { budget: { forMs: null, runs: 10 }, unknownMax },
        },
      ]),
    );
  expect(expectStatus("UNKNOWN", judge(0)).split("\n")[0]).toMatchInlineSnapshot(
    `"t0: 2 of 10 runs proved nothing (the campaign accepts none). No expectation was violated in 8 runs."`,
  );
  expect(judge(0.19)).toMatch(/^UNKNOWN/);
  expect(expectStatus("VALID", judge(0.2)).split("\n")[0]).toMatchInlineSnapshot(
    `"Every expectation held in 8 runs. At most 32.4 % of such runs show a violation (95 % confidence). 2 runs proved nothing; up to 20.0 % of each test are accepted."`,
  );
});

test("a campaign names the faults without an effect, and does not pass if no partition had one", () => {
  const part = partOf([{ expected: "valid", invalid: 0 }]);
  const judge = (faults: { readonly [kind: string]: number }): string => {
    const exercised = {
      ...sumExercised([]),
      operations: 1,
      faults,
      idle: { partition: 2, delay: 1 },
    };
    return formatCampaign(
      reportCampaign([{ ...part, blocks: part.blocks.map((one) => ({ ...one, exercised })) }]),
    );
  };
  expect(expectStatus("UNKNOWN", judge({ kill: 3 })).split("\n")[0]).toMatchInlineSnapshot(
    `"t0: no partition had an effect. No expectation was violated in 10 runs."`,
  );
  expect(judge({ kill: 3, partition: 1 })).toMatch(
    /^VALID[^]*no effect +another 2 partition, 1 delay/,
  );
});

test("the summary gives rates per minute, and the measured failover time", () => {
  const part = partOf([{ expected: "valid", invalid: 0 }]);
  const counts = {
    operations: 900,
    faults: { kill: 2, pause: 1 },
    failovers: 4,
    failoversMs: 1000,
  };
  const exercised = { ...sumExercised([]), ...counts, nodes: { 1: 2, 3: 8 } };
  const blocks = part.blocks.map((one) => ({ ...one, tookMs: 30_000, exercised }));
  const text = formatCampaign(reportCampaign([{ ...part, blocks }]));
  expect(lastLine(text)).toMatchInlineSnapshot(
    `"per minute  8.0 takeovers, 6.0 effective faults, 1,800 operations"`,
  );
  expect(linesWith(text, "250")).toMatchInlineSnapshot(`"failover    250 ms, the mean of 4"`);
});

test("the page has the counts of each test, its known failures, and what is missing", () => {
  const known = [
    { kind: "known", test: "t0", checker: "linearizable", seed: 99, commit: null, status: "valid" },
  ] as const;
  const part = { ...partOf([{ expected: "valid", invalid: 3 }]), known, isFinished: false };
  const page = renderSearch(describeSearch(reportCampaign([part])));
  expect(page).toMatch(/class="verdict invalid".*\b3 of 10\b/);
  expect(page).toContain("seed 99 (linearizable) passes");
  expect(page).toContain("the part stopped after 10 runs");
});

test("a campaign on single nodes says nothing about takeovers", () => {
  const part = partOf([{ expected: "valid", invalid: 0 }]);
  const exercised = {
    ...sumExercised([]),
    operations: 900,
    nodes: { 1: 10 },
  };
  const blocks = part.blocks.map((one) => ({ ...one, tookMs: 30_000, exercised }));
  const text = formatCampaign(reportCampaign([{ ...part, blocks }]));
  expect(lastLine(text)).toMatchInlineSnapshot(
    `"per minute  0.0 effective faults, 1,800 operations"`,
  );
  expect(text).not.toContain("failover");
});

test.each([
  ["valid", "VALID"],
  ["invalid", "INVALID  1 known failure failed again."],
  ["unknown", "UNKNOWN"],
] as const)(
  "a known failure whose run is now %s makes a campaign without violations %s",
  (status, start) => {
    const known = [
      { kind: "known", test: "t0", checker: "linearizable", seed: 99, commit: null, status },
    ] as const;
    const report = reportCampaign([{ ...partOf([{ expected: "valid", invalid: 0 }]), known }]);
    expect(formatCampaign(report).slice(0, start.length)).toBe(start);
    expect(listKnownFailures(report).map(({ seed }) => seed)).toEqual(
      status === "valid" ? [] : [99],
    );
  },
);

test.each([
  [1, 0, "VALID"],
  [1, 1, "UNKNOWN"],
  [2, 0, "UNKNOWN"],
])(
  "%i runs without a recovery, recurring %i times, make a campaign %s whatever share may be unknown",
  (stalls, recurred, status) => {
    const part = partOf([{ expected: "valid", invalid: 0 }]);
    const title = "no recovery after the faults";
    const run = { seed: 1, command: "kvtest run --seed 1", costMs: 1, foundAfterMs: 1, dir: null };
    const failures = [
      {
        checker: "completed" as const,
        title,
        symptoms: [],
        cause: "",
        picture: [],
        trial: 0,
        ...run,
      },
    ];
    const counts = { valid: 10 - stalls, inconclusive: stalls, refuted: { [title]: stalls } };
    const text = formatCampaign(
      reportCampaign([
        {
          ...part,
          blocks: part.blocks.map((block) => ({ ...block, ...counts, failures })),
          repeats: [
            {
              kind: "repeat",
              test: 0,
              title,
              seed: 1,
              runs: 3,
              recurred,
              shortest: null,
              tookMs: 1,
            },
          ],
          goal: { budget: { forMs: null, runs: 10 }, unknownMax: 1 },
        },
      ]),
    );
    const blocks = part.blocks.map((block) => ({ ...block, ...counts, failures }));
    const unrepeated = { ...reportCampaign([{ ...part, blocks }]), unknownMax: 1 };
    expect(judgeCampaign(unrepeated)).toBe("unknown");
    expect(text.split(" ")[0]).toBe(status);
    expect(text).toMatch(new RegExp(` ${recurred} of 3 .*\n +kvtest run --seed 1`));
  },
);

test("a violation counts although another run of the same part has none", () => {
  const clean = partOf([{ expected: "valid", invalid: 0 }]);
  const refuted = partOf([{ expected: "valid", invalid: 1 }]);
  expect(formatCampaign(reportCampaign([clean, refuted]))).toMatch(/^INVALID/);
  expect(formatCampaign(reportCampaign([refuted, clean]))).toMatch(/^INVALID/);
  expect(formatCampaign(reportCampaign([clean, clean]))).toMatch(/^UNKNOWN/);
});

test("a known failure that recurs fails the campaign, unless its test documents a bug", () => {
  const part = partOf([
    { expected: "valid", invalid: 0 },
    { expected: "invalid", invalid: 1 },
  ]);
  const judgeKnown = (name: string) => {
    const known = [
      { test: name, seed: 9, commit: null, status: "invalid" } as PartFile["known"][0],
    ];
    return judgeCampaign(reportCampaign([{ ...part, known }]));
  };
  expect([judgeKnown("t0"), judgeKnown("t1")]).toEqual(["invalid", "valid"]);
});

test("a campaign without a run does not pass", () => {
  const part = partOf([{ expected: "valid", invalid: 0 }]);
  expect(judgeCampaign(reportCampaign([{ ...part, blocks: [] }]))).toBe("unknown");
});

test("the result counts the runs that did not finish", () => {
  const part = partOf([{ expected: "valid", invalid: 0 }]);
  const blocks = [{ ...part.blocks[0]!, unfinished: [3, 4] }];
  expect(formatCampaign(reportCampaign([{ ...part, blocks }]))).toContain("2 not finished");
});

test("a campaign does not pass if only its runs without outages have ended in time", () => {
  const part = partOf([{ expected: "valid", invalid: 0 }]);
  const judgeWith = (outages: number) => {
    const reached = { situations: [], totals: { outages, restarts: 0, holds: 0 } };
    const exercised = { ...sumExercised([]), reached };
    const blocks = [{ ...part.blocks[0]!, unfinished: [3], exercised }];
    return judgeCampaign(reportCampaign([{ ...part, blocks }]));
  };

  expect([judgeWith(0), judgeWith(1)]).toEqual(["unknown", "valid"]);
});
