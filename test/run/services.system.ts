/**
 * Whole runs of the workloads that have client methods of their own, against services in memory
 * with and without a bug.
 */

import { readFileSync } from "node:fs";
import { createServer } from "node:net";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { afterAll, beforeAll, expect, test } from "vitest";
import type { Json } from "../../checker/history/event.js";
import {
  type DatabaseClient,
  type DatabaseDefinition,
  DefiniteError,
  runTest,
  type Test,
  workloads,
} from "../../src/index.js";
import { freshDir } from "../cli/kvtest.js";
import { askKvtest } from "../cli/resident.js";

/** A node must accept connections to count as running. */
const listener = createServer((socket) => socket.destroy());
beforeAll(() => new Promise<void>((resolve) => void listener.listen(0, "127.0.0.1", resolve)));
afterAll(() => void listener.close());

async function run(
  client: () => DatabaseClient,
  options: Partial<Test<never>>,
  more?: Partial<DatabaseDefinition>,
) {
  const endpoint = `127.0.0.1:${(listener.address() as { port: number }).port}`;
  const database = {
    name: "service",
    attach: { endpoints: [endpoint, endpoint] },
    client,
    ...more,
  };
  const { verdict, dir } = await runTest(
    { database, timeLimit: "1s", seed: 1, ...options },
    { out: freshDir() },
  );
  return { dir, summary: `${verdict.status}: ${verdict.because}` };
}

type WatchBug = "resumes early" | "resumes late" | "reverses batches";

/** `isCompacted`: whether the n-th attempt to resume is refused. */
function createWatchService(
  bug: WatchBug | null,
  isCompacted?: (n: number) => boolean,
): () => DatabaseClient {
  const log: { key: string; value: Json }[] = [];
  let attempts = 0;
  return () => ({
    write: async (key, value) => void log.push({ key, value }),
    async *watch(_, { after, signal }) {
      let shift = 0;
      if (bug === "resumes early") shift = -1;
      else if (bug === "resumes late") shift = 1;

      let next = after === null ? log.length : Math.max(0, Number(after) + shift);
      if (after !== null && isCompacted?.(attempts++) === true) {
        throw new DefiniteError("compacted", "too old");
      }
      while (!signal.aborted) {
        const changes = log.slice(next);
        next += changes.length;
        yield { changes: bug === "reverses batches" ? changes.reverse() : changes, token: next };
        await sleep(10);
      }
    },
  });
}

const WATCH = { workload: "watch", rate: 1000, timeLimit: "2s" } as const;

test("watch: a correct service passes, with reconnects and with compaction", async () => {
  expect((await run(createWatchService(null), WATCH)).summary).toMatch(
    /^valid: 4 subscribers .* [1-9]\d* reconnect/,
  );
  const compacting = createWatchService(null, (n) => n === 0);
  expect((await run(compacting, WATCH)).summary).toMatch(/^valid: .* due to compaction/);
});

test("watch: the history records what kvtest knows about the clients, as for other workloads", async () => {
  const { dir } = await run(createWatchService(null), { ...WATCH, timeLimit: "200ms" });
  expect(readFileSync(join(dir, "history.jsonl"), "utf8")).toMatch(
    /"refusalAdvice":"[^"]*would hide a real bug/,
  );
});

test("watch: a service that never resumes a stream does not pass", async () => {
  const forgetful = createWatchService(null, () => true);
  expect((await run(forgetful, WATCH)).summary).toMatch(/^unknown: .*no stream was resumed/);
});

test("watch: a client that yields changes in another shape gets an error that names the right one", async () => {
  const client = (): DatabaseClient => ({
    write: async () => undefined,
    async *watch() {
      yield { changes: [["w1", 1]] as never, token: 1 };
    },
  });
  expect((await run(client, WATCH)).summary).toMatch(/^unknown: .*expected \{ key, value \}/);
});

test.each([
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

test("watch: a violation that is not promised is no pass, and kvtest check shows it", async () => {
  const { dir, summary } = await run(createWatchService("resumes early"), WATCH, {
    promises: { watch: false },
  });
  expect(summary).toMatch(/^unknown: .*promises nothing.*Observed: watch/);
  const { exitCode, stdout } = await askKvtest(["check", dir, "--expect", "watch"], dir);
  expect([exitCode, stdout]).toEqual([
    1,
    expect.stringMatching(/Subscriber \d on n\d received .* twice/),
  ]);
});

type LockBug =
  "grants every request" | "ends leases early" | "forgets its tokens" | "ignores releases";

/** `stallMs`: how long one read in fifty takes. */
function createLockService(bug: LockBug | null, stallMs = 0): () => DatabaseClient {
  const locks = new Map<string, { owner: string; untilMs: number }>();
  let [tokens, reads] = [0, 0];
  return () => ({
    read: () => sleep(++reads % 50 === 5 ? stallMs : 5, null),
    async acquireLock(name, { owner, leaseMs }) {
      if ((locks.get(name)?.untilMs ?? 0) > performance.now() && bug !== "grants every request") {
        throw new DefiniteError("mismatch", "held");
      }
      locks.set(name, {
        owner,
        untilMs: performance.now() + leaseMs / (bug === "ends leases early" ? 20 : 1),
      });
      return bug === "forgets its tokens" ? ++tokens % 20 : ++tokens;
    },
    async releaseLock(name, { owner }) {
      if (locks.get(name)?.owner !== owner) throw new DefiniteError("mismatch", "lost");
      if (bug !== "ignores releases") locks.delete(name);
    },
  });
}

const LOCK = { workload: workloads.lock({ lease: "200ms" }), rate: 1000 };

test("lock: a correct service passes with fencing, although holders outlast their leases", async () => {
  expect((await run(createLockService(null, 400), LOCK)).summary).toMatch(
    /^valid: .*increasing fencing tokens/,
  );
});

test("lock: without fencing the same service fails, if that is expected of it", async () => {
  const unfenced = { ...LOCK, workload: workloads.lock({ lease: "200ms", fencing: false }) };
  expect((await run(createLockService(null, 400), unfenced)).summary).toMatch(
    /^unknown: .*promises nothing/,
  );
  const { summary } = await run(createLockService(null, 400), { ...unfenced, expect: "lock" });
  expect(summary).toMatch(
    /^invalid: A lock did not protect its holder\. .*without fencing nothing stops a holder/,
  );
});

test.each([
  ["grants every request", /still held it: only \d+ ms of its lease of 200 ms had passed/],
  ["ends leases early", /still held it: only/],
  ["forgets its tokens", /got the fencing token \d+/],
] as const)("lock: a service that %s is caught", async (bug, expected) => {
  // The run ends after a number of operations, because tokens repeat only after twenty grants.
  const counted = { ...LOCK, operations: 400, timeLimit: "1m" } as const;
  const { summary } = await run(createLockService(bug, 230), counted);
  expect(summary).toMatch(/^invalid: A lock did not protect its holder\. /);
  expect(summary).toMatch(expected);
});

test("lock: a service that ignores releases is caught", async () => {
  const { summary } = await run(createLockService("ignores releases"), {
    ...LOCK,
    timeLimit: "2s",
  });
  expect(summary).toMatch(/^invalid: .*was taken, although .* had released it/);
});

test("lock: the summary of a pass has the grants and refusals", async () => {
  const { dir } = await run(createLockService(null), LOCK);
  const { stdout } = await askKvtest(["check", dir], dir);
  expect(stdout).toMatch(
    /lock +yes +each lock had one holder[^]*\(\d+\s+grants,\s+\d+\s+refusals\)/,
  );
});

test("lock: a client that forgets to return the token does not pass", async () => {
  const open = createLockService(null);
  const forgetful = (): DatabaseClient => {
    const client = open();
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
function createLogService(bug: LogBug | null): () => DatabaseClient {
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

test.each([
  [null, /^valid: all readers saw the \d+ messages/],
  ["drops a message", /^invalid: Messages were lost, repeated or reordered\. .*\d+ lost/],
  [
    "stores a message twice",
    /^invalid: Messages were lost, repeated or reordered\. .*\d+ duplicate/,
  ],
  [
    "reuses an offset",
    /^invalid: Messages were lost, repeated or reordered\. .*\d+ inconsistent-offset/,
  ],
] as const)("log: a service is accused exactly if it has a bug (%s)", async (bug, expected) => {
  expect((await run(createLogService(bug), { workload: "log", rate: 1000 })).summary).toMatch(
    expected,
  );
});

test("a workload is refused if the client lacks its methods", async () => {
  await expect(
    run(() => ({ write: async () => undefined }), WATCH),
  ).rejects.toThrowErrorMatchingInlineSnapshot(`
    [UsageError: invalid test:
      \`workload\` watch requires a client with watch, which service does not have (it supports no workload of kvtest)]
  `);
  await expect(runTest({ database: "reference", ...WATCH })).rejects.toThrow(
    /`workload` watch .*reference/,
  );
});
