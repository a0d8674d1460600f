/** When jobs run side by side, and how many cores there are for them. */

import { mkdirSync, rmSync, writeFileSync } from "node:fs";
import { availableParallelism } from "node:os";
import { join } from "node:path";
import { expect, onTestFinished, test } from "vitest";
import { countCores, Scheduler } from "../../src/search/scheduler.js";
import { freshDir } from "../cli/kvtest.js";

/** Runs the jobs of a queue. A job ends when the test calls `end` for it. */
function start(scheduler: Scheduler, queue: string[]) {
  const running = new Map<string, (failure?: Promise<void>) => void>();
  const done = scheduler.run(
    () => queue.shift(),
    (job) => new Promise<void>((resolve) => running.set(job, resolve)),
  );
  const end = (job: string, failure?: Promise<void>): void => {
    running.get(job)!(failure);
    running.delete(job);
  };
  const awaitRunning = (jobs: string) => expect.poll(() => [...running.keys()].join("")).toBe(jobs);
  return { done, end, awaitRunning };
}

test("a job begins when a place is free or is added, and waits for no earlier job", async () => {
  const scheduler = new Scheduler(2);
  const { done, end, awaitRunning } = start(scheduler, ["a", "b", "c", "d", "e"]);
  await awaitRunning("ab");
  end("b");
  await awaitRunning("ac");
  scheduler.resize(3);
  await awaitRunning("acd");
  end("a");
  await awaitRunning("cde");
  for (const job of "cde") end(job);
  await done;
});

test("when a place is taken away, the jobs go on, and the first to end gets no successor", async () => {
  const scheduler = new Scheduler(2);
  const { done, end, awaitRunning } = start(scheduler, ["a", "b", "c", "d"]);
  await awaitRunning("ab");
  scheduler.resize(1);
  for (const [ending, next] of ["ab", "bc", "cd", "d"]) {
    end(ending!);
    await awaitRunning(next ?? "");
  }
  await done;
});

test("a source that had no job is asked again when one ends, for all free places", async () => {
  const queue = ["a"];
  const { end, awaitRunning } = start(new Scheduler(2), queue);
  queue.push("b", "c");
  end("a");
  await awaitRunning("bc");
});

test.each(["stop", "interruption"])("no job begins after a %s", async (how) => {
  const interruption = new AbortController();
  const scheduler = new Scheduler(1, interruption.signal);
  const queue = ["a", "b"];
  const { done, end } = start(scheduler, queue);
  if (how === "stop") scheduler.stop();
  else interruption.abort();

  expect(scheduler.signal.aborted).toBe(true);
  end("a");
  await done;
  expect(queue).toEqual(["b"]);
});

test("the error of a job stops the others, and is thrown when they have ended", async () => {
  const scheduler = new Scheduler(2);
  const queue = ["a", "b", "c"];
  const { done, end } = start(scheduler, queue);
  let thrown: unknown;
  const caught = done.catch((error: unknown) => (thrown = error));

  end("a", Promise.reject(new Error("first")));
  await expect.poll(() => scheduler.signal.aborted).toBe(true);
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

test("a job that steps aside lets the next one begin, and is still waited for", async () => {
  const jobs = ["waits", "works"];
  const ended: string[] = [];
  let endWait = (): void => undefined;

  await new Scheduler(1).run(
    () => jobs.shift(),
    async (job, stepAside) => {
      if (job === "waits") {
        stepAside();
        await new Promise<void>((resolve) => (endWait = resolve));
      }
      endWait();
      ended.push(job);
    },
  );
  expect(ended).toEqual(["works", "waits"]);
});
