/** Sequencer mode: one node assigns every write a position in a total order. */

import { guaranteeAll } from "../../../core/guarantees.js";
import { choice, option } from "../../../core/option.js";
import type { SequencerConfig } from "../server/protocol/wire.js";
import { type Mode, type ModeInput, parseReplicaQuorums, readModeSettings } from "./mode.js";
import { EVENTUAL, EVERYTHING } from "./promises.js";

export const SEQUENCER_SETTINGS = {
  reads: option("whether reads wait for the order", choice(["linearizable", "eventual"]), {
    default: "linearizable",
  }),
};

export const SEQUENCER_MODE: Mode<SequencerConfig> = {
  shared: ["writeQuorum", "readQuorum"],
  settings: SEQUENCER_SETTINGS,
  configure: configureSequencer,
  describe({ sequencer, writeQuorum, readQuorum, consistency }, nodes) {
    const parts = [
      `sequencer ${sequencer}`,
      `a write waits for ${writeQuorum} of ${nodes} replicas`,
    ];
    if (consistency === "linearizable") {
      parts.push("every read waits until its node has the latest write");
    }
    // A linearizable read from one replica is fully described by the sentence above.
    if (consistency === "eventual" || readQuorum > 1) {
      parts.push(`reads from ${readQuorum} of ${nodes} replicas`);
    }
    return parts;
  },
  promises: [
    { name: "sequencer, linearizable reads", promises: EVERYTHING },
    {
      name: "sequencer, linearizable reads, R = 2",
      settings: { readQuorum: "2" },
      promises: EVERYTHING,
    },
    {
      name: "sequencer, eventual reads, R = 1",
      settings: { reads: "eventual" },
      promises: EVENTUAL,
    },
    {
      name: "sequencer, eventual reads, R = 2",
      settings: { reads: "eventual", readQuorum: "2" },
      promises: EVENTUAL,
    },
  ],
  listWeakSettings: ({ consistency }) =>
    consistency === "eventual"
      ? [{ option: "--set reads=eventual", reason: "Reads do not wait for the latest position." }]
      : [],
  guarantees: ({ consistency, writeQuorum }) => ({
    ...(consistency === "linearizable" &&
      guaranteeAll("every read waits until its node has the latest write")),
    durable: writeQuorum > 1 ? `each write is stored on ${writeQuorum} nodes` : undefined,
  }),
  // Two of three drawn tests have the default settings, which are linearizable.
  campaign: [
    {},
    {},
    { reads: ["eventual"], readQuorum: ["majority"], expect: ["regular,converges"] },
  ],
  cas: "atomic",
  leadership: ({ sequencer }) => ({ always: sequencer }),
  client: { switchesNodes: true },
};

function configureSequencer({ given, nodes, shared, problems }: ModeInput): SequencerConfig {
  const consistency = readModeSettings(SEQUENCER_SETTINGS, { given, problems }).reads;
  return {
    mode: "sequencer",
    sequencer: "n1",
    consistency,
    // The read quorum is 1 by default. All replicas apply the same order, so even an eventual read
    // from a single replica sees a prefix of that order.
    ...parseReplicaQuorums({ ...given, readQuorum: given["readQuorum"] ?? "1" }, nodes, problems),
    ...shared,
  };
}
