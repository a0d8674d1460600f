/** A limit on the recovery covers each kind of operation. The store runs in virtual time. */

import { expect, test } from "vitest";
import { type DatabaseClient, DefiniteError } from "../../src/index.js";
import { longTest } from "../support/long-tests.js";
import { createLyingStore } from "./lying-store.js";
import { type Library, runService } from "./virtual-service.js";

/** The store refuses one method from the middle of a fault until some seconds after its end. */
async function judge(
  method: "read" | "cas" | "delete",
  seconds: number,
  timeLimit: number,
  error: "not-leader" | "conflict" = "not-leader",
) {
  const store = createLyingStore(null);
  let nowMs = () => 0;
  let beganMs = Infinity;
  const client = (library: Library) => {
    const correct = store(library);
    nowMs = () => library.time.nowMs();
    const refusing = async (...args: unknown[]) => {
      const sinceMs = await library.call(() => nowMs() - beganMs);
      if (sinceMs > 500 && sinceMs < 1000 * (1 + seconds)) {
        throw new DefiniteError(error, "wait");
      }
      return Reflect.apply(correct[method]!, correct, args);
    };
    return { ...correct, [method]: refusing };
  };

  const faults = "at 2s isolate client:0 for 1s";
  const observer = { fault: () => void (beganMs = Math.min(beganMs, nowMs())) };
  const options = { rate: "200", faults, timeLimit, expect: ["recovery < 5s"] };
  return (await runService(client, options, { observer })).verdict;
}

longTest.each([
  ["read", 4],
  ["cas", 4],
  ["delete", 4],
  ["cas", 15],
] as const)(
  "a %s that returns after 7 s misses a limit of 5 s in a run of %i s, and one after 3 s keeps it",
  async (method, timeLimit) => {
    const slow = await judge(method, 7, timeLimit);
    const quick = await judge(method, 3, timeLimit);
    expect([slow.status, quick.status], quick.because).toEqual(["invalid", "valid"]);
    expect(slow.because).toMatch(/Recovery of \w+: [67]\.\d+ s/);
  },
);

test("the summary names a service that was slow although the cluster had no outage", async () => {
  const { verdicts } = await judge("cas", 20, 4);
  expect(verdicts.find(({ checker }) => checker === "statistics")!.because).toMatch(
    /served no cas for 20[.\d]*\ss/,
  );
});

longTest.each([
  // After a trial, probes decide. Within it, the conflicts may be due to other clients.
  ["cas", 4, "invalid"],
  ["cas", 15, "unknown"],
  ["delete", 15, "unknown"],
] as const)(
  "a %s that has only conflicts for 7 s makes a run of %i s %s, and one for 3 s keeps the limit",
  async (method, timeLimit, status) => {
    const slow = await judge(method, 7, timeLimit, "conflict");
    const quick = await judge(method, 3, timeLimit, "conflict");
    expect([slow.status, quick.status], quick.because).toEqual([status, "valid"]);
    expect(slow.because).toMatch(/ [67]\.\d+\ss/);
  },
);

longTest("a store in which every second cas has a conflict keeps the limit", async () => {
  const store = createLyingStore(null);
  let requests = 0;
  const client = (library: Library): DatabaseClient => ({
    ...store(library),
    async cas(...args) {
      if (await library.call(() => ++requests % 2 === 0)) {
        throw new DefiniteError("conflict", "busy");
      }
      return store(library).cas!(...args);
    },
  });

  const faults = "at 2s isolate client:0 for 1s";
  const options = { rate: "100", faults, timeLimit: 15, expect: ["recovery < 5s"] };
  const { verdict } = await runService(client, options);
  expect(verdict.status, verdict.because).toBe("valid");
});
