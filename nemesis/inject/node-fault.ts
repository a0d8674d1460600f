/**
 * The fault of a node, shared by all faults that want it paused, terminated (SIGTERM), killed, or
 * killed in silence. "Down" wins over "paused": a node that should be both is paused again after its restart.
 */

import { recordStops } from "../host/signal.js";
import type { UndoJournal } from "../host/undo-journal.js";
import type { NodeName, Target } from "../system.js";
import { REAL_TIME, type Time } from "../time.js";
import { poll, withTimeout } from "../timeout.js";
import { type PreviousState, SharedFault } from "./shared-fault.js";

export type NodeFault = "paused" | "terminated" | "killed" | "vanished";

/**
 * How long a signal may take to show in the process state. A process in uninterruptible sleep
 * reacts late.
 */
const STATE_CHANGE_MAX_MS = 2_000;

export interface NodeFaultOptions {
  /** Timeout for each operation on the node, ms. */
  readonly operationTimeoutMs: number;
  /** Records processes before they are stopped. */
  readonly journal: UndoJournal;
  /** While the node starts, this has under its name the function that ends the wait until it is ready. */
  readonly starts: Map<NodeName, () => void>;
}

/** Creates the shared state of a node, which turns each change into calls of its target. */
export function createNodeFault(
  target: Target,
  { operationTimeoutMs, journal, starts }: NodeFaultOptions,
): SharedFault<NodeFault> {
  const run = (
    name: "kill" | "vanish" | "terminate" | "start" | "pause" | "resume",
  ): Promise<void> => {
    const operation = target[name]?.bind(target);
    if (operation === undefined) throw new Error(`${target.name} does not support "${name}"`);
    return withTimeout(operationTimeoutMs, `${name} of ${target.name}`, operation());
  };

  const stops = recordStops(journal);
  const pause = async (): Promise<void> => {
    stops.add((await target.processes?.()) ?? []);
    await run("pause");
  };

  /** Resolves when the latest start has succeeded or failed, even if nobody has waited for that. */
  let startEnded: Promise<unknown> = Promise.resolve();
  const start = async (): Promise<void> => {
    const abandoned = new Promise<void>((abandon) => starts.set(target.name, abandon));
    const starting = run("start");
    startEnded = starting.catch(() => undefined);
    await Promise.race([starting, abandoned]).finally(() => starts.delete(target.name));
  };

  return new SharedFault<NodeFault>({
    select: (values) => DOWN.find((down) => values.includes(down)) ?? values[0] ?? null,
    async apply(value, before) {
      if (value !== null && value !== "paused") {
        if (before.isKnown && isDown(before.value)) return;
        // A stopped process would handle SIGTERM only after it is continued.
        if (value === "terminated" && (await findCurrentFault(target, before)) === "paused") {
          await run("resume");
        }
        await run(METHODS[value]);
        await startEnded;
        stops.end();
        return;
      }

      const kind = await findCurrentFault(target, before);
      if (isDown(kind)) await start();
      if (value === "paused") await pause();
      else if (kind === "paused") await run("resume");
      if (value === null) stops.end();
    },
  });
}

/** The states in which a node is down. If faults ask for several, the first wins. */
export const DOWN = ["vanished", "killed", "terminated"] as const;
const METHODS = { vanished: "vanish", killed: "kill", terminated: "terminate" } as const;
const isDown = (value: NodeFault | null): boolean => DOWN.some((down) => down === value);

/** The node's current fault. Asks the node itself only if an earlier operation failed. */
async function findCurrentFault(
  target: Target,
  before: PreviousState<NodeFault>,
): Promise<NodeFault | null> {
  if (before.isKnown) return before.value;
  const { tried } = before;
  const state = (await target.state?.()) ?? null;
  if (state === null) return tried.some(isDown) ? "killed" : (tried[0] ?? null);
  if (state === "gone") return tried.some(isDown) ? "killed" : null;
  return state === "stopped" ? "paused" : null;
}

/**
 * Polls the state until it is the wanted one or the timeout expires. Resolves with null if the node
 * cannot report its state.
 */
export async function waitForState(
  target: Target,
  wanted: "running" | "stopped" | "gone",
  time: Time = REAL_TIME,
): Promise<ObservedState | null> {
  const state = target.state?.bind(target);
  if (state === undefined) return null;

  const start = time.nowMs();
  let last = "unread";
  const seen = await poll(
    STATE_CHANGE_MAX_MS,
    async () => {
      last = await state();
      return last === wanted ? true : null;
    },
    time,
  );
  return { isExpected: seen === true, state: last, afterMs: Math.round(time.nowMs() - start) };
}

export interface ObservedState {
  readonly isExpected: boolean;
  readonly state: string;
  readonly afterMs: number;
}
