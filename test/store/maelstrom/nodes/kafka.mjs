#!/usr/bin/env node
/**
 * Each log is one value in lin-kv, and messages are appended with cas. Committed offsets are stored
 * the same way.
 */
import { setTimeout } from "node:timers/promises";
import { ask, hasBug, run } from "./node.mjs";

const load = async (key, absent) => {
  try {
    return (await ask("lin-kv", { type: "read", key })).value;
  } catch (error) {
    if (error.code === 20) return absent;
    throw error;
  }
};

/**
 * Replaces the value with `change(value)`, and retries if another node has changed it meanwhile.
 */
async function update(key, absent, change) {
  const from = await load(key, absent);
  const to = change(from);
  try {
    if (hasBug) {
      // The bug: without cas, nodes that append at the same time return the same offset.
      await setTimeout(20);
      await ask("lin-kv", { type: "write", key, value: to });
    } else await ask("lin-kv", { type: "cas", key, from, to, create_if_not_exists: true });
    return to;
  } catch (error) {
    if (error.code === 22) return update(key, absent, change);
    throw error;
  }
}

run({
  async send({ key, msg }) {
    const log = await update(`log ${key}`, [], (messages) => [...messages, msg]);
    return { type: "send_ok", offset: log.length - 1 };
  },
  async poll({ offsets }) {
    const logs = Object.entries(offsets).map(async ([key, from]) => {
      const log = await load(`log ${key}`, []);
      return [key, log.slice(from).map((message, i) => [from + i, message])];
    });
    return { type: "poll_ok", msgs: Object.fromEntries(await Promise.all(logs)) };
  },
  async commit_offsets({ offsets }) {
    for (const [key, offset] of Object.entries(offsets)) {
      await update(`committed ${key}`, 0, (committed) => Math.max(committed, offset));
    }
    return { type: "commit_offsets_ok" };
  },
  async list_committed_offsets({ keys }) {
    const offsets = keys.map(async (key) => [key, await load(`committed ${key}`, null)]);
    const known = (await Promise.all(offsets)).filter(([, offset]) => offset !== null);
    return { type: "list_committed_offsets_ok", offsets: Object.fromEntries(known) };
  },
});
