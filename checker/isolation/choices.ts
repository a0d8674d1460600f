/**
 * Decides a level if some reads have several possible writers. A *choice* assigns one of its
 * possible writers to such a read, and the level holds if it holds for some set of choices.
 *
 * The search starts from the likeliest choices. Each violation shows a few reads whose choices do
 * not go together, and the last of these reads then takes another writer. If that read has no
 * writer left, the reasons against all its writers are a reason against an earlier choice (dynamic
 * backtracking with a fixed order of variables: Ginsberg, JAIR 1993). The search is sound, and
 * complete within the budget.
 */

import { countWhile } from "../base/lists.js";
import { memoize } from "../base/memoize.js";
import { type Committed, INITIAL_VERSION, OPEN_END, restrict } from "./committed.js";
import type { Decision } from "./decision.js";
import type { Level } from "./levels.js";
import { minimalTransactions } from "./minimal.js";

/** With their current writers, the `reads` make the `txns` violate the level. */
interface Conflict {
  readonly reads: ReadonlySet<number>;
  readonly txns: ReadonlySet<number>;
  /** One of the violations behind the conflict, with the writers that were chosen then. */
  readonly example?: Committed;
}

/**
 * Long histories are first repaired in overlapping windows of this many transactions, which is
 * cheaper.
 */
const WINDOW = 64;
/** The repair of a part ends once it has drawn in this many transactions. */
const REPAIRED_MAX = 4 * WINDOW;

/** What a decision costs in steps, before any search. */
export const countPassSteps = ({ txns, readKey }: Committed): number =>
  15_000 + 200 * (txns + readKey.length);

/**
 * `decideChosen` decides a history without alternatives. `settled` is the number of transactions at
 * the beginning whose choices are known to go together.
 */
export function searchChoices(
  whole: Committed,
  level: Level,
  { stepsMax, settled = 0 }: { readonly stepsMax: number; readonly settled?: number },
  decideChosen: (chosen: Committed, stepsMax: number) => Decision,
): Decision {
  const choices = new Choices(whole, level);
  const { chosen } = choices;
  let stepsLeft = stepsMax;
  const decidePart = (part: Committed): Decision => {
    stepsLeft -= countPassSteps(part);
    return stepsLeft < 0 ? { kind: "unknown" } : decideChosen(part, stepsLeft);
  };

  /**
   * Changes choices until the level holds for `txns` and for the transactions that the changes draw
   * in. Returns null if the search can go on, and otherwise the result of the whole search.
   */
  const repair = (txns: readonly number[]): Decision | null => {
    const drawnIn = new Set(txns);
    let members = txns;
    for (;;) {
      const decision = decidePart(restrict(chosen, members));
      if (decision.kind === "unknown") return decision;
      if (decision.kind === "holds") {
        // The latest conflict is repaired. Check all transactions again, unless this check did.
        if (members.length >= drawnIn.size) return null;
        members = ascending(drawnIn);
        continue;
      }

      const suspects = decision.txns.map((txn) => members[txn]!);
      const core = minimalTransactions(
        chosen,
        suspects,
        (part) => decidePart(part).kind === "violated",
      );
      const changed = choices.avoid(core);
      // `avoid` returns a conflict only if no choice is left.
      if ("txns" in changed) {
        return { kind: "violated", txns: ascending(changed.txns), likeliest: changed.example };
      }

      members = ascending(new Set([...core, ...changed]));
      if (drawnIn.size >= REPAIRED_MAX) return null;
      for (const txn of members) drawnIn.add(txn);
    }
  };

  // Repair the windows, each with the writers of its reads.
  const from = Math.max(0, settled - WINDOW / 2);
  for (let first = from; whole.txns > WINDOW && first < whole.txns; first += WINDOW / 2) {
    const end = Math.min(first + WINDOW, whole.txns);
    const writers = chosen.readWriter
      .subarray(whole.readStart[first], whole.readStart[end])
      .filter((txn) => txn >= 0);
    const window = Array.from({ length: end - first }, (_, i) => first + i);
    const failure = repair(ascending(new Set([...window, ...writers])));
    if (failure !== null) return failure;
  }

  // Repair what the whole history still violates.
  for (;;) {
    const decision = decidePart(chosen);
    if (decision.kind !== "violated") {
      return decision.kind === "holds" ? { ...decision, chosen: copyChoices(chosen) } : decision;
    }
    const failure = repair(decision.txns);
    if (failure !== null) return failure;
  }
}

const copyChoices = (committed: Committed): Committed => ({
  ...committed,
  alternatives: null,
  readVersion: committed.readVersion.slice(),
  readWriter: committed.readWriter.slice(),
});

/**
 * The search for one level starts from the choices that the previous one left, most of which are
 * right.
 */
const latestChoices = memoize(copyChoices);

/**
 * Gives the reads of some transactions the writers that they have if these run in the given order.
 * Later searches start from these choices. Returns the history with them.
 */
export function chooseByOrder(whole: Committed, order: readonly number[]): Committed {
  const { readStart, readKey, writeStart, writeKey, writeVersion, versionWriter } = whole;
  const chosen = latestChoices(whole);
  const current = new Int32Array(whole.keys).fill(INITIAL_VERSION);
  const toSet = memoize((versions: readonly number[]) => new Set(versions));

  for (const txn of order) {
    for (let read = readStart[txn]!; read < readStart[txn + 1]!; read++) {
      const version = current[readKey[read]!]!;
      const possible = whole.alternatives?.get(read);
      // A wrong order must not change what a read returned, so that `replay` can reject it.
      if (possible === undefined || !toSet(possible).has(version)) continue;
      chosen.readVersion[read] = version;
      chosen.readWriter[read] = version === INITIAL_VERSION ? -1 : versionWriter[version]!;
    }
    for (let i = writeStart[txn]!; i < writeStart[txn + 1]!; i++) {
      current[writeKey[i]!] = writeVersion[i]!;
    }
  }
  return copyChoices(chosen);
}

const ascending = (numbers: Iterable<number>): number[] => [...numbers].sort((a, b) => a - b);

/** The current choices, and the reasons for which other choices are ruled out. */
class Choices {
  /** The history with the current writer of each read. */
  readonly chosen: Committed;
  readonly #whole: Committed;
  readonly #level: Level;
  /**
   * For each read that was in a conflict: its possible versions, the likeliest first, and why some
   * are ruled out.
   */
  readonly #domains = new Map<
    number,
    { readonly versions: number[]; readonly ruledOut: Map<number, Conflict> }
  >();
  /** For each read, the later reads that have a version ruled out because of its current one. */
  readonly #dependents = new Map<number, Set<number>>();

  constructor(whole: Committed, level: Level) {
    this.#whole = whole;
    this.#level = level;
    this.chosen = latestChoices(whole);
  }

  /**
   * Changes a choice on which the violation of `core` depends. Returns the transactions of the
   * changed reads, or the proof that no choice is left.
   */
  avoid(core: readonly number[]): readonly number[] | Conflict {
    const { readStart, readWriter } = this.chosen;
    const txns = new Set(core);
    const readsOf = (txn: number): number[] =>
      Array.from({ length: readStart[txn + 1]! - readStart[txn]! }, (_, i) => readStart[txn]! + i);
    const isChoiceInCore = (read: number): boolean =>
      this.#whole.alternatives!.has(read) && (readWriter[read]! < 0 || txns.has(readWriter[read]!));
    const reads = new Set(core.flatMap(readsOf).filter(isChoiceInCore));

    const touched: number[] = [];
    let conflict: Conflict = { reads, txns, example: restrict(this.chosen, core) };
    for (;;) {
      if (conflict.reads.size === 0) return conflict;

      // Rule out the current version of the last read.
      const read = ascending(conflict.reads).at(-1)!;
      const { versions, ruledOut } = this.#findDomain(read);
      ruledOut.set(this.chosen.readVersion[read]!, conflict);
      for (const other of conflict.reads) {
        if (other !== read) {
          this.#dependents.set(other, (this.#dependents.get(other) ?? new Set()).add(read));
        }
      }
      touched.push(read);
      if (versions.some((version) => !ruledOut.has(version))) break;

      // The read has no version left, so the reasons against all of them form the next conflict.
      const reasons = [...ruledOut.values()];
      conflict = {
        reads: new Set(reasons.flatMap((one) => [...one.reads]).filter((other) => other !== read)),
        txns: new Set([
          ...reasons.flatMap((one) => [...one.txns]),
          ...versions.flatMap((one) => this.#listWriter(one)),
        ]),
        example: reasons.find((one) => one.example !== undefined)?.example,
      };
    }
    return touched.reverse().flatMap((read) => this.#chooseNext(read));
  }

  /**
   * Takes the first version that is not ruled out, if there is one. Returns the reader and the
   * writer.
   */
  #chooseNext(read: number): readonly number[] {
    const { versions, ruledOut } = this.#findDomain(read);
    const version = versions.find((one) => !ruledOut.has(one)) ?? this.chosen.readVersion[read]!;
    if (version !== this.chosen.readVersion[read]) {
      this.chosen.readVersion[read] = version;
      this.chosen.readWriter[read] = this.#listWriter(version)[0] ?? -1;
      for (const later of this.#dependents.get(read) ?? []) {
        const reasons = this.#findDomain(later).ruledOut;
        for (const [one, { reads }] of reasons) if (reads.has(read)) reasons.delete(one);
      }
      this.#dependents.delete(read);
    }
    return [this.#findReader(read), ...this.#listWriter(version)];
  }

  /** The possible versions of a read, and those that are ruled out. Created at the first call. */
  #findDomain(read: number) {
    const known = this.#domains.get(read);
    if (known !== undefined) return known;

    // The closer a writer is in time to the begin of the reader, the likelier it is.
    const { alternatives, versionWriter, begun, ended } = this.#whole;
    const reader = this.#findReader(read);
    const timeOf = (txn: number): number => {
      if (txn < 0) return -1;
      return ended[txn] === OPEN_END ? begun[txn]! : ended[txn]!;
    };
    const distance = (version: number): number =>
      Math.abs(timeOf(versionWriter[version] ?? -1) - begun[reader]!);
    const versions = alternatives!
      .get(read)!
      .filter((version) => versionWriter[version] !== reader)
      .sort((a, b) => distance(a) - distance(b));

    const domain = { versions, ruledOut: this.#ruleOutByTime(read, versions) };
    this.#domains.set(read, domain);
    return domain;
  }

  /**
   * Rules out the versions that were overwritten before the reader began, or written after it
   * ended. This applies only if the reader must see what completed before it began.
   */
  #ruleOutByTime(read: number, versions: readonly number[]): Map<number, Conflict> {
    const ruledOut = new Map<number, Conflict>();
    const { order, rule } = this.#level;
    const allowsStaleReads = rule === "uncommitted" || rule === "committed" || rule === "monotonic";
    if (order !== "realtime" || allowsStaleReads) return ruledOut;

    const { readKey, versionStart, versionWriter, begun, ended } = this.#whole;
    const reader = this.#findReader(read);
    const writers = versionWriter.subarray(
      versionStart[readKey[read]!],
      versionStart[readKey[read]! + 1],
    );

    // Of the writers that ended before the reader began, find the one that began last. It has
    // overwritten every version whose writer had ended by then.
    let lastWriter = -1;
    for (const txn of writers) {
      if (ended[txn]! < begun[reader]! && (lastWriter < 0 || begun[txn]! > begun[lastWriter]!)) {
        lastWriter = txn;
      }
    }

    for (const version of versions) {
      const [writer] = this.#listWriter(version);
      const isLate = writer !== undefined && ended[reader]! < begun[writer]!;
      const isOverwritten =
        lastWriter >= 0 && (writer === undefined || ended[writer]! < begun[lastWriter]!);
      if (isLate || isOverwritten) {
        ruledOut.set(version, {
          reads: new Set(),
          txns: new Set(isLate ? [reader] : [reader, lastWriter]),
        });
      }
    }
    return ruledOut;
  }

  #findReader(read: number): number {
    const { txns, readStart } = this.#whole;
    return countWhile(txns, (txn) => readStart[txn + 1]! <= read);
  }

  /** The writer of a version as a list, which is empty for the initial version. */
  #listWriter(version: number): readonly number[] {
    return version === INITIAL_VERSION ? [] : [this.#whole.versionWriter[version]!];
  }
}
