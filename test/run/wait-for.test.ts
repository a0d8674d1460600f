/** The one wait of a run, in virtual time. */

import { expect, test } from "vitest";
import type { Log } from "../../src/core/log.js";
import { waitFor } from "../../src/run/wait-for.js";
import { VirtualTime } from "../nemesis/virtual-time.js";

/**
 * Waits with a patience of one second for something that happens after five. It progresses until
 * `progressUntilMs`.
 */
function wait(progressUntilMs: number, log?: Log) {
  const time = new VirtualTime();
  const startMs = time.nowMs();
  const look = () =>
    time.nowMs() - startMs >= 5000 || (time.nowMs() - startMs <= progressUntilMs && "progress");
  return time.advanceUntil(
    waitFor(
      { time, signal: new AbortController().signal, log },
      { what: "an event", patienceMs: () => 1000, look },
    ),
  );
}

test("a wait goes on for as long as there is progress", async () => {
  expect((await wait(4500)).isDone).toBe(true);
});

test("a wait gives up when nothing has progressed for its patience", async () => {
  expect(await wait(2000)).toEqual({ isDone: false, waitedMs: 1000 });
});

test("a wait logs what it is for, and how it ended", async () => {
  const lines: unknown[] = [];
  await wait(4500, (...line) => lines.push(line));
  await wait(2000, (...line) => lines.push(line));

  expect(lines).toEqual([
    ["waiting for an event"],
    ["finished waiting for an event", { tookMs: 5000 }],
    ["waiting for an event"],
    ["gave up waiting for an event", { tookMs: 3000, withoutProgressMs: 1000 }, "warn"],
  ]);
});
