/** Builds the data of a report page from config, faults, history, verdict and messages. */

import { omit, pick } from "es-toolkit";
import { formatCount } from "../../../checker/base/text.js";
import type { CheckerName } from "../../../checker/checker-names.js";
import { findDetails } from "../../../checker/checks.js";
import type { History } from "../../../checker/history/operation.js";
import type { IsolationDetails } from "../../../checker/isolation/details.js";
import { LEVELS as ISOLATION_LEVELS, implies } from "../../../checker/isolation/levels.js";
import { isEvidence } from "../../../checker/judge.js";
import { measurePerformance } from "../../../checker/run/performance.js";
import type { KindFigures, PerformanceDetails } from "../../../checker/run/performance-details.js";
import { findDoubt } from "../../../checker/run/performance-text.js";
import { listTrials, readRunRecord } from "../../../checker/run/run-record.js";
import { groupSituations } from "../../../checker/run/situations.js";
import { finishSentence, joinSentences, type Sentence } from "../../../checker/sentence.js";
import type { StaleRead } from "../../../checker/staleness/details.js";
import { listStaleReads } from "../../../checker/staleness/staleness.js";
import { type CheckResult, toValidity } from "../../../checker/verdict.js";
import { readCutLinks, readTargets } from "../../../nemesis/absent-nodes.js";
import type { FaultKind } from "../../../nemesis/fault.js";
import { nameCommit } from "../../core/commit.js";
import type { RecordedMessage } from "../../core/message.js";
import { formatCommand } from "../../core/own-command.js";
import { SIMULATED_FAULTS } from "../../core/simulated-faults.js";
import { chooseCommand, type RunConfig } from "../../core/test-spec.js";
import { ADVICE } from "../diagnosis/advice.js";
import { groupCuts } from "../diagnosis/cuts.js";
import { listDefects } from "../diagnosis/defects.js";
import { describeNemesis, describeStore, describeWorkload } from "../diagnosis/describe.js";
import { listUndecided } from "../diagnosis/diagnosis-text.js";
import { describeRecordedFault } from "../diagnosis/fault-text.js";
import {
  capitalize,
  formatDuration,
  formatList,
  formatNumber,
  formatStart,
  truncate,
} from "../diagnosis/format.js";
import { chooseMessageFormat } from "../diagnosis/message-format.js";
import { listMessages, type MessageFormat } from "../diagnosis/messages.js";
import { findReached, listGaps } from "../diagnosis/outline.js";
import { describeRun, type Result } from "../diagnosis/result.js";
import { listSections } from "../diagnosis/sections.js";
import { collectFaults, endOfHistory, type RecordedFault } from "../diagnosis/spans.js";
import { findTrace } from "../diagnosis/trace.js";
import type { TrialTable } from "../diagnosis/trial-table.js";
import {
  diagnose,
  type IllustratedViolation,
  levelName,
  proofOf,
} from "../diagnosis/violations.js";
import { addEvidence } from "./evidence.js";
import { describeLanes } from "./lanes.js";
import { type PackedOperations, packOperations } from "./packed.js";
import type {
  Check,
  FaultOnPage,
  MessageOnPage,
  PageDetails,
  Payload,
  Summary,
} from "./payload.js";
import type { Remark } from "./remark.js";
import type { ReportInput, RunVerdict } from "./report-input.js";

export interface PageContent {
  readonly payload: Payload;
  readonly packed: PackedOperations;
  readonly details: PageDetails;
  readonly table: TrialTable | null;
}

/** Collects everything that the page of a run shows. */
export const buildPageContent = (input: ReportInput): PageContent => {
  const { config, history, verdict, title } = input;
  const { operations } = history;
  const end = endOfHistory(history);

  const packed = packOperations(history);
  const { bytes: _, ...head } = packed;

  const performance = measurePerformance(history);
  const nodes = config?.nodes ?? [...new Set(operations.flatMap(({ node }) => node ?? []))].sort();
  const faults = collectFaults(history).map((fault) =>
    describeFaultOnPage(fault, { nodes, end, history, performance }),
  );

  const diagnosis = input.diagnosis ?? diagnose(input);
  const { table } = diagnosis;
  const result = describeRun({ ...diagnosis, config, verdict });
  const violations = diagnosis.violations.map((one) => addEvidence(one, input));
  const fresh = findDetails(verdict.verdicts, "fresh");
  const staleReads = fresh?.stale === fresh?.worst.length ? fresh?.worst : listStaleReads(history);
  const { datedLogs = [] } = input;
  const format = chooseMessageFormat(config);
  const isOrderViolated = violations.some(({ violation }) => ORDER_CHECKERS.has(violation.checker));

  return {
    packed,
    table,
    details: {
      staleReads: (staleReads ?? []).map(({ invoked, staleForMs }) => [invoked, staleForMs]),
      occurrences: listOccurrences(violations, staleReads ?? [], history),
      logs: datedLogs,
    },
    payload: {
      status: verdict.status,
      summary: summarize(result, verdict),
      violations: violations.map((one) => omit(one, ["events", "observed"])),
      defects:
        config === null
          ? []
          : listDefects({ ...diagnosis, config, dir: null }).map((defect) => ({
              ...pick(defect, ["name", "title", "count", "trials", "command"]),
              shell:
                defect.rerun &&
                formatCommand("shell", defect.rerun.store, "--like", defect.rerun.like),
              bugReport: input.bugReports?.get(defect.name),
            })),
      undecided: violations.length === 0 ? [] : listUndecided(verdict),
      messages: violations.map((each) => describeMessages(each, input.messages ?? [], format)),
      traces: violations.map(({ violation }) =>
        findTrace(violation, input.traces ?? [], config?.database.keyPrefix),
      ),
      isAttached: config?.database.isAttached,
      isSimulated: config?.simulated || undefined,
      keyPrefix: config?.database.keyPrefix,
      logFiles: datedLogs.map(({ node, href }) => ({ name: node, href })),
      command: config && chooseCommand(config, verdict.status),
      name: config === null ? title : describeName(config),
      seconds: Math.max(1e-3, end / 1e9),
      nodes,
      lanes: describeLanes(history, nodes, end / 1e9),
      faults,
      checks: verdict.verdicts.map((each) => describeCheck(each, verdict.expectedChecks, faults)),
      levels: describeLevels(findDetails(verdict.verdicts, "isolation")),
      stale: fresh && { count: fresh.stale },
      weakSettings: isOrderViolated ? (config?.database.weakSettings ?? []) : [],
      situations: groupSituations(findReached([verdict])),
      ...describeCoverage(input, faults),
      setup: config === null ? [["History", title]] : describeSetup(config),
      logs: input.logs ?? [],
      remarks: listRemarks(result),
      logged: (readRunRecord(history)?.logged ?? []).map(({ node, text }) => `${node}: ${text}`),
      span: performance.span,
      packed: head,
    },
  };
};

/**
 * The checkers of what clients may read, in contrast to the state of the replicas. The page lists
 * the weak settings of a database only for a violation that one of these checkers found.
 */
const ORDER_CHECKERS: ReadonlySet<CheckerName> = new Set([
  "linearizable",
  "consistency",
  "fresh",
  "isolation",
]);

/** The faults that databases most often promise to survive. */
const COMMON_FAULTS = [
  "partition",
  "kill",
  "pause",
  "clock",
  "disk",
] as const satisfies readonly FaultKind[];

/** Says what the run covered, and what a pass says nothing about. */
function describeCoverage(
  { config, history, verdict }: ReportInput,
  faults: readonly FaultOnPage[],
): Pick<Payload, "coverage" | "untested"> {
  const completion = findDetails(verdict.verdicts, "completed");
  const coverage = Object.entries({
    "Served by": completion?.served ?? "",
    "Read back": completion?.readBack ?? "",
    "Files from before the run": readRunRecord(history)?.earlierFiles?.join(", ") ?? "",
  });

  // Missing faults are named only for a run of kvtest, which has a config. Other tools may have
  // injected faults without recording them.
  const missing = COMMON_FAULTS.filter((kind) => faults.every((fault) => fault.kind !== kind));
  const isImpossible = (kind: FaultKind): boolean =>
    config?.simulated === true && !SIMULATED_FAULTS.includes(kind);
  const isMissingKnown = config !== null && verdict.status === "valid";
  const otherFaults = [
    { kinds: missing.filter((kind) => !isImpossible(kind)), why: "add them with --nemesis" },
    { kinds: missing.filter(isImpossible), why: "a simulation does not have them" },
  ].flatMap(({ kinds, why }) =>
    kinds.length === 0 ? [] : { what: [`${formatList(kinds)} faults`], why },
  );

  return {
    coverage: coverage.filter(([, text]) => text !== ""),
    untested: listGaps(
      [...(completion?.untested ?? []), ...(isMissingKnown ? otherFaults : [])],
      verdict.status === "valid" ? [findReached([verdict])] : [],
    ),
  };
}

/** With more kinds of faults than this, the name of a run counts them instead of listing them. */
const FAULTS_NAMED = 4;

const summarizeFaults = (faults: readonly string[]): string => {
  if (faults.length === 0) return "no faults";
  return faults.length > FAULTS_NAMED ? `${faults.length} kinds of faults` : faults.join(", ");
};

/** The name of a run in the header of its page. */
const describeName = (config: RunConfig): string => {
  const { nodes, nemesis, seed, database } = config;
  const { bug } = database.settings;

  return [
    `${config.workload.name} on ${database.name}`,
    formatCount(nodes.length, "node"),
    summarizeFaults(nemesis.faults),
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
    : [
        [
          "Keys",
          `begin with ${config.database.keyPrefix} in the database and its logs${config.nemesis.search ? ", unless a story names them without" : ""}`,
        ] as const,
      ]),
  [
    "Clients",
    `${formatNumber(config.concurrency)}${config.rate === null ? "" : `, ${formatNumber(config.rate)} operations/s`}`,
  ],
  ["Timeout", formatDuration(config.timeoutMs)],
  ["Duration", formatDuration(config.timeLimitMs)],
  ["Faults", describeNemesis(config)],
  ["Required", formatList(config.expectedChecks)],
  ["Seed", String(config.seed)],
  ["Started", formatStart(config.startedAt)],
  ...(config.commit === undefined
    ? []
    : [["Commit", `${nameCommit(config.commit)} ${config.commit.subject ?? ""}`] as const]),
  ["kvtest", config.version],
  ...(config.simulated === true
    ? []
    : [["Log of kvtest", "kvtest.log in the directory of the run"] as const]),
];

/** A message that took longer than this is shown as late. Links without a fault are faster. */
const DELAYED_MS = 1;

/** Lists the recorded messages that belong to the operations of a violation. */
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
      const transitMs = arrived === null ? 0 : (arrived - sent) / 1e6;
      let delivery = "";
      if (arrived === null) delivery = "never arrived";
      else if (transitMs > DELAYED_MS) delivery = `arrived ${formatDuration(transitMs)} later`;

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
  readonly history: History;
}

const describeFaultOnPage = (fault: RecordedFault, context: FaultContext): FaultOnPage => {
  const { nodes, end, history, performance } = context;
  const measured = performance.faults.find((impact) => impact.id === fault.id);
  const { id, kind, begin, done, evidence } = fault;
  const until = fault.end?.time ?? end;
  const links = readCutLinks(fault.done);
  const affected = new Set(readTargets(fault.done));

  const proof =
    evidence !== null && typeof evidence === "object" && "evidence" in evidence
      ? evidence["evidence"]
      : null;

  const trial = listTrials(history).findLast(({ from }) => from < begin.index)?.name ?? "";
  const doubt = (figures: KindFigures | null): string | null =>
    findDoubt({ trials: figures?.trials.filter(({ name }) => name === trial) ?? [] });

  return {
    id: truncate(id, 12),
    kind: truncate(kind, 14),
    name: truncate(fault.name, 100),
    from: begin.time / 1e9,
    to: until / 1e9,
    description: describeRecordedFault(kind, done),
    trial,
    cuts: groupCuts(links),
    nodes: links.length > 0 ? [] : nodes.filter((name) => affected.has(name)),
    isEffective: fault.isEffective,
    evidence: typeof proof === "string" ? truncate(proof, 300) : "",
    operations: history.operations.filter(
      (op) =>
        op.invokedTime <= until && (op.completedTime ?? Number.POSITIVE_INFINITY) >= begin.time,
    ).length,
    impact: { read: measured?.read ?? null, write: measured?.write ?? null },
    doubt: { read: doubt(performance.read), write: doubt(performance.write) },
  };
};

/* Checks */

const CHECK_NAMES: { readonly [checker in CheckerName]?: string } = {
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
  started: "First writes",
  durable: "Durability",
  recovered: "Recovery",
  tested: "Faults took effect",
  survived: "Nodes survived",
  logs: "No forbidden line in the logs",
  completed: "Tested to the end",
  expected: "Something was expected",
  statistics: "Performance",
};

const describeCheck = (
  { checker, status, because, properties: [model] = [] }: CheckResult,
  expectedChecks: readonly CheckerName[],
  faults: readonly FaultOnPage[],
): Check => {
  const name =
    model !== undefined && model !== checker && checker !== "consistency"
      ? capitalize(levelName(model))
      : (CHECK_NAMES[checker] ?? capitalize(checker));
  const isEffectKnown = faults.some(({ isEffective }) => isEffective !== null);
  return {
    name: checker === "tested" && !isEffectKnown ? "Operations succeeded" : name,
    status,
    isRequired: expectedChecks.includes(checker),
    because: capitalize(truncate(because, 1500)),
  };
};

/** The isolation levels that databases commonly promise. The page lists only these. */
const LEVELS = [
  "strict-serializable",
  "serializable",
  "snapshot-isolation",
  "read-atomic",
  "read-committed",
];

/** Says for each level that databases promise whether the history satisfies that level. */
const describeLevels = (isolation: IsolationDetails | null): Payload["levels"] => {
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

/** Lists where each violation showed. A finding stands for all reads that missed one write, so those are added. */
function listOccurrences(
  violations: readonly IllustratedViolation[],
  staleReads: readonly StaleRead[],
  history: History,
): PageDetails["occurrences"] {
  const times = new Map(history.run?.map(({ index, time }) => [index, time / 1e9]));
  const own = violations.flatMap(({ events = [] }, violation) =>
    events.map((event) => ({ violation, event, seconds: times.get(event) })),
  );
  const violation = violations.findIndex(
    (one) => one.violation.pattern === "stale read" || one.violation.checker.startsWith("stale"),
  );
  return violation < 0
    ? own
    : [...own, ...staleReads.map(({ invoked }) => ({ violation, event: invoked }))];
}

/** The page has tables, plots and lists for these lines of its result. */
const SHOWN_ELSEWHERE = [
  "expected",
  "settings",
  "faults",
  "load",
  "service",
  "assertions",
  "not sent",
  "warning",
  "logs",
];

const listRemarks = (result: Result): readonly Remark[] =>
  listSections(result, "full")
    .filter((section) => section.kind === "line" || section.kind === "command")
    .filter(({ label }) => !SHOWN_ELSEWHERE.includes(label));

/* Runs without a violation */

/** The opening words of the page. The title is the one that the terminal prints. */
function summarize({ title, reason, advice, outline }: Result, verdict: RunVerdict): Summary {
  if (advice !== null && "step" in advice) {
    const what = [
      reason || "No check has decided",
      ...(outline.outcomes ? [outline.outcomes] : []),
    ];
    return { title, what: joinTexts(what), why: [ADVICE[advice.step]] };
  }

  // Linearizability is always proved. For any other property the reason of its checker is quoted,
  // because only that text says whether the checker has a proof or has just found nothing.
  const { verdicts, expectedChecks } = verdict;
  const required = verdicts.filter(
    (check) => expectedChecks.includes(check.checker) && !isEvidence(check),
  );
  const main = required.find(({ checker }) => checker !== "converges") ?? required[0];
  const held =
    main?.checker === "linearizable" ? [] : [main?.because ?? "No property was required"];
  const load = verdicts.flatMap(({ checker, because }) => (checker === "tested" ? because : []));
  return { title, what: joinTexts([...held, ...load]), why: [] };
}

const joinTexts = (texts: readonly string[]): Sentence =>
  joinSentences(...texts.map((text) => finishSentence([text])));
