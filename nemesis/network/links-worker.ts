/** Worker thread that runs the relays and executes requests of `openLinks`. */

import { type MessagePort, parentPort } from "node:worker_threads";
import type { LinkCounters } from "../system.js";
import type { WorkerReply, WorkerRequest } from "./worker-protocol.js";
import { type LinksOptions, openRelay, type Relay } from "./relay.js";
import { errorMessage } from "../../checker/base/text.js";

if (parentPort === null) {
  throw new Error("links-worker.js is started by openLinks, as a worker thread");
}

// Each message opens a relay, which has a port of its own from then on.
parentPort.on(
  "message",
  ({ options, port }: { options: LinksOptions; port: MessagePort }) =>
    void serveRelay(options, port),
);

async function serveRelay(options: LinksOptions, port: MessagePort): Promise<void> {
  const reply = (what: WorkerReply): void => port.postMessage(what);
  try {
    const relay = await openRelay(options);
    port.on("message", (request: WorkerRequest) => void handleRequest(relay, request, reply));
    reply({ kind: "open", addresses: relay.addresses() });
  } catch (error) {
    reply({ kind: "failed", why: errorMessage(error) });
    port.close();
  }
}

async function handleRequest(
  relay: Relay,
  request: WorkerRequest,
  reply: (what: WorkerReply) => void,
): Promise<void> {
  try {
    if (request.call === "messages") {
      reply({ kind: "messages", id: request.id, messages: await relay.messages(request.sinceMs) });
    } else if (request.call === "holdAfter") {
      reply({ kind: "counted", id: request.id, passed: await relay.holdAfter(request.limit) });
    } else {
      reply({ kind: "done", id: request.id, counters: await applyRequest(relay, request) });
    }
  } catch (error) {
    reply({ kind: "wrong", id: request.id, why: errorMessage(error) });
  }
}

async function applyRequest(
  relay: Relay,
  request: Exclude<WorkerRequest, { readonly call: "messages" | "holdAfter" }>,
): Promise<readonly LinkCounters[]> {
  if (request.call === "counters") return relay.counters();
  if (request.call === "set") await relay.set(request.from, request.to, request.change);
  else if (request.call === "setUpstream") await relay.setUpstream(request.node, request.upstream);
  else await relay.close();
  return [];
}
