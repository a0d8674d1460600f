/**
 * The state of a Raft node: term and vote, the log, the state machine with all committed entries
 * applied, and the latest snapshot. Everything that must survive a restart is persisted here.
 */

import { isArray, isCount, isObject } from "../../../../../checker/base/json.js";
import type { Effect, Members } from "../protocol/protocol.js";
import type { Json, NodeName, Reply } from "../protocol/wire.js";
import { isRaftEntry, isRaftSnapshot, type RaftEntry, type RaftSnapshot } from "./message.js";
import { RaftLog } from "./raft-log.js";
import { StateMachine } from "./state-machine.js";

export interface RaftStateOptions extends Pick<Members, "bug" | "invariants"> {
  readonly voters: readonly NodeName[];
  /** Number of committed entries between two snapshots. */
  readonly snapshotEvery: number;
}

/**
 * Fraction of `snapshotEvery` that stays in the log after a snapshot, for followers that lag a
 * little.
 */
const KEPT_FRACTION = 1 / 4;

type Applied = (entry: RaftEntry, reply: Reply) => void;

export class RaftState {
  readonly entries: RaftLog;
  readonly stateMachine = new StateMachine();
  readonly #options: RaftStateOptions;
  #term = 0;
  #vote: NodeName | null = null;
  #commit = 0;
  #snapshot: RaftSnapshot;

  constructor(options: RaftStateOptions) {
    this.#options = options;
    this.entries = new RaftLog(options.voters);
    this.#snapshot = {
      index: 0,
      term: 0,
      voters: options.voters,
      state: this.stateMachine.encode(),
    };
  }

  get term(): number {
    return this.#term;
  }

  get vote(): NodeName | null {
    return this.#vote;
  }

  /** The commit index. All entries up to it are applied. */
  get commit(): number {
    return this.#commit;
  }

  get snapshot(): RaftSnapshot {
    return this.#snapshot;
  }

  recover(records: readonly Json[]): void {
    for (const record of records) {
      if (isRaftEntry(record)) {
        if (record.index > this.entries.baseIndex) this.entries.append(record);
        this.#term = Math.max(this.#term, record.term);
      } else if (isObject(record) && isRaftSnapshot(record["snapshot"])) {
        this.#recoverSnapshot(record["snapshot"], record["base"]);
      } else if (isObject(record) && isCount(record["term"]) && record["term"] >= this.#term) {
        this.#term = record["term"];
        this.#vote = typeof record["vote"] === "string" ? record["vote"] : null;
      }
    }
  }

  /**
   * Restores a snapshot from the log. `base` holds the index and term of the entry after which the
   * log continues.
   */
  #recoverSnapshot(snapshot: RaftSnapshot, base: Json | undefined): void {
    const [index, term] = isArray(base) && isCount(base[0]) && isCount(base[1]) ? base : [0, 0];
    this.#restore(snapshot);
    this.entries.reset({ index: index as number, term: term as number }, snapshot);
    this.#term = Math.max(this.#term, snapshot.term);
  }

  /**
   * R1 one-vote: persists the term and vote before they take effect, so no node votes twice in a
   * term after a crash.
   */
  setTermAndVote(term: number, vote: NodeName | null, effects: Effect[]): void {
    const { invariants } = this.#options;
    invariants?.assert(term >= this.#term, "the term never decreases");
    invariants?.assert(
      term > this.#term || this.#vote === null,
      "a node votes once in a term (R1)",
    );

    this.#term = term;
    this.#vote = vote;
    effects.push({ kind: "persist", entry: { term, vote } });
  }

  /** Appends an entry as the leader. */
  append(command: RaftEntry["command"], effects: Effect[]): RaftEntry {
    const entry: RaftEntry = { index: this.entries.lastIndex + 1, term: this.#term, command };
    this.#put(entry, effects);
    return entry;
  }

  /** Appends the leader's entries. Existing entries are only removed if they conflict. */
  merge(entries: readonly RaftEntry[], effects: Effect[]): void {
    for (const entry of entries) {
      // Committed entries are the same on all nodes.
      if (entry.index <= this.#commit || this.entries.termOf(entry.index) === entry.term) continue;
      const conflicts = entry.index <= this.entries.lastIndex;
      if (conflicts && this.#options.bug === "raft-conflict-not-truncated") continue;
      this.#put(entry, effects);
    }
  }

  #put(entry: RaftEntry, effects: Effect[]): void {
    const { invariants } = this.#options;
    invariants?.assert(entry.index > this.#commit, "a committed entry is never replaced");
    invariants?.assert(entry.index <= this.entries.lastIndex + 1, "the log has no gaps");
    invariants?.assert(
      entry.term !== this.entries.termOf(entry.index),
      "only a conflict truncates the log",
    );
    invariants?.assert(
      entry.term >= this.entries.termOf(entry.index - 1)!,
      "the terms in the log never decrease",
    );

    this.entries.append(entry);
    effects.push({ kind: "persist", entry });
  }

  /** Applies all entries up to this index, and takes a snapshot when one is due. */
  commitTo(index: number, effects: Effect[], applied: Applied): void {
    const before = this.#commit;
    while (this.#commit < index) {
      const entry = this.entries.entry(this.#commit + 1)!;
      this.#commit = entry.index;
      applied(entry, this.#apply(entry));
    }

    const isSnapshotDue = this.#commit - this.#snapshot.index >= this.#options.snapshotEvery;
    if (this.#commit > before && isSnapshotDue) this.#takeSnapshot(effects);
  }

  #apply({ command }: RaftEntry): Reply {
    const session = "session" in command ? command.session : undefined;
    if (session === undefined) return this.stateMachine.apply(command);
    const previousReply = this.stateMachine.findReply(session);
    if (previousReply !== null) return previousReply;
    const reply = this.stateMachine.apply(command);
    this.stateMachine.remember(session, reply);
    return reply;
  }

  #takeSnapshot(effects: Effect[]): void {
    const index = this.#commit;
    const term = this.entries.termOf(index)!;
    const state = this.stateMachine.encode();
    this.#snapshot = { index, term, voters: this.entries.votersUpTo(index), state };
    this.entries.forgetVotersBefore(index);
    this.entries.compact(index - Math.floor(KEPT_FRACTION * this.#options.snapshotEvery));
    this.#compact(effects);
  }

  /** Installs the leader's snapshot. Returns false if this node is already further. */
  install(snapshot: RaftSnapshot, effects: Effect[]): boolean {
    if (snapshot.index <= this.#commit) return false;

    const follows = this.entries.termOf(snapshot.index) === snapshot.term;
    const rest = follows ? this.entries.from(snapshot.index + 1) : [];
    this.#restore(snapshot);
    this.entries.reset(snapshot, snapshot);
    for (const entry of rest) this.entries.append(entry);

    this.#options.invariants?.assert(
      (this.entries.termOf(snapshot.index + 1) ?? snapshot.term) >= snapshot.term,
      "no entry that contradicts a snapshot is kept",
    );
    this.#compact(effects);
    return true;
  }

  #restore(snapshot: RaftSnapshot): void {
    this.#options.invariants?.assert(
      snapshot.index >= this.#commit,
      "the commit index never decreases",
    );
    this.#snapshot = snapshot;
    this.stateMachine.decode(snapshot.state);
    this.#commit = snapshot.index;
  }

  /** Replaces the log on disk by the snapshot and the entries in memory. */
  #compact(effects: Effect[]): void {
    const { baseIndex, baseTerm } = this.entries;
    const promised: Json = { term: this.#term, vote: this.#vote };
    const head: Json = { snapshot: this.#snapshot, base: [baseIndex, baseTerm] };
    const entries: Json[] = [promised, head, ...this.entries.from(baseIndex + 1)];
    this.#options.invariants?.assert(
      this.#isRecoveredFrom(entries),
      "a compacted log restores the whole state",
    );
    effects.push({ kind: "compact", entries });
  }

  #isRecoveredFrom(records: readonly Json[]): boolean {
    const recovered = new RaftState(this.#options);
    recovered.recover(records);
    const summarize = ({ term, vote, commit, entries, stateMachine }: RaftState): string =>
      JSON.stringify([
        term,
        vote,
        commit,
        entries.lastIndex,
        entries.lastTerm,
        entries.voters,
        stateMachine.encode(),
      ]);
    return summarize(recovered) === summarize(this);
  }
}
