/** When jobs run side by side, and how many cores there are for them. */

import { mkdirSync, rmSync, writeFileSync } from "node:fs";
import { availableParallelism } from "node:os";
import { join } from "node:path";
import { expect, onTestFinished, test } from "vitest";
import { runPool, type Slot } from "../../../src/search/pool/pool.js";
import { countCores } from "../../../src/search/pool/processors.js";
import { freshDir } from "../../cli/kvtest.js";

/** Runs the jobs of a queue, with so many places at first. A job ends when the test calls `end` for it. */
function start(places: number, queue: string[], signal?: AbortSignal) {
  const running = new Map<string, { slot: Slot; resolve: (failure?: Promise<void>) => void }>();
  let resize: (places: number) => void = () => undefined;
  const done = runPool(
    {
      jobs: null,
      out: ".",
      signal,
      take: () => queue.shift() ?? null,
      run: (job, slot) => new Promise<void>((resolve) => running.set(job, { slot, resolve })),
    },
    (following) => {
      ({ resize } = following);
      resize(places);
      return () => undefined;
    },
  );
  const end = (job: string, failure?: Promise<void>): void => {
    running.get(job)!.resolve(failure);
    running.delete(job);
  };
  const awaitRunning = (jobs: string) => expect.poll(() => [...running.keys()].join("")).toBe(jobs);
  return { done, end, awaitRunning, resize, slotOf: (job: string) => running.get(job)!.slot };
}

test("a job begins when a place is free or is added, and waits for no earlier job", async () => {
  const { done, end, awaitRunning, resize } = start(2, ["a", "b", "c", "d", "e"]);
  await awaitRunning("ab");
  end("b");
  await awaitRunning("ac");
  resize(3);
  await awaitRunning("acd");
  end("a");
  await awaitRunning("cde");
  for (const job of "cde") end(job);
  expect(await done).toBe(true);
});

test("when a place is taken away, the jobs go on, and the first to end gets no successor", async () => {
  const { done, end, awaitRunning, resize } = start(2, ["a", "b", "c", "d"]);
  await awaitRunning("ab");
  resize(1);
  for (const [ending, next] of ["ab", "bc", "cd", "d"]) {
    end(ending!);
    await awaitRunning(next ?? "");
  }
  await done;
});

test("a source that had no job is asked again when one ends, for all free places", async () => {
  const queue = ["a"];
  const { end, awaitRunning } = start(2, queue);
  queue.push("b", "c");
  end("a");
  await awaitRunning("bc");
});

test.each(["stop", "interruption"])("no job begins after a %s", async (how) => {
  const interruption = new AbortController();
  const queue = ["a", "b"];
  const { done, end, slotOf } = start(1, queue, interruption.signal);
  if (how === "stop") slotOf("a").stopAll();
  else interruption.abort();

  expect(slotOf("a").signal.aborted).toBe(true);
  end("a");
  expect([await done, queue]).toEqual([false, ["b"]]);
});

test("the error of a job stops the others, and is thrown when they have ended", async () => {
  const queue = ["a", "b", "c"];
  const { done, end, slotOf } = start(2, queue);
  let thrown: unknown;
  const caught = done.catch((error: unknown) => (thrown = error));

  end("a", Promise.reject(new Error("first")));
  await expect.poll(() => slotOf("b").signal.aborted).toBe(true);
  expect(thrown).toBeUndefined();
  end("b", Promise.reject(new Error("second")));
  await caught;
  expect([thrown, queue]).toEqual([new Error("first"), ["c"]]);
});

test.each([
  [{ "cpu.max": "50000 100000\n" }, 0.5],
  [{ "cpu/cpu.cfs_quota_us": "25000\n", "cpu/cpu.cfs_period_us": "100000\n" }, 0.25],
  [{ "cpu.max": "max 100000\n" }, availableParallelism()],
  [{ "cpu/cpu.cfs_quota_us": "-1\n", "cpu/cpu.cfs_period_us": "100000\n" }, availableParallelism()],
  [{}, availableParallelism()],
])("a container with the files %j gets its share of the cores", (files, cores) => {
  const dir = freshDir();
  onTestFinished(() => rmSync(dir, { recursive: true }));
  mkdirSync(join(dir, "cpu"));
  for (const [name, text] of Object.entries<string>(files)) writeFileSync(join(dir, name), text);

  expect(countCores(dir)).toBe(cores);
});

test("a parked job lets the next one begin, and is still waited for", async () => {
  const { done, end, awaitRunning, slotOf } = start(1, ["a", "b", "c"]);
  let isDone = false;
  void done.then(() => (isDone = true));
  expect(slotOf("a").park()).toBe(true);
  await awaitRunning("ab");

  // No more are parked than there are places.
  expect(slotOf("b").park()).toBe(false);
  end("b");
  await awaitRunning("ac");
  end("c");
  await awaitRunning("a");
  expect(isDone).toBe(false);
  end("a");
  await done;
});
