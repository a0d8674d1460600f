import { expect, test } from "vitest";
import type { History } from "../../checker/history/operation.js";
import { pairEvents } from "../../checker/history/pair.js";
import { eventsOfPicture } from "../checker/history/picture.js";
import { judgeHistory, type RunVerdict } from "../../checker/judge.js";
import { formatSummary } from "../../src/cli/summary.js";
import { diagnose } from "../../src/report/violations.js";
import { brokenRun, hostileTransactions, ringRun } from "../report/transactions.js";

const STYLE = { colour: false, columns: 80 };
const summarize = (run: { readonly history: History; readonly verdict: RunVerdict }): string =>
  formatSummary(run.verdict, diagnose({ ...run }), STYLE);

const OPTIONS = { plannedFaults: [], allowVacuous: true, convergenceTimeoutMs: 0 };

test("a stale read is explained with clients and values, and drawn", () => {
  const history = pairEvents(
    eventsOfPicture(`0: |-w1-| |-w2-|
                     1:               |-r1-|`),
  );
  expect(summarize({ history, verdict: judgeHistory(history, { ...OPTIONS, claims: ["linearizable"] }) })).toBe(
    `INVALID  reads returned old values
Client 1 read 1 after client 0's write of 2 had completed.

client 0  |-write 1-||-write 2-|
client 1                        |-read -> 1-|
event     0         1          3            5

Stale read (not linearizable): a read misses a write that had completed before
it began. It affects 1 read.
`,
  );
});

test("a stale read does not hide that the replicas have diverged", () => {
  const history = pairEvents(eventsOfPicture("0: |-w1-| |-w2-|\n1:               |-r1-|"));
  const stale = judgeHistory(history, { ...OPTIONS, claims: ["linearizable"] });
  const diverged = {
    checker: "converges",
    status: "unknown",
    because: "Replicas disagree on 1 key.",
    witness: [],
    details: null,
  } as const;
  const verdict = {
    ...stale,
    claims: ["linearizable", "converges"],
    verdicts: [...stale.verdicts.filter(({ checker }) => checker !== "converges"), diverged],
  };
  expect(summarize({ history, verdict })).toContain(
    "  undecided  Unknown whether the replicas converge: Replicas disagree on 1 key.",
  );
});

test("a write skew names the clients and the writes that they missed", () => {
  const text = summarize(brokenRun("G2-item"));
  expect(text).toContain(
    `Client 1 and client 2 ran overlapping transactions, and neither saw what the
other wrote. Client 1 read y without 2, which client 2 wrote; client 2 read x
without 2, which client 1 wrote.`,
  );
});

test("a summary of one defect fits on a screen", () => {
  for (const run of [brokenRun("G1c"), ringRun(60), hostileTransactions()]) {
    const text = summarize(run);
    expect(text.split("\n").length).toBeLessThanOrEqual(18);
    expect(text).not.toContain("\u001b");
  }
});

test("the summary of a valid run shows the model, the operations and the faults", () => {
  const history = pairEvents(eventsOfPicture("0: |-w1-| |-r1-|"));
  const verdict = judgeHistory(history, { ...OPTIONS, allowVacuous: false, claims: ["linearizable"] });
  expect(summarize({ history, verdict })).toBe(`VALID  linearizable
1 ok read, 1 ok write; no fault was planned.

  service    Reads and writes were always available.
  reads      1 ok (83.3/s); p50 5.0 ms*, p99 5.0 ms* (* too few samples)
  writes     1 ok (83.3/s); p50 5.0 ms*, p99 5.0 ms* (* too few samples)`);
});

test("the summary of a valid run lists violations that its claims allow", () => {
  const read = { process: 0, f: "read", key: null, node: "n1" } as const;
  const history = pairEvents([
    { ...read, index: 0, time: 0, type: "invoke", value: null },
    { ...read, index: 1, time: 1, type: "ok", value: { a: 60, b: 30 } },
  ]);
  const workload = { name: "bank", accounts: ["a", "b"], total: 100, negative: false } as const;
  const verdict = judgeHistory(history, { ...OPTIONS, workload, claims: [] });
  expect(summarize({ history, verdict: { ...verdict, status: "valid" } })).toContain("  violated   bank (not required");
});
