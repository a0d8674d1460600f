/**
 * State shared by all faults of one system: what is broken, which faults need it broken, and what
 * runs in the background.
 *
 * Everything that can be broken has a reference-counted state, found by name, so that overlapping
 * faults compose.
 */

import { errorMessage } from "../../checker/base/text.js";
import type { Flap } from "../faults/flap.js";
import type { UndoJournal } from "../host/undo-journal.js";
import type {
  FaultDetails,
  InjectionResult,
  LinkName,
  NodeName,
  NodeSelector,
  System,
  Target,
} from "../system.js";
import { REAL_TIME, type Time } from "../time.js";
import { poll, withTimeout } from "../timeout.js";
import { createNodeFault, DOWN, type NodeFault, waitForState } from "./node-fault.js";
import { Repeater, type RepeatStep } from "./repeat.js";
import { SharedFault } from "./shared-fault.js";

export interface InjectorOptions {
  /** Timeout for a single operation such as the restart of a node, ms. Default 30,000. */
  readonly operationTimeoutMs?: number;
  /** How long to wait for a leader if there is none, ms. Default 1,000. */
  readonly leaderTimeoutMs?: number;
  /** Records processes before they are stopped, for repair after a crash. Default: no journal. */
  readonly journal?: UndoJournal;
  /** Default: real time. */
  readonly time?: Time;
  /**
   * Whether a failure of this action now is a refusal that may be accepted: the system is healthy, and
   * the action has other chances. Default: an action with an undo is repeated until it succeeds.
   */
  readonly acceptsRefusal?: (action: string) => Promise<boolean>;
  /**
   * Called before the undo of an action that began while another was open. Resolves when the earlier ones
   * are undone, with whether their nodes are known to have their data again. Default: only one action
   * with an undo can be open.
   */
  readonly awaitEarlierActions?: (action: string, node: NodeName) => Promise<boolean>;
}

/** The effect of a fault, until it is undone. */
export interface AppliedFault {
  /** Starts switching the effect on and off. */
  readonly flap: (flap: Flap) => void;
  /** Ends the flapping and reverts what no other fault needs. Idempotent. */
  readonly undo: () => Promise<void>;
  /**
   * How often the effect flapped, and why the flapping ended early if it did; empty without
   * flapping.
   */
  readonly describeFlapping: () => string;
}

/**
 * Records the beginning of a fault before it acts, so that nothing that it causes comes first in
 * the history. For a fault that does not call it, the result of the injection is recorded.
 */
export type Begin = (value: FaultDetails) => void;

export type Unsupported = Extract<InjectionResult, { readonly kind: "unsupported" }>;

export const unsupported = (why: string): Unsupported => ({ kind: "unsupported", why });

/** The name of the shared state of a node that is removed or added. */
export const nameChange = (change: "remove" | "add", node: NodeName): string =>
  `${change} of ${node}`;

/** Nodes that a fault can be applied to, and why the others were skipped. */
export interface SelectedTargets {
  readonly targets: readonly Target[];
  readonly skipped: readonly string[];
  /** Set if the fault targets the leader. */
  readonly leader?: NodeName;
}

export class InjectionContext {
  readonly system: System;
  readonly journal: UndoJournal;
  readonly operationTimeoutMs: number;
  readonly time: Time;
  readonly acceptsRefusal: InjectorOptions["acceptsRefusal"];
  readonly awaitEarlierActions: InjectorOptions["awaitEarlierActions"];
  /** The name of the action without an undo that is in progress. */
  runningAction: string | null = null;
  /** The name of each action whose undo is still to come, by its node. */
  readonly openActions = new Map<NodeName, string>();
  /** The links that hold a catch-up which no fault has interrupted yet. */
  readonly heldCatchUps = new Set<LinkName>();
  readonly #leaderTimeoutMs: number;
  readonly #nodes = new Map<NodeName, SharedFault<NodeFault>>();
  /** As in `NodeFaultOptions`. */
  readonly #starts = new Map<NodeName, () => void>();
  readonly #sharedFaults = new Map<string, SharedFault<unknown>>();
  readonly #repeaters = new Set<Repeater>();

  constructor(system: System, options: InjectorOptions & { readonly journal: UndoJournal }) {
    this.system = system;
    this.operationTimeoutMs = options.operationTimeoutMs ?? 30_000;
    this.#leaderTimeoutMs = options.leaderTimeoutMs ?? 1_000;
    this.journal = options.journal;
    this.time = options.time ?? REAL_TIME;
    this.acceptsRefusal = options.acceptsRefusal;
    this.awaitEarlierActions = options.awaitEarlierActions;
  }

  withTimeout<T>(what: string, work: Promise<T>): Promise<T> {
    return withTimeout(this.operationTimeoutMs, what, work);
  }

  /** The shared state that says whether this node is to be paused or down. */
  nodeFault(target: Target): SharedFault<NodeFault> {
    const known = this.#nodes.get(target.name);
    if (known !== undefined) return known;

    const created = createNodeFault(target, {
      operationTimeoutMs: this.operationTimeoutMs,
      journal: this.journal,
      starts: this.#starts,
    });
    this.#nodes.set(target.name, created);
    return created;
  }

  /** The state with this name. A name always stands for the same type of value. */
  sharedFault<V>(name: string, apply: (value: V | null) => Promise<void>): SharedFault<V> {
    const known = this.#sharedFaults.get(name);
    // A known state was created below under the same name, so it has the same type.
    if (known !== undefined) return known as SharedFault<V>;
    const created = new SharedFault<V>({ apply: (value) => this.withTimeout(name, apply(value)) });
    this.#sharedFaults.set(name, created as SharedFault<unknown>);
    return created;
  }

  /** Repeats the steps in the background until the fault or the run ends. */
  repeat(steps: readonly RepeatStep[], isOnce = false): Repeater {
    const repeater = new Repeater(steps, isOnce, this.time);
    this.#repeaters.add(repeater);
    return repeater;
  }

  /** Stops background work, then reverts everything that was ever changed. Returns the errors. */
  async revertAll(): Promise<readonly Error[]> {
    await Promise.all([...this.#repeaters].map((repeater) => repeater.stop()));
    this.#repeaters.clear();
    return collectErrors(
      [...this.#sharedFaults.values(), ...this.#nodes.values()].map((state) => state.revert()),
    );
  }

  /** Puts the value into effect in all of the states, or in none. */
  async apply<V>(states: readonly SharedFault<V>[], value: V): Promise<AppliedFault> {
    const reference = Symbol("fault");
    const acquire = (): Promise<void> =>
      waitForAll(states.map((state) => state.acquire(reference, value)));
    const release = (): Promise<void> =>
      waitForAll(states.map((state) => state.release(reference)));
    await this.applyOrRevert(acquire(), release);

    let repeater: Repeater | null = null;
    return {
      flap: ({ onMs, offMs }) => {
        repeater = this.repeat([
          { afterMs: onMs, act: release },
          { afterMs: offMs, act: acquire },
        ]);
      },
      undo: async () => {
        await repeater?.stop();
        await release();
      },
      describeFlapping: () =>
        repeater === null
          ? ""
          : `, ${1 + Math.floor(repeater.stepsDone / 2)} times${repeater.describeFailure()}`,
    };
  }

  /** If `work` fails, calls `revert` and throws an error that also says whether that failed. */
  async applyOrRevert(work: Promise<void>, revert: () => Promise<void>): Promise<void> {
    try {
      await work;
    } catch (error) {
      const errors = await collectErrors([revert()]);
      const words = errors.map(({ message }) => `; reverting it failed too: ${message}`).join("");
      throw new Error(errorMessage(error) + words, { cause: error });
    }
  }

  /** Resolves "leader" to the current leader, waiting for one if necessary. */
  async resolveNodes(
    who: NodeSelector,
  ): Promise<{ readonly nodes: readonly NodeName[] } | { readonly why: string }> {
    if (who !== "leader") return { nodes: who };
    const leader = this.system.leader?.bind(this.system);
    if (leader === undefined) return { why: "the system does not report its leader" };

    const question = poll(this.#leaderTimeoutMs, () => leader().catch(() => null), this.time);
    const name = await withTimeout(
      2 * this.#leaderTimeoutMs,
      "query for the leader",
      question,
    ).catch(() => null);
    return name === null
      ? { why: `no known leader within ${this.#leaderTimeoutMs} ms` }
      : { nodes: [name] };
  }

  /**
   * Selects the nodes for which `explain` returns null, and that are up unless they `mayBeDown`.
   * A node that another fault keeps in the state `prolongs` is selected too.
   */
  async selectTargets(
    who: NodeSelector,
    explain: (target: Target) => string | null,
    { mayBeDown = false, prolongs }: { mayBeDown?: boolean; prolongs?: NodeFault } = {},
  ): Promise<SelectedTargets | Unsupported> {
    const resolved = await this.resolveNodes(who);
    if ("why" in resolved) return unsupported(resolved.why);

    const skipped: string[] = [];
    const targets: Target[] = [];
    for (const name of resolved.nodes) {
      const target = [...this.system.targets, ...(this.system.clients ?? [])].find(
        (candidate) => candidate.name === name,
      );
      if (target === undefined) {
        skipped.push(`unknown node "${name}"`);
        continue;
      }

      const why = explain(target) ?? (mayBeDown ? null : await this.#explainGone(target, prolongs));
      if (why === null) targets.push(target);
      else skipped.push(why);
    }

    if (targets.length === 0) return unsupported(skipped.join("; "));
    const [leader] = who === "leader" ? resolved.nodes : [];
    return { targets, skipped, leader };
  }

  /** Why a node is not up, or null if it is or counts as such. */
  async #explainGone(target: Target, prolongs?: NodeFault): Promise<string | null> {
    const node = this.nodeFault(target);
    if (prolongs !== undefined && node.isRequested(prolongs)) return null;
    if (DOWN.some((state) => node.isRequested(state))) {
      return `${target.name} is down already`;
    }

    // A node that must catch up to become ready would never do so.
    if ([...this.heldCatchUps].some(({ to }) => to === target.name)) {
      this.#starts.get(target.name)?.();
    }

    // Wait for any other fault that is restarting the node, or letting it leave or join.
    await this.#sharedFaults.get(nameChange("remove", target.name))?.waitUntilIdle();
    await node.waitUntilIdle();
    return (await target.state?.()) === "gone" ? `${target.name} is gone already` : null;
  }

  /**
   * Describes the state of each node after a fault has ended; null if the node cannot report it.
   */
  describeRecovery(targets: readonly Target[]): Promise<readonly (string | null)[]> {
    return Promise.all(
      targets.map(async (target) => {
        if (!this.nodeFault(target).isInactive) return "still affected by another fault";
        const state = await waitForState(target, "running", this.time).catch(() => null);
        return state && (state.isExpected ? "running again" : `then ${state.state}`);
      }),
    );
  }
}

/** The part of a begin event that all node faults share. */
export const describeTargets = ({
  targets,
  skipped,
  leader,
}: SelectedTargets): { readonly [name: string]: string | string[] } => ({
  nodes: targets.map(({ name }) => name),
  ...(leader === undefined ? {} : { leader }),
  ...(skipped.length > 0 ? { skipped: [...skipped] } : {}),
});

/** Waits for all promises and returns the errors. */
async function collectErrors(works: readonly Promise<void>[]): Promise<readonly Error[]> {
  const results = await Promise.allSettled(works);
  return results.flatMap((result) =>
    result.status === "rejected"
      ? [result.reason instanceof Error ? result.reason : new Error(String(result.reason))]
      : [],
  );
}

/** Like Promise.all, but waits for all promises and reports every failure. */
export async function waitForAll(works: readonly Promise<void>[]): Promise<void> {
  const errors = await collectErrors(works);
  if (errors.length > 0) {
    throw new AggregateError(errors, errors.map(({ message }) => message).join("; "));
  }
}

/** Describes the first missing capability; null if there is none. */
export const explainMissing = (
  target: Target,
  ...methods: readonly (keyof Target)[]
): string | null => {
  const missing = methods.find((method) => target[method] === undefined);
  return missing === undefined ? null : `${target.name} does not support "${missing}"`;
};
