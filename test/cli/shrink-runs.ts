/** Runs to be shrunk, and what `kvtest shrink` says about them. */

import { freshDir } from "./kvtest.js";

export const out = freshDir();

export interface Summary {
  readonly reproduced: boolean;
  readonly isSimulated: boolean;
  readonly faults: readonly unknown[];
  readonly nodes: number;
  readonly rate: number;
  readonly tries: number;
  readonly concurrency: number;
  readonly timeLimitMs: number;
  readonly runs: number;
  readonly failures: number;
  readonly dir: string;
}
