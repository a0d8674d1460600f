/**
 * Explains a contradiction between transactions: each dependency with the reads and writes that
 * show it.
 */

import { classify, CYCLE_KINDS, PROCESS, REALTIME, RW, type Step, WR, WW } from "../graph/cycle.js";
import type { Json } from "../history/event.js";
import {
  findStep,
  listRead,
  mopValue,
  NOT_INVOKED,
  OK,
  READ,
  type TxnHistory,
  WRITE,
} from "../history/transaction-columns.js";
import { type Committed, isMissedRow, OPEN_END } from "../isolation/committed.js";
import { type Cycle, type Dependency, type Derivation, restsOn } from "../isolation/derivation.js";
import type { ExplainedAnomaly, ShownEdge } from "../isolation/details.js";
import {
  formatElement,
  formatKey,
  formatPredicate,
  TransactionNames,
} from "./transaction-names.js";

interface Contradiction {
  /** All transactions of the proof, as numbered in the history. */
  readonly txns: readonly number[];
  /** The transactions of the derivation. */
  readonly core: Committed;
  /** null if there is no derivation that a person could follow. */
  readonly derivation: Derivation | null;
  readonly level: string;
}

export const explainContradiction = (
  history: TxnHistory,
  contradiction: Contradiction,
): ExplainedAnomaly => {
  const { txns, core, derivation, level } = contradiction;
  const names = new TransactionNames(history);
  const explanation =
    derivation === null
      ? {
          type: `${level}-cycle-exists`,
          because: `${core.txns} transactions contain a cycle that ${level} forbids, which is not shown`,
          edges: [],
        }
      : explainDerivation(history, core, derivation, names);

  if (txns.length <= EDGES_MAX || derivation === null) {
    for (const txn of txns.slice(0, EDGES_MAX)) names.name(txn);
  }
  const transactions = names.shown();
  return { ...explanation, transactions, omitted: txns.length - transactions.length };
};

/**
 * Transactions outside of `core` whose reads show what the derivation takes for granted: that an
 * append came before another, or that a transaction of unknown outcome committed.
 */
export const findWitnesses = (
  history: TxnHistory,
  core: Committed,
  derivation: Derivation | null,
): readonly number[] => {
  if (!core.cumulative) return [];

  const { txns, txnType, mopStart, mopCount, mopKind, mopKey, mopTarget } = history;
  const { versionStart, versionKey, versionWriter, ordered, keyId, id, ended } = core;
  const steps =
    derivation === null
      ? null
      : [...derivation.cycles, ...derivation.forced.map(({ because }) => because)].flat();
  const findMops = (txn: number, kind: number, key: number): number[] =>
    Array.from({ length: mopCount[txn]! }, (_, i) => mopStart[txn]! + i).filter(
      (mop) => mopKind[mop] === kind && mopKey[mop] === key,
    );

  const witnesses: number[] = [];
  // A read that shows a later version shows the earlier ones too.
  for (let version = versionKey.length - 1; version >= 0; version--) {
    const key = versionKey[version]!;
    const writer = versionWriter[version]!;
    const isUsed = steps?.some((step) => step.kind === "ww" && step.version === version) ?? true;
    const isOrdered = version < versionStart[key]! + ordered[key]!;
    if (!isOrdered || (!isUsed && ended[writer] !== OPEN_END)) continue;

    const element = mopTarget[findMops(id[writer]!, WRITE, keyId[key]!)[0]!]!;
    const shows = (txn: number): boolean =>
      txn !== id[writer] &&
      txnType[txn] === OK &&
      findMops(txn, READ, keyId[key]!).some((mop) => listRead(history, mop).includes(element));
    if (id.some(shows) || witnesses.some(shows)) continue;

    // The first reader after the writer usually has the shortest list.
    let after = 1;
    while (after < txns && !shows((id[writer]! + after) % txns)) after++;
    if (after < txns) witnesses.push((id[writer]! + after) % txns);
  }
  return witnesses;
};

const explainDerivation = (
  history: TxnHistory,
  committed: Committed,
  derivation: Derivation,
  names: TransactionNames,
): Pick<ExplainedAnomaly, "type" | "because" | "edges"> => {
  const { cycles, either } = derivation;
  const cut = cycles.map((cycle) => cycle.slice(0, EDGES_MAX));
  for (const { from } of cut.flat()) names.name(committed.id[from]!);
  const text = new DependencyText(history, committed, derivation, names);
  const shown = cut.map((cycle) => cycle.map((one) => text.edge(one)));

  // The cycles that rule out other orders of versions are a part of the proof.
  const excluded = derivation.forced
    .map(({ because }) => because)
    .filter(({ length }) => length > 1);
  const proof = [...cycles, ...excluded];

  // Adya's names with "item" are those of cycles in which nobody missed a row of a predicate.
  const hasPhantom = proof
    .flat()
    .some(({ kind, read }) => kind === "rw" && isMissedRow(committed, read));
  const type = commonType(proof.map(typeOf)).replace("-item", hasPhantom ? "" : "-item");

  const sentences = shown.map((edges, i) => describeCycle(edges, cycles[i]!.length));
  const because = either === null ? sentences[0]! : text.either(either, sentences);
  return { type, because, edges: shown.flat() };
};

/** Maximum number of edges shown. Longer cycles are cut after the first ones. */
const EDGES_MAX = 100;

const KINDS = { ww: WW, wr: WR, rw: RW, process: PROCESS, realtime: REALTIME } as const;

const typeOf = (cycle: Cycle): string => {
  const steps: readonly Step[] = cycle.map(({ from, to, kind }) => ({
    from,
    to,
    kind: KINDS[kind],
  }));
  return classify(steps) ?? "G0";
};

/** Alternative cycles prove only the mildest of their kinds, and need the orders of all. */
const commonType = (types: readonly string[]): string => {
  const order =
    ["-realtime", "-process"].find((suffix) => types.some((type) => type.endsWith(suffix))) ?? "";
  const kinds = types.map((type) => type.replace(/-(?:realtime|process)$/, ""));
  return CYCLE_KINDS.findLast((kind) => kinds.includes(kind))! + order;
};

/**
 * "T1 precedes T2, because ...; yet T2 precedes T1, because ...". `length` is that of the whole
 * cycle, which may have more edges than are shown.
 */
const describeCycle = (edges: readonly ShownEdge[], length: number): string => {
  const steps = edges.slice(0, STEPS_MAX).map(({ from, to, because }, i) => {
    return `${i === length - 1 ? "yet " : ""}${from} precedes ${to}, because ${because}`;
  });
  const more = length - steps.length;
  return steps.join("; ") + (more > 0 ? `; and so on for ${more} more steps, back to T1` : "");
};

/** Maximum number of edges in a sentence; further ones are counted. */
const STEPS_MAX = 8;

class DependencyText {
  readonly #history: TxnHistory;
  readonly #committed: Committed;
  readonly #derivation: Derivation;
  readonly #names: TransactionNames;

  constructor(
    history: TxnHistory,
    committed: Committed,
    derivation: Derivation,
    names: TransactionNames,
  ) {
    this.#history = history;
    this.#committed = committed;
    this.#derivation = derivation;
    this.#names = names;
  }

  edge(one: Dependency): ShownEdge {
    const from = this.#name(one.from);
    const to = this.#name(one.to);
    const { kind } = one;
    if (kind === "process" || kind === "realtime") {
      const none = { key: null, value: null, nextValue: null, fromMop: null, toMop: null };
      return { from, to, kind, because: this.#sentence(one), ...none };
    }

    const value = this.#value(one.version);
    const nextValue = this.#value(one.next);
    const place = (txn: number, mop: number): number =>
      findStep(this.#history, this.#committed.id[txn]!, mop);
    return {
      from,
      to,
      kind: kind !== "ww" && isMissedRow(this.#committed, one.read) ? `${kind}p` : kind,
      because: this.#sentence(one) + this.#reason(one),
      key: this.#history.keyName(this.#committed.keyId[one.key]!),
      value,
      nextValue: kind === "wr" ? null : nextValue,
      fromMop: place(one.from, kind === "rw" ? this.#readOf(one) : this.#writeOf(one.version)),
      toMop: place(one.to, kind === "wr" ? this.#readOf(one) : this.#writeOf(one.next)),
    };
  }

  /** "either order of T1 and T2 leads to a contradiction. If T1 came first, ..." */
  either([a, b]: readonly [number, number], [first, second]: readonly string[]): string {
    const one = this.#writer(a);
    const other = this.#writer(b);
    return `either order of ${one} and ${other} leads to a contradiction. If ${one} came first, ${first}. If ${other} came first, ${second}`;
  }

  #sentence(one: Dependency): string {
    const a = this.#name(one.from);
    const b = this.#name(one.to);
    if (one.kind === "process" || one.kind === "realtime") return this.#timeSentence(one, a, b);

    const key = this.#key(one.key);
    const value = formatElement(this.#value(one.version));
    const next = formatElement(this.#value(one.next));
    if (this.#committed.cumulative) return this.#listSentence(one, { a, b, key, value, next });
    if (isMissedRow(this.#committed, one.read)) {
      const predicate = formatPredicate(
        this.#history,
        this.#committed.id[one.kind === "rw" ? one.from : one.to]!,
        this.#readOf(one),
      );
      const change = (to: string): string =>
        to === "null" ? `deleted ${key}` : `wrote ${key} = ${to}`;
      return one.kind === "rw"
        ? `${a}'s ${predicate} did not return ${key}, so it ran before ${b} ${change(next)}`
        : `${b}'s ${predicate} did not return ${key}, so it ran after ${a} ${change(value)}`;
    }

    if (one.kind === "wr") return `${a} wrote ${key} = ${value}, which ${b} read`;
    if (one.kind === "ww") return `${a} wrote ${key} = ${value}, which ${b} overwrote with ${next}`;
    const seen = one.version < 0 ? `the initial state of ${key}` : `${key} = ${value}`;
    // Where the order has to be explained, the explanation is about the writer.
    const from = this.#isDerived(one) ? ` from ${this.#writer(one.version)}` : "";
    return `${a} read ${seen}${from}, which ${b} overwrote with ${next}`;
  }

  #listSentence(
    one: Dependency,
    { a, b, key, value, next }: { readonly [part in "a" | "b" | "key" | "value" | "next"]: string },
  ): string {
    const { versionStart, ordered } = this.#committed;
    const late =
      one.next < versionStart[one.key]! + ordered[one.key]!
        ? ""
        : " (no read shows it, so it came after all that were read)";

    if (one.kind === "ww") {
      return `${a} appended ${value} to ${key}, and ${b} appended ${next} after it${late}`;
    }

    const read = mopValue(this.#history, this.#readOf(one))[2];
    const seen = Array.isArray(read) && read.length > 0 ? formatElement(read) : "empty";
    if (one.kind === "rw") {
      return `${a} read ${key} as ${seen}, without ${next}, which ${b} appended to it${late}`;
    }
    const last =
      Array.isArray(read) && formatElement((read as readonly Json[]).at(-1) ?? null) === value;
    return last
      ? `${b} read ${key} with ${value} as its last element, which ${a} appended`
      : `${b} read ${key} as ${seen}, with ${value}, which ${a} appended`;
  }

  #timeSentence(one: Dependency, a: string, b: string): string {
    const {
      txnCompleted,
      txnInvoked,
      txnBegun,
      txnProcess,
      txnClient,
      txnCompletedTime,
      txnInvokedTime,
    } = this.#history;
    const from = this.#committed.id[one.from]!;
    const to = this.#committed.id[one.to]!;
    const completed = txnCompleted[from]!;

    const isOfSameClient =
      one.kind === "process" ||
      (txnInvoked[to] === NOT_INVOKED && txnProcess[from] === txnProcess[to]);
    if (isOfSameClient) {
      return `client ${txnClient[to]} completed ${a} (event ${completed}) before ${b}`;
    }
    if (txnInvoked[to] === NOT_INVOKED) {
      return `${a} completed (event ${completed}) before client ${txnClient[to]} completed its transaction before ${b} (event ${txnBegun[to]! - 1})`;
    }

    const gap = txnInvokedTime[to]! - txnCompletedTime[from]!;
    const time = gap > 0 ? `${(gap / 1e6).toFixed(3)} ms ` : "";
    return `${a} completed (event ${completed}) ${time}before ${b} was invoked (event ${txnInvoked[to]})`;
  }

  /**
   * Explains why one version of a register is known to be later than the other, where nothing shows
   * it directly.
   */
  #reason(one: Dependency): string {
    const known = this.#orderBehind(one);
    if (known === undefined) return "";
    const { earlier, later, because } = known;
    const facts = because.filter((each) => !restsOn(this.#committed, each, later, earlier));
    const text = facts.map((each) => this.#sentence(each)).join(", and ");
    const [first] = facts;
    // A single fact that puts the one transaction before the other needs no thought.
    if (facts.length === 1 && first!.from === earlier && first!.to === later) return `: ${text}`;
    return `: the reverse order leads to a cycle, because ${text}`;
  }

  #orderBehind(one: Dependency): Derivation["forced"][number] | undefined {
    return this.#derivation.forced.find(({ earlier, later }) =>
      restsOn(this.#committed, one, earlier, later),
    );
  }

  #isDerived(one: Dependency): boolean {
    return one.version >= 0 && this.#orderBehind(one) !== undefined;
  }

  #name(txn: number): string {
    return this.#names.name(this.#committed.id[txn]!);
  }

  #writer(version: number): string {
    return this.#name(this.#committed.versionWriter[version]!);
  }

  #key(key: number): string {
    return formatKey(this.#history.keyName(this.#committed.keyId[key]!));
  }

  #value(version: number): Json {
    return version < 0
      ? null
      : this.#history.elementValue(this.#history.mopTarget[this.#writeOf(version)]!);
  }

  /** The last write of the version's writer to its key. */
  #writeOf(version: number): number {
    const { versionWriter, versionKey } = this.#committed;
    return this.#mops(versionWriter[version]!, versionKey[version]!, WRITE).at(-1)!;
  }

  /**
   * Finds the read that the dependency is about. It returned the version and, if it read a list,
   * not the next version.
   */
  #readOf({ kind, from, to, key, version, next, read }: Dependency): number {
    const step = this.#committed.readStep?.[read];
    const reads = this.#mops(kind === "rw" ? from : to, key, READ);
    if (step !== undefined) return reads.find((mop) => mop >= step >> 1)!;

    const element = (one: number): number =>
      one < 0 ? -1 : this.#history.mopTarget[this.#writeOf(one)]!;
    const wanted = element(version);
    const missing = kind === "rw" ? element(next) : -1;
    const shows = (mop: number): boolean => {
      const target = this.#history.mopTarget[mop]!;
      if (!this.#committed.cumulative) return wanted < 0 ? target < 0 : target === wanted;
      const seen =
        target < 0 ? [] : this.#history.lists[target]!.slice(0, this.#history.mopLength[mop]);
      return (wanted < 0 || seen.includes(wanted)) && (missing < 0 || !seen.includes(missing));
    };
    return reads.find(shows) ?? reads[0]!;
  }

  #mops(txn: number, key: number, kind: number): readonly number[] {
    const { mopStart, mopCount, mopKind, mopKey } = this.#history;
    const id = this.#committed.id[txn]!;
    const all = Array.from({ length: mopCount[id]! }, (_, i) => mopStart[id]! + i);
    return all.filter((mop) => mopKind[mop] === kind && mopKey[mop] === this.#committed.keyId[key]);
  }
}
