/** Reads of every key after all faults were reverted. They show what the database has kept. */

import { untilOk } from "./bounds.js";
import { type Op, repeatOp } from "./generate-ops.js";
import type { Generator } from "./generator.js";
import { pace } from "./pacing.js";
import { inSequence } from "./sequence.js";
import { eachThread } from "./threads.js";

/** A node that refuses at once would otherwise fill the history with failed attempts. */
const ATTEMPTS_PER_SECOND = 10;

/**
 * Repeats the operation until it succeeds. The run gives up when nothing has succeeded for some
 * time.
 */
export const retryUntilOk = (op: Op): Generator => untilOk(pace(ATTEMPTS_PER_SECOND, repeatOp(op)));

/**
 * Reads every key once on each node. Thread t uses node t % nodes, and shares the keys with the
 * other threads there.
 */
export function finalReads(
  keys: readonly string[],
  concurrency: number,
  nodes = concurrency,
): Generator {
  return eachThread((thread) => {
    // The threads of a node are node, node + nodes, node + 2 * nodes and so on.
    const node = thread % nodes;
    const threadsAtNode = Math.ceil((concurrency - node) / nodes);
    const rankAtNode = Math.floor(thread / nodes);

    const ownKeys = keys.filter((_, i) => i % threadsAtNode === rankAtNode);
    return inSequence(ownKeys.map((key) => retryUntilOk({ f: "read", key, value: null })));
  });
}
