/** Locks with renewal and job queues, compared with checkers that look at every millisecond. */

import * as fc from "fast-check";
import { expect, test } from "vitest";
import { checkHistory } from "../../../checker/check-history.js";
import type { HistoryEvent, Json } from "../../../checker/history/event.js";
import { pairEvents } from "../../../checker/history/pair.js";
import { checkJobs } from "../../../checker/workload/jobs.js";
import { checkLock } from "../../../checker/workload/lock.js";
import { drawn, forAll } from "../../support/drawn.js";
import { longTest } from "../../support/long-tests.js";
import { rounds } from "../../support/rounds.js";
import { expectStatus } from "../../support/wording.js";
import { VerdictCounts } from "./random-history.js";
import { expectCompleteProof } from "./shown-proofs.js";

/** Times in ms. The lease is 100 ms. */
interface Call {
  readonly f: string;
  readonly from: number;
  readonly to: number;
  readonly type?: "ok" | "fail" | "info";
  readonly value?: Json;
  readonly result?: Json;
  /** Default: one that claims nothing. */
  readonly error?: string;
}

/** Each call has a process of its own. */
const eventsOf = (calls: readonly Call[], key: string | null) =>
  calls
    .flatMap(
      ({ f, from, to, type = "ok", value = null, result = null, error = "conflict" }, process) => [
        { time: Math.round(from * 1e6), process, type: "invoke", f, key, value },
        {
          time: Math.round(to * 1e6),
          process,
          type,
          f,
          key,
          value: result,
          ...(type !== "ok" && { error }),
        },
      ],
    )
    .sort((a, b) => a.time - b.time)
    .map((event, index) => ({ ...event, index }) as HistoryEvent);

function judgeLock(holders: readonly (readonly Call[])[], renewal?: "automatic") {
  const refused: Call = { f: "acquire", from: 0, to: 0.001, type: "fail" };
  const calls = [...holders, [refused]].flatMap((own, owner) =>
    own.map((call) => ({ ...call, value: { owner, leaseMs: 100, ...(renewal && { renewal }) } })),
  );
  return checkLock(pairEvents(eventsOf(calls, "a")));
}

const call = (f: string, from: number, to = from + 0.001, type?: Call["type"]): Call => ({
  f,
  from,
  to,
  type,
});

test("the signal of a loss may be a tenth of a lease late, but no later", () => {
  const judge = (untoldAt: number) =>
    judgeLock(
      [[call("acquire", 1), call("check-lock", untoldAt)], [call("acquire", 200)]],
      "automatic",
    );
  expect(judge(209).status).toBe("valid");
  expect(judge(215).because).toMatchInlineSnapshot(
    `"client 2 acquired the lock a while client 0 still held it: 15 ms later its library had not yet reported the lock as lost"`,
  );
});

test("a lock that comes after its lease is no violation if its holder is notified at once", () => {
  const judge = (untoldAt: number) =>
    judgeLock(
      [
        [call("acquire", 1, 200), call("check-lock", untoldAt)],
        [call("acquire", 150), call("check-lock", 300)],
      ],
      "automatic",
    );
  expect([judge(205).status, judge(220).status]).toEqual(["valid", "invalid"]);
});

test("a renewal counts from its invocation, and only if it succeeds", () => {
  const judge = (type: Call["type"], secondAt: number) =>
    judgeLock([
      [call("acquire", 1), call("renew", 60, 70), call("renew", 120, 130, type)],
      [call("acquire", secondAt)],
    ]).status;
  expect([judge("ok", 205), judge("ok", 215)]).toEqual(["invalid", "valid"]);
  expect([judge("info", 125), judge("fail", 125)]).not.toContain("invalid");
});

/**
 * For each grant or renewal: when it can have taken effect, and until when the holder then relies
 * on it.
 */
type Claim = { readonly from: number; readonly to: number; readonly until: number };

function listClaims([grant, ...later]: readonly Call[], isAutomatic: boolean): readonly Claim[] {
  const end = later.find(
    ({ f, type = "ok" }) => type !== "ok" || f === "release" || f === "complete",
  );
  const kept = [grant!, ...later.filter(({ from }) => from < (end?.from ?? Infinity))];
  if (!isAutomatic) {
    return kept.map(({ from, to }) => ({
      from,
      to,
      until: Math.min(from + 90, end?.from ?? Infinity),
    }));
  }
  const until = kept.at(-1)!.from - 10;
  return [{ ...grant!, until: until > grant!.to ? until : grant!.from }];
}

/**
 * Whether two are certain of the lock in the same millisecond, or one is so during the whole
 * request of another.
 */
function haveConflict(holders: readonly (readonly Call[])[], isAutomatic = false): boolean {
  const claims = holders.map((own) => listClaims(own, isAutomatic));
  const isCertain = (own: readonly Claim[], ms: number) =>
    own.some(({ to, until }) => to <= ms && ms < until);
  return claims.some((own) =>
    claims.some(
      (other) =>
        other !== own &&
        other.some(({ to, until }) => {
          const first = Math.min(until, to);
          const moments = [
            ...Array.from({ length: Math.ceil(to - first) }, (_, i) => first + i),
            to,
          ];
          // Its own claims may leave a gap of less than a millisecond.
          const gaps = own.map((claim) => claim.until).filter((ms) => first <= ms && ms <= to);
          return [...moments, ...gaps].every((ms) => isCertain(own, ms));
        }),
    ),
  );
}

/** A grant, some steps and mostly an end, one after the other. */
function drawHolder(
  random: () => number,
  startMs: number,
  [grant, step, end]: readonly string[],
): readonly Call[] {
  let nowMs = startMs;
  const next = (f: string, type: Call["type"]): Call => {
    const from = nowMs + 0.01 + 120 * random() ** 2;
    nowMs = from + 0.01 + 120 * random() ** 4;
    return { f, from, to: nowMs, type };
  };
  const outcome = (): Call["type"] => {
    if (random() < 0.8) return "ok";
    return random() < 0.5 ? "fail" : "info";
  };
  return [
    next(grant!, "ok"),
    ...Array.from({ length: Math.floor(4 * random()) }, () => next(step!, outcome())),
    ...(random() < 0.8 ? [next(end!, outcome())] : []),
  ];
}

test.each([undefined, "automatic" as const])(
  "locks are invalid exactly if two holders conflict (renewal: %s)",
  (renewal) => {
    const counts = new VerdictCounts();
    const names = ["acquire", renewal ? "check-lock" : "renew", "release"];
    const cases = drawn((random, shorten) =>
      Array.from({ length: shorten(3) }, (_, i) => drawHolder(random, 1 + 130 * i, names)),
    );
    forAll(cases, rounds(6000), (holders) => {
      const isInvalid = judgeLock(holders, renewal).status === "invalid";
      expect(isInvalid).toBe(haveConflict(holders, renewal !== undefined));
      counts.add(isInvalid ? "invalid" : "valid");
    });
    expect(counts.least("valid", "invalid")).toBeGreaterThan(rounds(600));
  },
);

const refuse = (f: string, from: number, to?: number): Call => ({
  ...call(f, from, to, "fail"),
  error: "mismatch",
});

test("a holder may be refused its renewal only when its lease can have run out", () => {
  const judge = (at: number) => judgeLock([[call("acquire", 1), refuse("renew", at)]]);
  expect(judge(81).because).toMatchInlineSnapshot(
    `"client 0 got the answer that it had lost the lock a, although only 80 ms of its lease of 100 ms had passed"`,
  );
  expect(judge(95).status).not.toBe("invalid");
});

test('"taken" is a violation only if no order of the requests explains it', () => {
  const moment = fc.integer({ min: 1, max: 12 });
  const client = fc.record({
    start: fc.integer({ min: 1, max: 60 }),
    acquiring: moment,
    releasing: moment,
    grant: fc.constantFrom("ok", "ok", "ok", "info"),
    release: fc.constantFrom("ok", "ok", "ok", "info", "fail"),
  });
  let found = 0;

  fc.assert(
    fc.property(
      fc.array(client, { minLength: 1, maxLength: 3 }),
      fc.integer({ min: 1, max: 90 }),
      (clients, at) => {
        const holders = clients.map(({ start, acquiring, releasing, grant, release }) => [
          call("acquire", start, start + acquiring, grant),
          ...(grant === "ok"
            ? [call("release", start + acquiring + 0.1, start + acquiring + releasing, release)]
            : []),
        ]);
        if (!judgeLock([...holders, [refuse("acquire", at + 0.5)]]).because.includes("was taken")) {
          return;
        }

        found++;
        // Each client had not asked yet, or had released the lock, or had been replaced.
        for (const [acquire, release] of holders) {
          const isReplaced =
            acquire!.type === "ok" &&
            holders.some(
              ([next]) => next!.type === "ok" && next!.from >= acquire!.to && next!.to <= at,
            );
          expect(
            acquire!.from > at || (release?.type === "ok" && release.to <= at) || isReplaced,
          ).toBe(true);
        }
      },
    ),
    { numRuns: 1000 },
  );
  expect(found).toBeGreaterThan(20);
});

test("releases that never free their lock are no pass, even if the refusals claim nothing", () => {
  const holders = [1, 201, 401, 601, 801].flatMap((ms) => [
    [call("acquire", ms), call("release", ms + 10)],
    [call("acquire", ms + 20, ms + 21, "fail")],
  ]);
  expect(judgeLock(holders).because).toMatchInlineSnapshot(
    `"no release freed its lock: each was refused until its lease had run out"`,
  );
});

const TAKE = { leaseMs: 100, redeliveryMs: 200 };
const pollEmpty = (times: readonly number[]): readonly Call[] =>
  times.map((ms) => ({ ...call("take", ms), value: { owner: -ms, ...TAKE } }));
const enqueue = (job: number, type?: Call["type"]): Call => ({
  ...call("enqueue", job / 10, 0.5, type),
  value: job,
});
const workOn = (job: number, owner: number, calls: readonly Call[]): readonly Call[] =>
  calls.map(
    (one): Call =>
      one.f === "take"
        ? { ...one, value: { owner, ...TAKE }, result: job }
        : { ...one, value: { owner, job } },
  );

test("a job is lost only if the queue was asked for a lease and the time of a redelivery", () => {
  const begin = [enqueue(1), enqueue(2), ...workOn(1, 0, [call("take", 1), call("complete", 2)])];
  const judge = (times: readonly number[]) => {
    const events = eventsOf(
      [...begin, ...workOn(2, 1, [call("take", 3)]), ...pollEmpty(times)],
      null,
    );
    const { status, because } = checkHistory(
      events.map((event) => JSON.stringify(event)).join("\n"),
    ).verdict;
    return `${status}: ${because}`;
  };
  expect(judge([10, 110, 210, 310])).toMatch(/^invalid: .*1 acknowledged job lost \(2\)/);
  expect(expectStatus("unknown", judge([10, 110, 210]))).toMatchInlineSnapshot(
    `"undecided whether "jobs" holds: the queue did not stay empty at the end"`,
  );
  // kvtest stood still.
  expect(expectStatus("unknown", judge([10, 5000]))).toMatchInlineSnapshot(
    `"undecided whether "jobs" holds: the queue did not stay empty at the end"`,
  );
});

longTest("jobs are invalid exactly if one is lost, was never added, or has two workers", () => {
  const counts = new VerdictCounts();
  const cases = drawn((random, shorten) =>
    [1, 2].slice(0, shorten(2)).map((job) => {
      let added: "ok" | "fail" | "info";
      if (random() < 0.8) added = "ok" as const;
      else if (random() < 0.7) added = "info" as const;
      else added = "fail" as const;

      return {
        job,
        added,
        workers: [0, 1].map((i) => drawHolder(random, 1 + 250 * i, ["take", "renew", "complete"])),
      };
    }),
  );
  forAll(cases, rounds(4000), (jobs) => {
    const calls = jobs.flatMap(({ job, added, workers }) => [
      enqueue(job, added),
      ...workers.flatMap((own, i) => workOn(job, 2 * job + i, own)),
    ]);
    const isWrong = jobs.some(({ added, workers }) => {
      const mayBeDone = workers.flat().some(({ f, type }) => f === "complete" && type !== "fail");
      return (
        haveConflict(workers) || (added === "ok" && !mayBeDone) || (added === "fail" && mayBeDone)
      );
    });
    const all = [...calls, ...pollEmpty([5000, 5100, 5200, 5300])];
    const history = pairEvents(eventsOf(all, null));
    const { status } = checkJobs(history);
    expect(status === "invalid").toBe(isWrong);
    counts.add(status);
    if (!isWrong) return;

    expectCompleteProof(history, { name: "jobs" }, ({ operations }) => {
      const shown = operations
        .filter(({ type }) => type === "ok")
        .map(({ process }) => all[process]!);
      const isShown = (one: Call): boolean => shown.some(({ from }) => from === one.from);
      return jobs.every(({ job, added, workers }) => {
        // Whatever ends a claim counts even if it is not shown, since it can only excuse a worker.
        const isKnown = (one: Call) => isShown(one) || one.type !== "ok" || one.f === "complete";
        const claims = workers
          .map((own) => own.filter(isKnown))
          .filter(([first]) => first && isShown(first) && first.f !== "complete");
        const ends = workers.flat().filter(({ f, type }) => f === "complete" && type !== "fail");
        const isLost = isShown(enqueue(job)) && isShown(all.at(-1)!) && ends.length === 0;
        const isInvented =
          added === "fail" && ends.some((one) => isShown(one) || one.type === "info");
        return !haveConflict(claims) && !isLost && !isInvented;
      });
    });
  });
  expect(counts.least("valid", "invalid")).toBeGreaterThan(rounds(600));
});
