/**
 * The operations of the register workloads: read, write and compare-and-set on many keys.
 *
 * The upper half of the threads only reads. A client that also writes soon waits for a write that
 * its partitioned node cannot complete, and then cannot observe stale reads. Threads are assigned
 * to nodes round-robin, so with at least two threads per node every node has a writer and a reader.
 * The lower half issues 20 % reads, 50 % writes and 30 % cas. If all operations take equally long,
 * the ratio over all threads is 60 : 25 : 15.
 */

import { isArray } from "../../../checker/base/json.js";
import { deriveSeed, uniformIndex } from "../../../checker/base/random.js";
import { formatCount, formatNumber } from "../../../checker/base/text.js";
import type { Json, OpEvent } from "../../../checker/history/event.js";
import { decimal, defineType, integer, ON_OFF, option, type Values } from "../option.js";
import { limit } from "./bounds.js";
import { finalReads } from "./final-reads.js";
import { generateObservingOps, generateOps, type Op, type Random } from "./generate-ops.js";
import type { Generator } from "./generator.js";
import { generateSingleRequests } from "./single-requests.js";
import { keySlots } from "./slots.js";
import { addSpareKeys } from "./spare-keys.js";
import { DONE_STEP, wrapStep } from "./step.js";
import { defineWorkload, type WorkloadParts } from "./workload.js";

export interface OperationMix {
  readonly read: number;
  readonly write: number;
  readonly cas: number;
}

/** Parses shares such as "read:50,write:25". Operations that are not named have no share. */
const MIX = defineType<Partial<OperationMix>, OperationMix>(
  "<shares>",
  "shares, such as read:10,write:10,cas:10",
  (text) => {
    const pairs = text
      .split(",")
      .map((part) => /^ *(read|write|cas):(\d+(?:\.\d+)?)%? *$/.exec(part));
    const weigh = (name: string): number =>
      Number(pairs.find((pair) => pair?.[1] === name)?.[2] ?? 0);
    const mix = { read: weigh("read"), write: weigh("write"), cas: weigh("cas") };
    const isValid =
      !pairs.includes(null) && new Set(pairs.map((pair) => pair?.[1])).size === pairs.length;
    return isValid && mix.read + mix.write + mix.cas > 0 ? mix : undefined;
  },
);

const SHARED_OPTIONS = {
  keys: option("number of keys in use", integer({ min: 1, max: 1_000_000 }), {
    default: 5,
    drawn: ["1", "2", null, "20"],
  }),
  skew: option(
    "0: uniform keys; s: key k is drawn in proportion to 1/(k+1)^s",
    decimal({ min: 0, max: 10 }),
    {
      default: 0,
      drawn: [null, null, "1"],
    },
  ),
  opsPerKey: option(
    "replace a key after this many operations (default: three keys in five, often and at each fault)",
    integer({ min: 1, max: 1e9 }),
    { drawn: [null, null, "4", "20", "100"] },
  ),
  deleteRate: option(
    "share of the writes that delete the key, 0 to 1 (default: 0.15 if the client has a delete)",
    decimal({ min: 0, max: 1 }),
    {
      drawn: [null, null, null, "0.3"],
    },
  ),
  cas: option(
    "include compare-and-set (default: on, if the database promises that it is atomic)",
    ON_OFF,
  ),
  mix: option(
    "shares of the operations of every client (default: half of the clients only read)",
    MIX,
    {
      drawn: [null, null, "read:1,write:1", "read:1,write:4"],
    },
  ),
};

/** `values` is absent if every write of a key has a different value. */
type RegisterOptions = Values<typeof SHARED_OPTIONS> & { readonly values?: number };

export const register = defineWorkload("register", {
  operations: "read, write, compare-and-set",
  finds: "stale reads, lost updates, split brain",
  options: {
    ...SHARED_OPTIONS,
    values: option("written values are 0 to n-1", integer({ min: 1, max: 1_000_000_000 }), {
      default: 5,
    }),
  },
  create: createRegisters,
});

export const uniqueRegister = defineWorkload("unique-register", {
  operations: "the same; no value is written twice",
  finds: "the same, and decides every weaker model",
  options: SHARED_OPTIONS,
  create: createRegisters,
});

function createRegisters(options: RegisterOptions): WorkloadParts {
  const { values, opsPerKey, deleteRate } = options;
  return {
    check: { name: values === undefined ? "unique-register" : "register" },
    description: describeRegisters(options),
    generator({
      seed,
      concurrency,
      homes = 1,
      timeLimitMs = 0,
      isThorough = false,
      measuresStaleness,
    }) {
      const drawn = registerOps({ options, seed, concurrency, homes, timeLimitMs });
      const shared = measuresStaleness ? readWritten(drawn) : drawn;
      const canDelete = (deleteRate ?? 0) > 0;
      // With `opsPerKey`, the user has said how long a key lives.
      if (opsPerKey !== undefined) return shared;
      const ops = writeSomeOnce(shared, (process) => (process % concurrency) % homes);
      if (!isThorough && !canDelete) return ops;

      return addSpareKeys(isThorough ? readLatest(ops) : ops, {
        concurrency,
        forTroubled: isThorough ? concurrency : 0,
        atFaults: canDelete ? ["delete", "overwrite"] : ["overwrite"],
        hasReads: options.mix?.read !== 0,
        hasCas: options.cas !== false && options.mix?.cas !== 0,
      });
    },
    isSessionless: true,
    readBack: (used, { concurrency, homes }) => finalReads(used, concurrency, homes),
    walk: ({ seed, first, isSerial }) =>
      generateSingleRequests({
        seed: deriveSeed(seed, first, "walk"),
        first,
        isSerial,
        values,
        hasCas: options.cas !== false && options.mix?.cas !== 0,
        hasDeletes: (deleteRate ?? 0) > 0,
      }),
    fill: ({ seed }) => generateOps(seed, (n) => ({ f: "write", key: `w${n}`, value: n })),
  };
}

function describeRegisters(options: RegisterOptions): readonly string[] {
  const { keys, values, skew, opsPerKey, deleteRate } = options;
  const parts = [
    formatCount(keys, "key"),
    values === undefined ? "every written value distinct" : `values 0 to ${values - 1}`,
  ];
  if (options.cas === false) parts.push("no cas");
  if (deleteRate !== undefined) parts.push(`${deleteRate * 100} % of the writes delete`);
  if (skew !== 0) parts.push(`skew ${skew}`);
  if (opsPerKey !== undefined) {
    parts.push(`a fresh key after ${formatNumber(opsPerKey)} operations`);
  }
  return parts;
}

function toShares({ read, write, cas }: OperationMix): OperationMix {
  const sum = read + write + cas;
  return { read: read / sum, write: write / sum, cas: cas / sum };
}

interface RegisterOpsOptions {
  readonly options: RegisterOptions;
  readonly seed: number;
  readonly concurrency: number;
  readonly homes: number;
  readonly timeLimitMs: number;
}

/** The default mix of the threads that only read. */
const READER_MIX: OperationMix = { read: 1, write: 0, cas: 0 };
/** The default mix of the threads that also write. */
const WRITER_MIX: OperationMix = { read: 0.2, write: 0.5, cas: 0.3 };
/** The default mix of all threads while the run waits for a number of writes. */
const MOSTLY_WRITES: OperationMix = { read: 0.1, write: 0.9, cas: 0 };
/** If values repeat, this share of the cas expects a random value instead of the one last seen. */
const RANDOM_CAS = 0.25;

/**
 * Endlessly generates `read` (value null), `write` (value v) and `cas` (value [from, to]) on the
 * keys k0, k1, ...
 */
function registerOps(plan: RegisterOpsOptions): Generator {
  const { options, seed, concurrency } = plan;
  // Every node that has a client gets writes.
  const writers = Math.max(Math.ceil(concurrency / 2), plan.homes);
  const given = options.mix && toShares(options.mix);
  return keySlots({
    seed,
    slots: options.keys,
    skew: options.skew,
    child: (number) => {
      const ops = generateObservingOps<Json>({
        seed: deriveSeed(seed, number, "key"),
        state: null,
        op: (n, random, thread, current, { wantsWrites = false }) => {
          const usual = thread < writers ? WRITER_MIX : READER_MIX;
          const mix = given ?? (wantsWrites ? MOSTLY_WRITES : usual);
          const drawn = random("f");
          if (drawn < mix.read) return read;

          // A cas needs a value to replace.
          const canCas = current !== null && options.cas !== false;
          if (drawn >= mix.read + mix.write && canCas) {
            return cas(expectedValue(plan, random, current), newValue(plan, n, random));
          }
          const isDelete = random("delete") < (options.deleteRate ?? 0);
          return write(isDelete ? null : newValue(plan, n, random));
        },
        observe: lastSeen,
      });

      if (options.opsPerKey !== undefined) return limit(options.opsPerKey, ops);
      const opsMin = LIFETIMES[(number % options.keys) % LIFETIMES.length]!;
      return opsMin === null
        ? longLived(ops)
        : shortLived(ops, { opsMin, nsMin: (plan.timeLimitMs * 1e6) / GENERATIONS_MAX });
    },
  });
}

/**
 * The least number of operations that a key gets, for each slot. Short lives show a loss even at a
 * low rate. Null means that the key stays, for violations that need a value from before a fault.
 */
const LIFETIMES = [20, null, 8, null, 3] as const;
/** Limits how often a slot's key is replaced for its age, because all keys are read at the end. */
const GENERATIONS_MAX = 40;

/**
 * A later write of a key covers a lost one, or one that a replica missed. So a key is retired after
 * some operations and some time, and as soon as a fault begins or ends: what was written just
 * before and during a fault stays as it is. `life` is null until the key is first asked.
 */
function shortLived(
  child: Generator,
  bounds: { readonly opsMin: number; readonly nsMin: number },
  life: {
    readonly since: number;
    readonly epoch: number | undefined;
    readonly ops: number;
  } | null = null,
): Generator {
  const self: Generator = {
    next(context) {
      const { since, epoch, ops } = life ?? { since: context.time, epoch: context.epoch, ops: 0 };
      const isOld = ops >= bounds.opsMin && context.time - since >= bounds.nsMin;
      if (epoch !== context.epoch || isOld) return DONE_STEP;

      const step = child.next(context);
      return wrapStep(step, (next) =>
        shortLived(next, bounds, { since, epoch, ops: ops + Number(step.kind === "op") }),
      );
    },
    update(event) {
      const after = child.update(event);
      return after === child ? self : shortLived(after, bounds, life);
    },
  };
  return self;
}

/** Each write with an unknown outcome may double the checker's search for its key. */
const UNKNOWN_WRITES_MAX = 20;

/** A key with many writes of unknown outcome is retired when the next fault begins or ends. */
function longLived(child: Generator, unknownWrites = 0, epoch?: number): Generator {
  const self: Generator = {
    next(context) {
      if (unknownWrites >= UNKNOWN_WRITES_MAX && epoch !== context.epoch) return DONE_STEP;
      return wrapStep(child.next(context), (next) => longLived(next, unknownWrites, context.epoch));
    },
    update(event) {
      const after = child.update(event);
      const isUnknown = event.type === "info" && event.f !== "read";
      return after === child && !isUnknown
        ? self
        : longLived(after, unknownWrites + Number(isUnknown), epoch);
    },
  };
  return self;
}

/**
 * Sends every other read to the key of the latest acknowledged write, even if that key is retired.
 * A new leader, a deposed one and a node that has just come back are most likely to miss that
 * write. `isDue` says whether the next read is one of those.
 */
function readLatest(child: Generator, key: string | null = null, isDue = false): Generator {
  const self: Generator = {
    next(context) {
      const drawn = child.next(context);
      const isRead = drawn.kind === "op" && drawn.op.f === "read";
      const step = wrapStep(drawn, (next) => readLatest(next, key, isRead ? !isDue : isDue));
      return step.kind === "op" && isRead && isDue && key !== null
        ? { ...step, op: { ...step.op, key } }
        : step;
    },
    update(event) {
      const after = child.update(event);
      const latest = event.type === "ok" && event.f !== "read" ? event.key : key;
      return after === child && latest === key ? self : readLatest(after, latest, isDue);
    },
  };
  return self;
}

/**
 * A read of a key without an acknowledged write cannot be stale. So such reads go to the `written` keys
 * in turn. Otherwise the share of stale reads would mostly show how few keys a slow store has written.
 */
function readWritten(child: Generator, written: readonly string[] = [], turn = 0): Generator {
  const self: Generator = {
    next(context) {
      const drawn = child.next(context);
      const isInVain =
        drawn.kind === "op" && drawn.op.f === "read" && !written.includes(drawn.op.key!);
      const step = wrapStep(drawn, (next) => readWritten(next, written, turn + Number(isInVain)));
      return step.kind === "op" && isInVain && written.length > 0
        ? { ...step, op: { ...step.op, key: written[turn % written.length]! } }
        : step;
    },
    update(event) {
      const after = child.update(event);
      const isNew = event.type === "ok" && event.f !== "read" && !written.includes(event.key!);
      if (after === child && !isNew) return self;
      return readWritten(after, isNew ? [...written, event.key!] : written, turn);
    },
  };
  return self;
}

/** These writes of each node go to a key of their own, counted from each begin or end of a fault. */
const WRITTEN_ONCE = [3, 24, 192];

/**
 * Sends a few writes of every node to keys that nothing overwrites, so that the read-back decides
 * whether they were lost. On a shared key, a write of another node may cover the loss. They are few
 * because every key is read at the end.
 */
function writeSomeOnce(
  child: Generator,
  homeOf: (process: number) => number,
  state: {
    readonly epoch?: number;
    readonly writes: Readonly<Record<number, number>>;
    readonly keys: number;
  } = { writes: {}, keys: 0 },
): Generator {
  const self: Generator = {
    next(context) {
      const step = child.next(context);
      if (step.kind !== "op" || step.op.f !== "write" || step.op.value === null) {
        return wrapStep(step, (next) => writeSomeOnce(next, homeOf, state));
      }

      const { epoch } = context;
      const earlier = epoch === state.epoch ? state.writes : {};
      const home = homeOf(step.op.process);
      const count = (earlier[home] ?? 0) + 1;
      const isOnce = WRITTEN_ONCE.includes(count);
      const after = {
        epoch,
        writes: { ...earlier, [home]: count },
        keys: state.keys + Number(isOnce),
      };
      const op = isOnce ? { ...step.op, key: `o${state.keys}` } : step.op;
      return { kind: "op", op, next: writeSomeOnce(step.next, homeOf, after) };
    },
    update(event) {
      const after = child.update(event);
      return after === child ? self : writeSomeOnce(after, homeOf, state);
    },
  };
  return self;
}

// `keySlots` sets the key.
const read: Op = { f: "read", key: null, value: null };
const write = (value: Json): Op => ({ f: "write", key: null, value });
const cas = (from: Json, to: Json): Op => ({ f: "cas", key: null, value: [from, to] });

/** n counts the operations of one key over all threads, so it is unique for its key. */
const newValue = (plan: RegisterOpsOptions, n: number, random: Random): number =>
  plan.options.values === undefined ? n : uniformIndex(random("value"), plan.options.values);

/** A cas usually expects the value that was last seen, so that some succeed. */
const expectedValue = (plan: RegisterOpsOptions, random: Random, current: Json): Json =>
  plan.options.values !== undefined && random("blind") < RANDOM_CAS
    ? uniformIndex(random("expected"), plan.options.values)
    : current;

/** The value of the key after the latest successful operation; null while it is unknown. */
function lastSeen(known: Json, event: OpEvent): Json {
  if (event.type !== "ok") return known;
  if (event.f === "cas") return isArray(event.value) ? (event.value[1] ?? known) : known;
  // The value is null after a read of an empty key, or if the store does not return what it wrote.
  return event.value ?? known;
}
