/** The workloads of kvtest. */

import { toKebabCase } from "../../../checker/base/text.js";
import { bank } from "./bank.js";
import { counter, eventualCounter, pnCounter } from "./counters.js";
import { listAppend, rwRegister } from "./cycles.js";
import { jobs } from "./jobs.js";
import { causalReverse, longFork } from "./key-groups.js";
import { lock } from "./lock.js";
import { log } from "./log.js";
import { monotonic } from "./monotonic.js";
import { queue, totalQueue } from "./queues.js";
import { register, uniqueRegister } from "./register.js";
import { scan } from "./scan.js";
import { eventualSet, set, setFull } from "./sets.js";
import { uniqueIds } from "./unique-ids.js";
import { watch } from "./watch.js";
import type { WorkloadPreset } from "./workload.js";

/**
 * The workloads of kvtest. Call one with its options.
 *
 * @example
 * await runTest({ database: "reference", workload: workloads.bank({ accounts: 5 }) });
 */
export const workloads = {
  register,
  uniqueRegister,
  listAppend,
  rwRegister,
  scan,
  bank,
  longFork,
  causalReverse,
  monotonic,
  uniqueIds,
  counter,
  pnCounter,
  eventualCounter,
  set,
  setFull,
  eventualSet,
  queue,
  totalQueue,
  watch,
  lock,
  jobs,
  log,
};

/** The workloads by their names on the command line. */
export const WORKLOADS: ReadonlyMap<string, WorkloadPreset> = new Map<string, WorkloadPreset>(
  // Each preset validates the options that it is called with.
  Object.entries(workloads).map(([name, preset]) => [toKebabCase(name), preset as WorkloadPreset]),
);
