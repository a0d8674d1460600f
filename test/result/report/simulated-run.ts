/** Inputs of the report with trials, from simulated runs of the reference store. */

import { readFileSync } from "node:fs";
import { join } from "node:path";
import type { HistoryEvent } from "../../../checker/history/event.js";
import { pairEvents } from "../../../checker/history/pair.js";
import type { Test } from "../../../src/config/test.js";
import { runTest } from "../../../src/library/run.js";
import type { ReportInput } from "../../../src/result/report/report.js";

type Settings = Partial<Test<never>>;

/** The failing run of the guide's second chapter. */
export const STALE_FOLLOWERS: Settings = {
  nemesis: ["partition"],
  writeQuorum: 0,
  readFrom: "any",
  timeLimit: "5s",
};

export async function simulateRun(out: string, settings: Settings): Promise<ReportInput> {
  const test = { database: "reference", simulate: true, seed: 1, ...settings } as const;
  const { dir, verdict, config } = await runTest(test, { out });

  const lines = readFileSync(join(dir, "history.jsonl"), "utf8").trim().split("\n");
  const history = pairEvents(lines.map((line) => JSON.parse(line) as HistoryEvent));
  return { config, history, verdict, title: "" };
}
