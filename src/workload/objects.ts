/** Shared code of workloads on a single object, such as a set or a counter. */

import type { Json } from "../../checker/history/event.js";
import { retryUntilOk } from "./final-reads.js";
import type { Op } from "./generate-ops.js";
import type { Generator } from "./generator.js";
import { eachThread } from "./threads.js";
import type { TxnMapping } from "./txn.js";
import type { WorkloadParts } from "./workload.js";

export const objectWorkload = (
  mapping: TxnMapping,
  generate: (seed: number) => Generator,
  final: () => Generator,
): WorkloadParts => ({ generator: ({ seed }) => generate(seed), final, mapping, keysOf: () => [] });

export const op = (f: string, value: Json = null): Op => ({ f, key: null, value });
export const unknownOperation = (workload: string, f: string): Error =>
  new Error(`unknown operation of the ${workload} workload: ${f}`);

/** Every thread reads the whole object. */
export const finalObjectReads = (): Generator => eachThread(retryUntilOk(op("read")));
