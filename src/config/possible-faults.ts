/** The faults that a cluster supports and under which its database keeps its promises: for `--nemesis all` and campaigns. */

import { FAULT_PARAMS } from "../../nemesis/fault.js";
import type { FaultKind } from "../../nemesis/index.js";
import { listSupportedParams } from "../../nemesis/inject/capabilities.js";
import { DRAWN_KINDS } from "../../nemesis/schedule/schedule.js";
import type { Hazard } from "../core/database.js";
import type { ParseResult, TestSpec } from "../core/test-spec.js";
import { NEMESIS_OPTIONS, type GivenOptions, omit, splitSettings, mergeOptions } from "./options.js";
import type { PlannedTest } from "./plan.js";

/** A hazard is a whole kind, or those of its faults in which a parameter has one of these values. */
const HAZARDOUS: {
  readonly [hazard in Hazard]: {
    readonly kind: FaultKind;
    readonly param?: string;
    readonly values?: readonly string[];
  };
} = {
  "power-failure": { kind: "damage", param: "damage.kinds", values: ["lose-unsynced"] },
  "file-damage": { kind: "damage", param: "damage.kinds", values: ["torn", "flip", "truncate"] },
  "disk-errors": { kind: "disk", param: "disk.failures", values: ["full", "read-only", "errors"] },
  wipe: { kind: "wipe" },
  clock: { kind: "clock" },
  corrupt: { kind: "corrupt" },
};

export interface PossibleFault {
  /** For `--nemesis`. */
  readonly kind: string;
  /** The words that its parameters may have, for `--set`. */
  readonly params: { readonly [param: string]: readonly string[] };
  /** Whether the test still expects something under it. */
  readonly keepsClaims: boolean;
}

/** The same options without those of faults. */
export const withoutFaults = (options: GivenOptions): GivenOptions => ({
  ...omit(options, Object.keys(NEMESIS_OPTIONS)),
  set: omit(options.set ?? {}, Object.keys(splitSettings(options).faults)),
});

export const expectsSomething = ({ claims, limits, checkers, workload }: TestSpec): boolean =>
  claims.length > 0 || limits !== undefined || checkers !== undefined || workload.check === null;

/** Plans a test with other options on the same cluster. */
type Replan = (planned: PlannedTest, options: GivenOptions) => ParseResult<PlannedTest>;

/** `planned`: a test without faults. */
export function listPossibleFaults(planned: PlannedTest, replan: Replan): readonly PossibleFault[] {
  const { test: calm, database, loaded } = planned;
  const { withFaults = [], withoutFaults: excluded = [] } = database.campaign;
  // The only node has no other from which it could get its data back.
  const isTolerated = (hazard: string): boolean =>
    withFaults.some((one) => one === hazard) && (calm.nodes.length > 2 || !["wipe", "file-damage"].includes(hazard));
  const avoided = Object.entries(HAZARDOUS).flatMap(([hazard, faults]) => (isTolerated(hazard) ? [] : faults));
  const support = database.support.faults;
  const supported: ReturnType<typeof listSupportedParams> = {
    ...listSupportedParams(support),
    // Listed separately, because the supported parameters are also the defaults, and the default mode is drop.
    "partition.modes": support.cutModes ?? ["drop"],
  };
  const kinds = support.kinds.filter(
    (kind) =>
      DRAWN_KINDS.some((drawn) => drawn === kind) &&
      !excluded.includes(kind) &&
      !avoided.some((hazard) => hazard.kind === kind && hazard.param === undefined),
  );
  return [...kinds, ...loaded.faults.map(({ name }) => name)].flatMap((kind) => {
    const params = [...FAULT_PARAMS].flatMap(([param, { kinds: owners, among }]) => {
      const unsafe = avoided.flatMap((hazard) => (hazard.param === param ? (hazard.values ?? []) : []));
      if (among === undefined || !owners.some((owner) => owner === kind)) return [];
      const isSupported = (word: string): boolean => (supported[param] ?? among).some((one) => one === word);
      return [[param, among.filter((word) => isSupported(word) && !unsafe.includes(word))] as const];
    });
    const usable = Object.fromEntries(params);
    if (params.some(([, words]) => words.length === 0)) return [];
    const tried = replan(planned, mergeOptions(loaded.options, { nemesis: kind, set: usable, timeLimit: 1, seed: 0 }));
    return tried.ok ? { kind, params: usable, keepsClaims: expectsSomething(tried.value.test) } : [];
  });
}

/** Time for each kind with `--nemesis all`, s. */
const TURN_S = 3;

/** Replaces `--nemesis all` by the kinds. By default they take turns, because together they would let nothing succeed. */
export function expandAllFaults(calm: PlannedTest, options: GivenOptions, replan: Replan): ParseResult<GivenOptions> {
  // Many databases keep their connections open, and a fault without effect would make the run unknown.
  const possible = listPossibleFaults(calm, replan).filter(({ kind }) => kind !== "slow-close");
  const promised = possible.filter(({ keepsClaims }) => keepsClaims);
  const faults = promised.length > 0 ? promised : possible;
  if (faults.length === 0) return { ok: false, problems: ["--nemesis all: this cluster supports no faults"] };
  const defaults = {
    schedule: "cycle",
    timeLimit: Math.max(calm.test.timeLimitMs / 1000, TURN_S * faults.length),
    set: Object.assign({}, ...faults.map(({ params }) => params)),
  };
  return { ok: true, value: mergeOptions(defaults, { ...options, nemesis: faults.map(({ kind }) => kind) }) };
}
