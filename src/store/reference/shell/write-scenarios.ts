/** Scenarios that show how the replication modes handle writes. */

import type { Scenario } from "./scenario.js";
import { DISCONNECT_MS, SLOW_REPLICATION_MS } from "./scenario-timing.js";

export const STRONG: Scenario = {
  name: "strong",
  title: "a write succeeds when every replica has it",
  parts: [
    {
      cluster: { mode: "gossip", propagation: "strong", versioning: "counter", nodes: "3" },
      text: "Three replicas. Each accepts writes, and acknowledges a write when all replicas have it.",
      steps: [
        {
          text: "A client of n1 writes x.",
          at: "n1",
          run: "put x 1",
          answers: ["ok"],
          holds: { x: ["1", "1", "1"] },
        },
        {
          text: "Every replica returns it.",
          at: "n3",
          run: "get x",
          answers: ["1"],
          holds: { x: ["1", "1", "1"] },
        },
        {
          text: "n3 is killed.",
          at: "n1",
          run: "kill n3",
          answers: ["ok"],
          holds: { x: ["1", "1", "down"] },
        },
        {
          text: "Now no write can succeed: n1 waits for n3 until the timeout. The write is not acknowledged, although n1 and n2 keep it.",
          at: "n1",
          run: "put x 2",
          answers: ["partial: held by 2 of 3 replicas in time"],
          holds: { x: ["2", "2", "down"] },
        },
        {
          text: "n3 restarts with the data on its disk. It lacks only the write that was not acknowledged.",
          at: "n1",
          run: "start n3",
          answers: ["ok"],
          pauseMs: DISCONNECT_MS,
          holds: { x: ["2", "2", "1"] },
        },
        {
          text: "The client repeats its write. Now all replicas store it, so it is acknowledged.",
          at: "n1",
          run: "put x 2",
          answers: ["ok"],
          pauseMs: DISCONNECT_MS,
          holds: { x: ["2", "2", "2"] },
        },
        {
          text: "From then on, n3 returns it too.",
          at: "n3",
          run: "get x",
          answers: ["2"],
          holds: { x: ["2", "2", "2"] },
        },
      ],
    },
  ],
  conclusion:
    "If writes wait for all replicas, no read misses a write that was acknowledged. But a single dead replica blocks all writes.",
};

export const EVENTUAL: Scenario = {
  name: "eventual",
  title: "a write is acknowledged immediately and replicated later",
  parts: [
    {
      cluster: {
        mode: "gossip",
        propagation: "eventual",
        replicationDelay: SLOW_REPLICATION_MS,
        nodes: "3",
      },
      text: "Three replicas. Messages between them take two seconds, to make the delay visible. The version of a value is the time of its write, in seconds since 1970, and the latest one wins.",
      steps: [
        {
          text: "A client of n1 writes x, which is acknowledged immediately. Only n1 has it.",
          at: "n1",
          run: "put x 1",
          answers: ["ok"],
          holds: { x: ["1", "-", "-"] },
        },
        {
          text: "A client of n3 reads x shortly afterwards and finds nothing: a stale read.",
          at: "n3",
          run: "get x",
          answers: ["(nothing)"],
          holds: { x: ["1", "-", "-"] },
        },
        { text: "After two seconds, the messages have arrived.", holds: { x: ["1", "1", "1"] } },
        {
          text: "Now n3 returns the value.",
          at: "n3",
          run: "get x",
          answers: ["1"],
          holds: { x: ["1", "1", "1"] },
        },
      ],
    },
  ],
  conclusion:
    "The replicas converge. Until then, only one replica has the acknowledged write, and the others return old values.",
};

export const CONCURRENT: Scenario = {
  name: "concurrent-updates",
  title: "two concurrent writes",
  parts: [
    {
      cluster: {
        mode: "gossip",
        versioning: "counter",
        replicationDelay: SLOW_REPLICATION_MS,
        nodes: "3",
      },
      text: "Each replica counts the versions of a key separately, and accepts updates with a greater version than its own.",
      steps: [
        {
          text: "A client of n1 writes version 1 of x.",
          at: "n1",
          run: "put x apple",
          answers: ["ok"],
          holds: { x: ["apple", "-", "-"] },
        },
        {
          text: "Before n2 receives it, another client writes there, which is also version 1 of x.",
          at: "n2",
          run: "put x pear",
          answers: ["ok"],
          holds: { x: ["apple", "pear", "-"] },
        },
        {
          text: "Both messages arrive. n1 and n2 already have a version 1 and ignore the other one; n3 accepts the first one. The replicas disagree forever.",
          holds: { x: ["apple", "pear", "apple"] },
          stays: true,
        },
      ],
    },
    {
      cluster: {
        mode: "gossip",
        versioning: "vector-clock",
        replicationDelay: SLOW_REPLICATION_MS,
        nodes: "3",
      },
      text: "The same with vector clocks: a version counts the writes of each node that it includes. [n1:1] is the first write at n1.",
      steps: [
        {
          text: "A client of n1 writes x.",
          at: "n1",
          run: "put x apple",
          answers: ["ok"],
          holds: { x: ["apple", "-", "-"] },
        },
        {
          text: "Another client writes to n2, which has not received the first write.",
          at: "n2",
          run: "put x pear",
          answers: ["ok"],
          holds: { x: ["apple", "pear", "-"] },
        },
        {
          text: "[n1:1] does not include [n2:1], nor the other way round. So the writes are concurrent, and every replica keeps both as siblings.",
          holds: { x: ["apple & pear", "apple & pear", "apple & pear"] },
        },
        {
          text: "A client reads both.",
          at: "n3",
          run: "get x",
          answers: ["pear and apple (siblings)"],
          holds: { x: ["apple & pear", "apple & pear", "apple & pear"] },
        },
        {
          text: "It writes a merged value. The request contains the clocks that it has read, so the new clock includes both, and the new value replaces both.",
          at: "n3",
          run: "put x fruit salad",
          answers: ["ok"],
          holds: { x: ["fruit salad", "fruit salad", "fruit salad"] },
        },
      ],
    },
  ],
  conclusion:
    "A counter cannot distinguish later writes from concurrent ones. A vector clock can: no write is lost, and the client resolves the conflict.",
};

export const BASIC_QUORUM: Scenario = {
  name: "basic-quorum",
  title: "quorums of two out of three replicas",
  parts: [
    {
      cluster: {
        mode: "quorum",
        readQuorum: "2",
        writeQuorum: "2",
        readRepair: "off",
        versioning: "vector-clock",
        nodes: "3",
      },
      text: "N = 3, R = 2, W = 2: a write waits for two replicas and a read asks two, so they share at least one. Each value has a vector clock: [n1:2] includes the first two writes at n1.",
      steps: [
        {
          text: "A client of n1 writes x.",
          at: "n1",
          run: "put x 1",
          answers: ["ok"],
          holds: { x: ["1", "1", "1"] },
        },
        {
          text: "n3 is killed.",
          at: "n1",
          run: "kill n3",
          answers: ["ok"],
          holds: { x: ["1", "1", "down"] },
        },
        {
          text: "Two replicas are sufficient for a write.",
          at: "n1",
          run: "put x 2",
          answers: ["ok"],
          holds: { x: ["2", "2", "down"] },
        },
        {
          text: "n3 restarts without the write that it missed.",
          at: "n1",
          run: "start n3",
          answers: ["ok"],
          pauseMs: DISCONNECT_MS,
          holds: { x: ["2", "2", "1"] },
        },
        {
          text: "A read from n3 asks one more replica. [n1:2] includes [n1:1], so it returns the newer value.",
          at: "n3",
          run: "get x",
          answers: ["2"],
          holds: { x: ["2", "2", "1"] },
        },
        {
          text: "n1 is killed.",
          at: "n3",
          run: "kill n1",
          answers: ["ok"],
          holds: { x: ["down", "2", "1"] },
        },
        {
          text: "n2 is killed too.",
          at: "n3",
          run: "kill n2",
          answers: ["ok"],
          holds: { x: ["down", "down", "1"] },
        },
        {
          text: "n3 alone has no quorum, so it returns an error instead of a possibly old value.",
          at: "n3",
          run: "get x",
          answers: ["no-quorum: 1 of 2 replicas answered in time; nothing was done"],
          holds: { x: ["down", "down", "1"] },
        },
      ],
    },
  ],
  conclusion:
    "R + W > N: one replica may be down, and a read that starts after a write still returns it.",
};
