/** All workloads, by the names that Maelstrom uses. */

import { gCounter, pnCounter } from "./counters.js";
import { echo } from "./echo.js";
import { kafka } from "./kafka.js";
import { linKv } from "./lin-kv.js";
import { broadcast, gSet } from "./sets.js";
import { txnListAppend, txnRwRegister } from "./transactions.js";
import { uniqueIds } from "./unique-ids.js";
import type { MaelstromWorkload } from "./workload.js";

export const MAELSTROM_WORKLOADS = {
  broadcast,
  echo,
  "g-counter": gCounter,
  "g-set": gSet,
  kafka,
  "lin-kv": linKv,
  "pn-counter": pnCounter,
  "txn-list-append": txnListAppend,
  "txn-rw-register": txnRwRegister,
  "unique-ids": uniqueIds,
} as const satisfies { readonly [name: string]: MaelstromWorkload };

export type MaelstromWorkloadName = keyof typeof MAELSTROM_WORKLOADS;
