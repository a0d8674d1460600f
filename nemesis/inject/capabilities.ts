/** Which faults a system supports: a capability is a method that is present. */

import {
  BUILT_IN_KINDS,
  definitionOf,
  FAULT_KINDS,
  type FaultKind,
  listClients,
  type TimedFault,
} from "../fault.js";
import { describeLimits, type FaultSupport } from "../fault-support.js";
import { NO_CATCH_UPS } from "../faults/links.js";
import type { FaultParams } from "../schedule/fault-params.js";
import type { System } from "../system.js";

/** The faults that a running system supports. */
export function describeSupport(system: System): FaultSupport {
  const reasons: { [kind in FaultKind]?: string } = {};
  for (const kind of BUILT_IN_KINDS) {
    const why = definitionOf(kind).findMissingCapability(system);
    if (why !== null) reasons[kind] = why;
  }
  return {
    kinds: BUILT_IN_KINDS.filter((kind) => !(kind in reasons)),
    ...describeLimits(system),
    ...(system.network?.holdAfter && { countsMessages: true }),
    reasons,
  };
}

/** Kinds that can be injected and undone on every node, at least with their default options. */
export const listSupportedFaults = (system: System): readonly FaultKind[] =>
  FAULT_KINDS.filter((kind) => definitionOf(kind).findMissingCapability(system) === null);

/** What the parameters of drawn faults are limited to. */
export const listSupportedParams = (support: FaultSupport): FaultParams =>
  Object.assign({}, ...FAULT_KINDS.map((kind) => definitionOf(kind).limitParams?.(support)));

/** Explains why the fault cannot be injected; null if it can. */
export function explainUnsupported(
  support: FaultSupport,
  { fault, after }: Pick<TimedFault, "fault" | "after">,
): string | null {
  const needsLeader = after === "election" || ("who" in fault && fault.who === "leader");
  if (needsLeader && !support.hasLeader) return "the system does not report its leader";
  if (after === "catch-up" && support.holdsCatchUps !== true) return NO_CATCH_UPS;
  if (BUILT_IN_KINDS.some((kind) => kind === fault.f) && !support.kinds.includes(fault.f)) {
    return support.reasons?.[fault.f] ?? explainMissingKind(fault.f, support.kinds);
  }

  const [client] = listClients(fault);
  const { clientKinds = [] } = support;
  if (client !== undefined && !clientKinds.includes(fault.f)) {
    const expected = clientKinds.join(", ") || "no fault here";
    const hint = fault.f === "pause" ? "; only a client program can be paused" : "";
    return `it cannot hit ${client} (for a single client, expected ${expected}${hint})`;
  }
  return definitionOf(fault.f).findUnsupportedOption?.(support, fault) ?? null;
}

/**
 * The general reason why a kind is not among `kinds`: what a system without any capability lacks
 * for it.
 */
export function explainMissingKind(kind: FaultKind, kinds: readonly FaultKind[] = []): string {
  const definition = definitionOf(kind);
  if ("links" in definition.fields && kinds.includes("partition")) {
    return "the network does not support this fault";
  }
  return definition.findMissingCapability({ targets: [{ name: "n1" }] }) ?? "not supported";
}
