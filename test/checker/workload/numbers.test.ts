import { expect, test } from "vitest";
import { checkHistory } from "../../../checker/check-history.js";
import type { Json } from "../../../checker/history/event.js";
import { endOf, type History, type Operation } from "../../../checker/history/operation.js";
import { checkBank } from "../../../checker/workload/bank.js";
import { checkCounter, checkPnCounter } from "../../../checker/workload/counter.js";
import { checkUniqueIds } from "../../../checker/workload/unique-ids.js";
import { drawn, forAll } from "../../support/drawn.js";
import { rounds } from "../../support/rounds.js";
import { inTurn } from "../history/in-turn.js";
import { okRows } from "./ok-rows.js";
import { generateHistory, historyOf, isLinearizable, VerdictCounts } from "./random-history.js";
import { expectCompleteProof } from "./shown-proofs.js";

const counters = (signs: boolean, maxErrorRate: number) =>
  drawn((draws, shorten) => {
    const errorRate = draws() < 0.5 ? 0 : maxErrorRate;
    let value = 0;
    return generateHistory({
      draws,
      operations: shorten(9),
      info: 0.15,
      request: () => {
        const amount = 1 + Math.floor(draws() * 4);
        return draws() < 0.5
          ? { f: "read", value: null }
          : { f: "add", value: signs && draws() < 0.5 ? -amount : amount };
      },
      apply: (op) => {
        const odd = draws() < errorRate;
        if (op.f === "read") return odd ? value + Math.round(draws() * 8 - 4) : value;
        if (!odd) value += op.value as number;
        return op.value;
      },
    });
  });

/** The sums that this read may return, for all choices of the additions that may count. */
const listSums = ({ operations }: History, read: Operation): readonly number[] => {
  const adds = operations.filter(
    ({ f, type, invoked }) => f === "add" && type !== "fail" && invoked < endOf(read),
  );
  return adds.reduce<readonly number[]>(
    (some, op) => {
      const definite = endOf(op) < read.invoked;
      const amount = op.value as number;
      return [...new Set([...some.map((sum) => sum + amount), ...(definite ? [] : some)])];
    },
    [0],
  );
};

const step = (sum: number, op: Operation): readonly number[] => {
  if (op.f === "add") return [sum + (op.value as number)];
  return op.type === "info" || op.result === sum ? [sum] : [];
};

for (const [name, check, signs] of [
  ["counter", checkCounter, false],
  ["pn-counter", checkPnCounter, true],
] as const) {
  test(`${name}: a read is an error exactly if it is no possible sum or a grow-only counter went down, and a linearizable history is never invalid`, () => {
    const answers = new VerdictCounts();
    forAll(counters(signs, 0.3), rounds(20_000), (history) => {
      const verdict = check(history);
      const reads = history.operations.filter(({ f, type }) => f === "read" && type === "ok");
      const isPossible = (read: Operation): boolean => {
        const sums = listSums(history, read);
        return Math.min(...sums) <= Number(read.result) && Number(read.result) <= Math.max(...sums);
      };
      const wentDown = (read: Operation): boolean =>
        reads.some(
          (one) =>
            isPossible(one) &&
            endOf(one) < read.invoked &&
            (one.result as number) > (read.result as number),
        );
      const outside = reads.filter((read) => !isPossible(read) || (!signs && wentDown(read)));
      const between = reads.filter(
        (read) => !listSums(history, read).includes(Number(read.result)),
      );
      const wrong = outside.length > 0 ? outside : between.slice(0, 1);
      answers.add(verdict.status);
      const reported = verdict.details.errors.map(({ invoked }) => invoked);
      expect(reported).toEqual(wrong.map(({ invoked }) => invoked));
      if (verdict.status !== "invalid") return;
      expect(isLinearizable(history, 0, step)).toBe(false);
      expectCompleteProof(history, { name }, (shown) => isLinearizable(shown, 0, step));
    });
    expect(answers.least("valid", "invalid")).toBeGreaterThan(rounds(2000));
  });
}

test("a read must not have half of an addition", () => {
  const judge = (count: number) =>
    checkCounter(historyOf([[0, "invoke", "add", 10], ...okRows(1, "read", null, count)]));
  expect([0, 5, 10].map((count) => judge(count).status)).toEqual(["valid", "invalid", "valid"]);
  expect(judge(5).because).toBe(
    "client 1 read 5 (#1), which lies within its bounds of 0 to 10, but is no sum of whole additions",
  );
});

test("a lost addition is proven by the read and the additions before it", () => {
  const verdict = checkCounter(
    historyOf([
      ...okRows(0, "add", 2, 2),
      ...okRows(0, "add", 3, 3),
      ...okRows(1, "read", null, 3),
    ]),
  );
  expect(verdict).toMatchObject({ status: "invalid", witness: [0, 1, 2, 3, 4, 5] });
  expect(verdict.details.worst).toEqual({ invoked: 4, completed: 5, low: 5, value: 3, high: 5 });
});

test("a counter that only grows must not go down while an addition is open", () => {
  const open = [0, "invoke", "add", 2] as const;
  const history = historyOf([open, ...okRows(1, "read", null, 2), ...okRows(2, "read", null, 0)]);
  expect(checkCounter(history)).toMatchObject({ status: "invalid", witness: [1, 2, 3, 4] });
  expect(checkCounter(history).because).toMatchInlineSnapshot(
    `"1 of 2 reads out of bounds; the worst: client 2 read 0 (#3), expected 2 to 2: the counter went down after client 1 had read 2 (#1)"`,
  );
});

test("bank: decimal amounts add up as on paper, and a missing cent is found", () => {
  const check = (b: number) =>
    checkBank(historyOf(okRows(0, "read", null, { a: 0.1, b })), {
      accounts: ["a", "b"],
      total: 0.3,
      negative: false,
    });
  expect([check(0.2).status, check(0.19).status]).toEqual(["valid", "invalid"]);
});

test("negative amounts are rejected, an untouched counter reads as null, and a counter without reads is unknown", () => {
  expect(checkCounter(historyOf([...okRows(0, "add", -1, -1)])).because).toMatchInlineSnapshot(
    `"not a history that can be judged: event 0: adds -1, but a counter only grows (pn-counter accepts negative amounts)"`,
  );
  expect(checkPnCounter(historyOf([...okRows(0, "read", null, null)])).status).toBe("valid");
  expect(checkPnCounter(historyOf([...okRows(0, "add", -1, -1)])).status).toBe("unknown");
});

const accounts = ["a", "b", "c"];
const options = { accounts, total: 4, negative: false };

/** All distributions of the total over the accounts. */
const spreads = (low: number): readonly (readonly number[])[] => {
  const range = Array.from({ length: 4 - 2 * low - low + 1 }, (_, i) => low + i);
  return range.flatMap((a) => range.flatMap((b) => (4 - a - b >= low ? [[a, b, 4 - a - b]] : [])));
};

test("bank: a read is valid exactly if transfers can lead to it", () => {
  const answers = new VerdictCounts();
  const reads = drawn((draws) => {
    const negative = draws() < 0.5;
    const read = [0, 1, 2].map(() => Math.floor(draws() * 5) - (draws() < 0.2 ? 2 : 0));
    if (draws() < 0.6) read[2] = 4 - read[0]! - read[1]!;
    let names: string[];
    if (draws() < 0.1) names = ["a", "b", "d"];
    else names = draws() < 0.1 ? ["a", "b"] : accounts;

    return { negative, read, names };
  });
  forAll(reads, rounds(3000), ({ negative, read, names }) => {
    const balances = Object.fromEntries(names.map((name, at) => [name, read[at]!]));
    const { status } = checkBank(historyOf([...okRows(0, "read", null, balances)]), {
      ...options,
      negative,
    });
    const possible = spreads(negative ? -10 : 0).some(
      (spread) =>
        !names.includes("d") &&
        spread.every((balance, at) => balance === (balances[accounts[at]!] ?? 0)),
    );
    answers.add(status);
    expect(status).toBe(possible ? "valid" : "invalid");
  });
  expect(answers.least("valid", "invalid")).toBeGreaterThan(rounds(500));
});

test("bank: errors are counted by kind, and the worst one is described", () => {
  const read = (value: Json) => okRows(0, "read", null, value);
  const verdict = checkBank(
    historyOf([
      ...read({ a: 4, b: 0, c: 0 }),
      ...read({ a: 5, b: 0, c: 0 }),
      ...read({ a: 9, b: 0, c: 0 }),
      ...read({ a: 5, b: -1, c: 0 }),
      ...read({ a: 4, b: 0, c: 0, d: 0 }),
      ...read({ a: 4, b: null, c: 0 }),
      ...read(null),
    ]),
    options,
  );
  expect(verdict.details.counts).toEqual({
    "not-balances": 1,
    "unexpected-account": 1,
    "missing-balance": 1,
    "wrong-total": 2,
    "negative-balance": 1,
  });
  expect(verdict.because).toContain("6 of 7 reads");
  expect(verdict.because).toMatchInlineSnapshot(
    `"6 of 7 reads returned impossible balances (wrong-total 2 times, negative-balance 1 time, unexpected-account 1 time, missing-balance 1 time, not-balances 1 time). Client 0 read a total of 9, expected 4 (#4)"`,
  );
  expect(verdict.witness).toEqual([2, 3, 4, 5, 6, 7, 8, 9, 10, 11, 12, 13]);
  expect(checkBank(historyOf([...okRows(0, "transfer", {}, {})]), options).status).toBe("unknown");
});

test("unique-ids: invalid exactly if two clients got the same id", () => {
  const answers = new VerdictCounts();
  const histories = drawn((draws, shorten) => {
    let last = 0;
    return generateHistory({
      draws,
      operations: shorten(10),
      fail: 0.1,
      request: () => ({ f: "generate", value: null }),
      apply: () => (draws() < 0.05 ? last : ++last),
    });
  });
  forAll(histories, rounds(5000), (history) => {
    const { status } = checkUniqueIds(history);
    const got = history.operations.filter(({ type }) => type === "ok");
    const twice = got.some((a) => got.some((b) => a !== b && a.result === b.result));
    answers.add(status);
    const withoutDuplicate = got.length === 0 ? "unknown" : "valid";
    expect(status).toBe(twice ? "invalid" : withoutDuplicate);
    if (!twice) return;

    expectCompleteProof(history, { name: "unique-ids" }, ({ operations }) => {
      const ids = operations.filter(({ type }) => type === "ok").map(({ result }) => result);
      return new Set(ids).size === ids.length;
    });
  });
  expect(answers.least("valid", "invalid")).toBeGreaterThan(rounds(750));
});

test("unique-ids: the witness contains all operations that returned the duplicated id", () => {
  const verdict = checkUniqueIds(
    historyOf([
      ...okRows(0, "generate", null, 7),
      ...okRows(1, "generate", null, 8),
      ...okRows(2, "generate", null, 7),
    ]),
  );
  expect(verdict).toMatchObject({ status: "invalid", witness: [0, 1, 4, 5] });
  expect(verdict.because).toMatchInlineSnapshot(
    `"1 duplicated id: 7. Client 0 (#0) and client 2 (#4) both got 7"`,
  );
});

test("two requests are the example of an id that many got", () => {
  const { history } = checkHistory(inTurn(...Array<string>(9).fill("generate nil -> 4")));
  expect(checkUniqueIds(history).example).toEqual([0, 2]);
});
