/** All protocol modes of the reference store, and questions about a protocol that may also be an external database's. */

import type { Leadership } from "./mode.js";
import type { ProtocolConfig } from "../replica/protocol/wire.js";
import { ABD_MODE } from "./abd-mode.js";
import type { ExternalProtocol, RunConfig } from "./config.js";
import { GOSSIP_MODE } from "./gossip-mode.js";
import { LEADER_MODE } from "./leader-mode.js";
import type { Mode, SettingProblem } from "./mode.js";
import { QUORUM_MODE } from "./quorum-mode.js";
import { RAFT_MODE } from "./raft-mode.js";
import { SEQUENCER_MODE } from "./sequencer-mode.js";

export type ModeName = ProtocolConfig["mode"];

export const MODES: { readonly [mode in ModeName]: Mode } = {
  leader: LEADER_MODE,
  quorum: QUORUM_MODE,
  gossip: GOSSIP_MODE,
  sequencer: SEQUENCER_MODE,
  abd: ABD_MODE,
  raft: RAFT_MODE,
};

export const MODE_NAMES = Object.keys(MODES) as [ModeName, ...ModeName[]]; // the keys of a table with every mode

export const modeOf = ({ mode }: ProtocolConfig): Mode => MODES[mode];

type Protocol = ProtocolConfig | Pick<ExternalProtocol, "mode" | "hasLeader" | "hasMembership">;

export function leadershipOf(protocol: Protocol): Leadership {
  if (protocol.mode === "external") return protocol.hasLeader === true ? "elected" : "none";
  return modeOf(protocol).leadership(protocol);
}

/** Whether nodes can join and leave the cluster. */
export const supportsMembershipChange = (protocol: Protocol, nodes: number): boolean =>
  protocol.mode === "external"
    ? protocol.hasMembership === true && nodes > 1
    : modeOf(protocol).supportsMembershipChange?.(protocol, nodes) === true;

/** Whether a follower can be promoted. */
export const supportsPromotion = (protocol: Protocol): boolean =>
  protocol.mode !== "external" && modeOf(protocol).supportsPromotion?.(protocol) === true;

/**
 * Settings that permit violations of linearizability. Empty if nothing is known about them, or if the run has a planted
 * bug.
 */
export const listWeakSettings = ({
  protocol,
  nodes,
  bug,
}: Pick<RunConfig, "protocol" | "nodes" | "bug">): readonly SettingProblem[] =>
  bug !== undefined || protocol.mode === "external" ? [] : modeOf(protocol).listWeakSettings(protocol, nodes.length);
