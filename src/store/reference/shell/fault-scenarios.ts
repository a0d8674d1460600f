/** Scenarios that show what happens to writes during faults. */

import type { Scenario } from "./scenario.js";
import { DISCONNECT_MS } from "./scenario-timing.js";

export const CONFLICT: Scenario = {
  name: "conflict",
  title: "concurrent changes of a shopping cart",
  parts: [
    {
      cluster: {
        mode: "quorum",
        readQuorum: "1",
        writeQuorum: "1",
        versioning: "vector-clock",
        nodes: "3",
      },
      text: "R = W = 1 and vector clocks: every replica accepts writes, even if it is isolated. The clock [n1:2 n2:1] includes two writes at n1 and one at n2.",
      steps: [
        {
          text: "A client adds milk to the cart.",
          at: "n1",
          run: "put cart milk",
          answers: ["ok"],
          holds: { cart: ["milk", "milk", "milk"] },
        },
        {
          text: "n1 is cut off from the others.",
          at: "n1",
          run: "partition n1 | n2,n3",
          answers: ["cut: n1 | n2,n3"],
          holds: { cart: ["milk", "milk", "milk"] },
        },
        {
          text: "A client on this side adds eggs.",
          at: "n1",
          run: "put cart milk,eggs",
          answers: ["ok"],
          holds: { cart: ["milk,eggs", "milk", "milk"] },
        },
        {
          text: "A client on the other side adds bread.",
          at: "n2",
          run: "put cart milk,bread",
          answers: ["ok"],
          holds: { cart: ["milk,eggs", "milk,bread", "milk,bread"] },
        },
        {
          text: "The partition heals. Each clock has a write that the other lacks, so both values are kept as siblings.",
          at: "n1",
          run: "heal",
          answers: ["ok"],
          holds: {
            cart: ["milk,bread & milk,eggs", "milk,bread & milk,eggs", "milk,bread & milk,eggs"],
          },
        },
        {
          text: "The next client reads both.",
          at: "n3",
          run: "get cart",
          answers: ["milk,eggs and milk,bread (siblings)"],
          holds: {
            cart: ["milk,bread & milk,eggs", "milk,bread & milk,eggs", "milk,bread & milk,eggs"],
          },
        },
        {
          text: "It merges them, because it knows what a cart is. The new clock includes both others, so it replaces them.",
          at: "n3",
          run: "put cart milk,bread,eggs",
          answers: ["ok"],
          holds: { cart: ["milk,bread,eggs", "milk,bread,eggs", "milk,bread,eggs"] },
        },
      ],
    },
  ],
  conclusion:
    "If both sides of a partition accept writes, their data diverges. Only the application knows how to merge it.",
};

export const PARTITION: Scenario = {
  name: "partition",
  title: "a minority and a majority",
  parts: [
    {
      cluster: {
        mode: "quorum",
        readQuorum: "2",
        writeQuorum: "2",
        versioning: "vector-clock",
        nodes: "3",
      },
      text: "N = 3, R = 2, W = 2. Each value has a vector clock: [n1:2 n2:1] includes two writes at n1 and one at n2.",
      steps: [
        {
          text: "A client writes x.",
          at: "n1",
          run: "put x 1",
          answers: ["ok"],
          holds: { x: ["1", "1", "1"] },
        },
        {
          text: "n1 is cut off from the others. Clients still reach all nodes.",
          at: "n1",
          run: "partition n1 | n2,n3",
          answers: ["cut: n1 | n2,n3"],
          holds: { x: ["1", "1", "1"] },
        },
        {
          text: "The minority cannot complete a write. But n1 keeps the value, so the write may still take effect.",
          at: "n1",
          run: "put x 2",
          answers: ["partial: stored at 1 of 2 replicas in time"],
          holds: { x: ["2", "1", "1"] },
        },
        {
          text: "It cannot complete a read either.",
          at: "n1",
          run: "get x",
          answers: ["no-quorum: 1 of 2 replicas answered in time; nothing was done"],
          holds: { x: ["2", "1", "1"] },
        },
        {
          text: "The majority continues to work.",
          at: "n2",
          run: "put x 3",
          answers: ["ok"],
          holds: { x: ["2", "3", "3"] },
        },
        {
          text: "The partition heals. The delayed messages arrive, so the incomplete write takes effect after all. Neither clock includes the other, so both values are kept as siblings.",
          at: "n1",
          run: "heal",
          answers: ["ok"],
          holds: { x: ["2 & 3", "2 & 3", "2 & 3"] },
        },
      ],
    },
  ],
  conclusion:
    "With quorums, at most one side of a partition continues. The other side is unavailable.",
};

export const READ_REPAIR: Scenario = {
  name: "read-repair",
  title: "a read that updates stale replicas",
  parts: [
    {
      cluster: {
        mode: "quorum",
        readQuorum: "2",
        writeQuorum: "2",
        versioning: "vector-clock",
        nodes: "3",
      },
      text: "N = 3, R = 2, W = 2, and read repair: a read sends the newest value to every replica that does not have it. Vector clocks show which that is: [n1:2] includes [n1:1].",
      steps: [
        {
          text: "A client writes x.",
          at: "n1",
          run: "put x 1",
          answers: ["ok"],
          holds: { x: ["1", "1", "1"] },
        },
        {
          text: "It writes y.",
          at: "n1",
          run: "put y 1",
          answers: ["ok"],
          holds: { x: ["1", "1", "1"], y: ["1", "1", "1"] },
        },
        {
          text: "n3 is killed.",
          at: "n1",
          run: "kill n3",
          answers: ["ok"],
          holds: { x: ["1", "1", "down"], y: ["1", "1", "down"] },
        },
        {
          text: "A client changes x.",
          at: "n1",
          run: "put x 2",
          answers: ["ok"],
          holds: { x: ["2", "2", "down"], y: ["1", "1", "down"] },
        },
        {
          text: "It changes y too.",
          at: "n1",
          run: "put y 2",
          answers: ["ok"],
          holds: { x: ["2", "2", "down"], y: ["2", "2", "down"] },
        },
        {
          text: "n3 restarts with its old data.",
          at: "n1",
          run: "start n3",
          answers: ["ok"],
          pauseMs: DISCONNECT_MS,
          holds: { x: ["2", "2", "1"], y: ["2", "2", "1"] },
        },
        {
          text: "A client reads x. It gets the new value, and n3 is updated.",
          at: "n2",
          run: "get x",
          answers: ["2"],
          holds: { x: ["2", "2", "2"], y: ["2", "2", "1"] },
        },
        {
          text: "Nobody reads y, so n3 keeps the old value.",
          holds: { x: ["2", "2", "2"], y: ["2", "2", "1"] },
          stays: true,
        },
      ],
    },
  ],
  conclusion: "Read repair updates only keys that are read. The others need anti-entropy.",
};

const HANDOFF_CLUSTER = {
  mode: "quorum",
  replicas: "3",
  readQuorum: "2",
  writeQuorum: "3",
  readRepair: "off",
  versioning: "vector-clock",
  nodes: "4",
} as const;

export const HINTED_HANDOFF: Scenario = {
  name: "hinted-handoff",
  title: "another node keeps the write for one that is down",
  parts: [
    {
      cluster: HANDOFF_CLUSTER,
      text: "Every key is on three of four nodes: x is on n2, n3 and n4. A write waits for all three. The vector clock [n2:1] is that of the first write at n2.",
      steps: [
        {
          text: "A client writes x.",
          at: "n2",
          run: "put x 1",
          answers: ["ok"],
          holds: { x: ["-", "1", "1", "1"] },
        },
        {
          text: "n3 is killed.",
          at: "n2",
          run: "kill n3",
          answers: ["ok"],
          holds: { x: ["-", "1", "down", "1"] },
        },
        {
          text: "Without n3, only two replicas can store x.",
          at: "n2",
          run: "put x 2",
          answers: ["partial: stored at 2 of 3 replicas in time"],
          holds: { x: ["-", "2", "down", "2"] },
        },
        {
          text: "n3 comes back. Nothing tells it which write it missed.",
          at: "n2",
          run: "start n3",
          answers: ["ok"],
          pauseMs: DISCONNECT_MS,
          holds: { x: ["-", "2", "1", "2"] },
          stays: true,
        },
      ],
    },
    {
      cluster: { ...HANDOFF_CLUSTER, sloppyQuorum: "on", hintedHandoff: "300" },
      text: "The same with a sloppy quorum and hinted handoff.",
      steps: [
        {
          text: "A client writes x.",
          at: "n2",
          run: "put x 1",
          answers: ["ok"],
          holds: { x: ["-", "1", "1", "1"] },
        },
        {
          text: "n3 is killed.",
          at: "n2",
          run: "kill n3",
          answers: ["ok"],
          holds: { x: ["-", "1", "down", "1"] },
        },
        {
          text: "n1 is not a replica of x, but stands in for n3: it stores the write with a hint that it belongs to n3. That makes three.",
          at: "n2",
          run: "put x 2",
          answers: ["ok"],
          holds: { x: ["-", "2", "down", "2"] },
        },
        {
          text: "n3 comes back, and n1 hands the write over. No read was needed.",
          at: "n2",
          run: "start n3",
          answers: ["ok"],
          pauseMs: DISCONNECT_MS,
          holds: { x: ["-", "2", "2", "2"] },
        },
      ],
    },
  ],
  conclusion:
    "A sloppy quorum accepts writes while replicas are down. It does not guarantee that reads see them: a read may miss a write that another node still holds.",
};

export const SPLIT_BRAIN: Scenario = {
  name: "split-brain",
  title: "two leaders and a lost write",
  parts: [
    {
      cluster: { mode: "leader", failover: "naive", writeQuorum: "0", nodes: "2" },
      text: "A leader and a follower. A follower that receives nothing from the leader for a while becomes the leader, without an election.",
      steps: [
        {
          text: "n1 leads. A client writes x.",
          at: "n1",
          run: "put x 1",
          answers: ["ok"],
          holds: { x: ["1", "1"] },
        },
        {
          text: "The link between the two is cut. Clients still reach both.",
          at: "n1",
          run: "partition n1 | n2",
          answers: ["cut: n1 | n2"],
          holds: { x: ["1", "1"] },
        },
        {
          text: "n2 assumes that n1 is dead and becomes the leader. n1 is alive and remains a leader.",
          at: "n2",
          run: "delay 3000",
          answers: [],
          holds: { x: ["1", "1"] },
        },
        {
          text: "A client writes to one leader.",
          at: "n1",
          run: "put x 2",
          answers: ["ok"],
          holds: { x: ["2", "1"] },
        },
        {
          text: "Another client writes to the other leader.",
          at: "n2",
          run: "put x 3",
          answers: ["ok"],
          holds: { x: ["2", "3"] },
        },
        {
          text: "Both writes were acknowledged, and each client reads its own value.",
          at: "n1",
          run: "get x",
          answers: ["2"],
          holds: { x: ["2", "3"] },
        },
        {
          text: "The leaders have different values.",
          at: "n2",
          run: "get x",
          answers: ["3"],
          holds: { x: ["2", "3"] },
        },
        {
          text: "The link is healed. The leader with the first name remains the leader.",
          at: "n1",
          run: "heal",
          answers: ["ok"],
          holds: { x: ["2", "3"] },
        },
        {
          text: "n2 becomes a follower. Both writes have the same version number, so neither replaces the other, and the replicas differ forever.",
          at: "n2",
          run: "put x 4",
          answers: ["not-leader: n2 follows n1"],
          pauseMs: 2000,
          holds: { x: ["2", "3"] },
          stays: true,
        },
        {
          text: "The leader does not have the value 3, although that write was acknowledged.",
          at: "n1",
          run: "get x",
          answers: ["2"],
          holds: { x: ["2", "3"] },
        },
      ],
    },
  ],
  conclusion:
    "A node that is silent may still be alive. A leader needs the votes of a majority: --set failover=fenced.",
};
