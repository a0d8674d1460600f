/**
 * Follows every acknowledged write that a read missed: when it was last seen, and whether it came
 * back.
 */

import { formatShort } from "../counterexample/counterexample.js";
import {
  clientOf,
  endOf,
  findAnsweringNode,
  type History,
  type Operation,
} from "../history/operation.js";
import { type Register, registersOf } from "../history/registers.js";
import { valueRead, valueWritten } from "../model/register.js";
import {
  answeringNodePhrase,
  clientPhrase,
  finishSentence,
  keyPhrase,
  type Sentence,
} from "../sentence.js";
import { computeReadBounds, FRESH, NOBODY } from "./per-read.js";

/** The reads of one node that missed the same write. */
export interface Miss {
  /** The first of these reads. A cas that succeeded counts as a read. */
  readonly read: Operation;
  /** The number of these reads. */
  readonly reads: number;
  /** The earliest completion of these reads. A later one may have overtaken the first. */
  readonly seenAt: number;
  /** The write that they missed. */
  readonly write: Operation;
  /**
   * The operation that shows that the value of the read had been written before `write`. Null if
   * the read returned the initial value.
   */
  readonly source: Operation | null;
  /**
   * For each node, the invocation of its last up-to-date read before `read`. A node is listed only
   * if that read began after `write` had completed.
   */
  readonly lastRight: ReadonlyMap<string | null, number>;
  /**
   * The invocation of the read with which the node caught up; null if a newer write came first, or
   * it never did.
   */
  readonly caughtUp: number | null;
  /**
   * What became of the write.
   * - kept: some node returned it later.
   * - overwritten: a newer write came first.
   * - missing: no later read was up to date.
   */
  readonly fate: "kept" | "overwritten" | "missing";
}

/**
 * Finds all misses, in the order of their first reads. Sound like `checkStaleness`, and linear in
 * the number of reads after it.
 */
export const findMisses = (history: History): readonly Miss[] =>
  registersOf(history)
    .flatMap((register) => (register.isForeign ? [] : findMissesOf(register)))
    .sort((a, b) => a.read.invoked - b.read.invoked);

/** A history may have a miss for every other read, and most of them share this map. */
const NO_NODES: Miss["lastRight"] = new Map();

/** A miss while the reads are gone through. */
type OpenMiss = { -readonly [Field in keyof Miss]: Miss[Field] };

function findMissesOf(register: Register): readonly Miss[] {
  const { overwriter, missed, inPlaceBy } = computeReadBounds(register);
  if (missed.every((position) => position === FRESH)) return [];

  const { reads, writes } = register;
  const sourceEnd = findLatestSources(register);

  // Group the stale reads by write and node. `freshByNode` has the position of each node's latest
  // up-to-date read.
  const missesByNode = new Map<string | null, Map<number, OpenMiss>>();
  const byPosition = new Map<number, OpenMiss>();
  const freshByNode = new Map<string | null, number>();
  for (const [at, read] of reads.entries()) {
    const node = findAnsweringNode(read);
    if (overwriter[at] === FRESH) freshByNode.set(node, at);
    if (missed[at] === FRESH) continue;

    const byWrite = missesByNode.get(node) ?? new Map<number, OpenMiss>();
    missesByNode.set(node, byWrite);
    const earlier = byWrite.get(missed[at]!);
    if (earlier !== undefined) {
      earlier.reads++;
      earlier.seenAt = Math.min(earlier.seenAt, endOf(read));
      continue;
    }

    const write = writes[missed[at]!]!;
    const lastRight = [...freshByNode]
      .map(([other, i]) => [other, reads[i]!.invoked] as const)
      .filter(([, invoked]) => invoked > endOf(write));
    const miss: OpenMiss = {
      read,
      reads: 1,
      seenAt: endOf(read),
      write,
      source: inPlaceBy[at] === NOBODY ? null : register.operation(inPlaceBy[at]!),
      lastRight: lastRight.length === 0 ? NO_NODES : new Map(lastRight),
      caughtUp: null,
      fate: "missing",
    };
    byWrite.set(missed[at]!, miss);
    byPosition.set(at, miss);
  }

  // Go backwards in the same way, to find the next read that was up to date after each miss.
  const found: Miss[] = [];
  freshByNode.clear();
  let nextFresh: number | undefined;
  for (let at = reads.length - 1; at >= 0; at--) {
    if (overwriter[at] === FRESH) {
      nextFresh = at;
      freshByNode.set(findAnsweringNode(reads[at]!), at);
    }
    const miss = byPosition.get(at);
    if (miss === undefined) continue;

    // An up-to-date read shows that the missed write was kept only if its value had been written
    // before the miss. Otherwise a newer write may have come first.
    const showsOldWrite = (position: number | undefined): boolean =>
      position !== undefined && sourceEnd[position]! < miss.read.invoked;
    const nextFreshAtNode = freshByNode.get(findAnsweringNode(miss.read));
    if (nextFresh !== undefined) miss.fate = showsOldWrite(nextFresh) ? "kept" : "overwritten";
    if (showsOldWrite(nextFreshAtNode)) miss.caughtUp = reads[nextFreshAtNode!]!.invoked;
    found.push(miss);
  }
  return found;
}

/**
 * For each read, the latest completion of the writes that it can have seen, or -1 if there are
 * none. Goes through the reads in order of completion, and adds the writes that had begun by then.
 */
function findLatestSources({
  readSpans,
  writeSpans,
  returned,
  written,
  valueCount,
}: Register): Float64Array {
  const latestEndByValue = new Float64Array(valueCount).fill(-1);
  const latest = new Float64Array(returned.length);
  const byEnd = Uint32Array.from(returned.keys()).sort(
    (a, b) => readSpans.end[a]! - readSpans.end[b]!,
  );

  let write = 0;
  for (const at of byEnd) {
    for (; write < written.length && writeSpans.start[write]! < readSpans.end[at]!; write++) {
      latestEndByValue[written[write]!] = Math.max(
        latestEndByValue[written[write]!]!,
        writeSpans.end[write]!,
      );
    }
    latest[at] = latestEndByValue[returned[at]!]!;
  }
  return latest;
}

/** Such as `Client 7 read k2 = nil from n3 after client 1's write of 2 had completed.` */
export function describeMiss(
  { read, write }: Pick<Miss, "read" | "write">,
  reader?: string,
): Sentence {
  const seen = formatShort(valueRead(read));
  const [from, to] = [valueRead(write), valueWritten(write)].map(formatShort);
  let missed: string;
  if (write.f === "cas") missed = `cas from ${from} to ${to}`;
  else if (write.value === null) missed = "delete";
  else missed = `write of ${to}`;

  return finishSentence([
    reader ?? clientPhrase(clientOf(read)),
    read.f === "cas" ? " replaced " : " read ",
    read.key === null ? seen : keyPhrase(read.key, ` = ${seen}`),
    ...(read.node === null
      ? []
      : [read.f === "cas" ? " on " : " from ", answeringNodePhrase(read)!]),
    " after ",
    clientPhrase(clientOf(write)),
    `'s ${missed} had completed`,
  ]);
}
