/** The relay stops between two messages of programs that know nothing of it. */

import { once } from "node:events";
import { connect, createServer } from "node:tls";
import { afterEach, expect, test } from "vitest";
import { HOST, Peer, waitUntil } from "./peers.js";
import { closeAll, openRelayFixture, readCounters, resources } from "./relay-fixture.js";

afterEach(closeAll);

/** With a shared key, TLS needs no certificate. */
const TLS = { ciphers: "PSK", maxVersion: "TLSv1.2" } as const;
const psk = Buffer.alloc(16, 1);

async function openEcho(isEncrypted: boolean) {
  const { relay, dialNode } = await openRelayFixture({ echo: true });
  if (!isEncrypted) return { relay, peer: await dialNode() };

  const server = createServer({ ...TLS, pskCallback: () => psk }, (socket) =>
    socket.on("error", () => undefined).pipe(socket),
  );
  await once(server.listen(0, HOST), "listening");
  await relay.setUpstream("n2", { host: HOST, port: (server.address() as { port: number }).port });

  const socket = connect({
    ...TLS,
    ...relay.address("n1", "n2"),
    pskCallback: () => ({ psk, identity: "n1" }),
    checkServerIdentity: () => undefined,
  });
  resources.push({ close: () => void server.close() }, { close: () => void socket.destroy() });
  return { relay, peer: new Peer(socket) };
}

test.each([
  ["TCP", false],
  ["TLS", true],
])(
  "on %s, three messages pass, and the fourth arrives after the release",
  async (_, isEncrypted) => {
    const { relay, peer } = await openEcho(isEncrypted);
    peer.send("a");
    await peer.waitFor("a");

    const held = relay.holdAfter({ count: 3 });
    peer.send("b");
    await peer.waitFor("ab");
    peer.send("c");
    expect((await held)?.map(({ from }) => from)).toEqual(["n1", "n2", "n1"]);
    await waitUntil(
      "the echo is held",
      async () => (await readCounters(relay, "n2", "n1")).heldBytes > 0,
    );
    expect(peer.received.toString()).toBe("ab");

    await relay.holdAfter(null);
    await peer.waitFor("abc");
  },
);
