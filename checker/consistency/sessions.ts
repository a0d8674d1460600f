/**
 * Groups a history into sessions: the operations of each process in order, with the write that each
 * read returned.
 *
 * Stored as arrays over *nodes*. A read or a write is one node, a successful cas is two: a read and
 * then a write. Nodes are numbered session by session, so a visible past is one number per session:
 * a vector clock.
 */

import { memoize } from "../base/memoize.js";
import { Ints } from "../history/growable.js";
import { groupRows, pickRows } from "../history/int-columns.js";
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
  /** Per node: the event index of its invocation. */
  readonly invoked: Int32Array;
  /** The operation of a node. */
  readonly operation: (node: number) => Operation;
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
  const { processes, source, to, ended, required } = programs;
  const start = new Int32Array(processes.length + 1);

  // `places` has the index of each node's operation in the programs. For a read, `sources` has the
  // index of the operation that it read from, which `writeNode` later translates to a node.
  const places = new Ints(source.length);
  const sources = new Ints(source.length);
  const writeNode = new Int32Array(source.length);
  const unwritten: Operation[] = [];
  let ambiguous = leftOut;
  let writes = 0;

  for (const p of processes.keys()) {
    for (let at = programs.start[p]!; at < programs.start[p + 1]!; at++) {
      const from = source[at]!;
      if (ended[at] !== Number.POSITIVE_INFINITY) {
        if (from === SEVERAL_WRITERS) ambiguous++;
        else if (from === NO_WRITER) unwritten.push(programs.operation(at));
        else if (from >= INITIAL_VALUE) {
          places.push(at);
          sources.push(from);
        }
      }
      // A write of unknown outcome that was never read may not have happened, so it is left out.
      if (to[at] === NONE || required[at] === 0) continue;
      writeNode[at] = places.length;
      places.push(at);
      sources.push(IS_WRITE);
      writes++;
    }
    start[p + 1] = places.length;
  }

  const at = places.view();
  return {
    processes,
    start,
    session: pickRows(programs.program, at),
    key: pickRows(programs.key, at),
    writer: sources.view().map((from) => (from < 0 ? from : writeNode[from]!)),
    invoked: pickRows(programs.begun, at),
    operation: (node) => programs.operation(at[node]!),
    keys: programs.keys,
    reads: at.length - writes,
    writes,
    ambiguous,
    unwritten: unwritten.sort((a, b) => a.invoked - b.invoked),
  };
});

/** Some of the nodes of a key, ascending. */
export type NodesByKey = (key: number) => Int32Array;

/** Groups the writes by key, or the reads that returned a write. */
export const groupByKey = (
  { key, keys, writer }: Sessions,
  kind: "writes" | "reads",
): NodesByKey => {
  const isWanted = (node: number): boolean =>
    kind === "writes" ? writer[node] === IS_WRITE : writer[node]! >= 0;
  const wantedKeys = key.map((ofNode, node) => (isWanted(node) ? ofNode : -1));
  const { start, rows } = groupRows(wantedKeys, keys);
  // Each read asks for the nodes of its key, and creating a view takes longer than searching it.
  const views = new Map<number, Int32Array>();
  return (ofKey) => {
    if (!views.has(ofKey)) views.set(ofKey, rows.subarray(start[ofKey], start[ofKey + 1]));
    return views.get(ofKey)!;
  };
};
