/** Draws the fault schedule of a run, and checks that its cluster supports the faults. */

import { drawSchedule, type FaultSupport, type TimedFault } from "../../nemesis/index.js";
import { listSupportedParams, explainUnsupported } from "../../nemesis/inject/capabilities.js";
import { describeAttachedSupport, describeProcessSupport } from "../cluster/fault-support.js";
import { leadershipOf, modeOf, supportsMembershipChange, supportsPromotion } from "../config/modes.js";
import { describeMaelstromSupport } from "../maelstrom/cluster.js";
import { describeSimulatedSupport } from "../reference/simulated-system.js";
import type { FaultSchedule } from "../config/config.js";
import type { DatacenterConfig } from "../config/datacenters.js";
import type { ParseResult, TestConfig } from "../config/flags.js";

/** Draws the schedule. Faults that the cluster does not support are reported together with the supported ones. */
export function drawFaultSchedule(test: TestConfig): ParseResult<FaultSchedule> {
  const {
    faults: kinds,
    partitions,
    intervalMs,
    lengthMs,
    timing,
    target,
    after,
    params,
    between,
    custom,
  } = test.nemesis;
  if (kinds.length === 0) return { ok: true, value: { format: 1, faults: [] } };
  const hub = test.protocol.mode === "external" ? undefined : modeOf(test.protocol).hub?.(test.protocol);
  const drawn = drawSchedule({
    kinds: kinds.filter((kind) => kind !== "custom"),
    custom: kinds.includes("custom") ? custom : [],
    partitions,
    nodes: test.nodes,
    seed: test.seed,
    durationMs: test.timeLimitMs,
    intervalMs,
    lengthMs,
    hasLeader: leadershipOf(test.protocol) !== "none",
    hasWrites: true,
    ...(hub === undefined ? {} : { hub }),
    primaries: hub === undefined ? test.nodes : [hub],
    ...(test.datacenters === undefined ? {} : { datacenters: groupsOf(test.datacenters, between) }),
    timing,
    target,
    after,
    // Effects that the nodes and the network do not support are not drawn, unless they were chosen explicitly.
    params: { ...listSupportedParams(describeTestSupport(test)), ...params },
  });
  if (!drawn.ok)
    return { ok: false, problems: drawn.problems.map((problem) => `--nemesis ${kinds.join(",")}: ${problem}`) };
  const problems = findUnsupportedFaults(test, drawn.faults);
  if (problems.length > 0) return { ok: false, problems };
  return { ok: true, value: { format: 1, faults: drawn.faults } };
}

const groupsOf = ({ nodes }: DatacenterConfig, between: readonly string[] = Object.keys(nodes)) =>
  between.flatMap((name) => (nodes[name] === undefined ? [] : [nodes[name]]));

type Tested = Pick<TestConfig, "nodes" | "protocol" | "simulated" | "network"> &
  Partial<Pick<TestConfig, "nemesis" | "maelstrom">>;

/** The faults that the cluster will support, and the names of the test's own. */
export function describeTestSupport(test: Tested): FaultSupport {
  const own = test.nemesis?.custom;
  return { ...describeClusterSupport(test), ...(own && { own }) };
}

function describeClusterSupport({ nodes, protocol, simulated, network, maelstrom }: Tested): FaultSupport {
  if (maelstrom !== undefined) return describeMaelstromSupport();
  const hasLeader = leadershipOf(protocol) !== "none";
  const more = [
    ...(supportsMembershipChange(protocol, nodes.length) ? (["remove", "add"] as const) : []),
    ...(supportsPromotion(protocol) ? (["promote"] as const) : []),
  ];
  if (protocol.mode !== "external")
    return simulated === true
      ? describeSimulatedSupport({ hasLeader, more })
      : describeProcessSupport({ network: network ?? "links", hardware: "reference", hasLeader, more });
  if (protocol.attached !== undefined) return describeAttachedSupport(protocol.attached, hasLeader);
  return describeProcessSupport({
    network: network ?? "namespaces",
    hardware: protocol.hardware ?? {},
    hasLeader,
    more: protocol.hasMaintenance === true ? [...more, "maintenance"] : more,
    hasOwnFiles: protocol.image !== undefined,
  });
}

/** The reasons why this cluster does not support the schedule, without duplicates. */
export function findUnsupportedFaults(test: Tested, faults: readonly TimedFault[]): string[] {
  const support = describeTestSupport(test);
  const isAttached = test.protocol.mode === "external" && test.protocol.attached !== undefined;
  const cluster = test.simulated === true ? "a simulated cluster" : "this cluster";
  // The reasons of a running cluster say what it supports.
  const supported = isAttached ? "" : `; ${cluster} supports ${[...support.kinds, ...(support.own ?? [])].join(", ")}`;
  const reasons = new Set<string>();
  for (const timed of faults) {
    const why = explainUnsupported(support, timed);
    if (why !== null) reasons.add(`${timed.fault.f}: ${why}${supported}`);
  }
  if (typeof leadershipOf(test.protocol) === "object" && faults.some(({ after }) => after === "election"))
    reasons.add(`after election: --mode ${test.protocol.mode} has no elections`);
  const kinds = new Set(faults.map(({ fault }) => fault.f));
  const { hardware } = test.protocol.mode === "external" ? test.protocol : { hardware: undefined };
  if (hardware?.disk === "libfiu" && kinds.has("clock") && kinds.has("disk"))
    reasons.add("clock, disk: libfaketime and libfiu cannot be loaded into the same program; use separate tests");
  return [...reasons];
}
