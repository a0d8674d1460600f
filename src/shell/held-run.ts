/** A run that stands still and takes orders, seen from the process that has started it. */

import type { Attend, HoldAnswer, HoldOrder, HoldStop } from "../core/hold.js";
import type { ResolvedTest } from "../core/resolved-test.js";
import type { RunControls } from "../harness/run-controls.js";
import { IN_BACKGROUND } from "../harness/run-controls.js";
import { runResolvedTest } from "../harness/run-test.js";

type HoldEvent = Parameters<Attend>[0];

export class HeldRun {
  /** Resolves when the cluster has started. Like every order, it resolves with null if the run has ended. */
  readonly started: Promise<HoldStop | null>;
  /** The directory of the run, once it has one. */
  dir: string | null = null;
  readonly #ending = new AbortController();
  readonly #ended: Promise<null>;
  #onEvent: (event: HoldEvent) => void = () => undefined;
  #giveOrder: (order: HoldOrder) => void = () => undefined;

  constructor(resolved: ResolvedTest, controls: RunControls & { readonly signal: AbortSignal }) {
    const signal = AbortSignal.any([controls.signal, this.#ending.signal]);
    const run = runResolvedTest(resolved, {
      ...controls,
      signal,
      ...IN_BACKGROUND,
      notesMachine: false,
      cancelsStart: true,
      observer: {
        ...controls.observer,
        phase: (name, detail) => void (this.dir ??= name === "start" ? detail : null),
      },
      attend: (event) =>
        new Promise((giveOrder) => {
          this.#giveOrder = giveOrder;
          this.#onEvent(event);
        }),
    });
    // A start that was cancelled fails.
    this.#ended = run.then(
      () => null,
      (error: unknown) => (signal.aborted ? null : Promise.reject(error)),
    );
    this.started = this.#awaitEvent<HoldStop>();
  }

  /** Lets the run go on to its next stop. */
  run(until: "step" | "end", signature: string): Promise<HoldStop | null> {
    return this.#order<HoldStop>({ do: "run", until, signature });
  }

  ask(order: Exclude<HoldOrder, { do: "run" }>): Promise<HoldAnswer | null> {
    return this.#order<HoldAnswer>(order);
  }

  /** Reverts all faults, and stops the cluster. */
  async end(): Promise<void> {
    this.#ending.abort();
    await this.#ended;
  }

  #order<Event extends HoldEvent>(order: HoldOrder): Promise<Event | null> {
    const event = this.#awaitEvent<Event>();
    this.#giveOrder(order);
    return event;
  }

  #awaitEvent<Event extends HoldEvent>(): Promise<Event | null> {
    // The cast follows `Attend`: a stop follows the order to run, and an answer any other.
    const event = new Promise<Event>((resolve) => (this.#onEvent = (one) => resolve(one as Event)));
    return Promise.race([event, this.#ended]);
  }
}
