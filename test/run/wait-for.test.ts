/** The one wait of a run, in virtual time. */

import { expect, test } from "vitest";
import { waitFor } from "../../src/run/wait-for.js";
import { VirtualTime } from "../nemesis/virtual-time.js";

/**
 * Waits with a patience of one second for something that happens after five. It progresses until
 * `progressUntilMs`.
 */
function wait(progressUntilMs: number) {
  const time = new VirtualTime();
  const startMs = time.nowMs();
  const look = () =>
    time.nowMs() - startMs >= 5000 || (time.nowMs() - startMs <= progressUntilMs && "progress");
  return time.advanceUntil(
    waitFor({ time, signal: new AbortController().signal }, () => 1000, look),
  );
}

test("a wait goes on for as long as there is progress", async () => {
  expect((await wait(4500)).isDone).toBe(true);
});

test("a wait gives up when nothing has progressed for its patience", async () => {
  expect(await wait(2000)).toEqual({ isDone: false, waitedMs: 1000 });
});
