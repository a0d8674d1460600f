/** Connections of the reference store that go through the links. */

import { Duplex } from "node:stream";
import { expect, test } from "vitest";
import { CLIENTS } from "../../nemesis/index.js";
import type { Address } from "../../src/core/endpoint.js";
import { ReplicaConnection } from "../../src/store/reference/connection.js";
import { startReferenceCluster } from "../../src/store/reference/start-cluster.js";
import { freshDir } from "../cli/kvtest.js";
import { leaderConfig } from "../store/reference/server/protocol/single-node.js";

/**
 * Sends a greeting over the connection or to the address. Returns "hello", or why there was no
 * reply.
 */
async function greet(target: Address | Duplex): Promise<string> {
  const opened = await (target instanceof Duplex
    ? ReplicaConnection.over(target, 5_000)
    : ReplicaConnection.open(target, 5_000));
  if (opened.kind !== "open") return opened.why;
  opened.connection.close();
  return "hello";
}

test.runIf(process.platform === "linux")(
  "connections to a node over a Unix socket, over its port and from within this process use the same link",
  async () => {
    const cluster = await startReferenceCluster({
      nodes: ["n1", "n2"],
      protocol: leaderConfig({ quorumTimeoutMs: 2000 }),
      fsync: false,
      seed: 1,
      dir: freshDir(),
    });
    try {
      const { path, ...port } = cluster.addressOf("n1");
      if (path === undefined) throw new Error("the link has no Unix socket");
      const { connect } = cluster.endpointOf("n1");
      const greetings = [() => greet(port), () => greet({ ...port, path }), () => greet(connect())];
      const { network } = cluster.system;
      const passed = async (): Promise<number> =>
        (await network?.counters())?.find(({ from, to }) => from === CLIENTS && to === "n1")
          ?.passedBytes ?? -1;
      let before = await passed();
      for (const greeting of greetings) {
        expect(await greeting()).toBe("hello");
        expect(await passed()).toBeGreaterThan(before);
        before = await passed();
      }
      await network?.cut(CLIENTS, "n1", "reset");
      for (const greeting of greetings) expect(await greeting()).not.toBe("hello");
      await network?.heal(CLIENTS, "n1");
      for (const greeting of greetings) expect(await greeting()).toBe("hello");
      // A restarted node has a new address, to which the link connects.
      await cluster.nodes[0]?.kill();
      await cluster.nodes[0]?.start();
      for (const greeting of greetings) expect(await greeting()).toBe("hello");
    } finally {
      await cluster.stop();
    }
  },
);
