/** What kvtest says about a run, and the form in which the audit judges it. */

import { pairEvents } from "../../checker/history/pair.js";
import { judgeHistory } from "../../checker/judge.js";
import { listOutages } from "../../checker/run/outages.js";
import { measurePerformance } from "../../checker/run/performance.js";
import { summarizeAvailability } from "../../checker/run/performance-text.js";
import { countSituations } from "../../checker/run/situations.js";
import { type Limit, parseExpectation } from "../../src/core/expectation.js";
import { createJudgeOptions } from "../../src/result/check/judge-options.js";
import { measureLimit } from "../../src/result/check/limits.js";
import { scoreVerdict } from "../../src/result/diagnosis/scorecard.js";
import type { Story } from "../../src/result/diagnosis/story.js";
import { diagnose, type Violation } from "../../src/result/diagnosis/violations.js";
import type { Truth } from "./truth.js";

/** One thing that kvtest said. A "?" says nothing, so it is no statement. */
export interface Statement {
  /** Statements of one kind come from the same rule of kvtest. */
  readonly kind: string;
  readonly isTrue: boolean;
  /** What was said and what was the case, for the person who reads a failure. */
  readonly facts: object;
}

export type Statements = Generator<Statement, void>;

export const state = (kind: string, isTrue: boolean, facts: object): Statement => ({
  kind,
  isTrue,
  facts,
});

export type Output = ReturnType<typeof produceOutput>;

/** These limits are judged in every run, without deciding its verdict. */
const LIMITS = (["read", "write"] as const).flatMap((kind) =>
  [400, 1000].map((ms) => ({ kind, ms, text: `outage of ${kind}s < ${ms}ms` })),
);

export function produceOutput({ events, test }: Pick<Truth, "events" | "test">) {
  const history = pairEvents(events);
  const verdict = judgeHistory(history, createJudgeOptions(test, { allowUntested: false }));
  const { table, violations } = diagnose({ history, verdict, config: test });
  return {
    status: verdict.status,
    because: verdict.because,
    scorecard: scoreVerdict(verdict),
    table,
    violations: violations.map(({ violation, story }): Violation & { story?: Story } => ({
      ...violation,
      story,
    })),
    performance: measurePerformance(history),
    availability: summarizeAvailability(measurePerformance(history)),
    limits: LIMITS.map(({ text, ...limit }) => ({
      ...limit,
      holds: measureLimit(parseExpectation(text) as Limit, history, verdict).holds,
    })),
    outages: listOutages(history),
    situations: countSituations(history)?.situations ?? [],
  };
}

/** Reads `none` or a number at the beginning of a cell. Any other cell gives null. */
export function parseCount(text: string): number | null {
  if (text === "none") return 0;
  return /^\d/.test(text) ? Number.parseInt(text.replaceAll(",", ""), 10) : null;
}

/** Reads the duration that follows these words, in ms. Returns null if there is none. */
export function parseDuration(text: string, words: string): number | null {
  const long = new RegExp(`${words} (\\d+)\\smin\\s(\\d+)`).exec(text);
  if (long !== null) return 60_000 * Number(long[1]) + 1000 * Number(long[2]);

  const match = new RegExp(`${words} ([\\d.]+)\\s(ms|s)\\b`).exec(text);
  return match && Number(match[1]) * (match[2] === "s" ? 1000 : 1);
}

/** Durations are printed with three digits, or from a minute on in whole seconds. */
export const isRoundedFrom = (printedMs: number, ms: number): boolean =>
  Math.abs(printedMs - ms) <= (printedMs < 60_000 ? 0.5 + 0.005 * printedMs : 500);
