/** Who gets the reads of the leader, if the definition names one leader and a partition has two. */

import { expect, test } from "vitest";
import { REAL_TIME } from "../../nemesis/time.js";
import type { Client } from "../../src/core/client.js";
import { routeClients } from "../../src/database/routing.js";
import { planReference } from "../config/plan-test.js";

test.each([
  ["n1", true, "ok"],
  ["n1", false, "fail"],
  ["n3", true, "fail"],
])(
  "after n2 has replaced n1, %s is cut off and accepts writes: %s. Its read ends as %s",
  async (away, accepts, type) => {
    const homes = ["n1", "n2", "n3"];
    let leader = "n1";
    const open = (node: string): Client => ({
      nodeFor: () => node,
      invoke: async ({ f }) => ({
        type: f === "read" || node !== away || accepts ? "ok" : "fail",
        value: 1,
        node,
      }),
      close() {},
    });
    const findLeader = async () => leader;
    const http = { read: { path: "/{key}" }, write: { path: "/{key}" } };
    const clients = routeClients(
      { homes, serving: "leader", open, replicas: null },
      {
        definition: {
          name: "store",
          start: { command: "store" },
          http,
          clientNodes: "leader",
          leader: findLeader,
        },
        test: planReference({ nodes: 3 }).test,
        writers: homes,
        time: REAL_TIME,
        openAt: open,
        findLeader,
        warn() {},
      },
    );
    const read = { f: "read", key: "k", value: null, process: 0, time: 0 };

    // The client chooses its node before the partition, and is answered after the election.
    const client = clients.open(away, null);
    expect(client.nodeFor(read)).toBe(away);
    await clients.open("n1", null).invoke(read);
    clients.noteCut!([away]);
    leader = "n2";

    expect(await client.invoke(read)).toMatchObject({ type, node: away });
  },
);
