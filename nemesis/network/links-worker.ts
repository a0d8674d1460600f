/** Worker thread that runs the relays and executes requests of `openLinks`. */

import { type MessagePort, parentPort } from "node:worker_threads";
import { createBirpc } from "birpc";
import { type LinksOptions, openRelay, type Relay } from "./relay.js";

if (parentPort === null) {
  throw new Error("links-worker.js is started by openLinks, as a worker thread");
}

/** What `openLinks` can call. The methods of the relay exist once `open` has succeeded. */
export interface RemoteRelay
  extends Pick<
    Relay,
    | "addresses"
    | "set"
    | "setUpstream"
    | "setHost"
    | "resetConnections"
    | "holdAfter"
    | "holdCatchUp"
    | "counters"
    | "messages"
    | "close"
  > {
  open(options: LinksOptions): Promise<void>;
}

// Each message brings the port for one relay.
parentPort.on("message", (port: MessagePort) => {
  let relay: Relay;
  const functions: RemoteRelay = {
    open: async (options) => void (relay = await openRelay(options)),
    addresses: () => relay.addresses(),
    set: (from, to, change) => relay.set(from, to, change),
    setUpstream: (node, upstream) => relay.setUpstream(node, upstream),
    holdAfter: (limit) => relay.holdAfter(limit),
    holdCatchUp: (from, to, bytes) => relay.holdCatchUp(from, to, bytes),
    resetConnections: (node) => relay.resetConnections(node),
    setHost: (node, host) => relay.setHost(node, host),
    counters: () => relay.counters(),
    messages: (sinceMs) => relay.messages(sinceMs),
    close: () => relay.close(),
  };
  createBirpc(functions, {
    post: (message) => port.postMessage(message),
    on: (receive) => void port.on("message", receive),
  });
});
