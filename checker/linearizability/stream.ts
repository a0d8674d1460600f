/**
 * Checks registers with distinct values while the history is read. It stores about fifty bytes per written value and
 * nothing per operation, so files of any size can be checked in linear time.
 *
 *     const stream = new RegisterStream();
 *     const reader = new HistoryReader({ observer: stream });
 *     for await (const chunk of file) reader.push(chunk);
 *     const result = reader.end().ok ? stream.finish() : null;
 *
 * `valid` and `invalid` agree with `checkLinearizable`. `declined` means that a value is written twice, or that there
 * are other operations than read, write and cas; then the whole history must be loaded. To get a counterexample, read
 * an invalid file again with a `Focus` as the observer.
 */

import { Elements } from "../history/elements.js";
import { FAIL, INFO, NO_KEY, OK, type OperationTable } from "../history/operation-columns.js";
import type { OperationObserver } from "../history/history-builder.js";
import { NULL } from "../history/values.js";
import type { Verdict } from "../verdict.js";
import type { LinearizabilityDetails } from "./details.js";
import { Focus, selectFocus } from "./focus.js";
import type { KeyResult } from "./key-check.js";
import { EXPLAINED_MAX, mergeResults } from "./merge.js";
import { NONE, StreamColumns } from "./stream-columns.js";
import { sweep } from "./sweep.js";

export type StreamResult =
  | { readonly kind: "valid"; readonly verdict: Verdict<LinearizabilityDetails>; readonly isVacuous: boolean }
  | { readonly kind: "invalid"; readonly verdict: Verdict<LinearizabilityDetails>; readonly focus: Focus }
  | { readonly kind: "declined"; readonly because: string };

const READ = 0;
const WRITE = 1;
const CAS = 2;
const DUMP = 3;
const NAMES = ["read", "write", "cas", "dump"];

/** An observer for `HistoryReader` that checks registers with distinct values in one pass, for files larger than memory. */
export class RegisterStream implements OperationObserver {
  readonly #columns = new StreamColumns();
  readonly #elements = new Elements();
  #table: OperationTable | null = null;
  #hasRead = false;
  #hasWritten = false;
  /** For each operation name, its index in `NAMES`; -1 if it is not supported. */
  readonly #kinds: number[] = [];
  /** For each key (from -1 on), the number of relevant operations, and whether it is a register. */
  readonly #operations: number[] = [];
  readonly #isRegister: boolean[] = [];
  /**
   * For each row with an open operation: the value that it requires, the value that it writes, and the latest change
   * before it.
   */
  readonly #from: number[] = [];
  readonly #to: number[] = [];
  readonly #latest: number[] = [];
  readonly #latestValue: number[] = [];
  /** For each key, a value that was read after it had been overwritten, and the value that replaced it. */
  readonly #impossible = new Map<number, readonly number[]>();
  #hasCas = false;
  #declined: string | null = null;

  open(table: OperationTable): void {
    this.#table = table;
  }

  begin(row: number): void {
    if (this.#declined !== null) return;
    const { f, names, value, values, invoked } = this.#table!;
    const name = f[row]!;
    const kind = (this.#kinds[name] ??= NAMES.indexOf(names.names[name]!));
    if (kind === -1) this.#declined = `${names.names[name]} is not an operation of a register`;
    const key = this.#keyAt(row);
    let [from, to] = [NONE, NONE];
    const argument = value[row]!;
    if (kind === READ && argument !== NULL) this.#declined = "reads have an argument, which may be their key";
    if (kind === WRITE) to = this.#elements.intern(key, argument);
    else if (kind === CAS) {
      if (values.lengthOf(argument) !== 2) {
        this.#declined = "the argument of a cas is not a pair";
        return;
      }
      this.#hasCas = true;
      from = this.#elements.intern(key, values.member(argument, 0));
      to = this.#elements.intern(key, values.member(argument, 1));
    }
    if (kind !== DUMP) this.#isRegister[key] = true;
    if (from !== to && !this.#columns.invoke(key, from, to, invoked[row]!)) {
      this.#declined = "a value is written twice";
    }
    this.#from[row] = from;
    this.#to[row] = to;
    this.#latest[row] = this.#columns.latest(key);
    this.#latestValue[row] = this.#columns.latestValue(key);
  }

  end(row: number): void {
    if (this.#declined !== null) return;
    const { f, type, result, completed, invoked } = this.#table!;
    const kind = this.#kinds[f[row]!]!;
    if (kind === DUMP) return;
    const key = this.#keyAt(row);
    const outcome = type[row]!;
    const to = this.#to[row]!;
    const from = kind === READ && outcome === OK ? this.#elements.intern(key, result[row]!) : this.#from[row]!;
    const looks = kind === READ || from === to;
    if (outcome === FAIL) {
      if (!looks) this.#columns.retract(to);
      return;
    }
    if (outcome === OK || !looks) this.#operations[key]!++;
    if (outcome === INFO) return;
    this.#hasRead ||= from !== NONE;
    this.#hasWritten ||= kind !== READ;
    const moment = completed[row]!;
    if (from !== NONE) {
      if (!this.#impossible.has(key) && this.#columns.isImpossible(key, from, this.#latest[row]!)) {
        this.#impossible.set(
          key,
          [from, this.#latestValue[row]!].filter((value) => value !== NONE),
        );
      }
      if (looks) this.#columns.read(from, invoked[row]!, moment);
      else this.#columns.saw(from, moment);
    }
    if (!looks) this.#columns.changed(key, to, moment);
  }

  /** The result for the whole history. Call it after the reader's own `end`. */
  finish(): StreamResult {
    if (this.#declined !== null) return { kind: "declined", because: this.#declined };
    const columns = this.#columns;
    const elements = this.#elements;
    const found = sweep({
      columns,
      keys: this.#names.length,
      keyOf: (value) => elements.keys.buffer[value]!,
      initialOf: (key) => columns.initialOf(key),
    });
    if (found.kind === "declined") return found;
    const clashes = new Map(found.clashes);
    for (const [key, values] of this.#impossible) clashes.set(key, [...(clashes.get(key) ?? []), ...values]);
    const verdict = this.#verdict(clashes);
    if (clashes.size === 0) return { kind: "valid", verdict, isVacuous: !this.#hasRead || !this.#hasWritten };
    const { values } = this.#table!;
    const first = [...clashes].sort(([a], [b]) => a - b).slice(0, EXPLAINED_MAX);
    const { selections, isWhole } = selectFocus(new Map(first), columns, found.next);
    const valuesOf = (numbers: ReadonlySet<number>) =>
      Array.from(numbers, (value) => values.value(elements.codes.buffer[value]!));
    const keys = selections.map((selection) => ({
      key: this.#nameOf(selection.key),
      values: valuesOf(selection.values),
      seen: valuesOf(selection.seen),
    }));
    return { kind: "invalid", verdict, focus: new Focus(keys, isWhole, verdict) };
  }

  #verdict(clashes: ReadonlyMap<number, readonly number[]>): Verdict<LinearizabilityDetails> {
    const results: KeyResult[] = [];
    for (let key = 0; key < this.#names.length; key++) {
      if (this.#isRegister[key] !== true) continue;
      results.push({
        key: this.#nameOf(key),
        operations: this.#operations[key]!,
        answer: clashes.has(key) ? "invalid" : "valid",
        steps: 0,
        reached: 0,
        isOutOfMemory: false,
        counterexample: null,
      });
    }
    return mergeResults({ model: this.#hasCas ? "cas-register" : "register", results, problem: null });
  }

  readonly #keys: number[] = [];
  readonly #names: (string | null)[] = [];

  #nameOf(key: number): string | null {
    return this.#names[key]!;
  }

  /** Numbers the keys in order of appearance. Operations without a key share one number. */
  #keyAt(row: number): number {
    const { key, keys } = this.#table!;
    const name = key[row]!;
    const known = this.#keys[name - NO_KEY];
    if (known !== undefined) return known;
    const number = this.#names.length;
    this.#keys[name - NO_KEY] = number;
    this.#names[number] = name === NO_KEY ? null : keys.names[name]!;
    this.#operations.push(0);
    this.#columns.addKey(number, this.#elements.intern(number, NULL));
    return number;
  }
}
