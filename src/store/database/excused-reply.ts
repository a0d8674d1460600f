/** The errors for a request that the store has answered, but whose answer does not count. */

import type { ExcuseReason } from "../../../checker/run/excuses.js";

/** The operation fails or stays unknown, and the result counts and quotes it. */
export class ExcusedReply extends Error {
  readonly excuse: ExcuseReason;

  constructor(excuse: ExcuseReason, message: string) {
    super(message);
    this.excuse = excuse;
  }
}
