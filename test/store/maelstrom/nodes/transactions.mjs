#!/usr/bin/env node
/**
 * txn-list-append and txn-rw-register: the whole database is one value in lin-kv, replaced by cas.
 */
import { ask, hasBug, run } from "./node.mjs";

const ROOT = "database";

const load = async () => {
  try {
    return (await ask("lin-kv", { type: "read", key: ROOT })).value;
  } catch (error) {
    if (error.code === 20) return {};
    throw error;
  }
};

function apply(database, steps) {
  const after = { ...database };
  const done = steps.map(([f, key, value]) => {
    if (f === "r") return [f, key, after[key] ?? null];
    after[key] = f === "append" ? [...(after[key] ?? []), value] : value;
    return [f, key, value];
  });
  return { after, done };
}

async function transact({ txn }) {
  const database = await load();
  const { after, done } = apply(database, txn);
  if (txn.every(([f]) => f === "r")) return { type: "txn_ok", txn: done };
  try {
    // The bug: a write without cas overwrites transactions that were committed since the read.
    if (hasBug) await ask("lin-kv", { type: "write", key: ROOT, value: after });
    else {
      await ask("lin-kv", {
        type: "cas",
        key: ROOT,
        from: database,
        to: after,
        create_if_not_exists: true,
      });
    }
    return { type: "txn_ok", txn: done };
  } catch (error) {
    if (error.code === 22) return transact({ txn });
    throw error;
  }
}

run({ txn: transact });
