/** Explains a finding of the isolation checker: a sentence, its transactions and its edges. */

import { canonical } from "../history/canonical.js";
import type { Json } from "../history/event.js";
import type { ExplainedAnomaly } from "../isolation/details.js";
import {
  findStep,
  MISSED,
  mopValue,
  type TxnHistory,
  txnValue,
} from "../history/transaction-columns.js";
import { findImpossibleRows, parseRows } from "../model/predicate.js";
import { type InferredAnomaly, INITIAL, txnsOf } from "../isolation/inferred-anomaly.js";
import type { Writers } from "../isolation/writers.js";
import {
  TransactionNames,
  formatKey,
  formatElement,
  formatPredicate,
} from "./transaction-names.js";
import { AnomalyEdges, type Case } from "./evidence.js";

export const explainAnomaly = (
  history: TxnHistory,
  writers: Writers,
  type: string,
  finding: InferredAnomaly,
): ExplainedAnomaly => {
  const cast = new TransactionNames(history);
  const evidence = new AnomalyEdges(history, writers, cast);

  // Transactions are named in the order in which they are drawn, so these edges must be created
  // before the sentence.
  const first = edgesBeforeSentence(evidence, type, finding);
  const because = new Sentences(history, writers, cast).of(type, finding);
  let edges = first;
  if (finding.kind === "bad-read") {
    edges = evidence.badRead(finding, because);
  } else if (finding.kind === "lost-update") {
    edges = evidence.lostUpdate(finding, finding.txns.slice(0, TXNS_MAX));
  }

  const transactions = cast.shown();
  const omitted = [...new Set(txnsOf(finding))].filter((txn) => !cast.has(txn)).length;
  return { type, because, transactions, edges, omitted };
};

const edgesBeforeSentence = (
  evidence: AnomalyEdges,
  type: string,
  finding: InferredAnomaly,
): ExplainedAnomaly["edges"] => {
  if (finding.kind === "internal") return evidence.internal(finding);
  if (finding.kind === "dirty-update") return evidence.dirtyUpdate(finding);
  if (finding.kind === "disagreement") return evidence.disagreement(finding);
  if (type === "duplicate-elements" && finding.kind === "odd-element") {
    return evidence.repeated(finding);
  }
  return type === "future-read" && finding.kind === "odd-element" ? evidence.future(finding) : [];
};

/** Maximum number of transactions in the details; further ones are counted. */
const TXNS_MAX = 6;

class Sentences {
  readonly #history: TxnHistory;
  readonly #writers: Writers;
  readonly #cast: TransactionNames;
  readonly #list: boolean;

  constructor(history: TxnHistory, writers: Writers, cast: TransactionNames) {
    this.#history = history;
    this.#writers = writers;
    this.#cast = cast;
    this.#list = history.workload === "list-append";
  }

  of(type: string, finding: InferredAnomaly): string {
    if (finding.kind === "bad-read") return this.#badRead(type, finding);
    if (finding.kind === "odd-element") return this.#oddElement(type, finding);
    if (finding.kind === "internal") return this.#internal(finding);
    if (finding.kind === "dirty-update") return this.#dirtyUpdate(finding);
    if (finding.kind === "disagreement") return this.#disagreement(finding);
    return this.#lostUpdate(finding);
  }

  #element(element: number | undefined): string {
    return formatElement(this.#history.elementValue(element ?? 0));
  }

  #key(key: number): string {
    return formatKey(this.#history.keyName(key));
  }

  #keyOf(mop: number): string {
    return this.#key(this.#history.mopKey[mop]!);
  }

  #read(txn: number, mop: number): string {
    const reader = this.#cast.name(txn);
    if (this.#history.mopLength[mop] === MISSED) {
      const predicate = formatPredicate(this.#history, txn, mop);
      return `${reader}'s ${predicate} did not return ${this.#keyOf(mop)}`;
    }
    return `${reader} read ${this.#keyOf(mop)} = ${this.#returned(mop)}`;
  }

  #returned(mop: number): string {
    return formatElement(mopValue(this.#history, mop)[2]);
  }

  #badRead(type: string, { txn, mop, writer, element }: Case<"bad-read">): string {
    const reader = this.#cast.name(txn);
    const wrote = this.#cast.name(writer);
    const what = `${reader} read ${this.#element(element)} from ${this.#keyOf(mop)}, which ${wrote} wrote`;
    if (type === "skipped-append") {
      const skipped = this.#element(this.#writers.preceding[element]);
      return `${what}, but not after ${skipped}, which ${wrote} had appended first`;
    }
    return type === "G1a"
      ? `${what} and aborted`
      : `${what} and then replaced itself, an intermediate state`;
  }

  #oddElement(type: string, { txn, mop, element }: Case<"odd-element">): string {
    if (type === "wrong-row") return this.#wrongRow(txn, mop);

    const what = this.#read(txn, mop);
    const which = this.#element(element);
    if (type === "garbage-read" && !this.#list && this.#history.elementValue(element) === null) {
      return `${what}, but it had an initial value, and no transaction deleted it`;
    }
    if (type === "garbage-read") return `${what}, but no transaction ever wrote ${which} to it`;
    if (type === "future-read") return `${what} before it wrote ${which} itself`;
    return `${what}, which contains ${which} more than once`;
  }

  #wrongRow(txn: number, mop: number): string {
    const read = `${this.#cast.name(txn)}'s ${formatPredicate(this.#history, txn, mop)}`;
    const step = findStep(this.#history, txn, mop);
    const [name, argument, answer] = txnValue(this.#history, txn)[step]!;
    const impossible = name === "scan" ? findImpossibleRows(argument, parseRows(answer)!) : null;
    if (impossible !== null) return `${read} ${impossible}`;

    const key = this.#keyOf(mop);
    return this.#history.mopLength[mop] === MISSED
      ? `${read} did not return ${key}, although every version that it can have seen matches`
      : `${read} returned ${key} = ${this.#returned(mop)}, which does not match or is there twice`;
  }

  #internal({ txn, mop, expected, prefix }: Case<"internal">): string {
    const elements = expected.map((element) => this.#history.elementValue(element));
    const value: Json = this.#list ? elements : (elements[0] ?? null);
    const should = prefix ? `a list that ends with ${formatElement(value)}` : formatElement(value);
    return `${this.#read(txn, mop)}, but its own earlier operations imply ${should}`;
  }

  #dirtyUpdate({ key, txns, elements }: Case<"dirty-update">): string {
    const [first = 0] = txns;
    const aborted = `${this.#cast.name(first)} wrote ${this.#element(elements[0])} to ${this.#key(key)} and aborted`;
    const committed = this.#cast.name(txns[txns.length - 1] ?? first);
    return `${aborted}, yet ${committed} committed ${this.#element(elements[elements.length - 1])} on top of it`;
  }

  #disagreement({ txns, mops }: Case<"disagreement">): string {
    const a = this.#read(txns[0]!, mops[0]!);
    const b = this.#read(txns[1]!, mops[1]!);
    return `${a} but ${b}, and neither is a prefix of the other`;
  }

  #lostUpdate({ key, version, txns }: Case<"lost-update">): string {
    const relation = this.#list ? "as ending with" : "as";
    const state =
      version === INITIAL ? "in its initial state" : `${relation} ${this.#element(version)}`;
    const more = txns.length > TXNS_MAX ? ` and ${txns.length - TXNS_MAX} more` : "";
    const who = this.#cast.names(txns.slice(0, TXNS_MAX)) + more;
    const read = `${who} ${txns.length > 2 ? "all" : "both"} read ${this.#key(key)} ${state}`;
    return `${read}${this.#source(version)} and then each overwrote it without seeing the other's write`;
  }

  /**
   * A value that was written more than once does not identify a version, so its writer is a part of
   * the proof.
   */
  #source(version: number): string {
    if (version === INITIAL) return "";
    const { elementKey } = this.#history;
    const value = canonical(this.#history.elementValue(version));
    const isRepeated = elementKey.some(
      (key, other) =>
        key === elementKey[version] &&
        other !== version &&
        canonical(this.#history.elementValue(other)) === value,
    );
    const writer = Math.max(this.#writers.writer[version]!, this.#writers.failed[version]!);
    return isRepeated && writer >= 0 ? ` from ${this.#cast.name(writer)}` : "";
  }
}
