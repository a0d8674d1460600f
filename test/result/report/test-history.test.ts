import { expect, test } from "vitest";
import { type Commit, compareCommits } from "../../../src/core/commit.js";
import { renderRunIndex } from "../../../src/result/report/run-index.js";
import {
  formatChange,
  listHistories,
  type ResultFacts,
  type TestFacts,
} from "../../../src/result/report/test-history.js";

const commit = (day: number): Commit => ({
  id: String(day).repeat(40),
  time: `2020-01-0${day}T00:00:00.000Z`,
  subject: "<img>",
});

let count = 0;
function result(day: number, defects: string, more: Partial<TestFacts> = {}): ResultFacts {
  const names = defects.split(" ").filter(Boolean);
  const status = names.length > 0 ? "invalid" : "valid";
  const facts = {
    name: "<img>",
    status,
    defects: names.map((name) => ({ name, isKnown: false })),
    failoversMs: [],
    latencies: [],
    ...more,
  } as const;
  return {
    id: String(++count),
    startedAt: `2021-01-01T00:${String(count).padStart(2, "0")}`,
    commit: commit(day),
    tests: [facts],
  };
}

const listChanges = (...results: readonly ResultFacts[]): readonly string[] =>
  listHistories(results)[0]!
    .rows.map(({ defects }) => defects.map(formatChange).join(", "))
    .toReversed();

test("a new defect with the name of a known one is new, and one that was accepted is still there", () => {
  const known = { name: "a", isKnown: true };
  const both = [{ name: "a", isKnown: false }, known];

  expect(
    listChanges(
      result(1, "a"),
      result(2, "", { defects: [known] }),
      result(3, "a", { defects: both }),
    ),
  ).toEqual(["seen: a", "still there: a (known)", "new: a, still there: a (known)"]);
});

test("the history says which defects came and went", () => {
  expect(
    listChanges(result(1, "a"), result(2, "a b"), result(3, "b"), result(4, ""), result(5, "a")),
  ).toEqual([
    "seen: a",
    "still there: a, new: b",
    "still there: b, no longer seen: a",
    "no longer seen: b",
    "new: a",
  ]);
});

test("a result without a verdict ends no defect, and neither does a pass beside a failure", () => {
  expect(
    listChanges(
      result(1, "a"),
      result(2, "", { status: "unknown" }),
      result(3, "a"),
      result(3, ""),
    ),
  ).toEqual(["seen: a", "", "still there: a"]);
});

test("commits are in their own order, also if an old one is tested late", () => {
  expect(listChanges(result(3, "a"), result(1, ""), result(2, "a"))).toEqual([
    "",
    "new: a",
    "still there: a",
  ]);
});

test("the figures of a commit have the spread of all its results", () => {
  const latencies = [{ kind: "read", p50: 2, p99: 9 }] as const;
  const results = [
    result(1, "", { failoversMs: [300, 100], latencies }),
    result(1, "", { failoversMs: [200] }),
  ];

  expect(listHistories(results)[0]!.rows[0]!.figures).toEqual({
    failover: { count: 3, least: 100, median: 200, most: 300 },
    read: { count: 1, least: 2, median: 2, most: 2, p99: 9 },
    write: null,
  });
  const page = renderRunIndex([], results);
  expect(page.match(/<svg class="spread"/g)).toHaveLength(2);
  expect(page).not.toContain("<img>");
});

test("only another checkout is mentioned", () => {
  expect(compareCommits(commit(1), commit(1))).toBeNull();
  expect(compareCommits(undefined, commit(1))).toBeNull();
  expect(compareCommits(commit(1), commit(2))).toMatch(/1111111.*2222222/);
  expect(compareCommits(commit(1), { ...commit(1), isModified: true })).toContain("with changes");
  expect(compareCommits(commit(1), undefined)).toContain("no checkout");
});
