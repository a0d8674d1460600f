/**
 * Describes violations as data: who saw what, what was expected instead, and which fault caused it.
 *
 * A fault is named only if a recorded message proves it. Everything in here is a function of the history, the verdict
 * and the recorded messages.
 */

import { addTo } from "../../checker/base/lists.js";
import { formatCount } from "../../checker/base/text.js";
import { canonical } from "../../checker/history/canonical.js";
import type { Json } from "../../checker/history/event.js";
import { endOf, type Operation } from "../../checker/history/operation.js";
import { describeShape } from "../../checker/shapes.js";
import type { ExplainedAnomaly, ShownEdge, ShownTransaction } from "../../checker/isolation/details.js";
import type { Counterexample, ShownOperation } from "../../checker/linearizability/details.js";
import { isRefused } from "../../checker/model/answer.js";
import { describeStall } from "../../checker/run/convergence.js";
import { readRunRecord } from "../../checker/run/run-record.js";
import { describeExit, type SurvivalDetails } from "../../checker/run/survival.js";
import type { Verdict } from "../../checker/verdict.js";
import type { RecordedMessage } from "../core/message.js";
import {
  cutLinks,
  describeFaultsAround,
  describeLoss,
  faultPhrase,
  findLoss,
  hasStopped,
  isEffective,
  type MissedWrite,
  nodePhrase,
  operationsFrom,
  type Recording,
} from "./causes.js";
import { capitalize, formatDuration, formatJson, formatKey, toShownOperation, truncate } from "./chart/format.js";
import { collectFaults, endOfHistory, type RecordedFault } from "./chart/spans.js";
import { type CheckerDetails, readCheckerDetails } from "./findings.js";
import { findDelivery, type Proof } from "./messages.js";
import type { ReportInput } from "./report-input.js";
import type { Phrase, Sentence } from "./sentence.js";
import { selectWitness } from "./witness.js";

/** An operation of a client on a key. */
interface Access {
  /** Index of the invocation. */
  readonly operation: number;
  readonly client: number;
  readonly node: string | null;
  readonly value: Json;
}

/** The message that should have brought a write to a node, and what delayed it. */
interface Delivery {
  readonly from: string;
  readonly to: string;
  /** ns since the start of the run. */
  readonly sent: number;
  /** null: not before the end of the run. */
  readonly arrived: number | null;
  /** The fault that cut this link meanwhile; null if there was none. */
  readonly fault: { readonly id: string; readonly kind: string } | null;
}

export interface Violation {
  readonly checker: string;
  /** In two or three words: `stale read`, `lost write`, `write skew`. */
  readonly pattern: string;
  readonly key: string | null;
  /** Indexes of the invocations that prove it. */
  readonly operations: readonly number[];
  /** When it became visible, ns since the start of the run. */
  readonly time: number;
  readonly what: Sentence;
  /** Which fault, node or setting explains it; empty if nothing is known. */
  readonly why: Sentence;
  /** For a single wrong read: what it returned, and the write that it missed. */
  readonly observed: Access | null;
  readonly missed: Access | null;
  readonly delivery: Delivery | null;
}

/** The picture that the report draws for a violation. */
export type Picture =
  | {
      readonly kind: "path";
      readonly source: ShownOperation | null;
      readonly write: ShownOperation;
      readonly read: ShownOperation;
    }
  | { readonly kind: "intervals"; readonly operations: readonly ShownOperation[]; readonly omitted: number }
  | {
      readonly kind: "transactions";
      readonly transactions: readonly ShownTransaction[];
      readonly edges: readonly ShownEdge[];
    }
  | { readonly kind: "log"; readonly node: string; readonly lines: readonly string[] }
  | {
      readonly kind: "replicas";
      readonly replicas: readonly { readonly node: string; readonly value: string; readonly differs: boolean }[];
    };

export interface IllustratedViolation {
  readonly violation: Violation;
  readonly picture: Picture;
}

const VIOLATIONS_MAX = 20;

/**
 * Sorted by how easy they are to understand: first those explained by a message, then those with few operations, then
 * early ones.
 */
export const describeViolations = (input: ReportInput): readonly IllustratedViolation[] => {
  const { verdict, history, messages = [] } = input;
  const claimed = verdict.verdicts.filter(({ checker, status }) => {
    return status === "invalid" && verdict.claims.includes(checker);
  });
  if (claimed.length === 0) return [];
  const context: Context = {
    input,
    history,
    lostWrites: verdict.lostWrites?.count ?? null,
    messages,
    details: readCheckerDetails(verdict),
    faults: collectFaults(history),
  };
  return claimed
    .flatMap((each) => describeVerdict(each, context))
    .sort((a, b) => effortOf(a) - effortOf(b) || a.violation.time - b.violation.time)
    .slice(0, VIOLATIONS_MAX);
};

const effortOf = ({ violation, picture }: IllustratedViolation): number =>
  violation.operations.length +
  (violation.delivery === null ? 4 : violation.delivery.fault === null ? 2 : 0) +
  (violation.observed === null ? 4 : 0) +
  // The final state shows only the effect; operations show the cause.
  (picture.kind === "replicas" ? 8 : 0) -
  // A crash may be the cause of everything else.
  (picture.kind === "log" ? 8 : 0) -
  // So may changed data.
  (violation.checker === "intact" ? 16 : 0);

interface Context extends Recording {
  readonly input: ReportInput;
  readonly messages: readonly RecordedMessage[];
  readonly details: CheckerDetails;
}

const describeVerdict = (verdict: Verdict<unknown>, context: Context): readonly IllustratedViolation[] => {
  const { linearizable, isolation, converges, survived } = context.details;
  if (verdict.checker === "survived" && survived?.crashes.length) return survived.crashes.map(describeCrash);
  const found =
    verdict.checker === "linearizable"
      ? (linearizable?.counterexamples ?? [])
          .filter(({ operations }) => operations.length > 0)
          .map((each) => describeCounterexample(each, context))
      : verdict.checker === "isolation"
        ? (isolation?.anomalies ?? []).map((each) => describeAnomaly(each, context))
        : verdict.checker === "converges" && converges !== null
          ? describeDivergence({ ...converges, lost: [] }, context)
          : verdict.checker === "durable" && converges !== null
            ? describeDivergence({ ...converges, disagreements: [], phantoms: [] }, context)
            : [];
  const violations = found.length > 0 ? found : [describeWitness(verdict, context)];
  const { suspicion } = verdict;
  const prefix = context.input.config?.database.keyPrefix;
  return violations.map(({ violation, picture }) => {
    const { why, key } = violation;
    const doubt = suspicion === undefined ? [] : linkNames(suspicion.because, context, key);
    const [edge] = picture.kind === "transactions" ? picture.edges.filter((each) => each.key !== null) : [];
    const name = key ?? (edge === undefined ? null : formatKey(edge.key));
    const shape = describeShape(context.history, key);
    const stored = shape === null ? `key ${name} is` : `key ${shape}, and its name ends with`;
    const alias = prefix === undefined || name === null ? [] : [`In the database, ${stored} ${prefix}${name}.`];
    return { picture, violation: { ...violation, why: joinSentences(why, doubt, alias) } };
  });
};

/** The operations of a violation with their times, used to select messages. */
export const proofOf = ({ violation: { key, delivery }, picture }: IllustratedViolation): Proof => {
  if (picture.kind === "intervals") return { key, operations: picture.operations, delivery };
  if (picture.kind === "path")
    return { key, operations: [picture.source, picture.write, picture.read].flatMap((op) => op ?? []), delivery };
  if (picture.kind === "replicas" || picture.kind === "log") return { key, operations: [], delivery };
  const operations = picture.transactions.flatMap((txn): readonly ShownOperation[] => {
    const { invoked, completed, invokedTime, completedTime, process, type, value } = txn;
    // Some histories contain only the completions of transactions.
    const [start, event] = [invokedTime ?? completedTime, invoked ?? completed];
    if (start === null || event === null) return [];
    return [
      { invoked: event, completed, start, end: completedTime, process, node: null, type, f: "txn", key: null, value },
    ];
  });
  return { key, operations, delivery };
};

/* Registers and other single objects */

const describeCounterexample = (example: Counterexample, context: Context): IllustratedViolation => {
  const { key, operations } = example;
  const simple = findMissedWrite(example);
  if (simple === null) return describeAsChecked(example, context);
  const { read, write, sources } = simple;
  const keeper = findKeeper(read, write, context);
  if (keeper !== null) {
    const both = `${nameWrite(write)} and ${nameWrite(keeper)}`;
    const outcome = keeper.type === "ok" ? "both succeeded" : "overlapped (the outcome of the second is unknown)";
    const saw = `client ${read.process} ${read.f === "cas" ? "replaced" : "read"} ${show(seenBy(read))}`;
    const because = `${key === null ? "" : `key ${key}: `}${both} ${outcome}, and ${saw} after the first had completed`;
    const all = [...operations, keeper].sort((a, b) => a.invoked - b.invoked);
    return describeAsChecked({ key, because, operations: all, pattern: "lost update" }, context);
  }
  const value = writtenBy(write);
  const missed = findMissed({ key, value, write: write.invoked, read: read.invoked }, context);
  const loss = missed === null ? null : findLoss(missed, context);
  const delivery = findMessage(read, write, context);
  const leaders = findTwoLeaders(read, write, context);
  const faults = describeFaultsAround(operations, context, {
    suspect: read.node,
    // A node that returns the initial value has missed every write.
    since: sources.length === 0 ? 0 : undefined,
  });
  const cause = delivery === null ? faults : describeDelivery(delivery, write);
  const [source = null] = sources;
  // The picture has two nodes: one with all the writes, and one that answered from its own state.
  const isPath =
    delivery !== null &&
    context.input.config?.database.readsLocally === true &&
    operations.length === (source === null ? 2 : 3) &&
    (source === null || source.node === write.node);
  return {
    violation: {
      checker: "linearizable",
      pattern:
        leaders !== null ? "split brain" : loss !== null ? "lost write" : read.f === "cas" ? "stale cas" : "stale read",
      key,
      operations: operations.map(({ invoked }) => invoked),
      time: read.start,
      what: [
        client(read.process, "Client"),
        read.f === "cas" ? " replaced " : " read ",
        key === null ? show(seenBy(read)) : { kind: "key", id: key, text: `${key} = ${show(seenBy(read))}` },
        ...(read.node === null ? [] : [read.f === "cas" ? " on " : " from ", nodePhrase(read.node)]),
        " after ",
        client(write.process),
        `'s ${describeWrite(write)} had completed.`,
      ],
      why:
        leaders !== null
          ? joinSentences(
              [nodePhrase(leaders[0]), " and ", nodePhrase(leaders[1]), " both answered as the leader."],
              cause,
            )
          : loss !== null && missed !== null
            ? joinSentences(describeLoss(loss, missed), loss.crash === null ? cause : [])
            : cause,
      observed: accessOf(read, seenBy(read)),
      missed: accessOf(write, value),
      delivery,
    },
    picture: isPath ? { kind: "path", source, write, read } : { kind: "intervals", operations, omitted: 0 },
  };
};

const describeAsChecked = (
  { key, operations, pattern, because }: Counterexample,
  context: Context,
): IllustratedViolation => ({
  violation: {
    ...NOTHING_KNOWN,
    checker: "linearizable",
    pattern,
    key,
    operations: operations.map(({ invoked }) => invoked),
    time: Math.max(...operations.map(({ start }) => start)),
    what: linkNames(nameKey(because, key), context, key),
    why: describeFaultsAround(operations, context, { suspect: operations.at(-1)?.node }),
  },
  picture: { kind: "intervals", operations, omitted: 0 },
});

const describeWrite = (op: ShownOperation): string =>
  op.f === "cas" ? `cas from ${show(seenBy(op))} to ${show(writtenBy(op))}` : `write of ${show(op.value)}`;
const nameWrite = (op: ShownOperation): string => `client ${op.process}'s ${describeWrite(op)}`;

/** The checker begins with the key. That is needed only if the rest does not mention it. */
const nameKey = (because: string, key: string | null): string => {
  const rest = because.replace(/^key .{1,80}?: /, "");
  return key !== null && /\D/.test(key) && rest.split(/[\s",.:]+/).includes(key) ? rest : because;
};

const NOTHING_KNOWN = { observed: null, missed: null, delivery: null } as const;

/**
 * The counterexample as a read that missed a completed write, with the earlier writes of the value that it returned; null if
 * it is of another kind.
 */
const findMissedWrite = ({
  pattern,
  operations,
}: Counterexample): {
  readonly read: ShownOperation;
  readonly write: ShownOperation;
  readonly sources: readonly ShownOperation[];
} | null => {
  if (!["stale read", "stale cas"].includes(pattern)) return null;
  const read = operations.at(-1);
  if (read === undefined || read.f !== (pattern === "stale cas" ? "cas" : "read")) return null;
  const writes = operations.filter((op) => op !== read && (op.f === "write" || op.f === "cas"));
  const sources = writes.filter((op) => same(writtenBy(op), seenBy(read)));
  const write = writes.findLast(
    (op) => endOf(op) < read.invoked && sources.every((source) => endOf(source) < op.invoked),
  );
  return write === undefined ? null : { read, write, sources };
};

/**
 * A cas from the value that was read to itself, which had not completed before the write began. It changes no correct
 * register, so counterexamples leave it out. In a broken one it may have undone the write, and then the read was not stale.
 */
const findKeeper = (read: ShownOperation, write: ShownOperation, { history }: Context): ShownOperation | null => {
  const value = seenBy(read);
  const found = history.operations.find(
    (op) =>
      op.f === "cas" &&
      op.key === read.key &&
      op.type !== "fail" &&
      op.invoked !== read.invoked &&
      op.invoked < endOf(read) &&
      endOf(op) > write.invoked &&
      !isRefused(op) &&
      same(op.value, [value, value]),
  );
  return found === undefined ? null : toShownOperation(found);
};

/** `write`, `read`: indexes of invocations. */
const findMissed = (
  { key, value, write, read }: Pick<MissedWrite, "key" | "value"> & { readonly write: number; readonly read: number },
  context: Context,
): MissedWrite | null => {
  const [writer, reader] = [findOperation(write, context), findOperation(read, context)];
  return writer === null || reader === null ? null : { key, value, write: writer, read: reader };
};

const writtenBy = ({ f, value }: ShownOperation): Json =>
  (f === "cas" && Array.isArray(value) ? value[1] : value) as Json;
const seenBy = ({ f, value }: ShownOperation): Json => (f === "cas" && Array.isArray(value) ? value[0] : value) as Json;
const same = (a: Json, b: Json): boolean => canonical(a) === canonical(b);

/**
 * Finds two nodes that answered as leaders in turns: one before and after the other one accepted the write, and the other one
 * afterwards, without having been stopped in between. Only in modes in which only the leader answers.
 */
const findTwoLeaders = (
  read: ShownOperation,
  write: ShownOperation,
  { input: { config }, history, faults }: Context,
): readonly [string, string] | null => {
  const isLed = config?.database.onlyLeaderAnswers === true;
  if (!isLed || read.node === null || write.node === null || read.node === write.node) return null;
  const answers = history.operations.filter(({ type, f }) => type === "ok" && f !== "dump");
  const before = answers.find((op) => op.node === read.node && endOf(op) < write.invoked);
  const after = answers.find((op) => op.node === write.node && op.invoked > endOf(read));
  if (before === undefined || after === undefined) return null;
  const wasStopped = faults.some(
    (fault) => hasStopped(fault, write.node) && fault.begin.index > write.invoked && fault.begin.index < after.invoked,
  );
  return wasStopped ? null : [read.node, write.node];
};

/**
 * Finds the message that brought the write to the node that was read. Returns null if it is ambiguous, or arrived in
 * time.
 */
const findMessage = (read: ShownOperation, write: ShownOperation, context: Context): Delivery | null => {
  const { input, messages, faults } = context;
  if (read.node === null || write.node === null || read.key === null) return null;
  const value = writtenBy(write);
  const message = findDelivery(messages, {
    operation: write.invoked,
    key: read.key,
    value,
    from: write.node,
    to: read.node,
    before: read.start,
    // Another write of the same value at that time would have a message of the same content.
    isUnique: (until) =>
      !input.history.operations.some(
        (op) =>
          op.key === read.key &&
          op.invoked !== write.invoked &&
          op.type !== "fail" &&
          op.f !== "read" &&
          op.invokedTime <= until &&
          (op.type === "info" || (op.completedTime ?? Number.POSITIVE_INFINITY) >= write.start) &&
          same(writtenBy(toShownOperation(op)), value),
      ),
  });
  if (message === null) return null;
  const { from, to, sent, arrived } = message;
  const fault = faults.find(
    (each) =>
      isEffective(each) &&
      each.begin.time <= read.start &&
      (each.end?.time ?? Number.POSITIVE_INFINITY) >= Math.max(sent, read.start) &&
      cutLinks(each).some((link) => link.from === from && link.to === to),
  );
  return { from, to, sent, arrived, fault: fault === undefined ? null : { id: fault.id, kind: fault.kind } };
};

const describeDelivery = ({ from, to, sent, arrived, fault }: Delivery, write: ShownOperation): Sentence => {
  const subject: Sentence = [nodePhrase(to), " had not received that write: "];
  const late = arrived === null ? null : formatDuration((arrived - sent) / 1e6);
  if (fault !== null) {
    const effect =
      late === null
        ? " had cut the link, and its replication message never arrived."
        : ` held its replication message for ${late}.`;
    return [...subject, faultPhrase(fault), effect];
  }
  if (write.end !== null && sent > write.end)
    return [...subject, nodePhrase(from), " confirmed it before passing it on."];
  return [
    ...subject,
    late === null ? "its replication message never arrived." : `its replication message took ${late}.`,
  ];
};

/* Transactions */

/** Common names of anomalies. Others are shown by their type. */
const ANOMALY_NAMES: { readonly [type: string]: string } = {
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

/** The common names say more than Adya's types do, so each is used only if the transactions show it. */
const nameAnomaly = (anomaly: ExplainedAnomaly): string => {
  const { type, edges } = anomaly;
  if (edges.some(({ kind }) => kind === "rwp")) return type === "G2" ? "predicate write skew" : "phantom";
  if (edges.some(isOrder) && findStaleEdge(anomaly) !== null) return "stale read";
  if (isLostUpdate(anomaly)) return "lost update";
  if (!edges.some(isOrder)) {
    const base = type.replace(/-(item|process|realtime)/g, "");
    // If each order of two writes has a cycle of its own, the type covers them all, and the shown ones may be simpler.
    const missed = edges.filter(({ kind }) => kind === "rw");
    const isAdjacent = missed.some(({ to }) => missed.some(({ from }) => from === to));
    const isShown = { G2: isAdjacent, "G-nonadjacent": missed.length > 1, "G-single": missed.length > 0 }[base] ?? true;
    return isShown ? (ANOMALY_NAMES[base] ?? type.replaceAll("-", " ")) : "dependency cycle";
  }
  const kinds = edges.map((edge) => (isOrder(edge) ? "order" : edge.kind)).sort();
  if (kinds.join() === "order,wr") return "read from the future";
  return kinds.join() === "order,rw,wr" && isInversion(edges) ? "new-old inversion" : "reordered transactions";
};

/** A transaction missed a write that an earlier one had read. */
const isInversion = (edges: readonly ShownEdge[]): boolean => {
  const [missed, seen] = [edges.find(({ kind }) => kind === "rw"), edges.find(({ kind }) => kind === "wr")];
  return missed?.to === seen?.from;
};

/** The only missed write of a cycle, if it had been committed before the transaction that missed it began. */
const findStaleEdge = ({ transactions, edges }: ExplainedAnomaly): ShownEdge | null => {
  const [edge, ...others] = edges.filter(({ kind }) => kind === "rw");
  if (edge === undefined || others.length > 0) return null;
  const [reader, writer] = [edge.from, edge.to].map((name) => transactions.find((txn) => txn.name === name));
  if (reader === undefined || writer?.type !== "ok") return null;
  const isNext = edges.some((each) => isOrder(each) && each.from === edge.to && each.to === edge.from);
  return isNext || (writer.completed ?? Number.POSITIVE_INFINITY) < (reader.invoked ?? -1) ? edge : null;
};

/** Two transactions wrote one key, and one that had read the key overwrote the other's write without having seen it. */
const isLostUpdate = ({ edges }: ExplainedAnomaly): boolean =>
  new Set(edges.map(({ kind }) => kind)).size === 2 &&
  new Set(edges.flatMap(({ from, to }) => [from, to])).size === 2 &&
  new Set(edges.map(({ key }) => canonical(key))).size === 1 &&
  edges.every(({ kind }) => kind === "rw" || kind === "ww");

const overlap = (a: ShownTransaction, b: ShownTransaction): boolean =>
  a.invoked !== null && b.invoked !== null && a.invoked < (b.completed ?? -1) && b.invoked < (a.completed ?? -1);

const describeAnomaly = (anomaly: ExplainedAnomaly, context: Context): IllustratedViolation => {
  const { transactions } = anomaly;
  const missedWrites = anomaly.edges.filter(({ kind }) => kind === "rw");
  // Which of two updates came first is unknown and does not matter: each missed the other.
  const edges = isLostUpdate(anomaly) && missedWrites.length === 2 ? missedWrites : anomaly.edges;
  const named = (name: string): ShownTransaction | undefined => transactions.find((txn) => txn.name === name);
  const stale = findStaleEdge(anomaly);
  const missed =
    stale === null
      ? null
      : findMissed(
          {
            key: stale.key,
            value: stale.nextValue,
            write: named(stale.to)?.invoked ?? -1,
            read: named(stale.from)?.invoked ?? -1,
          },
          context,
        );
  const loss = missed === null ? null : findLoss(missed, context);
  const clients = new Set(transactions.map(({ process }) => process));
  const nameOf = (name: string): Phrase => {
    const process = transactions.find((txn) => txn.name === name)?.process ?? 0;
    const text = clients.size === transactions.length ? `client ${process}` : `client ${process}'s ${name}`;
    return { kind: "client", id: String(process), text };
  };
  // Two cycles are alternatives: which of them exists depends on the order of two writes.
  const isOneCycle = new Set(edges.map(({ from }) => from)).size === edges.length;
  const clauses = isOneCycle && edges.length <= CLAUSES_MAX ? edges.map((edge) => describeEdge(edge, nameOf)) : [];
  const isCycle = clauses.length > 1 && clauses.every((clause) => clause !== null);
  const joined = clauses.flatMap((clause, i) => [...(i === 0 ? [] : ["; "]), ...(clause ?? [])]);
  const isMutual =
    edges.length === 2 && edges.every(({ kind }, i) => kind === "rw" && edges[i]?.from === edges[1 - i]?.to);
  const [first, second] = edges.flatMap(({ from }) => named(from) ?? []).sort((a, b) => a.name.localeCompare(b.name));
  const forgotten = findForgottenWrite(anomaly);
  const what =
    forgotten !== null
      ? forgotten
      : isMutual && first !== undefined && second !== undefined
        ? [
            nameOf(first.name),
            " and ",
            nameOf(second.name),
            ` ran ${overlap(first, second) ? "overlapping" : "two"} transactions, and neither saw what the other wrote`,
          ]
        : isCycle
          ? joined
          : linkTransactions(anomaly.because, nameOf);
  return {
    violation: {
      ...NOTHING_KNOWN,
      checker: "isolation",
      pattern: loss === null ? nameAnomaly(anomaly) : "lost write",
      key: null,
      operations: transactions.flatMap(({ invoked, completed }) => invoked ?? completed ?? []),
      time: Math.max(0, ...transactions.map(({ invokedTime, completedTime }) => invokedTime ?? completedTime ?? 0)),
      what: startSentence([...what, "."]),
      why: joinSentences(
        isMutual
          ? startSentence([...joined, "."])
          : loss !== null && missed !== null
            ? describeLoss(loss, missed)
            : isCycle && forgotten === null
              ? [`No order of these ${transactions.length} transactions explains that.`]
              : [],
        describeLevels(context),
      ),
    },
    picture: { kind: "transactions", transactions, edges },
  };
};

const CLAUSES_MAX = 4;

/** A client that does not read its own earlier write. */
const findForgottenWrite = ({ transactions, edges }: ExplainedAnomaly): Sentence | null => {
  const read = edges.find(({ kind }) => kind === "rw");
  if (read === undefined || edges.length !== 2 || !edges.some(({ kind }) => kind === "process")) return null;
  const { process = 0 } = transactions.find(({ name }) => name === read.from) ?? {};
  return [
    client(process, "Client"),
    " read ",
    keyPhrase(formatKey(read.key)),
    read.nextValue === null
      ? " without seeing that it had deleted it in an earlier transaction"
      : ` without ${show(read.nextValue)}, which it had written itself in an earlier transaction`,
  ];
};

/** Describes what an edge means for the clients. Returns null for kinds that need the checker's own description. */
const describeEdge = (
  { kind, from, to, key, value, nextValue }: ShownEdge,
  nameOf: (name: string) => Phrase,
): Sentence | null => {
  const on: Phrase = { kind: "key", id: typeof key === "string" ? key : JSON.stringify(key), text: formatKey(key) };
  if (kind === "rw" && nextValue === null)
    return [nameOf(from), " read ", on, " without seeing that ", nameOf(to), " deleted it"];
  if (kind === "rw") return [nameOf(from), " read ", on, ` without ${show(nextValue)}, which `, nameOf(to), " wrote"];
  if (kind === "wr") return [nameOf(to), ` read ${show(value)} from `, on, ", which ", nameOf(from), " wrote"];
  if (kind === "ww")
    return [nameOf(to), ` wrote ${show(nextValue)} to `, on, " after ", nameOf(from), `'s ${show(value)}`];
  if (kind === "realtime") return [nameOf(from), " had finished before ", nameOf(to), " began"];
  if (kind === "process") return [nameOf(from), " came before ", nameOf(to), " in the same session"];
  return null;
};

const linkTransactions = (text: string, nameOf: (name: string) => Phrase): Sentence =>
  text.split(/\b(T\d+)\b/).map((part, i) => (i % 2 === 1 ? nameOf(part) : part));

const describeLevels = ({ details: { isolation } }: Context): Sentence => {
  const [refuted] = isolation?.not ?? [];
  const [possible] = isolation?.strongest ?? [];
  if (refuted === undefined) return [];
  return [
    `The run rules out ${levelName(refuted)}${possible === undefined ? "" : `, but not ${levelName(possible)}`}.`,
  ];
};

/** `strong-serializable` is better known as strict serializable. */
export const levelName = (name: string): string =>
  name.replace(/^strong-serializable$/, "strict-serializable").replaceAll("-", " ");

/* Nodes */

const describeCrash = (exit: SurvivalDetails["crashes"][number]): IllustratedViolation => ({
  violation: {
    ...NOTHING_KNOWN,
    checker: "survived",
    pattern: exit.state === "running" ? "crash" : "no restart",
    key: null,
    operations: [],
    time: exit.time,
    what: [nodePhrase(exit.node), `${describeExit(exit).slice(exit.node.length)}.`],
    why: [`Its log ${exit.log.length === 0 ? "has no new line" : `is logs/${exit.node}.log`}.`],
  },
  picture: { kind: "log", node: exit.node, lines: exit.log },
});

/* Replicas */

const DISAGREEMENTS_MAX = 5;
/** A longer common beginning of the states is left out. */
const COMMON_MAX = 16;

const describeDivergence = (
  { disagreements, lost, phantoms, finalState }: NonNullable<CheckerDetails["converges"]>,
  context: Context,
): readonly IllustratedViolation[] => {
  const { history } = context.input;
  const time = endOfHistory({ ...history, operations: history.operations.filter(({ f }) => f !== "dump") });
  const replicasOf = (key: string): Picture => {
    const values = [...disagreements, ...finalState].find((each) => each.key === key)?.values ?? {};
    const whole = Object.values(values).map((held) => held?.map((one) => JSON.stringify(one)).join(", ") ?? "");
    // Long lists differ only after a common beginning, which would hide the difference.
    const same = (whole[0] ?? "").split("").findIndex((unit, i) => whole.some((text) => text[i] !== unit));
    const from = same < COMMON_MAX ? 0 : (whole[0] ?? "").lastIndexOf(",", same - 1) + 1;
    const texts = Object.entries(values).map(([name, held], i) => [
      name,
      held === null ? "nothing" : from > 0 ? `…${truncate(whole[i]!.slice(from), 24)}` : held.map(show).join(", "),
    ]);
    const counts = new Map<string, number>();
    for (const [, text = ""] of texts) counts.set(text, (counts.get(text) ?? 0) + 1);
    const most = Math.max(...counts.values());
    return {
      kind: "replicas",
      replicas: texts.map(([name = "", value = ""]) => ({
        node: name,
        value,
        differs: counts.size > 1 && (counts.get(value) !== most || most === 1),
      })),
    };
  };
  const wait = readRunRecord(history)?.wait ?? null;
  const why = wait?.outcome === "stalled" ? [describeStall(wait)] : [];
  const base = { ...NOTHING_KNOWN, checker: "converges", time, why: [] } as const;
  return [
    ...lost.slice(0, DISAGREEMENTS_MAX).map(({ key, value, invoked }): IllustratedViolation => {
      const op = findOperation(invoked, context);
      const who = op === null ? ["A client"] : [client(op.process, "Client")];
      const what = [
        ...who,
        ` wrote ${show(value)} to `,
        keyPhrase(key),
        ", and the write was confirmed. No replica has it.",
      ];
      const missed = op === null ? null : accessOf(toShownOperation(op), value);
      return {
        violation: { ...base, checker: "durable", pattern: "lost write", key, operations: [invoked], what, missed },
        picture: replicasOf(key),
      };
    }),
    ...disagreements.slice(0, DISAGREEMENTS_MAX).map(({ key }): IllustratedViolation => {
      const picture = replicasOf(key);
      const held = picture.kind === "replicas" ? picture.replicas : [];
      const what: Sentence = [
        "The replicas still disagree on ",
        keyPhrase(key),
        " at the end of the run: ",
        ...describeValues(held),
        ".",
      ];
      return { violation: { ...base, pattern: "diverged replicas", key, operations: [], what, why }, picture };
    }),
    ...phantoms.slice(0, DISAGREEMENTS_MAX).map(
      ({ key, value, node: at }): IllustratedViolation => ({
        violation: {
          ...base,
          pattern: "value never written",
          key,
          operations: [],
          what: [
            nodePhrase(at),
            " holds ",
            { kind: "key", id: key, text: `${key} = ${show(value)}` },
            ", which no client wrote.",
          ],
        },
        picture: replicasOf(key),
      }),
    ),
  ];
};

/** `n2 has 392; n1 and n3 have 394`: the rarest value first. */
const describeValues = (replicas: readonly { readonly node: string; readonly value: string }[]): Sentence => {
  const byValue = new Map<string, string[]>();
  for (const { node: name, value } of replicas) addTo(byValue, value, name);
  return [...byValue]
    .sort(([, a], [, b]) => a.length - b.length)
    .flatMap(([value, names], i) => [
      i === 0 ? "" : "; ",
      ...names.flatMap((name, j) => [j === 0 ? "" : j === names.length - 1 ? " and " : ", ", nodePhrase(name)]),
      ` ${names.length === 1 ? "has" : "have"} ${value}`,
    ]);
};

/* Everything else: the checker's own sentence, and the operations that it mentions */

const PATTERNS: { readonly [checker: string]: string } = {
  intact: "changed data",
  fresh: "stale read",
  recovered: "no service",
  consistency: "consistency model violated",
  echo: "wrong reply",
  kafka: "wrong messages",
  protocol: "protocol violated",
  bank: "wrong total",
  queue: "queue out of order",
  "total-queue": "wrong elements",
  counter: "wrong count",
  "pn-counter": "wrong count",
  "eventual-counter": "wrong count",
  set: "wrong elements",
  "set-full": "wrong elements",
  "eventual-set": "wrong elements",
  "long-fork": "long fork",
  "causal-reverse": "write visible before its cause",
  monotonic: "value that went back",
  "unique-ids": "duplicate id",
  watch: "wrong changes",
  lock: "two holders, or wrong tokens",
  log: "wrong messages",
  available: "too many failures",
};

const describeWitness = (verdict: Verdict<unknown>, context: Context): IllustratedViolation => {
  const { checker } = verdict;
  const { operations, omitted } = selectWitness(context.input.history.operations, verdict);
  const shown = operations.map(toShownOperation);
  const keys = new Set(shown.map(({ key }) => key));
  const [key = null] = keys.size === 1 ? keys : [];
  return {
    violation: {
      ...NOTHING_KNOWN,
      checker,
      pattern:
        PATTERNS[checker] ??
        (/[<>=]|^converges within /.test(checker)
          ? "limit missed"
          : checker.includes(" ")
            ? "violated"
            : `not ${checker}`),
      key,
      operations: shown.map(({ invoked }) => invoked),
      time: Math.max(0, ...shown.map(({ start }) => start)),
      what: linkNames(verdict.because, context, key),
      why: describeFaultsAround(shown, context),
    },
    picture: { kind: "intervals", operations: shown, omitted },
  };
};

/* Sentences */

const client = (process: number, word = "client"): Phrase => ({
  kind: "client",
  id: String(process),
  text: `${word} ${process}`,
});
const keyPhrase = (key: string): Phrase => ({ kind: "key", id: key, text: key });
const accessOf = ({ invoked, process, node: at }: ShownOperation, value: Json): Access => {
  return { operation: invoked, client: process, node: at, value };
};
const show = (value: Json): string => (value === null ? "nil" : formatJson(value, 24));

const findOperation = (invoked: number, { history }: Context): Operation | null => {
  const [op] = operationsFrom(history, invoked);
  return op?.invoked === invoked ? op : null;
};

const joinSentences = (...sentences: readonly Sentence[]): Sentence =>
  sentences.filter(({ length }) => length > 0).flatMap((sentence, i) => (i === 0 ? sentence : [" ", ...sentence]));

/** Turns `client 7`, node names and the key into references. */
export const linkNames = (text: string, { input }: Pick<Context, "input">, key: string | null): Sentence => {
  const nodes = new Set(input.config?.nodes);
  const parts = text.split(/(\bclient \d+\b|"[^"\s]{1,40}"|\b[\w.-]+\b)/i);
  const phrases = parts.map((part): Phrase => {
    const [, process] = /^client (\d+)$/i.exec(part) ?? [];
    if (process !== undefined) return { kind: "client", id: process, text: part };
    if (nodes.has(part)) return nodePhrase(part);
    const name = part.replaceAll('"', "");
    return key !== null && name === key && /\D/.test(name) ? keyPhrase(name) : part;
  });
  return startSentence(/[.!?]$/.test(text) ? phrases : [...phrases, "."]);
};

/** Capitalizes the first word, and joins adjacent texts. */
const startSentence = (phrases: Sentence): Sentence => {
  const joined: Phrase[] = [];
  for (const phrase of phrases) {
    const last = joined.at(-1);
    if (phrase === "") continue;
    if (typeof phrase === "string" && typeof last === "string") joined[joined.length - 1] = last + phrase;
    else if (typeof phrase !== "string" && phrase.kind === "client" && typeof last === "string" && last.endsWith(". "))
      joined.push({ ...phrase, text: capitalize(phrase.text) });
    else joined.push(phrase);
  }
  const [first, ...rest] = joined;
  if (first === undefined) return [];
  if (typeof first === "string") return [capitalize(first), ...rest];
  return [first.kind === "client" ? { ...first, text: capitalize(first.text) } : first, ...rest];
};

/** `3 faults`, for sentences about a whole run. */
export const countFaults = (faults: readonly RecordedFault[]): string => {
  const kinds = new Set(faults.map(({ kind }) => kind));
  const [kind = "fault"] = kinds;
  return formatCount(faults.length, kinds.size === 1 ? kind : "fault");
};
