/**
 * Describes violations as data: who saw what, what was expected instead, and which fault caused it.
 *
 * A fault is named only if a recorded message proves it. Everything in here is a function of the history, the verdict
 * and the recorded messages.
 */

import { canonical } from "../../checker/history/canonical.js";
import type { Json } from "../../checker/history/event.js";
import type { Operation } from "../../checker/history/operation.js";
import type { ExplainedAnomaly, ShownEdge, ShownTransaction } from "../../checker/isolation/details.js";
import type { Counterexample, ShownOperation } from "../../checker/linearizability/details.js";
import type { Verdict } from "../../checker/verdict.js";
import type { RecordedMessage } from "../config/message.js";
import { capitalize, formatDuration, formatJson, formatKey, toShownOperation } from "./chart/format.js";
import { formatCount } from "../../checker/base/text.js";
import { collectFaults, endOfHistory, type RecordedFault } from "./chart/spans.js";
import { type CheckerDetails, readCheckerDetails } from "./findings.js";
import { findDelivery, type Proof } from "./messages.js";
import type { ReportInput } from "./report-input.js";
import type { Phrase, Sentence } from "./sentence.js";
import { selectWitness } from "./witness.js";
import { definitionOf } from "../workload/workload.js";
import { addTo } from "../../checker/base/lists.js";
import { describeStall } from "../../checker/run/convergence.js";
import { readRunRecord } from "../../checker/run/run-record.js";
import { describeExit, type SurvivalDetails } from "../../checker/run/survival.js";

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
  const { verdict, history, schedule, messages = [] } = input;
  const claimed = verdict.verdicts.filter(({ checker, status }) => {
    return status === "invalid" && verdict.claims.includes(checker);
  });
  if (claimed.length === 0) return [];
  const context: Context = {
    input,
    messages,
    details: readCheckerDetails(verdict),
    faults: collectFaults(history, schedule),
    byIndex: new Map(),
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
  (picture.kind === "log" ? 8 : 0);

interface Context {
  readonly input: ReportInput;
  readonly messages: readonly RecordedMessage[];
  readonly details: CheckerDetails;
  readonly faults: readonly RecordedFault[];
  readonly byIndex: Map<number, Operation>;
}

const describeVerdict = (verdict: Verdict<unknown>, context: Context): readonly IllustratedViolation[] => {
  const { linearizable, isolation, converges, survived } = context.details;
  if (verdict.checker === "survived" && survived !== null) return survived.crashes.map(describeCrash);
  const found =
    verdict.checker === "linearizable"
      ? (linearizable?.counterexamples ?? [])
          .filter(({ operations }) => operations.length > 0)
          .map((each) => describeCounterexample(each, context))
      : verdict.checker === "isolation"
        ? (isolation?.anomalies ?? []).map((each) => describeAnomaly(each, context))
        : verdict.checker === "converges" && converges !== null
          ? describeDivergence(converges, context)
          : [];
  const violations = found.length > 0 ? found : [describeWitness(verdict, context)];
  const { suspicion } = verdict;
  if (suspicion === undefined) return violations;
  return violations.map(({ violation, picture }) => {
    const doubt = linkNames(suspicion.because, context, violation.key);
    return { picture, violation: { ...violation, why: [...violation.why, " ", ...doubt] } };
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
  if (simple === null) {
    return {
      violation: {
        ...NOTHING_KNOWN,
        checker: "linearizable",
        pattern: example.pattern,
        key,
        operations: operations.map(({ invoked }) => invoked),
        time: Math.max(...operations.map(({ start }) => start)),
        what: linkNames(nameKey(example.because, key), context, key),
        why: describeActiveFaults(operations, context),
      },
      picture: { kind: "intervals", operations, omitted: 0 },
    };
  }
  const { read, write, source } = simple;
  const delivery = findMessage(read, write, context);
  const value = writtenBy(write);
  const leaders = delivery === null ? findTwoLeaders(read, write, context) : null;
  // In other modes a node asks other nodes before it replies, so its own state is not what the client saw.
  const isLocal = context.input.config?.database.readsLocally === true;
  return {
    violation: {
      checker: "linearizable",
      pattern:
        leaders !== null
          ? "split brain"
          : isLost(write, read, context)
            ? "lost write"
            : read.f === "cas"
              ? "stale cas"
              : "stale read",
      key,
      operations: operations.map(({ invoked }) => invoked),
      time: read.start,
      what: [
        client(read.process, "Client"),
        read.f === "cas" ? " replaced " : " read ",
        key === null ? show(seenBy(read)) : { kind: "key", id: key, text: `${key} = ${show(seenBy(read))}` },
        ...(read.node === null ? [] : [" from ", node(read.node)]),
        " after ",
        client(write.process),
        `'s write of ${show(value)} had completed.`,
      ],
      why:
        leaders !== null
          ? [
              node(leaders[0]),
              " and ",
              node(leaders[1]),
              " both answered as the leader. ",
              ...describeActiveFaults([write], context),
            ]
          : delivery === null
            ? describeActiveFaults([read], context)
            : describeDelivery(delivery, write),
      observed: accessOf(read, seenBy(read)),
      missed: accessOf(write, value),
      delivery,
    },
    picture:
      delivery !== null && isLocal
        ? { kind: "path", source, write, read }
        : { kind: "intervals", operations, omitted: 0 },
  };
};

/** The checker begins with the key. That is needed only if the rest does not mention it. */
const nameKey = (because: string, key: string | null): string => {
  const rest = because.replace(/^key .{1,80}?: /, "");
  return key !== null && /\D/.test(key) && rest.split(/[\s",.:]+/).includes(key) ? rest : because;
};

const NOTHING_KNOWN = { observed: null, missed: null, delivery: null } as const;

/** The counterexample as a read that missed a completed write; null if it is of another kind. */
const findMissedWrite = ({
  pattern,
  operations,
}: Counterexample): {
  readonly read: ShownOperation;
  readonly write: ShownOperation;
  readonly source: ShownOperation | null;
} | null => {
  if (!["stale read", "stale cas"].includes(pattern)) return null;
  const read = operations.at(-1);
  if (read === undefined || (read.f !== "read" && read.f !== "cas")) return null;
  const writes = operations.filter((op) => op !== read && (op.f === "write" || op.f === "cas"));
  const write = writes.findLast(({ end, type }) => type === "ok" && end !== null && end <= read.start);
  if (write === undefined || same(writtenBy(write), seenBy(read))) return null;
  return { read, write, source: writes.find((op) => op !== write && same(writtenBy(op), seenBy(read))) ?? null };
};

const writtenBy = ({ f, value }: ShownOperation): Json =>
  (f === "cas" && Array.isArray(value) ? value[1] : value) as Json;
const seenBy = ({ f, value }: ShownOperation): Json => (f === "cas" && Array.isArray(value) ? value[0] : value) as Json;
const same = (a: Json, b: Json): boolean => canonical(a) === canonical(b);

/**
 * No later read returned the write, and the last one still returned the previous value. A single read may just be
 * stale.
 */
const isLost = (write: ShownOperation, read: ShownOperation, { input }: Context): boolean => {
  const reads = input.history.operations.filter(
    (op) =>
      op.key === write.key && op.type === "ok" && op.f === "read" && op.invoked > (write.completed ?? write.invoked),
  );
  const last = reads.at(-1);
  return (
    reads.length > 1 &&
    last !== undefined &&
    same(last.result, seenBy(read)) &&
    !reads.some(({ result }) => same(result, writtenBy(write)))
  );
};

/**
 * Finds two nodes that answered as leaders in turns: one was read before and after the other one accepted the write,
 * and the other one was read afterwards. Only in modes in which only the leader answers.
 */
const findTwoLeaders = (
  read: ShownOperation,
  write: ShownOperation,
  { input: { config, history } }: Context,
): readonly [string, string] | null => {
  const isLed = config?.database.onlyLeaderAnswers === true;
  if (!isLed || read.node === null || write.node === null || read.node === write.node) return null;
  const answered = (name: string | null, from: number, to: number): boolean =>
    history.operations.some(
      (op) =>
        op.node === name &&
        op.type === "ok" &&
        op.f !== "dump" &&
        op.invokedTime >= from &&
        (op.completedTime ?? to) < to,
    );
  const end = read.end ?? read.start;
  const isInTurns = answered(read.node, 0, write.start) && answered(write.node, end, Number.POSITIVE_INFINITY);
  return isInTurns ? [read.node, write.node] : null;
};

/**
 * Finds the message that brought the write to the node that was read. Returns null if it is ambiguous, or arrived in
 * time.
 */
const findMessage = (read: ShownOperation, write: ShownOperation, context: Context): Delivery | null => {
  const { input, messages, faults } = context;
  if (read.node === null || read.key === null) return null;
  const value = writtenBy(write);
  const message = findDelivery(messages, {
    operation: write.invoked,
    key: read.key,
    value,
    to: read.node,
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
  if (message === null || (message.arrived !== null && message.arrived <= read.start)) return null;
  const { from, to, sent, arrived } = message;
  const fault = faults.find(
    (each) =>
      each.begin.time <= (arrived ?? Number.POSITIVE_INFINITY) &&
      (each.end?.time ?? Number.POSITIVE_INFINITY) >= sent &&
      cutLinks(each).some((link) => link.from === from && link.to === to),
  );
  return { from, to, sent, arrived, fault: fault === undefined ? null : { id: fault.id, kind: fault.kind } };
};

/** Directed links that a partition cut, as recorded. */
export const cutLinks = ({ done }: RecordedFault): readonly { readonly from: string; readonly to: string }[] => {
  const grudge = isRecord(done) ? done["grudge"] : null;
  if (!isRecord(grudge)) return [];
  return Object.entries(grudge).flatMap(([to, senders]) =>
    Array.isArray(senders) ? senders.filter((from) => typeof from === "string").map((from) => ({ from, to })) : [],
  );
};

const isRecord = (json: Json | undefined): json is { readonly [name: string]: Json } =>
  typeof json === "object" && json !== null && !Array.isArray(json);

const describeDelivery = ({ from, to, sent, arrived, fault }: Delivery, write: ShownOperation): Sentence => {
  const subject: Sentence = [node(to), " had not received that write: "];
  const late = arrived === null ? null : formatDuration((arrived - sent) / 1e6);
  if (fault !== null) {
    const cause = { kind: "fault", id: fault.id, text: `${fault.kind} ${fault.id}` } as const;
    return [
      ...subject,
      cause,
      late === null ? " dropped its replication message." : ` held its replication message for ${late}.`,
    ];
  }
  if (write.end !== null && sent > write.end) return [...subject, node(from), " confirmed it before passing it on."];
  return [
    ...subject,
    late === null ? "its replication message never arrived." : `its replication message took ${late}.`,
  ];
};

/** Without a message there is no proof that a fault caused it, only that it was active. */
const describeActiveFaults = (operations: readonly ShownOperation[], { faults }: Context): Sentence => {
  const at = Math.max(...operations.map(({ start }) => start));
  const index = Math.max(...operations.map(({ invoked }) => invoked));
  // In a history without times, all events have the same.
  const isBefore = (event: RecordedFault["begin"]): boolean => (event.time - at || event.index - index) < 0;
  const active = faults.filter(({ begin, end }) => isBefore(begin) && (end === null || !isBefore(end)));
  const [first] = active;
  if (first === undefined) return [];
  return [{ kind: "fault", id: first.id, text: `${capitalize(first.kind)} ${first.id}` }, " was active at the time."];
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

const describeAnomaly = (anomaly: ExplainedAnomaly, context: Context): IllustratedViolation => {
  const { type, transactions, edges } = anomaly;
  const base = type.replace(/-(process|realtime)$/, "").replace(/-item$/, "");
  const isStale = base === "G-single" && type !== base && type !== "G-single-item";
  const pattern = isStale ? "stale read" : (ANOMALY_NAMES[base] ?? type.replaceAll("-", " "));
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
  const isMutual = transactions.length === 2 && edges.length === 2 && edges.every(({ kind }) => kind === "rw");
  const [first = "", second = ""] = transactions.map(({ name }) => nameOf(name));
  const forgotten = findForgottenWrite(anomaly);
  const what =
    forgotten !== null
      ? forgotten
      : isMutual
        ? [first, " and ", second, " ran overlapping transactions, and neither saw what the other wrote"]
        : isCycle
          ? joined
          : linkTransactions(anomaly.because, nameOf);
  return {
    violation: {
      ...NOTHING_KNOWN,
      checker: "isolation",
      pattern,
      key: null,
      operations: transactions.flatMap(({ invoked, completed }) => invoked ?? completed ?? []),
      time: Math.max(0, ...transactions.map(({ invokedTime, completedTime }) => invokedTime ?? completedTime ?? 0)),
      what: startSentence([...what, "."]),
      why: [
        ...(isMutual ? startSentence([...joined, ". "]) : []),
        ...(isCycle && !isMutual && forgotten === null
          ? [`No order of these ${transactions.length} transactions explains that. `]
          : []),
        ...describeLevels(context),
      ],
    },
    picture: { kind: "transactions", transactions, edges },
  };
};

const CLAUSES_MAX = 4;

/** A client that does not read its own earlier write. */
const findForgottenWrite = ({ transactions, edges }: ExplainedAnomaly): Sentence | null => {
  const read = edges.find(({ kind }) => kind === "rw");
  const [{ process } = { process: 0 }] = transactions;
  if (read === undefined || edges.length !== 2 || !edges.some(({ kind }) => kind === "process")) return null;
  return [
    client(process, "Client"),
    " read ",
    keyPhrase(formatKey(read.key)),
    ` without ${show(read.nextValue)}, which it had written itself in an earlier transaction`,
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
    what: [node(exit.node), `${describeExit(exit).slice(exit.node.length)}.`],
    why: [`Its log ${exit.log.length === 0 ? "has no new line" : `is logs/${exit.node}.log`}.`],
  },
  picture: { kind: "log", node: exit.node, lines: exit.log },
});

/* Replicas */

const DISAGREEMENTS_MAX = 5;

const describeDivergence = (
  { disagreements, lost, phantoms, finalState }: NonNullable<CheckerDetails["converges"]>,
  context: Context,
): readonly IllustratedViolation[] => {
  const { history } = context.input;
  const time = endOfHistory({ ...history, operations: history.operations.filter(({ f }) => f !== "dump") });
  const replicasOf = (key: string): Picture => {
    const values = [...disagreements, ...finalState].find((each) => each.key === key)?.values ?? {};
    const texts = Object.entries(values).map(([name, held]) => [
      name,
      held === null ? "nothing" : held.map(show).join(", "),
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
  const why = wait?.outcome === "stalled" ? [describeStall(wait.waitedMs)] : [];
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
        violation: { ...base, pattern: "lost write", key, operations: [invoked], what, missed },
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
            node(at),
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
      ...names.flatMap((name, j) => [j === 0 ? "" : j === names.length - 1 ? " and " : ", ", node(name)]),
      ` ${names.length === 1 ? "has" : "have"} ${value}`,
    ]);
};

/* Everything else: the checker's own sentence, and the operations that it mentions */

const PATTERNS: { readonly [checker: string]: string } = {
  fresh: "stale read",
  consistency: "consistency model violated",
  "k-atomic": "reads of old versions",
  echo: "wrong reply",
  kafka: "wrong messages",
  protocol: "protocol violated",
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
        definitionOf({ name: checker })?.violation ??
        (checker.includes(" ") ? "limit missed" : `not ${checker}`),
      key,
      operations: shown.map(({ invoked }) => invoked),
      time: Math.max(0, ...shown.map(({ start }) => start)),
      what: linkNames(verdict.because, context, key),
      why: shown.length === 0 ? [] : describeActiveFaults(shown, context),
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
const node = (name: string): Phrase => ({ kind: "node", id: name, text: name });
const keyPhrase = (key: string): Phrase => ({ kind: "key", id: key, text: key });
const accessOf = ({ invoked, process, node: at }: ShownOperation, value: Json): Access => {
  return { operation: invoked, client: process, node: at, value };
};
const show = (value: Json): string => (value === null ? "nil" : formatJson(value, 24));

const findOperation = (invoked: number, { input, byIndex }: Context): Operation | null => {
  if (byIndex.size === 0) for (const op of input.history.operations) byIndex.set(op.invoked, op);
  return byIndex.get(invoked) ?? null;
};

/** Turns `client 7`, node names and the key into references. */
export const linkNames = (text: string, { input }: Pick<Context, "input">, key: string | null): Sentence => {
  const nodes = new Set(input.config?.nodes);
  const parts = text.split(/(\bclient \d+\b|"[^"\s]{1,40}"|\b[\w.-]+\b)/i);
  const phrases = parts.map((part): Phrase => {
    const [, process] = /^client (\d+)$/i.exec(part) ?? [];
    if (process !== undefined) return { kind: "client", id: process, text: part };
    if (nodes.has(part)) return node(part);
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
