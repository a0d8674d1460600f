/**
 * Transactions at the leader. Each executes its micro-operations one by one, with pauses in which
 * other transactions run, and commits in a single step of the core.
 *
 * The writes of a transaction are buffered until it commits. A commit applies all of them at once,
 * an abort drops them. The isolation levels differ in what a transaction sees of others and what it
 * locks: see `LEVELS`. The order of commits is the leader's order of writes, and the version order
 * of every key.
 */

import { sameJson } from "../../../../../checker/base/json.js";
import {
  isInRange,
  isReadThenWrite,
  isWrite,
  runMicroOp,
  scanRows,
} from "../../../../../checker/base/micro-op.js";
import { draw } from "../../../../../checker/base/random.js";
import { Locks, type LocksChanged } from "./locks.js";
import type { Effect, Members } from "./protocol.js";
import type { DoneMicroOp, Isolation, Json, MicroOp, Reply } from "./wire.js";

interface Level {
  /** What a read sees, unless its own transaction wrote the key. */
  readonly sees: "committed" | "committed at the start" | "uncommitted";
  readonly locks: "reads and writes" | "writes" | "nothing";
  /**
   * What a scan protects: its transaction is aborted when another transaction commits a write
   * there. Default: nothing.
   */
  readonly scans?: "range" | "rows";
}

/**
 * serializable: strict two-phase locking (Eswaran, Gray, Lorie and Traiger 1976, "The Notions of
 * Consistency and Predicate Locks in a Database System"). Nobody writes what a transaction has read
 * or written until it ends, so the transactions are equivalent to a serial execution in the order
 * of their commits. Scans take no locks. Instead, a commit aborts the transactions that have
 * scanned one of its keys (forward validation: Härder 1984, "Observations on Optimistic Concurrency
 * Control Schemes").
 *
 * repeatable-read: the same, but only for the rows that a scan returned, so there are phantoms
 * (Berenson et al. 1995, table 2).
 *
 * snapshot-isolation: first committer wins (Berenson et al. 1995, "A Critique of ANSI SQL Isolation
 * Levels", section 4.2). A transaction is aborted if it wants to commit a key that was written
 * since it started.
 *
 * read-committed and read-uncommitted: degrees 2 and 1 of Gray, Lorie, Putzolu and Traiger 1976,
 * "Granularity of Locks and Degrees of Consistency in a Shared Data Base". Uncommitted writes
 * cannot be overwritten. Reads take no locks, so a value may have changed by the time the same
 * transaction writes the key.
 */
const LEVELS: { readonly [isolation in Isolation]: Level } = {
  serializable: { sees: "committed", locks: "reads and writes", scans: "range" },
  "repeatable-read": { sees: "committed", locks: "reads and writes", scans: "rows" },
  "snapshot-isolation": { sees: "committed at the start", locks: "nothing" },
  "read-committed": { sees: "committed", locks: "writes" },
  "read-uncommitted": { sees: "uncommitted", locks: "writes" },
};

/** The bounds of the pause between two steps of a transaction, unless it is configured. */
const STEP_DELAY_MS = [0.2, 2] as const;

interface Transaction {
  readonly id: number;
  readonly age: number;
  readonly ops: readonly MicroOp[];
  /**
   * The keys that the transaction writes in any of its operations. They are locked exclusively from
   * the first access on.
   */
  readonly writes: ReadonlySet<string>;
  /** The results of the operations that the transaction has executed so far. */
  readonly done: DoneMicroOp[];
  /** The buffered writes, which no commit has applied yet. */
  readonly written: Map<string, Json>;
  /** For each scan so far, a test of whether the scan protects a key. */
  readonly scanned: ((key: string) => boolean)[];
  /** The value read by the first step of an operation that reads and then writes. */
  found: { readonly value: Json } | null;
  /** The original values of the keys that others have replaced since the transaction started. */
  readonly replaced: Map<string, Json>;
  /**
   * Only for the assertions: the committed values that the transaction must see, from its snapshot
   * or its first reads.
   */
  readonly expected: Map<string, Json>;
  /** When the next step is due. Meaningless while the transaction waits for a lock. */
  dueMs: number;
}

/**
 * The writes of a transaction. `reply` is sent to request `id` once they are as durable as the
 * configuration requires.
 */
export interface TransactionCommit {
  readonly id: number;
  readonly writes: readonly { readonly key: string; readonly value: Json }[];
  readonly reply: Reply;
}

/** The time of one step of the core, and the list to which it adds its effects. */
interface Step {
  readonly nowMs: number;
  readonly effects: Effect[];
}

export interface TransactionsOptions {
  readonly isolation: Isolation;
  readonly stepDelayMs: readonly [number, number] | undefined;
  readonly members: Members;
  /**
   * Whether the writes of a second leader can replace committed values, regardless of locks and
   * snapshots.
   */
  readonly hasRivalLeaders?: boolean;
  /** Returns the committed value. */
  readonly read: (key: string) => Json;
  /** Lists that together have all keys with a committed value. */
  readonly keys: () => readonly Iterable<string>[];
  /** Commits atomically. Must call `beforeReplace` for each key. */
  readonly commit: (commit: TransactionCommit, nowMs: number, effects: Effect[]) => void;
}

export class Transactions {
  readonly timer = "txn-step";
  readonly #options: TransactionsOptions;
  readonly #level: Level;
  readonly #locks = new Locks<Transaction>();
  readonly #active = new Set<Transaction>();
  /** Transactions that wait for their next step, ordered by time. */
  readonly #due: Transaction[] = [];
  #armedForMs = Number.POSITIVE_INFINITY;
  #ages = 0;
  #draws = 0;

  constructor(options: TransactionsOptions) {
    this.#options = options;
    this.#level = LEVELS[options.isolation];
  }

  start(id: number, ops: readonly MicroOp[], nowMs: number, effects: Effect[]): void {
    const txn: Transaction = {
      id,
      age: this.#ages++,
      ops,
      writes: new Set(ops.filter(isWrite).map(([, key]) => key)),
      done: [],
      written: new Map(),
      scanned: [],
      found: null,
      replaced: new Map(),
      expected: new Map(),
      dueMs: nowMs,
    };
    if (this.#options.isolation === "snapshot-isolation") {
      for (const [, key] of ops) this.#expect(txn, key);
    }

    this.#active.add(txn);
    this.#step(txn, { nowMs, effects });
    this.#arm({ nowMs, effects });
  }

  /** Must be called when the timer fires. */
  runDueSteps(nowMs: number, effects: Effect[]): void {
    this.#armedForMs = Number.POSITIVE_INFINITY;
    for (;;) {
      const [txn] = this.#due;
      if (txn === undefined || txn.dueMs > nowMs) break;
      this.#due.shift();
      this.#step(txn, { nowMs, effects });
    }
    this.#arm({ nowMs, effects });
  }

  /**
   * Must be called before a write outside of any transaction. Such a write does not wait for locks,
   * so the transactions that hold the key are aborted.
   */
  seize(key: string, nowMs: number, effects: Effect[]): void {
    const step = { nowMs, effects };
    this.#applyLockChanges(this.#locks.seize(key), `a single write needed ${key}`, step);
    this.#abortScanners(key, step);
    this.#arm(step);
  }

  /** Aborts all transactions because this node no longer leads. */
  abortAll(each: (id: number) => void): void {
    for (const txn of this.#active) {
      this.#locks.release(txn);
      each(txn.id);
    }
    this.#active.clear();
    this.#due.length = 0;
  }

  /** Must be called before the committed value of a key is replaced. */
  beforeReplace(key: string, value: Json): void {
    if (this.#level.sees !== "committed at the start") return;
    for (const { replaced } of this.#active) if (!replaced.has(key)) replaced.set(key, value);
  }

  /** Runs the next micro-operation of a transaction, or commits it if there is none left. */
  #step(txn: Transaction, step: Step): void {
    this.#options.members.invariants?.assert(
      this.#active.has(txn),
      "a transaction takes no step after its end",
    );

    const op = txn.ops[txn.done.length];
    if (op === undefined) {
      this.#commit(txn, step);
      return;
    }
    if (op[0] === "scan") {
      this.#scan(txn, op);
      this.#schedule(txn, step);
      return;
    }

    const [, key] = op;
    // An operation that reads and then writes takes two steps at every level. Others may run in
    // between unless locks prevent it.
    const writes = isWrite(op) && (txn.found !== null || !isReadThenWrite(op));
    if (!this.#lock(txn, key, writes, step)) return;
    if (this.#level.locks === "reads and writes") this.#expect(txn, key);
    if (!writes && isWrite(op)) {
      txn.found = { value: this.#read(txn, key) };
      this.#schedule(txn, step);
      return;
    }

    const seen = txn.found === null ? this.#read(txn, key) : txn.found.value;
    txn.found = null;
    this.#options.members.invariants?.assert(
      txn.written.has(key) || !txn.expected.has(key) || sameJson(seen, txn.expected.get(key)!),
      "a transaction sees one committed value of a key",
    );

    const ran = runMicroOp(op, seen);
    if (!ran.ok) {
      this.#end(txn, refusal("mismatch", ran.why), step);
      return;
    }
    if (ran.write !== null) txn.written.set(key, ran.write.value);
    txn.done.push(ran.done);
    this.#schedule(txn, step);
  }

  #scan(txn: Transaction, op: MicroOp & readonly ["scan", string, string]): void {
    const uncommitted = [...this.#active].map(({ written }) => written.keys());
    const rows = scanRows(op, [...this.#options.keys(), ...uncommitted], (key) =>
      this.#read(txn, key),
    );
    txn.done.push(["scan", op[1], rows]);
    if (this.#level.scans === "range") txn.scanned.push((key) => isInRange(op, key));
    if (this.#level.scans === "rows") txn.scanned.push((key) => Object.hasOwn(rows, key));
  }

  #abortScanners(key: string, step: Step): void {
    const wounded = [...this.#active].filter(({ scanned }) =>
      scanned.some((protects) => protects(key)),
    );
    this.#applyLockChanges({ wounded, woken: [] }, `${key} was written after a scan`, step);
  }

  /** Records, for the assertions only, the committed value that the transaction must see. */
  #expect({ expected }: Transaction, key: string): void {
    const { members, hasRivalLeaders = false, read } = this.#options;
    if (members.invariants !== undefined && !hasRivalLeaders && !expected.has(key)) {
      expected.set(key, read(key));
    }
  }

  /**
   * Takes the lock that the level requires. Returns false if the transaction must wait. The
   * transaction then repeats this step when it has the lock.
   */
  #lock(txn: Transaction, key: string, writes: boolean, step: Step): boolean {
    const { locks } = this.#level;
    if (locks === "nothing" || (locks === "writes" && !writes)) return true;
    const request = this.#locks.request(txn, key, txn.writes.has(key));
    this.#applyLockChanges(request, `an older transaction needed ${key}`, step);
    return request.granted;
  }

  #read(txn: Transaction, key: string): Json {
    const { sees } = this.#level;
    const own = txn.written.get(key);
    if (own !== undefined) return own;

    const before = txn.replaced.get(key);
    if (before !== undefined) return before;

    const uncommitted =
      sees === "uncommitted" ? this.#locks.exclusiveHolder(key)?.written.get(key) : undefined;
    return uncommitted === undefined ? this.#options.read(key) : uncommitted;
  }

  #commit(txn: Transaction, step: Step): void {
    // `replaced` is only filled at snapshot level. At other levels locks prevent concurrent writes.
    const conflictingKey = [...txn.written.keys()].find((key) => txn.replaced.has(key));
    if (conflictingKey !== undefined) {
      this.#end(
        txn,
        refusal("conflict", `${conflictingKey} was written since the transaction began`),
        step,
      );
      return;
    }

    const { members, isolation, read } = this.#options;
    members.invariants?.assert(
      [...txn.expected].every(
        ([key, value]) =>
          (isolation === "snapshot-isolation" && !txn.written.has(key)) ||
          sameJson(read(key), value),
      ),
      "what a transaction writes, and if it is serializable what it read, has not changed when it commits",
    );
    members.invariants?.assert(
      isolation === "snapshot-isolation" ||
        [...txn.written.keys()].every((key) => this.#locks.exclusiveHolder(key) === txn),
      "a transaction holds the locks of its writes until it commits",
    );

    const reply: Reply = { ok: true, value: txn.done };
    if (txn.written.size === 0) {
      this.#end(txn, reply, step);
      return;
    }

    const writes = [...txn.written].map(([key, value]) => ({ key, value }));
    this.#release(txn, step);
    for (const { key } of writes) this.#abortScanners(key, step);
    this.#options.commit({ id: txn.id, writes, reply }, step.nowMs, step.effects);
  }

  #end(txn: Transaction, reply: Reply, step: Step): void {
    this.#release(txn, step);
    step.effects.push({ kind: "reply", id: txn.id, reply });
  }

  #release(txn: Transaction, step: Step): void {
    this.#active.delete(txn);
    for (const woken of this.#locks.release(txn)) this.#schedule(woken, step);
  }

  /** Aborts the wounded transactions and continues the woken ones. */
  #applyLockChanges({ wounded, woken }: LocksChanged<Transaction>, why: string, step: Step): void {
    for (const txn of wounded) {
      const at = this.#due.indexOf(txn);
      if (at !== -1) this.#due.splice(at, 1);
      this.#end(txn, refusal("conflict", why), step);
    }
    for (const txn of woken) this.#schedule(txn, step);
  }

  /** Draws the time of the transaction's next step, and inserts it into `#due`. */
  #schedule(txn: Transaction, { nowMs }: Step): void {
    const [lowMs, highMs] = this.#options.stepDelayMs ?? STEP_DELAY_MS;
    const { seed, self } = this.#options.members;
    txn.dueMs = nowMs + lowMs + (highMs - lowMs) * draw(seed, this.#draws++, `txn ${self}`);

    let at = this.#due.length;
    while (at > 0 && this.#due[at - 1]!.dueMs > txn.dueMs) at--;
    this.#due.splice(at, 0, txn);
  }

  #arm({ nowMs, effects }: Step): void {
    const [first] = this.#due;
    if (first === undefined || first.dueMs >= this.#armedForMs) return;
    this.#armedForMs = first.dueMs;
    effects.push({ kind: "timer", name: this.timer, afterMs: first.dueMs - nowMs });
  }
}

function refusal(error: "conflict" | "mismatch", message: string): Reply {
  return { ok: false, error, message };
}
