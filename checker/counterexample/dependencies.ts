/**
 * Explains a contradiction between transactions: each dependency with the reads and writes that
 * show it.
 *
 * Transactions and keys have two numberings here. A `Dependency` uses the numbers of the *core*,
 * the few transactions of the derivation. `id` and `keyId` translate them to the numbers of the
 * history, which names and micro-operations (`mop`) use.
 */

import { formatCount } from "../base/text.js";
import { CYCLE_KINDS, classify, PROCESS, REALTIME, RW, type Step, WR, WW } from "../graph/cycle.js";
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
import type { VersionLists } from "../isolation/version-lists.js";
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
          because: `the reads and writes of ${formatCount(core.txns, "transaction")} fit no order that ${level} allows`,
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
  { core, derivation }: Pick<Contradiction, "core" | "derivation">,
  decidingReaders: VersionLists["decidingReaders"],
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

    // A version needs a witness if the derivation uses its place in the list, or if the outcome of
    // its writer is unknown.
    const isUsed = steps?.some((step) => step.kind === "ww" && step.version === version) ?? true;
    const isOrdered = version < versionStart[key]! + ordered[key]!;
    if (!isOrdered || (!isUsed && ended[writer] !== OPEN_END)) continue;

    // Where reads contradict each other, any other one may have the element in another place.
    const decider = decidingReaders.get(keyId[key]!);
    if (decider !== undefined) {
      if (!id.includes(decider) && !witnesses.includes(decider)) witnesses.push(decider);
      continue;
    }

    const element = mopTarget[findMops(id[writer]!, WRITE, keyId[key]!)[0]!]!;
    const shows = (txn: number): boolean =>
      txn !== id[writer] &&
      txnType[txn] === OK &&
      findMops(txn, READ, keyId[key]!).some((mop) => listRead(history, mop).includes(element));
    if (id.some(shows) || witnesses.some(shows)) continue;

    // Search from the writer onwards and wrap around, because the first reader after the writer
    // usually has the shortest list.
    let distance = 1;
    while (distance < txns && !shows((id[writer]! + distance) % txns)) distance++;
    if (distance < txns) witnesses.push((id[writer]! + distance) % txns);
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
  const shortened = cycles.map((cycle) => cycle.slice(0, EDGES_MAX));
  for (const { from } of shortened.flat()) names.name(committed.id[from]!);
  const text = new DependencyText(history, committed, derivation, names);
  const shown = shortened.map((cycle) => cycle.map((dependency) => text.edge(dependency)));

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

/**
 * The type that several alternative cycles prove together. Only one of them need exist, so the type
 * is the mildest of their kinds, with the suffix of the strongest order that any of them uses.
 */
const commonType = (types: readonly string[]): string => {
  const order =
    ["-realtime", "-process"].find((suffix) => types.some((type) => type.endsWith(suffix))) ?? "";
  const kinds = types.map((type) => type.replace(/-(?:realtime|process)$/, ""));
  return CYCLE_KINDS.findLast((kind) => kinds.includes(kind))! + order;
};

/**
 * Describes a cycle as in "T1 precedes T2, because ...; yet T2 precedes T1, because ...". `length`
 * is the length of the whole cycle, which may have more edges than are shown.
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

/**
 * The micro-operations that a dependency is about. Each is `NO_STEP` if it has none of that kind.
 */
interface Steps extends Pick<ShownEdge, "unseenOrder"> {
  readonly write: number;
  readonly nextWrite: number;
  readonly read: number;
}

const NO_STEP = -1;

/** Describes dependencies. In the sentences, `a` and `b` are the names of `from` and `to`. */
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

  edge(dependency: Dependency): ShownEdge {
    const from = this.#nameOf(dependency.from);
    const to = this.#nameOf(dependency.to);
    const { kind } = dependency;
    if (kind === "process" || kind === "realtime") {
      const none = { key: null, value: null, nextValue: null, fromMop: null, toMop: null };
      return { from, to, kind, because: this.#sentence(dependency), ...none };
    }

    const steps = this.#findSteps(dependency);
    const value = this.#valueOf(steps.write);
    const nextValue = this.#valueOf(steps.nextWrite);
    const place = (txn: number, mop: number): number =>
      findStep(this.#history, this.#committed.id[txn]!, mop);
    return {
      from,
      to,
      kind: kind !== "ww" && isMissedRow(this.#committed, dependency.read) ? `${kind}p` : kind,
      because: this.#sentence(dependency) + this.#reason(dependency),
      key: this.#history.keyName(this.#committed.keyId[dependency.key]!),
      value,
      nextValue: kind === "wr" ? null : nextValue,
      unseenOrder: steps.unseenOrder,
      fromMop: place(dependency.from, kind === "rw" ? steps.read : steps.write),
      toMop: place(dependency.to, kind === "wr" ? steps.read : steps.nextWrite),
    };
  }

  /** Joins the sentences of two alternative cycles, one for each order of two versions. */
  either([a, b]: readonly [number, number], [first, second]: readonly string[]): string {
    const writerA = this.#nameWriter(a);
    const writerB = this.#nameWriter(b);
    return `either order of ${writerA} and ${writerB} leads to a contradiction. If ${writerA} came first, ${first}. If ${writerB} came first, ${second}`;
  }

  #sentence(dependency: Dependency): string {
    const a = this.#nameOf(dependency.from);
    const b = this.#nameOf(dependency.to);
    if (dependency.kind === "process" || dependency.kind === "realtime") {
      return this.#timeSentence(dependency, a, b);
    }

    const key = this.#formatKey(dependency.key);
    const steps = this.#findSteps(dependency);
    const value = formatElement(this.#valueOf(steps.write));
    const next = formatElement(this.#valueOf(steps.nextWrite));
    if (this.#committed.cumulative) {
      return this.#listSentence(dependency, steps, { a, b, key, value, next });
    }
    if (isMissedRow(this.#committed, dependency.read)) {
      const predicate = formatPredicate(
        this.#history,
        this.#committed.id[dependency.kind === "rw" ? dependency.from : dependency.to]!,
        steps.read,
      );
      const change = (to: string): string =>
        to === "null" ? `deleted ${key}` : `wrote ${key} = ${to}`;
      return dependency.kind === "rw"
        ? `${a}'s ${predicate} did not return ${key}, so it ran before ${b} ${change(next)}`
        : `${b}'s ${predicate} did not return ${key}, so it ran after ${a} ${change(value)}`;
    }

    if (dependency.kind === "wr") return `${a} wrote ${key} = ${value}, which ${b} read`;
    if (dependency.kind === "ww") {
      return `${a} wrote ${key} = ${value}, which ${b} overwrote with ${next}`;
    }
    const seen = dependency.version < 0 ? `the initial state of ${key}` : `${key} = ${value}`;
    // Where the order has to be explained, the explanation is about the writer.
    const from = this.#isDerived(dependency) ? ` from ${this.#nameWriter(dependency.version)}` : "";
    return `${a} read ${seen}${from}, which ${b} overwrote with ${next}`;
  }

  #listSentence(
    dependency: Dependency,
    steps: Steps,
    { a, b, key, value, next }: { readonly [part in "a" | "b" | "key" | "value" | "next"]: string },
  ): string {
    if (steps.unseenOrder === "inferred") {
      return `${b}'s append of ${next} to ${key} must follow ${a}'s of ${value}`;
    }
    if (steps.unseenOrder === "missing") {
      return `a read of ${key} has ${value}, which ${a} appended, but lacks ${next}, which ${b} appended`;
    }
    if (dependency.kind === "ww") {
      return `${a} appended ${value} to ${key}, and ${b} appended ${next} after it`;
    }

    const [, , read] = mopValue(this.#history, steps.read);
    const seen = Array.isArray(read) && read.length > 0 ? formatElement(read) : "empty";
    if (dependency.kind === "rw") {
      return `${a} read ${key} as ${seen}, without ${next}, which ${b} appended to it`;
    }
    const isLastElement =
      Array.isArray(read) && formatElement((read as readonly Json[]).at(-1) ?? null) === value;
    return isLastElement
      ? `${b} read ${key} with ${value} as its last element, which ${a} appended`
      : `${b} read ${key} as ${seen}, with ${value}, which ${a} appended`;
  }

  #timeSentence(dependency: Dependency, a: string, b: string): string {
    const {
      txnCompleted,
      txnInvoked,
      txnBegun,
      txnProcess,
      txnClient,
      txnCompletedTime,
      txnInvokedTime,
    } = this.#history;
    const from = this.#committed.id[dependency.from]!;
    const to = this.#committed.id[dependency.to]!;
    const completed = txnCompleted[from]!;

    const isOfSameClient =
      dependency.kind === "process" ||
      (txnInvoked[to] === NOT_INVOKED && txnProcess[from] === txnProcess[to]);
    if (isOfSameClient) {
      return `client ${txnClient[to]} completed ${a} (event ${completed}) before ${b}`;
    }
    if (txnInvoked[to] === NOT_INVOKED) {
      return `${a} completed (event ${completed}) before client ${txnClient[to]} completed its transaction before ${b} (event ${txnBegun[to]! - 1})`;
    }

    const gapMs = ((txnInvokedTime[to]! - txnCompletedTime[from]!) / 1e6).toFixed(3);
    const time = Number(gapMs) > 0 ? `${gapMs} ms ` : "";
    return `${a} completed (event ${completed}) ${time}before ${b} was invoked (event ${txnInvoked[to]})`;
  }

  /**
   * Explains why one version of a register is known to be later than the other, where nothing shows
   * it directly.
   */
  #reason(dependency: Dependency): string {
    const known = this.#orderBehind(dependency);
    if (known === undefined) return "";
    const { earlier, later, because } = known;
    const facts = because.filter((fact) => !restsOn(this.#committed, fact, later, earlier));
    const text = facts.map((fact) => this.#sentence(fact)).join(", and ");
    const [first] = facts;
    // A single fact that directly puts `earlier` before `later` needs no argument about a cycle.
    if (facts.length === 1 && first!.from === earlier && first!.to === later) return `: ${text}`;
    return `: the reverse order leads to a cycle, because ${text}`;
  }

  /** The derived order of two writers on which the dependency rests, if there is one. */
  #orderBehind(dependency: Dependency): Derivation["forced"][number] | undefined {
    return this.#derivation.forced.find(({ earlier, later }) =>
      restsOn(this.#committed, dependency, earlier, later),
    );
  }

  #isDerived(dependency: Dependency): boolean {
    return dependency.version >= 0 && this.#orderBehind(dependency) !== undefined;
  }

  #nameOf(txn: number): string {
    return this.#names.name(this.#committed.id[txn]!);
  }

  #nameWriter(version: number): string {
    return this.#nameOf(this.#committed.versionWriter[version]!);
  }

  #formatKey(key: number): string {
    return formatKey(this.#history.keyName(this.#committed.keyId[key]!));
  }

  #valueOf(write: number): Json {
    return write === NO_STEP ? null : this.#history.elementValue(this.#history.mopTarget[write]!);
  }

  /** The writes of a version's writer to its key, the last one first. */
  #listWrites(version: number): readonly number[] {
    const { versionWriter, versionKey } = this.#committed;
    if (version < 0) return [NO_STEP];
    return this.#findMops(versionWriter[version]!, versionKey[version]!, WRITE).toReversed();
  }

  /** Finds the micro-operations that show a dependency. */
  #findSteps(dependency: Dependency): Steps {
    const { kind, from, to, key, version, next } = dependency;
    const { mopTarget } = this.#history;
    const writes = this.#listWrites(version);
    const nextWrites = this.#listWrites(next);
    const reads = kind === "ww" ? [NO_STEP] : this.#findMops(kind === "rw" ? from : to, key, READ);

    // A read may show only some of a transaction's writes, so each of them is tried.
    const choices = writes.flatMap((write) =>
      nextWrites.flatMap((nextWrite) => reads.map((read) => ({ write, nextWrite, read }))),
    );
    if (kind === "ww") {
      return this.#committed.cumulative ? this.#findShownOrder(choices) : choices[0]!;
    }

    const step = this.#committed.readStep?.[dependency.read];
    const shows = (steps: Steps): boolean => {
      if (this.#committed.cumulative) return this.#isShownByRead(kind, steps);
      // The lowest bit of `readStep` marks a missed row, and the others hold the micro-operation.
      if (step !== undefined) return steps.read >= step >> 1;
      const seen = mopTarget[steps.read]!;
      return version < 0 ? seen < 0 : seen === mopTarget[steps.write];
    };
    return choices.find(shows) ?? choices[0]!;
  }

  /** Whether the list that was read has the first append and, for rw, lacks the next one. */
  #isShownByRead(kind: Dependency["kind"], { write, nextWrite, read }: Steps): boolean {
    const has = (mop: number) =>
      listRead(this.#history, read).includes(this.#history.mopTarget[mop]!);
    return (write === NO_STEP || has(write)) && (kind !== "rw" || !has(nextWrite));
  }

  /** Two appends that some read has in this order, or else of which a read has only the first. */
  #findShownOrder(choices: readonly Steps[]): Steps {
    const { lists, listKey, mopKey, mopTarget } = this.#history;
    const ofKey = lists.filter((_, list) => listKey[list] === mopKey[choices[0]!.write]);
    const isInOrder = ({ write, nextWrite }: Steps): boolean =>
      ofKey.some((list) => {
        const at = list.indexOf(mopTarget[write]!);
        return at !== -1 && list.includes(mopTarget[nextWrite]!, at);
      });

    const shown = choices.find(isInOrder);
    if (shown !== undefined) return shown;

    const missing = choices.find(({ write, nextWrite }) =>
      ofKey.some(
        (list) => list.includes(mopTarget[write]!) && !list.includes(mopTarget[nextWrite]!),
      ),
    );
    return missing === undefined
      ? { ...choices[0]!, unseenOrder: "inferred" }
      : { ...missing, unseenOrder: "missing" };
  }

  /** The reads or the writes of one key by one transaction, in their order. */
  #findMops(txn: number, key: number, kind: number): readonly number[] {
    const { mopStart, mopCount, mopKind, mopKey } = this.#history;
    const id = this.#committed.id[txn]!;
    const all = Array.from({ length: mopCount[id]! }, (_, i) => mopStart[id]! + i);
    return all.filter((mop) => mopKind[mop] === kind && mopKey[mop] === this.#committed.keyId[key]);
  }
}
