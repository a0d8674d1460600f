/** Refused compare-and-sets and deletes, compared with a checker that tries every order. */

import * as fc from "fast-check";
import { expect, test } from "vitest";
import { checkHistory } from "../../../checker/check-history.js";
import { checkLinearizable } from "../../../checker/check-linearizable.js";
import type { HistoryEvent } from "../../../checker/history/event.js";
import { pairEvents } from "../../../checker/history/pair.js";
import { longTest } from "../../support/long-tests.js";
import { rounds } from "../../support/rounds.js";

interface Call {
  readonly f: "read" | "write" | "cas" | "delete";
  readonly outcome: "ok" | "mismatch" | "conflict" | "timeout";
  /** What a read returns or a cas expects, and what is written. */
  readonly from: number;
  readonly to: number;
  readonly start: number;
  readonly length: number;
}

function toEvents(calls: readonly Call[], isRun: boolean): readonly HistoryEvent[] {
  const events = calls.flatMap(({ f, outcome, from, to, start, length }, process) => {
    const value = { read: null, write: to, cas: [from, to], delete: null }[f];
    const op = { process, f: f === "delete" ? "write" : f, key: "k", value };
    const type = {
      ok: "ok",
      mismatch: f === "delete" ? "ok" : "fail",
      conflict: "fail",
      timeout: "info",
    }[outcome];
    const error = outcome === "ok" ? undefined : `${outcome}: no`;
    return [
      { ...op, type: "invoke", time: 2 * start },
      { ...op, type, error, time: 2 * (start + length) + 1, value: f === "read" ? from : value },
    ];
  });
  const start = { time: 0, process: "nemesis", type: "info", f: "start", phase: "run", value: {} };
  return [...(isRun ? [start] : []), ...events.sort((a, b) => a.time - b.time)].map(
    (event, index) => ({ ...event, index }) as HistoryEvent,
  );
}

/** The value after the call; undefined if its answer is impossible. */
function apply({ f, outcome, from, to }: Call, held: number | null): number | null | undefined {
  if (outcome === "mismatch" && f === "cas") return held === from ? undefined : held;
  if (outcome === "mismatch" && f === "delete") return held === null ? null : undefined;
  if (outcome === "mismatch" || outcome === "conflict") return held;
  if ((f === "read" || f === "cas") && held !== from) return undefined;
  return { read: held, write: to, cas: to, delete: null }[f];
}

function hasOrder(left: readonly Call[], held: number | null): boolean {
  const due = left.filter(({ outcome }) => outcome !== "timeout");
  return (
    due.length === 0 ||
    left.some((call) => {
      const after = apply(call, held);
      const mayBeNext = due.every(({ start, length }) => start + length >= call.start);
      return (
        after !== undefined &&
        mayBeNext &&
        hasOrder(
          left.filter((one) => one !== call),
          after,
        )
      );
    })
  );
}

const WRITE: Call = { f: "write", outcome: "ok", from: 0, to: 1, start: 0, length: 0 };

longTest("a run is linearizable exactly if some order explains its refusals too", () => {
  const call = fc.record({
    f: fc.constantFrom("read", "write", "cas", "cas", "delete"),
    outcome: fc.constantFrom("ok", "ok", "mismatch", "mismatch", "conflict", "timeout"),
    from: fc.nat(1),
    to: fc.nat(2),
    start: fc.nat(10),
    length: fc.nat(3),
  });
  const patterns = new Set<string | undefined>();

  fc.assert(
    fc.property(fc.array(call, { maxLength: 7 }), (drawn) => {
      const calls = [WRITE, ...drawn];
      const { status, details } = checkLinearizable(pairEvents(toEvents(calls, true)));
      patterns.add(details.counterexamples[0]?.pattern);
      expect(status).toBe(hasOrder(calls, null) ? "valid" : "invalid");
    }),
    { numRuns: rounds(10_000) },
  );
  expect([...patterns]).toEqual(expect.arrayContaining([undefined, "wrong refusal"]));
});

test.each(["cas", "delete"] as const)(
  "a wrong refusal of a %s counts in the file of a run, but not in a history from elsewhere",
  (f) => {
    const calls = [WRITE, { ...WRITE, f, outcome: "mismatch", from: 1, start: 2 } as const];
    const file = toEvents(calls, true)
      .map((event) => JSON.stringify(event))
      .join("\n");

    expect(checkHistory(file).verdict.because).toMatchSnapshot();
    expect(checkLinearizable(pairEvents(toEvents(calls, false))).status).toBe("valid");
  },
);
