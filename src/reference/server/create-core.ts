/** Creates the protocol core for a configuration. */

import type { GossipConfig, Json, ProtocolConfig, QuorumConfig } from "./protocol/wire.js";
import { AbdCore } from "./protocol/abd.js";
import { bugChecker } from "./protocol/planted-bugs.js";
import { GossipCore } from "./protocol/gossip.js";
import { lastWriteWins } from "./protocol/last-write-wins.js";
import { LeaderCore } from "./protocol/leader.js";
import { counterVersions, noVersions } from "./protocol/no-versions.js";
import type { Core, Members } from "./protocol/protocol.js";
import { QuorumCore } from "./quorum/core.js";
import { ElectedLeaderCore } from "./raft/elected-leader.js";
import { RaftCore } from "./raft/raft.js";
import { SequencerCore } from "./protocol/sequencer.js";
import { lossyVectorClock, vectorClock, vectorClocks } from "./protocol/vector-clock.js";
import type { Versioning } from "./protocol/versioning.js";

export function createCore(config: ProtocolConfig, given: Members): Core {
  // It is for the checkers to find a planted bug.
  const members = given.bug === undefined ? given : { ...given, invariants: undefined };
  switch (config.mode) {
    case "leader": {
      const { failover } = config;
      return failover === "fenced" || failover === "manual"
        ? new ElectedLeaderCore({ ...config, failover }, members)
        : new LeaderCore(config, members);
    }
    case "quorum":
      return quorumCore(config, members);
    case "gossip":
      return gossipCore(config, members);
    case "sequencer":
      return new SequencerCore(config, members);
    case "abd":
      return new AbdCore(config, members);
    case "raft":
    default:
      return new RaftCore(config, members);
  }
}

function quorumCore(config: QuorumConfig, members: Members): Core {
  if (config.versioning === "lww") return new QuorumCore(config, members, lastWriteWins);
  const { siblings = "client", versionsMax: entriesMax = null } = config;
  const versioning = vectorClocks({ siblings, entriesMax });
  const drops = bugChecker(members)("quorum-sibling-dropped");
  return new QuorumCore(config, members, drops ? withoutNewSiblings(versioning) : versioning);
}

/** The planted bug `quorum-sibling-dropped`: a concurrent value is treated as an old one. */
function withoutNewSiblings<State extends Json>(versioning: Versioning<State>): Versioning<State> {
  return {
    ...versioning,
    merge: (a, b) => {
      const merged = versioning.merge(a, b);
      return versioning.values(merged).length > versioning.values(a).length ? a : merged;
    },
  };
}

function gossipCore(config: GossipConfig, members: Members): Core {
  if (config.versioning === "none") return new GossipCore(config, members, noVersions);
  if (config.versioning === "counter") return new GossipCore(config, members, counterVersions);
  return config.versioning === "timestamp"
    ? new GossipCore(config, members, lastWriteWins)
    : new GossipCore(config, members, siblingsOf(members));
}

function siblingsOf(members: Members): typeof vectorClock {
  return bugChecker(members)("gossip-sibling-dropped") ? lossyVectorClock : vectorClock;
}

/** Identifies the format of the log's entries. A node refuses to open a log that was written in another format. */
export function logFormat(config: ProtocolConfig): string {
  if (config.mode === "leader" && (config.failover === "fenced" || config.failover === "manual"))
    return "leader, elected 2";
  if (config.mode === "quorum" || config.mode === "gossip") return `${config.mode} ${config.versioning}`;
  return config.mode === "raft" ? "raft 2" : config.mode;
}
