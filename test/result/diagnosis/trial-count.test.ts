/** How the trials of a run are counted. The store runs in virtual time. */

import { expect, test } from "vitest";
import { listDefects } from "../../../src/result/diagnosis/defects.js";
import { summarizeRun } from "../../../src/search/record/summary.js";
import { CALM } from "../../run/ailing-store.js";
import { runService } from "../../run/virtual-service.js";

test("each trial counts, although those with the same name share a row of the table", async () => {
  const values = new Map<string, number>();
  let trials = 0;
  const run = await runService(
    ({ call }) => ({
      read: (key) => call(() => (trials === 3 ? null : (values.get(key) ?? null))),
      write: (key, value) => call(() => void values.set(key, Number(value))),
    }),
    { rate: "50", expect: "linearizable" },
    {
      trials: [CALM, CALM, CALM],
      fields: { edgeCases: [], scans: false },
      observer: { phase: (name) => void (name === "run" && trials++) },
    },
  );

  expect(run.table!.rows).toHaveLength(1);
  expect([summarizeRun({ ...run, warnings: [] }).trials, listDefects(run)[0]!.trials]).toEqual([
    3, 3,
  ]);
});
