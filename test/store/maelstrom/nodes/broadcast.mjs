#!/usr/bin/env node
/** Sends each message to all neighbours, and retries until they acknowledge it. */
import { ask, hasBug, node, run } from "./node.mjs";

const messages = new Set();
let neighbours = [];

async function forward(message, dest) {
  try {
    await ask(dest, { type: "gossip", message });
  } catch {
    // The bug: without a retry, a partitioned neighbour never receives the message.
    if (!hasBug) await forward(message, dest);
  }
}

function learn(message, from) {
  if (messages.has(message)) return;
  messages.add(message);
  for (const dest of neighbours) if (dest !== from) void forward(message, dest);
}

run({
  topology({ topology }) {
    neighbours = topology[node.id];
    return { type: "topology_ok" };
  },
  broadcast({ message }, from) {
    learn(message, from);
    return { type: "broadcast_ok" };
  },
  gossip({ message }, from) {
    learn(message, from);
    return { type: "gossip_ok" };
  },
  read: () => ({ type: "read_ok", messages: [...messages] }),
});
