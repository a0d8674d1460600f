/**
 * Quorum mode has no leader, like Dynamo. Each key has N replicas. A read waits for R of them, and
 * a write for W.
 */

import { formatDuration, invalidValue, toKebabCase } from "../../../../checker/base/text.js";
import type { Guarantees } from "../../../core/guarantees.js";
import {
  choice,
  formatValue,
  integer,
  ON_OFF,
  option,
  orWord,
  spell,
} from "../../../core/option.js";
import type { QuorumConfig } from "../server/protocol/wire.js";
import {
  INTERVAL,
  type Mode,
  type ModeInput,
  parseReplicaQuorums,
  readModeSettings,
  type SettingProblem,
} from "./mode.js";
import { EVENTUAL, MATRIX_FAULTS, ONE_KEY, UNLESS_LOST } from "./promises.js";

/**
 * A load whose replication is slower than the coordinator's timeout, so that sloppy quorums are
 * used even without faults.
 */
const SLOWER_THAN_TIMEOUT = { "workload.keys": "1", replicationDelay: "0..200" } as const;

/** The quorums of reads and writes, as Cassandra names them. */
const CONSISTENCY_LEVELS = ["ONE", "QUORUM", "ALL"] as const;
const LEVELS = { ONE: "1", QUORUM: "majority", ALL: "all" };

export const QUORUM_SETTINGS = {
  replicas: option(
    "N, the number of replicas of each key (default: all nodes)",
    integer({ min: 1, max: 1000 }),
  ),
  virtualNodes: option(
    "positions of each node on the hash ring (default: 16)",
    integer({ min: 1, max: 1024 }),
  ),
  versioning: option("the last write wins, or siblings are kept", choice(["lww", "vector-clock"]), {
    default: "lww",
  }),
  siblings: option("who resolves siblings of vector clocks", choice(["client", "lww", "merge"]), {
    default: "client",
  }),
  readRepair: option("reads update stale replicas", ON_OFF, { default: "on" }),
  consistencyLevel: option(
    "quorums of reads and writes in the terms of Cassandra",
    choice(CONSISTENCY_LEVELS),
  ),
  sloppyQuorum: option("other nodes can replace unreachable replicas", ON_OFF, { default: "off" }),
  hintedHandoff: option("interval for delivering writes kept for unreachable replicas", INTERVAL, {
    default: "off",
  }),
  antiEntropy: option("interval for comparing replicas", INTERVAL, { default: "off" }),
  membership: option("interval of gossip about the members", INTERVAL, { default: "off" }),
  tombstones: option("off: deletes leave nothing, so deleted values can reappear", ON_OFF, {
    default: "on",
  }),
  tombstoneGc: option("minimum age before tombstones are collected", INTERVAL, { default: "off" }),
  tombstoneConfirm: option("collect a tombstone only if no replica has an older value", ON_OFF, {
    default: "on",
  }),
  versionsMax: option(
    "maximum entries of a version vector",
    orWord("all", integer({ min: 1, max: 1_000_000 })),
    {
      default: "all",
    },
  ),
};

/** The repair mechanisms that campaigns draw from. */
const REPAIRS = {
  readRepair: [null, "off"],
  hintedHandoff: [null, "50"],
  antiEntropy: [null, "100"],
};
/** An upper bound on how long a fault of a campaign holds back a message. */
const DELAY_MAX_MS = 5000;
const DELAYING_FAULTS = ["partition", "pause", "delay", "bandwidth", "packet", "starve", "disk"];
const CRASHING_FAULTS = ["kill", "crash-loop", "rolling", "damage", "remove"];

export const QUORUM_MODE: Mode<QuorumConfig> = {
  shared: ["writeQuorum", "readQuorum"],
  settings: QUORUM_SETTINGS,
  configure: configureQuorum,
  describe: describeQuorum,
  promises: [
    { name: "quorum, R = W = 2, last write wins", load: ONE_KEY, promises: EVENTUAL },
    {
      name: "quorum, R = W = 1, last write wins",
      settings: { readQuorum: "1", writeQuorum: "1" },
      promises: EVENTUAL,
    },
    {
      name: "quorum, R = W = 2, no read repair",
      settings: { readRepair: "off" },
      load: ONE_KEY,
      promises: { converges: UNLESS_LOST, survives: MATRIX_FAULTS },
    },
    {
      name: "quorum, R = W = 2, vector clocks",
      settings: { versioning: "vector-clock" },
      promises: EVENTUAL,
    },
    {
      name: "quorum, 2 replicas of 3, sloppy, hinted handoff, anti-entropy",
      settings: { replicas: "2", sloppyQuorum: "on", hintedHandoff: "200", antiEntropy: "200" },
      load: SLOWER_THAN_TIMEOUT,
      promises: EVENTUAL,
    },
  ],
  // Overlapping quorums return every acknowledged write, but reads may see a write in progress and
  // then miss it, so they are only regular. Weaker settings are held to linearizability.
  expectedModel: (protocol, nodes) =>
    listWeakSettings(protocol, nodes).some(({ option }) => option !== "--mode quorum")
      ? "linearizable"
      : "regular",
  listWeakSettings,
  guarantees: listGuarantees,
  sweep: { nodes: 3, axes: (nodes) => ({ readQuorum: `1..${nodes}`, writeQuorum: `1..${nodes}` }) },
  campaign: [
    REPAIRS,
    { ...REPAIRS, nodes: ["5"], replicas: ["3"] },
    { ...REPAIRS, versioning: ["vector-clock"] },
    // Tombstones must outlast the quorum timeout, because a coordinator turns a write into a hint
    // as late as that.
    {
      ...REPAIRS,
      versioning: ["vector-clock"],
      quorumTimeout: ["120"],
      tombstoneGc: ["250", String(DELAY_MAX_MS)],
      "workload.deleteRate": ["0.3"],
    },
  ],
  repairsReplicas: ({ readRepair, antiEntropyMs, hintedHandoffMs }) =>
    readRepair || antiEntropyMs !== undefined || hintedHandoffMs !== undefined,
  tolerance({ readRepair, antiEntropyMs, hintedHandoffMs, tombstoneGcMs = DELAY_MAX_MS }) {
    const withoutFaults: string[] = [];
    // If hints are the only repair, a node that is killed before it has persisted a hint loses that
    // hint, and the replicas never converge.
    const reliesOnHints =
      !readRepair && antiEntropyMs === undefined && hintedHandoffMs !== undefined;
    if (reliesOnHints) withoutFaults.push(...CRASHING_FAULTS);
    // A write that arrives after the tombstone of its key was collected brings the value back.
    if (tombstoneGcMs < DELAY_MAX_MS) withoutFaults.push(...DELAYING_FAULTS);
    return { withoutFaults };
  },
  cas: "weak",
  leadership: () => "none",
  client: { tombstones: true },
  supportsMembershipChange: ({ replicas }, nodes) => replicas !== undefined && replicas < nodes,
  quorums: (protocol) => protocol,
};

function configureQuorum(input: ModeInput): QuorumConfig {
  const { given, nodes, shared, problems } = input;
  const setting = readModeSettings(QUORUM_SETTINGS, input);
  const quorum = readLevel(setting.consistencyLevel, input);
  const { replicas } = setting;
  if (replicas !== undefined && replicas > nodes) {
    problems.push(
      invalidValue(
        `${spell("set")} replicas`,
        String(replicas),
        `expected an integer from 1 to ${nodes}`,
      ),
    );
  }

  const optional = {
    replicas,
    virtualNodes: setting.virtualNodes,
    siblings: unless("client", setting.siblings),
    sloppyQuorum: unless(false, setting.sloppyQuorum),
    hintedHandoffMs: unless(null, setting.hintedHandoff),
    antiEntropyMs: unless(null, setting.antiEntropy),
    membershipMs: unless(null, setting.membership),
    tombstones: unless(true, setting.tombstones),
    tombstoneGcMs: unless(null, setting.tombstoneGc),
    tombstoneConfirm: unless(true, setting.tombstoneConfirm),
    versionsMax: unless(null, setting.versionsMax),
  };

  const quorums = quorum === null ? given : { readQuorum: quorum, writeQuorum: quorum };
  const protocol: QuorumConfig = {
    mode: "quorum",
    ...parseReplicaQuorums(quorums, Math.min(replicas ?? nodes, nodes), problems),
    versioning: setting.versioning,
    readRepair: setting.readRepair,
    ...shared,
    // The filter only removes fields that are undefined, so the cast is safe.
    ...(Object.fromEntries(
      Object.entries(optional).filter(([, value]) => value !== undefined),
    ) as typeof optional),
  };
  checkCombinations(protocol, input);
  return protocol;
}

/** Returns undefined for the usual value, because a configuration has no field for a default. */
const unless = <Value, const Usual extends Value>(
  usual: Usual,
  value: Value,
): Exclude<Value, Usual> | undefined =>
  value === usual ? undefined : (value as Exclude<Value, Usual>);

function readLevel(
  level: keyof typeof LEVELS | undefined,
  { given, problems }: ModeInput,
): string | null {
  if (level === undefined) return null;

  const quorums = { readQuorum: given["readQuorum"], writeQuorum: given["writeQuorum"] };
  for (const [name, value] of Object.entries(quorums)) {
    if (value !== undefined) {
      problems.push(
        `${spell(name)} ${formatValue(value)} cannot be combined with ${spell("set")} consistency-level=${level}`,
      );
    }
  }

  return LEVELS[level];
}

/** Rejects settings that have no effect in combination with the others. */
function checkCombinations(protocol: QuorumConfig, { given, nodes, problems }: ModeInput): void {
  const reject = (
    name: keyof typeof QUORUM_SETTINGS,
    isInvalid: boolean,
    problem: string,
  ): void => {
    if (isInvalid && given[name] !== undefined) {
      problems.push(`${spell("set")} ${toKebabCase(name)}=${formatValue(given[name])} ${problem}`);
    }
  };

  const {
    replicas = nodes,
    versioning,
    sloppyQuorum,
    tombstones,
    tombstoneGcMs,
    tombstoneConfirm,
  } = protocol;
  const needsFewerReplicas = `requires ${spell("set")} replicas below ${nodes} (otherwise every node holds every key)`;
  reject("virtualNodes", replicas >= nodes, needsFewerReplicas);
  reject("sloppyQuorum", sloppyQuorum === true && replicas >= nodes, needsFewerReplicas);

  for (const name of ["siblings", "versionsMax"] as const) {
    reject(name, versioning === "lww", `requires ${spell("set")} versioning=vector-clock`);
  }
  reject(
    "tombstoneGc",
    tombstones === false && tombstoneGcMs !== undefined,
    `cannot be combined with ${spell("set")} tombstones=off`,
  );
  reject(
    "tombstoneConfirm",
    tombstoneConfirm === false && tombstoneGcMs === undefined,
    `requires ${spell("set")} tombstone-gc`,
  );
}

function describeQuorum(protocol: QuorumConfig, nodes: number): readonly string[] {
  const {
    replicas,
    siblings,
    hintedHandoffMs,
    antiEntropyMs,
    membershipMs,
    tombstoneGcMs,
    versionsMax,
  } = protocol;
  const n = replicas === undefined ? `${nodes}` : `${replicas} of ${nodes}`;
  const parts = [
    `leaderless, N = ${n}, R = ${protocol.readQuorum}, W = ${protocol.writeQuorum}`,
    protocol.versioning === "lww" ? "the last write wins" : "vector clocks with siblings",
  ];
  if (siblings !== undefined) {
    parts.push(siblings === "lww" ? "of siblings the latest is read" : "siblings are merged");
  }

  parts.push(protocol.readRepair ? "read repair on" : "read repair off");
  if (protocol.sloppyQuorum === true) parts.push("sloppy quorum");
  parts.push(
    ...describeInterval(hintedHandoffMs, "hinted handoff every"),
    ...describeInterval(antiEntropyMs, "anti-entropy every"),
    ...describeInterval(membershipMs, "gossip every"),
  );

  if (protocol.tombstones === false) parts.push("no tombstones");
  else parts.push(...describeInterval(tombstoneGcMs, "tombstones collected after"));
  if (protocol.tombstoneConfirm === false) parts.push("whatever others hold");
  if (versionsMax !== undefined) parts.push(`version vectors of at most ${versionsMax}`);
  return parts;
}

const describeInterval = (ms: number | undefined, name: string): readonly string[] =>
  ms === undefined ? [] : [`${name} ${formatDuration(ms)}`];

function listWeakSettings(protocol: QuorumConfig, nodes: number): readonly SettingProblem[] {
  const { readQuorum, writeQuorum, replicas = nodes } = protocol;
  const weakSettings: SettingProblem[] = [];
  if (readQuorum + writeQuorum <= replicas) {
    weakSettings.push({
      option: `--read-quorum ${readQuorum} --write-quorum ${writeQuorum}`,
      reason: `A read and a write can use different replicas, because R + W is not greater than N = ${replicas}.`,
    });
  }
  if (protocol.sloppyQuorum === true) {
    weakSettings.push({
      option: "--set sloppy-quorum=on",
      reason: "Other nodes can replace the replicas of a key.",
    });
  }
  if (protocol.tombstones === false) {
    weakSettings.push({ option: "--set tombstones=off", reason: "Deleted values can return." });
  }

  if (weakSettings.length > 0) return weakSettings;
  const reason =
    "A failed write can stay on some replicas, so that reads see it, miss it and see it again.";
  return [{ option: "--mode quorum", reason }];
}

function listGuarantees(protocol: QuorumConfig, nodes: number): Guarantees {
  const { readQuorum, writeQuorum, replicas = nodes, sloppyQuorum, tombstoneConfirm } = protocol;
  const isStrict =
    tombstoneConfirm !== false &&
    listWeakSettings(protocol, nodes).every(({ option }) => option === "--mode quorum");

  const unit = `of ${replicas} replicas`;
  const isDurable = writeQuorum > 1 && sloppyQuorum !== true;
  // A write from a node whose clock is behind loses against an older write.
  const needsClocks =
    (isStrict || isDurable) && [protocol.versioning, protocol.siblings].includes("lww");

  return {
    meanings: {
      readQuorum: { unit, value: `reads ask ${readQuorum} ${unit}` },
      writeQuorum: { unit, value: `writes wait for ${writeQuorum} ${unit}` },
    },
    ...(isStrict && { fresh: "every read asks a replica that has the latest write" }),
    ...(isDurable && {
      durable: `each write is stored on ${writeQuorum} nodes`,
    }),
    ...(needsClocks && {
      assumes:
        "This assumes that the clocks of the nodes agree, because the write with the latest timestamp wins.",
    }),
  };
}
