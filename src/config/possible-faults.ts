/**
 * The faults that a cluster supports and under which its database keeps its promises: for
 * `--nemesis all` and campaigns.
 */

import { omit } from "es-toolkit";
import type { Remark } from "../../checker/run/run-record.js";
import { FAULT_PARAMS } from "../../nemesis/fault.js";
import { POWER_FAILURES } from "../../nemesis/faults/damage.js";
import type { FaultKind } from "../../nemesis/index.js";
import { explainMissingKind, listSupportedParams } from "../../nemesis/inject/capabilities.js";
import { DRAWN_KINDS } from "../../nemesis/schedule/draw-faults.js";
import { HAZARDS, type Hazard } from "../core/database.js";
import { formatValue, type GivenOptions, spell } from "../core/option.js";
import type { PlanInput } from "../core/plan/cast.js";
import { PLANNED_KINDS, ROLLING_UPGRADE } from "../core/plan/named-trials.js";
import type { ResolvedTest } from "../core/resolved-test.js";
import type { TestSpec } from "../core/test-spec.js";
import { findUnsupportedKinds, readNemesis } from "./choose-plan.js";
import { chooseExpectedChecks } from "./expected-checks.js";
import { mergeOptions, NEMESIS_OPTIONS, splitSettings } from "./options.js";

/**
 * The faults of each hazard. A hazard is something that a correct database need not survive. It
 * covers a whole kind of fault, or only the faults of that kind whose `param` has one of the
 * `values`.
 */
const HAZARDOUS: {
  readonly [hazard in Hazard]: {
    readonly kind: FaultKind;
    readonly param?: string;
    readonly values?: readonly string[];
  };
} = {
  "power-failure": { kind: "damage", param: "damage.kinds", values: POWER_FAILURES },
  "file-damage": { kind: "damage", param: "damage.kinds", values: ["flip", "truncate"] },
  "disk-errors": { kind: "disk", param: "disk.failures", values: ["full", "read-only", "errors"] },
  wipe: { kind: "wipe" },
  clock: { kind: "clock" },
  "new-address": { kind: "new-address" },
};

export interface PossibleFault {
  /** The name of the kind, as `--nemesis` takes it. */
  readonly kind: string;
  /** The words that its parameters may have, for `--set`. */
  readonly params: { readonly [param: string]: readonly string[] };
  /** Whether the test still expects something under this kind of fault. */
  readonly keepsExpectations: boolean;
}

/** The same options without those of faults. */
export const withoutFaults = (options: GivenOptions): GivenOptions => ({
  ...omit(options, Object.keys(NEMESIS_OPTIONS)),
  set: omit(options.set ?? {}, Object.keys(splitSettings(options).faults)),
});

export const expectsSomething = ({
  expectedChecks,
  limits,
  checkers,
  workload,
}: TestSpec): boolean =>
  expectedChecks.length > 0 ||
  limits !== undefined ||
  checkers !== undefined ||
  workload.check === null;

/** What decides which faults are possible. It is known before a test has any. */
interface FaultTarget extends Pick<ResolvedTest, "database" | "workload" | "loaded"> {
  readonly test: Omit<PlanInput["test"], "nemesis">;
}

/** The faults that kvtest has chosen for a test. */
export interface FaultChoice {
  /** The options of the user, with the kinds of faults and their settings. */
  readonly options: GivenOptions;
  /** Replaces the time limit of the test. */
  readonly timeLimitMs?: number;
  readonly omitted?: readonly Remark[];
}

/** Whether the database promises to survive a hazard. Loss of data needs more than two nodes. */
const isTolerated = ({ test, database }: FaultTarget, hazard: Hazard): boolean =>
  database.tolerance.survives?.includes(hazard) === true &&
  (test.nodes.length > 2 || !["wipe", "file-damage"].includes(hazard));

/** Lists the faults that a test can have. */
export function listPossibleFaults(target: FaultTarget): readonly PossibleFault[] {
  const { database } = target;
  const { withoutFaults: excluded = [] } = database.tolerance;
  const avoided = HAZARDS.flatMap((hazard) =>
    isTolerated(target, hazard) ? [] : HAZARDOUS[hazard],
  );

  const support = database.support.faults;
  const supported: ReturnType<typeof listSupportedParams> = {
    ...listSupportedParams(support),
    // Listed separately, because the supported parameters are also the defaults, and the default
    // mode is drop.
    "partition.modes": support.cutModes ?? ["drop"],
  };

  const kinds = support.kinds.filter(
    (kind) =>
      DRAWN_KINDS.some((drawn) => drawn === kind) &&
      !excluded.includes(kind) &&
      !avoided.some((hazard) => hazard.kind === kind && hazard.param === undefined),
  );

  const actions = database.support.offered?.filter((name) => support.actions?.includes(name)) ?? [];
  return [...kinds, ...actions].flatMap((kind) => {
    const params = [...FAULT_PARAMS].flatMap(([param, { kinds: owners, among }]) => {
      if (among === undefined || !owners.some((owner) => owner === kind)) return [];

      const unsafe = avoided.flatMap((hazard) =>
        hazard.param === param ? (hazard.values ?? []) : [],
      );
      const isSupported = (word: string): boolean =>
        (supported[param] ?? among).some((known) => known === word);
      const words = among.filter((word) => isSupported(word) && !unsafe.includes(word));
      return [[param, words] as const];
    });

    const usable = Object.fromEntries(params);
    if (params.some(([, words]) => words.length === 0)) return [];

    return canInject(target, { nemesis: kind, set: usable })
      ? { kind, params: usable, keepsExpectations: expectsSomethingUnder(target, kind) }
      : [];
  });
}

/** Whether the cluster has the nodes and the means for the faults that these options name. */
function canInject({ test, database, workload }: FaultTarget, options: GivenOptions): boolean {
  const problems: string[] = [];
  const { actions } = database.support.faults;
  const nemesis = readNemesis(options, { ...test, actions, leaseMs: workload.leaseMs }, problems);
  return (
    problems.length === 0 &&
    findUnsupportedKinds({ test: { ...test, nemesis, seed: 0 }, database }).length === 0
  );
}

/** What the user expects holds under any fault. The promises of a database may not. */
function expectsSomethingUnder({ database, workload, loaded }: FaultTarget, kind: string): boolean {
  const isStated = (loaded.options["expect"] ?? database.defaults["expect"]) !== undefined;
  if (
    isStated ||
    loaded.expectsMore ||
    loaded.checkers.length > 0 ||
    workload.check === undefined
  ) {
    return true;
  }

  const promised = chooseExpectedChecks({ database, workload, faults: [kind] }, undefined, []);
  return promised.expectedChecks.length > 0;
}

/** With `--nemesis all`, the default time limit has at least this long for each kind. */
const TURN_MS = 3000;

/** Replaces `--nemesis all` by the kinds. If there are none, that is added to `problems`. */
export function chooseAllFaults(target: FaultTarget, problems: string[]): FaultChoice {
  const possible = listPossibleFaults(target);
  const promised = possible.filter(({ keepsExpectations }) => keepsExpectations);
  const faults = promised.length > 0 ? promised : possible;
  if (faults.length === 0) {
    problems.push(`${spell("nemesis")} all: this cluster supports no faults`);
  }

  const { options } = target.loaded;
  const isDrawn = target.database.writeSchedule !== undefined;
  const set = mergeParams(faults.filter(({ kind }) => isDrawn || !PLANNED_KINDS.includes(kind)));
  const neededMs = options["timeLimit"] === undefined ? TURN_MS * faults.length : 0;
  return {
    options: mergeOptions({ set }, { ...options, nemesis: joinKinds(faults) }),
    timeLimitMs: Math.max(target.test.timeLimitMs, neededMs),
  };
}

const joinKinds = (faults: readonly PossibleFault[]): string =>
  faults.map(({ kind }) => kind).join() || "none";

const mergeParams = (faults: readonly PossibleFault[]): PossibleFault["params"] =>
  Object.assign({}, ...faults.map(({ params }) => params));

/**
 * The kinds of the whole plan: those that every database must survive, the hazards that this one
 * promises to survive, and what its definition offers.
 */
export function chooseFaultsOfPlan(target: FaultTarget): FaultChoice {
  const { database, loaded } = target;
  const { survives = [], withoutFaults: excluded = [] } = database.tolerance;
  const { kinds: supported, reasons, optionReasons } = database.support.faults;
  const possible = listPossibleFaults(target);
  const hazardous: readonly string[] = survives.map((hazard) => HAZARDOUS[hazard].kind);
  const wanted = [...PLANNED_KINDS, ...hazardous, ...(database.support.offered ?? [])];

  // With upgrades, clusters begin with the previous version, which other trials are not about.
  const trials = formatValue(loaded.options["trials"]).split(",");
  if (trials.some((name) => name.trim().startsWith(ROLLING_UPGRADE))) wanted.push("upgrade");

  const usable = possible.filter(({ kind }) => wanted.includes(kind));
  // A database that promises nothing under faults still gets the faults, so that it does not pass
  // without having had any.
  const chosen = usable.some(({ keepsExpectations }) => keepsExpectations)
    ? usable.filter(({ keepsExpectations }) => keepsExpectations)
    : usable;

  // Why a kind, or its faults with these values, are not tested. Null means that they are.
  const explain = (
    kind: string,
    { param = "", values = [] }: Partial<(typeof HAZARDOUS)[Hazard]> = {},
  ) => {
    const fault = possible.find((candidate) => candidate.kind === kind);
    const fits =
      values.length === 0 || values.some((value) => fault?.params[param]?.includes(value));
    if (fault !== undefined && chosen.includes(fault) && fits) return null;
    if (fault?.keepsExpectations === false) {
      return "the database promises nothing under it; to test it, add --expect";
    }
    if (excluded.includes(kind)) return "the definition lists it under `withoutFaults`";
    const missing = DRAWN_KINDS.find((drawn) => drawn === kind && !supported.includes(drawn));
    if (missing !== undefined) return reasons?.[missing] ?? explainMissingKind(missing, supported);
    return (
      Object.entries(optionReasons ?? {}).find(([value]) => values.includes(value))?.[1] ??
      "this cluster does not support it"
    );
  };

  const untested = [
    ...PLANNED_KINDS.map((kind) => ({ what: kind, why: explain(kind) })),
    ...HAZARDS.map((hazard) => ({
      what: hazard,
      why: survives.includes(hazard)
        ? explain(HAZARDOUS[hazard].kind, HAZARDOUS[hazard])
        : "list them under `survives` in the definition",
      isOptIn: !survives.includes(hazard),
    })),
  ].filter((remark): remark is Remark => remark.why !== null);

  const set = mergeParams(chosen.filter(({ kind }) => hazardous.includes(kind)));
  return {
    options: mergeOptions({ set }, { ...loaded.options, nemesis: joinKinds(chosen) }),
    omitted: untested,
  };
}
