import { expect, test } from "vitest";
import { pairEvents } from "../../checker/history/pair.js";
import { tabulateTrials } from "../../src/report/trial-table.js";

const note = (f: string, value: unknown = null) => ({ process: "nemesis", type: "info", f, phase: "run", value });

/** The only row of a run with two trials of the same name, and these outages of writes. */
function tabulate(casts: readonly (object | undefined)[], outagesMs: readonly number[]) {
  const name = "leader down";
  const lines = [note("start", {}), ...casts.flatMap((cast) => [note("trial", { name, cast }), note("reverted")])];
  const history = pairEvents(lines.map((line, index) => ({ index, time: index * 1e8, ...line })) as never);
  const trials = outagesMs.map((longestOutageMs) => ({ name, longestOutageMs }));
  const verdict = { verdicts: [], claims: [], lostWrites: null };
  return tabulateTrials([], { history, verdict, details: { statistics: { write: { trials } } } } as never, () => false)
    ?.rows[0];
}

test("a trial that ran twice shows the longer of its outages", () => {
  for (const outagesMs of [
    [10, 900],
    [900, 10],
  ])
    expect(tabulate([undefined, undefined], outagesMs)?.outage).toMatch(/^-, 900\sms$/);
});

test("a row names each node that had the role, and says so if none was found", () => {
  const casts = [
    { node: "n2", isConfirmed: true },
    { node: "n3", isConfirmed: true },
    { node: "n1", isConfirmed: false },
  ];
  expect(tabulate(casts, [])?.trial).toBe("leader down (n2, n3, no leader was found)");
});
