/** What a checker has found: one violation, with its place in the history and how to show it. */

import { formatCount } from "./base/text.js";
import type { History, Operation } from "./history/operation.js";
import type { ProofExtent } from "./history/proof-extent.js";
import type { ShownEdge, ShownTransaction } from "./isolation/details.js";
import type { LongestOrder, ShownOperation } from "./linearizability/details.js";
import type { Pattern } from "./pattern.js";
import { listTrials } from "./run/run-record.js";
import { nodePhrase, type Sentence } from "./sentence.js";

/** One violation. What it leaves out follows from its operations. */
export interface Finding {
  /** Its kind, such as "write skew". */
  readonly pattern: Pattern;
  /**
   * What tells it from other defects of its pattern, such as the failed assertion of a crash. It is
   * only compared, and never shown. Default: all of a pattern are one defect.
   */
  readonly variant?: string;
  /** What happened. */
  readonly what: Sentence;
  /** What else is known about it. */
  readonly why?: Sentence;
  /** The invocations that prove it. Default: none. */
  readonly operations?: readonly number[];
  /** Default: the key that all of these operations have. */
  readonly key?: string | null;
  /** Where it happened. Default: from the first of these operations to the last. */
  readonly scene?: Scene;
  /** The events whose faults a story names. Default: the scene, if that is in a trial. */
  readonly span?: Pick<Scene, "from" | "to">;
  /** When it became visible, in ns since the start of the run. Default: the last invocation. */
  readonly time?: number;
  /** Default: the intervals of the operations. */
  readonly picture?: Picture;
  /** How often its pattern occurred. Default: at least as often as the checker lists it. */
  readonly frequency?: Frequency;
}

/** A part of the history, by the indexes of its events. */
export interface Scene {
  readonly from: number;
  readonly to: number;
  /** The event at which the violation was seen, or null if it concerns the whole run. */
  readonly at: number | null;
}

/** How often a pattern occurred, of which only some occurrences may be listed. */
export interface Frequency {
  /** Whether the list has all occurrences that the history shows. */
  readonly isComplete?: boolean;
  /** The number of all occurrences, if the checker counted more than it lists. */
  readonly total?: number;
  /** What is counted, such as `read` or `key`. */
  readonly unit?: string;
}

/** The picture that the report draws for a violation. */
export type Picture =
  | {
      readonly kind: "path";
      readonly source: ShownOperation | null;
      readonly write: ShownOperation;
      readonly read: ShownOperation;
    }
  | {
      readonly kind: "intervals";
      readonly operations: readonly ShownOperation[];
      readonly order?: LongestOrder;
    }
  | {
      readonly kind: "transactions";
      readonly transactions: readonly ShownTransaction[];
      readonly edges: readonly ShownEdge[];
    }
  | { readonly kind: "log"; readonly node: string; readonly lines: readonly string[] }
  | { readonly kind: "replicas"; readonly replicas: readonly ShownReplica[] };

/** The value of a key at a replica, in short, and whether it differs from the commonest one. */
export interface ShownReplica {
  readonly node: string;
  readonly value: string;
  readonly differs: boolean;
}

/** The scene that reaches from the first of the operations to the last. */
export function locate(operations: readonly Pick<Operation, "invoked" | "completed">[]): Scene {
  const invocations = operations.map(({ invoked }) => invoked);
  return {
    from: Math.min(...invocations),
    to: Math.max(...operations.map(({ invoked, completed }) => completed ?? invoked)),
    at: operations.length === 0 ? null : Math.max(...invocations),
  };
}

/** The scene from the start of a trial to its event `at`. Without an event, it is the whole run. */
export function locateInTrial(at: number | null, history: History): Scene {
  const trial = listTrials(history).findLast(({ from }) => at !== null && from < at);
  return { from: Math.max(0, trial?.from ?? 0), to: at ?? history.events, at };
}

/** Returns null if the proof spans several trials, and so does not say in which one it happened. */
export function locateInOneTrial(proof: readonly Operation[], history: History): Scene | null {
  const scene = locate(proof);
  return listTrials(history).some(({ from }) => scene.from < from && from < scene.to)
    ? null
    : scene;
}

/** The fields of a finding that is a single event at a node. `rest` follows the name of that node. */
export const showNodeEvent = (
  { node, index, time }: { readonly node: string; readonly index: number; readonly time: number },
  rest: string,
  lines: readonly string[],
): Required<Pick<Finding, "what" | "scene" | "time" | "picture">> =>
  ({
    what: [nodePhrase(node), rest],
    scene: { from: index, to: index, at: index },
    time,
    picture: { kind: "log", node, lines },
  }) as const;

/** Says that only a part of a proof is shown, and where the rest is, as far as that is known. */
export function describeExcerpt(whole?: ProofExtent): string {
  const rest =
    whole === undefined
      ? "The operations that connect its parts are in the history; picking them out took too long."
      : `Its ${formatCount(whole.operations, "operation")} are among the events ${whole.from} to ${whole.to} of the history.`;
  return `Only an excerpt of the proof is shown. ${rest}`;
}
