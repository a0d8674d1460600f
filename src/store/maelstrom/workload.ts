/**
 * The interface of a Maelstrom workload: its operations, their requests to a node, and its checker.
 */

import type { Json } from "../../../checker/history/event.js";
import type { CheckableWorkload } from "../../../checker/workload/workload.js";
import type { Op } from "../../core/workload/generate-ops.js";
import type { Generator, Invocation } from "../../core/workload/generator.js";
import type { WorkloadParameters, WriteSummary } from "../../core/workload/workload.js";
import type { ExecuteOperation } from "./client.js";
import type { Body } from "./message.js";
import type { ReplyShape } from "./reply.js";
import type { Topology } from "./topology.js";

/** The settings that workloads use. */
interface MaelstromSettings {
  readonly topology: Topology;
  /** Number of keys in use at the same time. Each workload has its own default. */
  readonly keyCount: number | undefined;
  readonly maxTxnLength: number;
  readonly maxWritesPerKey: number;
  readonly consistencyModels: readonly string[];
}

export type MaelstromParameters = MaelstromSettings &
  WorkloadParameters & { readonly nodes: readonly string[] };

export interface MaelstromWorkload {
  /** The workload as kvtest's checkers know it. */
  readonly check: (settings: MaelstromSettings) => CheckableWorkload;
  /**
   * The operations of the main phase. The generator never ends, because the run limits their time
   * and rate.
   */
  readonly main: (parameters: MaelstromParameters) => Generator;
  readonly final: FinalPhase;
  /** Creates the operation handler of one client. Handlers may keep state between operations. */
  readonly createExecutor: () => ExecuteOperation;
  /** Whether an operation has no effect on the state of the nodes. */
  readonly isRead: (op: Pick<Invocation, "f" | "value">) => boolean;
  /** A request that every node gets after its init. */
  readonly setup?: (
    parameters: MaelstromParameters,
  ) => readonly [request: Body, expected: ReplyShape];
}

/** The reads after all faults were reverted. `keys` are all keys that the run used. */
export type FinalPhase =
  | { readonly kind: "none" }
  | {
      readonly kind: "once";
      readonly reads: (keys: readonly string[], concurrency: number, nodes: number) => Generator;
    }
  /** Every client repeats the read until the nodes have converged or the time is up. */
  | {
      readonly kind: "until-converged";
      readonly read: (keys: readonly string[]) => Op;
      readonly hasConverged: (results: readonly Json[], writes: WriteSummary) => boolean;
    };
