/** Formats the results as JUnit XML for CI servers. */

import { sumBy } from "es-toolkit";
import { listSituationLines } from "../../../checker/run/situations.js";
import { escapeInvisible } from "../../diagnosis/format.js";
import type { TestResult } from "./policy.js";
import { type Attempt, listLogged } from "./policy.js";

/**
 * Earlier attempts are written as `flakyFailure` or `rerunFailure`, like Maven Surefire does.
 * `skipped` has the names of the tests or trials that did not run.
 */
export function formatJunit(
  suite: string,
  results: readonly TestResult[],
  skipped: readonly string[] = [],
): string {
  const count = (outcome: TestResult["outcome"]): number =>
    results.filter((result) => result.outcome === outcome).length;
  const seconds = formatSeconds(results.flatMap(({ attempts }) => attempts));
  const counts = `tests="${results.length + skipped.length}" failures="${count("fail")}" errors="${count("unknown")}" skipped="${skipped.length}" time="${seconds}"`;

  const cases = [
    ...results.map((result) => formatTestCase(suite, result)),
    ...skipped.map(
      (name) =>
        `    <testcase classname="${escapeAttribute(suite)}" name="${escapeAttribute(name)}"><skipped/></testcase>`,
    ),
  ];
  return `<?xml version="1.0" encoding="UTF-8"?>
<testsuites name="kvtest" ${counts}>
  <testsuite name="${escapeAttribute(suite)}" ${counts}>
${cases.join("\n")}
  </testsuite>
</testsuites>
`;
}

function formatTestCase(
  suite: string,
  { name, attempts, outcome, because, flaky, expect }: TestResult,
): string {
  const earlier = attempts.slice(0, -1).map((attempt) => {
    const element = flaky ? "flakyFailure" : "rerunFailure";
    return `      <${element} type="${attempt.outcome}" message="${escapeAttribute(attempt.because)}"/>`;
  });

  const text = escapeText([because, "", ...(attempts.at(-1)?.details ?? [])].join("\n").trimEnd());
  const [tag, type] = outcome === "fail" ? ["failure", "failed"] : ["error", "unknown"];
  const problem = `      <${tag} type="${type}" message="${escapeAttribute(because)}">${text}</${tag}>`;

  const { outcomes = "", untested = [], reached = null } = attempts.at(-1)?.outline ?? {};
  const output = [
    ...(expect.length === 0 ? [] : [`expected: ${expect.join("; ")}`]),
    ...(outcomes === "" ? [] : [`load: ${outcomes}`]),
    ...listSituationLines(reached),
    ...untested.map(({ what, why }) => `not tested: ${what.join(", ")} (${why})`),
    ...attempts.map(describeAttempt),
  ].join("\n");

  const logged = listLogged(attempts).join("\n");
  return [
    `    <testcase classname="${escapeAttribute(suite)}" name="${escapeAttribute(name)}" time="${formatSeconds(attempts)}">`,
    ...(outcome === "pass" ? [] : [problem]),
    ...earlier,
    `      <system-out>${escapeText(output)}</system-out>`,
    ...(logged === "" ? [] : [`      <system-err>${escapeText(logged)}</system-err>`]),
    "    </testcase>",
  ].join("\n");
}

function describeAttempt({ dir, otherDirs, seed, because, command }: Attempt): string {
  const where = dir === null ? "" : `${[dir, ...otherDirs].join(", ")} (seed ${seed}): `;
  return `${where}${because}\nreproduce: ${command}`;
}

const formatSeconds = (attempts: readonly Attempt[]): string =>
  (sumBy(attempts, ({ tookMs }) => tookMs) / 1000).toFixed(3);

// XML cannot represent most control characters, so they are written as escape sequences.
const escapeText = (text: string): string =>
  text
    .split("\n")
    .map(escapeInvisible)
    .join("\n")
    .replaceAll("&", "&amp;")
    .replaceAll("<", "&lt;")
    .replaceAll(">", "&gt;")
    .replaceAll("\ufffe", "\\ufffe")
    .replaceAll("\uffff", "\\uffff");

const escapeAttribute = (text: string): string =>
  escapeText(text).replaceAll('"', "&quot;").replaceAll("\n", "&#10;").replaceAll("\t", "&#9;");
