import { createHash, randomBytes } from "node:crypto";
import { once } from "node:events";
import { createServer, type Socket } from "node:net";
import type { Duplex } from "node:stream";
import { expect, test } from "vitest";
import { openRelay } from "../../../nemesis/network/relay.js";
import { TRANSPORTS, waitUntil } from "./peers.js";

const BYTES = 24 * 2 ** 20;
/** More than the socket buffers of a connection hold. */
const STRIDE_BYTES = 4 * 2 ** 20;

const digestOf = (bytes: Buffer): string => createHash("sha256").update(bytes).digest("hex");

/** Reads with pauses, so that bytes queue up in the relay. */
function readSlowly(socket: Duplex): {
  readonly bytes: () => number;
  readonly digest: () => string;
  readonly pauses: () => number;
} {
  const hash = createHash("sha256");
  let bytes = 0;
  let pauses = 0;
  socket.on("data", (chunk: Buffer) => {
    hash.update(chunk);
    const before = bytes;
    bytes += chunk.length;
    if (Math.floor(before / STRIDE_BYTES) === Math.floor(bytes / STRIDE_BYTES)) return;
    pauses += 1;
    socket.pause();
    setTimeout(() => socket.resume(), 300);
  });
  return { bytes: () => bytes, digest: () => hash.copy().digest("hex"), pauses: () => pauses };
}

/** Writes chunks smaller than the read buffer, faster than they are read. */
async function writeChunks(socket: Duplex, all: Buffer): Promise<void> {
  let at = 0;
  for (let i = 0; at < all.length; i++) {
    const piece = all.subarray(at, at + ((i * 7919) % 9_000) + 1);
    at += piece.length;
    if (!socket.write(piece)) await once(socket, "drain");
    await new Promise(setImmediate);
  }
}

test.each(TRANSPORTS)(
  "over $over, bytes queued for a slow reader are not overwritten by later ones, in either direction",
  async (transport) => {
    const [there, back] = [randomBytes(BYTES), randomBytes(BYTES)];
    const accepted: Socket[] = [];
    const server = createServer({ noDelay: true }, (socket) => void accepted.push(socket));
    server.listen({ host: "127.0.0.1", port: 0 });
    await once(server, "listening");
    const bound = server.address();
    if (bound === null || typeof bound === "string") throw new Error("no port");
    const relay = await openRelay({ nodes: ["n1", "n2"], unixSockets: transport.unixSockets });
    try {
      await relay.setUpstream("n2", { host: "127.0.0.1", port: bound.port });
      const near = transport.dial(relay, "n1", "n2", { allowHalfOpen: false });
      await once(near, "connect");
      await waitUntil("the relay has connected to the server", () => accepted.length === 1);
      const far = accepted[0]!;
      const [atFar, atNear] = [readSlowly(far), readSlowly(near)];
      await Promise.all([writeChunks(near, there), writeChunks(far, back)]);
      await waitUntil(
        "all bytes have arrived",
        () => atFar.bytes() === BYTES && atNear.bytes() === BYTES,
      );
      expect([atFar.digest(), atNear.digest()]).toEqual([digestOf(there), digestOf(back)]);
      expect(Math.min(atFar.pauses(), atNear.pauses())).toBeGreaterThan(3);
      near.destroy();
      far.destroy();
    } finally {
      await relay.close();
      server.close();
    }
  },
);
