/** Builds the data of a report page from config, faults, history, verdict and messages. */

import { formatCount } from "../../checker/base/text.js";
import type { Operation } from "../../checker/history/operation.js";
import { implies, LEVELS as ISOLATION_LEVELS } from "../../checker/isolation/levels.js";
import { isEvidence } from "../../checker/judge.js";
import { describeLostWrites } from "../../checker/run/lost-writes.js";
import type { PerformanceDetails } from "../../checker/run/performance-details.js";
import { describeAvailability } from "../../checker/run/performance-text.js";
import { measurePerformance } from "../../checker/run/performance.js";
import { groupSituations } from "../../checker/run/situations.js";
import { finishSentence } from "../../checker/sentence.js";
import { type Verdict, toValidity } from "../../checker/verdict.js";
import type { FaultKind } from "../../nemesis/fault.js";
import type { RecordedMessage } from "../core/message.js";
import type { RunConfig } from "../core/test-spec.js";
import { cutLinks, listNodes } from "../diagnosis/causes.js";
import {
  capitalize,
  formatDuration,
  formatList,
  formatNumber,
  formatStart,
  truncate,
} from "../diagnosis/format.js";
import { collectFaults, endOfHistory, type RecordedFault, tookEffect } from "../diagnosis/spans.js";
import { describeNemesis, describeStore, describeWorkload } from "../diagnosis/describe.js";
import { describeRecordedFault } from "../diagnosis/fault-text.js";
import { listUndecided } from "../diagnosis/diagnosis-text.js";
import { type CheckerDetails, readCheckerDetails } from "../diagnosis/checker-details.js";
import { describeLanes } from "./lanes.js";
import { chooseMessageFormat } from "../diagnosis/message-format.js";
import { listMessages, type MessageFormat } from "../diagnosis/messages.js";
import { ADVICE, findNextStep } from "../diagnosis/next-step.js";
import { packOperations, type PackedOperations } from "./packed.js";
import type { Check, FaultOnPage, MessageOnPage, Payload, StaleReads, Summary } from "./payload.js";
import type { ReportInput } from "./report-input.js";
import {
  diagnose,
  type IllustratedViolation,
  levelName,
  proofOf,
} from "../diagnosis/violations.js";
import { readRunRecord } from "../../checker/run/run-record.js";
import { describeLoad, findReached } from "../diagnosis/outline.js";

export interface PageContent {
  readonly payload: Payload;
  readonly packed: PackedOperations;
}

export const buildPageContent = (input: ReportInput): PageContent => {
  const { config, history, verdict, title } = input;
  const details = readCheckerDetails(verdict);
  const recorded = collectFaults(history);
  const { operations } = history;
  const end = endOfHistory(history);
  const packed = packOperations(history);
  const performance = measurePerformance(history);
  const { bytes: _, ...head } = packed;
  const nodes = config?.nodes ?? [...new Set(operations.flatMap(({ node }) => node ?? []))].sort();
  const faults = recorded.map((fault) =>
    describeFaultOnPage(fault, { nodes, end, operations, performance }),
  );
  const { violations, table } = input.diagnosis ?? diagnose(input);
  const format = chooseMessageFormat(config);
  return {
    packed,
    payload: {
      status: verdict.status,
      summary: summarize(input, { details, recorded, operations }),
      violations,
      table,
      undecided: violations.length === 0 ? [] : listUndecided(verdict),
      messages: violations.map((each) => describeMessages(each, input.messages ?? [], format)),
      traces: violations.map(({ violation }) => findTrace(violation, input)),
      command: config?.command ?? null,
      name: config === null ? title : describeName(config),
      seconds: Math.max(1e-3, end / 1e9),
      nodes,
      lanes: describeLanes(history, nodes, end / 1e9),
      faults,
      checks: verdict.verdicts.map((each) =>
        describeCheck(each, verdict.claims, { details, faults }),
      ),
      levels: describeLevels(details),
      stale: staleReads(details),
      weakSettings:
        config !== null && violations.some(({ violation }) => ORDER_CHECKERS.has(violation.checker))
          ? (config.database.weakSettings ?? [])
          : [],
      situations: groupSituations(findReached([verdict])),
      coverage:
        verdict.verdicts.find(
          ({ checker, status }) => checker === "completed" && status === "valid",
        )?.because ?? "",
      untestedFaults:
        config === null || verdict.status !== "valid"
          ? []
          : COMMON_FAULTS.filter((kind) => !faults.some((fault) => fault.kind === kind)),
      setup: config === null ? [["History", title]] : describeSetup(config),
      logs: input.logs ?? [],
      logged: (readRunRecord(history)?.logged ?? []).map(({ node, text }) => `${node}: ${text}`),
      service: describeAvailability(performance),
      outages: {
        read: performance.read?.outages ?? null,
        write: performance.write?.outages ?? null,
      },
      totals: { read: countOutcomes(performance.read), write: countOutcomes(performance.write) },
      span: performance.span,
      packed: head,
    },
  };
};

/** Checkers of what clients may read, in contrast to the state of the replicas. */
const ORDER_CHECKERS: ReadonlySet<string> = new Set([
  "linearizable",
  "consistency",
  "fresh",
  "isolation",
]);

const countOutcomes = (figures: PerformanceDetails["read"]): readonly number[] | null =>
  figures && [
    figures.ok,
    figures.rejected,
    figures.fail - figures.rejected,
    figures.info,
    figures.unsent ?? 0,
  ];

/** The faults that databases most often promise to survive. */
const COMMON_FAULTS = [
  "partition",
  "kill",
  "pause",
  "clock",
  "disk",
] as const satisfies readonly FaultKind[];

const describeName = (config: RunConfig): string => {
  const { nodes, nemesis, seed, database } = config;
  const { bug } = database.settings;
  let faultSummary: string;
  if (nemesis.faults.length === 0) faultSummary = "no faults";
  else if (nemesis.faults.length > 4) faultSummary = `${nemesis.faults.length} kinds of faults`;
  else faultSummary = nemesis.faults.join(", ");

  return [
    `${config.workload.name} on ${database.name}`,
    formatCount(nodes.length, "node"),
    faultSummary,
    ...(bug === undefined ? [] : [`planted bug ${bug}`]),
    `seed ${seed}`,
  ].join(" · ");
};

const describeSetup = (config: RunConfig): Payload["setup"] => [
  ["Store", describeStore(config)],
  ["Nodes", formatList(config.nodes)],
  ["Workload", describeWorkload(config)],
  ...(config.database.keyPrefix === undefined
    ? []
    : [["Keys", `begin with ${config.database.keyPrefix} in the database and its logs`] as const]),
  [
    "Clients",
    `${formatNumber(config.concurrency)}${config.rate === null ? "" : `, ${formatNumber(config.rate)} operations/s`}`,
  ],
  ["Timeout", formatDuration(config.timeoutMs)],
  ["Duration", formatDuration(config.timeLimitMs)],
  ["Faults", describeNemesis(config)],
  ["Required", formatList(config.claims)],
  ["Seed", String(config.seed)],
  ["Started", formatStart(config.startedAt)],
  ["kvtest", config.version],
];

/** The history may have been checked again, with other violations. */
const findTrace = (
  { key, operations }: IllustratedViolation["violation"],
  { traces = [], config }: ReportInput,
) =>
  traces.find(
    (trace) =>
      trace.operations.join() === operations.join() &&
      trace.key === (key && `${config?.database.keyPrefix}${key}`),
  ) ?? null;

/** Shorter delays are those of an unaffected link. */
const DELAYED_MS = 1;

const describeMessages = (
  violation: IllustratedViolation,
  messages: readonly RecordedMessage[],
  format: MessageFormat,
): readonly MessageOnPage[] => {
  const proof = proofOf(violation);
  if (proof.operations.length === 0 || messages.length === 0) return [];
  return (listMessages(proof, messages, format)?.messages ?? []).map(
    ({ message: { sent, arrived, from, to }, of, label }) => {
      const client = of === null ? "clients" : `client ${of.process}`;
      const late = arrived === null ? 0 : (arrived - sent) / 1e6;
      let delivery = "";
      if (arrived === null) delivery = "never arrived";
      else if (late > DELAYED_MS) delivery = `arrived ${formatDuration(late)} later`;

      return {
        sent,
        from: from === "clients" ? client : from,
        to: to === "clients" ? client : to,
        label,
        delivery,
      };
    },
  );
};

/* Faults */

interface FaultContext {
  readonly nodes: readonly string[];
  readonly end: number;
  readonly performance: PerformanceDetails;
  readonly operations: readonly Operation[];
}

const describeFaultOnPage = (fault: RecordedFault, context: FaultContext): FaultOnPage => {
  const { nodes, end, operations, performance } = context;
  const measured = performance.faults.find((one) => one.id === fault.id);
  const { id, kind, begin, done, evidence } = fault;
  const until = fault.end?.time ?? end;
  const links = new Set(cutLinks(fault).map(({ from, to }) => [from, to].sort().join("\n")));
  const affected = new Set(listNodes(fault));
  const proof =
    evidence !== null && typeof evidence === "object" && "evidence" in evidence
      ? evidence["evidence"]
      : null;
  return {
    id: truncate(id, 12),
    kind: truncate(kind, 14),
    name: truncate(fault.name, 100),
    from: begin.time / 1e9,
    to: until / 1e9,
    description: describeRecordedFault(kind, done),
    cut: [...links].map((link) => link.split("\n") as [string, string]),
    nodes: links.size > 0 ? [] : nodes.filter((name) => affected.has(name)),
    isEffective: tookEffect(fault),
    evidence: typeof proof === "string" ? truncate(proof, 300) : "",
    operations: operations.filter(
      (op) =>
        op.invokedTime <= until && (op.completedTime ?? Number.POSITIVE_INFINITY) >= begin.time,
    ).length,
    impact: { read: measured?.read ?? null, write: measured?.write ?? null },
  };
};

/* Checks */

const CHECK_NAMES: { readonly [checker: string]: string } = {
  bank: "Total of all accounts",
  queue: "Order of the queue",
  "total-queue": "Elements of the queue",
  counter: "Value of the counter",
  "pn-counter": "Value of the counter",
  "eventual-counter": "Value of the counter",
  set: "Elements of the set",
  "set-full": "Elements of the set",
  "eventual-set": "Elements of the set",
  "long-fork": "Long fork",
  "causal-reverse": "Causal order",
  monotonic: "Monotonic values",
  "unique-ids": "Unique ids",
  watch: "Changes that subscribers receive",
  lock: "Mutual exclusion",
  jobs: "Jobs of the queue",
  log: "Messages of the logs",
  linearizable: "Linearizability",
  consistency: "Consistency models",
  fresh: "Stale reads",
  converges: "Convergence",
  intact: "Keys and values",
  robust: "Unusual keys and values",
  durable: "Durability",
  recovered: "Recovery",
  "not-vacuous": "Faults took effect",
  survived: "Nodes survived",
  logs: "No forbidden line in the logs",
  completed: "Tested to the end",
  expected: "Something was expected",
  statistics: "Performance",
};

const describeCheck = (
  { checker, status, because }: Verdict<unknown>,
  claims: readonly string[],
  {
    details,
    faults,
  }: { readonly details: CheckerDetails; readonly faults: readonly FaultOnPage[] },
): Check => {
  const [model] = details.isolation?.models ?? [];
  const name =
    checker === "isolation" && model !== undefined
      ? capitalize(levelName(model))
      : (CHECK_NAMES[checker] ?? capitalize(checker));
  const agreed = details.converges?.timeToAgreeMs ?? null;
  const isUnmeasured = checker === "converges" && details.converges?.replicas.length === 0;
  let result = "holds";
  if (status === "unknown") result = isUnmeasured ? "not measured" : "inconclusive";
  else if (checker === "converges" && agreed !== null && status === "valid") {
    result = `in ${formatDuration(agreed)}`;
  } else if (status === "invalid") result = "violated";

  const effective = faults.filter(({ isEffective }) => isEffective === true).length;
  const isEffectKnown = faults.some(({ isEffective }) => isEffective !== null);
  return {
    name: checker === "not-vacuous" && !isEffectKnown ? "Operations succeeded" : name,
    status,
    isRequired: claims.includes(checker),
    result:
      checker === "not-vacuous" && isEffectKnown ? `${effective} of ${faults.length}` : result,
    because: capitalize(truncate(because, 1500)),
  };
};

/** The levels that databases promise. */
const LEVELS = [
  "strict-serializable",
  "serializable",
  "snapshot-isolation",
  "read-atomic",
  "read-committed",
];

const describeLevels = ({ isolation }: CheckerDetails): Payload["levels"] => {
  if (isolation === null) return [];
  const refuted = new Set([...isolation.not, ...isolation.alsoNot]);
  const held = ISOLATION_LEVELS.filter(({ name }) => isolation.strongest.includes(name));
  return ISOLATION_LEVELS.filter(({ name }) => LEVELS.includes(name))
    .reverse()
    .map((level) => {
      const isRefuted = ISOLATION_LEVELS.some(
        (weaker) => refuted.has(weaker.name) && implies(level, weaker),
      );
      const holds = !isolation.decided || held.some((stronger) => implies(stronger, level));
      return {
        name: capitalize(levelName(level.name)),
        status: toValidity({ isViolated: isRefuted, isUndecided: !holds }),
      };
    });
};

const staleReads = ({ fresh }: CheckerDetails): StaleReads | null =>
  fresh === null
    ? null
    : {
        reads: fresh.reads,
        count: fresh.stale,
        worst: fresh.worst.map(({ invoked, staleForMs }) => [invoked, staleForMs]),
      };

/* Runs without a violation */

interface SummaryContext {
  readonly details: CheckerDetails;
  readonly recorded: readonly RecordedFault[];
  readonly operations: readonly Operation[];
}

const summarize = (input: ReportInput, context: SummaryContext): Summary => {
  const { verdict } = input;
  const required = verdict.verdicts.filter(({ checker }) => verdict.claims.includes(checker));
  const main =
    required.find((one) => !isEvidence(one) && one.checker !== "converges") ??
    required.find((one) => !isEvidence(one));
  const held = main === undefined ? "No property was required" : describeHeld(main, context);
  const nextStep = findNextStep(verdict);
  const load = describeLoad([verdict]);
  const counts = load === "" ? [] : [` ${load}.`];

  if (nextStep === null) {
    return {
      title: main === undefined ? "" : propertyOf(main, context),
      what: [`${held}${throughFaults(context.recorded)}.`, ...counts],
      why: describeRest(context),
    };
  }
  const why = [`So the run is neither a pass nor a failure. ${ADVICE[nextStep]}`];
  const undecided = required.filter(({ status }) => status === "unknown");
  const missing = undecided.filter(isEvidence);
  if (missing.length > 0) {
    const reason = missing.map(({ because }) => because.replace(/\.$/, "")).join("; ");
    return {
      title: "inconclusive test",
      what: [
        main?.status === "valid" ? `${held}, but ${reason}.` : `${capitalize(reason)}.`,
        ...counts,
      ],
      why,
    };
  }
  const [first] = undecided;
  return {
    title: "undecided",
    what: [...finishSentence([first?.because ?? "No check has decided"]), ...counts],
    why,
  };
};

const propertyOf = ({ checker }: Verdict<unknown>, { details }: SummaryContext): string => {
  if (checker === "linearizable") return "linearizable";
  const [model] = details.isolation?.models ?? [];
  return checker === "isolation" && model !== undefined ? levelName(model) : "no violation found";
};

const describeHeld = (
  verdict: Verdict<unknown>,
  { details, operations }: SummaryContext,
): string => {
  if (verdict.status !== "valid") return capitalize(verdict.because.replace(/\.$/, ""));
  if (verdict.checker === "linearizable") {
    const keys = new Set(operations.map(({ key }) => key)).size;
    return `All ${formatCount(operations.length, "operation")} on ${formatCount(keys, "key")} are linearizable`;
  }
  const [model] = details.isolation?.models ?? [];
  if (verdict.checker === "isolation" && model !== undefined) {
    return details.isolation?.decided === true
      ? `All ${formatCount(operations.length, "transaction")} satisfy ${levelName(model)}`
      : `${formatCount(operations.length, "transaction")} show nothing that ${levelName(model)} forbids`;
  }
  return capitalize(verdict.because.replace(/\.$/, ""));
};

const throughFaults = (recorded: readonly RecordedFault[]): string => {
  if (recorded.length === 0) return ", without any fault";
  if (recorded.some(({ begin }) => begin.isUninterpreted)) return "";
  const effective = recorded.filter((fault) => tookEffect(fault) === true).length;
  const all = recorded.length === 1 ? " that took effect" : " that all took effect";
  const some = recorded.some((fault) => tookEffect(fault) === false)
    ? `, of which ${effective} took effect`
    : "";
  return `, through ${formatCount(recorded.length, "fault")}${effective === recorded.length ? all : some}`;
};

const describeRest = ({
  details: { converges, fresh, lostWrites },
}: SummaryContext): Summary["why"] => {
  const sentences = [
    ...(converges !== null && converges.timeToAgreeMs !== null
      ? [
          `The ${converges.replicas.length} replicas were first seen to agree ${formatDuration(converges.timeToAgreeMs)} after the last fault and write, which includes the time to read them.`,
        ]
      : []),
    ...(fresh !== null && fresh.stale === 0 && fresh.reads > 0
      ? [`None of ${formatNumber(fresh.reads)} checked reads was stale.`]
      : []),
    ...(fresh !== null && fresh.inversions > 0
      ? [
          `${formatCount(fresh.inversions, "read")} missed only a write in progress that another read had returned.`,
        ]
      : []),
    `Lost writes: ${describeLostWrites(lostWrites)}.`,
  ];
  return [sentences.join(" ")];
};
