/** Formats the results of a suite as JUnit XML, which most CI servers read. */

import { sumBy } from "es-toolkit";
import { type Html, html as xml } from "../../result/report/chart/html.js";
import { listKnownNotices, listNotices, type Notice } from "./notices.js";
import { type Attempt, listLogged, type TestResult } from "./test-result.js";

/**
 * Most servers show only one failure of a test case, so each defect gets a case of its own.
 * Earlier attempts are written as `flakyFailure` or `rerunFailure`, like Maven Surefire does.
 * A known defect that has shown is a skipped case.
 * `skipped` has the names of the tests or trials that did not run. `describe` gives the output of a test.
 */
export function formatJunit(
  suite: string,
  results: readonly TestResult[],
  describe: (result: TestResult) => string,
  skipped: readonly string[] = [],
): string {
  const ended = results.flatMap(listTestCases);
  const unjudged = [
    ...results.flatMap(({ name, attempts }) =>
      listKnownNotices(attempts.at(-1)!).map(
        ({ defect, title }) =>
          xml`<testcase classname="${suite}" name="${name}: ${defect}"><skipped message="${title}"/></testcase>\n`,
      ),
    ),
    ...skipped.map(
      (name) => xml`<testcase classname="${suite}" name="${name}"><skipped/></testcase>\n`,
    ),
  ];
  const count = (outcome: TestResult["outcome"]): number =>
    ended.filter(({ result }) => result.outcome === outcome).length;
  const seconds = formatSeconds(results.flatMap(({ attempts }) => attempts));
  const counts = xml`tests="${ended.length + unjudged.length}" failures="${count("fail")}" errors="${count("unknown")}" skipped="${unjudged.length}" time="${seconds}"`;
  const cases = [...ended.map((one) => formatTestCase(suite, one, describe)), ...unjudged];
  const { markup } = xml`<?xml version="1.0" encoding="UTF-8"?>
<testsuites name="kvtest" ${counts}>
<testsuite name="${suite}" ${counts}>
${cases}</testsuite>
</testsuites>
`;

  // The template has escaped the control characters. XML cannot represent these two either.
  return markup.replaceAll(/[\ufffe\uffff]/g, "\ufffd");
}

interface TestCase {
  readonly name: string;
  readonly result: TestResult;
  /** Null for a pass. */
  readonly notice: Notice | null;
  /** The first case of a test has its time, its earlier attempts and its output. */
  readonly isFirst: boolean;
}

function listTestCases(result: TestResult): readonly TestCase[] {
  const notices = listNotices(result.attempts.at(-1)!);
  if (notices.length === 0) return [{ name: result.name, result, notice: null, isFirst: true }];

  // GitLab tells new failures from those of the base branch by their names.
  return notices.map((notice, place) => ({
    name: notice.defect === null ? result.name : `${result.name}: ${notice.defect}`,
    result,
    notice,
    isFirst: place === 0,
  }));
}

function formatTestCase(
  suite: string,
  { name, result, notice, isFirst }: TestCase,
  describe: (result: TestResult) => string,
): Html {
  const [tag, type] = result.outcome === "fail" ? ["failure", "failed"] : ["error", "unknown"];
  const attempts = isFirst ? result.attempts : [];
  const retry = result.flaky ? "flakyFailure" : "rerunFailure";
  const earlier = attempts
    .slice(0, -1)
    .flatMap((attempt) =>
      listNotices(attempt).map(
        ({ title }) => xml`<${retry} type="${attempt.outcome}" message="${title}"/>`,
      ),
    );
  const logged = listLogged(attempts).join("\n");

  return xml`<testcase classname="${suite}" name="${name}" time="${formatSeconds(attempts)}">
${notice && xml`<${tag} type="${type}" message="${notice.title}">${notice.lines.join("\n")}</${tag}>`}
${earlier}
${isFirst ? xml`<system-out>${describe(result)}</system-out>` : null}${logged && xml`<system-err>${logged}</system-err>`}
</testcase>
`;
}

const formatSeconds = (attempts: readonly Attempt[]): string =>
  (sumBy(attempts, ({ tookMs }) => tookMs) / 1000).toFixed(3);
