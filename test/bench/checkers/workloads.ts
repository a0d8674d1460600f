/** Simulated stores of the workloads that have a checker of their own. */

import type { Json } from "../../../checker/history/event.js";
import { type CreateStore, createTable, PHANTOM, REFUSED, type Request } from "./store.js";

type Step = [f: string, key: number, value: Json];

/** Changes what the last reading step of a transaction returned. */
function falsifyRead(answer: Json, change: (value: Json) => Json): Json | undefined {
  const steps = answer as Step[];
  const at = steps.findLastIndex(([f]) => f === "r");
  return at === -1 ? undefined : steps.with(at, ["r", steps[at]![1], change(steps[at]![2])]);
}

/** A key of a list is replaced after this many appends, so that reads stay short. */
const WRITES_PER_KEY = 32;

/** Serial transactions of up to four steps, whose writes are "append" or "w". */
export const transactions =
  (write: "append" | "w"): CreateStore =>
  ({ below, fresh, keys }) => {
    const values = new Map<number, Json>();
    const writes = new Int32Array(keys);
    const drawStep = (): Step => {
      const slot = below(keys);
      const key = slot + keys * Math.floor(writes[slot]! / WRITES_PER_KEY);
      if (below(2) === 0) return ["r", key, null];
      writes[slot]!++;
      return [write, key, fresh()];
    };
    const applyStep = ([f, key, value]: Step): Step => {
      const held = values.get(key) ?? null;
      if (f === "r") return [f, key, held];
      values.set(key, f === "w" ? value : [...((held ?? []) as Json[]), value]);
      return [f, key, value];
    };
    return {
      request: () => ({ f: "txn", value: Array.from({ length: 1 + below(4) }, drawStep) }),
      apply: ({ value }) => (value as Step[]).map(applyStep),
      falsify: (_, answer) => falsifyRead(answer, () => (write === "w" ? PHANTOM : [PHANTOM])),
    };
  };

/** Each key is written once, and reads cover a group of keys. */
export const groups: CreateStore = ({ below }) => {
  const written = new Set<number>();
  let next = 0;
  return {
    request(): Request {
      if (below(2) === 0) return { f: "txn", value: [["w", next++, 1]] };
      const first = next - (next % 4);
      return { f: "txn", value: [0, 1, 2, 3].map((i) => ["r", first + i, null]) };
    },
    apply: ({ value }) =>
      (value as Step[]).map(([f, key]) => {
        if (f === "w") written.add(key);
        return [f, key, written.has(key) ? 1 : null];
      }),
    falsify: (_, answer) => falsifyRead(answer, () => PHANTOM),
  };
};

/** Counters that only grow, of which a read sees up to four. */
export const levels: CreateStore = ({ below, keys }) => {
  const levelOf = createTable(() => ({ value: 0 }));
  return {
    request(): Request {
      const key = below(keys);
      const reads = [0, 1, 2, 3].map((i): Step => ["r", (key + i) % keys, null]);
      return { f: "txn", value: below(2) === 0 ? reads : [["add", key, 1], reads[0]!] };
    },
    apply: ({ value }) =>
      (value as Step[]).map(([f, key, amount]) => {
        if (f === "add") levelOf(key).value++;
        return [f, key, amount ?? levelOf(key).value];
      }),
    falsify: (_, answer) => falsifyRead(answer, () => -1),
  };
};

/** Each read returns all accounts, so with more of them there are fewer reads. */
export const bank: CreateStore = ({ below, keys }) => {
  const balances = Array.from({ length: 2 * keys }, () => 100);
  const read = (): Json => Object.fromEntries(balances.map((balance, i) => [`a${i}`, balance]));
  return {
    request(): Request {
      if (below(Math.max(2, keys / 2)) === 0) return { f: "read", value: null };
      const from = below(balances.length);
      const to = (from + 1 + below(balances.length - 1)) % balances.length;
      return { f: "transfer", value: { from: `a${from}`, to: `a${to}`, amount: 1 + below(5) } };
    },
    apply({ f, value }) {
      if (f === "read") return read();
      const { from, to, amount } = value as { from: string; to: string; amount: number };
      const source = Number(from.slice(1));
      if (balances[source]! < amount) return REFUSED;
      balances[source]! -= amount;
      balances[Number(to.slice(1))]! += amount;
      return value;
    },
    falsify: ({ f }, answer) => (f === "read" ? { ...(answer as object), a0: PHANTOM } : undefined),
  };
};

export const ids: CreateStore = ({ fresh }) => ({
  request: () => ({ f: "generate", value: null }),
  apply: () => fresh(),
  falsify: (_, answer) => (answer as number) - 1,
});

export const echo: CreateStore = ({ fresh }) => ({
  request: () => ({ f: "echo", value: `message ${fresh()}` }),
  apply: ({ value }) => value,
  falsify: () => PHANTOM,
});

/** Logs in Jepsen's notation. A poll returns all messages since the last poll of its process. */
export const logs: CreateStore = ({ below, fresh, key: drawKey }) => {
  const sent: { readonly key: string; readonly pair: Json }[] = [];
  const logOf = createTable(() => ({ length: 0 }));
  const positions = new Map<number, number>();
  let earliest = 0;
  return {
    request: (): Request =>
      below(2) === 0
        ? { f: "poll", value: [["poll"]] }
        : { f: "send", value: [["send", drawKey(), fresh()]] },
    apply({ f, value }, process) {
      if (f === "send") {
        const [[, key, message]] = value as [[string, string, Json]];
        sent.push({ key, pair: [logOf(key).length++, message] });
        return [["send", key, sent.at(-1)!.pair]];
      }

      // A new process begins with the messages that nobody has polled yet.
      // Without a prototype, the object needs no hidden class for each new combination of keys.
      const byKey: { [key: string]: Json[] } = Object.create(null);
      for (const { key, pair } of sent.slice(positions.get(process) ?? earliest)) {
        (byKey[key] ??= []).push(pair);
      }
      positions.set(process, sent.length);
      earliest = sent.length;
      return [["poll", byKey]];
    },
    falsify: ({ f }) => (f === "poll" ? [["poll", { k0: [[0, PHANTOM]] }]] : undefined),
    mayTimeOut: ({ f }) => f === "send",
    listFinalRequests: () => [{ f: "poll", value: [["poll"]] }],
  };
};

/** The subscribers are the first processes. They never time out, and so keep their numbers. */
const SUBSCRIBERS = 3;

export const streams: CreateStore = ({ fresh, key }) => {
  const changes: Json[] = [];
  const positions = new Map<Json, number>();
  const watch = (subscriber: number): Request => ({ f: "watch", value: { subscriber } });
  return {
    request: (process) =>
      process < SUBSCRIBERS ? watch(process) : { f: "write", key: key(), value: fresh() },
    apply({ f, key: name, value }) {
      if (f === "write") {
        changes.push([name!, value]);
        return value;
      }
      const { subscriber } = value as { subscriber: number };
      const from = positions.get(subscriber);
      positions.set(subscriber, changes.length);
      return {
        stream: from === undefined ? "new" : "open",
        changes: changes.slice(from ?? changes.length),
      };
    },
    falsify: ({ f }) =>
      f === "watch" ? { stream: "open", changes: [["k0", PHANTOM]] } : undefined,
    mayTimeOut: ({ f }) => f === "write",
    listFinalRequests: () => Array.from({ length: SUBSCRIBERS }, (_, i) => watch(i)),
  };
};

/** An event takes a millisecond, and a request has two, so this is more than the lease. */
const LEASE_REQUESTS = 200;
const LEASE_MS = 100;

export const leases: CreateStore = ({ fresh, key: drawKey }) => {
  const lockOf = createTable((): { owner: Json; until: number } => ({ owner: null, until: 0 }));
  const heldBy = new Map<number, Request>();
  let now = 0;
  return {
    request(process): Request {
      const release = heldBy.get(process);
      heldBy.delete(process);
      const value = { owner: fresh(), leaseMs: LEASE_MS };
      return release ?? { f: "acquire", key: drawKey(), value };
    },
    apply({ f, key, value }, process) {
      const { owner } = value as { owner: Json };
      const lock = lockOf(key);
      now++;
      if (f === "release") {
        if (lock.owner === owner) lock.until = 0;
        return null;
      }
      if (lock.until > now) return REFUSED;
      Object.assign(lock, { owner, until: now + LEASE_REQUESTS });
      heldBy.set(process, { f: "release", key, value: { owner } });
      return now;
    },
    falsify: ({ f }) => (f === "acquire" ? 0 : undefined),
  };
};

/** A job that was taken and not completed is offered again at the end. */
export const jobs: CreateStore = ({ fresh }) => {
  const waiting: Json[] = [];
  const unfinished = new Set<Json>();
  const heldBy = new Map<number, Request>();
  const take = (): Request => ({
    f: "take",
    value: { owner: fresh(), leaseMs: 10, redeliveryMs: 1 },
  });
  return {
    request(process): Request {
      const complete = heldBy.get(process);
      heldBy.delete(process);
      return complete ?? (waiting.length < 5 ? { f: "enqueue", value: fresh() } : take());
    },
    apply({ f, value }, process) {
      if (f === "enqueue") {
        waiting.push(value);
        unfinished.add(value);
      }
      if (f === "complete") unfinished.delete((value as { job: Json }).job);
      if (f !== "take") return value;

      const job = waiting.shift() ?? null;
      const { owner } = value as { owner: Json };
      if (job !== null) heldBy.set(process, { f: "complete", value: { owner, job } });
      return job;
    },
    // The job is acknowledged, but the store drops it.
    falsify({ f, value }, answer) {
      if (f !== "enqueue") return undefined;
      waiting.pop();
      unfinished.delete(value);
      return answer;
    },
    listFinalRequests() {
      waiting.length = 0;
      const completions = Array.from(unfinished, (job) => ({
        f: "complete",
        value: { owner: fresh(), job },
      }));
      return [...completions, ...Array.from({ length: 20 }, take)];
    },
  };
};
