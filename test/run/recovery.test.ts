/** Every kind of operation must be served again after a trial. The store runs in virtual time. */

import { expect } from "vitest";
import { wait } from "../../src/core/plan/cast.js";
import type { Trial } from "../../src/core/trial.js";
import { type DatabaseClient, DefiniteError } from "../../src/store/database/database-client.js";
import { longTest } from "../support/long-tests.js";
import { createLyingStore } from "./lying-store.js";
import { type Library, runService } from "./virtual-service.js";

const TRIAL: Trial = { name: "first", purpose: "named", actions: [wait(5000)] };

/** `fails` gets the name of a method or of a step, and the time. `phase` is that of the run. */
async function judge(
  workload: string,
  fails: (kind: string, seconds: number, phase: string) => boolean,
) {
  const store = createLyingStore(null);
  const notes: string[] = [];
  let phase = "";

  const client = (library: Library): DatabaseClient => {
    const correct = store(library);
    const admit = (...kinds: readonly string[]) =>
      library.call(() => {
        if (kinds.some((kind) => fails(kind, library.time.nowMs() / 1000, phase))) {
          throw new DefiniteError("conflict", "try again");
        }
      });
    return {
      ...correct,
      cas: (...args) => admit("cas").then(() => correct.cas!(...args)),
      delete: (...args) => admit("delete").then(() => correct.delete!(...args)),
      renewLock: (...args) => admit("renew").then(() => correct.renewLock!(...args)),
      transact: (steps, options) =>
        admit(...steps.map(([f]) => f)).then(() => correct.transact!(steps, options)),
    };
  };
  const observer = {
    phase: (name: string) => void (phase = name),
    note: (text: string) => void notes.push(text),
  };
  const { verdict } = await runService(
    client,
    { workload, rate: "50" },
    { trials: [TRIAL], observer },
  );
  return { summary: `${verdict.status}: ${verdict.because}`, notes };
}

const KINDS = [
  ["register", "cas", "cas"],
  ["register", "delete", "delete"],
  ["scan", "scan", "scan"],
  ["list-append", "append", "write"],
  ["queue", "pop", "dequeue"],
  ["lock", "renew", "renew"],
];

longTest.each(KINDS)(
  "%s: a store that stops serving %s is invalid, after its limit",
  async (workload, kind, name) => {
    const { summary, notes } = await judge(workload, (f, seconds) => f === kind && seconds > 4);
    expect(summary).toMatch(new RegExp(`^invalid: .* 3\\d s after .*no ${name} succeeds`));
    expect(notes[0]).toMatch(/no fault is in effect, but .*try again.* limit is 36/);
  },
);

longTest.each(KINDS)(
  "%s: a store that serves %s again after half a minute is valid",
  async (workload, kind) => {
    const { summary } = await judge(
      workload,
      (f, seconds) => f === kind && seconds > 4 && seconds < 34,
    );
    expect(summary).toMatch(/^valid/);
  },
);

longTest.each([
  ["scan", "delete"],
  ["lock", "renew"],
])("%s: a store that never serves %s is unknown", async (workload, kind) => {
  const { summary } = await judge(workload, (f, _, phase) => f === kind && phase !== "start");
  expect(summary).toMatch(new RegExp(`^unknown: .*no ${kind} was answered`));
});

longTest.each(["list-append", "set", "total-queue"])(
  "%s: a livelock that begins in the read-back is invalid",
  async (workload) => {
    const { summary } = await judge(workload, (_, __, phase) => phase === "final");
    expect(summary).toMatch(/^invalid: .* 3\d s after /);
  },
);
