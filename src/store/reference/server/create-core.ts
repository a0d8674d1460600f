/** Creates the core for a configuration: the state machine that implements its protocol. */

import { AbdCore } from "./protocol/abd.js";
import { GossipCore } from "./protocol/gossip.js";
import { lastWriteWins } from "./protocol/last-write-wins.js";
import { LeaderCore } from "./protocol/leader.js";
import { counterVersions, noVersions } from "./protocol/no-versions.js";
import type { Core, Members } from "./protocol/protocol.js";
import { SequencerCore } from "./protocol/sequencer.js";
import { vectorClock, vectorClocks } from "./protocol/vector-clock.js";
import type { GossipConfig, ProtocolConfig, QuorumConfig } from "./protocol/wire.js";
import { QuorumCore } from "./quorum/core.js";
import { ElectedLeaderCore } from "./raft/elected-leader.js";
import { RaftCore } from "./raft/raft.js";

export function createCore(config: ProtocolConfig, given: Members): Core {
  // A core with a planted bug asserts no invariants, because the checkers must find the bug.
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
  return new QuorumCore(config, members, vectorClocks({ siblings, entriesMax }));
}

function gossipCore(config: GossipConfig, members: Members): Core {
  if (config.versioning === "none") return new GossipCore(config, members, noVersions);
  if (config.versioning === "counter") return new GossipCore(config, members, counterVersions);
  return config.versioning === "timestamp"
    ? new GossipCore(config, members, lastWriteWins)
    : new GossipCore(config, members, vectorClock);
}

/**
 * Identifies the format of the log's entries. A node refuses to open a log that was written in
 * another format.
 */
export function logFormat(config: ProtocolConfig): string {
  if (config.mode === "leader" && (config.failover === "fenced" || config.failover === "manual")) {
    return "leader, elected 2";
  }
  if (config.mode === "quorum" || config.mode === "gossip") {
    return `${config.mode} ${config.versioning}`;
  }
  return config.mode === "raft" ? "raft 2" : config.mode;
}
