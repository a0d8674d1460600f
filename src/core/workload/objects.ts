/** Shared code of workloads on a single object, such as a set or a counter. */

import type { Json } from "../../../checker/history/event.js";
import { retryUntilOk } from "./final-reads.js";
import type { Op } from "./generate-ops.js";
import type { Generator } from "./generator.js";
import { eachThread } from "./threads.js";
import { probeWith } from "./txn.js";
import type { TxnMapping, WorkloadParts } from "./workload.js";

/**
 * `step` is the kind of step with which the mapping writes. The object is read back with the
 * operation `read`, on every thread.
 */
export const objectWorkload = (
  mapping: TxnMapping,
  step: Parameters<typeof probeWith>[0],
  generate: (seed: number) => Generator,
): WorkloadParts => ({
  generator: ({ seed }) => generate(seed),
  isSessionless: true,
  readBack: () => eachThread(retryUntilOk(op("read"))),
  probe: probeWith(step),
  mapping,
});

export const op = (f: string, value: Json = null): Op => ({ f, key: null, value });
export const unknownOperation = (workload: string, f: string): Error =>
  new Error(`unknown operation of the ${workload} workload: ${f}`);
