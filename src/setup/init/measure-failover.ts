/** Finds out once whether a store goes on without its leader, so that no later run has to. */

import { join } from "node:path";
import { uniqBy } from "es-toolkit";
import type { History } from "../../../checker/history/operation.js";
import { hasFailedOver, listOutages } from "../../../checker/run/outages.js";
import { listStatuses, type NodeStatus } from "../../../checker/run/run-record.js";
import { withOptions } from "../../config/options.js";
import { requireResolved } from "../../config/resolve-test.js";
import type { Measurements } from "../../core/observer.js";
import { MEASUREMENT } from "../../core/plan/named-trials.js";
import type { TestSource } from "../../core/resolved-test.js";
import { RUN_FILES } from "../../result/directory/files.js";
import { readHistoryFile } from "../../result/directory/history-file.js";
import type { RunControls } from "../../run/placement/run-controls.js";
import { runResolvedTest } from "../../run/placement/run-test.js";
import { STATUS_TIMEOUT_MS } from "../../store/database/actions.js";
import type { Takeover } from "./learn-leader.js";

/** The failover time is rounded up to a multiple of this, because elections vary in length. */
const PRECISION_MS = 100;

export interface MeasuredFailover {
  /** The value for `failover` in ms, or null if there was none. If the trial had no result, the sentence that says why. */
  readonly ms: number | null | string;
  /** The first outage of one node whose keys the others took over, if there was one. */
  readonly takeover: Takeover | null;
}

/**
 * Runs the trial that measures the failover.
 *
 * @throws what `runResolvedTest` throws
 */
export async function measureFailoverOf(
  loaded: TestSource,
  { signal, observer, ...place }: RunControls & { readonly signal: AbortSignal },
): Promise<MeasuredFailover> {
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

  const { verdict, dir } = await runResolvedTest(resolved, {
    ...place,
    statusWaitMs: STATUS_TIMEOUT_MS,
    signal: AbortSignal.any([signal, done.signal]),
    observer: { ...observer, measured },
  });
  if (ms === undefined) return { ms: verdict.because, takeover: null };

  const read = await readHistoryFile(join(dir, RUN_FILES.history), { allowTruncatedTail: true });
  return { ms, takeover: read.ok ? readTakeover(read.history) : null };
}

function readTakeover(history: History): Takeover | null {
  const outage = listOutages(history).find(hasFailedOver);
  if (outage?.nodes.length !== 1) return null;

  const leader = outage.nodes[0]!;
  const listLatest = (from: number, to: number): readonly NodeStatus[] => {
    const answers = listStatuses(history).filter(({ index }) => from < index && index < to);
    return uniqBy(answers.toReversed(), ({ node }) => node);
  };
  return {
    leader,
    before: listLatest(-1, outage.from),
    after: listLatest(outage.from, outage.to).filter(({ node }) => node !== leader),
  };
}
