/**
 * A replica trusts its configuration, so the settings must refuse every value that its protocol
 * cannot run with.
 */

import { expect, test } from "vitest";
import { listProblems } from "../../config/plan-test.js";

test.each([
  ["leader", "write-quorum", "3", {}],
  ["leader", "write-quorum", "0", { failover: "fenced" }],
  ["leader", "read-quorum", "0", { readFrom: "quorum" }],
  ["leader", "read-from", "follower", {}],
  ["leader", "read-from", "quorum", { failover: "manual" }],
  ["leader", "quorum-timeout", "0", {}],
  ["leader", "replication-delay", "5..1", {}],
  ["leader", "isolation", "chaos", {}],
  ["leader", "compact-after", "0", {}],
  ["leader", "bug", "abd-no-query", {}],
  ["quorum", "read-quorum", "4", {}],
  ["quorum", "write-quorum", "0", {}],
  ["quorum", "versioning", "none", {}],
  ["quorum", "read-repair", "sometimes", {}],
  ["quorum", "replicas", "4", {}],
  ["quorum", "hinted-handoff", "0", {}],
  ["quorum", "consistency-level", "LOCAL_QUORUM", {}],
  ["gossip", "propagation", "slow", {}],
  ["gossip", "anti-entropy", "0", {}],
  ["sequencer", "write-quorum", "4", {}],
  ["sequencer", "reads", "stale", {}],
  ["abd", "quorum-timeout", "0", {}],
  ["abd", "bug", "abd-no-rest", {}],
  ["raft", "election-timeout", "0..5", {}],
  ["raft", "heartbeat", "0", {}],
  ["raft", "reads", "stale", {}],
  ["raft", "lease-clock-bound", "1", { reads: "lease" }],
  ["raft", "snapshot-every", "0", {}],
  ["raft", "voters", "9", {}],
])("%s mode on three nodes refuses %s=%s, and names the setting", (mode, name, value, others) => {
  expect(listProblems({ mode, nodes: 3, set: others })).toEqual([]);
  expect(listProblems({ mode, nodes: 3, set: { ...others, [name]: value } })).toEqual([
    expect.stringContaining(name),
  ]);
});
