#!/usr/bin/env node
/**
 * g-counter and pn-counter: each node counts its own increments and decrements. Merging takes the
 * higher counts.
 */
import { hasBug, node, run, send } from "./node.mjs";

const ups = {};
const downs = {};

const sum = (counts) => Object.values(counts).reduce((total, count) => total + count, 0);

const merge = (own, others) => {
  // The bug: counts are added, so every message counts the same additions again.
  for (const [id, count] of Object.entries(others)) {
    own[id] = hasBug && id !== node.id ? (own[id] ?? 0) + count : Math.max(own[id] ?? 0, count);
  }
};

const gossip = () => {
  for (const dest of node.ids) if (dest !== node.id) send(dest, { type: "merge", ups, downs });
};

run(
  {
    add({ delta }) {
      const counts = delta < 0 ? downs : ups;
      counts[node.id] = (counts[node.id] ?? 0) + Math.abs(delta);
      return { type: "add_ok" };
    },
    read: () => ({ type: "read_ok", value: sum(ups) - sum(downs) }),
    merge(others) {
      merge(ups, others.ups);
      merge(downs, others.downs);
    },
  },
  () => setInterval(gossip, 100),
);
