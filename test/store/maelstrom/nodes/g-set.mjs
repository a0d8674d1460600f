#!/usr/bin/env node
/** Nodes periodically send their set to all other nodes, which merge it with their own. */
import { hasBug, node, run, send } from "./node.mjs";

let elements = new Set();

const gossip = () => {
  for (const dest of node.ids) {
    if (dest !== node.id) send(dest, { type: "merge", elements: [...elements] });
  }
};

run(
  {
    add({ element }) {
      elements.add(element);
      return { type: "add_ok" };
    },
    read: () => ({ type: "read_ok", value: [...elements] }),
    merge({ elements: others }) {
      // The bug: the received set replaces the node's own set.
      elements = new Set(hasBug ? others : [...elements, ...others]);
    },
  },
  () => setInterval(gossip, 100),
);
