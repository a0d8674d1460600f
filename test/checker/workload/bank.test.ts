import { expect, test } from "vitest";
import { checkHistory } from "../../../checker/check-history.js";
import type { Json } from "../../../checker/history/event.js";
import { endOf, type History, type Operation } from "../../../checker/history/operation.js";
import { checkBank } from "../../../checker/workload/bank.js";
import { resultOf } from "../../result/check/result-of.js";
import { between, drawn, forAll } from "../../support/drawn.js";
import { rounds } from "../../support/rounds.js";
import { events, inTurn } from "../history/in-turn.js";
import { generateHistory, VerdictCounts } from "./random-history.js";
import { expectCompleteProof } from "./shown-proofs.js";

const transfer = (amount: number, from = 0, to = 1): string =>
  `transfer {:from ${from} :to ${to} :amount ${amount}}`;
const read = (...balances: readonly number[]): string => `read nil -> [${balances.join(" ")}]`;
const statusOf = (...parts: readonly string[]): string =>
  checkHistory(parts.join("\n"), { allowUntested: true }).verdict.status;

test("a store that drops its transfers is caught, and one with old snapshots is not", () => {
  const before = [read(50, 50), transfer(5), transfer(3)];
  expect(checkHistory(inTurn(...before, read(50, 50))).verdict.because).toBe(
    "bank: Client 0 read 50 in account 0 (#6), expected 42 from the 50 of read #0 and the transfers. The last read must not lag behind: if reads may, end the history with a read after the nodes have caught up with all transfers",
  );
  expect(statusOf(inTurn(...before, read(50, 50), read(47, 53), read(42, 58)))).toBe("valid");
  expect(statusOf(inTurn(...before, read(46, 54), read(42, 58)))).toBe("invalid");
});

test("a last read that lacks transfers may only lag if the test went on", () => {
  expect(statusOf(inTurn(read(50, 50), transfer(5), read(50, 50), transfer(3)))).toBe("unknown");
});

test("a transfer that timed out counts once or not at all, and one that failed never", () => {
  const judge = (type: string, left: number): string =>
    statusOf(
      inTurn(read(50, 50)),
      events(`1 invoke ${transfer(5)}`, `1 ${type} ${transfer(5)}`),
      inTurn(read(left, 100 - left)),
    );
  expect([50, 45, 40].map((left) => judge("info", left))).toEqual(["valid", "valid", "invalid"]);
  expect([50, 45].map((left) => judge("fail", left))).toEqual(["valid", "invalid"]);
});

test("decimal amounts are followed as on paper", () => {
  const before = [read(0.3, 0.7), transfer(0.1), transfer(0.07)];
  expect(statusOf(inTurn(...before, read(0.13, 0.87)))).toBe("valid");
  expect(statusOf(inTurn(...before, read(0.14, 0.86)))).toBe("invalid");
});

test("a pass says what the history left open", () => {
  expect(resultOf(inTurn(transfer(5), read(50, 50))).untested).toEqual([
    "whether transfers take effect",
    "the age of the reads before the last",
  ]);
  expect(resultOf(inTurn(read(50, 50), "transfer 5", read(1, 99))).untested).toEqual([
    "whether the balances follow from the transfers",
  ]);
});

type Balances = readonly number[];
type Transfer = { readonly from: number; readonly to: number; readonly amount: number };

const OPTIONS = { name: "bank", accounts: ["0", "1", "2"], total: 0, negative: true } as const;

function move(balances: Balances, value: Json): Balances {
  const { from, to, amount } = value as Transfer;
  return balances.map((one, i) => one + amount * (Number(i === to) - Number(i === from)));
}

/** A bank with timeouts, which applies a share of its transfers twice or never. */
const drawBank = (errorRate: number) =>
  drawn((draws, shorten) => {
    let balances: Balances = [0, 0, 0];
    return generateHistory({
      draws,
      operations: shorten(9),
      info: 0.2,
      request: () => {
        const from = between(draws, 0, 2);
        const value = { from, to: (from + between(draws, 1, 2)) % 3, amount: between(draws, 1, 3) };
        return draws() < 0.5 ? { f: "read", value: null } : { f: "transfer", value };
      },
      apply: ({ f, value }) => {
        if (f === "read") return balances;
        const times = draws() < errorRate ? 2 * between(draws, 0, 1) : 1;
        for (let i = 0; i < times; i++) balances = move(balances, value);
        return value;
      },
    });
  });

/** Whether the first read and each other one can have begun with the same balances. */
function isExplained({ operations }: History): boolean {
  const reads = operations.filter(({ f, type }) => f === "read" && type === "ok");
  const transfers = operations.filter(({ f }) => f === "transfer");
  const first = reads.toSorted((a, b) => endOf(a) - endOf(b))[0];

  const listStarts = (op: Operation): readonly string[] => {
    const isFinal =
      op !== first && op === reads.at(-1) && transfers.every(({ invoked }) => invoked < op.invoked);
    let changes: readonly Balances[] = [[0, 0, 0]];
    for (const one of transfers) {
      if (one.type === "fail" || one.invoked > endOf(op)) continue;
      const moved = changes.map((change) => move(change, one.value));
      changes = isFinal && endOf(one) < op.invoked ? moved : [...changes, ...moved];
    }
    return changes.map((change) => (op.result as Balances).map((n, i) => n - change[i]!).join());
  };
  const starts = new Set(first && listStarts(first));
  return (
    transfers.length === 0 || reads.every((op) => listStarts(op).some((one) => starts.has(one)))
  );
}

test("a bank is invalid exactly if no choice of transfers explains a read, and so is its proof", () => {
  const answers = new VerdictCounts();
  const count = 200 + rounds(3000);
  forAll(drawBank(0.5), count, (history) => {
    const { status } = checkBank(history, OPTIONS);
    answers.add(status);
    expect(status === "invalid").toBe(!isExplained(history));
    if (status === "invalid") expectCompleteProof(history, OPTIONS, isExplained);
  });
  expect(answers.least("valid", "invalid")).toBeGreaterThan(count / 50);
});

test("a correct bank with timeouts is never accused or doubted", () => {
  forAll(drawBank(0), 200 + rounds(3000), (history) => {
    const { status, details } = checkBank(history, OPTIONS);
    expect(status).toBe(details.reads === 0 ? "unknown" : "valid");
  });
});
