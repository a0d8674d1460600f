/** Gossip mode: every node accepts writes and propagates them to the others. */

import { formatDuration } from "../../../../checker/base/text.js";
import { choice, option, spell } from "../../../core/option.js";
import type { GossipConfig } from "../server/protocol/wire.js";
import { INTERVAL, type Mode, type ModeInput, readModeSettings } from "./mode.js";
import { EVENTUAL, MATRIX_FAULTS, UNLESS_LOST } from "./promises.js";

/**
 * A load that reveals lost writes. A lost write is detected only if no later write of the key
 * succeeds. So each key gets few operations, and replication is slow enough that writes overlap.
 */
const SHORT_LIVED_KEYS = {
  "workload.keys": "2",
  "workload.opsPerKey": "10",
  replicationDelay: "0..100",
} as const;

export const GOSSIP_SETTINGS = {
  propagation: option("writes wait for all replicas, or for none", choice(["strong", "eventual"]), {
    default: "eventual",
  }),
  versioning: option(
    "how the newer of two values is known",
    choice(["timestamp", "none", "counter", "vector-clock"]),
    {
      default: "timestamp",
    },
  ),
  antiEntropy: option("interval for comparing replicas", INTERVAL, { default: "off" }),
};

export const GOSSIP_MODE: Mode<GossipConfig> = {
  shared: [],
  settings: GOSSIP_SETTINGS,
  configure: configureGossip,
  describe: ({ propagation, versioning, antiEntropyMs }, nodes) => [
    "gossip",
    propagation === "strong"
      ? `a write waits for all ${nodes} replicas`
      : "a write waits for no other replica",
    VERSIONING[versioning],
    antiEntropyMs === null
      ? "no anti-entropy"
      : `anti-entropy every ${formatDuration(antiEntropyMs)}`,
  ],
  promises: [
    {
      name: "gossip, strong, timestamps",
      settings: { propagation: "strong" },
      promises: { converges: UNLESS_LOST, survives: MATRIX_FAULTS },
    },
    {
      name: "gossip, no versions",
      settings: { versioning: "none" },
      load: SHORT_LIVED_KEYS,
      promises: {},
    },
    {
      name: "gossip, counters",
      settings: { versioning: "counter" },
      load: SHORT_LIVED_KEYS,
      promises: {},
    },
    {
      name: "gossip, timestamps",
      settings: { versioning: "timestamp" },
      promises: { converges: UNLESS_LOST, survives: MATRIX_FAULTS },
    },
    {
      name: "gossip, timestamps, anti-entropy",
      settings: { versioning: "timestamp", antiEntropy: "200" },
      promises: EVENTUAL,
    },
    {
      name: "gossip, vector clocks, anti-entropy",
      settings: { versioning: "vector-clock", antiEntropy: "200" },
      promises: EVENTUAL,
    },
  ],
  expectedModel: () => null,
  repairsReplicas: ({ antiEntropyMs }) => antiEntropyMs !== null,
  listWeakSettings: () => [
    {
      option: "--mode gossip",
      reason: "Every node accepts writes and answers reads from its own state.",
    },
  ],
  campaign: [
    { versioning: [null, "vector-clock"], antiEntropy: [null, "200", "200"] },
    { propagation: ["strong"], antiEntropy: ["200"], expect: ["regular,converges"] },
  ],
  cas: "weak",
  leadership: () => "none",
  readsLocally: true,
  quorums: ({ propagation }, nodes) => ({
    writeQuorum: propagation === "strong" ? nodes : 1,
    readQuorum: 1,
  }),
};

const VERSIONING: { readonly [versioning in GossipConfig["versioning"]]: string } = {
  none: "no versions: what comes last is newest",
  counter: "a version counter for each key and replica",
  timestamp: "the last write wins",
  "vector-clock": "vector clocks with siblings",
};

function configureGossip({ given, shared, problems }: ModeInput): GossipConfig {
  const setting = readModeSettings(GOSSIP_SETTINGS, { given, problems });
  const { propagation, versioning, antiEntropy: antiEntropyMs } = setting;
  if (versioning === "none" && antiEntropyMs !== null) {
    problems.push(
      `${spell("set")} anti-entropy=${antiEntropyMs} cannot be combined with ${spell("set")} versioning=none (the newer of two values is unknown)`,
    );
  }
  return { mode: "gossip", propagation, versioning, antiEntropyMs, ...shared };
}
