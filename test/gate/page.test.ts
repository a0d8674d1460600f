import { mkdirSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { expect, test } from "vitest";
import { type FinishedSuite, writeSuitePage } from "../../src/gate/page.js";
import { describeFailure } from "../../src/gate/test-result.js";
import { freshDir } from "../cli/kvtest.js";

const TEST = { name: "<img>", index: 0, expect: [], expected: "valid", unknown: "fail" } as const;
const suite: FinishedSuite = {
  file: "kvtest.config.yaml",
  startedAt: new Date(0).toISOString(),
  seed: 1,
  tests: [{ ...TEST, database: "store", faults: [] }],
  results: [],
  interrupted: false,
};

const suiteDir = join(freshDir(), "runs/suite");
mkdirSync(suiteDir, { recursive: true });

const writePage = (changes: Partial<FinishedSuite>): string =>
  readFileSync(
    writeSuitePage(
      join(suiteDir, "suite.html"),
      { ...suite, ...changes },
      { warning: expect.unreachable },
    )!,
    "utf8",
  );

test("an interrupted suite is not shown as a pass, and lists the tests that did not finish", () => {
  const page = writePage({ interrupted: true });
  expect(page).toMatch(/<h1 class="unknown">.*1 not finished/);
  expect(page).toContain("The suite was interrupted.");
  expect(page).toContain("the results of &quot;&lt;img&gt;&quot;");
});

test("passes do not make an interrupted suite valid", () => {
  const results = [{ ...describeFailure("", "<img>"), outcome: "pass" as const }];
  expect(writePage({ results })).toContain('<h1 class="valid">');
  expect(writePage({ results, interrupted: true })).toContain('<h1 class="unknown">');
});

test("the name of a test and the output of its database are escaped", () => {
  const page = writePage({ results: [describeFailure("the run failed: <img>", "<img>")] });
  expect(page).toContain("the run failed: &lt;img&gt;");
  expect(page).not.toContain("<img>");
});

test("a page that cannot be written is a warning", () => {
  const warnings: string[] = [];
  const file = join(import.meta.filename, "suite.html");
  expect(writeSuitePage(file, suite, { warning: (text) => void warnings.push(text) })).toBeNull();
  expect(warnings.map((warning) => warning.split(": ENOTDIR")[0])).toMatchInlineSnapshot(`
    [
      "the page of the suite was not written",
    ]
  `);
});

test("the page tells each defect with its line, and gives the reason of any other failure", () => {
  const { attempts, ...result } = describeFailure("the reason", "<img>");
  const failed = { ...attempts[0]!, outcome: "fail", details: ["the details"] } as const;
  const listShown = (names: string[]) => {
    const defects = names.map((name) => ({
      name,
      title: name,
      count: 1,
      trials: 9,
      story: [`the story of ${name}`],
      dir: null,
      command: `the line of ${name}`,
      baseline: null,
    }));
    const page = writePage({
      results: [{ ...result, outcome: "fail", attempts: [{ ...failed, defects }] }],
    });
    return page.match(/the (reason|details|(story|line) of \w+)|<details>/g);
  };

  expect(listShown(["hang", "crash"])).toEqual([
    "the story of hang",
    "the line of hang",
    "the story of crash",
    "the line of crash",
    "<details>",
  ]);
  expect(listShown([])).toEqual(["the reason", "<details>", "the details"]);
});
