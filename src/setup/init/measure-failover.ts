/** Finds out once whether a store goes on without its leader, so that no later run has to. */

import { withOptions } from "../../config/options.js";
import { requireResolved } from "../../config/resolve-test.js";
import type { Measurements } from "../../core/observer.js";
import type { TestSource } from "../../core/resolved-test.js";
import type { RunControls } from "../../harness/run-controls.js";
import { runResolvedTest } from "../../harness/run-test.js";
import { MEASUREMENT } from "../../plan/named-trials.js";

/** The failover time is rounded up to a multiple of this, because elections vary in length. */
const PRECISION_MS = 100;

/**
 * Runs the trial that measures the failover. Resolves with the value for
 * `failover`, in ms; if the trial had no result, with the sentence that says why.
 *
 * @throws what `runResolvedTest` throws
 */
export async function measureFailoverOf(
  loaded: TestSource,
  { signal, observer, ...place }: RunControls & { readonly signal: AbortSignal },
): Promise<number | null | string> {
  const resolved = requireResolved(withOptions(loaded, { trials: [MEASUREMENT] }));
  const done = new AbortController();
  let ms: number | null | undefined;

  const measured = ({ failover }: Measurements): void => {
    // After an interruption, keys that are still blocked have not had their time.
    if (failover === undefined || signal.aborted) return;
    ms =
      failover.state !== "known"
        ? null
        : PRECISION_MS * (1 + Math.floor(failover.ms / PRECISION_MS));
    done.abort();
  };

  const { verdict } = await runResolvedTest(resolved, {
    ...place,
    signal: AbortSignal.any([signal, done.signal]),
    observer: { ...observer, measured },
  });
  return ms === undefined ? verdict.because : ms;
}
