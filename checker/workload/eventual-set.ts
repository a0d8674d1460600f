/**
 * Checks that every element of a set eventually reaches every node. Reads before that may lag
 * behind.
 */

import { formatCount } from "../base/text.js";
import { canonical } from "../history/canonical.js";
import type { Json } from "../history/event.js";
import { clientOf, type History, type Operation } from "../history/operation.js";
import { factsOf, type ListView, viewResultList } from "../history/operation-columns.js";
import { membersOf } from "../model/set.js";
import { isCutShort } from "../run/run-record.js";
import type { CheckResult } from "../verdict.js";
import {
  collectWitness,
  formatSample,
  locate,
  locateLongProof,
  SAMPLES_MAX,
  unknownVerdict,
} from "./evidence.js";
import { checkSetFull, type SetFullDetails } from "./set-full.js";

export interface EventualSetDetails extends SetFullDetails {
  /** For each node, the number of elements that its final read misses. */
  readonly missing: { readonly [node: string]: number };
}

/**
 * Runs `set-full` without the requirement that reads are up to date: elements that were never
 * added, or that occur twice in a read, are invalid.
 *
 * In addition, the last read of each process must contain every element that was acknowledged or
 * read before, if it was invoked after all additions had completed. This is a claim about the end
 * of the history, so the nodes need enough time before these reads. It is undecided for a run of
 * kvtest that was cut short, and if a node answered none of its final reads.
 */
export const checkEventualSet = (history: History): CheckResult<EventualSetDetails> => {
  const checker = "eventual-set";
  const setFull = checkSetFull(history, { linearizable: false });
  const adds = history.operations.filter(({ f }) => f === "add" || f === "broadcast");
  const reads = history.operations.filter(({ f, type }) => f === "read" && type === "ok");
  const known = collectKnownElements(adds, reads);
  const finalReads = findFinalReads(history, adds, reads);

  // An element that some node still has is not lost, whichever node was read last.
  const kept = new Set(finalReads.flatMap((read) => membersOf(read.result).map(canonical)));
  const gone = [...known].filter(([name]) => !kept.has(name)).map(([, value]) => value);

  const lostAt = adds
    .filter(({ type, value }) => type === "ok" && !kept.has(canonical(value)))
    .map(({ invoked }) => invoked);

  const incomplete = finalReads
    .map((op) => ({ op, missing: findMissing(op, known) }))
    .filter(({ missing }) => missing.length > 0);
  const byNode = new Map(incomplete.map(({ op, missing }) => [nameReader(op), missing]));

  const details: EventualSetDetails = {
    ...setFull.details,
    ...(finalReads.length === 0
      ? {}
      : { lostCount: gone.length, lostAt, lost: gone.slice(0, SAMPLES_MAX) }),
    missing: Object.fromEntries([...byNode].map(([node, missing]) => [node, missing.length])),
  };

  const hasOtherErrors = setFull.details.duplicatedCount + setFull.details.phantomCount > 0;
  if (isCutShort(history) && !hasOtherErrors) {
    const because = "the run ended before its final reads";
    return unknownVerdict(checker, because, { ...details, lostCount: 0, lostAt: [], lost: [] });
  }
  if (incomplete.length === 0) {
    const unanswered = describeUnansweredRead(history, finalReads);
    return setFull.status === "valid" && unanswered !== null
      ? unknownVerdict(checker, unanswered, details)
      : { ...setFull, checker, details };
  }

  const otherErrors = hasOtherErrors ? `. Also: ${setFull.because}` : "";

  // One missing element per node is proof enough.
  const shown = incomplete.slice(0, NODES_MAX);
  const lost = new Set(shown.map(({ missing }) => canonical(missing[0]!)));

  // An element that was never acknowledged is due only because some read has returned it.
  const sightings = [...lost]
    .filter((name) => !adds.some(({ type, value }) => type === "ok" && canonical(value) === name))
    .map((name) => reads.find((read) => hasElement(read, name))!);
  const proof = [
    ...shown.map(({ op }) => op),
    ...sightings,
    ...adds.filter(({ value }) => lost.has(canonical(value))),
  ];
  return {
    status: "invalid",
    checker,
    because: `${describeMissing(byNode)}${otherErrors}`,
    witness: collectWitness(proof),
    wholeProof: locateLongProof(proof),
    details,
  };
};

/**
 * The last read of each process, if it was invoked after all additions had completed. If the
 * history marks its final reads, only those count. `all` are the reads in order of invocation, and
 * `adds` are the operations that they must follow. A run that was cut short has no final reads.
 */
export const findFinalReads = (
  history: History,
  adds: readonly Operation[],
  all: readonly Operation[],
): readonly Operation[] => {
  if (isCutShort(history)) return [];

  const { finalReads } = factsOf(history);
  const reads = finalReads.size === 0 ? all : all.filter(({ invoked }) => finalReads.has(invoked));
  const lastAdd = adds.reduce(
    (last, { completed, invoked }) => Math.max(last, completed ?? invoked),
    -1,
  );

  const later = reads.filter(({ invoked }) => invoked > lastAdd);
  const lastByProcess = new Map(later.map((op) => [op.process, op]));
  return [...lastByProcess.values()];
};

export const nameReader = (read: Operation): string => read.node ?? `client ${clientOf(read)}`;

/**
 * Describes a read that is marked as final and did not succeed, if its reader has none among the
 * `answered` ones either. Nothing then shows that this reader caught up. Null if there is none.
 */
export function describeUnansweredRead(
  history: History,
  answered: readonly Operation[],
): string | null {
  const { finalReads } = factsOf(history);
  const readers = new Set(answered.map(nameReader));
  const read = history.operations.find(
    (op) =>
      op.f === "read" &&
      op.type !== "ok" &&
      finalReads.has(op.invoked) &&
      !readers.has(nameReader(op)),
  );
  if (read === undefined) return null;

  const outcome = read.error === null ? "has no result" : `ended with the error ${read.error}`;
  return `the final read of ${nameReader(read)} (${locate(history, read)}) ${outcome}, so nothing shows that it caught up`;
}

/** Elements that were acknowledged or read, by their canonical form. */
const collectKnownElements = (
  adds: readonly Operation[],
  reads: readonly Operation[],
): ReadonlyMap<string, Json> => {
  const elements = new Set(adds.filter(({ type }) => type === "ok").map(({ value }) => value));
  let previous: ListView = [];
  for (const read of reads) {
    const members = viewResultList(read) ?? [];
    for (let i = 0; i < members.length; i++) {
      const member = members.at(i)!;
      if (i >= previous.length || member !== previous.at(i)) elements.add(member);
    }
    previous = members;
  }
  return new Map([...elements].map((value) => [canonical(value), value]));
};

/** `name` is the canonical form of the element. */
function hasElement(read: Operation, name: string): boolean {
  const members = viewResultList(read) ?? [];
  for (let i = 0; i < members.length; i++) if (canonical(members.at(i)!) === name) return true;
  return false;
}

const findMissing = (read: Operation, known: ReadonlyMap<string, Json>): readonly Json[] => {
  const seen = new Set(membersOf(read.result).map(canonical));
  return [...known].filter(([name]) => !seen.has(name)).map(([, value]) => value);
};

/** The text of a verdict names this many nodes, and only counts the others. */
const NODES_MAX = 3;

const describeMissing = (byNode: ReadonlyMap<string, readonly Json[]>): string => {
  const nodes = [...byNode].map(
    ([node, missing]) =>
      `${node} never got ${formatCount(missing.length, "element")} (${formatSample(missing, 3)})`,
  );
  const more =
    nodes.length > NODES_MAX ? `; ${nodes.length - NODES_MAX} more nodes miss elements` : "";
  return nodes.slice(0, NODES_MAX).join("; ") + more;
};
