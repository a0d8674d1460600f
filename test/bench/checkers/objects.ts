/** Simulated stores of the objects that have a model. */

import type { Json } from "../../../checker/history/event.js";
import { type CreateStore, createTable, PHANTOM, REFUSED, type Request } from "./store.js";

/** A stale answer is at least this many writes old, so that no running write can explain it. */
const STALE_WRITES = 30;

const listKeys = (count: number): readonly string[] =>
  Array.from({ length: count }, (_, i) => `k${i}`);

/** The values that the keys have had. */
function createVersions(initial: Json) {
  const versionsOf = createTable((): Json[] => [initial]);
  return {
    read: (key?: string): Json => versionsOf(key).at(-1)!,
    write: (key: string | undefined, value: Json): Json => {
      versionsOf(key).push(value);
      return value;
    },
    readStale: (key?: string): Json => versionsOf(key).at(-STALE_WRITES) ?? PHANTOM,
  };
}

/** `values` is the number of different values. By default, none is written twice. */
export const registers =
  ({ hasCas = false, values = 0 } = {}): CreateStore =>
  ({ below, fresh, key: drawKey }) => {
    const { read, write, readStale } = createVersions(null);
    const draw = (): number => (values === 0 ? fresh() : below(values));
    return {
      request() {
        const key = drawKey();
        if (below(2) === 0) return { f: "read", key, value: null };
        const isCas = hasCas && below(2) === 0;
        return isCas
          ? { f: "cas", key, value: [read(key), draw()] }
          : { f: "write", key, value: draw() };
      },
      apply({ f, key, value }) {
        if (f === "read") return read(key);
        if (f === "write") return write(key, value);

        const [from, to] = value as [Json, Json];
        if (read(key) !== from) return REFUSED;
        write(key, to);
        return value;
      },
      falsify({ f, key }) {
        if (f !== "read") return undefined;
        return values === 0 ? readStale(key) : PHANTOM;
      },
      listFinalRequests: () => [{ f: "read", key: "k0", value: null }],
    };
  };

/**
 * Each process reads an earlier state, which is never older than the one it saw or made last. Some
 * models are defined only for monotonic reads. With `staysMonotonic`, the only wrong answer is the
 * last one, which misses the cause of a write that its process has seen.
 */
export const laggingRegisters =
  ({ staysMonotonic }: { readonly staysMonotonic: boolean }): CreateStore =>
  ({ below, fresh, key: drawKey }) => {
    const versionsOf = createTable((): { readonly time: number; readonly value: Json }[] => []);
    const seenBy = createTable(() => ({ time: 0 }));
    let now = 0;
    const read = (key: string): Request => ({ f: "read", key, value: null });
    const write = (key: string): Request => ({ f: "write", key, value: fresh() });
    const last = { ...read("k-1"), client: 1 };
    return {
      request: () => (below(2) === 0 ? read(drawKey()) : write(drawKey())),
      apply({ f, key, value }, process) {
        const seen = seenBy(process);
        const lag = key!.startsWith("k-") ? 0 : STALE_WRITES;
        seen.time = f === "write" ? ++now : Math.max(seen.time, now - lag);
        if (f === "read") {
          return versionsOf(key).findLast(({ time }) => time <= seen.time)?.value ?? null;
        }
        versionsOf(key).push({ time: now, value });
        return value;
      },
      falsify(request) {
        if (request === last) return null;
        return request.f === "read" && !staysMonotonic ? null : undefined;
      },
      listFinalRequests: () => [
        write("k-1"),
        read("k-1"),
        write("k-2"),
        { ...read("k-2"), client: 1 },
        last,
      ],
    };
  };

/** Strings, with get, put and append. */
export const texts: CreateStore = ({ below, fresh, key }) => {
  const { read, write, readStale } = createVersions("");
  return {
    request() {
      const f = ["get", "get", "get", "put", "append", "append"][below(6)]!;
      return { f, key: key(), value: f === "get" ? null : `[${fresh()}]` };
    },
    apply({ f, key: name, value }) {
      if (f === "get") return read(name);
      write(name, f === "put" ? value : (read(name) as string) + (value as string));
      return value;
    },
    falsify: ({ f, key: name }) => (f === "get" ? readStale(name) : undefined),
  };
};

/** A table with puts, gets, and scans of five keys. */
export const table: CreateStore = ({ below, fresh, keys }) => {
  const { read, write } = createVersions(null);
  const nameRow = (row: number): string => `r${String(row).padStart(7, "0")}`;
  return {
    request(): Request {
      const row = below(keys);
      const kind = below(10);
      if (kind < 5) return { f: "scan", value: { from: nameRow(row), to: nameRow(row + 5) } };
      return kind < 9
        ? { f: "put", key: nameRow(row), value: fresh() }
        : { f: "get", key: nameRow(row), value: null };
    },
    apply({ f, key, value }) {
      if (f !== "scan") return f === "get" ? read(key) : write(key, value);

      const first = Number((value as { from: string }).from.slice(1));
      const names = Array.from({ length: 5 }, (_, i) => nameRow(first + i));
      const present = names.filter((name) => read(name) !== null);
      return Object.fromEntries(present.map((name) => [name, read(name)]));
    },
    falsify: ({ f, value }) =>
      f === "scan" ? { [(value as { from: string }).from]: PHANTOM } : undefined,
  };
};

/** A container grows until it has about this many elements. */
const DEPTH = 12;

/** `next` returns the position of the element that leaves next. */
export const container =
  (put: string, take: string, next: (held: readonly number[]) => number): CreateStore =>
  ({ below, fresh, key: drawKey, keys }) => {
    const elementsOf = createTable((): number[] => []);
    return {
      request() {
        const key = drawKey();
        const isPut = below(DEPTH * 2) >= elementsOf(key).length;
        // The elements are distinct, and only roughly ascending.
        const element = 100 * fresh() + 1001 * below(100);
        return isPut ? { f: put, key, value: element } : { f: take, key, value: null };
      },
      apply({ f, key, value }) {
        const held = elementsOf(key);
        if (f === take) return held.length === 0 ? null : held.splice(next(held), 1)[0]!;
        held.push(value as number);
        return value;
      },
      falsify: ({ f }) => (f === take ? PHANTOM : undefined),
      // A key from which nothing was ever taken would have no verdict.
      listFinalRequests: () =>
        listKeys(keys).flatMap((key) => [
          { f: put, key, value: -fresh() },
          { f: take, key, value: null },
        ]),
    };
  };

/** A set or a list that only grows. Each read returns all of it, so there are only a hundred. */
export const collection =
  (add: string): CreateStore =>
  ({ below, fresh, key, keys, operations }) => {
    const elementsOf = createTable((): Json[] => []);
    const readShare = Math.max(2, operations / keys / 100);
    return {
      request: () =>
        below(readShare) === 0
          ? { f: "read", key: key(), value: null }
          : { f: add, key: key(), value: fresh() },
      apply({ f, key: name, value }) {
        if (f === "read") return [...elementsOf(name)];
        elementsOf(name).push(value);
        return value;
      },
      falsify: ({ f }, answer) => (f === "read" ? [...(answer as Json[]), PHANTOM] : undefined),
      // A key to which nothing was ever added would have no verdict.
      listFinalRequests: () =>
        listKeys(keys).flatMap((name) => [
          { f: add, key: name, value: fresh() },
          { f: "read", key: name, value: null },
        ]),
    };
  };

/** A set whose elements come and go. */
export const members: CreateStore = ({ below, keys }) => {
  const held = new Set<Json>();
  return {
    request: () => ({ f: ["add", "remove", "contains"][below(3)]!, value: below(10 * keys) }),
    apply({ f, value }) {
      const wasHeld = held.has(value);
      if (f === "add") held.add(value);
      if (f === "remove") held.delete(value);
      return f === "add" ? !wasHeld : wasHeld;
    },
    falsify: ({ f }, answer) => (f === "contains" ? !answer : undefined),
  };
};

/** `least` is the smallest amount that is added. */
export const counter =
  (least: number): CreateStore =>
  ({ below, key, keys }) => {
    const { read, write } = createVersions(0);
    return {
      request: () =>
        below(2) === 0
          ? { f: "read", key: key(), value: null }
          : { f: "add", key: key(), value: least + below(6 - least) },
      apply({ f, key: name, value }) {
        if (f === "read") return read(name);
        write(name, (read(name) as number) + (value as number));
        return value;
      },
      falsify: ({ f }) => (f === "read" ? PHANTOM : undefined),
      listFinalRequests: () =>
        listKeys(keys).map((name) => ({ f: "read", key: name, value: null })),
    };
  };

const INVENTED_PERMITS = 10_000;

/** A semaphore or a lock: `give` adds a permit, up to `most`, and `take` removes one. */
export const permits =
  ({
    give,
    take,
    initial,
    most,
  }: {
    give: string;
    take: string;
    initial: number;
    most: number;
  }): CreateStore =>
  ({ below, key }) => {
    const permitsOf = createTable(() => ({ count: initial }));
    return {
      request: () => ({ f: below(2) === 0 ? give : take, key: key(), value: null }),
      apply({ f, key: name }) {
        const held = permitsOf(name);
        const after = held.count + (f === give ? 1 : -1);
        if (after < 0 || (f === give && after > most)) return REFUSED;
        held.count = after;
        return true;
      },
      // Running requests could explain a single wrong answer, so the store invents many permits.
      falsify({ key: name }, answer) {
        permitsOf(name).count += INVENTED_PERMITS;
        return answer;
      },
    };
  };
