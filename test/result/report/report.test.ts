import { createHash } from "node:crypto";
import { expect, test } from "vitest";
import { renderReport } from "../../../src/result/report/report.js";
import { rounds } from "../../support/rounds.js";
import * as samples from "./sample-runs.js";
import { brokenRun, hostileTransactions } from "./transactions.js";
import { hostileSet } from "./workloads.js";

const KINDS = {
  invalid: samples.invalidRun(),
  valid: samples.validRun(),
  unknown: samples.unknownRun(),
  empty: samples.emptyRun(),
  foreign: samples.foreignRun(),
  hostile: samples.hostileRun(),
  "write skew": brokenRun("G2-item"),
  "hostile transactions": hostileTransactions(),
  "hostile set": hostileSet(),
};

for (const [kind, input] of Object.entries(KINDS)) {
  test(`${kind}: nothing from the run becomes an element or attribute, and ids are unique`, async () => {
    const page = await renderReport(input);
    expect(page).not.toContain("<img");
    expect(page.match(/<script/g)?.length).toBe(3);
    expect(page.match(/<\/script/g)?.length).toBe(3);
    expect(page).not.toMatch(/ style="/);
    // The script contains templates with ids as well.
    const markup = page.slice(0, page.indexOf("<script"));
    const ids = [...markup.matchAll(/ id="([^"]+)"/g)].map((match) => match[1]);
    expect(new Set(ids).size).toBe(ids.length);
  });
}

const hashOf = (text: string | undefined): string =>
  `'sha256-${createHash("sha256")
    .update(text ?? "")
    .digest("base64")}'`;

test("the content security policy allows only the style and the script of the page", async () => {
  const page = await renderReport(KINDS.invalid);
  const policy = /Content-Security-Policy" content="([^"]+)"/.exec(page)?.[1] ?? "";
  const style = /<style>(.*?)<\/style>/s.exec(page)?.[1];
  const script = /<script>(.*?)<\/script>/s.exec(page)?.[1];
  expect(policy).toBe(
    `default-src 'none'; script-src ${hashOf(script)}; style-src ${hashOf(style)}; img-src data:; base-uri 'none'; form-action 'none'`,
  );
});

test("the same input gives the same page", async () => {
  const page = await renderReport(samples.invalidRun(rounds(48_000)));
  expect(await renderReport(samples.invalidRun(rounds(48_000)))).toBe(page);
});

/** The text of the verdict, as shown without scripts. */
const verdictOf = async (input: Parameters<typeof renderReport>[0]): Promise<string> =>
  (/<section id="verdict".*?<\/section>/s.exec(await renderReport(input))?.[0] ?? "")
    .replace(/<[^>]*>/g, "")
    .replace(/[\s\u00a0]+/g, " ")
    .trim();

test("a valid run reports what was checked, and the number of faults", async () => {
  expect(await verdictOf(KINDS.valid)).toMatchInlineSnapshot(
    `"Valid: linearizable, converges There were ok reads and ok writes; both faults took effect."`,
  );
});

test("convergence is not measured if no replica was read", async () => {
  const run = samples.validRun();
  const verdicts = run.verdict.verdicts.map((one) =>
    one.checker === "converges"
      ? {
          ...one,
          status: "unknown" as const,
          details: { ...(one.details as object), replicas: [], rounds: 0, timeToAgreeMs: null },
        }
      : one,
  );
  const page = await renderReport({
    ...run,
    verdict: { ...run.verdict, status: "unknown", verdicts },
  });
  expect(page).toMatch(/converges<\/th><td class="unknown">\?</);
});

test("an inconclusive run reports the reason and what to change", async () => {
  const reason = "the partition at 2.000 s had no effect (0 bytes held).";
  const input = {
    ...KINDS.valid,
    verdict: samples.runVerdict(
      "unknown",
      reason,
      [
        samples.verdict("valid", "linearizable", "All 5 keys are linearizable."),
        { ...samples.verdict("unknown", "tested", reason), role: "evidence" },
      ],
      ["linearizable", "completed", "tested"],
    ),
  };
  expect(await verdictOf(input)).toMatchInlineSnapshot(
    `"Unknown: neither passed nor failed The partition at 2.000 s had no effect (0 bytes held). If requests failed, try the database with kvtest doctor. If a fault had no effect or no time, raise --time-limit, and check that the nodes talk to each other."`,
  );
});

test("details in an unknown format are omitted, and the rest of the page is rendered", async () => {
  expect(await verdictOf(KINDS.unknown)).toMatch(/^Unknown: .* Undecided on key k3\. /);
});
