/** Slow and plain answers to what the checkers decide. They share no code with the checkers. */

import type { Json } from "../../checker/history/event.js";
import type { Request, Snapshot, Truth } from "./truth.js";

export const hasRegisters = ({ test }: Truth): boolean =>
  ["register", "unique-register"].includes(test.workload.name);

/** A write with an unknown outcome may take effect at any later time. */
const findEnd = ({ type, to }: Request): number => (type === "info" ? Infinity : to);

const findWritten = ({ f, value }: Request): Json => (f === "cas" ? (value as Json[])[1]! : value);

const listSeen = ({ f, value, results }: Request): readonly Json[] =>
  f === "cas" ? [(value as Json[])[0]!] : results;

/** A compare-and-set that succeeds has read the value that it expected. */
export const isRead = ({ f, type }: Request): boolean => type === "ok" && f !== "write";

export const isAcknowledged = ({ isWrite, type }: Request): boolean => isWrite && type === "ok";

/** The requests of each key. They begin with a write of null that precedes the run. */
function splitByKey(requests: readonly Request[]): readonly (readonly Request[])[] {
  const initial = { f: "write", type: "ok", value: null, isWrite: true, from: -2, to: -1 } as const;
  return [...new Set(requests.map(({ key }) => key))].map((key) => {
    const ofKey = requests.filter((request) => request.key === key);
    return [{ ...ofKey[0]!, ...initial }, ...ofKey];
  });
}

/** The writes from which one of the values can stem, if it was there at the event `at`. */
const listSources = (ofKey: readonly Request[], values: readonly Json[], at: number) =>
  ofKey.filter(
    (one) =>
      one.isWrite && one.type !== "fail" && one.from < at && values.includes(findWritten(one)),
  );

/**
 * A read is stale if a write began after the returned value was in place, and was acknowledged
 * before the read began. A value is in place once it has been acknowledged or read.
 */
export const listStaleReads = ({ requests }: Truth) =>
  splitByKey(requests).flatMap((ofKey) => {
    const reads = ofKey
      .filter(isRead)
      .map((read) => ({ ...read, sources: listSources(ofKey, listSeen(read), read.to) }));
    const findInPlace = (write: Request): number => {
      const readers = reads.filter(({ sources }) => sources.length === 1 && sources[0] === write);
      return Math.min(findEnd(write), ...readers.map(({ to }) => to));
    };

    return reads.flatMap((read) => {
      const inPlace = Math.max(...read.sources.map(findInPlace));
      const missed = ofKey.find(
        (one) => isAcknowledged(one) && inPlace < one.from && one.to < read.from,
      );
      return missed && read.sources.length > 0 ? { ...read, ageMs: read.fromMs - missed.toMs } : [];
    });
  });

/** The search for an order of one key gives up after this many states. */
const STATES_MAX = 3000;

/** Tries every order of the requests of each key. Returns null if there are too many. */
export function isLinearizable(requests: readonly Request[]): boolean | null {
  if (requests.some(({ results }) => results.length > 1)) return null;

  const answers = splitByKey(requests).map((ofKey) => {
    const visited = new Set<string>();
    const search = (value: Json, left: readonly Request[]): boolean => {
      const firstEnd = Math.min(...left.map(findEnd));
      if (firstEnd === Infinity) return true;

      const state = JSON.stringify([value, left.map(({ from }) => from)]);
      if (visited.has(state) || visited.size >= STATES_MAX) return false;
      visited.add(state);

      return left.some((next, i) => {
        const isRefused = next.type === "fail";
        const fits = next.f === "write" || listSeen(next).includes(value) !== isRefused;
        const after = next.isWrite && !isRefused ? findWritten(next) : value;
        return next.from < firstEnd && fits && search(after, left.toSpliced(i, 1));
      });
    };

    const answered = ofKey.filter(
      ({ type, error }) => type === "ok" || error?.startsWith("mismatch"),
    );
    const open = ofKey.filter(({ type, isWrite }) => type === "info" && isWrite);
    return search(null, [...answered, ...open]) || (visited.size >= STATES_MAX ? null : false);
  });
  if (answers.includes(false)) return false;
  return answers.includes(null) ? null : true;
}

/** Every true count of lost writes includes `certain`, and nothing but `possible`. */
export interface Losses {
  readonly certain: readonly Request[];
  readonly possible: readonly Request[];
}

/** Returns null if the data of the workload does not show which writes it contains. */
export function findLosses(truth: Truth): Losses | null {
  const { test, requests, snapshots } = truth;
  const last = snapshots.at(-1);
  if (last === undefined) return null;
  if (hasRegisters(truth)) return findLostValues(truth, last);
  if (!["list-append", "set", "set-full", "eventual-set"].includes(test.workload.name)) return null;

  // A transaction is listed once for each element that it has lost. If the replicas have diverged,
  // an element that only some of them hold is lost to the clients of the others.
  const certain: Request[] = [];
  const possible: Request[] = [];
  for (const write of requests.filter(isAcknowledged)) {
    const steps = write.f === "txn" ? write.value : [["add", null, write.value]];
    for (const [step, key, element] of steps as [string, string | null, Json][]) {
      if (step === "r") continue;

      const keys = key === null ? listKeys(last) : [key];
      const holders = last.replicas.filter((replica) =>
        keys.some((one) => replica[one]?.flat().includes(element)),
      );
      if (holders.length === 0) certain.push(write);
      if (holders.length < last.replicas.length) possible.push(write);
    }
  }
  return { certain, possible };
}

/**
 * A write is missing if the nodes hold only values from before it. That is a certain loss if nothing
 * else wrote its key, or if the store must be linearizable. Other stores may order writes in their
 * own way. A loss that a later write may have covered is only possible.
 */
function findLostValues({ requests, snapshots, test }: Truth, last: Snapshot): Losses {
  const isOrdered = test.expectedChecks.includes("linearizable");
  const certain: Request[] = [];
  const possible: Request[] = [];
  for (const ofKey of splitByKey(requests)) {
    const writes = ofKey.slice(1).filter(({ isWrite, type }) => isWrite && type !== "fail");
    for (const write of writes.filter(isAcknowledged)) {
      const isMissingIn = (snapshot: Snapshot): boolean =>
        write.to < snapshot.at &&
        listSources(ofKey, listHeld(snapshot, write.key!), snapshot.at).every(
          (source) => findEnd(source) < write.from,
        );
      const isCovered = (snapshot: Snapshot): boolean =>
        isMissingIn(snapshot) && writes.some((other) => findEnd(other) > snapshot.at);

      if (isMissingIn(last) && (writes.length === 1 || isOrdered)) certain.push(write);
      if (isMissingIn(last) || snapshots.some(isCovered)) possible.push(write);
    }
  }
  return { certain, possible };
}

/** Counts the acknowledged writes of registers whose value some node holds at the end. */
export const countKeptWrites = ({ requests, snapshots }: Truth): number =>
  requests
    .filter(isAcknowledged)
    .filter((write) => listHeld(snapshots.at(-1)!, write.key!).includes(findWritten(write))).length;

function listHeld({ replicas }: Snapshot, key: string): readonly Json[] {
  const held = replicas.flatMap((replica) => replica[key] ?? []);
  return held.length === 0 ? [null] : held;
}

const listKeys = ({ replicas }: Snapshot): readonly string[] =>
  [...new Set(replicas.flatMap(Object.keys))].filter((key) => !key.startsWith("probe"));

/** The keys that differed both before and after kvtest read the replicas for the last time. */
export function listDiverged(snapshot: Snapshot, truth: Truth): readonly string[] {
  const before = listDiffering({ ...snapshot, replicas: snapshot.whenAsked }, truth);
  return listDiffering(snapshot, truth).filter((key) => before.includes(key));
}

/** The keys whose copies differ, or that have too few copies. */
const listDiffering = (snapshot: Snapshot, { scenario, test }: Truth): readonly string[] =>
  listKeys(snapshot).filter((key) => {
    const copies = snapshot.replicas
      .map((replica) => replica[key] ?? [])
      .filter((values) => values.some((value) => value !== null))
      .map((values) => [...new Set(values.map((value) => JSON.stringify(value)))].sort().join());
    const wanted = Number(scenario.options["replicas"] ?? test.nodes.length);
    return copies.length > 0 && (copies.length < wanted || new Set(copies).size > 1);
  });

/** Whether the answers break the rule of the workload in a way that needs no search. */
export function breaksWorkload(truth: Truth): boolean {
  const { requests, test } = truth;
  const sum = (values: readonly Json[]): number => (values as number[]).reduce((a, b) => a + b, 0);
  const succeeded = requests.filter(({ type }) => type === "ok");
  const reads = succeeded.filter(({ isWrite }) => !isWrite);

  switch (test.workload.name) {
    case "bank":
      return reads.some(({ results }) => sum(Object.values(results[0] as object)) !== 100);
    case "unique-ids":
      return new Set(succeeded.map(({ results }) => results[0])).size < succeeded.length;
    case "counter":
      return reads.some(({ from, results }) => {
        const earlier = succeeded.filter(({ isWrite, to }) => isWrite && to < from);
        return sum(results) < sum(earlier.map(({ value }) => value));
      });
    case "set":
    case "set-full":
    case "eventual-set":
      return Boolean(findLosses(truth)?.certain.length);
    default:
      return false;
  }
}
