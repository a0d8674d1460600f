/** Raft mode: an elected leader replicates a log. */

import { formatCount, formatNumber, invalidValue } from "../../../../checker/base/text.js";
import { guaranteeAll } from "../../../core/guarantees.js";
import {
  choice,
  decimal,
  duration,
  formatValue,
  integer,
  ON_OFF,
  option,
  orWord,
  spell,
  timeRange,
} from "../../../core/option.js";
import type { RaftConfig } from "../server/protocol/wire.js";
import { type Mode, type ModeInput, readModeSettings } from "./mode.js";
import { EVERYTHING } from "./promises.js";

export const RAFT_SETTINGS = {
  reads: option("a read asks a majority who leads, or trusts a lease", choice(["index", "lease"]), {
    default: "index",
  }),
  leaseClockBound: option(
    "maximum clock drift that leases tolerate; off: use the wall clock (known to be unsafe)",
    orWord("off", decimal({ min: 0, max: 0.9 })),
    { default: "0.1" },
  ),
  electionTimeout: option(
    "ms without a heartbeat before an election; the default grows with delays",
    timeRange({ min: 0, max: 60_000 }),
    { default: "300..600" },
  ),
  heartbeat: option("interval of heartbeats", duration({ min: 1, max: 60_000 }, "ms"), {
    default: "50",
  }),
  preVote: option("ask for votes before increasing the term", ON_OFF, { default: "on" }),
  snapshotEvery: option("committed entries between snapshots", integer({ min: 1, max: 1e9 }), {
    default: "1000",
  }),
  voters: option("only the first n nodes vote (default: all)", integer({ min: 1, max: 1000 })),
};

/** What a campaign draws from. Null is the default, and a repeated value is drawn more often. */
const RAFT_CHOICES = {
  reads: [null, null, "lease"],
  preVote: [null, "off"],
  snapshotEvery: [null, "20", "2"],
};

export const RAFT_MODE: Mode<RaftConfig> = {
  shared: [],
  settings: RAFT_SETTINGS,
  configure: configureRaft,
  describe: describeRaft,
  promises: [{ name: "raft", promises: EVERYTHING }],
  listWeakSettings: ({ read, leaseClockBound }) =>
    read === "lease" && leaseClockBound === null
      ? [
          {
            option: "--set lease-clock-bound=off",
            reason: "An old leader answers reads if its clock is slow.",
          },
        ]
      : [],
  guarantees({ read, leaseClockBound, voters }, nodes) {
    // A single voter acknowledges writes that no other node has yet.
    const hasSingleVoter = (voters?.length ?? nodes) < 2;
    const trustsClocks = read === "lease" && leaseClockBound === null;
    return hasSingleVoter || trustsClocks ? {} : guaranteeAll("Raft promises it");
  },
  // The times are in ms. Short timeouts fit many elections into a run, and narrow ranges make votes
  // split. A heartbeat must come well within the shortest timeout.
  campaign: [
    {
      ...RAFT_CHOICES,
      electionTimeout: ["30..40", "30..60", "40..80", "50..400"],
      heartbeat: ["12"],
    },
    { ...RAFT_CHOICES, electionTimeout: [null, "100..200", "40..80"], heartbeat: ["20"] },
  ],
  tolerance: ({ electionTimeoutMs: [, longest] }) => ({ failoverMs: longest }),
  cas: "atomic",
  leadership: () => "elected",
  findTransactionProblem: () => null,
  client: { sessions: true },
  supportsMembershipChange: () => true,
};

function configureRaft({ given, nodes, shared, timeoutFactor, problems }: ModeInput): RaftConfig {
  const setting = readModeSettings(RAFT_SETTINGS, { given, problems });
  const read = setting.reads;
  if (given["leaseClockBound"] !== undefined && read !== "lease") {
    problems.push(
      `${spell("set")} lease-clock-bound=${formatValue(given["leaseClockBound"])} requires ${spell("set")} reads=lease`,
    );
  }

  const [shortest, longest] = setting.electionTimeout;
  const heartbeatMs = setting.heartbeat;
  const factor = given["electionTimeout"] === undefined ? timeoutFactor : 1;
  const electionTimeoutMs = [Math.round(shortest * factor), Math.round(longest * factor)] as const;
  if (heartbeatMs * 2 > electionTimeoutMs[0]) {
    const expected = `expected at most half of the minimum of ${spell("set")} election-timeout=${electionTimeoutMs.join("..")}`;
    problems.push(invalidValue(`${spell("set")} heartbeat`, String(heartbeatMs), expected));
  }

  const voterCount = setting.voters ?? nodes;
  if (voterCount > nodes) {
    problems.push(
      invalidValue(
        `${spell("set")} voters`,
        String(voterCount),
        `expected an integer from 1 to ${nodes}`,
      ),
    );
  }

  return {
    mode: "raft",
    electionTimeoutMs,
    heartbeatMs,
    preVote: setting.preVote,
    read,
    leaseClockBound: setting.leaseClockBound,
    snapshotEvery: setting.snapshotEvery,
    ...(voterCount === nodes
      ? {}
      : { voters: Array.from({ length: voterCount }, (_, i) => `n${i + 1}`) }),
    ...shared,
  };
}

function describeRaft(protocol: RaftConfig, nodes: number): readonly string[] {
  const { voters, read, leaseClockBound, snapshotEvery, preVote } = protocol;
  const leaseRule =
    leaseClockBound === null
      ? "reads by a lease on the wall clock, without a bound"
      : `reads by a lease, clocks at most ${100 * leaseClockBound} % off`;
  const voterCount = formatCount(voters?.length ?? nodes, "voter");

  const parts = [
    voters === undefined ? `raft, ${voterCount}` : `raft, ${voterCount} of ${nodes} nodes`,
    read === "index" ? "reads ask a majority who leads" : leaseRule,
    `a snapshot every ${formatNumber(snapshotEvery)} entries`,
  ];
  if (!preVote) parts.push("no pre-votes");
  return parts;
}
