import { tmpdir } from "node:os";
import type { Sharing } from "../../../src/batch/ci/share-trials.js";
import type { Measured, Trial } from "../../../src/core/trial.js";

export const NO_LEADER: Measured = { leader: null };

/** The options with which two clusters share these trials. Further walks are named by number. */
export const describeSharing = (listTrials: (measured: Measured) => readonly Trial[]): Sharing => ({
  arrange: (measured) => ({
    trials: listTrials(measured),
    untested: [],
    drawWalk: (number) => ({ name: `${number}`, isWalk: true, actions: [] }),
  }),
  forMs: 0,
  out: tmpdir(),
  jobs: 2,
  canRestart: true,
  isWanted: () => true,
  onProgress() {},
});
