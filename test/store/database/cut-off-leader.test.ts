/** Who gets the reads of the leader, if the definition names one leader and a partition has two. */

import { expect, test } from "vitest";
import { REAL_TIME } from "../../../nemesis/time.js";
import type { Client } from "../../../src/core/client.js";
import { routeClients } from "../../../src/store/database/routing.js";
import { planReference } from "../../config/plan-test.js";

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
    clients.noteOutage!({ how: "cut off", nodes: [away] });
    leader = "n2";

    expect(await client.invoke(read)).toMatchObject({ type, node: away });
  },
);

test.each([
  ["cut off", "now", "ok"],
  ["paused", "earlier", "ok"],
  ["paused", "now", "fail"],
  ["down", "earlier", "fail"],
  ["restarting", "earlier", "fail"],
] as const)(
  "if followers answer reads, and a former leader that is %s %s leaves a write open, its read ends as %s",
  async (how, when, type) => {
    let isSilent = false;
    const open = (node: string): Client => ({
      nodeFor: () => node,
      async invoke({ f }) {
        if (f === "read" || (node === "n1" && !isSilent)) return { type: "ok", value: 1, node };
        return { type: "info", value: 1, node, error: node === "n1" ? "timeout" : "not-leader" };
      },
      close() {},
    });
    const http = { read: { path: "/{key}" }, write: { path: "/{key}" } };
    const clients = routeClients(
      { homes: ["n1", "n2", "n3"], serving: "leader", open, replicas: null },
      {
        definition: { name: "store", start: { command: "store" }, http, clientNodes: "leader" },
        test: planReference({ nodes: 3 }).test,
        writers: ["n1"],
        time: REAL_TIME,
        openAt: open,
        findLeader: async () => null,
        warn() {},
      },
    );
    const read = () =>
      clients.open("n1", null).invoke({ f: "read", key: "k", value: null, process: 0, time: 0 });
    expect(await read()).toMatchObject({ type: "ok", node: "n1" });
    // The probes of the followers need no I/O, so they end within this turn of the event loop.
    await new Promise(setImmediate);

    isSilent = true;
    const end = clients.noteOutage!({ how, nodes: ["n1"] });
    if (when === "earlier") end();

    expect(await read()).toMatchObject({ type, node: "n1" });
  },
);
