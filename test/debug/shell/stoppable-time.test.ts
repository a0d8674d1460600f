import { expect, test } from "vitest";
import { draw, uniformIndex } from "../../../checker/base/random.js";
import type { Time } from "../../../nemesis/index.js";
import { StoppableTime } from "../../../src/run/hold/stoppable-time.js";

test.each([1, 2, 3, 4, 5])(
  "a timer fires when the clock has run for its time, however often it stood (seed %i)",
  (seed) => {
    let nowMs = 0;
    const due = new Map<() => void, number>();
    const source: Time = {
      nowMs: () => nowMs,
      soon: (callback) => callback(),
      after(ms, callback) {
        due.set(callback, nowMs + ms);
        return () => void due.delete(callback);
      },
    };
    const time = new StoppableTime(source);

    let isRunning = true;
    let ranMs = 0;
    const timers: { readonly dueMs: number; readonly firedMs: number[] }[] = [];
    for (let i = 0; i < 400; i++) {
      const choice = i >= 350 ? 0 : uniformIndex(draw(seed, i, "choice"), 6);
      if (choice === 0) time.resume();
      if (choice === 1) time.stop();
      if (choice <= 1) isRunning = choice === 0;
      if (choice === 2) {
        const ms = 1 + uniformIndex(draw(seed, i, "ms"), 20);
        const firedMs: number[] = [];
        timers.push({ dueMs: ranMs + ms, firedMs });
        time.after(ms, () => firedMs.push(ranMs));
      }

      nowMs++;
      if (isRunning) ranMs++;
      for (const [callback, ms] of due) if (ms <= nowMs && due.delete(callback)) callback();
      expect(time.nowMs()).toBe(ranMs);
    }
    expect(timers.map(({ firedMs }) => firedMs)).toEqual(timers.map(({ dueMs }) => [dueMs]));
  },
);
