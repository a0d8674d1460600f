/**
 * Whole runs in virtual time of lock libraries and job queues, with and without a bug, while faults
 * hit single clients.
 */

import { readFileSync } from "node:fs";
import { join } from "node:path";
import { expect, test } from "vitest";
import type { Time } from "../../nemesis/time.js";
import { type DatabaseClient, DefiniteError } from "../../src/store/database/definition.js";
import { longTest, oneIn } from "../support/long-tests.js";
import { expectStatus } from "../support/wording.js";
import { type Library, runService, sleep } from "./virtual-service.js";

async function runLibrary(...given: Parameters<typeof runService>): Promise<string> {
  const { verdict } = await runService(...given);
  return `${verdict.status}: ${verdict.because}`;
}

type ServerBug =
  "renews the lease of another" | "releases the lease of another" | "only pretends to renew";

function createLeases(bug?: string) {
  const leases = new Map<string, { owner: string; untilMs: number }>();
  let tokens = 0;
  return (time: Time) => {
    const ownerOf = (name: string) =>
      (leases.get(name)?.untilMs ?? 0) > time.nowMs() ? leases.get(name)!.owner : null;
    return {
      take(name: string, owner: string, leaseMs: number): number | null {
        if (ownerOf(name) !== null) return null;
        leases.set(name, { owner, untilMs: time.nowMs() + leaseMs });
        return ++tokens;
      },
      renew(name: string, owner: string, leaseMs: number): boolean {
        if (
          bug === "renews the lease of another" ? ownerOf(name) === null : ownerOf(name) !== owner
        ) {
          return false;
        }
        if (bug !== "only pretends to renew") leases.get(name)!.untilMs = time.nowMs() + leaseMs;
        return true;
      },
      release: (name: string, owner: string): boolean =>
        (ownerOf(name) === owner || bug === "releases the lease of another") && leases.delete(name),
    };
  };
}

type LibraryBug =
  "waits for a renewal that hangs" | "tells half a lease late" | "counts the lease from the reply";

/** The correct one tells its holder by a timer, a moment after the lease has run out. */
function createLockLibrary(bug?: LibraryBug | ServerBug) {
  const server = createLeases(bug);
  return ({ time, call }: Library): DatabaseClient => ({
    async withLock(name, work, { owner, leaseMs }) {
      const [leases, lost, askedMs] = [server(time), new AbortController(), time.nowMs()];
      const token = await call(() => leases.take(name, owner, leaseMs));
      if (token === null) return;
      let cancel = (): void => undefined;
      const countFrom = (startMs: number): void => {
        const lateMs = bug === "tells half a lease late" ? leaseMs / 2 : 30;
        cancel();
        if (bug !== "waits for a renewal that hangs") {
          cancel = time.after(startMs + leaseMs + lateMs - time.nowMs(), () => lost.abort());
        }
      };
      countFrom(bug === "counts the lease from the reply" ? time.nowMs() : askedMs);
      const keep = async (): Promise<void> => {
        for (await sleep(time, leaseMs / 2); !lost.signal.aborted; await sleep(time, leaseMs / 2)) {
          const startMs = time.nowMs();
          if (await call(() => leases.renew(name, owner, leaseMs))) countFrom(startMs);
          else lost.abort();
        }
      };
      void keep();
      await work(lost.signal, token);
      lost.abort();
      await call(() => leases.release(name, owner));
    },
  });
}

const CLIENT_TRIALS = { nemesis: "partition,delay", trials: "client" };
const LOCK = { workload: "lock", ...CLIENT_TRIALS };

longTest.each(["1", "2"])(
  "a correct lock library passes all trials of single clients (seed %s)",
  async (seed) => {
    expect(await runLibrary(createLockLibrary(), { ...LOCK, seed })).toMatch(
      /^valid: .*increasing fencing tokens/,
    );
  },
);

longTest("a correct lock library passes drawn faults of single clients", async () => {
  const drawn = {
    workload: "lock",
    nemesis: "partition,delay",
    trials: "random",
    timeLimit: "40",
  };
  expect(await runLibrary(createLockLibrary(), drawn)).toMatch(/^valid/);
});

longTest.each<[LibraryBug | ServerBug, RegExp]>([
  [
    "waits for a renewal that hangs",
    /\d{4} ms later its library had not yet reported.* Client 0 cut off from n1/,
  ],
  ["tells half a lease late", /had not yet reported/],
  [
    "counts the lease from the reply",
    /\d overlapping.*trial "late replies to one client".* delay \(client 1\)/,
  ],
  ["releases the lease of another", /still held it/],
  ["only pretends to renew", /still held it/],
])("a lock library that %s is caught", async (bug, expected) => {
  const trials = bug === "waits for a renewal that hangs" ? "one client cut off" : "client";
  // Another client must ask within half a lease. In about one run of four none does, and the
  // verdict is unknown.
  const seed = bug === "only pretends to renew" ? "5" : "1";
  const nemesis = bug === "counts the lease from the reply" ? "delay" : LOCK.nemesis;
  const summary = await runLibrary(createLockLibrary(bug), { ...LOCK, trials, seed, nemesis });
  expect(summary).toMatch(/^invalid: A lock did not protect its holder/);
  expect(summary).toMatch(expected);
});

test("--fail-fast ends a run of locks within seconds of two holders", async () => {
  let tokens = 0;
  const careless = ({ call }: Library): DatabaseClient => ({
    acquireLock: () => call(() => ++tokens),
    renewLock: () => call(() => undefined),
    releaseLock: () => call(() => undefined),
  });
  const { verdict, dir } = await runService(
    careless,
    { workload: "lock", timeLimit: "120" },
    { failFast: true },
  );
  const last = JSON.parse(
    readFileSync(join(dir, "history.jsonl"), "utf8").trimEnd().split("\n").at(-1)!,
  );
  expect([verdict.status, last.time < 10e9]).toEqual(["invalid", true]);
});

test("a library is not accused of a lock that ran out while kvtest stalled", async () => {
  // After the stall it takes more than half a lease to learn of the loss.
  const slow = createLockLibrary("waits for a renewal that hangs");
  const options = {
    workload: "lock",
    timeLimit: "15",
    faults: "at 1s delay client:0 latency=400ms for 13s",
  };
  expect(await runLibrary(slow, options, { stall: [5000, 8000] })).toMatch(/^valid/);
});

longTest("a library that gives up every lock at once does not pass", async () => {
  const open = createLockLibrary();
  const timid = (library: Library): DatabaseClient => ({
    withLock: (name, work, options) => {
      const endMs = library.time.nowMs() + 500;
      const lost = {
        get aborted() {
          return library.time.nowMs() > endMs;
        },
      };
      return open(library).withLock!(name, (_, token) => work(lost, token), options);
    },
  });
  expect(
    expectStatus("unknown", await runLibrary(timid, { workload: "lock", timeLimit: "8" })),
  ).toMatchInlineSnapshot(
    `"undecided whether "lock" holds: no holder kept its lock for longer than a lease (the last one ended with "mismatch: the library said that the lock is lost")"`,
  );
});

function refuseUnless(isDone: boolean): void {
  if (!isDone) throw new DefiniteError("mismatch", "refused");
}

function createLockService(bug?: ServerBug) {
  const server = createLeases(bug);
  return ({ time, call }: Library): DatabaseClient => ({
    async acquireLock(name, { owner, leaseMs }) {
      const token = await call(() => server(time).take(name, owner, leaseMs));
      refuseUnless(token !== null);
      return token;
    },
    renewLock: (name, { owner, leaseMs }) =>
      call(() => server(time).renew(name, owner, leaseMs)).then(refuseUnless),
    releaseLock: (name, { owner }) =>
      call(() => server(time).release(name, owner)).then(refuseUnless),
  });
}

longTest.each<[ServerBug | undefined, RegExp]>([
  [undefined, /^valid: each lock had one holder/],
  [
    "renews the lease of another",
    /^invalid: .* renewed the lock lock\d while client \d on n1 still held it/,
  ],
  ["releases the lease of another", /^invalid: .* still held it/],
  ["only pretends to renew", /^invalid: .* still held it/],
])(
  "locks that their holders renew are accused exactly if they have a bug (%s)",
  async (bug, expected) => {
    expect(await runLibrary(createLockService(bug), LOCK)).toMatch(expected);
  },
);

type QueueBug = ServerBug | "never offers a job again" | "drops a job" | "ignores completions";

/** A job returns a second after its lease. */
function createQueue(bug?: QueueBug) {
  const [server, waiting, taken] = [createLeases(bug), new Set<number>(), new Set<number>()];
  return ({ time, call }: Library): DatabaseClient => ({
    addJob: (_, job) => call(() => (bug === "drops a job" && job % 37 === 0) || waiting.add(job)),
    takeJob: (_, { owner, leaseMs }) =>
      call(() => {
        const offered = [...waiting].filter(
          (job) => bug !== "never offers a job again" || !taken.has(job),
        );
        const job =
          offered.find((one) => server(time).take(`${one}`, owner, leaseMs + 1000) !== null) ??
          null;
        if (job !== null) taken.add(job);
        return job;
      }),
    renewJob: (_, job, { owner, leaseMs }) =>
      call(() => server(time).renew(`${job}`, owner, leaseMs + 1000)).then(refuseUnless),
    completeJob: (_, job, { owner }) =>
      call(
        () =>
          server(time).release(`${job}`, owner) &&
          (bug === "ignores completions" || waiting.delete(job)),
      ).then(refuseUnless),
  });
}

oneIn(3).each<[QueueBug | undefined, RegExp]>([
  [
    undefined,
    /^valid: none of \d+ jobs was lost or had two workers within a lease \([1-9]\d* taken again\)/,
  ],
  [
    "only pretends to renew",
    /^invalid: A job was mishandled\. Client \d on n1 took the job \d+ while/,
  ],
  ["never offers a job again", /^invalid: .* \d+ acknowledged jobs? lost/],
  ["drops a job", /^invalid: .* \d+ acknowledged jobs? lost/],
  ["ignores completions", /^unknown: .*the queue did not stay empty/],
])("a job queue passes exactly if it has no bug (%s)", async (bug, expected) => {
  const options = { workload: "jobs", nemesis: "partition", timeLimit: "9", concurrency: "4" };
  expect(await runLibrary(createQueue(bug), options)).toMatch(expected);
});
