/**
 * Groups a history into sessions: the operations of each process in order, with the write that each
 * read returned.
 *
 * Stored as arrays over *nodes*. A read or a write is one node, a successful cas is two: a read and
 * then a write. Nodes are numbered session by session, so a visible past is one number per session:
 * a vector clock.
 */

import { memoize } from "../base/memoize.js";
import type { History, Operation } from "../history/operation.js";
import { INITIAL_VALUE, NO_WRITER, NONE, programsOf, SEVERAL_WRITERS } from "./programs.js";

/** Value of `writer` for reads of the initial value. */
export const FROM_INITIAL = INITIAL_VALUE;
/** Value of `writer` for writes. */
export const IS_WRITE = -2;

export interface Sessions {
  /** Process of each session. */
  readonly processes: readonly number[];
  /** Nodes of session s: start[s] .. start[s + 1] - 1. */
  readonly start: Int32Array;
  /** Per node: its session. */
  readonly session: Int32Array;
  /** Per node: its key. */
  readonly key: Int32Array;
  /** Per node: the write that it read, or `FROM_INITIAL`, or `IS_WRITE` if the node is a write. */
  readonly writer: Int32Array;
  /** Per node: its operation. */
  readonly op: readonly Operation[];
  readonly keys: number;
  readonly reads: number;
  readonly writes: number;
  /** Number of reads left out because several writes may explain them. */
  readonly ambiguous: number;
  /** Reads left out because their value was never written. */
  readonly unwritten: readonly Operation[];
}

export const groupBySession = memoize((history: History): Sessions => {
  const { programs, leftOut } = programsOf(history);
  const { operations, processes, source, to, required } = programs;
  const start = new Int32Array(processes.length + 1);

  // `at` is the index of the node's operation in the programs. For a read, `source` is the index of
  // the operation that it read from, which `writeNode` later translates to a node.
  const nodes: { readonly at: number; readonly source: number }[] = [];
  const writeNode = new Int32Array(operations.length);
  const unwritten: Operation[] = [];
  let ambiguous = leftOut;
  let writes = 0;

  for (const p of processes.keys()) {
    for (let at = programs.start[p]!; at < programs.start[p + 1]!; at++) {
      const from = source[at]!;
      if (operations[at]!.type === "ok") {
        if (from === SEVERAL_WRITERS) ambiguous++;
        else if (from === NO_WRITER) unwritten.push(operations[at]!);
        else if (from >= INITIAL_VALUE) nodes.push({ at, source: from });
      }
      // A write of unknown outcome that was never read may not have happened, so it is left out.
      if (to[at] === NONE || required[at] === 0) continue;
      writeNode[at] = nodes.length;
      nodes.push({ at, source: IS_WRITE });
      writes++;
    }
    start[p + 1] = nodes.length;
  }

  return {
    processes,
    start,
    session: Int32Array.from(nodes, ({ at }) => programs.program[at]!),
    key: Int32Array.from(nodes, ({ at }) => programs.key[at]!),
    writer: Int32Array.from(nodes, ({ source: from }) => (from < 0 ? from : writeNode[from]!)),
    op: nodes.map(({ at }) => operations[at]!),
    keys: programs.keys,
    reads: nodes.length - writes,
    writes,
    ambiguous,
    unwritten: unwritten.sort((a, b) => a.invoked - b.invoked),
  };
});

/** Writes of one key that a session made or read, with the node at which it did. */
export interface SessionWrites {
  readonly session: number;
  /** The nodes of the session that made or read the writes, in ascending order. */
  readonly at: number[];
  /** `write[i]` is the write that the node `at[i]` made or read. */
  readonly write: number[];
}

/**
 * Collects per key and session its own writes (`own`), or the writes that its reads returned
 * (`read`).
 */
export const collectSessionWrites = (
  sessions: Sessions,
  kind: "own" | "read",
): readonly (readonly SessionWrites[])[] => {
  const byKey: SessionWrites[][] = Array.from({ length: sessions.keys }, () => []);
  for (const [node, writer] of sessions.writer.entries()) {
    const isCollected = kind === "own" ? writer === IS_WRITE : writer >= 0;
    if (!isCollected) continue;
    const write = kind === "own" ? node : writer;

    // Nodes are numbered session by session, so only the last entry of a key can be this session's.
    const entriesOfKey = byKey[sessions.key[node]!];
    const session = sessions.session[node]!;
    let entry = entriesOfKey?.at(-1);
    if (entry?.session !== session) {
      entry = { session, at: [], write: [] };
      entriesOfKey?.push(entry);
    }
    entry.at.push(node);
    entry.write.push(write);
  }
  return byKey;
};
