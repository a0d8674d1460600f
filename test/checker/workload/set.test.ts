import { expect, test } from "vitest";
import { checkHistory } from "../../../checker/check-history.js";
import type { Json } from "../../../checker/history/event.js";
import { endOf, type History, type Operation } from "../../../checker/history/operation.js";
import { checkSet } from "../../../checker/workload/set.js";
import { checkSetFull } from "../../../checker/workload/set-full.js";
import { drawn, forAll } from "../../support/drawn.js";
import { rounds } from "../../support/rounds.js";
import { inTurn } from "../history/in-turn.js";
import { okRows } from "./ok-rows.js";
import { generateHistory, historyOf, isLinearizable, VerdictCounts } from "./random-history.js";
import { expectCompleteProof } from "./shown-proofs.js";

/** Nine operations on a set that sometimes loses, hides, invents or repeats an element. */
const sets = (maxErrorRate: number) =>
  drawn((draws, shorten) => {
    let items: Json[] = [];
    const errorRate = draws() < 0.4 ? 0 : maxErrorRate;
    return generateHistory({
      draws,
      operations: shorten(9),
      request: (n) => (draws() < 0.5 ? { f: "add", value: n } : { f: "read", value: null }),
      apply: ({ f, value }) => {
        const odd = draws() < errorRate ? draws() : 1;
        if (f === "add") {
          if (odd > 0.4) items = [...items, value];
          return value;
        }
        if (odd < 0.5) return items.slice(0, -1);
        if (odd < 0.7) return [...items, Math.floor(draws() * 12)];
        if (odd < 0.8) return [...items, ...items.slice(0, 1)];
        return [...items];
      },
    });
  });

const isRead = ({ f, type }: Operation): boolean => f === "read" && type === "ok";
const listOf = (op: Operation): readonly Json[] => op.result as readonly Json[];
const addOf = (history: History, value: Json): Operation | undefined =>
  history.operations.find((op) => op.f === "add" && op.value === value);

/** Whether the operations are linearizable if only this element is considered. */
const isElementLinearizable = (history: History, value: Json): boolean => {
  const operations = history.operations.filter(
    (op) => isRead(op) || (op.f === "add" && op.value === value),
  );
  return isLinearizable({ ...history, operations }, false, (there, op) => {
    if (op.f === "add") return [true];
    const times = listOf(op).filter((other) => other === value).length;
    return times === (there ? 1 : 0) ? [there] : [];
  });
};

const valuesOf = (history: History): readonly Json[] => [
  ...new Set(
    history.operations.flatMap((op) => {
      if (op.f === "add") return [op.value];
      return isRead(op) ? listOf(op) : [];
    }),
  ),
];

const isEachLinearizable = (history: History): boolean =>
  valuesOf(history).every((value) => isElementLinearizable(history, value));

test("set-full, linearizable: invalid exactly if some element on its own has no linearization", () => {
  const answers = new VerdictCounts();
  forAll(sets(0.2), rounds(8000), (history) => {
    const { status } = checkSetFull(history);
    answers.add(status);
    expect(status === "invalid").toBe(!isEachLinearizable(history));
    if (status === "invalid") {
      expectCompleteProof(history, { name: "set-full" }, isEachLinearizable);
    }
  });
  expect(answers.least("valid", "invalid")).toBeGreaterThan(rounds(800));
});

const numbers = (values: readonly Json[]) => values.map(Number).toSorted((a, b) => a - b);

/** The outcome of each added element by the definitions. */
const outcomesByDefinition = (history: History): readonly (readonly [Json, string])[] => {
  const reads = history.operations.filter(isRead);
  return history.operations
    .filter(({ f, type }) => f === "add" && type !== "fail")
    .map((add) => {
      const has = (read: Operation): boolean => listOf(read).includes(add.value);
      const known = Math.min(endOf(add), ...reads.filter(has).map(endOf));
      const present = Math.max(-1, ...reads.filter(has).map(({ invoked }) => invoked));
      const absent = Math.max(
        -1,
        ...reads
          .filter((read) => !has(read) && read.invoked > add.invoked)
          .map(({ invoked }) => invoked),
      );
      if (present > absent) return [add.value, known < absent ? "stale" : "stable"] as const;
      return [add.value, known < absent ? "lost" : "never-read"] as const;
    });
};

test("set-full: stable, stale, lost and never read elements match the definitions", () => {
  const answers = new VerdictCounts();
  forAll(sets(0.2), rounds(6000), (history) => {
    const outcomes = outcomesByDefinition(history);
    const of = (...names: readonly string[]) =>
      outcomes.filter(([, outcome]) => names.includes(outcome)).map(([value]) => value);
    for (const [, outcome] of outcomes) answers.add(outcome);
    const { details } = checkSetFull(history);
    expect([details.lost, details.stale, details.neverRead, details.stableCount]).toEqual([
      of("lost"),
      of("stale"),
      of("never-read"),
      of("stable", "stale").length,
    ]);
  });
  expect(answers.least("stable", "stale", "lost", "never-read")).toBeGreaterThan(rounds(200));
});

test("set: the verdict on the final read matches the definitions, and a correct set is never invalid", () => {
  const answers = new VerdictCounts();
  forAll(sets(0.3), rounds(6000), (history) => {
    const verdict = checkSet(history);
    const final = history.operations.findLast(isRead);
    answers.add(verdict.status);
    if (final === undefined) return;
    const seen = listOf(final);
    const adds = history.operations.filter(({ f, type }) => f === "add" && type !== "fail");
    const lost = adds
      .filter((op) => endOf(op) < final.invoked && !seen.includes(op.value))
      .map(({ value }) => value);
    const wrong = [...new Set(seen)].filter((value) => {
      const add = addOf(history, value);
      return add === undefined || add.type === "fail" || add.invoked > endOf(final);
    });
    const twice = [...new Set(seen)].filter(
      (value) => !wrong.includes(value) && seen.indexOf(value) !== seen.lastIndexOf(value),
    );
    const { details } = verdict;
    expect([details.lost, numbers(details.phantoms), details.duplicated]).toEqual([
      lost,
      numbers(wrong),
      twice,
    ]);
    expect(verdict.status === "invalid").toBe(lost.length + wrong.length + twice.length > 0);
    if (verdict.status === "invalid") {
      expectCompleteProof(history, { name: "set" }, isEachLinearizable);
    }
  });
  expect(answers.least("valid", "invalid")).toBeGreaterThan(rounds(800));
});

const row = (process: number, f: string, value: Json) =>
  okRows(process, f, f === "add" ? value : null, value);

test("an element twice in one read is a duplicate for set and set-full", () => {
  const history = historyOf([...row(0, "add", 1), ...row(1, "read", [1, 1])]);
  expect(checkSet(history)).toMatchObject({ status: "invalid", details: { duplicated: [1] } });
  expect(checkSetFull(history)).toMatchObject({
    status: "invalid",
    details: { duplicated: [1], phantomCount: 0 },
  });
});

test("an element that was never added is a phantom, even if only an earlier read contains it", () => {
  const history = historyOf([
    ...row(0, "add", 1),
    ...row(1, "read", [1, 9]),
    ...row(1, "read", [1]),
  ]);
  expect(checkSetFull(history)).toMatchObject({ status: "invalid", details: { phantoms: [9] } });
  expect(checkSetFull(history).because).toMatchInlineSnapshot(
    `"1 element never added (9). Client 1 read 9 (#2), which had not been added"`,
  );
  expect(checkSet(history).status).toBe("valid");
});

test("a stale element is reported, but an error only for linearizable sets", () => {
  const history = historyOf([...row(0, "add", 1), ...row(1, "read", []), ...row(1, "read", [1])]);
  expect(checkSetFull(history).status).toBe("invalid");
  expect(checkSetFull(history).witness).toEqual([0, 1, 2, 3]);
  const lax = checkSetFull(history, { linearizable: false });
  expect(lax.status).toBe("valid");
  expect(lax.details.worstStale).toEqual([{ element: 1, known: 1, missedBy: 2, latencyMs: 1 }]);
});

test("an element that was read can be lost even if its addition was not acknowledged", () => {
  const history = historyOf([
    [0, "invoke", "add", 1],
    [0, "info", "add", 1],
    ...row(1, "read", [1]),
    ...row(1, "read", []),
  ]);
  expect(checkSetFull(history, { linearizable: false })).toMatchObject({
    status: "invalid",
    details: { lost: [1] },
  });
});

test("without reads, without additions or with malformed reads the verdict is unknown", () => {
  expect(checkSet(historyOf([...row(0, "add", 1)])).status).toBe("unknown");
  expect(checkSet(historyOf([...row(0, "read", [])])).status).toBe("unknown");
  expect(checkSetFull(historyOf([...row(0, "add", 1)])).status).toBe("unknown");
  expect(checkSetFull(historyOf([...row(0, "read", [])])).status).toBe("unknown");
  const odd = historyOf([...row(0, "add", 1), ...row(0, "read", 7)]);
  expect(checkSet(odd).because).toMatchInlineSnapshot(
    `"not a history that can be judged: event 2: read 7, expected a list"`,
  );
  expect(checkSetFull(odd).because).toMatchInlineSnapshot(
    `"not a history that can be judged: event 2: read 7, expected a list"`,
  );
});

test.each([
  [58, "58 elements lost (0, 1, 2 and 55 more)"],
  [3, "3 elements lost (0, 1, 2)"],
])("of %i lost elements, those that are not named are all counted", (length, sentence) => {
  const adds = Array.from({ length }, (_, element) => `add ${element}`);
  const { history } = checkHistory(inTurn(...adds, "read nil -> []"));
  expect(checkSetFull(history).because).toContain(sentence);
});

test.each(["add", "broadcast"])(
  "the sentence on a lost %s names the operations of the example",
  (f) => {
    const { history } = checkHistory(inTurn(`${f} 1`, "read nil -> []", "read nil -> []"));
    const { because, example } = checkSetFull(history);
    expect(because).toMatchInlineSnapshot(
      `"1 element lost (1). Client 0 did not read 1 (#2) after client 0 had added it (#0), nor did any later read"`,
    );
    expect(example).toEqual([0, 2]);
  },
);
