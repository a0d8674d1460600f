/**
 * Checks locks with leases: one holder at a time, and fencing tokens in the order of the holders.
 *
 * An *owner* is the name under which one `acquire` asks for a lock. A *grant* is a successful
 * `acquire`, or a `renew` that came after the lease had run out. A *period* is the time after a
 * grant in which the owner certainly has the lock, and a *holder* is an owner during one such
 * period.
 */

import { sumBy } from "es-toolkit";
import { isObject } from "../base/json.js";
import { addTo, countWhile } from "../base/lists.js";
import { memoize } from "../base/memoize.js";
import { type Extent, findOverlaps } from "../base/overlaps.js";
import { formatCount } from "../base/text.js";
import { canonical } from "../history/canonical.js";
import { clientOf, endOf, type History, type Operation } from "../history/operation.js";
import { isMismatchError, isRefusal } from "../history/outcome.js";
import { faultIntervals, mergeIntervals, overlapsAny } from "../run/fault-times.js";
import type { CheckResult } from "../verdict.js";
import {
  completionOf,
  locate,
  reportFindings,
  unknownVerdict,
  unsupportedHistory,
  type WorkloadFinding,
  WRONGLY_REFUSED,
} from "./evidence.js";

const CHECKER = "lock";

/**
 * The share of a lease that is not relied on. It allows for clocks that run at different speeds or
 * round their time, and for timers that are late.
 */
export const LEASE_MARGIN = 0.1;
const CERTAIN_SHARE = 1 - LEASE_MARGIN;
/**
 * Releases count as ignored only if this many were followed by a refusal. A few such refusals may
 * be due to a next holder whose reply was late or lost.
 */
const IGNORED_RELEASES_MIN = 5;

/**
 * Operations, whose key is the name of the lock:
 *
 * - `acquire` has the value `{ owner, leaseMs, fencing }`, with an owner of its own. Its result is
 *   the fencing token, or null if the database has none. It fails with the error `mismatch` if the
 *   lock is held.
 * - `renew` has the value `{ owner, leaseMs }`. If it succeeds, the lease counts from its invocation;
 *   otherwise the holder ends there.
 * - `check-lock` has the value `{ owner }`. It succeeds if the holder has not been notified that
 *   its lock is lost.
 * - `release` has the value `{ owner }`.
 *
 * A holder has the lock until it invokes `release`, or until the lease may have run out, counted
 * from the invocation of `acquire`. During a clock fault it may run out at any time. The history is
 * invalid exactly if the holders of a lock cannot follow each other in the order of their tokens,
 * which must differ (Kleppmann, "How to do distributed locking", 2016).
 *
 * The error `mismatch` is checked too. For `acquire`, somebody else must have been able to hold the
 * lock. For `renew` and `release`, the lease must have been able to run out.
 *
 * With `fencing: false` the holder relies on the lock until it invokes `release`, however late that
 * is, and its token is ignored.
 *
 * With `renewal: "automatic"` a library renews the lease. The holder then has the lock until a
 * tenth of a lease before its last successful `check-lock`, so the signal may be that late.
 */
export function checkLock(history: History): CheckResult<object | null> {
  const acquires = history.operations.filter(({ f }) => f === "acquire");
  for (const op of acquires) {
    const { owner, leaseMs } = isObject(op.value) ? op.value : {};
    if (owner === undefined || typeof leaseMs !== "number") {
      const why = "expected acquire { owner, leaseMs }; --model lock checks locks without leases";
      return unsupportedHistory(CHECKER, locate(history, op), why, null);
    }
    if (op.type === "ok" && op.result !== null && !Number.isSafeInteger(op.result)) {
      const why = `the token ${canonical(op.result)} is not an integer below 2^53`;
      return unsupportedHistory(CHECKER, locate(history, op), why, null);
    }
  }

  const locks = listHolders(history);
  const holders = locks.flat().filter(({ acquire }) => acquire.f === "acquire");
  const refusals = acquires.filter(({ type, error }) => type === "fail" && isRefusal(error ?? ""));
  const details = { locks: locks.length, grants: holders.length, refusals: refusals.length };

  const findings = locks.flatMap((lock) =>
    findOverlaps(lock)
      .map((pair) => describeOverlap(pair))
      .concat(findWrongTokens(lock)),
  );
  if (findings.length > 0) return reportFindings(CHECKER, findings, details);

  const requests = groupByLock(acquires);
  const wrongRefusals = locks.flatMap((lock) => [
    ...findRefusalsOfFreeLock(lock, requests.get(lock[0]?.acquire.key ?? null) ?? []),
    ...findEarlyLosses(lock),
  ]);
  if (wrongRefusals.length > 0) return reportFindings(CHECKER, wrongRefusals, details);

  // No violation was found. That counts only if the locks were really contended.
  const hasEachLockOneHolder = holders.length === locks.length;
  if (hasEachLockOneHolder) {
    return unknownVerdict(CHECKER, "no lock had a second holder", details);
  }
  if (refusals.length === 0) {
    return unknownVerdict(CHECKER, "no lock was refused because it was held", details);
  }
  if (areReleasesIgnored(locks, refusals)) {
    const because = "no release freed its lock: each was refused until its lease had run out";
    return unknownVerdict(CHECKER, because, details);
  }

  const isRenewed =
    holders.some(({ isAutomatic }) => isAutomatic) ||
    history.operations.some(({ f }) => f === "renew");
  const outlastsLease = ({ acquire, last, leaseMs }: Holder): boolean =>
    last.invokedTime - acquire.completedTime! > leaseMs * 1e6;
  if (isRenewed && !holders.some(outlastsLease)) {
    const ended = history.operations.findLast(
      ({ f, type }) => (f === "renew" || f === "check-lock") && type !== "ok",
    );
    const why = ended === undefined ? "" : ` (the last one ended with "${ended.error}")`;
    const because = `no holder kept its lock for longer than a lease${why}`;
    return unknownVerdict(CHECKER, because, details);
  }

  const tokens = holders.some(({ token }) => token !== null)
    ? "with increasing fencing tokens"
    : "no fencing tokens checked";
  const because = `each lock had one holder at a time, ${tokens} (${formatCount(holders.length, "grant")}, ${formatCount(refusals.length, "refusal")})`;
  return { status: "valid", checker: CHECKER, because, witness: [], details };
}

/** One client's hold on a lock, without a break. Its extent is in event indexes. */
interface Holder extends Extent {
  /** The operation with which the hold began. */
  readonly acquire: Operation;
  /** The operation that last prolonged the hold. */
  readonly last: Operation;
  /** The renewals that have kept the hold unbroken. */
  readonly renewals: readonly Operation[];
  readonly release: Operation | null;
  /** The renewal or release that was refused although the lease was certain. */
  readonly earlyLoss: Operation | null;
  readonly leaseMs: number;
  /** The time until which the lease is certain. */
  readonly expiryNs: number;
  /** Whether a library renews the lease. */
  readonly isAutomatic: boolean;
  readonly token: number | null;
}

function groupByLock(operations: readonly Operation[]): ReadonlyMap<string | null, Operation[]> {
  const byLock = new Map<string | null, Operation[]>();
  for (const op of operations) addTo(byLock, op.key, op);
  return byLock;
}

/** The part of a history that says who held the locks. */
type LockHistory = Pick<History, "operations" | "faults">;

const nameOwner = ({ value }: Operation): string =>
  canonical(isObject(value) ? (value["owner"] ?? null) : null);

const listHolders = memoize(findHolders);

/**
 * The holders of each lock, in the order of their grants. An owner that renewed its lease after it
 * had run out counts as two holders.
 */
function findHolders({ operations, faults }: LockHistory): readonly (readonly Holder[])[] {
  const byLock = new Map<string, Operation[]>();
  for (const op of operations) {
    if (op.type === "ok" && (op.f === "acquire" || op.f === "renew")) {
      addTo(byLock, op.key ?? "", op);
    }
  }
  const ofHolders = groupByLock(
    operations.filter(({ f }) => f === "renew" || f === "check-lock" || f === "release"),
  );

  const clockFaults = faults.filter(({ f }) => f === "clock");
  const wrongClocks = mergeIntervals(
    faultIntervals(clockFaults, Number.POSITIVE_INFINITY, ({ time }) => time),
  );

  const listOfLock = (operationsOfLock: readonly Operation[]): readonly Holder[] => {
    const grants = operationsOfLock.toSorted((a, b) => a.completed! - b.completed!);
    const byOwner = new Map<string, Operation[]>();
    for (const op of ofHolders.get(grants[0]!.key) ?? []) addTo(byOwner, nameOwner(op), op);

    // A period ends at a time, but holders are compared by event indexes. So its end becomes the
    // first grant after that time. A period that is not certain to last, as during a clock fault,
    // ends with the invocation of its own grant.
    const findEnd = ({ grant, untilNs }: Period): number => {
      if (untilNs === null || overlapsAny(wrongClocks, grant.invokedTime, untilNs)) {
        return grant.invoked;
      }
      const next = grants[countWhile(grants.length, (i) => grants[i]!.completedTime! < untilNs)];
      return next?.completed ?? Infinity;
    };

    const listOfOwner = (acquire: Operation): readonly Holder[] => {
      // The caller has validated the request.
      const { leaseMs, fencing, renewal } = acquire.value as unknown as Request;
      const isAutomatic = renewal === "automatic";

      // The owner stops with its release, or with its first request that does not succeed.
      const ownerOperations = (byOwner.get(nameOwner(acquire)) ?? []).filter(
        ({ invoked }) => invoked > acquire.invoked,
      );
      const stop = ownerOperations.find(({ f, type }) => f === "release" || type !== "ok");
      const beforeStop = ownerOperations.filter(
        ({ invoked }) => invoked < (stop?.invoked ?? Infinity),
      );
      const periods = isAutomatic
        ? [findPeriodBeforeLoss(acquire, beforeStop, leaseMs)]
        : listLeases(acquire, beforeStop, leaseMs);
      const token = fencing !== false && typeof acquire.result === "number" ? acquire.result : null;

      return periods.map((period, i): Holder => {
        // Without fencing, the owner acts as the holder until it stops, even after its lease.
        const reliesOnLock =
          fencing === false && !isAutomatic && stop !== undefined && i === periods.length - 1;
        // The owner was refused as a holder while its lease was still certain.
        const isLostEarly =
          !isAutomatic &&
          stop?.type === "fail" &&
          isMismatchError(stop.error) &&
          stop.completedTime! < period.untilNs! &&
          !overlapsAny(wrongClocks, period.grant.invokedTime, period.untilNs!);
        const leaseFromNs = (isAutomatic ? acquire : period.last).invokedTime;

        return {
          earlyLoss: isLostEarly ? stop : null,
          acquire: period.grant,
          last: period.last,
          renewals: period.renewals,
          release: ownerOperations.find(({ f }) => f === "release") ?? null,
          leaseMs,
          isAutomatic,
          expiryNs: leaseFromNs + CERTAIN_SHARE * leaseMs * 1e6,
          token: i === 0 ? token : null,
          begunBy: completionOf(period.grant),
          lastsUntil: reliesOnLock
            ? stop.invoked
            : Math.min(findEnd(period), stop?.invoked ?? Infinity),
        };
      });
    };

    return grants
      .filter(({ f }) => f === "acquire")
      .flatMap(listOfOwner)
      .sort((a, b) => a.begunBy - b.begunBy);
  };
  return [...byLock.values()].map(listOfLock);
}

interface Request {
  readonly leaseMs: number;
  readonly fencing?: boolean;
  readonly renewal?: string;
}

/**
 * A time in which an owner certainly has a lock, without a break. `untilNs` is null if the lock is
 * certain only at some moment during the grant.
 */
interface Period {
  readonly grant: Operation;
  /** The latest operation that has prolonged it. */
  readonly last: Operation;
  readonly renewals: Operation[];
  readonly untilNs: number | null;
}

/** The periods of a holder that renews its lease itself. A late renewal begins a new one. */
function listLeases(
  acquire: Operation,
  later: readonly Operation[],
  leaseMs: number,
): readonly Period[] {
  const periods: (Period & { readonly untilNs: number })[] = [];
  for (const op of [acquire, ...later.filter(({ f }) => f === "renew")]) {
    const isInTime = op.completedTime! < (periods.at(-1)?.untilNs ?? -Infinity);
    const prolonged = isInTime ? periods.pop() : undefined;
    prolonged?.renewals.push(op);
    const { grant = op, renewals = [] } = prolonged ?? {};
    periods.push({
      grant,
      last: op,
      renewals,
      untilNs: op.invokedTime + CERTAIN_SHARE * leaseMs * 1e6,
    });
  }
  return periods;
}

/** The period of a holder whose library renews the lease: until it last found the lock held. */
function findPeriodBeforeLoss(
  grant: Operation,
  later: readonly Operation[],
  leaseMs: number,
): Period {
  const last = later.findLast(({ f }) => f === "check-lock") ?? grant;
  const untilNs = last.invokedTime - LEASE_MARGIN * leaseMs * 1e6;
  return { grant, last, renewals: [], untilNs: untilNs > grant.completedTime! ? untilNs : null };
}

/**
 * Finds overlapping holders of other things that are held under a lease, given as the operations of
 * a lock. `noun` is what the sentences call such a thing.
 */
export const findSecondHolders = (history: LockHistory, noun: string): readonly WorkloadFinding[] =>
  listHolders(history).flatMap((lock) =>
    findOverlaps(lock).map((pair) => describeOverlap(pair, noun)),
  );

/**
 * Like `findSecondHolders`, but finds leases that ended early. Only the first lease of each job
 * counts, because a late worker may complete the job while a later one holds it.
 */
export const findLostLeases = (history: LockHistory, noun: string): readonly WorkloadFinding[] =>
  listHolders(history).flatMap((lock) => findEarlyLosses(lock.slice(0, 1), noun));

const findEarlyLosses = (lock: readonly Holder[], noun = "lock"): readonly WorkloadFinding[] =>
  lock.flatMap((holder) => {
    const { earlyLoss, last, leaseMs } = holder;
    if (earlyLoss === null) return [];

    const sinceMs = Math.round((earlyLoss.completedTime! - last.invokedTime) / 1e6);
    const because = `${nameClient(holder)} got the answer that it had lost ${nameLock(holder, noun)}, although only ${sinceMs} ms of its lease of ${leaseMs} ms had passed`;
    return { kind: WRONGLY_REFUSED, because, proof: [last, earlyLoss] };
  });

/**
 * Finds requests that were refused although the lock was certainly free. That is the case after its
 * holder has released it, until another request may have got it. Requests that overlap may block
 * each other, so only a request that is alone counts. A library that renews by itself gives no
 * reason when it does not get a lock, so its refusals are not checked.
 */
function findRefusalsOfFreeLock(
  lock: readonly Holder[],
  requests: readonly Operation[],
): readonly WorkloadFinding[] {
  if (lock.length === 0 || lock[0]!.isAutomatic) return [];
  // A renewal after the end of a lease may take the lock again, at a time that no request shows.
  const renewedFrom =
    lock.find(({ acquire }) => acquire.f === "renew")?.acquire.invoked ?? Infinity;

  const holders = new Map(lock.map((holder) => [holder.acquire.invoked, holder]));
  const findings: WorkloadFinding[] = [];
  // The holders that no later one has certainly replaced.
  let latest: Holder[] = [];
  // The latest completion of the requests so far.
  let busyUntil = -1;

  for (const [i, op] of requests.entries()) {
    const isAlone = busyUntil < op.invoked && endOf(op) < (requests[i + 1]?.invoked ?? Infinity);
    const isFree =
      latest.length > 0 &&
      latest.every(({ release }) => release?.type === "ok" && endOf(release) < op.invoked);
    if (isAlone && isFree && endOf(op) < renewedFrom && isMismatchError(op.error)) {
      const holder = latest.at(-1)!;
      const because = `client ${clientOf(op)} got the answer that ${nameLock(holder)} was taken, although ${nameClient(holder)} had released it and nobody had got it since`;
      findings.push({
        kind: WRONGLY_REFUSED,
        because,
        proof: [holder.acquire, holder.release!, op],
      });
    }

    busyUntil = Math.max(busyUntil, endOf(op));
    const granted = holders.get(op.invoked);
    if (granted !== undefined) {
      latest = [...latest.filter(({ acquire }) => endOf(acquire) > op.invoked), granted];
    }
  }
  return findings;
}

/**
 * Whether releases seem to have no effect: no lock changed hands before its lease ran out, and
 * several were refused after their release. Such locks do exclude each other, but only through
 * their leases.
 */
function areReleasesIgnored(
  locks: readonly (readonly Holder[])[],
  refusals: readonly Operation[],
): boolean {
  const isHandedOver = (lock: readonly Holder[]): boolean =>
    lock.slice(1).some(({ acquire }, i) => acquire.completedTime! < lock[i]!.expiryNs);
  if (locks.some(isHandedOver)) return false;

  const refusalsByLock = groupByLock(refusals);
  const countIgnored = (lock: readonly Holder[]): number => {
    const refused = refusalsByLock.get(lock[0]?.acquire.key ?? null) ?? [];
    // For each refusal, the earliest time at which it or a later one was answered.
    const answeredNs = refused.map(({ completedTime }) => completedTime!);
    for (let i = answeredNs.length - 2; i >= 0; i--) {
      answeredNs[i] = Math.min(answeredNs[i]!, answeredNs[i + 1]!);
    }

    return lock.filter(({ release, expiryNs }) => {
      if (release?.type !== "ok") return false;
      const first = countWhile(refused.length, (i) => refused[i]!.invoked < release.completed!);
      return (answeredNs[first] ?? Infinity) < expiryNs;
    }).length;
  };
  return sumBy(locks, countIgnored) >= IGNORED_RELEASES_MIN;
}

const nameClient = ({ acquire }: Holder): string =>
  `client ${clientOf(acquire)}${acquire.node === null ? "" : ` on ${acquire.node}`}`;
const nameLock = ({ acquire: { key } }: Holder, noun = "lock"): string =>
  `the ${noun}${key === null ? "" : ` ${key}`}`;

function describeOverlap(
  [first, second]: readonly [Holder, Holder],
  noun = "lock",
): WorkloadFinding {
  const acquireVerb = noun === "lock" ? "acquired" : "took";
  const verb = second.acquire.f === "renew" ? "renewed" : acquireVerb;
  const proof = [
    first.acquire,
    second.acquire,
    first.last,
    ...(first.isAutomatic ? [second.last] : []),
    first.release,
  ];
  return {
    kind: "overlapping",
    because: `${nameClient(second)} ${verb} ${nameLock(second, noun)} while ${nameClient(first)} still held it: ${explainHolding(first, second)}`,
    proof: [...new Set(proof.filter((op) => op !== null))],
    listRest: () => first.renewals,
  };
}

function explainHolding(first: Holder, second: Holder): string {
  const msUntil = (from: number, to: number): number => Math.max(0, Math.round((to - from) / 1e6));
  const grantedNs = second.acquire.completedTime!;

  if (first.isAutomatic) {
    const tookMs = msUntil(second.acquire.invokedTime, grantedNs);
    const late =
      tookMs > first.leaseMs
        ? `; the request had taken ${tookMs} ms, with a lease of ${first.leaseMs} ms`
        : "";
    return first.last.invokedTime > grantedNs
      ? `${msUntil(grantedNs, first.last.invokedTime)} ms later its library had not yet reported the lock as lost${late}`
      : `its library had not reported the lock as lost${late}`;
  }

  const sinceMs = msUntil(first.last.invokedTime, grantedNs);
  if (sinceMs > CERTAIN_SHARE * first.leaseMs) {
    return `it had asked for a lease of ${first.leaseMs} ms ${sinceMs} ms before, and without fencing nothing stops a holder whose lease has run out`;
  }
  return first.last.invokedTime > grantedNs
    ? `it had renewed its lease of ${first.leaseMs} ms without a break`
    : `only ${sinceMs} ms of its lease of ${first.leaseMs} ms had passed`;
}

/**
 * A holder with a greater token must be able to begin after every holder with a smaller one has
 * ended.
 */
function findWrongTokens(holders: readonly Holder[]): readonly WorkloadFinding[] {
  const sorted = holders.filter(({ token }) => token !== null).sort((a, b) => a.token! - b.token!);

  // `longest` is the holder that lasts longest among those with smaller tokens.
  let longest = sorted[0];
  return sorted.slice(1).flatMap((holder, i): readonly WorkloadFinding[] => {
    const previous = sorted[i]!;
    if (previous.lastsUntil > longest!.lastsUntil) longest = previous;
    if (previous.token === holder.token) {
      const because = `${nameClient(previous)} and ${nameClient(holder)} both got the fencing token ${holder.token} for ${nameLock(holder)}`;
      return [{ kind: "repeated tokens", because, proof: [previous.acquire, holder.acquire] }];
    }

    // This holder must be able to follow `longest`. If neither can follow the other, they overlap,
    // which `findOverlaps` reports.
    const canComeAfter = longest!.lastsUntil <= holder.begunBy;
    const canComeBefore = holder.lastsUntil <= longest!.begunBy;
    if (canComeAfter || !canComeBefore) return [];

    const because = `${nameClient(longest!)} got the fencing token ${longest!.token} for ${nameLock(holder)}, although ${nameClient(holder)} had held it before with the greater token ${holder.token}`;
    // If `longest` got its answer first, only the length of its hold shows that it came second.
    const { acquire, last, release, renewals, begunBy } = longest!;
    const isAnsweredFirst = begunBy < holder.begunBy;
    const hold = isAnsweredFirst ? [last, release].filter((op) => op !== null) : [];
    const proof = [...new Set([holder.acquire, acquire, ...hold])];
    const listRest = (): readonly Operation[] => (isAnsweredFirst ? renewals : []);
    return [{ kind: "decreasing tokens", because, proof, listRest }];
  });
}
