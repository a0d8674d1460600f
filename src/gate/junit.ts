/** Formats the results of a suite as JUnit XML, which most CI servers read. */

import { sumBy } from "es-toolkit";
import { html as xml } from "../report/chart/html.js";
import { type Attempt, listLogged, type TestResult } from "./test-result.js";

/**
 * Earlier attempts are written as `flakyFailure` or `rerunFailure`, like Maven Surefire does.
 * `skipped` has the names of the tests or trials that did not run. `describe` gives the output of a test.
 */
export function formatJunit(
  suite: string,
  results: readonly TestResult[],
  describe: (result: TestResult) => string,
  skipped: readonly string[] = [],
): string {
  const count = (outcome: TestResult["outcome"]): number =>
    results.filter((result) => result.outcome === outcome).length;
  const seconds = formatSeconds(results.flatMap(({ attempts }) => attempts));
  const counts = xml`tests="${results.length + skipped.length}" failures="${count("fail")}" errors="${count("unknown")}" skipped="${skipped.length}" time="${seconds}"`;
  const cases = [
    ...results.map((result) => formatTestCase(suite, result, describe(result))),
    ...skipped.map(
      (name) => xml`<testcase classname="${suite}" name="${name}"><skipped/></testcase>\n`,
    ),
  ];
  const { markup } = xml`<?xml version="1.0" encoding="UTF-8"?>
<testsuites name="kvtest" ${counts}>
<testsuite name="${suite}" ${counts}>
${cases}</testsuite>
</testsuites>
`;

  // The template has escaped the control characters. XML cannot represent these two either.
  return markup.replaceAll(/[\ufffe\uffff]/g, "\ufffd");
}

function formatTestCase(suite: string, result: TestResult, output: string) {
  const { name, attempts, outcome, because, flaky } = result;
  const retry = flaky ? "flakyFailure" : "rerunFailure";
  const [tag, type] = outcome === "fail" ? ["failure", "failed"] : ["error", "unknown"];
  const text = [because, "", ...attempts.at(-1)!.details].join("\n").trimEnd();
  const logged = listLogged(attempts).join("\n");

  return xml`<testcase classname="${suite}" name="${name}" time="${formatSeconds(attempts)}">
${outcome === "pass" ? null : xml`<${tag} type="${type}" message="${because}">${text}</${tag}>`}
${attempts.slice(0, -1).map((one) => xml`<${retry} type="${one.outcome}" message="${one.because}"/>`)}
<system-out>${output}</system-out>${logged && xml`<system-err>${logged}</system-err>`}
</testcase>
`;
}

const formatSeconds = (attempts: readonly Attempt[]): string =>
  (sumBy(attempts, ({ tookMs }) => tookMs) / 1000).toFixed(3);
