/**
 * Whole runs of the workloads that have client methods of their own, against services in memory
 * with and without a bug. They run in virtual time.
 */

import { readFileSync } from "node:fs";
import { join } from "node:path";
import { expect } from "vitest";
import type { Json } from "../../checker/history/event.js";
import type { GivenOptions } from "../../src/core/option.js";
import { type DatabaseClient, DefiniteError } from "../../src/store/database/database-client.js";
import { kvtestHere } from "../cli/kvtest.js";
import { longTest } from "../support/long-tests.js";
import { runService, sleep } from "./virtual-service.js";
import { createWatchService, type Service } from "./watch-service.js";

/** `fields`: further fields of the definition. */
async function run(service: Service, options: GivenOptions, fields: object = {}) {
  const { verdict, dir } = await runService(
    service,
    { nodes: "2", nemesis: "none", rate: "500", timeLimit: "1s", ...options },
    { fields: { scans: false, ...fields } },
  );
  return { dir, summary: `${verdict.status}: ${verdict.because}` };
}

const WATCH = { workload: "watch", timeLimit: "2s" };

longTest("watch: a correct service passes, with reconnects and with compaction", async () => {
  expect((await run(createWatchService(null), WATCH)).summary).toMatch(
    /^valid: 4 subscribers .* [1-9]\d* reconnect/,
  );
  const compacting = createWatchService(null, (n) => n === 0);
  expect((await run(compacting, WATCH)).summary).toMatch(/^valid: .* due to compaction/);
});

longTest(
  "watch: the history records what kvtest knows about the clients, as for other workloads",
  async () => {
    const { dir } = await run(createWatchService(null), { ...WATCH, timeLimit: "200ms" });
    expect(readFileSync(join(dir, "history.jsonl"), "utf8")).toMatch(
      /"refusalAdvice":"[^"]*would hide a real bug/,
    );
  },
);

longTest("watch: a service that never resumes a stream does not pass", async () => {
  const forgetful = createWatchService(null, () => true);
  expect((await run(forgetful, WATCH)).summary).toMatch(/^unknown: .*no stream was resumed/);
});

longTest(
  "watch: a client that yields changes in another shape gets an error that names the right one",
  async () => {
    const client = (): DatabaseClient => ({
      write: async () => undefined,
      async *watch() {
        yield { changes: [["w1", 1]] as never, token: 1 };
      },
    });
    expect((await run(client, WATCH)).summary).toMatch(/^unknown: .*expected \{ key, value \}/);
  },
);

longTest.each([
  [
    "resumes early",
    /^invalid: Subscribers missed or repeated changes\. Subscriber [23] on n\d received w\d = \d+ twice/,
  ],
  [
    "resumes late",
    /^invalid: Subscribers missed or repeated changes\. Subscriber [23] on n\d never received w\d = \d+/,
  ],
  [
    "reverses batches",
    /^invalid: Subscribers missed or repeated changes\. Subscriber \d on n\d received /,
  ],
] as const)("watch: a service that %s is caught", async (bug, expected) => {
  expect((await run(createWatchService(bug), WATCH)).summary).toMatch(expected);
});

longTest(
  "watch: a violation that is not promised is no pass, and kvtest check shows it",
  async () => {
    const { dir, summary } = await run(createWatchService("resumes early"), WATCH, {
      promises: { watch: false },
    });
    expect(summary).toMatch(/^unknown: .*promises nothing.*Observed: watch/);
    const { exitCode, stdout } = await kvtestHere(["check", dir, "--expect", "watch"], dir);
    expect([exitCode, stdout]).toEqual([
      1,
      expect.stringMatching(/Subscriber \d on n\d received .* twice/),
    ]);
  },
);

type LockBug =
  "grants every request" | "ends leases early" | "forgets its tokens" | "ignores releases";

/** `stallMs`: how long one read in fifty takes. */
function createLockService(bug: LockBug | null, stallMs = 0): Service {
  const locks = new Map<string, { owner: string; untilMs: number }>();
  let [tokens, reads] = [0, 0];
  return ({ time }) => ({
    read: () => sleep(time, ++reads % 50 === 5 ? stallMs : 5).then(() => null),
    async acquireLock(name, { owner, leaseMs }) {
      if ((locks.get(name)?.untilMs ?? 0) > time.nowMs() && bug !== "grants every request") {
        throw new DefiniteError("mismatch", "held");
      }
      locks.set(name, {
        owner,
        untilMs: time.nowMs() + leaseMs / (bug === "ends leases early" ? 20 : 1),
      });
      return bug === "forgets its tokens" ? ++tokens % 20 : ++tokens;
    },
    async releaseLock(name, { owner }) {
      if (locks.get(name)?.owner !== owner) throw new DefiniteError("mismatch", "lost");
      if (bug !== "ignores releases") locks.delete(name);
    },
  });
}

const LOCK = { workload: "lock", set: { "workload.lease": "200ms" } };

longTest(
  "lock: a correct service passes with fencing, although holders outlast their leases",
  async () => {
    expect((await run(createLockService(null, 400), LOCK)).summary).toMatch(
      /^valid: .*increasing fencing tokens/,
    );
  },
);

longTest("lock: without fencing the same service fails, if that is expected of it", async () => {
  const unfenced = { ...LOCK, set: { ...LOCK.set, "workload.fencing": "off" } };
  expect((await run(createLockService(null, 400), unfenced)).summary).toMatch(
    /^unknown: .*promises nothing/,
  );
  const { summary } = await run(createLockService(null, 400), { ...unfenced, expect: "lock" });
  expect(summary).toMatch(
    /^invalid: A lock did not protect its holder\. .*without fencing nothing stops a holder/,
  );
});

longTest.each([
  ["grants every request", /still held it: only \d+ ms of its lease of 200 ms had passed/],
  ["ends leases early", /still held it: only/],
  ["forgets its tokens", /got the fencing token \d+/],
] as const)("lock: a service that %s is caught", async (bug, expected) => {
  // The run ends after a number of operations, because tokens repeat only after twenty grants.
  const counted = { ...LOCK, operations: "400", timeLimit: "1m" };
  const { summary } = await run(createLockService(bug, 230), counted);
  expect(summary).toMatch(/^invalid: A lock did not protect its holder\. /);
  expect(summary).toMatch(expected);
});

longTest("lock: a service that ignores releases is caught", async () => {
  const { summary } = await run(createLockService("ignores releases"), {
    ...LOCK,
    timeLimit: "2s",
  });
  expect(summary).toMatch(/^invalid: .*was taken, although .* had released it/);
});

longTest("lock: the summary of a pass has the grants and refusals", async () => {
  const { dir } = await run(createLockService(null), LOCK);
  const { stdout } = await kvtestHere(["check", dir], dir);
  expect(stdout).toMatch(
    /lock +yes +each lock had one holder[^]*\(\d+\s+grants,\s+\d+\s+refusals\)/,
  );
});

longTest("lock: a client that forgets to return the token does not pass", async () => {
  const open = createLockService(null);
  const forgetful: Service = (library) => {
    const client = open(library);
    return {
      ...client,
      acquireLock: async (...args) => void (await client.acquireLock?.(...args)) as never,
    };
  };
  // No grant ever succeeds, so the run waits for one until this timeout.
  expect((await run(forgetful, { ...LOCK, recoveryTimeout: "10s" })).summary).toMatch(
    /^unknown: .*acquireLock returned undefined/,
  );
});

type LogBug = "drops a message" | "stores a message twice" | "reuses an offset";

/**
 * Offsets have gaps, a read returns at most three messages, and some replies are lost. The bug hits
 * one message in twenty.
 */
function createLogService(bug: LogBug | null): Service {
  const entries: { log: string; offset: number; message: Json }[] = [];
  let sent = 0;
  return () => ({
    async appendToLog(log, message) {
      const hit = ++sent % 20 === 0 ? bug : null;
      const offset =
        hit === "reuses an offset"
          ? (entries.findLast((one) => one.log === log)?.offset ?? 0)
          : 2 * sent;
      if (hit !== "drops a message") entries.push({ log, offset, message });
      if (hit === "stores a message twice") entries.push({ log, offset: offset + 1, message });
      if (sent % 50 === 7) throw new Error("the reply was lost");
      return offset;
    },
    readLog: async (log, from) =>
      entries
        .filter((one) => one.log === log && one.offset >= from)
        .slice(0, 3)
        .map(({ offset, message }) => [offset, message]),
  });
}

longTest.each([
  [null, /^valid: the polls returned \d+ messages .*, among them all that were acknowledged/],
  ["drops a message", /^invalid: Acknowledged writes were lost\. .*\d+ lost/],
  [
    "stores a message twice",
    /^invalid: Messages were skipped, repeated or reordered\. .*\d+ duplicate/,
  ],
  ["reuses an offset", /^invalid: Acknowledged writes were lost\. .*\d+ inconsistent-offset/],
] as const)("log: a service is accused exactly if it has a bug (%s)", async (bug, expected) => {
  expect((await run(createLogService(bug), { workload: "log" })).summary).toMatch(expected);
});
