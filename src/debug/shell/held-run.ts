/** A run that stands still and takes orders, seen from the process that has started it. */

import { PassThrough } from "node:stream";
import type {
  ClusterOrder,
  HeldState,
  HoldAnswer,
  HoldEvent,
  HoldOrder,
  HoldStop,
} from "../../core/hold.js";
import type { ResolvedTest } from "../../core/resolved-test.js";
import type { RunControls } from "../../run/placement/run-controls.js";
import { IN_BACKGROUND } from "../../run/placement/run-controls.js";
import { runResolvedTest } from "../../run/placement/run-test.js";

/** The cluster on which a shell works. */
export interface ShellCluster {
  readonly nodes: readonly string[];
  /** @throws ClusterGone */
  ask(order: ClusterOrder): Promise<HoldAnswer>;
}

/** The run has ended, which it does by itself only if it was interrupted or has lost its hosts. */
export class ClusterGone extends Error {
  constructor() {
    super("the cluster has ended");
  }
}

export class HeldRun implements ShellCluster {
  readonly nodes: readonly string[];
  /** Resolves when the cluster has started. Like every order, it rejects with `ClusterGone` if the run has ended. */
  readonly started: Promise<HoldStop>;
  /** The directory of the run, once it has one. */
  dir: string | null = null;
  readonly #ending = new AbortController();
  readonly #ended: Promise<unknown>;
  /** The orders that the run has not taken yet. */
  readonly #orders = new PassThrough({ objectMode: true });
  readonly #taken: AsyncIterator<HoldOrder, null> = this.#orders[Symbol.asyncIterator]();
  /** For each order that gets an answer: whoever waits for that. */
  readonly #onAnswer: ((answer: HoldAnswer) => void)[] = [];
  #onStop: (stop: HoldStop) => void = () => undefined;
  /** The end of the latest order that changes the cluster. The next such order waits for it. */
  #changed: Promise<unknown> = Promise.resolve();

  constructor(resolved: ResolvedTest, controls: RunControls & { readonly signal: AbortSignal }) {
    this.nodes = resolved.test.nodes;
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
      attend: (event) => this.#attend(event),
    });
    // A start that was cancelled fails.
    this.#ended = run.catch((error: unknown) => (signal.aborted ? null : Promise.reject(error)));
    this.started = this.#awaitStop();
  }

  /** Lets the run go on to its next stop. */
  run(until: "step" | "end", signature: string): Promise<HoldStop> {
    this.#orders.write({ do: "run", until, signature } satisfies HoldOrder);
    return this.#awaitStop();
  }

  ask(order: ClusterOrder): Promise<HoldAnswer> {
    if (order.do === "request" || order.do === "describe") return this.#send(order);

    const answer = this.#changed.then(() => this.#send(order));
    this.#changed = Promise.allSettled([answer]);
    return answer;
  }

  /** Reverts all faults, and stops the cluster. */
  async end(): Promise<void> {
    this.#ending.abort();
    await this.#ended;
  }

  async #attend(event: HoldEvent): Promise<HoldOrder | null> {
    if (event.kind === "answer") {
      this.#onAnswer[event.order]!(event.answer);
      return null;
    }
    if (event.kind === "stop") this.#onStop(event);
    return (await this.#taken.next()).value;
  }

  #send(order: ClusterOrder): Promise<HoldAnswer> {
    this.#orders.write(order);
    return this.#unlessEnded(new Promise((resolve) => this.#onAnswer.push(resolve)));
  }

  #awaitStop(): Promise<HoldStop> {
    return this.#unlessEnded(new Promise((resolve) => (this.#onStop = resolve)));
  }

  #unlessEnded<T>(event: Promise<T>): Promise<T> {
    return Promise.race([event, this.#ended.then(() => Promise.reject(new ClusterGone()))]);
  }
}

/** The nodes of a cluster, and its faults. */
export async function describeCluster(
  cluster: Pick<ShellCluster, "ask">,
  { asksStatus = false }: { readonly asksStatus?: boolean } = {},
): Promise<HeldState> {
  const answer = await cluster.ask({ do: "describe", asksStatus });
  if (answer.kind === "state") return answer.state;
  throw new Error(answer.kind === "refused" ? answer.why : `unexpected answer: ${answer.kind}`);
}
