/**
 * Draws a schedule: (options, seed) -> timed faults. Pure: the same options give the same schedule.
 *
 * `planWindows` decides when faults of a kind happen, its definition decides where and how. The draws of one kind do not
 * depend on the other kinds, with two exceptions: a node is not hit by two faults at once that stop it, and partitions
 * prefer links with traffic.
 */

import {
  BUILT_IN_KINDS,
  type BuiltInKind,
  definitionOf,
  type Fault,
  FAULT_KINDS,
  type FaultKind,
  type TimedFault,
} from "../fault.js";
import { type HaltedPeriod, HALTS } from "../fault-definition.js";
import { pickOne } from "./draw.js";
import { limitWriteWait } from "./placement.js";
import { findClientShare, hasDatacenters, listScheduledKinds, type ScheduleOptions } from "./schedule-options.js";

export type Schedule =
  | { readonly ok: true; readonly faults: readonly TimedFault[] }
  | { readonly ok: false; readonly problems: readonly string[] };

/** One of `DRAWN_KINDS`. */
export type DrawnKind = Exclude<BuiltInKind, "add">;

/** The built-in kinds that `drawSchedule` supports. */
export const DRAWN_KINDS: readonly DrawnKind[] = BUILT_IN_KINDS.filter(
  (kind): kind is DrawnKind => definitionOf(kind).place !== undefined,
);

/** Draws at least one fault of every kind. Reports all invalid options at once. */
export function drawSchedule(options: ScheduleOptions): Schedule {
  const problems = findOptionProblems(options);
  if (problems.length > 0) return { ok: false, problems };
  const unsorted = drawFaults(options);
  const drawnKinds = new Set(unsorted.map(({ fault }) => fault.f));
  const missing = listScheduledKinds(options).filter((kind) => !drawnKinds.has(kind));
  if (missing.length > 0) {
    const why = "no time is left in which the nodes are up; take a longer run or fewer kinds that take nodes down";
    return { ok: false, problems: missing.map((kind) => `${kind}: ${why}`) };
  }
  const faults = unsorted
    .toSorted((a, b) => a.atMs - b.atMs || order(a) - order(b))
    .map((timed, i) => ({ id: `f${i + 1}`, ...timed }));
  return { ok: true, faults };
}

type DrawnFault = Omit<TimedFault, "id">;

const order = ({ fault }: DrawnFault): number => FAULT_KINDS.indexOf(fault.f);

/** A write that was acknowledged too early is lost only if the kill comes at once. The other kills hit any moment. */
const AFTER_WRITE_SHARE = { usual: 0.5, withDisk: 0.85 };

/** Draws the kinds that halt nodes first, because the others avoid halted nodes. */
function drawFaults(options: ScheduleOptions): readonly DrawnFault[] {
  const halted: HaltedPeriod[] = [];
  const afterWriteShare = AFTER_WRITE_SHARE[options.kinds.includes("disk") ? "withDisk" : "usual"];
  const rank = (kind: FaultKind): number => {
    const { halts } = definitionOf(kind);
    return halts === undefined ? HALTS.length : HALTS.indexOf(halts);
  };
  const scheduled = listScheduledKinds(options);
  const kinds = FAULT_KINDS.filter((kind) => scheduled.includes(kind)).toSorted((a, b) => rank(a) - rank(b));
  return kinds.flatMap((kind) => {
    const definition = definitionOf(kind);
    const { halts: halt } = definition;
    const drawn = (definition.place?.({ kind, options, halted }) ?? []).map(({ atMs, forMs, pick, ...placed }) => {
      const client =
        pick("client") < findClientShare(kind, options) && pickOne(options.clients!.names, pick("client/who"));
      const fields = (client && definition.aimAtClient?.(client, options.nodes, pick)) || placed.fields;
      const rest = definition.drawFields?.({ pick, params: options.params ?? {} });
      // Together, these are all fields of the kind.
      const fault = { f: kind, ...fields, ...rest, ...fields } as Fault;
      const followsWrite = halt === "down" && options.hasWrites === true && pick("after") < afterWriteShare;
      const after = options.after ?? (followsWrite ? "write" : undefined);
      // There may be no write, and the next fault must find the node running.
      const withinMs = after === "write" ? { withinMs: limitWriteWait({ atMs, forMs }) } : {};
      return { atMs, forMs, fault, ...(after && { after }), ...withinMs };
    });
    for (const { atMs, forMs, fault } of drawn)
      if (halt !== undefined && "who" in fault && definition.isHalting?.(fault) !== false)
        halted.push({ atMs, forMs, who: fault.who, halt });
    return drawn;
  });
}

/** Shortest run that has time for a fault. */
const DURATION_MIN_MS = 100;

/** Describes every invalid option; empty if a schedule can be drawn. */
function findOptionProblems(options: ScheduleOptions): string[] {
  const { kinds, nodes, durationMs, intervalMs, seed } = options;
  if (listScheduledKinds(options).length === 0) return [];
  const problems: string[] = [];
  const unknown = kinds.filter((kind) => !DRAWN_KINDS.some((drawn) => drawn === kind));
  for (const kind of unknown)
    problems.push(`kinds: "${kind}" cannot be drawn (expected some of ${DRAWN_KINDS.join(", ")})`);
  if (nodes.length === 0) problems.push("nodes: expected at least one node");
  if (new Set(nodes).size !== nodes.length) problems.push(`nodes: duplicate name (${nodes.join(", ")})`);
  if (!Number.isFinite(seed)) problems.push(`seed: ${seed} is not a number`);
  if (!(durationMs >= DURATION_MIN_MS && Number.isFinite(durationMs)))
    problems.push(`durationMs: ${durationMs} is too short (expected at least ${DURATION_MIN_MS})`);
  if (!(intervalMs > 0 && Number.isFinite(intervalMs)))
    problems.push(`intervalMs: ${intervalMs} is too short (expected more than 0)`);
  const placed = kinds.filter((kind) => !unknown.includes(kind) && findClientShare(kind, options) < 1);
  problems.push(...new Set(placed.flatMap((kind) => definitionOf(kind).findPlacementProblems?.(options) ?? [])));
  if (options.after === "election" && !options.hasLeader)
    problems.push("after: elections need a system that reports its leader");
  if (options.after === "write" && options.hasWrites !== true)
    problems.push("after: writes need a system that reports them");
  if (options.target === "leader" && !options.hasLeader)
    problems.push("target: the leader needs a system that reports its leader");
  if (options.target === "client" && !kinds.some((kind) => findClientShare(kind, options) > 0))
    problems.push(
      `target: a client cannot be hit by these (expected ${options.clients?.kinds.join(", ") || "nodes as targets"})`,
    );
  if (options.target === "datacenter" && !hasDatacenters(options))
    problems.push("target: datacenter needs at least two data centres");
  return problems;
}
