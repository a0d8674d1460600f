/** Which delays of kvtest's timers are recorded as stalls, on a clock that the test advances. */

import { setImmediate as turn } from "node:timers/promises";
import { expect, test } from "vitest";
import type { Run } from "../../src/run/run-context.js";
import { watchLag, workBetweenTrials } from "../../src/run/watches.js";

/** Each step takes 250 ms, after which the timer fires. Returns the recorded delays. */
async function recordStalls(...steps: ((run: Run, advance: () => void) => void)[]) {
  let nowMs = 0;
  let fire = (): void => {};
  const stalls: number[] = [];
  const after = (_: number, action: () => void) => {
    fire = action;
    return () => {};
  };
  // The watch uses only these parts of a run.
  const run = {
    time: { nowMs: () => nowMs, after },
    history: { record: (_: string, { ms }: { ms: number }) => stalls.push(ms) },
    observer: { eventLoopLag: () => {} },
    tracker: { ownWorkMs: 0 },
  } as unknown as Run;

  watchLag(run, new AbortController().signal);
  for (const step of steps) {
    step(run, () => (nowMs += 250));
    fire();
    await turn();
  }
  return stalls;
}

function check(run: Run, advance: () => void): void {
  workBetweenTrials(run, () => {
    const before = process.cpuUsage();
    while (process.cpuUsage(before).user < 100_000);
    advance();
  });
}

test("a check between two trials is no stall, and does not excuse the next one", async () => {
  expect(await recordStalls(check, (_, advance) => advance())).toEqual([150]);
});

test("a check that waits for a processor is a stall", async () => {
  expect(await recordStalls(workBetweenTrials)).toHaveLength(1);
});
