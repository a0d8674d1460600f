/** Transactions that insert, delete, scan a range of keys, and select by value. */

import { describe, expect, test } from "vitest";
import { checkHistory } from "../../../checker/check-history.js";
import { drawAnomalyText } from "../../../checker/counterexample/anomaly-text.js";
import type { Json } from "../../../checker/history/event.js";
import { transactionsOf } from "../../../checker/history/transactions.js";
import { LEVELS } from "../../../checker/isolation/levels.js";
import { drawn, forAll, type Shorten } from "../../support/drawn.js";
import { longTest } from "../../support/long-tests.js";
import { rounds } from "../../support/rounds.js";
import { events, inTurn } from "../history/in-turn.js";
import { holdsByAxioms } from "./axioms.js";
import { Draws } from "./random.js";
import { check, fromEvents, type TxnEvent } from "./txns.js";

const judge = (text: string, level = "strict-serializable") =>
  check(transactionsOf(checkHistory(text).history)!, { consistency: [level] });

/** Transactions that overlap. */
const together = (...txns: readonly string[]): string =>
  events(
    ...txns.map((txn, i) => `${i + 1} invoke txn ${txn.replaceAll(/\{[^}]*\}/g, "nil")}`),
    ...txns.map((txn, i) => `${i + 1} ok txn ${txn}`),
  );

// Kleppmann, Hermitage: testing the "I" in ACID. The table has the rows 1 = 10 and 2 = 20.
describe("Hermitage:", () => {
  const levels = [
    "read-committed",
    "monotonic-atomic-view",
    "repeatable-read",
    "snapshot-isolation",
    "serializable",
  ];
  const table = inTurn("txn [[:insert 1 10] [:insert 2 20]]");
  const allowing = (text: string) =>
    levels.filter((level) => judge(`${table}\n${text}`, level).status === "valid");
  const skew = together(
    "[[:rp [:mod 3 0] {}] [:insert 3 30]]",
    "[[:rp [:mod 3 0] {}] [:insert 4 42]]",
  );

  test("snapshot isolation prevents predicate-many-preceders (PMP), and Adya's repeatable read does not", () => {
    const reads = (second: string) =>
      together(`[[:rp [:= 30] {}] [:rp [:mod 3 0] ${second}]]`, "[[:insert 3 30]]");
    expect(allowing(reads("{3 30}"))).toEqual(levels.slice(0, 3));
    expect(allowing(reads("{}"))).toEqual(levels);
    expect(judge(reads("{3 30}"), "snapshot-isolation").details.anomalyTypes).toEqual(["G-single"]);
  });

  test("only serializability prevents an anti-dependency cycle (G2)", () => {
    expect(allowing(skew)).toEqual(levels.slice(0, 4));
  });

  test("repeatable read prevents write skew on rows that were returned (G2-item)", () => {
    const scan = "[:scan [1 3] {1 10 2 20}]";
    expect(allowing(together(`[${scan} [:w 1 11]]`, `[${scan} [:w 2 21]]`))).toEqual([
      ...levels.slice(0, 2),
      levels[3],
    ]);
  });

  test("a predicate write skew is named and drawn", () => {
    expect(
      drawAnomalyText(judge(skew, "serializable").details.anomalies[0]!),
    ).toMatchInlineSnapshot(`
      "G2

        T1 ─rwp→ T2 ─rwp→ T1

        T1  client 1, ok, events 0 to 2: rp ["mod", 3, 0] {} · w key 3 30
        T2  client 2, ok, events 1 to 3: rp ["mod", 3, 0] {} · w key 4 42

        T1 < T2  T1's rp ["mod", 3, 0] did not return key 4, so it ran before T2 wrote key 4 = 42
        T2 < T1  T2's rp ["mod", 3, 0] did not return key 3, so it ran before T1 wrote key 3 = 30: a
                 contradiction"
    `);
  });
});

test.each([
  [
    "a deleted row is read",
    "[[:delete :a]]",
    "[[:r :a nil]] -> [[:r :a 2]]",
    "G-single-item-process",
  ],
  [
    "a deleted row is scanned",
    "[[:delete :a]]",
    "[[:scan [nil nil] nil]] -> [[:scan [nil nil] {:a 2}]]",
    "G-single-item-process",
  ],
  [
    "a row is missed",
    "[[:insert :b 1]]",
    "[[:rp true nil]] -> [[:rp true {:a 2}]]",
    "G-single-process",
  ],
  [
    "a row does not match",
    "[[:w :a 3]]",
    "[[:rp [:= 2] nil]] -> [[:rp [:= 2] {:a 3}]]",
    "wrong-row",
  ],
  [
    "an own row is missed",
    "[[:r :b nil]]",
    "[[:w :b 7] [:rp [:> 5] nil]] -> [[:w :b 7] [:rp [:> 5] {}]]",
    "internal",
  ],
])("%s", (_, change, read, type) => {
  expect(
    judge(inTurn("txn [[:insert :a 2]]", `txn ${change}`, `txn ${read}`)).details.anomalyTypes,
  ).toContain(type);
});

test("a scan that succeeded without an answer is refused, instead of counting as empty", () => {
  const after = (type: string) =>
    `${inTurn("txn [[:insert :a 2]]")}\n${events("1 invoke txn [[:rp true nil]]", `1 ${type} txn [[:rp true nil]]`)}`;
  expect(() => judge(after("ok"))).toThrowErrorMatchingInlineSnapshot(`
    [Error: invalid history:
    line 4: rp true returned null, expected values by key ({} if there are none)]
  `);
  expect(judge(after("info")).status).toBe("valid");
});

test("rows that were there at first are asked for, and must then be returned", () => {
  const text = inTurn(
    "txn [[:rp true nil] [:w :b 1]] -> [[:rp true {:a 5}] [:w :b 1]]",
    "txn [[:rp true nil]] -> [[:rp true {:b 1}]]",
  );
  expect(
    checkHistory(text, { initial: { kind: "observed" } }).verdict.because,
  ).toMatchInlineSnapshot(
    `"isolation: not strict-serializable: wrong-row. T1's rp true did not return a, although every version that it can have seen matches"`,
  );
  expect(checkHistory(text.replace("{:b 1}", "{:a 5 :b 1}")).verdict.because).toContain(
    "add --initial",
  );
});

type Step = readonly [f: string, subject: Json, value: Json];
const KEYS = ["a", "b"];

/** Values are distinct. Odd ones match, and those above 100 stand for deletes. */
const selects = ([f, subject]: Step, key: string, value: Json): boolean =>
  value !== null &&
  Number(value) < 100 &&
  (f === "rp" ? Number(value) % 2 === 1 : key >= (subject as string[])[0]!);

/** Transactions that read current or older states. */
function drawTransactions(
  draws: Draws,
  shorten: Shorten,
): { readonly steps: readonly Step[]; readonly type: string }[] {
  const states: { [key: string]: Json }[] = [{}];
  let next = 0;
  return Array.from({ length: shorten(3 + draws.below(2)) }, () => {
    const own: { [key: string]: Json } = {};
    let seen = states.at(-1)!;
    const steps = Array.from({ length: 1 + draws.below(3) }, (): Step => {
      if (draws.chance(0.4)) seen = states[draws.below(states.length)]!;
      const [key, kind, view] = [KEYS[draws.below(2)]!, draws.below(6), { ...seen, ...own }];
      if (kind < 3) return ["w", key, (own[key] = (kind === 0 ? 100 : 0) + ++next)];
      const step: Step = kind === 3 ? ["scan", [key, null], null] : ["rp", ["mod", 2, 1], null];
      return [
        step[0],
        step[1],
        Object.fromEntries(
          Object.entries(view).filter(([name, value]) => selects(step, name, value)),
        ),
      ];
    });
    states.push({ ...states.at(-1), ...own });
    return { steps, type: draws.chance(0.1) ? "info" : "ok" };
  });
}

const product = <Item>(choices: readonly (readonly Item[])[]): Item[][] =>
  choices.reduce<Item[][]>(
    (some, next) => some.flatMap((one) => next.map((item) => [...one, item])),
    [[]],
  );

longTest(
  "a level holds exactly if its axioms hold for some versions of the rows that were not returned",
  () => {
    const counts = { holds: 0, violated: 0, phantoms: 0 };
    const cases = drawn((draw, shorten) => {
      const draws = new Draws(draw);
      const txns = drawTransactions(draws, shorten);
      return { txns, isLate: txns.map(() => draws.chance(0.5)) };
    });
    forAll(cases, rounds(600), ({ txns, isLate }) => {
      const record = (all: readonly (readonly Step[])[]) => {
        const ends = (late: boolean, i: number): TxnEvent[] =>
          isLate[i] === late
            ? [{ process: process(i), type: txns[i]!.type, f: "txn", value: all[i]! }]
            : [];
        const process = (i: number): number =>
          isLate[i]! || txns[i]!.type === "info" ? 10 + i : i % 2;
        const begun = all.flatMap((value, i) => [
          { process: process(i), type: "invoke", f: "txn", value },
          ...ends(false, i),
        ]);
        return fromEvents([...begun, ...all.flatMap((_, i) => ends(true, i))], "rw-register");
      };
      const versions = (key: string): Json[] => [
        null,
        ...txns.flatMap(({ steps }) =>
          steps.flatMap(([f, name, value]) => (f === "w" && name === key ? [value] : [])),
        ),
      ];
      /** Each way to write a step as reads of single keys. */
      const expand = (step: Step, hasMissed: boolean): Step[][] => {
        if (step[0] === "w") return [[step]];
        const rows = step[2] as { [key: string]: Json };
        const missed = hasMissed
          ? KEYS.filter(
              (key) => !(key in rows) && versions(key).some((value) => selects(step, key, value)),
            )
          : [];
        const reads = missed.map((key) =>
          versions(key)
            .filter((value) => !selects(step, key, value))
            .map((value): Step => ["r", key, value]),
        );
        return product([
          ...Object.entries(rows).map(([key, value]): Step[] => [["r", key, value]]),
          ...reads,
        ]);
      };
      const listReadings = (hasMissed: boolean) =>
        product(
          txns.map(({ steps, type }) =>
            product(steps.map((step) => expand(step, hasMissed && type === "ok"))),
          ),
        );
      const readings = listReadings(true);
      if (readings.length > 30) return;
      const histories = readings.map((reading) => record(reading.map((steps) => steps.flat())));
      const { status, details } = check(
        record(
          txns.map(({ steps }) =>
            steps.map((step) => (Number(step[2]) > 100 ? ["delete", step[1], null] : step)),
          ),
        ),
      );
      if (status === "unknown" || txns.every(({ steps }) => steps.every(([f]) => f === "w"))) {
        return;
      }
      const violated = new Set([...details.not, ...details.alsoNot]);
      for (const level of LEVELS) {
        const holds = histories.some((one) => holdsByAxioms(one, level));
        counts[holds ? "holds" : "violated"]++;
        // The rows of one read have no order, so the level holds if it does for any order that the
        // axioms assume.
        if (level.rule === "monotonic" && !holds) continue;
        expect(!violated.has(level.name), level.name).toBe(holds);
      }
      const items = record(listReadings(false)[0]!.map((steps) => steps.flat()));
      const isRepeatable =
        holdsByAxioms(items, LEVELS.at(-3)!) === true && !violated.has("read-committed");
      expect(!violated.has("repeatable-read")).toBe(isRepeatable);
      if (isRepeatable && violated.has("serializable")) counts.phantoms++;
    });
    expect(Math.min(counts.holds, counts.violated, 20 * counts.phantoms)).toBeGreaterThan(
      rounds(200),
    );
  },
);

test("monotonic atomic view orders the steps of a transaction, but not the rows of one step", () => {
  const after = (reads: string) =>
    judge(together("[[:insert :a 1] [:insert :b 1]]", reads), "monotonic-atomic-view").status;
  expect([after("[[:rp true {:a 1}]]"), after("[[:rp true {:b 1}]]")]).toEqual(["valid", "valid"]);
  expect(after("[[:scan [:a :b] {:a 1}] [:scan [:b nil] {}]]")).toBe("invalid");
  expect(after("[[:scan [:b nil] {}] [:scan [:a :b] {:a 1}]]")).toBe("valid");
});

describe("a delete of a missing row writes nothing in SQL, so", () => {
  const judgeFile = (level: string, ...parts: string[]) =>
    checkHistory(parts.join("\n"), { workload: { consistency: [level] } }).verdict;
  const skew = together(
    "[[:r :x nil] [:delete :a] [:w :y 1]]",
    "[[:r :y nil] [:delete :a] [:w :x 2]]",
  );
  const insert = inTurn("txn [[:insert :a 1]]");

  test("two such deletes are not accused of a conflict", () => {
    const { status, because } = judgeFile("snapshot-isolation", skew);
    expect(status).toBe("unknown");
    expect(because).toMatchInlineSnapshot(
      `"the violation needs a delete that writes, but in SQL a delete of a missing row writes nothing: if deletes always write, record them as ["w", key, null]"`,
    );
    expect(
      judgeFile("strong-snapshot-isolation", insert, inTurn("txn [[:delete :a]]"), skew).status,
    ).toBe("unknown");
    const both = together(
      "[[:r :a nil] [:delete :a]]",
      "[[:r :a nil] [:insert :a 1]]",
      "[[:r :a nil] [:delete :a]]",
    );
    expect(judgeFile("snapshot-isolation", both).status).not.toBe("invalid");
  });

  test("a violation stands if it is one in both readings", () => {
    const stale = inTurn("txn [[:delete :a]]", "txn [[:r :a nil]] -> [[:r :a 1]]");
    const lost = together("[[:r :a 1] [:delete :a]]", "[[:r :a 1] [:delete :a]]");
    expect(judgeFile("serializable", skew).status).toBe("invalid");
    expect(judgeFile("strong-snapshot-isolation", insert, skew).status).toBe("invalid");
    expect(judgeFile("snapshot-isolation", inTurn("init {:a 1}"), skew).status).toBe("invalid");
    expect(judgeFile("strong-snapshot-isolation", insert, stale).status).toBe("invalid");
    expect(judgeFile("snapshot-isolation", insert, lost).status).toBe("invalid");
  });

  longTest(
    "a history is accused exactly if it violates the level whichever deletes found a row",
    () => {
      const cases = drawn((draw, shorten) => {
        const draws = new Draws(draw);
        const level = [
          "read-committed",
          "read-atomic",
          "snapshot-isolation",
          "strong-snapshot-isolation",
        ][draws.below(4)]!;
        const txns = [1, 2, 3].slice(0, shorten(3)).map((own) =>
          Array.from({ length: 2 + draws.below(2) }, (_, i) => {
            const key = KEYS[draws.below(2)]!;
            return [`[:delete :${key}]`, `[:w :${key} ${own}${i}]`, `[:r :${key} nil]`][
              draws.below(3)
            ]!;
          }),
        );
        return { level, txns };
      });
      const compare = (level: string, txns: readonly (readonly string[])[]): string | null => {
        const readings = product(
          txns.map((steps) =>
            product(
              steps.map((step) =>
                step.includes("delete")
                  ? [
                      step.replace(/delete (:.)/, "w $1 nil"),
                      step.replace(/delete :(.)/, "scan [:$1 :$1!] {}"),
                    ]
                  : [step],
              ),
            ),
          ),
        );
        const toText = (all: readonly (readonly string[])[]): string =>
          together(...all.map((steps) => `[${steps.join(" ")}]`));
        if (readings.length > 16) return null;
        const isViolated = readings.every(
          (reading) => judge(toText(reading), level).status === "invalid",
        );
        const { status } = checkHistory(toText(txns), {
          workload: { consistency: [level] },
          allowUntested: true,
        }).verdict;
        expect(status === "invalid").toBe(isViolated);
        return status;
      };
      forAll(cases, rounds(2000), ({ level, txns }) => void compare(level, txns));

      // Few of the drawn histories are accused or excused, so here is one of each.
      const accused = [
        ["[:w :b 10]", "[:r :b nil]"],
        ["[:r :b nil]", "[:delete :b]"],
      ];
      const excused = [
        ["[:w :a 10]", "[:r :b nil]", "[:w :a 12]"],
        ["[:w :b 20]", "[:r :a nil]", "[:delete :a]"],
        ["[:r :a nil]", "[:r :b nil]"],
      ];
      expect(compare("read-atomic", accused)).toBe("invalid");
      expect(compare("snapshot-isolation", excused)).toBe("unknown");
    },
  );

  test("a write of null always conflicts", () => {
    expect(judgeFile("snapshot-isolation", skew.replaceAll(":delete :a", ":w :a nil")).status).toBe(
      "invalid",
    );
  });
});
