/** The one wait of a run, in virtual time. */

import { expect, test } from "vitest";
import { countMissing, type Log, type WaitObserver } from "../../src/core/log.js";
import { waitFor } from "../../src/run/wait-for.js";
import { VirtualTime } from "../nemesis/virtual-time.js";

/**
 * Waits with a timeout of one second for something that happens after five. It progresses until
 * `progressUntilMs`.
 */
function wait(progressUntilMs: number, log?: Log) {
  const time = new VirtualTime();
  const startMs = time.nowMs();
  const poll = () =>
    time.nowMs() - startMs >= 5000 || (time.nowMs() - startMs <= progressUntilMs && "progress");
  return time.advanceUntil(
    waitFor(
      { time, signal: new AbortController().signal, log },
      { what: "an event", describe: () => countMissing(3, ["n2"]), timeoutMs: () => 1000, poll },
    ),
  );
}

test("a wait goes on for as long as there is progress", async () => {
  expect((await wait(4500)).isDone).toBe(true);
});

test("a wait gives up when nothing has progressed for its timeout", async () => {
  expect(await wait(2000)).toEqual({ isDone: false, waitedMs: 1000 });
});

test("a wait logs what it is for, what is missing, and how it ended", async () => {
  const lines: unknown[][] = [];
  await wait(4500, (...line) => lines.push(line));
  await wait(2000, (...line) => lines.push(line));

  const state = { done: 2, of: 3, missing: ["n2"] };
  expect(lines.map((line) => line.slice(1))).toEqual([
    [state],
    [{ tookMs: 5000 }, "info"],
    [state],
    [{ tookMs: 3000, ...state }, "warn"],
  ]);
  expect(lines.map(([message]) => message)).toMatchInlineSnapshot(`
    [
      "waiting for an event",
      "finished waiting for an event",
      "waiting for an event",
      "gave up waiting for an event",
    ]
  `);
});

test("a long wait logs its state, and warns once that stops changing", async () => {
  const time = new VirtualTime();
  const startMs = time.nowMs();
  const lines: string[] = [];
  const log: Log = (message, _, level = "info") => lines.push(`${level}: ${message}`);
  const describe = () => countMissing(2, time.nowMs() - startMs < 5000 ? ["n1", "n2"] : ["n2"]);

  await time.advanceUntil(
    waitFor(
      { time, signal: new AbortController().signal, log },
      { what: "the nodes", describe, timeoutMs: () => 25_000, poll: () => false },
    ),
  );

  expect(lines).toMatchInlineSnapshot(`
    [
      "info: waiting for the nodes",
      "info: still waiting for the nodes",
      "warn: still waiting for the nodes",
      "warn: gave up waiting for the nodes",
    ]
  `);
});

test("the observer hears each second what a wait is for, and its timeout", async () => {
  const time = new VirtualTime();
  const heard: string[] = [];
  const observer: WaitObserver = {
    waitContinues: (what, timeoutMs) => heard.push(`${what}, ${timeoutMs}`),
    waitEnded: (what) => heard.push(`${what}, ended`),
  };
  const run = { time, signal: new AbortController().signal, observer };
  const describe = () => countMissing(1, ["n1"]);

  for (const ms of [500, 2500]) {
    await time.advanceUntil(
      waitFor(run, { what: "a leader", describe, timeoutMs: () => ms, poll: () => false }),
    );
  }
  expect(heard).toEqual(["a leader, 2500", "a leader, 2500", "a leader, ended"]);
});
