/** Leader mode: one node orders all writes. */

import { majorityOf } from "../../../../checker/base/quorum.js";
import { formatCount } from "../../../../checker/base/text.js";
import type { Guarantees } from "../../../core/guarantees.js";
import {
  choice,
  formatValue,
  integer,
  nameOption,
  option,
  readOptions,
  spell,
} from "../../../core/option.js";
import type { Failover, LeaderConfig } from "../server/protocol/wire.js";
import {
  MODE_OPTIONS,
  type Mode,
  type ModeInput,
  parseQuorum,
  parseReplicaQuorum,
  readModeSettings,
  type SettingProblem,
} from "./mode.js";
import { EVENTUAL, EVERYTHING, ONE_KEY } from "./promises.js";

/**
 * A load that reveals lost writes. Replication is slow, so that a killed leader loses writes, and
 * there are enough keys that some lost writes are never overwritten.
 */
const SLOW_REPLICATION = {
  "workload.keys": "50",
  replicationDelay: "200..400",
  timeLimit: "4",
} as const;

export const LEADER_SETTINGS = {
  isolation: option(
    "isolation level of transactions (default: serializable)",
    choice([
      "serializable",
      "repeatable-read",
      "snapshot-isolation",
      "read-committed",
      "read-uncommitted",
    ]),
  ),
  failover: option(
    "how the leader changes: by promote in kvtest shell, unsafely, or by elections with terms",
    choice(["none", "manual", "naive", "fenced"]),
    { default: "none" },
  ),
  compactAfter: option(
    "log entries between compactions (default: 4096)",
    integer({ min: 1, max: 1e9 }),
  ),
};

export const LEADER_MODE: Mode<LeaderConfig> = {
  shared: ["writeQuorum", "readQuorum", "readFrom"],
  settings: LEADER_SETTINGS,
  configure: configureLeader,
  describe: describeLeader,
  promises: [
    { name: "leader, W = majority, reads at the leader", promises: EVERYTHING },
    {
      name: "leader, asynchronous, reads at the leader",
      settings: { writeQuorum: "0" },
      promises: EVERYTHING,
    },
    {
      name: "leader, asynchronous, reads anywhere",
      settings: { writeQuorum: "0", readFrom: "any" },
      promises: EVENTUAL,
    },
    {
      name: "leader, all acknowledge, reads anywhere",
      settings: { writeQuorum: "all", readFrom: "any" },
      promises: EVENTUAL,
    },
    {
      name: "leader, W = majority, reads from a quorum",
      settings: { readFrom: "quorum" },
      load: ONE_KEY,
      promises: EVENTUAL,
    },
    {
      name: "leader, fenced failover, W = majority",
      settings: { failover: "fenced" },
      promises: EVERYTHING,
    },
    {
      name: "leader, naive failover, asynchronous",
      settings: { failover: "naive", writeQuorum: "0" },
      load: SLOW_REPLICATION,
      promises: {},
    },
  ],
  listWeakSettings,
  guarantees: listGuarantees,
  sweep: {
    nodes: 5,
    axes: (nodes) => ({ writeQuorum: `0..${nodes - 1}`, readFrom: "leader,any" }),
  },
  campaign: [
    { failover: [null], writeQuorum: [null, "0"], compactAfter: [null, "20", "1"] },
    { failover: ["fenced"], compactAfter: [null, "20", "1"] },
  ],
  tolerance: () => ({ failoverMs: 600 }),
  cas: "atomic",
  leadership: ({ leader, failover }) => (failover === undefined ? { always: leader } : "elected"),
  findTransactionProblem: ({ readFrom }) =>
    readFrom === "quorum"
      ? {
          option: "--read-from quorum",
          reason: "a single node executes each transaction (expected leader or any)",
        }
      : null,
  supportsPromotion: ({ failover }) => failover !== undefined,
  hub: ({ leader }) => leader,
  readsAnywhere: ({ readFrom }) => readFrom !== "leader",
  readsLocally: true,
  quorums: ({ writeQuorum, readFrom, readQuorum }) => ({
    writeQuorum: writeQuorum + 1,
    readQuorum: readFrom === "quorum" ? readQuorum : 1,
  }),
};

function configureLeader({ given, nodes, shared, problems }: ModeInput): LeaderConfig {
  const followers = nodes - 1;
  const read = readOptions(MODE_OPTIONS, given, problems);
  const { readFrom } = read;
  if (given["readQuorum"] !== undefined && readFrom !== "quorum") {
    problems.push(
      `${spell("readQuorum")} ${formatValue(given["readQuorum"])} requires ${spell("readFrom")} quorum, or ${spell("mode")} quorum`,
    );
  }

  const { isolation, failover, compactAfter } = readModeSettings(LEADER_SETTINGS, {
    given,
    problems,
  });
  // The leader is part of the majority: of five nodes, two followers must acknowledge.
  const majority = majorityOf(nodes) - 1;
  const writeQuorum = parseQuorum(
    nameOption("writeQuorum"),
    read.writeQuorum,
    { min: 0, all: followers, majority, unit: "follower acknowledgements" },
    problems,
  );

  if (failover === "manual" || failover === "fenced") {
    if (writeQuorum < majority) {
      problems.push(
        `${spell("set")} failover=${failover} requires ${spell("writeQuorum")} ${majority} or more (a new leader must have all acknowledged writes)`,
      );
    }
    if (readFrom === "quorum") {
      problems.push(
        `${spell("set")} failover=${failover} requires ${spell("readFrom")} leader or any`,
      );
    }
  }

  return {
    mode: "leader",
    leader: "n1",
    writeQuorum,
    readFrom,
    readQuorum: parseReplicaQuorum(nameOption("readQuorum"), read.readQuorum, nodes, problems),
    ...shared,
    ...(isolation === undefined ? {} : { isolation }),
    ...(failover === "none" ? {} : { failover }),
    ...(compactAfter === undefined ? {} : { compactAfter }),
  };
}

const FAILOVER: { readonly [failover in Failover]: string } = {
  manual: "a leader that is changed by hand",
  naive: "naive failover: a node without a leader becomes the leader",
  fenced: "an elected leader, fenced by terms",
};

function describeLeader(protocol: LeaderConfig, nodes: number): readonly string[] {
  const followers = nodes - 1;
  const { writeQuorum, readFrom, readQuorum, isolation } = protocol;
  let writeRule: string;
  if (writeQuorum === 0) {
    writeRule = "a write waits for no follower (asynchronous)";
  } else if (writeQuorum >= followers) {
    writeRule = `a write waits for all ${followers} followers (synchronous)`;
  } else {
    writeRule = `a write waits for ${writeQuorum} of ${followers} followers`;
  }

  let readRule: string;
  if (readFrom === "leader") readRule = "reads from the leader";
  else if (readFrom === "any") readRule = "reads from any replica";
  else readRule = `reads from ${readQuorum} of ${nodes} replicas`;

  return [
    protocol.failover === undefined ? `leader ${protocol.leader}` : FAILOVER[protocol.failover],
    writeRule,
    readRule,
    ...(isolation === undefined ? [] : [`isolation ${isolation}`]),
  ];
}

function listGuarantees(
  { writeQuorum, readFrom, readQuorum, failover }: LeaderConfig,
  nodes: number,
): Guarantees {
  const followers =
    writeQuorum === 0
      ? "only the leader"
      : `${formatCount(writeQuorum, "follower")} and the leader`;
  const meanings = { writeQuorum: { unit: "followers besides the leader", value: followers } };
  if (failover === "naive") return { meanings };

  const doQuorumsOverlap = writeQuorum + 1 + (readFrom === "quorum" ? readQuorum : 1) > nodes;
  const atLeader = "the leader answers all reads";
  return {
    meanings,
    ...(doQuorumsOverlap && { fresh: "every read asks a node that has the write" }),
    ...(readFrom === "leader" && { fresh: atLeader, linearizable: atLeader }),
    ...(writeQuorum > 0 && { durable: `each write is stored on ${writeQuorum + 1} nodes` }),
  };
}

function listWeakSettings({
  writeQuorum,
  readFrom,
  failover,
  isolation,
}: LeaderConfig): readonly SettingProblem[] {
  const weakSettings: SettingProblem[] = [];
  if (readFrom === "any") {
    const reason = "Followers answer reads from their own state, which can be out of date.";
    weakSettings.push({ option: "--read-from any", reason });
  }
  if (writeQuorum === 0 && (readFrom !== "leader" || failover !== undefined)) {
    weakSettings.push({
      option: "--write-quorum 0",
      reason: "The leader confirms writes before any follower has them.",
    });
  }
  if (failover === "naive") {
    weakSettings.push({
      option: "--set failover=naive",
      reason: "Two nodes can believe that they are the leader.",
    });
  }
  if (isolation !== undefined && isolation !== "serializable") {
    const reason = "Concurrent transactions are not isolated from each other completely.";
    weakSettings.push({ option: `--set isolation=${isolation}`, reason });
  }
  return weakSettings;
}
