/** A history of an account, checked with a model that kvtest does not know. */

import { pairEvents } from "../../../checker/history/pair.js";
import { judgeHistory } from "../../../checker/judge.js";
import { INCONSISTENT } from "../../../checker/model/model.js";
import { defineModel } from "../../../checker/model/user.js";
import type { ReportInput } from "../../../src/result/report/report.js";

const account = defineModel<{ readonly balance: number }>({
  name: "account",
  init: { balance: 0 },
  step: ({ balance }, { f, value }) => {
    const after = balance + (f === "deposit" ? Number(value) : -Number(value));
    return after < 0 ? INCONSISTENT : { balance: after };
  },
});

/**
 * Three clients at a time deposit 1, 2 and 3, twenty times. Then two withdraw 70 and 80 of the 120.
 */
export function overdrawnRun(): ReportInput {
  const together = (f: string, values: readonly number[]) =>
    (["invoke", "ok"] as const).flatMap((type) =>
      values.map((value, process) => ({ process, type, f, value })),
    );
  const events = [
    ...Array.from({ length: 20 }, () => together("deposit", [1, 2, 3])).flat(),
    ...together("withdraw", [70, 80]),
  ];
  const history = pairEvents(
    events.map((event, index) => ({ ...event, key: null, index, time: index * 1e7 })),
  );
  return {
    config: null,
    title: "account.jsonl",
    history,
    verdict: judgeHistory(history, { expectedChecks: ["linearizable"], model: account }),
  };
}
