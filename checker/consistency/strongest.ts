/**
 * Finds the strongest consistency models that a history satisfies, and the weakest ones that it
 * violates.
 *
 * Linearizability comes first because it implies all other models. If it does not hold, the expected
 * models follow, and then the others from weak to strong: a violated model rules out all stronger
 * ones, which then need no check.
 */

import {
  describeExcerpt,
  type Finding,
  locate,
  locateInOneTrial,
  locateInTrial,
} from "../finding.js";
import { NO_REAL_TIME } from "../history/no-invocations.js";
import { type History, listOperationsAt } from "../history/operation.js";
import { columnsOf, FAIL, OK } from "../history/operation-columns.js";
import { finishSentence } from "../sentence.js";
import { type CheckResult, toValidity, type Validity } from "../verdict.js";
import { checkConsistency } from "./check.js";
import {
  CONSISTENCY_NAMES,
  type ConsistencyName,
  parseConsistencyName,
  strongerThan,
  weakerThan,
} from "./models.js";
import { completeWitness } from "./session.js";
import type { ModelFinding, StrongestConsistency, StrongestDetails } from "./strongest-details.js";

export interface StrongestOptions {
  /** Step budget of all checks together. The default takes at most about two seconds. */
  readonly stepsMax?: number;
  /**
   * Set this if nobody waits for the answer. Models are then left undecided once the passes over
   * the history exceed the budget.
   */
  readonly isInformational?: boolean;
  /** The verdict on linearizability, if already known. */
  readonly linearizable?: CheckResult;
}

const STEPS_MAX = 2e8;

/** Share of the budget for each model, in steps of its checker. */
const SHARES: { readonly [model in ConsistencyName]?: number } = {
  linearizable: 1 / 200,
  sequential: 1 / 2,
};
/** The share of each other model. */
const DEFAULT_SHARE = 1 / 10;
/** What the check of one model costs for each operation, before it searches. */
const PASS_STEPS = 200;
/** The budget of the models that an expectation needs grows by this much for each operation. */
const NEEDED_STEPS = 100_000;

/**
 * Finds the strongest consistency models that a history of registers has, and the weakest that it
 * violates. Models that cannot be decided within the budget are listed as `unknown`, and so are all
 * models if the history has other operations than read, write and cas.
 */
export const strongestConsistency = (
  history: History,
  options: StrongestOptions = {},
): StrongestConsistency => decideModels(history, [], options);

function decideModels(
  history: History,
  expected: readonly ConsistencyName[],
  options: Omit<StrongestVerdictOptions, "expected">,
): StrongestConsistency {
  const { isInformational = false, expectedStepsMax, othersStepsMax } = options;
  const stepsMax = othersStepsMax ?? options.stepsMax ?? STEPS_MAX;
  const found = new Map<ConsistencyName, ModelFinding>();
  const notApplicable = explainNotApplicable(history);
  const { count, lacksInvocations } = columnsOf(history);
  const statusOf = (model: ConsistencyName): Validity => found.get(model)?.status ?? "unknown";

  // A weaker model can refute an expectation or explain its violation, and a stronger one prove it.
  const isNeeded = (model: ConsistencyName): boolean =>
    expected.some(
      (one) =>
        (statusOf(one) !== "valid" && weakerThan(one).has(model)) ||
        (statusOf(one) === "unknown" && (one === model || strongerThan(one).has(model))),
    );

  let stepsLeft =
    isInformational || othersStepsMax !== undefined ? stepsMax : Number.POSITIVE_INFINITY;
  const checkModel = (model: ConsistencyName): ModelResult => {
    const share = SHARES[model] ?? DEFAULT_SHARE;
    if (model === "linearizable" && options.linearizable !== undefined) return options.linearizable;
    if (lacksInvocations === true && (model === "regular" || model === "safe")) {
      return unknown(NO_REAL_TIME);
    }
    if (isNeeded(model)) {
      const usual = Math.ceil(share * (options.stepsMax ?? STEPS_MAX + NEEDED_STEPS * count));
      return checkConsistency(history, model, { stepsMax: expectedStepsMax ?? usual });
    }

    stepsLeft -= PASS_STEPS * count;
    if (stepsLeft <= 0) {
      return unknown(`Not checked in a history of this length; expect ${model} to decide it.`);
    }
    return checkConsistency(history, model, { stepsMax: Math.ceil(stepsMax * share) });
  };

  // Sequential consistency needs a search, so it waits for the weaker models even if it is expected.
  const first = expected.filter((model) => model !== "sequential");
  for (const model of ["linearizable" as const, ...first, ...CONSISTENCY_NAMES.toReversed()]) {
    if (found.has(model)) continue;
    const { status, because, witness } = notApplicable ?? checkModel(model);
    found.set(model, { model, status, because, witness, by: null });
    if (status === "unknown") continue;

    // A model that holds decides all weaker models, and a violated model decides all stronger ones.
    for (const other of status === "valid" ? weakerThan(model) : strongerThan(model)) {
      if (statusOf(other) !== "unknown") continue;
      found.set(other, { model: other, status, because, witness, by: model });
    }
  }

  const models = CONSISTENCY_NAMES.flatMap((name) => found.get(name) ?? []);
  const modelsWhere = (which: (finding: ModelFinding) => boolean): ConsistencyName[] =>
    models.filter(which).map(({ model }) => model);
  return {
    holds: strongestOf(modelsWhere(({ status }) => status === "valid")),
    possible: strongestOf(modelsWhere(({ status }) => status !== "invalid")),
    violated: weakestOf(modelsWhere(({ status }) => status === "invalid")),
    unknown: modelsWhere(({ status }) => status === "unknown"),
    models,
  };
}

const strongestOf = (names: readonly ConsistencyName[]): ConsistencyName[] =>
  names.filter((name) => ![...strongerThan(name)].some((other) => names.includes(other)));

const weakestOf = (names: readonly ConsistencyName[]): ConsistencyName[] =>
  names.filter((name) => ![...weakerThan(name)].some((other) => names.includes(other)));

type ModelResult = Pick<ModelFinding, "status" | "because" | "witness">;

const unknown = (because: string): ModelResult => ({ status: "unknown", because, witness: [] });

/** Why the models do not apply to a history; null if they do. */
const explainNotApplicable = (history: History): ModelResult | null => {
  const { f, names, type, invoked } = columnsOf(history);
  let reads = 0;
  for (let row = 0; row < f.length; row++) {
    const name = names[f[row]!]!;
    if (type[row] === FAIL) continue;
    if (name !== "read" && name !== "write" && name !== "cas") {
      return unknown(
        `Not a register history: ${name} (#${invoked[row]}) is neither read, write nor cas.`,
      );
    }
    if (name !== "write" && type[row] === OK) reads++;
  }
  return reads === 0 ? unknown("No read succeeded, so there is nothing to check.") : null;
};

export interface StrongestVerdictOptions extends StrongestOptions {
  /**
   * The expected models, by any of their names. Default: linearizable. An unknown name throws a
   * TypeError.
   */
  readonly expected?: readonly string[];
  /**
   * Step budget of each model that can decide an expectation. Default: a share of `stepsMax` if that
   * is given, and otherwise a budget that grows with the history.
   */
  readonly expectedStepsMax?: number;
  /**
   * Step budget of all other models together. They are left undecided once the passes over the
   * history exceed it. Default: as `stepsMax` and `isInformational` say.
   */
  readonly othersStepsMax?: number;
}

/**
 * One verdict for the expected models: invalid if one is violated, valid if all hold. The sentence
 * names the strongest models that hold and the weakest that are violated, with the reason for the
 * first violated model.
 *
 * @throws TypeError if an expected model is unknown
 */
export const checkStrongest = (
  history: History,
  { expected = ["linearizable"], ...options }: StrongestVerdictOptions = {},
): CheckResult<StrongestDetails> => {
  const names = expected.map((name): ConsistencyName => {
    const parsed = parseConsistencyName(name);
    if (parsed.kind === "problem") throw new TypeError(parsed.problem);
    return parsed.model;
  });
  const found = decideModels(history, options.isInformational === true ? [] : names, options);
  const expectedModels = names.map((name) => found.models.find(({ model }) => model === name)!);

  const broken = expectedModels.find(({ status }) => status === "invalid");
  const open = expectedModels.find(({ status }) => status === "unknown");
  const [explained] = sortViolated(found, broken?.model);
  // The witness must match the model whose violation the sentence explains.
  const shown = broken && (found.models.find(({ model }) => model === explained) ?? broken);
  const violated = expected.filter((_, i) => expectedModels[i]!.status === "invalid");
  // Completing a proof takes many checks, so it is done only if somebody waits for the answer.
  const hasFinding = shown !== undefined && options.isInformational !== true;
  return {
    checker: "consistency",
    properties: expected,
    status: toValidity({ isViolated: broken !== undefined, isUndecided: open !== undefined }),
    because: describeStrongest(found, broken?.model),
    row: broken && { detail: `the weakest violated model is ${explained}` },
    witness: shown?.witness ?? [],
    findings: hasFinding ? [showViolation(shown, violated[0]!, history)] : undefined,
    details: { ...found, expected, broken: violated },
  };
};

/** The finding that a violated model refutes the model `expected`. */
function showViolation(violated: ModelFinding, expected: string, history: History): Finding {
  const witness = listOperationsAt(history, violated.witness);
  const proof = completeWitness(history, violated.model, witness);
  const shown = proof ?? witness;
  return {
    pattern: `not ${expected as ConsistencyName}`,
    what: finishSentence([violated.because]),
    why: proof === null ? [describeExcerpt()] : [],
    operations: shown.map(({ invoked }) => invoked),
    scene: locateInOneTrial(witness, history) ?? locateInTrial(null, history),
    span: shown.length > 0 ? locate(shown) : undefined,
  };
}

/** The weakest violated models. Those that refute the violated expectation come first. */
const sortViolated = (
  { violated }: StrongestConsistency,
  broken: ConsistencyName | undefined,
): ConsistencyName[] => {
  const refutes = (name: ConsistencyName): boolean =>
    broken !== undefined && (name === broken || weakerThan(broken).has(name));
  return [...violated.filter(refutes), ...violated.filter((name) => !refutes(name))];
};

const describeStrongest = (
  found: StrongestConsistency,
  broken: ConsistencyName | undefined,
): string => {
  const { holds, possible, models } = found;
  const violated = sortViolated(found, broken);
  const reason = (name: ConsistencyName | undefined): string =>
    models.find(({ model }) => model === name)?.because.replace(/\.$/, "") ?? "";
  if (violated.length === 0 && holds.length === 0) {
    return `No model could be checked: ${reason(models[0]?.model)}.`;
  }

  const open = possible.filter((name) => !holds.includes(name));
  const parts: string[] = [];
  if (holds.length > 0) parts.push(`Holds: ${holds.join(", ")}.`);
  if (open.length > 0) parts.push(`Not decided: ${open.join(", ")}.`);

  const [first, ...others] = violated;
  if (first === undefined) return parts.join(" ");
  parts.push(`Weakest violated model: ${first}: ${reason(first)}.`);
  if (others.length > 0) parts.push(`Also violated: ${others.join(", ")}.`);
  return parts.join(" ");
};
