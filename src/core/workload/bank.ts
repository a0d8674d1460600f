/** Transfers between accounts, whose total must never change. */

import { isObject } from "../../../checker/base/json.js";
import type { MicroOp } from "../../../checker/base/micro-op.js";
import { uniformIndex } from "../../../checker/base/random.js";
import type { Json } from "../../../checker/history/event.js";
import { integer, ON_OFF, option, type Values } from "../option.js";
import { generateOps } from "./generate-ops.js";
import type { Generator } from "./generator.js";
import { objectWorkload, op, unknownOperation } from "./objects.js";
import { resultAt } from "./txn.js";
import { defineWorkload, type TxnMapping } from "./workload.js";

const OPTIONS = {
  accounts: option("number of accounts", integer({ min: 2, max: 1000 }), { default: 8 }),
  total: option("sum of all balances", integer({ min: 0, max: 1e9 }), { default: 100 }),
  maxTransfer: option("maximum amount of a transfer", integer({ min: 1, max: 1e9 }), {
    default: 5,
  }),
  negativeBalances: option("balances may be negative", ON_OFF),
};
type AccountOptions = Values<typeof OPTIONS>;

export const bank = defineWorkload("bank", {
  operations: "transfers between accounts",
  finds: "totals that change: read skew, lost updates",
  options: OPTIONS,
  create: (options) => ({
    ...objectWorkload(bankMapping(options), "add", (seed) => bankOps(options, seed)),
    check: {
      name: "bank",
      accounts: accountsOf(options),
      total: options.total,
      negative: options.negativeBalances === true,
    },
  }),
});

const accountsOf = ({ accounts }: AccountOptions): readonly string[] =>
  Array.from({ length: accounts }, (_, i) => `a${i}`);

/** Half of the operations transfer 1 to `maxTransfer` between two accounts, and half read all. */
const bankOps = (config: AccountOptions, seed: number): Generator =>
  generateOps(seed, (_, random) => {
    if (random("f") < 0.5) return op("read");

    const from = uniformIndex(random("from"), config.accounts);
    const to = (from + 1 + uniformIndex(random("to"), config.accounts - 1)) % config.accounts;
    return op("transfer", {
      from: `a${from}`,
      to: `a${to}`,
      amount: 1 + uniformIndex(random("amount"), config.maxTransfer),
    });
  });

/**
 * The store holds the change of each balance since the start, when the first account had the total.
 * This avoids an initial deposit, whose outcome could be unknown.
 */
function bankMapping(config: AccountOptions): TxnMapping {
  const accounts = accountsOf(config);
  const initialBalance = (account: string): number => (account === accounts[0] ? config.total : 0);
  return {
    steps: (f, value) => {
      if (f === "read") return accounts.map((account): MicroOp => ["r", account, null]);
      if (f !== "transfer") throw unknownOperation("bank", f);

      const { from, to, amount } = parseTransfer(value);
      // The last argument is the least change that the account may have. `|| 0` avoids -0.
      const withdraw: MicroOp =
        config.negativeBalances === true
          ? ["add", from, -amount]
          : ["add", from, -amount, -initialBalance(from) || 0];
      return [withdraw, ["add", to, amount]];
    },
    result: (f, value, done) => {
      if (f !== "read") return value;
      const balance = (account: string, i: number): Json => {
        const change = resultAt(done, i) ?? 0;
        return typeof change === "number" ? change + initialBalance(account) : change;
      };
      return Object.fromEntries(accounts.map((account, i) => [account, balance(account, i)]));
    },
  };
}

function parseTransfer(value: Json): {
  readonly from: string;
  readonly to: string;
  readonly amount: number;
} {
  const { from, to, amount } = isObject(value) ? value : {};
  if (typeof from === "string" && typeof to === "string" && typeof amount === "number") {
    return { from, to, amount };
  }
  throw new Error(`invalid transfer: ${JSON.stringify(value)} (expected { from, to, amount })`);
}
