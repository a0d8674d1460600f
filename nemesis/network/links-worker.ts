/** Worker thread that runs the relay and executes requests of `openLinks`. */

import { parentPort, workerData } from "node:worker_threads";
import type { LinkCounters } from "../system.js";
import type { WorkerReply, WorkerRequest } from "./worker-protocol.js";
import { type LinksOptions, openRelay, type Relay } from "./relay.js";
import { errorMessage } from "../../checker/base/text.js";

const port = parentPort;
if (port === null) throw new Error("links-worker.js is started by openLinks, as a worker thread");

const reply = (what: WorkerReply): void => port.postMessage(what);

try {
  // Only openLinks starts this worker, and it passes LinksOptions.
  const relay = await openRelay(workerData as LinksOptions);
  port.on("message", (request: WorkerRequest) => void handleRequest(relay, request));
  reply({ kind: "open", addresses: relay.addresses() });
} catch (error) {
  reply({ kind: "failed", why: errorMessage(error) });
}

async function handleRequest(relay: Relay, request: WorkerRequest): Promise<void> {
  try {
    if (request.call === "messages") {
      reply({ kind: "messages", id: request.id, messages: await relay.messages(request.sinceMs) });
    } else {
      reply({ kind: "done", id: request.id, counters: await applyRequest(relay, request) });
    }
  } catch (error) {
    reply({ kind: "wrong", id: request.id, why: errorMessage(error) });
  }
  if (request.call === "close") port?.close();
}

async function applyRequest(
  relay: Relay,
  request: Exclude<WorkerRequest, { readonly call: "messages" }>,
): Promise<readonly LinkCounters[]> {
  if (request.call === "counters") return relay.counters();
  if (request.call === "set") await relay.set(request.from, request.to, request.change);
  else if (request.call === "setUpstream") await relay.setUpstream(request.node, request.upstream);
  else await relay.close();
  return [];
}
