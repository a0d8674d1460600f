/**
 * Checks that the balances of a bank follow from its transfers.
 *
 * A history does not say with which balances the accounts began, so each read is compared with the
 * one that completed first. Snapshot isolation allows old snapshots, so a read may have any of the
 * transfers that began before it ended and did not fail. Only the last read must have all that were
 * acknowledged before it began, unless the test allows stale reads.
 *
 * Sound. Each account is held against its bounds. Whether one choice of transfers fits all accounts
 * at once is NP-hard, and is searched within a budget.
 */

import { isObject, type Json, type JsonObject } from "../base/json.js";
import { memoize } from "../base/memoize.js";
import type { RemainingSteps } from "../base/minimize.js";
import { clientOf, endOf, type History, type Operation } from "../history/operation.js";
import { isCutShort, readRunRecord } from "../run/run-record.js";
import type { Untested } from "../untested.js";
import type { BankRead } from "./bank-reads.js";
import { completionOf, type WorkloadFinding } from "./evidence.js";

/** What the transfers say about the reads. */
export interface FollowedTransfers {
  /** The first read that they cannot explain, or null. Its proof begins with the two reads. */
  readonly finding: WorkloadFinding | null;
  /** Set if the last read lacks transfers, but may only lag behind. */
  readonly doubt?: string;
  readonly untested: readonly Untested[];
}

/** Money that goes from one account to another. Accounts are numbered, and amounts are integers. */
interface Move {
  readonly from: number;
  readonly to: number;
  readonly amount: number;
}

interface Transfer extends Move {
  readonly op: Operation;
}

/** Amounts may have up to six decimals. They are multiplied by the first of these that fits. */
const SCALES = [1, 10, 100, 1e3, 1e4, 1e5, 1e6];
/** The steps of the searches for all reads, and for one of them. They take some milliseconds. */
const STEPS_MAX = 1_000_000;
const READ_STEPS_MAX = 100_000;
/** The search recurses once for each transfer that is in doubt. */
const MOVES_MAX = 1000;

const END_WITH_FRESH_READ =
  "end the history with a read after the nodes have caught up with all transfers";
const FOLLOWING = ["whether the balances follow from the transfers"];
const OLD_READS: Untested = {
  what: ["the age of the reads before the last"],
  why: "bank allows old snapshots",
};
const TOO_MANY: Untested = {
  what: ["whether each read has only whole transfers"],
  why: "too many are in doubt, so each account was checked by itself",
};

/** `reads` are the successful ones. Each must have a number for each of its `accounts`. */
export function followTransfers(
  history: History,
  reads: readonly BankRead[],
  { accounts, staleReads }: { readonly accounts: readonly string[]; readonly staleReads?: boolean },
): FollowedTransfers {
  const byEnd = reads.toSorted((a, b) => completionOf(a.op) - completionOf(b.op));
  const book = openBook(history, byEnd[0]!, accounts);
  if (typeof book === "string") {
    return { finding: null, untested: [{ what: FOLLOWING, why: book }] };
  }

  // The last read comes first, because it decides most.
  const last = reads.at(-1)!;
  const lacking = last === byEnd[0] ? null : book.checkWithAllAcknowledged(last);
  const finding = book.checkInTurn(byEnd.slice(1));
  const untested = [...book.listUntested(last.op), OLD_READS];
  if (finding !== null || lacking === null) return { finding, untested };

  // A run has its final read later, unless it is cut short, and then it is no pass anyway.
  const isFinal = isFinalRead(history, last.op);
  if (history.run !== undefined) return { finding: isFinal ? lacking : null, untested };

  // Only a run knows whether the nodes had time to catch up.
  if (isFinal && staleReads !== true) {
    const because = `${lacking.because}. The last read must not lag behind: if reads may, ${END_WITH_FRESH_READ}`;
    return { finding: { ...lacking, because }, untested };
  }
  const doubt = `${lacking.because}. That may be a loss or a delay: ${END_WITH_FRESH_READ}`;
  return { finding: null, doubt, untested };
}

/** Whether the read follows all transfers. In a run, the nodes must also have had time to agree. */
function isFinalRead(history: History, read: Operation): boolean {
  const lastTransfer = history.operations.findLast(({ f }) => f === "transfer")!;
  if (readRunRecord(history) === null) return lastTransfer.invoked < read.invoked;

  const readBack = history.run!.findLast(({ f }) => f === "read-back" || f === "final");
  const from = readBack?.index ?? Infinity;
  return lastTransfer.invoked < from && from < read.invoked && !isCutShort(history);
}

/** Reads the transfers that may have happened. Returns the reason if they cannot be followed. */
function openBook(history: History, first: BankRead, accounts: readonly string[]): Book | string {
  const all = history.operations.filter(({ f }) => f === "transfer");
  if (all.length === 0) return "the history has none";

  const numbers = new Map(accounts.map((name, number) => [name, number]));
  const findAccount = (name: Json | undefined): number | undefined =>
    typeof name === "string" || typeof name === "number" ? numbers.get(String(name)) : undefined;

  const transfers: Transfer[] = [];
  for (const op of all) {
    if (op.type === "fail") continue;
    const fields = findFields(op);
    const from = findAccount(fields["from"]);
    const to = findAccount(fields["to"]);
    const amount = fields["amount"];
    if (from === undefined || to === undefined || typeof amount !== "number") {
      return `transfer #${op.invoked} does not say what it moved between which accounts`;
    }
    if (from === to) continue;
    transfers.push(
      amount < 0 ? { op, from: to, to: from, amount: -amount } : { op, from, to, amount },
    );
  }

  const scale = SCALES.find((factor) =>
    transfers.every(({ amount }) => Math.round(amount * factor) / factor === amount),
  );
  if (scale === undefined) return "their amounts have too many decimals";
  const scaled =
    scale === 1
      ? transfers
      : transfers.map((one) => ({ ...one, amount: Math.round(one.amount * scale) }));

  const listBalances = createBalanceLister(numbers);
  const start = listBalances(first);
  const moved = scaled.reduce((sum, { amount }) => sum + amount, 0);
  if (start.some((balance) => Math.abs(balance) * scale + moved > Number.MAX_SAFE_INTEGER)) {
    return "the numbers are too large";
  }
  return new Book(scaled, { first: first.op, start, accounts, listBalances, scale });
}

/**
 * A client may complete a transfer with what it really moved. Any other answer that is more than an
 * acknowledgment may be a refusal, so it leaves the transfer without fields.
 */
function findFields({ type, value, result }: Operation): JsonObject {
  if (type === "ok" && isObject(result)) return result;
  const isAcknowledgment = result === null || result === true || result === "ok";
  return isObject(value) && (type !== "ok" || isAcknowledgment) ? value : {};
}

/** The balance of each account by its number. An account without a row has no money. */
type ListBalances = (read: BankRead) => Float64Array;

function createBalanceLister(numbers: ReadonlyMap<string, number>): ListBalances {
  const listNumbers = memoize((names: readonly string[]) =>
    names.map((name) => numbers.get(name)!),
  );
  return ({ accounts, balances }) => {
    const byNumber = new Float64Array(numbers.size);
    listNumbers(accounts!).forEach((number, i) => {
      byNumber[number] = Number(balances[i]);
    });
    return byNumber;
  };
}

/** Moves that may or may not have happened, and how much they can change each account. */
class OpenMoves {
  readonly moves: Move[] = [];
  readonly gain: Float64Array;
  readonly loss: Float64Array;

  constructor(accounts: number) {
    this.gain = new Float64Array(accounts);
    this.loss = new Float64Array(accounts);
  }

  add(move: Move): void {
    this.moves.push(move);
    this.gain[move.to]! += move.amount;
    this.loss[move.from]! += move.amount;
  }

  allows(account: number, change: number): boolean {
    return -this.loss[account]! <= change && change <= this.gain[account]!;
  }

  /**
   * Whether some of the moves together make exactly these changes, which must be within the bounds.
   * Returns null if the budget does not suffice.
   */
  canMake(changes: Float64Array, budget: RemainingSteps): boolean | null {
    const { moves, gain, loss } = this;
    if (moves.length > MOVES_MAX || budget.left <= 0) return null;
    const limit = Math.max(0, budget.left - READ_STEPS_MAX);

    // `changes`, `gain` and `loss` are those of the moves from `next` on, and are restored.
    const search = (next: number): boolean => {
      const move = moves[next];
      if (move === undefined) return true;
      if (--budget.left <= limit) return false;

      const { from, to, amount } = move;
      const goesOn = (made: number): boolean => {
        changes[from]! += made;
        changes[to]! -= made;
        const fits = this.allows(from, changes[from]!) && this.allows(to, changes[to]!);
        const isFound = fits && search(next + 1);
        changes[from]! -= made;
        changes[to]! += made;
        return isFound;
      };
      gain[to]! -= amount;
      loss[from]! -= amount;
      const isFound = goesOn(amount) || goesOn(0);
      gain[to]! += amount;
      loss[from]! += amount;
      return isFound;
    };
    if (search(0)) return true;
    return budget.left <= limit ? null : false;
  }
}

interface Opening {
  /** The read that completed first, and its balances by the numbers of the accounts. */
  readonly first: Operation;
  readonly start: Float64Array;
  readonly accounts: readonly string[];
  readonly listBalances: ListBalances;
  /** The factor by which the amounts of the transfers were multiplied. */
  readonly scale: number;
}

/** Compares reads with the first one. */
class Book {
  readonly #transfers: readonly Transfer[];
  readonly #opening: Opening;
  readonly #budget: RemainingSteps = { left: STEPS_MAX };
  #hasGivenUp = false;

  /** `transfers` are in the order of their invocations. */
  constructor(transfers: readonly Transfer[], opening: Opening) {
    this.#transfers = transfers;
    this.#opening = opening;
  }

  /** The first of these reads, which are in the order of their completions, that is impossible. */
  checkInTurn(reads: readonly BankRead[]): WorkloadFinding | null {
    const open = new OpenMoves(this.#opening.accounts.length);
    let next = 0;
    for (const read of reads) {
      for (; (this.#transfers[next]?.op.invoked ?? Infinity) < completionOf(read.op); next++) {
        this.#addOptional(open, this.#transfers[next]!);
      }
      const finding = this.#compare(read, open, []);
      if (finding !== null) return finding;
    }
    return null;
  }

  /** Checks a read that must have every transfer that was acknowledged before it began. */
  checkWithAllAcknowledged(read: BankRead): WorkloadFinding | null {
    const open = new OpenMoves(this.#opening.accounts.length);
    const certain: Transfer[] = [];
    for (const transfer of this.#transfers) {
      if (transfer.op.invoked > completionOf(read.op)) break;
      if (endOf(transfer.op) > read.op.invoked) this.#addOptional(open, transfer);
      else if (this.#mayBeInFirst(transfer)) open.add(transfer);
      else certain.push(transfer);
    }
    return this.#compare(read, open, certain);
  }

  /** Call this after the checks. */
  listUntested(last: Operation): readonly Untested[] {
    const hasCertain = this.#transfers.some(
      (transfer) => !this.#mayBeInFirst(transfer) && endOf(transfer.op) < last.invoked,
    );
    const why = "none was acknowledged between two reads";
    return [
      ...(hasCertain ? [] : [{ what: ["whether transfers take effect"], why }]),
      ...(this.#hasGivenUp ? [TOO_MANY] : []),
    ];
  }

  #mayBeInFirst({ op }: Transfer): boolean {
    return op.invoked < completionOf(this.#opening.first);
  }

  /** If only the first read has a transfer, the later read differs from it by the reverse. */
  #addOptional(open: OpenMoves, transfer: Transfer): void {
    open.add(transfer);
    const { from, to, amount } = transfer;
    if (this.#mayBeInFirst(transfer)) open.add({ from: to, to: from, amount });
  }

  #compare(compared: BankRead, open: OpenMoves, certain: readonly Move[]): WorkloadFinding | null {
    const { first, start, accounts, listBalances, scale } = this.#opening;
    const read = compared.op;
    const balances = listBalances(compared);

    // What the open moves have to explain.
    const changes = balances.map((balance, i) => Math.round((balance - start[i]!) * scale));
    for (const { from, to, amount } of certain) {
      changes[from]! += amount;
      changes[to]! -= amount;
    }

    const account = changes.findIndex((change, i) => !open.allows(i, change));
    const isPossible = account === -1 && open.canMake(changes, this.#budget);
    this.#hasGivenUp ||= isPossible === null;
    if (isPossible !== false) return null;

    let because = `Client ${clientOf(read)} read balances (#${read.invoked}) to which no choice of whole transfers leads from those of read #${first.invoked}`;
    if (account !== -1) {
      const withoutOpen = balances[account]! * scale - changes[account]!;
      const bounds = [withoutOpen - open.loss[account]!, withoutOpen + open.gain[account]!];
      const expected = [...new Set(bounds.map((bound) => Math.round(bound) / scale))].join(" to ");
      because = `Client ${clientOf(read)} read ${balances[account]} in account ${accounts[account]} (#${read.invoked}), expected ${expected} from the ${start[account]} of read #${first.invoked} and the transfers`;
    }

    const concerned = this.#transfers.filter(
      ({ op, from, to }) =>
        op.invoked < completionOf(read) && (account === -1 || from === account || to === account),
    );
    const proof = [first, read, ...concerned.map(({ op }) => op).reverse()];
    return { kind: "unexplained-balance", because, proof };
  }
}
