/** All protocol modes of the reference store. */

import type { ProtocolConfig } from "../server/protocol/wire.js";
import { ABD_MODE } from "./abd.js";
import { GOSSIP_MODE } from "./gossip.js";
import { LEADER_MODE } from "./leader.js";
import type { Mode } from "./mode.js";
import { QUORUM_MODE } from "./quorum.js";
import { RAFT_MODE } from "./raft.js";
import { SEQUENCER_MODE } from "./sequencer.js";

export type ModeName = ProtocolConfig["mode"];

export const MODES: { readonly [mode in ModeName]: Mode } = {
  leader: LEADER_MODE,
  quorum: QUORUM_MODE,
  gossip: GOSSIP_MODE,
  sequencer: SEQUENCER_MODE,
  abd: ABD_MODE,
  raft: RAFT_MODE,
};

// The table has every mode, so its keys are all names.
export const MODE_NAMES = Object.keys(MODES) as [ModeName, ...ModeName[]];

/** The mode that a user means by this word. Textbooks call the leader mode "leader-follower". */
export const findMode = (word: unknown): ModeName | undefined =>
  word === "leader-follower" ? "leader" : MODE_NAMES.find((mode) => mode === word);

export const modeOf = ({ mode }: ProtocolConfig): Mode => MODES[mode];
