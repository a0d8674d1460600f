/** Decides whether a campaign has passed. Pure. */

import { formatCount } from "../../../checker/base/text.js";
import type { Validity } from "../../../checker/verdict.js";
import { formatPercent } from "../../diagnosis/format.js";
import type { RecheckedFailure } from "./campaign-file.js";
import type { CampaignReport } from "./campaign-report.js";

/** Lists the known failures whose repetition had this status, in tests that should be valid. */
export const listRepeated = (
  { known, tests }: CampaignReport,
  status: Validity,
): readonly RecheckedFailure[] =>
  known.filter(
    (one) =>
      one.status === status &&
      tests.some(({ name, expected }) => name === one.test && expected === "valid"),
  );

/** Whether a test that should be valid was not, with a new seed or with that of a known failure. */
export const hasViolation = (report: CampaignReport): boolean =>
  report.tests.some(({ expected, invalid }) => expected === "valid" && invalid > 0) ||
  listRepeated(report, "invalid").length > 0;

/** Describes what the runs leave open. Each of these makes the campaign inconclusive. */
export function listOpenQuestions(report: CampaignReport): readonly string[] {
  const { tests, unknownMax } = report;

  const accepted = unknownMax === 0 ? "none" : formatPercent(unknownMax);
  const undecided = tests
    .filter(({ runs, inconclusive, unknown }) => (inconclusive + unknown) / runs > unknownMax)
    .map(
      ({ name, runs, inconclusive, unknown }) =>
        `${name}: ${inconclusive + unknown} of ${formatCount(runs, "run")} proved nothing (the campaign accepts ${accepted})`,
    );

  // A single stall is excused if it was repeated and did not recur.
  const stalled = tests
    .filter(
      ({ stalls }) => stalls !== null && (stalls.violated > 1 || stalls.repeated?.recurred !== 0),
    )
    .map(
      ({ name }) =>
        `${name}: the database did not recover after the faults, and that was no exception`,
    );

  // A partition may have no effect in a single run. If none ever has, the nodes may have another
  // way to communicate.
  const neverPartitioned = tests
    .filter(
      ({ drawn, exercised: { faults, idle } }) =>
        drawn && "partition" in idle && !("partition" in faults),
    )
    .map(({ name }) => `${name}: no partition had an effect`);

  // Runs with outages are the slowest, so the end of the time may have stopped all of them.
  const hasUsedItsTime = report.problems.length === 0 && !hasViolation(report);
  const withoutOutages = tests
    .filter(
      ({ unfinished, exercised }) =>
        hasUsedItsTime && unfinished > 0 && !exercised.reached?.totals?.outages,
    )
    .map(
      ({ name, unfinished }) =>
        `${name}: ${formatCount(unfinished, "run")} did not end in time, and no run with an outage did; raise --for`,
    );

  const unchecked = listRepeated(report, "unknown").map(
    ({ test, seed }) => `${test}: the known failure with seed ${seed} ended without a verdict`,
  );
  return [...undecided, ...stalled, ...neverPartitioned, ...withoutOutages, ...unchecked];
}

/**
 * A campaign is valid if it is complete and its runs confirm what each test expects. It is invalid
 * if a test that should be valid has a violation.
 */
export function judgeCampaign(report: CampaignReport): Validity {
  if (hasViolation(report)) return "invalid";

  const hasOpenTest = report.tests.some(
    ({ expected, judged, invalid, failed }) =>
      judged === 0 || failed > 0 || (expected === "invalid" && invalid === 0),
  );
  const isIncomplete = report.problems.length > 0 || listOpenQuestions(report).length > 0;
  return hasOpenTest || isIncomplete ? "unknown" : "valid";
}
