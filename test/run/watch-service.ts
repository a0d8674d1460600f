/** A service in memory whose changes clients can watch, with and without a bug. */

import type { Json } from "../../checker/history/event.js";
import type { Time } from "../../nemesis/time.js";
import { type DatabaseClient, DefiniteError } from "../../src/store/database/database-client.js";
import { sleep } from "./virtual-service.js";

/** Opens a client, which takes its timers from `time`. */
export type Service = (library: { readonly time: Time }) => DatabaseClient;

type WatchBug = "resumes early" | "resumes late" | "reverses batches";

/** `isCompacted`: whether the n-th attempt to resume is refused. */
export function createWatchService(
  bug: WatchBug | null,
  isCompacted?: (n: number) => boolean,
): Service {
  const log: { key: string; value: Json }[] = [];
  let attempts = 0;
  return ({ time }) => ({
    write: async (key, value) => void log.push({ key, value }),
    async *watch(_, { after, signal }) {
      let shift = 0;
      if (bug === "resumes early") shift = -1;
      else if (bug === "resumes late") shift = 1;

      let next = after === null ? log.length : Math.max(0, Number(after) + shift);
      if (after !== null && isCompacted?.(attempts++) === true) {
        throw new DefiniteError("compacted", "too old");
      }
      while (!signal.aborted) {
        const changes = log.slice(next);
        next += changes.length;
        yield { changes: bug === "reverses batches" ? changes.reverse() : changes, token: next };
        await sleep(time, 10);
      }
    },
  });
}
