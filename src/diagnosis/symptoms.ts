/**
 * Collects what the checkers found, by kind: every occurrence with its place in the history, and
 * how to show it.
 */

import { isArray, sameJson } from "../../checker/base/json.js";
import { addTo, countEach } from "../../checker/base/lists.js";
import { WRONGLY_REFUSED } from "../../checker/workload/lock.js";
import { parseMicroOps } from "../../checker/workload/written-once.js";
import { formatShort } from "../../checker/counterexample/counterexample.js";
import {
  describeAnomaly,
  findStaleEdge,
  nameAnomaly,
} from "../../checker/counterexample/describe-anomaly.js";
import {
  clientOf,
  endOf,
  findAnsweringNode,
  findOperation,
  type History,
  type Operation,
} from "../../checker/history/operation.js";
import { rulesOutLag } from "../../checker/isolation/lost-appends.js";
import { correctRefusals } from "../../checker/linearizability/refusals.js";
import { columnsOf } from "../../checker/history/operation-columns.js";
import type {
  ExplainedAnomaly,
  ShownEdge,
  ShownTransaction,
} from "../../checker/isolation/details.js";
import { isEvidence, nameViolatedProperty, type RunVerdict } from "../../checker/judge.js";
import type {
  Counterexample,
  LongestOrder,
  ShownOperation,
} from "../../checker/linearizability/details.js";
import { isRefused } from "../../checker/model/answer.js";
import { valueRead, valueWritten } from "../../checker/model/register.js";
import { describeStall } from "../../checker/run/convergence.js";
import { findLeaders } from "../../checker/run/leaders.js";
import { listTrials, readRunRecord, type RecordedTrial } from "../../checker/run/run-record.js";
import { describeExit } from "../../checker/run/survival.js";
import {
  clientPhrase,
  finishSentence,
  keyPhrase,
  nodePhrase,
  type Sentence,
} from "../../checker/sentence.js";
import { describeMiss, findMisses, type Miss } from "../../checker/staleness/misses.js";
import type { Verdict } from "../../checker/verdict.js";
import { completionOf, type FindingDetails } from "../../checker/workload/evidence.js";
import { WORKLOAD_CHECKERS } from "../../checker/workload/workload.js";
import { hasStopped, type Recording, type Scene, type Cause } from "./causes.js";
import { toShownOperation, truncate } from "./format.js";
import { endOfHistory } from "./spans.js";
import type { CheckerDetails } from "./checker-details.js";
import { findPattern } from "./patterns.js";

/** One kind of violation, as often as it occurred. */
export interface Symptom {
  readonly checker: string;
  readonly pattern: string;
  /** Whether the test forbids it. */
  readonly isRequired: boolean;
  /** At least one. */
  readonly occurrences: readonly Occurrence[];
  /** Whether these are all that the history shows. */
  readonly isComplete: boolean;
  /**
   * The number of all, if the checker counted more than it lists, and what is counted. Default: the
   * occurrences.
   */
  readonly total?: number;
  readonly unit?: string;
}

export interface Occurrence extends Scene {
  readonly key: string | null;
  /**
   * An event of the trial that it belongs to, unless a fault is to blame. Null: it concerns the
   * whole run.
   */
  readonly at: number | null;
  readonly count: number;
  readonly miss?: Miss;
  readonly show: () => Example;
}

interface Example {
  readonly what: Sentence;
  readonly why?: Sentence;
  /** Indexes of the invocations that prove it. */
  readonly operations: readonly number[];
  /** When it became visible, ns since the start of the run. */
  readonly time: number;
  readonly picture: Picture;
}

/** The picture that the report draws for a violation. */
export type Picture =
  | {
      readonly kind: "path";
      readonly source: ShownOperation | null;
      readonly write: ShownOperation;
      readonly read: ShownOperation;
    }
  | {
      readonly kind: "intervals";
      readonly operations: readonly ShownOperation[];
      readonly omitted: number;
      readonly order?: LongestOrder;
    }
  | {
      readonly kind: "transactions";
      readonly transactions: readonly ShownTransaction[];
      readonly edges: readonly ShownEdge[];
    }
  | { readonly kind: "log"; readonly node: string; readonly lines: readonly string[] }
  | {
      readonly kind: "replicas";
      readonly replicas: readonly {
        readonly node: string;
        readonly value: string;
        readonly differs: boolean;
      }[];
    };

export interface Evidence extends Recording {
  readonly verdict: RunVerdict;
  readonly details: CheckerDetails;
}

/**
 * Every refuted claim has one. Stale reads, lost writes and diverged replicas are listed even if
 * they are allowed.
 */
export function listSymptoms(evidence: Evidence): readonly Symptom[] {
  const { verdict, details } = evidence;
  const refuted = verdict.verdicts.filter(({ status }) => status === "invalid");
  const isRefuted = (checker: string): boolean => refuted.some((one) => one.checker === checker);
  const isRequired = (checker: string): boolean =>
    isRefuted(checker) && verdict.claims.includes(checker);
  const model = details.linearizable?.model;
  const hasMisses =
    model === undefined
      ? isRefuted("fresh")
      : isRefuted("linearizable") && /^(cas-)?register$/.test(model);
  const isDueToRefusals = isRequired("linearizable") && correctRefusals(evidence.history) !== null;
  const misses = hasMisses && !isDueToRefusals ? findMisses(evidence.history) : [];
  const losses = listLosses(misses, evidence);
  const lostKeys = new Set(losses.map(({ key }) => key));
  const reader = ["linearizable", "fresh"].find(isRequired);
  // Only a read that missed it makes a lost write a violation of linearizability.
  const loser = losses.some(({ miss }) => miss !== undefined) ? reader : undefined;
  const missing = (f: string, pattern: string, unit: string): Candidate => ({
    checker: reader ?? "fresh",
    pattern,
    isComplete: true,
    unit,
    occurrences: misses.filter(({ read }) => read.f === f).map(locateMiss),
  });
  const found: readonly Symptom[] = [
    {
      checker: loser ?? "durable",
      pattern: "lost write",
      isComplete: losses.length === verdict.lostWrites?.count,
      unit: "write",
      occurrences: losses,
    },
    missing("cas", "stale cas", "update"),
    missing("read", "stale read", "read"),
    ...(isRefuted("converges")
      ? listDivergence(
          misses.filter(({ read }) => !lostKeys.has(read.key)),
          evidence,
        )
      : []),
    ...(isRequired("linearizable") ? listCounterexamples(misses, evidence) : []),
    ...(isRequired("isolation") ? listAnomalies(evidence) : []),
    ...(isRequired("survived") ? listCrashes(evidence) : []),
    ...(isRequired("logs") ? listForbiddenLines(evidence) : []),
  ].flatMap((one) => separateUnproven({ ...one, isRequired: isRequired(one.checker) }, verdict));
  const isExplained = (checker: string): boolean =>
    found.some(
      (one) =>
        one.isRequired &&
        (one.checker === checker || (one.checker === reader && checker === "fresh")),
    );
  const others = refuted.filter(({ checker }) => isRequired(checker) && !isExplained(checker));
  return [...found, ...others.map((one) => describeVerdict(one, evidence))];
}

/**
 * If only the beginning of the history proves the violation, the later occurrences are no defects:
 * a wipe may have caused them. Symptoms without occurrences are dropped.
 */
function separateUnproven(symptom: Symptom, { verdicts }: RunVerdict): readonly Symptom[] {
  const { provenBefore = Infinity } =
    verdicts.find(({ checker }) => checker === symptom.checker) ?? {};
  const proven = symptom.occurrences.filter(({ to }) => to <= provenBefore);
  const later = symptom.occurrences.filter(({ to }) => to > provenBefore);
  return [
    { ...symptom, occurrences: proven },
    { ...symptom, occurrences: later, isRequired: false },
  ].filter(({ occurrences }) => occurrences.length > 0);
}

type Candidate = Omit<Symptom, "isRequired">;

function groupByPattern(
  checker: string,
  found: readonly (readonly [pattern: string, occurrence: Occurrence])[],
): readonly Candidate[] {
  const groups = new Map<string, Occurrence[]>();
  for (const [pattern, occurrence] of found) addTo(groups, pattern, occurrence);
  return [...groups].map(([pattern, occurrences]) => ({
    checker,
    pattern,
    occurrences,
    isComplete: false,
  }));
}

/** From the first of the operations to the last. */
function locate(
  operations: readonly Pick<
    Operation,
    "invoked" | "completed" | "node" | "redirectedTo" | "process" | "client"
  >[],
) {
  const at = Math.max(...operations.map(({ invoked }) => invoked));
  const completions = operations.map(({ invoked, completed }) => completed ?? invoked);
  return {
    from: Math.min(...operations.map(({ invoked }) => invoked)),
    to: Math.max(...completions),
    gap: { from: Math.min(...completions), to: Math.max(...completions) },
    at: operations.length === 0 ? null : at,
    nodes: [...new Set(operations.flatMap((op) => findAnsweringNode(op) ?? []))],
    clients: operations.map(clientOf),
    count: 1,
  };
}

const drawOperations = (
  what: Sentence,
  operations: readonly ShownOperation[],
  omitted = 0,
  order?: LongestOrder,
): Example => ({
  what,
  operations: operations.map(({ invoked }) => invoked),
  time: Math.max(0, ...operations.map(({ start }) => start)),
  picture: { kind: "intervals", operations, omitted, ...(order && { order }) },
});

/* Registers and other single objects */

function locateMiss(miss: Miss): Occurrence {
  const { source, write, read, reads, lastRight } = miss;
  const operations = [source ?? [], write, read].flat();
  return {
    ...locate([write, read]),
    from: lastRight.get(findAnsweringNode(read)) ?? write.invoked,
    gap: {
      from: lastRight.get(findAnsweringNode(read)) ?? completionOf(write),
      to: completionOf(read),
    },
    key: read.key,
    count: reads,
    miss,
    show: () => drawOperations(describeMiss(miss), operations.map(toShownOperation)),
  };
}

/** One for each lost write. The first read that missed it shows it best. */
function listLosses(
  misses: readonly Miss[],
  { history, verdict, details, faults }: Evidence,
): readonly Occurrence[] {
  const byKey = new Map<string | null, Miss[]>();
  for (const miss of misses) addTo(byKey, miss.read.key, miss);
  const locateLoss = (miss: Miss, why: string): Occurrence => {
    const found = locateMiss(miss);
    const show = (): Example => ({ ...found.show(), why: [why] });
    const seen = [...miss.lastRight].filter(([, invoked]) => invoked > endOf(miss.write));
    const from = Math.max(miss.write.invoked, ...seen.map(([, invoked]) => invoked));
    const gap = { from: Math.max(from, completionOf(miss.write)), to: found.to };
    return {
      ...found,
      from,
      gap,
      lost: miss.write,
      seenAt: seen.map(([node]) => node),
      count: 1,
      show,
    };
  };
  const { converges } = details;
  const invocations = converges?.lostAt ?? converges?.lost.map(({ invoked }) => invoked) ?? [];
  const atEnd = invocations.flatMap((invoked): Occurrence | [] => {
    const write = findOperation(history, invoked);
    if (write === null) return [];
    const miss = byKey
      .get(write.key)
      ?.find(({ fate, read }) => fate === "missing" && read.invoked > endOf(write));
    if (miss !== undefined) {
      return locateLoss({ ...miss, write }, "No node returns that write at the end.");
    }
    const what = finishSentence([
      clientPhrase(clientOf(write)),
      ` wrote ${formatShort(valueWritten(write))} to `,
      keyPhrase(write.key),
      ", and the write was confirmed. No replica has it",
    ]);
    const show = (): Example => drawOperations(what, [toShownOperation(write)]);
    const gap = { from: completionOf(write), to: history.events };
    return { ...locate([write]), to: history.events, gap, key: write.key, lost: write, show };
  });
  if (atEnd.length > 0) return atEnd;

  const finalReads = [...columnsOf(history).finalReads].flatMap(
    (event) => findOperation(history, event) ?? [],
  );
  const listFinalReads = ({ key, invoked }: Operation): readonly Operation[] =>
    finalReads.filter((op) => op.type === "ok" && op.key === key && op.invoked >= invoked);
  // Without the final state, several reads must agree. After a crash, a newer write may hide the
  // loss.
  const isLost = ({ fate, reads, read, write }: Miss, others: readonly Miss[]): boolean =>
    (fate === "missing" &&
      verdict.lostWrites === null &&
      reads + others.length > 2 &&
      (readRunRecord(history)?.hasFinalReads ??
        [read, ...listFinalReads(read)].some((one) => rulesOutLag(history, write, one)))) ||
    (others.every((other) => other.fate !== "kept") &&
      [findAnsweringNode(write), ...findLeaders(history, read.invoked, read.invoked)].includes(
        findAnsweringNode(read),
      ) &&
      faults.some(
        (one) =>
          hasStopped(one, findAnsweringNode(write)) &&
          one.begin.index > write.invoked &&
          one.begin.index < read.invoked,
      ));
  const byWrite = new Map<number, Miss[]>();
  for (const miss of misses) addTo(byWrite, miss.write.invoked, miss);
  return [...byWrite.values()].flatMap((own) => {
    const miss = own.find((one) => isLost(one, own));
    return miss === undefined ? [] : locateLoss(miss, "No later read returned that write.");
  });
}

/** Those that say more than that a read missed a write. */
function listCounterexamples(
  misses: readonly Miss[],
  { history, details }: Evidence,
): readonly Candidate[] {
  const missed = new Set(misses.map(({ read }) => read.key));
  const examples = (details.linearizable?.counterexamples ?? [])
    .filter(
      ({ key, pattern, operations }) =>
        operations.length > 0 && !(missed.has(key) && pattern.startsWith("stale")),
    )
    .map((example) => addKeeper(addFailedWrite(example, history), history, misses.length > 0));
  const refusals = examples.filter(({ pattern }) => pattern === "wrong refusal");
  const shown = refusals.length > 0 && correctRefusals(history) !== null ? refusals : examples;
  return groupByPattern(
    "linearizable",
    shown.map(({ pattern, key, because, operations, longestOrder }) => [
      pattern,
      {
        ...locate(operations),
        key,
        show: () => ({
          ...drawOperations(finishSentence([because]), operations, 0, longestOrder),
          why: pattern === "wrong refusal" ? quoteRefusal(operations, history) : undefined,
        }),
      },
    ]),
  );
}

/** The proof needs only the read, but the fault may be at the node that refused the write. */
function addFailedWrite(example: Counterexample, history: History): Counterexample {
  const read = findOperation(history, example.operations.at(-1)!.invoked);
  if (example.pattern !== "read of a failed write" || read === null) return example;

  const failed = history.operations.find(
    (op) =>
      op.type === "fail" &&
      op.f !== "read" &&
      op.key === read.key &&
      sameJson(valueWritten(op), valueRead(read)),
  );
  return failed === undefined
    ? example
    : { ...example, operations: [toShownOperation(failed), ...example.operations] };
}

/** The reply that kvtest took for a refusal, and what to do if it was none. */
function quoteRefusal(operations: readonly ShownOperation[], history: History): Sentence {
  const shown = operations.findLast(({ type }) => type === "fail");
  const { f, error = null } = findOperation(history, shown?.invoked ?? null) ?? {};
  if (error === null) return [];

  let advice = f === "cas" ? (readRunRecord(history)?.refusalAdvice ?? "") : "";
  if (correctRefusals(history) !== null) {
    advice = "The later reads suggest that refused requests took effect.";
  }
  return [`The reply was: ${truncate(error.replace(/^mismatch: /, ""), 120)}. ${advice}`.trimEnd()];
}

/**
 * A cas from the value that was read to itself changes no correct register, so counterexamples
 * leave it out. In a broken one it may have undone the write, and then the read was not stale.
 * `hasMisses`: other reads were, so this is no evidence of a second defect.
 */
function addKeeper(example: Counterexample, history: History, hasMisses: boolean): Counterexample {
  const [write, read] = example.operations
    .slice(-2)
    .map(({ invoked }) => findOperation(history, invoked));
  if (!example.pattern.startsWith("stale") || !write || !read) return example;
  const keeper = history.operations.find(
    (op) =>
      op.f === "cas" &&
      op.key === read.key &&
      op.type !== "fail" &&
      op.invoked !== read.invoked &&
      op.invoked < endOf(read) &&
      endOf(op) > write.invoked &&
      !isRefused(op) &&
      sameJson(op.value, [valueRead(read), valueRead(read)]),
  );
  if (keeper === undefined) return example;
  const value = formatShort(valueRead(read));
  return {
    key: example.key,
    pattern: hasMisses ? "no order" : "lost update",
    because: `${example.because}; client ${clientOf(keeper)}'s cas from ${value} to ${value} may have undone it`,
    operations: [...example.operations, toShownOperation(keeper)].sort(
      (a, b) => a.invoked - b.invoked,
    ),
  };
}

/* Transactions */

function listAnomalies(evidence: Evidence): readonly Candidate[] {
  const { history, details, verdict } = evidence;
  const found = (details.isolation?.anomalies ?? []).map(
    (anomaly): readonly [string, Occurrence] => {
      const { transactions } = anomaly;
      const loss = findLostAppend(anomaly, evidence);
      const show = (): Example => {
        const { what, why, edges } = describeAnomaly(anomaly);
        return {
          what,
          why: loss === null ? why : ["No later read returned that write."],
          operations: transactions.flatMap(({ invoked, completed }) => invoked ?? completed ?? []),
          time: Math.max(
            0,
            ...transactions.map(
              ({ invokedTime, completedTime }) => invokedTime ?? completedTime ?? 0,
            ),
          ),
          picture: { kind: "transactions", transactions, edges },
        };
      };
      const scene = locate(
        transactions.flatMap(({ invoked }) => findOperation(history, invoked) ?? []),
      );
      return loss === null
        ? [nameAnomaly(anomaly), { ...scene, key: null, show }]
        : ["lost write", { ...scene, ...loss, key: null, show }];
    },
  );
  const { anomalies = [], counts = {} } = details.isolation ?? {};
  /** The checker counts by type, and a type may have examples of several patterns. */
  const countAll = (pattern: string): number => {
    const types = anomalies.filter((_, i) => found[i]![0] === pattern).map(({ type }) => type);
    const isMixed = (type: string): boolean =>
      anomalies.some((one, i) => one.type === type && found[i]![0] !== pattern);
    return [...countEach(types)].reduce(
      (sum, [type, shown]) => sum + (isMixed(type) ? shown : (counts[type] ?? shown)),
      0,
    );
  };
  return groupByPattern("isolation", found).map((one) =>
    one.pattern === "lost write"
      ? { ...one, total: verdict.lostWrites?.count, unit: "write" }
      : { ...one, total: countAll(one.pattern) },
  );
}

/**
 * The transaction whose append a later one missed, if no read from then on has it. A list keeps its
 * elements.
 */
function findLostAppend(
  anomaly: ExplainedAnomaly,
  { history, details, verdict }: Evidence,
): Pick<Scene, "from" | "gap" | "lost" | "seenAt"> | null {
  const edge = findStaleEdge(anomaly);
  if (
    edge === null ||
    details.isolation?.workload !== "list-append" ||
    verdict.lostWrites?.count === 0
  ) {
    return null;
  }
  const [read, write] = [edge.from, edge.to].map((name) =>
    findOperation(history, anomaly.transactions.find((txn) => txn.name === name)?.invoked ?? null),
  );
  if (!read || !write) return null;
  const reads = history.operations
    .filter((op) => op.type === "ok" && endOf(op) > write.invoked && op !== write)
    .flatMap((op) =>
      (parseMicroOps(op.result) ?? []).flatMap(([f, key, list]) =>
        f === "r" && sameJson(key, edge.key)
          ? { op, hasIt: isArray(list) && list.some((one) => sameJson(one, edge.nextValue)) }
          : [],
      ),
    );
  const later = reads.filter(({ op }) => endOf(op) > read.invoked);
  if (later.length < 2 || later.some(({ hasIt }) => hasIt)) return null;
  const missing = later.map(({ op }) => op).filter(({ invoked }) => invoked > endOf(write));
  if (!missing.some((one) => rulesOutLag(history, write, one))) return null;

  const seen = reads
    .filter(({ op, hasIt }) => hasIt && op.invoked < read.invoked)
    .map(({ op }) => op);
  const from = seen.at(-1)?.invoked ?? write.invoked;
  const rightUntil = Math.max(from, completionOf(write));
  const firstWrong = reads.find(({ op }) => op.invoked > rightUntil)?.op ?? read;
  return {
    from,
    gap: { from: rightUntil, to: completionOf(firstWrong) },
    lost: write,
    seenAt: seen.map(findAnsweringNode),
  };
}

/* Nodes */

const listCrashes = ({ details }: Evidence): readonly Candidate[] =>
  groupByPattern(
    "survived",
    (details.survived?.crashes ?? []).map((exit) => {
      const { node, state, log, index, time } = exit;
      const hint = state === "not-ready" ? " To allow more time, set --recovery-timeout." : "";
      const show = (): Example => ({
        what: [nodePhrase(node), `${describeExit(exit).slice(node.length)}.`],
        why: [`Its log ${log.length === 0 ? "has no new line" : `is logs/${node}.log`}.${hint}`],
        operations: [],
        time,
        picture: { kind: "log", node, lines: log },
      });
      const occurrence = {
        from: index,
        to: index,
        at: index,
        nodes: [],
        key: null,
        count: 1,
        show,
      };
      return [state === "running" ? "crash" : "no restart", occurrence];
    }),
  ).map((one) => ({
    ...one,
    isComplete: details.survived?.crashes.length === details.survived?.crashCount,
  }));

function listForbiddenLines({ history }: Evidence): readonly Candidate[] {
  const { logged = [] } = readRunRecord(history) ?? {};
  const end = history.run?.findLast(({ f }) => f === "end")?.index ?? Infinity;

  const occurrences = logged
    .filter(({ isForbidden }) => isForbidden)
    .map(({ node, text, index, time }): Occurrence => {
      const show = (): Example => ({
        what: [nodePhrase(node), ` logged "${text}".`],
        why: [`Its log is logs/${node}.log.`],
        operations: [],
        time,
        picture: { kind: "log", node, lines: [text] },
      });
      // A line that was found only after the run, as on a remote host, belongs to no trial.
      return {
        from: index,
        to: index,
        at: index < end ? index : null,
        nodes: [],
        key: null,
        count: 1,
        show,
      };
    });
  return [{ checker: "logs", pattern: "logged failure", isComplete: false, occurrences }];
}

/* Replicas */

/** A longer common beginning of the states is left out. */
const COMMON_MAX = 16;

function listDivergence(
  misses: readonly Miss[],
  { history, details: { converges } }: Evidence,
): readonly Candidate[] {
  if (converges === null) return [];
  const { disagreements, disagreementCount, phantoms, finalState } = converges;
  const wait = readRunRecord(history)?.waits.find(({ index }) => index === converges.at) ?? null;
  const trial = listTrials(history).findLast(({ from }) => from < (wait?.index ?? Infinity));
  const isLast = trial === undefined || trial.to === Infinity;
  const end = isLast ? history.events : trial.to;
  // A read that was stale before the replicas last agreed says nothing about why they differ now.
  const agreedAt =
    readRunRecord(history)?.waits.findLast(
      ({ outcome, index }) => outcome === "agreed" && index < (wait?.index ?? 0),
    )?.index ?? -1;
  const locateKey = (
    key: string,
    describe: (replicas: Replicas) => Sentence,
    why: Sentence,
  ): Occurrence => {
    const replicas = listReplicas(
      [...disagreements, ...finalState].find((each) => each.key === key)?.values ?? {},
    );
    const show = (): Example => ({
      what: describe(replicas),
      why,
      operations: [],
      time: isLast || wait === null ? endOfHistory(history) : wait.time,
      picture: { kind: "replicas", replicas },
    });
    const isOdd = (node: string | null): boolean =>
      replicas.some((one) => one.node === node && one.differs);
    const miss = misses.findLast(
      ({ read, caughtUp }) =>
        read.key === key &&
        read.invoked > agreedAt &&
        read.invoked < end &&
        (caughtUp === null || !isLast) &&
        isOdd(read.node),
    );
    if (miss !== undefined) return { ...locateMiss(miss), miss: undefined, count: 1, show };
    const last = history.operations.findLast(
      (op) => op.key === key && op.invoked < end && op.f !== "read" && op.type !== "fail",
    );
    return {
      from: 0,
      to: end,
      at: last?.invoked ?? (isLast ? null : end - 1),
      nodes: [],
      key,
      count: 1,
      show,
    };
  };
  const diverged = disagreements.map(({ key }) =>
    locateKey(
      key,
      (replicas) => [
        "The replicas still disagree on ",
        keyPhrase(key),
        isLast ? " at the end of the run: " : ` after the trial "${trial.name}": `,
        ...describeValues(replicas),
        ".",
      ],
      wait?.outcome === "stalled" ? [describeStall(wait)] : [],
    ),
  );
  const invented = phantoms.map(({ key, value, node }) =>
    locateKey(
      key,
      () => [
        nodePhrase(node),
        " holds ",
        keyPhrase(key, ` = ${formatShort(value)}`),
        ", which no client wrote.",
      ],
      [],
    ),
  );
  const isComplete = disagreements.length === disagreementCount;
  // With a value that was never written, the checker does not wait for the replicas.
  const isSettled = phantoms.length === 0 || wait?.outcome === "stalled";
  return [
    {
      checker: "converges",
      pattern: "diverged replicas",
      occurrences: isSettled ? diverged : [],
      isComplete,
      total: disagreementCount,
      unit: "key",
    },
    {
      checker: "converges",
      pattern: "value never written",
      occurrences: invented,
      isComplete: false,
    },
  ];
}

type Replicas = Extract<Picture, { readonly kind: "replicas" }>["replicas"];

function listReplicas(
  values: NonNullable<CheckerDetails["converges"]>["finalState"][number]["values"],
): Replicas {
  const whole = Object.values(values).map(
    (held) => held?.map((one) => JSON.stringify(one)).join(", ") ?? "",
  );
  // Long lists differ only after a common beginning, which would hide the difference.
  const same = (whole[0] ?? "")
    .split("")
    .findIndex((unit, i) => whole.some((text) => text[i] !== unit));
  const from = same < COMMON_MAX ? 0 : (whole[0] ?? "").lastIndexOf(",", same - 1) + 1;
  const texts = Object.values(values).map((held, i) => {
    if (held === null) return "nothing";
    return from > 0
      ? `…${truncate(whole[i]!.slice(from), 24)}`
      : held.map((one) => truncate(one === null ? "nil" : JSON.stringify(one), 24)).join(", ");
  });
  const counts = countEach(texts);
  const most = Math.max(...counts.values());
  return Object.keys(values).map((node, i) => {
    const value = texts[i]!;
    return { node, value, differs: counts.size > 1 && (counts.get(value) !== most || most === 1) };
  });
}

/** `n2 has 392; n1 and n3 have 394`: the rarest value first. */
function describeValues(replicas: Replicas): Sentence {
  const byValue = new Map<string, string[]>();
  for (const { node, value } of replicas) addTo(byValue, value, node);
  return [...byValue]
    .sort(([, a], [, b]) => a.length - b.length)
    .flatMap(([value, names], i) => [
      i === 0 ? "" : "; ",
      ...names.flatMap((name, j) => {
        const separator = j === names.length - 1 ? " and " : ", ";
        return [j === 0 ? "" : separator, nodePhrase(name)];
      }),
      ` ${names.length === 1 ? "has" : "have"} ${value}`,
    ]);
}

/* Everything else: the checker's own sentence, and the operations that it is about */

const SHOWN_MAX = 8;

/**
 * A node that is allowed to exit may still be the reason why the database does not recover. Null:
 * none exited in that trial.
 */
function showExitInRecovery(history: Evidence["history"]): Pick<Example, "why" | "picture"> | null {
  const { exits = [], unrecovered = null } = readRunRecord(history) ?? {};
  if (unrecovered === null) return null;
  const trial = listTrials(history).findLast(({ from }) => from < unrecovered.index);
  const exit = exits.findLast(
    ({ index }) => (trial?.from ?? 0) < index && index < unrecovered.index,
  );
  if (exit === undefined) return null;
  return {
    why: [`More time may not help, because ${describeExit(exit)}.`],
    picture: { kind: "log", node: exit.node, lines: exit.log },
  };
}

function describeVerdict(verdict: Verdict<unknown>, { history, details }: Evidence): Symptom {
  const { checker, witness, example = witness } = verdict;
  // Any failed operation is a witness that there was no service, so it explains nothing.
  const events = new Set(isEvidence(verdict) ? [] : example);
  const found = history.operations.filter(
    ({ invoked, completed }) => events.has(invoked) || events.has(completed ?? -1),
  );
  const shown = found.slice(0, SHOWN_MAX);
  const keys = new Set(shown.map(({ key }) => key));
  const [key = null] = keys.size === 1 ? keys : [];
  const model = details.consistency?.models.find(
    (one) => one.status === "invalid" && sameJson(one.witness, witness) && one.by === null,
  );
  const because =
    checker === "consistency" && model !== undefined ? model.because : verdict.because;
  let generalPattern: string;
  if (checker === "consistency") {
    generalPattern = `not ${nameViolatedProperty(verdict).split(", ")[0]}`;
  } else if (verdict.role === "limit") generalPattern = `the limit "${checker}" was missed`;
  else generalPattern = `the check "${checker}" failed`;

  const { counts } = (verdict.details ?? {}) as Partial<FindingDetails>;
  const isWrongRefusal = counts?.[WRONGLY_REFUSED] !== undefined;
  const pattern = isWrongRefusal ? "wrong refusal" : (findPattern(checker) ?? generalPattern);
  const show = (): Example => ({
    ...drawOperations(
      finishSentence([because]),
      shown.map(toShownOperation),
      found.length - shown.length,
    ),
    ...(checker === "recovered" && showExitInRecovery(history)),
  });
  // The operations of the others only illustrate a figure or a state, so they point to no fault.
  const isProof = checker === "consistency" || WORKLOAD_CHECKERS.some((one) => one === checker);
  // A proof that spans several trials does not say in which of them it happened.
  const { from, to: until } = locate(shown);
  const isLocated =
    isProof && !listTrials(history).some((trial) => from < trial.from && trial.from < until);
  const record = readRunRecord(history);
  // Without an operation, the data came back changed before the first trial.
  const changedAt = shown[0]?.invoked ?? (record?.trials[0]?.from ?? 0) + 1;
  const broken =
    verdict.heldForTrials === undefined ? undefined : record?.trials[verdict.heldForTrials];
  const brokenAt = broken === undefined ? null : Math.min(broken.to, history.events) - 1;
  let at: number | null = brokenAt;
  if (checker === "recovered") at = record?.unrecovered?.index ?? null;
  else if (checker === "intact") at = changedAt;

  const isBeforeRun =
    checker === "robust" || (checker === "intact" && (record?.changed ?? []).length > 0);
  const to = isBeforeRun ? 0 : (at ?? history.events);
  const scene = isLocated ? locate(shown) : { ...locate([]), from: broken?.from ?? 0, to, at };
  return {
    checker,
    pattern,
    isRequired: true,
    isComplete: false,
    occurrences: [{ ...scene, key, show }],
  };
}

export interface Placed extends Occurrence {
  readonly causes: readonly Cause[];
  /** The trial of its cause, or else the one in which it was seen. */
  readonly trial: RecordedTrial | null;
}

export interface PlacedSymptom extends Symptom {
  readonly occurrences: readonly Placed[];
}
