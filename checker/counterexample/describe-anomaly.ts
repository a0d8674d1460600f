/** Names an anomaly of transactions, and says what it means for the clients. */

import { canonical } from "../history/canonical.js";
import type { ExplainedAnomaly, ShownEdge, ShownTransaction } from "../isolation/details.js";
import type { Pattern } from "../pattern.js";
import {
  clientPhrase,
  finishSentence,
  keyPhrase,
  type Phrase,
  type Sentence,
} from "../sentence.js";
import { formatShort } from "./counterexample.js";

/** Common names of anomalies. Others are shown by their type. */
const ANOMALY_NAMES: { readonly [type: string]: Pattern } = {
  G0: "dirty write",
  G1a: "aborted read",
  G1b: "intermediate read",
  G1c: "circular information flow",
  "G-single": "read skew",
  "G-nonadjacent": "long fork",
  G2: "write skew",
  "lost-update": "lost update",
  internal: "inconsistent transaction",
};

const isOrder = ({ kind }: ShownEdge): boolean => kind === "realtime" || kind === "process";

/**
 * Finds the common name of an anomaly. A common name says more than Adya's type does, so it is used
 * only if the transactions show what it describes.
 */
export const nameAnomaly = (anomaly: ExplainedAnomaly): Pattern => {
  const { type, edges } = anomaly;
  if (edges.some(({ kind }) => kind === "rwp")) {
    return type === "G2" ? "predicate write skew" : "phantom";
  }
  if (edges.some(isOrder) && findStaleEdge(anomaly) !== null) return "stale read";
  if (isLostUpdate(anomaly)) return "lost update";
  if (!edges.some(isOrder)) return nameDependencyCycle(anomaly);

  const kinds = edges.map((edge) => (isOrder(edge) ? "order" : edge.kind)).sort();
  if (kinds.join() === "order,ww" && edges.some(({ unseenOrder }) => unseenOrder === "missing")) {
    return "lost append";
  }
  if (kinds.join() === "order,wr") return "read from the future";
  return kinds.join() === "order,rw,wr" && isInversion(edges)
    ? "new-old inversion"
    : "reordered transactions";
};

/** Names an anomaly that needs neither real time nor the order of a session. */
const nameDependencyCycle = ({ type, edges }: ExplainedAnomaly): Pattern => {
  const base = type.replace(/-(item|process|realtime)/g, "");

  // If each order of two writes has a cycle of its own, the type covers all these cycles, and the
  // cycles that are shown may be simpler than the type says. A missed write is an rw edge.
  const missed = edges.filter(({ kind }) => kind === "rw");
  const isShownByType: { readonly [type: string]: boolean } = {
    G2: missed.some(({ to }) => missed.some(({ from }) => from === to)),
    "G-nonadjacent": missed.length > 1,
    "G-single": missed.length > 0,
  };
  if (isShownByType[base] === false) return "dependency cycle";
  // The other types are named after their patterns, as "garbage-read" is.
  return ANOMALY_NAMES[base] ?? (type.replaceAll("-", " ") as Pattern);
};

/** Whether a transaction missed a write that an earlier transaction had read. */
const isInversion = (edges: readonly ShownEdge[]): boolean => {
  const missed = edges.find(({ kind }) => kind === "rw");
  const seen = edges.find(({ kind }) => kind === "wr");
  return missed?.to === seen?.from;
};

/**
 * The rw edge of a stale read: the only missed write of the cycle, provided that its writer had
 * committed before its reader began. Returns null if there is no such edge.
 */
export const findStaleEdge = ({ transactions, edges }: ExplainedAnomaly): ShownEdge | null => {
  const [edge, ...others] = edges.filter(({ kind }) => kind === "rw");
  if (edge === undefined || others.length > 0) return null;
  const [reader, writer] = [edge.from, edge.to].map((name) =>
    transactions.find((txn) => txn.name === name),
  );
  if (reader === undefined || writer?.type !== "ok") return null;

  const isOrderedDirectly = edges.some(
    (other) => isOrder(other) && other.from === edge.to && other.to === edge.from,
  );
  const endedBefore = (writer.completed ?? Number.POSITIVE_INFINITY) < (reader.invoked ?? -1);
  return isOrderedDirectly || endedBefore ? edge : null;
};

/**
 * Whether two transactions wrote one key, and one that had read the key overwrote the other's write
 * without having seen it.
 */
const isLostUpdate = ({ edges }: ExplainedAnomaly): boolean => {
  const kinds = new Set(edges.map(({ kind }) => kind));
  const hasOnlyRwAndWw = kinds.size === 2 && kinds.has("rw") && kinds.has("ww");
  if (!hasOnlyRwAndWw) return false;

  const txns = new Set(edges.flatMap(({ from, to }) => [from, to]));
  return txns.size === 2 && new Set(edges.map(({ key }) => canonical(key))).size === 1;
};

const overlap = (a: ShownTransaction, b: ShownTransaction): boolean =>
  a.invoked !== null &&
  b.invoked !== null &&
  a.invoked < (b.completed ?? -1) &&
  b.invoked < (a.completed ?? -1);

/** Longer cycles get the checker's own description. */
const CLAUSES_MAX = 4;

/** Says what happened and why. Also returns the edges that the two sentences describe. */
export function describeAnomaly(anomaly: ExplainedAnomaly): {
  readonly what: Sentence;
  readonly why: Sentence;
  readonly edges: readonly ShownEdge[];
} {
  const { transactions } = anomaly;
  const missedWrites = anomaly.edges.filter(({ kind }) => kind === "rw");
  // Which of two updates came first is unknown and does not matter: each missed the other.
  const edges = isLostUpdate(anomaly) && missedWrites.length === 2 ? missedWrites : anomaly.edges;

  const findTransaction = (name: string): ShownTransaction | undefined =>
    transactions.find((txn) => txn.name === name);
  const clients = new Set(transactions.map(({ process }) => process));
  const nameOf = (name: string): Phrase => {
    const process = findTransaction(name)?.process ?? 0;
    const text =
      clients.size === transactions.length ? `client ${process}` : `client ${process}'s ${name}`;
    return { kind: "client", id: String(process), text };
  };

  const forgotten = findForgottenWrite(anomaly);
  if (forgotten !== null) return { what: finishSentence(forgotten), why: [], edges };

  // The edges may form two alternative cycles, depending on the order of two writes. Only a single
  // short cycle is retold here, edge by edge.
  const isOneCycle =
    new Set(edges.map(({ from }) => from)).size === edges.length &&
    edges.every(({ to }, i) => to === edges[(i + 1) % edges.length]!.from);
  const clauses =
    isOneCycle && edges.length <= CLAUSES_MAX
      ? edges.map((edge) => describeEdge(edge, nameOf))
      : [];
  if (clauses.length < 2 || clauses.includes(null)) {
    return { what: finishSentence([anomaly.because]), why: [], edges };
  }

  const cycle = finishSentence(
    clauses.flatMap((clause, i) => (i === 0 ? clause! : ["; ", ...clause!])),
  );
  const [first, second] = edges
    .flatMap(({ from }) => findTransaction(from) ?? [])
    .sort((a, b) => a.name.localeCompare(b.name));
  const missedEachOther = edges.length <= 2 && edges.every(({ kind }) => kind === "rw");
  if (!missedEachOther || first === undefined || second === undefined) {
    return { what: cycle, why: [], edges };
  }

  const ran = ` ran ${overlap(first, second) ? "overlapping" : "two"} transactions, and each missed a write of the other`;
  return {
    what: finishSentence([nameOf(first.name), " and ", nameOf(second.name), ran]),
    why: cycle,
    edges,
  };
}

/** Describes a client that does not read its own earlier write. Returns null for other cases. */
const findForgottenWrite = ({ transactions, edges }: ExplainedAnomaly): Sentence | null => {
  const read = edges.find(({ kind }) => kind === "rw");
  if (read === undefined || edges.length !== 2 || !edges.some(({ kind }) => kind === "process")) {
    return null;
  }
  const { process = 0 } = transactions.find(({ name }) => name === read.from) ?? {};
  return [
    clientPhrase(process),
    " read ",
    keyPhrase(read.key),
    read.nextValue === null
      ? " without seeing that it had deleted it in an earlier transaction"
      : ` without ${formatShort(read.nextValue)}, which it had written itself in an earlier transaction`,
  ];
};

/**
 * Describes what an edge means for the clients. Returns null for kinds that need the checker's own
 * description.
 */
const describeEdge = (
  { kind, from, to, key, value, nextValue, unseenOrder }: ShownEdge,
  nameOf: (name: string) => Phrase,
): Sentence | null => {
  const keyName = keyPhrase(key);
  if (kind === "rw" && nextValue === null) {
    return [nameOf(from), " read ", keyName, " without seeing that ", nameOf(to), " deleted it"];
  }
  if (kind === "rw") {
    return [
      nameOf(from),
      " read ",
      keyName,
      ` without ${formatShort(nextValue)}, which `,
      nameOf(to),
      " wrote",
    ];
  }
  if (kind === "wr") {
    return [
      nameOf(to),
      ` read ${formatShort(value)} from `,
      keyName,
      ", which ",
      nameOf(from),
      " wrote",
    ];
  }
  if (unseenOrder === "inferred") return null;
  if (unseenOrder === "missing") {
    return [
      "a read of ",
      keyName,
      ` has ${formatShort(value)}, which `,
      nameOf(from),
      ` wrote, but lacks ${formatShort(nextValue)}, which `,
      nameOf(to),
      " wrote",
    ];
  }
  if (kind === "ww") {
    return [
      nameOf(to),
      ` wrote ${formatShort(nextValue)} to `,
      keyName,
      " after ",
      nameOf(from),
      `'s ${formatShort(value)}`,
    ];
  }

  if (kind === "realtime") return [nameOf(from), " had finished before ", nameOf(to), " began"];
  if (kind === "process") {
    return [nameOf(from), " came before ", nameOf(to), " in the same session"];
  }
  return null;
};
