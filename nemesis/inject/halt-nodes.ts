/** Stops or kills nodes while a fault lasts. The evidence is the process state. */

import type { JsonObject } from "../../checker/base/json.js";
import type { Flap } from "../faults/flap.js";
import type { FaultEvidence, InjectionResult, NodeSelector, Target } from "../system.js";
import {
  type Begin,
  describeTargets,
  explainMissing,
  type InjectionContext,
} from "./injection-context.js";
import { type NodeFault, type ObservedState, waitForState } from "./node-fault.js";
import { addSilences, readSilences } from "./silence-evidence.js";

/**
 * The method that causes each state, the one that reverts it, and the process state that proves it.
 */
const STATES = {
  paused: ["pause", "resume", "stopped"],
  terminated: ["terminate", "start", "gone"],
  killed: ["kill", "start", "gone"],
  vanished: ["vanish", "start", "gone"],
} as const;

/** Why a node cannot be brought into the state and back; null if it can. */
export function explainUnusable(target: Target, state: NodeFault): string | null {
  const [method, inverse] = STATES[state];
  const back = explainMissing(target, inverse);
  return (
    explainMissing(target, method) ??
    (back === null ? null : `${back}, so the fault could not be undone`)
  );
}

interface Halt {
  readonly state: NodeFault;
  readonly record?: JsonObject;
  readonly flap?: Flap;
  /** Called once the nodes are in the state. If it fails, so does the fault. */
  readonly whileDown?: (targets: readonly Target[]) => Promise<void>;
}

/** Pauses, terminates or kills the nodes, and brings them back when the fault is undone. */
export async function haltNodes(
  context: InjectionContext,
  who: NodeSelector,
  { state, record, flap, whileDown }: Halt,
  begin: Begin,
): Promise<InjectionResult> {
  const selected = await context.selectTargets(who, (target) => explainUnusable(target, state), {
    prolongs: state === "paused" ? undefined : state,
  });
  if ("why" in selected) return selected;

  const { targets } = selected;
  const nodes = targets.map((target) => context.nodeFault(target));
  const value = { ...describeTargets(selected), ...record, ...(flap && { flap }) };
  begin(value);

  const applied = await context.apply(nodes, state);
  const observed = await Promise.all(
    targets.map((target) => waitForState(target, STATES[state][2], context.time).catch(() => null)),
  );
  const silences = state === "vanished" ? readSilences(targets) : null;
  if (whileDown !== undefined) await context.applyOrRevert(whileDown(targets), applied.undo);
  if (flap !== undefined) applied.flap(flap);

  let after: readonly (string | null)[] = [];
  return {
    kind: "done",
    value,
    undo: async () => {
      await applied.undo();
      after = await context.describeRecovery(targets);
    },
    evidence: async () => {
      const { effective, evidence } = proveStates(targets, observed, after);
      const ofStates = { effective, evidence: evidence + applied.describeFlapping() };
      return silences === null ? ofStates : addSilences(ofStates, silences);
    },
  };
}

/**
 * The evidence that each node reached the expected state. `after` says what became of each node
 * when the fault ended, and is empty before that.
 */
export const proveStates = (
  targets: readonly Target[],
  observed: readonly (ObservedState | null)[],
  after: readonly (string | null)[],
): FaultEvidence => ({
  effective: observed.every((state) => state?.isExpected === true),
  evidence: targets
    .map(({ name }, i) => {
      const state = observed[i] ?? null;
      return state === null
        ? `${name} does not report its state, so there is no evidence`
        : joinParts(`${name} was ${state.state} after ${state.afterMs} ms`, after[i]);
    })
    .join("; "),
});

export const joinParts = (...parts: readonly (string | null | undefined)[]): string =>
  parts.filter((part) => typeof part === "string").join(", ");
