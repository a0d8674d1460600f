import { describe, expect, test } from "vitest";
import type { SuiteTest } from "../../../src/config/suite.js";
import { matchers } from "../../../src/library/matchers.js";
import { formatAnnotations, formatSummary } from "../../../src/search/gate/github.js";
import { formatJunit } from "../../../src/search/gate/junit.js";
import {
  type Attempt,
  countsIfInterrupted,
  decideOutcome,
  judgeSuite,
  leaveUnfinished,
  shouldRetry,
  type TestResult,
} from "../../../src/search/gate/test-result.js";

type Policy = Pick<SuiteTest, "expected" | "unknown" | "retries">;
const ordinary: Policy = { expected: "valid", unknown: "fail", retries: 2 };

describe("the outcome of a test", () => {
  const [valid, invalid, unknown] = (["valid", "invalid", "unknown"] as const).map((status) => ({
    status,
    because: status,
  }));

  test("is pass for a valid run, and fail for an invalid one", () => {
    expect(decideOutcome(ordinary, valid!)).toEqual({ outcome: "pass", because: "valid" });
    expect(decideOutcome(ordinary, invalid!)).toEqual({ outcome: "fail", because: "invalid" });
  });

  test("is not pass for an unknown verdict, unless the suite allows it", () => {
    expect(decideOutcome(ordinary, unknown!).outcome).toBe("unknown");
    expect(decideOutcome({ ...ordinary, unknown: "retry" }, unknown!).outcome).toBe("unknown");
    expect(decideOutcome({ ...ordinary, unknown: "pass" }, unknown!).outcome).toBe("pass");
  });

  test("is fail for a valid run when invalid was expected", () => {
    const bad: Policy = { ...ordinary, expected: "invalid" };
    expect(decideOutcome(bad, invalid!).outcome).toBe("pass");
    const result = decideOutcome(bad, valid!);
    expect(result).toEqual({ outcome: "fail", because: expect.any(String) });
    expect(result.because).toMatchInlineSnapshot(
      `"the suite expects a violation, but none was found: valid"`,
    );
    expect(decideOutcome(bad, unknown!).outcome).toBe("unknown");
  });
});

const attempt = (over: Partial<Attempt>): Attempt => ({
  dir: "runs/x",
  otherDirs: [],
  seed: 1,
  command: "again",
  verdict: "valid",
  outcome: "pass",
  because: "fine",
  violations: [],
  details: [],
  defects: [],
  logged: [],
  tookMs: 1500,
  ...over,
});

test("a proven violation is not retried; an unknown verdict and a missed limit can be", () => {
  const unknown = attempt({ outcome: "unknown", verdict: "unknown" });
  const proven = attempt({ outcome: "fail", verdict: "invalid" });
  const slow = attempt({ outcome: "fail", verdict: "valid" });
  const retry: Policy = { ...ordinary, unknown: "retry" };
  expect(shouldRetry(retry, [attempt({})])).toBe(false);
  expect(shouldRetry(retry, [proven])).toBe(false);
  expect(shouldRetry(retry, [attempt({ dir: null, outcome: "fail", verdict: "unknown" })])).toBe(
    false,
  );
  expect(shouldRetry(ordinary, [unknown])).toBe(false);
  expect(shouldRetry(retry, [unknown])).toBe(true);
  expect(shouldRetry(retry, [unknown, unknown])).toBe(true);
  expect(shouldRetry(retry, [unknown, unknown, unknown])).toBe(false);
  expect(shouldRetry(ordinary, [slow])).toBe(true);
  expect(shouldRetry({ ...ordinary, retries: 0 }, [slow])).toBe(false);
  expect(shouldRetry({ ...ordinary, expected: "invalid" }, [slow])).toBe(false);
});

test.each(["pass", "fail"] as const)("an unfinished attempt is no %s", (outcome) => {
  expect(leaveUnfinished(attempt({ outcome }))).toMatchObject({
    outcome: "unknown",
    because: expect.stringContaining("interrupted"),
  });
});

test("of an interrupted test, only a violation counts that the suite does not expect", () => {
  expect(countsIfInterrupted(attempt({ verdict: "invalid", outcome: "fail" }))).toBe(true);
  expect(countsIfInterrupted(attempt({ verdict: "unknown", outcome: "fail" }))).toBe(false);
  expect(countsIfInterrupted(attempt({ verdict: "invalid", outcome: "pass" }))).toBe(false);
});

test.each([
  ["pass", "valid", "unknown"],
  ["unknown", "unknown", "unknown"],
  ["fail", "invalid", "invalid"],
] as const)(
  "a suite with a pass and the outcome %s is %s, and %s if interrupted",
  (outcome, whole, cut) => {
    const outcomes = [{ outcome: "pass" as const }, { outcome }];
    expect([judgeSuite(outcomes, false), judgeSuite(outcomes, true)]).toEqual([whole, cut]);
  },
);

test("JUnit XML has the failure that a node logged in an attempt before the pass", () => {
  const attempts = [attempt({ outcome: "unknown", logged: ["n1 panicked"] }), attempt({})];
  expect(formatJunit("suite", [result({ attempts })], () => "")).toContain(
    "<system-err>n1 panicked<",
  );
});

const NASTY = `</testsuite>]]>&"'|\n\u0000%: <img src=x onerror=alert(1)>`;
const result = (over: Partial<TestResult>): TestResult => ({
  name: "calm",
  index: 0,
  expected: "valid",
  expect: ["linearizable"],
  outcome: "pass",
  because: "fine",
  flaky: false,
  attempts: [attempt({})],
  ...over,
});
const results: readonly TestResult[] = [
  result({}),
  result({
    name: NASTY,
    index: 1,
    outcome: "fail",
    because: NASTY,
    attempts: [attempt({ outcome: "fail", because: NASTY })],
  }),
  result({
    name: "unsure",
    index: 2,
    outcome: "unknown",
    attempts: [attempt({ outcome: "unknown", because: "the budget ran out" })],
  }),
  result({
    name: "slow",
    index: 3,
    flaky: true,
    attempts: [attempt({ outcome: "fail", because: "p99: 7 ms" }), attempt({})],
  }),
];

test("JUnit XML counts failures, errors and flaky tests, and escapes messages", () => {
  const xml = formatJunit("kvtest.config.ts", results, ({ because }) => because);
  expect(xml).toContain('tests="4" failures="1" errors="1" skipped="0" time="7.500"');
  expect(xml).toContain('<flakyFailure type="fail" message="p99: 7 ms"/>');
  expect(xml).toContain('<error type="unknown" message="the budget ran out">');
  expect(xml.match(/<testcase /g)).toHaveLength(4);
  expect(xml.match(/<\/testsuite>/g)).toHaveLength(1);
  expect(xml).not.toContain("<img");
  expect(xml).not.toContain("\u0000");
  expect(xml).toContain("\\u0000");
});

test("annotations are single lines with the position of the test, and exclude passed tests", () => {
  const lines = formatAnnotations(results, {
    file: "a,b:c.yaml",
    tests: results.map((_, i) => ({ line: 10 + i })),
  });
  expect(lines).toHaveLength(3);
  expect(lines.join("").includes("\n")).toBe(false);
  expect(lines[0]).toMatch(/^::error file=a%2Cb%3Ac\.yaml,line=11,title=kvtest%3A <\/testsuite>/);
  expect(lines[0]).toContain("%25");
  expect(lines[1]).toBe(
    "::error file=a%2Cb%3Ac.yaml,line=12,title=kvtest%3A unsure::the budget ran out%0Areproduce: again",
  );
  expect(lines[2]).toMatchInlineSnapshot(
    `"::warning file=a%2Cb%3Ac.yaml,line=13,title=kvtest%3A slow::flaky: passed at attempt 2; before:%0Ap99: 7 ms%0Areproduce: again"`,
  );
});

test("the job summary is a block of code, which no output of a database can end", () => {
  const [title, , ...lines] = formatSummary("1 passed", ["pass", `${NASTY}\r\`\`\``])
    .trimEnd()
    .split("\n");

  expect([title, lines[0]]).toEqual(["## kvtest: 1 passed", "    pass"]);
  expect(lines.filter((line) => !line.startsWith("    "))).toEqual([]);
  expect(lines.join("")).not.toContain("\r");
});

describe("a test with two defects", () => {
  const defects = ["lost-writes", "hang"].map((name) => ({
    name,
    title: `the title of ${name}`,
    count: 2,
    trials: 9,
    story: ["1. No fault.", `2. The step of ${name}.`, ""],
    text: { steps: [], conclusion: "", excerpt: null },
    rerun: { start: "npx kvtest run", like: `runs/${name}`, store: {} },
    dir: `runs/${name}`,
    command: `npx kvtest run --like runs/${name}`,
    baseline: null,
  }));
  const failure = { outcome: "fail", because: "The reasons of all clusters." } as const;
  const failed = result({ ...failure, attempts: [attempt({ ...failure, defects })] });
  const HANG = [
    "The title of hang (hang, in 2 of 9 trials)",
    "",
    "1. No fault.",
    "2. The step of hang.",
    "",
    "report: runs/hang/report.html",
    "reproduce: npx kvtest run --like runs/hang",
  ];

  test("gets an annotation for each, with its own story on separate lines", () => {
    expect(formatAnnotations([failed], { file: "a.yaml", tests: [] })).toEqual([
      expect.stringContaining("calm%3A lost-writes::"),
      `::error file=a.yaml,title=kvtest%3A calm%3A hang::${HANG.join("%0A")}`,
    ]);
  });

  test("names the case of JUnit by its defect, also if it has only one", () => {
    const names = defects.map((defect) => {
      const alone = result({ ...failure, attempts: [attempt({ ...failure, defects: [defect] })] });
      return /<testcase .*? name="(.*?)"/.exec(formatJunit("suite", [alone], () => ""))![1];
    });
    expect(names).toEqual(["calm: lost-writes", "calm: hang"]);
  });

  test("gets a failed case of JUnit for each, and its time counts once", () => {
    const xml = formatJunit("suite", [failed], () => "");
    expect(xml).toContain('tests="2" failures="2" errors="0" skipped="0" time="1.500"');
    expect(xml).toContain('name="calm: lost-writes" time="1.500"');
    expect(xml).toContain(
      `name="calm: hang" time="0.000">\n<failure type="failed" message="${HANG[0]}">${HANG.join("\n")}</failure>`,
    );
    expect(xml).not.toContain(failure.because);
  });

  test("has the same stories in the message of toBeValid", () => {
    const tests = [{ name: "calm", ...failed.attempts[0] }];
    const { message } = matchers.toBeValid.call({}, { status: "invalid", tests, page: null });
    expect(message().replaceAll(/^ {3}/gm, "")).toContain(`calm: ${HANG.join("\n")}`);
    expect(message()).not.toContain(failure.because);
  });
});

test("a long reason is broken into lines, and its JUnit message is only the beginning", () => {
  const unknown = attempt({ outcome: "unknown", because: "A long reason. ".repeat(50) });
  const xml = formatJunit("suite", [result({ outcome: "unknown", attempts: [unknown] })], () => "");
  expect(xml.split("\n").filter((line) => line.length > 250)).toEqual([]);
  expect(/>(A long[^]*)reproduce/.exec(xml)![1]!.match(/reason/g)).toHaveLength(50);
});
