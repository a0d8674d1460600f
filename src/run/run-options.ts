/** What the run loop needs to know besides the test. */

import type { CommandEvent } from "../cluster/commands.js";
import type { RemoteHost } from "../cluster/remote-host.js";
import type { Attend } from "../core/hold.js";
import type { Measurements, RunObserver } from "../core/observer.js";
import type { RerunCommand, SuiteTestReference } from "../core/test-spec.js";
import type { KnownDefect } from "../core/traits.js";
import type { MessageRetention } from "../result/check/judge-run.js";
import type { Sought } from "../result/diagnosis/sought.js";

export interface RunOptions {
  readonly out: string;
  /** The name of the folder of the run. Default: its start time. */
  readonly id?: string;
  /** The command line that repeats the run, including the seed; or its `start`, if `--like` and the run directory follow. */
  readonly command: string | Pick<RerunCommand, "store">;
  /** The `store` of `RunConfig.rerun`, if the trials of the run can be rerun. */
  readonly rerunStore?: RerunCommand["store"];
  /** The suite and test that the run belongs to. */
  readonly suite?: SuiteTestReference;
  /** The host of each node, if `test.network` is "hosts". The hosts are closed at the end. */
  readonly hosts?: readonly RemoteHost[];
  /** When aborted, the run reverts its faults, stops, and checks what was recorded. */
  readonly signal: AbortSignal;
  readonly observer: RunObserver;
  readonly allowUntested: boolean;
  /** Lets a person hold the run, and work with its cluster. Default: nobody does. */
  readonly attend?: Attend;
  /** Whether no probe precedes the trials, for a cluster that only a person uses. Default: no. */
  readonly skipsBaseline?: boolean;
  /** End the trials at the first detected violation. The final phase follows as usual. */
  readonly failFast?: boolean;
  /** The run ends as soon as this defect has shown. It reads back only if a write may be lost. */
  readonly sought?: Sought;
  /**
   * After each step, the nodes are asked for their status, and the next step waits so long for it.
   * Default: very briefly in a rerun and with `attend`. Other runs do not ask.
   */
  readonly statusWaitMs?: number;
  /** The defects that its suite accepts. They do not end the run early, but a known hang or divergence gets a shorter wait. */
  readonly known?: readonly KnownDefect[];
  /** What earlier clusters of the same database have shown. Default: nothing. */
  readonly measured?: Measurements;
  /** Whether it gets a report even if it has found nothing. Default: yes. */
  readonly reportsPass?: boolean;
  /** The interval at which its progress is passed on, and its logs are searched. Default: ten times a second. */
  readonly progressMs?: number;
  /** Whether `signal` also stops nodes that are starting, so that the run leaves nothing. Default: no. */
  readonly cancelsStart?: boolean;
  /** Whether it has the commit that this process has read last. Default: git is asked. */
  readonly recallsCommit?: boolean;
  /** As in `StartContext`. */
  readonly allowsLag?: boolean;
  /** As in `RunInput`. */
  readonly mayLackEffects?: boolean;
  /**
   * Which link messages to keep: those around a violation (default), all (the latest 131,072), or
   * none.
   */
  readonly messages?: MessageRetention;
  /** For the log: the commands that have prepared the run, such as ssh or podman. Default: none. */
  readonly earlierCommands?: readonly CommandEvent[];
}
