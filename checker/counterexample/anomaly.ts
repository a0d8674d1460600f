/** Explains a finding of the isolation checker: a sentence, its transactions and its edges. */

import { canonical } from "../history/canonical.js";
import type { Json } from "../history/event.js";
import {
  findStep,
  MISSED,
  mopValue,
  type TxnHistory,
  txnValue,
} from "../history/transaction-columns.js";
import type { ExplainedAnomaly } from "../isolation/details.js";
import { INITIAL, type InferredAnomaly, txnsOf } from "../isolation/inferred-anomaly.js";
import type { Writers } from "../isolation/writers.js";
import { findImpossibleRows, parseRows } from "../model/predicate.js";
import { AnomalyEdges, type Case } from "./evidence.js";
import {
  formatElement,
  formatKey,
  formatPredicate,
  TransactionNames,
} from "./transaction-names.js";

export const explainAnomaly = (
  history: TxnHistory,
  writers: Writers,
  type: string,
  finding: InferredAnomaly,
): ExplainedAnomaly => {
  const names = new TransactionNames(history);
  const evidence = new AnomalyEdges(history, writers, names);

  // A transaction gets its name when it is first mentioned, and the names should follow the order
  // of the picture. So the edges come before the sentence, except for two kinds of findings.
  let edges = edgesBeforeSentence(evidence, type, finding);
  const because = new Sentences(history, writers, names).of(type, finding);
  if (finding.kind === "bad-read") {
    edges = evidence.badRead(finding, because);
  } else if (finding.kind === "lost-update") {
    edges = evidence.lostUpdate(finding, finding.txns.slice(0, TXNS_SHOWN_MAX));
  }

  const transactions = names.shown();
  const omitted = [...new Set(txnsOf(finding))].filter((txn) => !names.has(txn)).length;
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
const TXNS_SHOWN_MAX = 6;

/** Writes the sentence for each kind of finding. A `mop` is the number of a micro-operation. */
class Sentences {
  readonly #history: TxnHistory;
  readonly #writers: Writers;
  readonly #names: TransactionNames;
  readonly #isList: boolean;

  constructor(history: TxnHistory, writers: Writers, names: TransactionNames) {
    this.#history = history;
    this.#writers = writers;
    this.#names = names;
    this.#isList = history.workload === "list-append";
  }

  of(type: string, finding: InferredAnomaly): string {
    if (finding.kind === "bad-read") return this.#badRead(type, finding);
    if (finding.kind === "odd-element") return this.#oddElement(type, finding);
    if (finding.kind === "internal") return this.#internal(finding);
    if (finding.kind === "dirty-update") return this.#dirtyUpdate(finding);
    if (finding.kind === "disagreement") return this.#disagreement(finding);
    return this.#lostUpdate(finding);
  }

  #formatElement(element: number | undefined): string {
    return formatElement(this.#history.elementValue(element ?? 0));
  }

  #formatKey(key: number): string {
    return formatKey(this.#history.keyName(key));
  }

  #formatKeyOf(mop: number): string {
    return this.#formatKey(this.#history.mopKey[mop]!);
  }

  #describeRead(txn: number, mop: number): string {
    const reader = this.#names.name(txn);
    if (this.#history.mopLength[mop] === MISSED) {
      const predicate = formatPredicate(this.#history, txn, mop);
      return `${reader}'s ${predicate} did not return ${this.#formatKeyOf(mop)}`;
    }
    return `${reader} read ${this.#formatKeyOf(mop)} = ${this.#formatReturned(mop)}`;
  }

  #formatReturned(mop: number): string {
    const [, , returned] = mopValue(this.#history, mop);
    return formatElement(returned);
  }

  #badRead(type: string, { txn, mop, writer, element }: Case<"bad-read">): string {
    const readerName = this.#names.name(txn);
    const writerName = this.#names.name(writer);
    const read = `${readerName} read ${this.#formatElement(element)} from ${this.#formatKeyOf(mop)}, which ${writerName} wrote`;

    if (type === "skipped-append") {
      const skipped = this.#formatElement(this.#writers.preceding[element]);
      return `${read}, but not after ${skipped}, which ${writerName} had appended first`;
    }
    return type === "G1a"
      ? `${read} and aborted`
      : `${read} and then replaced itself, an intermediate state`;
  }

  #oddElement(type: string, { txn, mop, element }: Case<"odd-element">): string {
    if (type === "wrong-row") return this.#wrongRow(txn, mop);

    const read = this.#describeRead(txn, mop);
    const value = this.#formatElement(element);
    if (type === "garbage-read" && !this.#isList && this.#history.elementValue(element) === null) {
      return `${read}, but it had an initial value, and no transaction deleted it`;
    }
    if (type === "garbage-read") return `${read}, but no transaction ever wrote ${value} to it`;
    if (type === "future-read") return `${read} before it wrote ${value} itself`;
    return `${read}, which contains ${value} more than once`;
  }

  #wrongRow(txn: number, mop: number): string {
    const read = `${this.#names.name(txn)}'s ${formatPredicate(this.#history, txn, mop)}`;
    const step = findStep(this.#history, txn, mop);
    const [name, argument, answer] = txnValue(this.#history, txn)[step]!;
    const impossible = name === "scan" ? findImpossibleRows(argument, parseRows(answer)!) : null;
    if (impossible !== null) return `${read} ${impossible}`;

    const key = this.#formatKeyOf(mop);
    return this.#history.mopLength[mop] === MISSED
      ? `${read} did not return ${key}, although every version that it can have seen matches`
      : `${read} returned ${key} = ${this.#formatReturned(mop)}, which does not match or is there twice`;
  }

  #internal({ txn, mop, expected, prefix }: Case<"internal">): string {
    const elements = expected.map((element) => this.#history.elementValue(element));
    const value: Json = this.#isList ? elements : (elements[0] ?? null);
    const implied = prefix ? `a list that ends with ${formatElement(value)}` : formatElement(value);
    return `${this.#describeRead(txn, mop)}, but its own earlier operations imply ${implied}`;
  }

  #dirtyUpdate({ key, txns, elements }: Case<"dirty-update">): string {
    const [first = 0] = txns;
    const aborted = `${this.#names.name(first)} wrote ${this.#formatElement(elements[0])} to ${this.#formatKey(key)} and aborted`;
    const committed = this.#names.name(txns[txns.length - 1] ?? first);
    return `${aborted}, yet ${committed} committed ${this.#formatElement(elements[elements.length - 1])} on top of it`;
  }

  #disagreement({ txns, mops }: Case<"disagreement">): string {
    const a = this.#describeRead(txns[0]!, mops[0]!);
    const b = this.#describeRead(txns[1]!, mops[1]!);
    return `${a} but ${b}, and neither is a prefix of the other`;
  }

  #lostUpdate({ key, version, txns }: Case<"lost-update">): string {
    const relation = this.#isList ? "as ending with" : "as";
    const state =
      version === INITIAL ? "in its initial state" : `${relation} ${this.#formatElement(version)}`;
    const more = txns.length > TXNS_SHOWN_MAX ? ` and ${txns.length - TXNS_SHOWN_MAX} more` : "";
    const who = this.#names.names(txns.slice(0, TXNS_SHOWN_MAX)) + more;
    const read = `${who} ${txns.length > 2 ? "all" : "both"} read ${this.#formatKey(key)} ${state}`;
    return `${read}${this.#describeSource(version)} and then each overwrote it without seeing the other's write`;
  }

  /**
   * Names the writer of a version, as in " from T1", if its value was written more than once. The
   * value alone then does not identify the version.
   */
  #describeSource(version: number): string {
    if (version === INITIAL) return "";
    const { elementKey } = this.#history;
    const value = canonical(this.#history.elementValue(version));
    const isRepeated = elementKey.some(
      (key, other) =>
        key === elementKey[version] &&
        other !== version &&
        canonical(this.#history.elementValue(other)) === value,
    );

    // Both columns are negative where they have no writer, so the larger one is the writer, if any.
    const writer = Math.max(this.#writers.writer[version]!, this.#writers.failed[version]!);
    return isRepeated && writer >= 0 ? ` from ${this.#names.name(writer)}` : "";
  }
}
