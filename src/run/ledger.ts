/**
 * Keeps account of what each key must hold, given the writes that were acknowledged and those whose
 * outcome is unknown.
 *
 * The ledger has one account for each key. It works on the steps that a database executes, and not
 * on the operations of a workload, so it serves registers, sets, lists, queues and bank accounts.
 */

import { isArray, type Json } from "../../checker/base/json.js";
import { isWrite, type MicroOp } from "../../checker/base/micro-op.js";
import { canonical } from "../../checker/history/canonical.js";
import type { OpEvent } from "../../checker/history/event.js";
import type { Workload } from "../core/workload/workload.js";

/** The acknowledged writes of a key that its values do not show. */
export interface Shortfall {
  /** A lower bound on the number of lost writes. */
  readonly lost: number;
  /** The invocation of the lost write, if it had replaced a value. */
  readonly invoked?: number;
  /**
   * Whether the value is that of an earlier write. A database that orders writes in its own way may
   * have chosen it.
   */
  readonly isOlder?: true;
}

/**
 * The writes of one key. The `values` that its methods take are those that the replicas hold for
 * the key, or [null] if they hold none.
 */
interface Account {
  /** Adds a write that was invoked at this event. Returns the function that gets its completion. */
  add(step: MicroOp, invoked: number): (completion: OpEvent) => void;
  /** Returns null if the values show every acknowledged write. */
  compare(values: readonly Json[]): Shortfall | null;
  /** Takes these values for correct, so that a loss is reported once. */
  accept(values: readonly Json[]): void;
  /** Whether the key has a value, whatever became of the writes with unknown outcomes. */
  isPresent(): boolean;
}

/**
 * A register forgets its overwritten writes whenever the number of writes that it remembers is a
 * multiple of this, so that the list is not searched after every write.
 */
const PRUNE_EVERY = 32;

/** A key whose writes replace its value. */
class RegisterAccount implements Account {
  /** The event that invoked the latest acknowledged write, or -1 if there is none. */
  #acknowledged = -1;
  /** The writes that may be the last. Each can take effect until the event `end`. */
  #candidates: { readonly value: Json; end: number }[] = [];

  add(step: MicroOp, invoked: number) {
    const write = { value: step[0] === "w" ? step[2] : null, end: Number.POSITIVE_INFINITY };
    this.#candidates.push(write);
    return ({ type, index }: OpEvent): void => {
      if (type === "info") return;
      write.end = type === "ok" ? index : -1;
      if (type === "ok") this.#acknowledged = Math.max(this.#acknowledged, invoked);
      if (this.#candidates.length % PRUNE_EVERY === 0) this.#candidates = this.#listLatest();
    };
  }

  compare(values: readonly Json[]): Shortfall | null {
    if (this.#acknowledged < 0) return null;

    const held = new Set(values.map(canonical));
    if (this.#listLatest().some(({ value }) => held.has(canonical(value)))) return null;
    return values.every((value) => value === null)
      ? { lost: 1, invoked: this.#acknowledged }
      : { lost: 0, isOlder: true };
  }

  accept(): void {
    this.#acknowledged = -1;
  }

  isPresent(): boolean {
    return this.#acknowledged >= 0 && this.#listLatest().every(({ value }) => value !== null);
  }

  /** The writes that no acknowledged write has certainly overwritten. */
  #listLatest() {
    return this.#candidates.filter(({ end }) => end > this.#acknowledged);
  }
}

/** A list, a set or a queue. */
class CollectionAccount implements Account {
  readonly #added = new Set<string>();
  readonly #removed = new Set<string>();
  /** Each removal with an unknown outcome explains one missing element. */
  #unknownRemovals = 0;

  add(step: MicroOp) {
    return ({ type, value }: OpEvent): void => {
      if (step[0] !== "pop") {
        if (type === "ok") this.#added.add(canonical(step[2] ?? null));
        return;
      }
      if (type === "ok") this.#removed.add(canonical(value));
      else if (type === "info") this.#unknownRemovals++;
    };
  }

  compare(values: readonly Json[]): Shortfall | null {
    const lost = this.#listMissing(values).length - this.#unknownRemovals;
    return lost > 0 ? { lost } : null;
  }

  accept(values: readonly Json[]): void {
    for (const element of this.#listMissing(values).slice(this.#unknownRemovals)) {
      this.#added.delete(element);
    }
  }

  isPresent(): boolean {
    return this.#added.size > this.#removed.size + this.#unknownRemovals;
  }

  #listMissing(values: readonly Json[]): readonly string[] {
    const held = new Set(values.flatMap((list) => (isArray(list) ? list.map(canonical) : [])));
    return [...this.#added].filter((element) => !held.has(element) && !this.#removed.has(element));
  }
}

/** A number to which writes add. */
class SumAccount implements Account {
  /** The least that the sum can be, whatever became of the additions with unknown outcomes. */
  #least = 0;
  /** The most that the sum can be. */
  #most = 0;
  /** The largest acknowledged addition. */
  #added = 0;
  /** The largest acknowledged subtraction, as a positive number. */
  #subtracted = 0;

  add(step: MicroOp) {
    const delta = Number(step[2]);
    return ({ type }: OpEvent): void => {
      if (type === "fail") return;
      this.#least += type === "ok" ? delta : Math.min(0, delta);
      this.#most += type === "ok" ? delta : Math.max(0, delta);
      if (type !== "ok") return;
      this.#added = Math.max(this.#added, delta);
      this.#subtracted = Math.max(this.#subtracted, -delta);
    };
  }

  compare(values: readonly Json[]): Shortfall | null {
    const excess = this.#findExcess(values);
    // A sum that no lost write explains, such as one with an addition twice, is left to the checker
    // of the workload.
    const largest = excess < 0 ? this.#added : this.#subtracted;
    return excess === 0 || largest === 0 ? null : { lost: Math.ceil(Math.abs(excess) / largest) };
  }

  accept(values: readonly Json[]): void {
    const excess = this.#findExcess(values);
    const uncertainty = this.#most - this.#least;
    // The additions with unknown outcomes may have happened already, or may still happen.
    this.#least += excess - (excess < 0 ? uncertainty : 0);
    this.#most += excess + (excess > 0 ? uncertainty : 0);
  }

  isPresent(): boolean {
    return this.#added + this.#subtracted > 0;
  }

  /** By how much the closest value lies above the bounds; negative if it lies below. */
  #findExcess(values: readonly Json[]): number {
    const excesses = values
      .map(Number)
      .map((sum) => sum - Math.min(this.#most, Math.max(this.#least, sum)));
    return excesses.toSorted((a, b) => Math.abs(a) - Math.abs(b))[0] || 0;
  }
}

/** The kind of account for each kind of write. */
const ACCOUNTS: { readonly [step: string]: new () => Account } = {
  w: RegisterAccount,
  delete: RegisterAccount,
  append: CollectionAccount,
  include: CollectionAccount,
  pop: CollectionAccount,
  add: SumAccount,
};

/** The accounts of all keys of a run. */
export class Ledger {
  /** The keys that were found to lack an acknowledged write. */
  readonly damaged = new Set<string>();
  readonly #workload: Workload;
  /** The account of each key. It is null if the key gets writes of several kinds. */
  readonly #accounts = new Map<string, Account | null>();
  /** For each process, the functions that get the completion of its open operation. */
  readonly #open = new Map<number, readonly ((completion: OpEvent) => void)[]>();

  constructor(workload: Workload) {
    this.#workload = workload;
  }

  /** Enters the writes of an operation in the accounts, and returns their keys. */
  invoke(invocation: OpEvent): readonly string[] {
    const writes = this.#listSteps(invocation).filter(isWrite);
    if (writes.length === 0) return [];

    this.#open.set(
      invocation.process,
      writes.flatMap((step) => this.#findAccount(step)?.add(step, invocation.index) ?? []),
    );
    return writes.map(([, key]) => key);
  }

  complete(completion: OpEvent): void {
    for (const complete of this.#open.get(completion.process) ?? []) complete(completion);
    this.#open.delete(completion.process);
  }

  compare(key: string, values: readonly Json[]): Shortfall | null {
    return this.#accounts.get(key)?.compare(values) ?? null;
  }

  accept(key: string, values: readonly Json[]): void {
    this.damaged.add(key);
    this.#accounts.get(key)?.accept(values);
  }

  isPresent(key: string): boolean {
    return this.#accounts.get(key)?.isPresent() ?? false;
  }

  /** Translates an operation of the workload into the steps that the database executes. */
  #listSteps(invocation: OpEvent): readonly MicroOp[] {
    const { writesOf, mapping, operations } = this.#workload;
    const { f, key, value } = invocation;
    if (writesOf !== undefined) return writesOf(invocation);
    if (mapping !== undefined) return mapping.steps(f, value);

    if (key === null || operations !== undefined) return [];
    if (f === "write") return [["w", key, value]];
    return f === "cas" && isArray(value) ? [["w", key, value[1] ?? null]] : [];
  }

  /** Returns the account of the step's key, creating it if needed. Mixed writes give null. */
  #findAccount([f, key]: MicroOp): Account | null {
    const Kind = ACCOUNTS[f]!;
    const known = this.#accounts.get(key);
    let account: Account | null = null;
    if (known === undefined) account = new Kind();
    else if (known instanceof Kind) account = known;

    this.#accounts.set(key, account);
    return account;
  }
}
