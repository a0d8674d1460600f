/** Which failures are one defect. */

import { expect, test } from "vitest";
import type { Pattern } from "../../../checker/pattern.js";
import {
  type Baseline,
  createDefect,
  describeBaseline,
} from "../../../src/result/diagnosis/defects.js";
import { PATTERN_NAMES } from "../../../src/result/diagnosis/patterns.js";
import {
  nameSignature,
  SIGNATURE_FORM,
  sortByHarm,
} from "../../../src/result/diagnosis/signature.js";

test("every wrong answer is one defect, but lost writes, a hang and a crash are others", () => {
  const patterns: Pattern[] = [
    "stale read",
    "write skew",
    "no order",
    "lost write",
    "no service",
    "crash",
  ];

  expect(patterns.map((pattern) => nameSignature({ pattern }))).toEqual([
    "wrong-answers",
    "wrong-answers",
    "wrong-answers",
    "lost-writes",
    "hang",
    "crash",
  ]);
});

test("the patterns of one kind of harm are one defect, and no wrong answer", () => {
  const expected: Partial<Record<Pattern, string>> = {
    "changed data": "changed-data",
    "value never written": "changed-data",
    "garbage read": "changed-data",
    "harmful data": "harmful-data",
    "missed first write": "missed-first-write",
    "lost append": "lost-writes",
    "missing initial value": "lost-writes",
    "diverged replicas": "diverged-replicas",
    "no restart": "crash",
    "logged failure": "logged-failure",
    "too many failures": "failed-requests",
  };

  for (const [pattern, signature] of Object.entries(expected)) {
    expect(nameSignature({ pattern: pattern as Pattern }), pattern).toBe(signature);
  }
});

test("only an error line divides a pattern, so that a rerun with another variant still shows the defect", () => {
  const patterns = (PATTERN_NAMES as Pattern[]).filter(
    (pattern) =>
      nameSignature({ pattern, variant: "a" }) !== nameSignature({ pattern, variant: "b" }),
  );
  expect(patterns.toSorted()).toEqual([
    "broken assertion",
    "crash",
    "logged failure",
    "no restart",
  ]);
});

test("crashes are one defect only if they have the same error, whether the node had started or not", () => {
  const names = [
    nameSignature({ pattern: "crash", variant: "index out of range" }),
    nameSignature({ pattern: "crash", variant: "index out of range" }),
    nameSignature({ pattern: "crash", variant: "no such file" }),
    nameSignature({ pattern: "no restart", variant: "no such file" }),
  ];

  expect(names.map((name) => names.indexOf(name))).toEqual([0, 0, 2, 2]);
});

test("each signature can be the name of a folder", () => {
  for (const pattern of PATTERN_NAMES as Pattern[]) {
    expect(nameSignature({ pattern, variant: "../x" })).toMatch(SIGNATURE_FORM);
  }
});

test.each(["../hang", "hang/../x"])("the path %s is no signature", (path) => {
  expect(path).not.toMatch(SIGNATURE_FORM);
});

test("lost data comes before a crash, and that before a wrong answer", () => {
  expect(sortByHarm(["wrong-answers", "hang", "crash-ff", "crash-01", "lost-writes"])).toEqual([
    "lost-writes",
    "crash-ff",
    "crash-01",
    "hang",
    "wrong-answers",
  ]);
});

test("the line of a defect names it unless it is the first, and allows the time of its confirmation", () => {
  const like = "npx kvtest run --like runs/a";
  const baseline = { hits: 6, reruns: 9, isComplete: true, passes: 20 };

  const told = { title: "", text: { steps: [], conclusion: "", excerpt: null }, dir: null };
  const run = { command: like, rerun: { start: "npx kvtest run", like: "runs/a", store: {} } };
  const findLine = (
    name: string,
    place: number,
    measured: Baseline | null,
    from: typeof run | { command: string } = run,
  ) =>
    createDefect({ name, ...told, count: 1, trials: 1, run: from, place, baseline: measured })
      .command;

  expect([
    findLine("lost-writes", 0, null),
    findLine("hang", 1, { ...baseline, confirmMs: 1 }),
    findLine("hang", 1, null, { command: "npx kvtest run --seed 1" }),
    findLine("hang", 0, { ...baseline, confirmMs: 30_000 }),
    findLine("hang", 0, { ...baseline, confirmMs: 80_000 }),
    findLine("hang", 0, null),
    findLine("lost-writes", 0, null),
  ]).toEqual([
    like,
    `${like}/hang`,
    "npx kvtest run --seed 1",
    like,
    "npx kvtest run --for 3m --like runs/a",
    "npx kvtest run --for 5m --like runs/a",
    like,
  ]);
});

test("a baseline says how long a confirmation takes, and whether measuring on would shorten that", () => {
  expect([
    describeBaseline({ hits: 9, reruns: 20, isComplete: true, passes: 31, confirmMs: 25_000 }),
    describeBaseline({ hits: 1, reruns: 5, isComplete: false, passes: 900, confirmMs: 600_000 }),
  ]).toEqual([
    "It shows in 9 of 20 reruns. 31 passes will confirm a fix, in about 25 s.",
    "It shows in 1 of 5 reruns so far. With so few, 900 passes will confirm a fix, in about 10 min.",
  ]);
});

test("a confirmation of hours that rests on one hit is not printed, and the line measures more", () => {
  const baseline = { hits: 1, reruns: 7, isComplete: false, passes: 2080, confirmMs: 170 * 60_000 };
  const run = { command: "", rerun: { start: "npx kvtest run", like: "runs/a", store: {} } };
  const text = { steps: [], conclusion: "", excerpt: null };
  const facts = { name: "lost-writes", title: "", text, dir: null, count: 1, trials: 1 };

  expect([
    describeBaseline(baseline),
    createDefect({ ...facts, run, place: 0, baseline }).command,
  ]).toEqual([
    "It shows in 1 of 7 reruns so far. To measure more, run the line that reproduces it.",
    "npx kvtest run --for 5m --like runs/a",
  ]);
});
