/** The assertions that nodes report, and the service during partial faults. */

import { expect, test } from "vitest";
import { checkHistory } from "../../../checker/check-history.js";
import { findDetails } from "../../../checker/checks.js";
import { joinGaps, listUnpromised } from "../../../checker/run/partial-service.js";
import { COMPLETE, fault, judge, type Line, note, toHistory } from "./complete-run.js";

const report = (kind: string, message: string, state: string, node = "n1") => [
  ...COMPLETE.during,
  ...note("assertion", { node, kind, message, state, place: "raft.go:12" }),
];

const listVerdicts = (during: readonly Line[]) =>
  checkHistory(toHistory(...Object.values({ ...COMPLETE, during }))).verdict.verdicts;

test("a broken assertion fails a run, and one that is never reached does not", () => {
  expect(judge({ during: report("always", "terms grow", "broken") })).toBe(
    'invalid: n1 broke its assertion "terms grow".',
  );
  expect(judge({ during: report("sometimes", "a vote is refused", "pending") })).toMatch(/^valid/);
});

test("an assertion that could not be read is quoted, and prevents a pass", () => {
  expect(judge({ during: report("always", "{'condition': False}", "unreadable") })).toMatch(
    /^unknown: Inconclusive: n1 wrote an assertion that kvtest cannot read: \{'condition': False\}/,
  );
});

test("a count that has reached its limit says so", () => {
  const repeat = (count: number, line: (text: string) => readonly Line[]): string => {
    const lines = Array.from({ length: count }, (_, i) => line(`rule ${i}`));
    return judge({ during: [...COMPLETE.during, ...lines.flat()] });
  };
  const broken = (message: string) =>
    note("assertion", { node: "n1", kind: "always", message, state: "broken" });
  const logged = (text: string) => note("logged", { node: "n1", text, isForbidden: true });

  expect(repeat(100, broken)).toContain("Only the first 100");
  expect(repeat(99, broken)).not.toContain("Only the first");
  expect(repeat(20, logged)).toContain("(and at least 19 more lines)");
  expect(repeat(19, logged)).toContain("(and 18 more lines)");
});

test("an assertion is reached if any node has reached it, at any time", () => {
  const verdicts = listVerdicts([
    ...report("sometimes", "a vote is refused", "pending"),
    ...report("sometimes", "a vote is refused", "reached", "n2"),
    ...report("sometimes", "a vote is refused", "pending", "n2"),
    ...report("reachable", "a snapshot is sent", "pending"),
  ]);
  expect(findDetails(verdicts, "assertions")?.wanted).toMatchObject([
    { message: "a vote is refused", isReached: true },
    { message: "a snapshot is sent", isReached: false },
  ]);
});

const hang = (timed: Line, effective = true): readonly Line[] => [
  ...fault("hang", "begin", "disk"),
  ...COMPLETE.during,
  ...note("service", { during: "a disk hung", waitedMs: 5000, isServed: false, ...timed }),
  { ...fault("hang", "end", "disk")[0], value: { effective } },
];

test("a majority that does not serve fails a run only if the definition promises that it does", () => {
  expect(judge({ during: hang({}) })).toMatch(/^valid/);
  expect(judge({ during: hang({ promisedMs: 4000 }) })).toMatch(
    /^invalid: While a disk hung, a connected majority did not serve some keys for more than 5/,
  );
  expect(judge({ during: hang({ promisedMs: 6000, isServed: true }) })).toMatch(/^valid/);
});

test("a promise that was missed on a busy machine is neither broken nor kept", () => {
  expect(judge({ during: hang({ promisedMs: 4000, starvedShare: 0.9 }) })).toMatch(/^unknown/);
});

test("the service is not reported for a fault without an effect", () => {
  expect(findDetails(listVerdicts(hang({}, false)), "service")).toBeNull();
});

const gap = (during: string, waitedMs: number, isServed = true) => ({ during, waitedMs, isServed });

test("of each kind of fault, a wait in vain is reported before a longer one that has ended", () => {
  const gaps = [gap("a", 9), gap("a", 5, false), gap("b", 1), gap("b", 2)];
  expect(joinGaps(gaps)).toEqual([gap("a", 5, false), gap("b", 2)]);
});

test("a pass names a disk that hangs as not tested, unless the others have served meanwhile", () => {
  const listWhat = (...gaps: ReturnType<typeof gap>[]) =>
    listUnpromised(gaps).map(({ what }) => what);
  expect(listWhat()).toEqual(["a disk that hangs"]);
  expect(listWhat(gap("a disk hung", 5, false))).toEqual(["failover while a disk hangs"]);
  expect(listWhat(gap("a disk hung", 5))).toEqual([]);
});
