/** Checks whether a history of registers is sequentially consistent. */

import { formatCount } from "../base/text.js";
import { shownOperation } from "../counterexample/counterexample.js";
import { formatValue } from "../history/canonical.js";
import { clientOf, eventsOf, type History, type Operation } from "../history/operation.js";
import { valueRead } from "../model/register.js";
import type { CheckResult } from "../verdict.js";
import { findCycleReasons, hasNoOrder, shrinkOperations } from "./core.js";
import { BY_SESSION } from "./cycle.js";
import { describeOperation, type StepBudget } from "./finding.js";
import { BY_CHOICE, Saturation } from "./forced.js";
import {
  buildPrograms,
  NO_WRITER,
  type Programs,
  programsOf,
  SEVERAL_WRITERS,
} from "./programs.js";
import type { SequentialDetails } from "./sequential-details.js";
import { type OrderSearchResult, searchOrder } from "./sequential-search.js";

export interface SequentialOptions {
  /**
   * Step budget: visited clock entries and placed operations. The default takes at most about ten
   * seconds.
   */
  readonly stepsMax?: number;
}

const STEPS_MAX = 1e9;

/**
 * Sequential consistency: one order of all operations on all keys keeps the order of each process,
 * and every read returns the latest value (Lamport, How to make a multiprocessor computer that
 * correctly executes multiprocess programs, 1979). Real time does not matter, and unlike
 * linearizability it cannot be checked key by key.
 *
 * Sound both ways: `valid` rests on an order that was replayed, `invalid` on a cycle of constraints
 * or an exhaustive search. The problem is NP-complete, so the verdict is `unknown` if the budget is
 * exhausted. A write or cas of unknown outcome may or may not have taken effect. Reads with
 * siblings and keys changed by other operations are left out; the verdict is then `invalid` or
 * `unknown`.
 *
 * @param history Reads, writes and cas of registers.
 * @param options `stepsMax` limits the search. It counts steps, not time.
 */
export const checkSequential = (
  history: History,
  options: SequentialOptions = {},
): CheckResult<SequentialDetails> => {
  const budget: StepBudget = { steps: 0, stepsMax: options.stepsMax ?? STEPS_MAX };
  const { programs, leftOut } = programsOf(history);
  const found = findVerdict(programs, budget);

  // An order of the checked operations says nothing about the reads that were left out.
  const isIncomplete = leftOut > 0 && (found.kind === "valid" || programs.count === 0);
  const counterexample = [...(found.core ?? [])].sort((a, b) => a.invoked - b.invoked);

  const severalWriters = programs.source.filter((source) => source === SEVERAL_WRITERS).length;
  return {
    checker: "sequential",
    status: isIncomplete ? "unknown" : found.kind,
    because: isIncomplete ? describeLeftOut(leftOut) : found.because,
    witness: eventsOf(counterexample),
    details: {
      operations: programs.count,
      processes: programs.processes.length,
      keys: programs.keys,
      leftOut,
      severalWriters,
      pattern: found.pattern ?? null,
      counterexample: counterexample.slice(0, SHOWN_MAX).map(shownOperation),
      placed: found.placed,
      ...budget,
    },
  };
};

/** The most operations of a counterexample that the details list. */
const SHOWN_MAX = 100;

/** The result of the search, before reads that were left out are taken into account. */
interface Found {
  readonly kind: "valid" | "invalid" | "unknown";
  readonly because: string;
  /** The largest number of operations that were placed in one order. */
  readonly placed: number;
  /** The kind of the violation, if there is one. */
  readonly pattern?: string;
  /** A small set of operations that have no order, if there is a violation. */
  readonly core?: readonly Operation[];
}

const findVerdict = (programs: Programs, budget: StepBudget): Found => {
  const { count, source } = programs;
  // Every source except that of a plain write belongs to a read or a cas.
  const hasReads = source.some((seen) => seen >= SEVERAL_WRITERS || seen === NO_WRITER);
  if (!hasReads) {
    return {
      placed: 0,
      kind: "unknown",
      because: "No read succeeded, so there is nothing to check.",
    };
  }

  const thinAir = source.findIndex(
    (seen, node) => seen === NO_WRITER && programs.required[node] === 1,
  );
  if (thinAir !== -1) {
    const phantom = programs.operation(thinAir);
    const because = `Client ${clientOf(phantom)} read ${formatValue(valueRead(phantom))} (#${phantom.invoked}), which was never written.`;
    return { placed: 0, kind: "invalid", because, pattern: "thin air", core: [phantom] };
  }

  const decided = searchOrder(programs, budget);
  if (decided.kind === "order") {
    const because = `One order of all ${decided.nodes.length} operations explains every read.`;
    return { kind: "valid", because, placed: decided.nodes.length };
  }
  if (decided.kind === "budget") {
    const because = `Not decided within the budget of ${budget.stepsMax} steps: the longest order found has ${decided.placed} of ${count} operations.`;
    return { kind: "unknown", because, placed: decided.placed };
  }
  return { placed: 0, kind: "invalid", ...explainRefutation(programs, decided) };
};

type Refuted = OrderSearchResult & { readonly kind: "cycle" | "exhausted" };

/** Reduces the operations that have no order to a small core, and describes the contradiction. */
const explainRefutation = (
  programs: Programs,
  decided: Refuted,
): { readonly because: string; readonly pattern: string; readonly core: readonly Operation[] } => {
  const { count, operation, initialValues } = programs;
  const nodes =
    decided.kind === "cycle"
      ? findCycleReasons(programs, decided.edges, decided.cycle)
      : new Set(decided.nodes);
  let part = [...nodes].sort((a, b) => a - b).map(operation);

  // The nodes reported by an exhausted search may not suffice for a proof. Then a small history is
  // used as a whole.
  const isProof = hasNoOrder(buildPrograms(part, initialValues), {
    steps: 0,
    stepsMax: CORE_STEPS_MAX,
  });
  if (!isProof && count <= WHOLE_MAX) part = Array.from(programs.source.keys(), operation);
  const core = shrinkOperations(part, initialValues);

  // If the constraints of the core have a cycle, its steps are the explanation.
  const corePrograms = buildPrograms(core, initialValues);
  const budget = { steps: 0, stepsMax: CORE_STEPS_MAX };
  const forced = new Saturation(corePrograms, budget);
  const saturated = corePrograms.source.includes(NO_WRITER) ? null : forced.saturate();
  if (saturated?.kind === "cycle") {
    const steps = saturated.cycle
      .slice(0, SENTENCES_MAX)
      .map((edge) => describeStep(corePrograms, forced, edge));
    if (saturated.cycle.length > SENTENCES_MAX) {
      steps.push(`and ${saturated.cycle.length - SENTENCES_MAX} more steps`);
    }
    return { because: `No order: ${steps.join("; ")}.`, pattern: "cycle", core };
  }

  const names = core.slice(0, SENTENCES_MAX).map(describeOperation).join(", ");
  const more = core.length > SENTENCES_MAX ? `, and ${core.length - SENTENCES_MAX} more` : "";
  return {
    because: `Every order was tried, and none explains these: ${names}${more}.`,
    pattern: "no order",
    core,
  };
};

/** Step budget for checking a part of the history again. */
const CORE_STEPS_MAX = 10_000_000;
/** Up to this many operations, the whole history is minimized if no smaller part is a proof. */
const WHOLE_MAX = 300;
/** Maximum number of steps or operations in a sentence; further ones are counted. */
const SENTENCES_MAX = 6;

const nameOperation = ({ f, invoked }: Operation): string => `${f} (#${invoked})`;

/** Describes one step of a cycle. */
const describeStep = (programs: Programs, { edges }: Saturation, edge: number): string => {
  const from = edges.from[edge]!;
  const to = edges.to[edge]!;
  const by = edges.by[edge] ?? BY_SESSION;
  const first = programs.operation(from);
  const second = programs.operation(to);

  if (by === BY_SESSION) {
    return `client ${clientOf(first)}'s ${nameOperation(first)} precedes its ${nameOperation(second)}`;
  }
  if (by === BY_CHOICE) return `the ${nameOperation(first)} precedes the ${nameOperation(second)}`;
  if (by === to) {
    return `${describeOperation(second)} returned the value of the ${nameOperation(first)}`;
  }

  // The read `by` implied the edge. By rule 1 of forced.ts the edge leads from another write to the
  // returned write. By rule 2 it leads from the read itself to a later write.
  const reader = programs.operation(by);
  const source = programs.source[by]!;
  const write = source < 0 ? undefined : programs.operation(source);
  if (by !== from) {
    return `${describeOperation(reader)} follows ${describeOperation(first)}, so the ${nameOperation(first)} precedes the ${nameOperation(second)}, whose value was read`;
  }
  return write === undefined
    ? `${describeOperation(reader)} returned the initial value, so it precedes ${describeOperation(second)}`
    : `${describeOperation(reader)} returned the value of the ${nameOperation(write)}, so it precedes ${describeOperation(second)}, which overwrote it`;
};

const describeLeftOut = (leftOut: number): string =>
  `No violation found, but ${formatCount(leftOut, "read")} could not be checked: siblings were returned, or operations other than read, write and cas changed the key.`;
