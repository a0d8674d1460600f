import { expect, test } from "vitest";
import { pairEvents } from "../../../checker/history/pair.js";
import { tabulateTrials } from "../../../src/result/diagnosis/trial-table.js";

const note = (f: string, value: unknown = null) => ({
  process: "nemesis",
  type: "info",
  f,
  phase: "run",
  value,
});

/**
 * The only row of a run with trials of the same name. In each, a write fails, and the next succeeds
 * so many ms after it began.
 */
function tabulate(casts: readonly (object | undefined)[], outagesMs: readonly number[]) {
  const write = (type: string) => ({ process: 0, type, f: "write", key: "k", value: 1 });
  const lines = casts.flatMap((cast, i) => {
    const afterMs = [0, 1, 2, 10, 11, 12, 10 + (outagesMs[i] ?? 5), 1000];
    const writes = ["invoke", "ok", "invoke", "fail", "invoke", "ok"].map(write);
    return [note("trial", { name: "leader down", cast }), ...writes, note("reverted")].map(
      (line, j) => ({
        ...line,
        time: (2000 * i + afterMs[j]!) * 1e6,
      }),
    );
  });
  const events = [{ ...note("start", {}), time: 0 }, ...lines].map((line, index) => ({
    index,
    ...line,
  }));
  const verdict = { verdicts: [{ checker: "statistics" }], expectedChecks: [], lostWrites: null };
  return tabulateTrials([], { history: pairEvents(events as never), verdict } as never)?.rows[0];
}

test("a trial that ran twice shows the longer of its outages", () => {
  for (const outagesMs of [
    [10, 900],
    [900, 10],
  ]) {
    expect(tabulate([undefined, undefined], outagesMs)?.available).toMatch(
      /^writes resume after 900\sms$/,
    );
  }
});

test("a row names each node that had the role, and says so if none was found", () => {
  const casts = [
    { node: "n2", isConfirmed: true },
    { node: "n3", isConfirmed: true },
    { node: "n1", isConfirmed: false },
  ];
  expect(tabulate(casts, [])?.trial).toMatchInlineSnapshot(
    `"leader down (n2, n3, no leader was found)"`,
  );
});

test("a row does not repeat a node that is named after its role", () => {
  expect(tabulate([{ node: "leader", isConfirmed: true }], [])?.trial).toBe("leader down");
});
