import { createSocket } from "node:dgram";
import { once } from "node:events";
import { type AddressInfo, connect, createServer } from "node:net";
import { expect, test } from "vitest";
import { findExecutable } from "../../../nemesis/host/run-program.js";
import { listSockets, listSocketsWithLsof } from "../../../nemesis/host/sockets.js";

const hasLsof = findExecutable("lsof") !== null || process.env["CI"] === "true";

test.each(hasLsof ? [listSockets, listSocketsWithLsof] : [listSockets])(
  "listeners, both ends of connections and UDP sockets are listed for their process: %O",
  async (list) => {
    const server = createServer().listen(0, "0.0.0.0");
    const udp = createSocket("udp4").bind(0, "127.0.0.1");
    await Promise.all([once(server, "listening"), once(udp, "listening")]);
    const { port } = server.address() as AddressInfo;
    const client = connect(port, "127.0.0.1");
    await Promise.all([once(server, "connection"), once(client, "connect")]);
    const [served, dialling] = [port, client.localPort].map((one) => ({
      host: "127.0.0.1",
      port: one,
    }));
    try {
      expect(await list([[], [process.pid]])).toMatchObject([
        [],
        expect.arrayContaining(
          [
            { protocol: "TCP", local: { host: "*", port }, remote: null },
            { protocol: "TCP", local: served, remote: dialling },
            { protocol: "TCP", local: dialling, remote: served },
            {
              protocol: "UDP",
              local: { host: "127.0.0.1", port: udp.address().port },
              remote: null,
            },
          ].map((socket) => expect.objectContaining(socket) as unknown),
        ),
      ]);
    } finally {
      client.destroy();
      server.close();
      udp.close();
    }
  },
);
