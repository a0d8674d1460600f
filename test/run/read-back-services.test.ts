/**
 * Workloads with client methods of their own are read back after every trial too. The services run
 * in virtual time.
 */

import { expect, test } from "vitest";
import type { Json } from "../../checker/history/event.js";
import { wait } from "../../src/core/plan/cast.js";
import type { Trial } from "../../src/core/trial.js";
import { LOST, scoreVerdict } from "../../src/result/diagnosis/scorecard.js";
import { listTableCells } from "../../src/result/diagnosis/trial-table.js";
import type { DatabaseClient } from "../../src/store/database/definition.js";
import { readRecordedHistory } from "../result/directory/recorded-history.js";
import { longTest } from "../support/long-tests.js";
import { hideNumbers } from "../support/wording.js";
import { type Library, runService, sleep } from "./virtual-service.js";

const TRIALS = ["first", "second", "third"].map(
  (name): Trial => ({ name, purpose: "named", actions: [wait(10_000)] }),
);
/** A time during the second trial. */
const LOSS_MS = 18_000;

async function run(client: (library: Library) => DatabaseClient, workload: string) {
  const { table, verdict } = await runService(client, { workload, rate: "50" }, { trials: TRIALS });
  const [heading = [], ...rows] = listTableCells(table!);
  const column = (name: string) =>
    rows.map((row) => row[heading.findIndex((text) => text.startsWith(name))]);
  return { column, verdict };
}

/** With `losesOldLog`, the first log of the workload vanishes long after its last message. */
function createLogs(losesOldLog: boolean) {
  const logs = new Map<string, Json[]>();
  return ({ time, call }: Library): DatabaseClient => ({
    appendToLog: (name, message) =>
      call(
        () =>
          logs
            .set(name, logs.get(name) ?? [])
            .get(name)!
            .push(message) - 1,
      ),
    readLog: (name, from) =>
      call(() => {
        const isLost = losesOldLog && name.endsWith("log0") && time.nowMs() > LOSS_MS;
        return (isLost ? [] : (logs.get(name) ?? []))
          .map((message, i) => [i, message] as const)
          .slice(from);
      }),
  });
}

longTest("a correct log keeps its messages in every trial", async () => {
  const { column, verdict } = await run(createLogs(false), "log");
  expect([verdict.status, ...column("lost writes")], verdict.because).toEqual([
    "valid",
    "none",
    "none",
    "none",
  ]);
});

test("a log that an earlier read-back still found is reported as lost, in the row of the trial that wrote it", async () => {
  const { column, verdict } = await run(createLogs(true), "log");
  expect(hideNumbers(verdict.because.split(". ")[1]!)).toMatchInlineSnapshot(
    `"Log log#: message # was acknowledged with offset #, but is missing at the end (# lost)"`,
  );
  expect(column("lost writes").slice(0, 2)).toEqual([`${verdict.lostWrites?.count}`, "none"]);
  expect(column("log").slice(0, 2)).toEqual(["yes", "no"]);
});

/** With `forgets`, the service goes on announcing its changes, but reads find nothing any more. */
function createWatchedStore(forgets: boolean) {
  const changes: { key: string; value: Json }[] = [];
  return ({ time, call }: Library): DatabaseClient => ({
    write: (key, value) => call(() => void changes.push({ key, value })),
    read: (key) =>
      call(() =>
        forgets && time.nowMs() > LOSS_MS
          ? null
          : (changes.findLast((one) => one.key === key)?.value ?? null),
      ),
    async *watch(prefix, { after, signal }) {
      for (
        let next = after === null ? changes.length : Number(after);
        !signal.aborted;
        await sleep(time, 50)
      ) {
        const news = changes.slice(next);
        next += news.length;
        yield { changes: news.filter(({ key }) => key.startsWith(prefix)), token: next };
      }
    },
  });
}

longTest(
  "the keys of the watch workload are read back after every trial, if the client can read",
  async () => {
    expect((await run(createWatchedStore(false), "watch")).column("lost writes")).toEqual([
      "none",
      "none",
      "none",
    ]);
    expect(
      (await run(createWatchedStore(true), "watch")).column("lost writes").slice(0, 2),
    ).toEqual(["none", "8"]);
  },
);

longTest.each([
  ["as usual", 3, "none", {}],
  ["that only measures", 0, "?", { onlyMeasures: true }],
] as const)(
  "a run %s compares its replicas %i times, and says %s about lost writes",
  async (_, count, answer, circumstances) => {
    const { dir, verdict } = await runService(
      createWatchedStore(false),
      { workload: "register", rate: "20" },
      { trials: TRIALS, ...circumstances },
    );

    const history = await readRecordedHistory(dir);
    expect(history.run!.filter(({ f }) => f === "replicas")).toHaveLength(count);
    expect(scoreVerdict(verdict).find(({ name }) => name === LOST)?.answer).toBe(answer);
  },
);

/** With `drops`, it forgets the jobs that it acknowledges during one second of the second trial. */
function createJobQueue(drops: boolean) {
  const takenUntilMs = new Map<number, number>();
  return ({ time, call }: Library): DatabaseClient => ({
    addJob: (_, job) =>
      call(() => {
        if (!drops || Math.abs(time.nowMs() - LOSS_MS) > 500) takenUntilMs.set(job, 0);
      }),
    takeJob: (_, { leaseMs }) =>
      call(() => {
        const [job = null] = [...takenUntilMs].find(([, untilMs]) => untilMs < time.nowMs()) ?? [];
        if (job !== null) takenUntilMs.set(job, time.nowMs() + leaseMs + 1000);
        return job;
      }),
    completeJob: (_, job) => call(() => void takenUntilMs.delete(job)),
  });
}

longTest(
  "lost jobs are in the row of their trial, although a queue cannot be read between the trials",
  async () => {
    expect((await run(createJobQueue(false), "jobs")).column("lost writes")).toEqual([
      "none",
      "none",
      "none",
    ]);
    const { column, verdict } = await run(createJobQueue(true), "jobs");
    expect(column("lost writes")).toEqual(["none", `${verdict.lostWrites?.count}`, "none"]);
  },
);
