/** The terminal, the page and JUnit say the same about any result. */

import * as fc from "fast-check";
import { expect, test } from "vitest";
import { excuseOnce } from "../../../checker/run/excuses.js";
import { formatSuiteNotes, formatTestResult } from "../../../src/cli/ci-text.js";
import { createDefect } from "../../../src/result/diagnosis/defects.js";
import type { Outline } from "../../../src/result/diagnosis/outline.js";
import { listSections } from "../../../src/result/diagnosis/sections.js";
import { describeTest } from "../../../src/search/gate/describe-test.js";
import { formatJunit } from "../../../src/search/gate/junit.js";
import { renderSuite } from "../../../src/search/gate/page.js";
import {
  type Attempt,
  decideOutcome,
  describeFailedAttempt,
  type TestResult,
} from "../../../src/search/gate/test-result.js";
import { freshDir } from "../../cli/kvtest.js";
import { rounds } from "../../support/rounds.js";

/** Each fact has a word of its own, which no medium wraps, escapes or shortens. */
const WORD = /zz[a-z]+/g;

const FACTS = {
  notes: ["zznote"],
  excuses: [excuseOnce("may-exit", "zzexcuse")],
  known: [{ defect: "hang", note: "zzknown", count: 1, trials: 3, dir: null, keep: "keep zzkeep" }],
  strength: "zzstrength",
  replies: { compact: "zzreply" },
  untested: [{ what: ["zzgap"], why: "zzobstacle" }],
  outcomes: "zzoutcomes",
} satisfies Partial<Outline>;

const drawnAttempts = fc.record({
  verdict: fc.constantFrom("valid", "invalid", "unknown"),
  expected: fc.constantFrom("valid", "valid", "invalid"),
  unknown: fc.constantFrom("fail", "pass"),
  facts: fc.subarray(Object.entries(FACTS)),
  defects: fc.subarray(["zzfirst", "zzsecond"], { minLength: 1 }),
  logged: fc.subarray(["zzlogged"]),
  isRetried: fc.boolean(),
});

function createResult(
  drawn: typeof drawnAttempts extends fc.Arbitrary<infer T> ? T : never,
): TestResult {
  const { verdict, expected, facts, logged, isRetried } = drawn;
  const defects = (verdict === "invalid" ? drawn.defects : []).map((name, place) =>
    createDefect({
      name,
      title: "writes were lost",
      text: { steps: [], conclusion: `${name}story`, excerpt: null },
      dir: null,
      count: 1,
      trials: 2,
      run: { command: `run ${name}command` },
      place,
    }),
  );
  const outline: Outline = {
    subject: "zzstore",
    title: "a title",
    reason: verdict === "unknown" ? "zzreason" : "",
    nextStep: null,
    scorecard: [],
    expected: [],
    untested: [],
    outcomes: "",
    reached: null,
    ...Object.fromEntries(facts),
  };
  const decided = decideOutcome(drawn, { status: verdict, because: "a reason" });
  const failed = describeFailedAttempt("zzearlier", "run again");
  const last: Attempt = { ...failed, ...decided, verdict, defects, logged, outline };
  const attempts = isRetried ? [failed, last] : [last];
  const flaky = isRetried && last.outcome === "pass";
  return { name: "one", index: 0, expected, expect: [], ...decided, flaky, attempts };
}

const PLAIN = { colour: false, columns: 100 };
const formatTerminal = (result: TestResult, isVerbose = true): string =>
  [
    formatTestResult(result, PLAIN, isVerbose),
    ...formatSuiteNotes([result], null, PLAIN, isVerbose),
  ].join("\n");

const listWords = (text: string): readonly string[] => [...new Set(text.match(WORD))].sort();

const NOVELTY = /\d+ new defects?, \d+ known/;

test("each medium has every section of a result, and calls a defect new if the others do", async () => {
  const pageDir = freshDir();
  const seen = new Set<string>();
  const property = fc.asyncProperty(drawnAttempts, async (drawn) => {
    const result = createResult(drawn);
    const words = listWords(JSON.stringify(listSections(describeTest(result), "full")));
    for (const word of words) seen.add(word);

    const suite = { file: "suite.yaml", startedAt: "2027-01-01T00:00:00.000Z", seed: 1, tests: [] };
    const media = {
      terminal: formatTerminal(result),
      page: await renderSuite(
        { ...suite, results: [result], searches: [], interrupted: false },
        pageDir,
      ),
      junit: formatJunit("suite.yaml", [result], (one) => formatTerminal(one)),
    };
    const isNew = NOVELTY.test(describeTest(result).title);
    for (const [name, text] of Object.entries(media)) {
      expect(listWords(text), name).toEqual(expect.arrayContaining([...words]));
      expect(NOVELTY.test(text), name).toBe(isNew);
    }
  });

  await fc.assert(property, { numRuns: rounds(2000) });
  expect([...seen]).toEqual(expect.arrayContaining([...listWords(JSON.stringify(FACTS))]));
});

test("in brief, a result still has all that was excused, logged, noted or known", () => {
  const property = fc.property(drawnAttempts, (drawn) => {
    const result = createResult(drawn);
    const isRemark = (word: string): boolean => /excuse|logged|note|known/.test(word);

    expect(listWords(formatTerminal(result, false)).filter(isRemark)).toEqual(
      listWords(formatTerminal(result)).filter(isRemark),
    );
  });
  fc.assert(property, { numRuns: rounds(2000) });
});
