/** A store for every workload, in virtual time. It is correct, except in one kind of answer. */

import type { Json } from "../../checker/history/event.js";
import { type DatabaseClient, DefiniteError } from "../../src/store/database/database-client.js";
import { applySteps } from "../../src/store/database/run-steps.js";
import { type Library, sleep } from "./virtual-service.js";

/** The smoke test and the baseline are over by then. */
const HONEST_MS = 2000;
/** Of the answers in which it could lie, one in so many is a lie. */
const LIE_EVERY = 3;

/** `lie`: an answer as `checker/answers.md` names it. Null: the store never lies. */
export function createLyingStore(lie: string | null) {
  const values = new Map<string, Json>();
  const previous = new Map<string, Json>();
  const changes: { key: string; value: Json }[] = [];
  const logs = new Map<string, Json[]>();
  const leases = new Map<string, { owner: string; untilMs: number }>();
  const jobs = new Set<number>();
  let chances = 0;
  let tokens = 0;

  const get = (key: string): Json => values.get(key) ?? null;
  const put = (key: string, value: Json): void => {
    previous.set(key, get(key));
    changes.push({ key, value });
    if (value === null) values.delete(key);
    else values.set(key, value);
  };

  return ({ time, call }: Library): DatabaseClient => {
    const alwaysLies = (answer: string): boolean => lie === answer && time.nowMs() > HONEST_MS;
    const lies = (answer: string): boolean => alwaysLies(answer) && ++chances % LIE_EVERY === 0;
    const mismatch = () => new DefiniteError("mismatch", "no");

    const findOwner = (name: string) => {
      const lease = leases.get(name);
      return lease !== undefined && lease.untilMs > time.nowMs() ? lease.owner : null;
    };
    const isFree = (name: string): boolean => findOwner(name) === null || lies("grant of a lease");
    const grant = (name: string, { owner, leaseMs }: { owner: string; leaseMs: number }) =>
      void leases.set(name, { owner, untilMs: time.nowMs() + leaseMs });
    const requireOwner = (name: string, owner: string): void => {
      // A store that only pretends to grant or renew must not give itself away in another answer.
      if (lie === "success of a renewal" || lie === "grant of a lease") return;
      if (findOwner(name) !== owner || lies('"lost" for a renewal or release')) throw mismatch();
    };
    const renew = (name: string, options: { owner: string; leaseMs: number }): void => {
      requireOwner(name, options.owner);
      if (!alwaysLies("success of a renewal")) grant(name, options);
    };

    return {
      read: (key) =>
        call(() => {
          if (lies('"not found" for a read')) return null;
          return lies("value of a read") ? (previous.get(key) ?? get(key)) : get(key);
        }),
      write: (key, value) =>
        call(() => {
          if (!lies("success of a write")) put(key, value);
          if (lies("definite failure of a write")) throw new DefiniteError("conflict", "busy");
        }),
      delete: (key) =>
        call(() => {
          if (get(key) === null || lies('"not found" for a delete')) throw mismatch();
          if (alwaysLies('"not found" for every delete')) throw mismatch();
          if (!lies("success of a delete")) put(key, null);
          if (lies('"not found" after a delete')) throw mismatch();
          if (alwaysLies('"not found" after every delete')) throw mismatch();
        }),
      cas: (key, from, to) =>
        call(() => {
          const succeeds =
            get(key) === from
              ? !lies("refusal of a compare-and-set")
              : lies("success of a compare-and-set");
          if (!succeeds) throw mismatch();
          put(key, to);
          if (lies("a refusal after a compare-and-set")) throw mismatch();
        }),

      transact: (steps) =>
        call(() => {
          if (
            steps[0]![0] === "pop" &&
            (lies("empty queue") || alwaysLies("empty queue at the end"))
          ) {
            return [["pop", steps[0]![1], null]];
          }

          const seen = new Map(values);
          for (const [key, old] of alwaysLies("results of a transaction") ? previous : []) {
            if (lies("results of a transaction") === chances % 7 < 5) seen.set(key, old);
          }
          const { results } = applySteps(steps, seen);
          const { writes } = applySteps(steps, values);
          if (!lies("commit")) for (const [key, value] of writes) put(key, value);
          if (lies("abort")) throw new DefiniteError("conflict", "aborted");
          return results;
        }),

      acquireLock: (name, options) =>
        call(() => {
          if (!isFree(name) || lies('"taken"')) throw mismatch();
          grant(name, options);
          return lies("fencing token") ? 0 : ++tokens;
        }),
      renewLock: (name, options) => call(() => renew(name, options)),
      releaseLock: (name, { owner }) =>
        call(() => {
          requireOwner(name, owner);
          if (findOwner(name) === owner && !lies("success of a release")) leases.delete(name);
        }),

      addJob: (_, job) => call(() => lies("success of adding a job") || jobs.add(job)),
      takeJob: (_, options) =>
        call(() => {
          const job = [...jobs].find((one) => isFree(`job ${one}`));
          if (job === undefined || alwaysLies("empty queue at the end")) return null;
          grant(`job ${job}`, options);
          return job;
        }),
      renewJob: (_, job, options) => call(() => renew(`job ${job}`, options)),
      completeJob: (_, job, { owner }) =>
        call(() => {
          requireOwner(`job ${job}`, owner);
          jobs.delete(job);
        }),

      appendToLog: (name, message) =>
        call(() => {
          const log = logs.get(name) ?? [];
          logs.set(name, [...log, message]);
          return log.length + Number(lies("offset of a message"));
        }),
      readLog: (name, from) =>
        call(() => {
          const entries = (logs.get(name) ?? []).map((message, i) => [i, message] as const);
          return entries.slice(from + Number(lies("messages of a log")));
        }),

      async *watch(prefix, { after, signal }) {
        for (let next = Number(after ?? changes.length); !signal.aborted; await sleep(time, 50)) {
          const news = changes.slice(next + Number(lies("changes of a stream")));
          next = changes.length;
          yield { changes: news.filter(({ key }) => key.startsWith(prefix)), token: next };
        }
      },
    };
  };
}
