/** The faults that a cluster supports and under which its database keeps its promises: for `--nemesis all` and campaigns. */

import { FAULT_PARAMS } from "../../nemesis/fault.js";
import type { FaultKind } from "../../nemesis/index.js";
import { listSupportedParams } from "../../nemesis/inject/capabilities.js";
import { DRAWN_KINDS } from "../../nemesis/schedule/schedule.js";
import type { ParseResult, RunFlags, TestConfig } from "../config/flags.js";
import { NEMESIS_OPTIONS } from "../config/nemesis-flags.js";
import type { Hazard } from "../definition/database.js";
import type { Database } from "../run/database.js";
import { describeTestSupport, drawFaultSchedule } from "./fault-schedule.js";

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
  /** The words that its parameters may have, for `--fault-param`. */
  readonly params: { readonly [param: string]: readonly string[] };
  /** Whether the test still expects something under it. */
  readonly keepsClaims: boolean;
}

/** The same test without faults. */
export const withoutFaults = (flags: RunFlags): RunFlags =>
  Object.fromEntries(Object.entries(flags).filter(([name]) => !(name in NEMESIS_OPTIONS)));

const formatParams = (params: PossibleFault["params"]): readonly string[] =>
  Object.entries(params).map(([param, words]) => `${param}=${words.join(",")}`);

export const expectsSomething = ({ claims, limits, checkers, workload }: TestConfig): boolean =>
  claims.length > 0 || limits !== undefined || checkers !== undefined || workload.name === "custom";

/** `calm`: the test of `flags`, which name no faults. */
export function listPossibleFaults(database: Database, flags: RunFlags, calm: TestConfig): readonly PossibleFault[] {
  const { withFaults = [], withoutFaults: excluded = [] } = database.tolerance?.(calm) ?? {};
  // The only node has no other from which it could get its data back.
  const isTolerated = (hazard: string): boolean =>
    withFaults.some((one) => one === hazard) && (calm.nodes.length > 2 || !["wipe", "file-damage"].includes(hazard));
  const avoided = Object.entries(HAZARDOUS).flatMap(([hazard, faults]) => (isTolerated(hazard) ? [] : faults));
  const support = describeTestSupport(calm);
  const supported: ReturnType<typeof listSupportedParams> = {
    ...listSupportedParams(support),
    // Listed separately, because the supported parameters are also the defaults, and the default mode is drop.
    "partition.modes": support.cutModes ?? ["drop"],
  };
  const kinds = DRAWN_KINDS.filter(
    (kind) =>
      support.kinds.includes(kind) &&
      !excluded.includes(kind) &&
      !avoided.some((hazard) => hazard.kind === kind && hazard.param === undefined),
  );
  return [...kinds, ...(flags.custom?.faults ?? [])].flatMap((kind) => {
    const params = [...FAULT_PARAMS].flatMap(([param, { kinds: owners, among }]) => {
      const unsafe = avoided.flatMap((hazard) => (hazard.param === param ? (hazard.values ?? []) : []));
      if (among === undefined || !owners.some((owner) => owner === kind)) return [];
      const isSupported = (word: string): boolean => (supported[param] ?? among).some((one) => one === word);
      return [[param, among.filter((word) => isSupported(word) && !unsafe.includes(word))] as const];
    });
    const usable = Object.fromEntries(params);
    if (params.some(([, words]) => words.length === 0)) return [];
    const planned = database.plan({ ...flags, nemesis: kind, faultParam: formatParams(usable), timeLimit: "1" }, 0);
    if (!planned.ok || !drawFaultSchedule(planned.value).ok) return [];
    return { kind, params: usable, keepsClaims: expectsSomething(planned.value) };
  });
}

/** Time for each kind with `--nemesis all`, s. */
const TURN_S = 3;

/** Replaces `--nemesis all` by the kinds. By default they take turns, because together they would let nothing succeed. */
export function expandAllFaults(database: Database, flags: RunFlags): ParseResult<RunFlags> {
  const calm = database.plan(withoutFaults(flags), 0);
  if (!calm.ok) return calm;
  // Many databases keep their connections open, and a fault without effect would make the run unknown.
  const possible = listPossibleFaults(database, withoutFaults(flags), calm.value).filter(
    ({ kind }) => kind !== "slow-close",
  );
  const promised = possible.filter(({ keepsClaims }) => keepsClaims);
  const faults = promised.length > 0 ? promised : possible;
  if (faults.length === 0) return { ok: false, problems: ["--nemesis all: this cluster supports no faults"] };
  const { faultParam: given = [] } = flags;
  const params = formatParams(Object.assign({}, ...faults.map(({ params: own }) => own)));
  const timeLimitS = Math.max(calm.value.timeLimitMs / 1000, TURN_S * faults.length);
  return {
    ok: true,
    value: {
      ...flags,
      nemesis: faults.map(({ kind }) => kind).join(","),
      schedule: flags.schedule ?? "cycle",
      timeLimit: flags.timeLimit ?? String(timeLimitS),
      faultParam: [...params.filter((one) => !given.some((own) => own.split("=")[0] === one.split("=")[0])), ...given],
    },
  };
}
