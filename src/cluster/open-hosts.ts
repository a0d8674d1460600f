/** Connects to the hosts that `--hosts` names. */

import { errorMessage } from "../../checker/base/text.js";
import { connectHosts, type RemoteHost } from "../cluster/remote-host.js";
import { UsageError } from "../core/usage-error.js";

/**
 * Connects to all hosts, or to none.
 * @throws UsageError with the problems of all hosts
 */
export async function openHosts(
  names: readonly string[],
  via: string | undefined,
): Promise<readonly RemoteHost[]> {
  try {
    return await connectHosts(names, via);
  } catch (error) {
    if (error instanceof AggregateError) {
      throw new UsageError("cannot use these hosts:", error.errors.map(errorMessage));
    }
    throw error;
  }
}

/** How far the host's clock is from that of this machine. */
export const describeClock = ({ clock: { offsetMs, errorMs } }: RemoteHost): string =>
  `clock ${offsetMs < 0 ? "" : "+"}${offsetMs.toFixed(1)} ms (± ${errorMs.toFixed(1)} ms)`;
