/**
 * The faults that a cluster of processes will support, known before it starts, so that a schedule
 * can be rejected early.
 */

import { BUILT_IN_KINDS } from "../../nemesis/fault.js";
import { explainNoDataDisk } from "../../nemesis/host/data-disk.js";
import { findFaketime } from "../../nemesis/host/faketime.js";
import { explainNoDiskFaults } from "../../nemesis/host/faulty-disk.js";
import { FILE_DAMAGES } from "../../nemesis/host/files.js";
import type { FaultKind, FaultSupport } from "../../nemesis/index.js";
import { explainMissingKind } from "../../nemesis/inject/capabilities.js";
import { NETEM_DISTRIBUTIONS } from "../../nemesis/network/traffic-control.js";
import { CUT_MODES, type Damage } from "../../nemesis/system.js";
import type { NetworkKind } from "../core/network.js";
import type { NodeAction } from "./launch.js";

/** How clock faults are injected into the nodes of an external database, if they can be. */
export interface ExternalHardware {
  readonly clock?: "libfaketime";
}

interface ProcessSupportOptions {
  readonly network: NetworkKind;
  /** The reference store reads its hardware faults from a file. */
  readonly hardware: "reference" | ExternalHardware;
  readonly hasLeader: boolean;
  /** What the database itself offers: remove, add, promote, upgrade. */
  readonly more: readonly FaultKind[];
  /** Whether the definition lists new-address under `survives`. Default: no. */
  readonly survivesNewAddress?: boolean;
  /** The nodes run from a container image, into which no library can be loaded. */
  readonly hasOwnFiles?: boolean;
}

type PartSupport = Omit<FaultSupport, "hasLeader">;

const RESTARTS = ["kill", "crash-loop", "rolling"] as const;

const PROXIES: PartSupport = {
  kinds: ["partition", "delay", "bandwidth", "packet"],
  cutModes: CUT_MODES,
  countsMessages: true,
  holdsCatchUps: true,
};

const NETWORKS: { readonly [kind in NetworkKind]: PartSupport } = {
  direct: { kinds: [] },
  proxies: PROXIES,
  namespaces: { ...PROXIES, dropsPackets: true, canVanish: true, packetEffects: ["loss"] },
  // Delays are assumed to work, because only a connection shows whether the kernels of the hosts
  // have netem.
  hosts: {
    kinds: ["partition", "delay", "bandwidth", "packet"],
    cutModes: CUT_MODES,
    dropsPackets: true,
    packetEffects: ["loss"],
    distributions: NETEM_DISTRIBUTIONS,
    shapesClients: false,
  },
};

/** The faults that nodes support if kvtest starts them. */
export function describeProcessSupport(options: ProcessSupportOptions): FaultSupport {
  const network = NETWORKS[options.network];
  const hardware = describeHardware(options);
  const noNewAddress = explainNoNewAddress(options);
  const kinds = new Set([
    ...RESTARTS,
    "pause",
    "starve",
    ...network.kinds,
    ...hardware.kinds,
    ...options.more,
    ...(noNewAddress === null ? ["new-address"] : []),
  ]);
  return {
    ...network,
    ...hardware,
    kinds: BUILT_IN_KINDS.filter((kind) => kinds.has(kind)),
    hasLeader: options.hasLeader,
    reasons: { ...hardware.reasons, ...(noNewAddress !== null && { "new-address": noNewAddress }) },
  };
}

/** A store that is given its peers by their addresses cannot work after that, through no fault of its own. */
function explainNoNewAddress({
  network,
  survivesNewAddress,
}: ProcessSupportOptions): string | null {
  if (survivesNewAddress !== true) {
    return "the definition does not list new-address under `survives`";
  }
  return network === "namespaces"
    ? null
    : "only --network namespaces can change the address of a node";
}

/**
 * Adds the kinds that can hit a single client: the faults of its own links, and pauses if the
 * client is a program.
 */
export function addClientKinds(support: FaultSupport, { isProgram = false } = {}): FaultSupport {
  const possible: FaultKind[] = ["partition", "delay", "bandwidth"];
  if (isProgram) possible.push("pause");
  return { ...support, clientKinds: support.kinds.filter((kind) => possible.includes(kind)) };
}

const ATTACHED_HINT =
  "a running cluster supports kill and pause, with --node-command kill=... and start=..., or pause=... and resume=...";

/** The faults that a running cluster supports, if its nodes have commands for these actions. */
export function describeAttachedSupport(
  actions: readonly NodeAction[],
  hasLeader: boolean,
): FaultSupport {
  const findMissing = (...needed: readonly NodeAction[]) =>
    needed.find((action) => !actions.includes(action));
  const explain = (kind: FaultKind): string | null => {
    if (kind !== "pause" && !RESTARTS.some((restart) => restart === kind)) {
      return explainMissingKind(kind);
    }
    const missing =
      kind === "pause" ? findMissing("pause", "resume") : findMissing("kill", "start");
    return missing === undefined ? null : `no way to ${missing} a node`;
  };

  const kinds = BUILT_IN_KINDS.filter((kind) => explain(kind) === null);
  const missing = BUILT_IN_KINDS.filter((kind) => !kinds.includes(kind));
  const reasons = Object.fromEntries(
    missing.map((kind) => [kind, `${explain(kind)}; ${ATTACHED_HINT}`]),
  );
  return { kinds, hasLeader, signals: ["SIGKILL"], reasons };
}

/** Why nodes on this machine cannot lose what they have not synced, or null if they can. */
export const explainNoPowerFailure = (): string | null =>
  explainNoDataDisk() === null ? null : explainNoDiskFaults();

/** What can happen to the files of an external database on this machine. Only strace shows what can be torn. */
export const listDamages = (): readonly Damage["kind"][] => [
  ...FILE_DAMAGES.filter((kind) => kind !== "torn" || explainNoDiskFaults() === null),
  ...(explainNoPowerFailure() === null ? ["lose-unsynced" as const] : []),
];

/** The hardware faults that the database declares and this machine supports. */
function describeHardware({ network, hardware, hasOwnFiles }: ProcessSupportOptions): PartSupport {
  if (hardware === "reference") return { kinds: ["clock", "disk", "damage", "wipe"] };
  if (network === "hosts") return { kinds: ["wipe"] };

  const undeclared =
    hasOwnFiles === true
      ? "no library can be loaded into the programs of a container image"
      : "the database definition has no hardware.clock";
  const uninstalled = findFaketime() === null ? "libfaketime is not installed" : null;
  const noClock = hardware.clock === undefined ? undeclared : uninstalled;
  const noDisk = explainNoDiskFaults();
  const noPowerFailure = explainNoPowerFailure();

  const kinds: FaultKind[] = [];
  if (noClock === null) kinds.push("clock");
  if (noDisk === null) kinds.push("disk");
  return {
    kinds: [...kinds, "damage", "wipe"],
    damages: listDamages(),
    hangsDisks: noDisk === null,
    reasons: {
      ...(noClock !== null && { clock: `${explainMissingKind("clock")} (${noClock})` }),
      ...(noDisk !== null && { disk: `${explainMissingKind("disk")} (${noDisk})` }),
    },
    optionReasons: {
      ...(noPowerFailure !== null && { "lose-unsynced": noPowerFailure }),
      ...(noDisk !== null && { torn: noDisk }),
    },
  };
}
