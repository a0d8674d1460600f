/**
 * A generator for clients that each follow a course of their own, with waits between their
 * operations.
 */

import { draw } from "../../../checker/base/random.js";
import type { OpEvent } from "../../../checker/history/event.js";
import type { Op, Random } from "./generate-ops.js";
import type { Generator } from "./generator.js";
import { DONE_STEP, earlierTime, pendingUntil } from "./step.js";
import type { WorkloadParameters } from "./workload.js";

/** The next operation of a client, how long it waits before it, and what it has to remember. */
export interface Turn<Memory> {
  readonly op: Op;
  readonly afterMs: number;
  readonly memory: Memory;
}

export interface TurnContext<Memory> {
  readonly thread: number;
  /** A number that differs for every turn of every thread. */
  readonly id: number;
  readonly random: Random;
  /** The thread's previous turn, with its completion and duration. Null before its first. */
  readonly last: (Turn<Memory> & { readonly done: OpEvent; readonly tookMs: number }) | null;
}

interface ThreadState<Memory> {
  readonly id: number;
  /** The current turn, or null if the thread has finished. */
  readonly turn: Turn<Memory> | null;
  /** When the turn is due, in the time of the generator, which only `next` knows. */
  readonly dueNs?: number;
  /** When the operation was invoked, in the time of the history. */
  readonly invokedNs?: number;
}

/** `decide` returns the next turn of a thread, or null if the thread has finished. */
export function takeTurns<Memory>(
  { seed, concurrency }: WorkloadParameters,
  decide: (context: TurnContext<Memory>) => Turn<Memory> | null,
): Generator {
  const plan = (id: number, last: TurnContext<Memory>["last"]): ThreadState<Memory> => ({
    id,
    turn: decide({ thread: id % concurrency, id, random: (label) => draw(seed, id, label), last }),
  });

  const continueFrom = (states: readonly ThreadState<Memory>[]): Generator => ({
    next({ time, free }) {
      if (states.every(({ turn }) => turn === null)) return DONE_STEP;

      // The wait of a new turn begins now.
      const timed = states.map((state) =>
        state.turn === null || state.dueNs !== undefined
          ? state
          : { ...state, dueNs: time + 1e6 * state.turn.afterMs },
      );

      const dueOf = (process: number): number | null => timed[process % concurrency]!.dueNs ?? null;
      const dueNs = free.map(dueOf).reduce(earlierTime, null);
      if (dueNs === null || dueNs > time) return pendingUntil(dueNs, continueFrom(timed));

      const process = free.find((one) => dueOf(one) === dueNs)!;
      const { f, key = null, value = null } = timed[process % concurrency]!.turn!.op;
      return { kind: "op", op: { process, f, key, value, time }, next: continueFrom(timed) };
    },
    update(event) {
      const thread = event.process % concurrency;
      const state = states[thread]!;
      if (event.type === "invoke") {
        return continueFrom(states.with(thread, { ...state, invokedNs: event.time }));
      }
      const last = { ...state.turn!, done: event, tookMs: (event.time - state.invokedNs!) / 1e6 };
      return continueFrom(states.with(thread, plan(state.id + concurrency, last)));
    },
  });
  return continueFrom(Array.from({ length: concurrency }, (_, thread) => plan(thread, null)));
}
