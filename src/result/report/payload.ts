/**
 * The data of a report page. The page's script and the functions that render its parts share this
 * type.
 */

import type { Untested } from "../../../checker/run/completion.js";
import type { ByKind, FaultImpact, TimeRange } from "../../../checker/run/performance-details.js";
import type { SituationGroup } from "../../../checker/run/situations.js";
import type { Sentence } from "../../../checker/sentence.js";
import type { Validity } from "../../../checker/verdict.js";
import type { DatabaseInfo } from "../../core/test-spec.js";
import type { Cut } from "../diagnosis/cuts.js";
import type { Defect } from "../diagnosis/defects.js";
import type { Trace } from "../diagnosis/trace.js";
import type { DatedLog } from "./dated-logs.js";
import type { ShownViolation } from "./evidence.js";
import type { PageLink } from "./header.js";
import type { Lanes } from "./lanes.js";
import type { PackedOperations } from "./packed.js";
import type { Remark } from "./remark.js";
import type { NodeLog } from "./report-input.js";

export interface Payload {
  readonly status: Validity;
  /** Shown instead of a violation if the run is valid or inconclusive. */
  readonly summary: Summary;
  readonly violations: readonly Omit<ShownViolation, "events" | "observed">[];
  /** The violations by their signatures. The page tells their stories itself. */
  readonly defects: readonly DefectOnPage[];
  /** The required checks that could not decide. They are listed only if there is a violation. */
  readonly undecided: readonly string[];
  /** For each violation, the messages of its operations, if they were recorded. */
  readonly messages: readonly (readonly MessageOnPage[])[];
  /** For each violation, its requests and log lines, if the database is an external one. */
  readonly traces: readonly (Trace | null)[];
  /** Set if the cluster was running already, so that kvtest has no logs of its nodes. */
  readonly isAttached?: true;
  readonly isSimulated?: true;
  /** What the keys begin with in the database and its logs. */
  readonly keyPrefix?: string;
  readonly logFiles: readonly PageLink[];
  /** The command that repeats the run; null for imported histories. */
  readonly command: string | null;
  /** The name of the run, such as `register · 3 nodes · partition · seed 11`. */
  readonly name: string;
  /** The end of the time axis, in seconds. */
  readonly seconds: number;
  readonly nodes: readonly string[];
  readonly lanes: Lanes;
  readonly faults: readonly FaultOnPage[];
  readonly checks: readonly Check[];
  readonly levels: readonly { readonly name: string; readonly status: Validity }[];
  /** Null if they were not looked for. */
  readonly stale: { readonly count: number } | null;
  /** The settings that permit the violation, if there is one. */
  readonly weakSettings: NonNullable<DatabaseInfo["weakSettings"]>;
  /** Which nodes served clients, and what was read back. */
  readonly coverage: readonly (readonly [name: string, value: string])[];
  readonly untested: readonly Untested[];
  /** The situations that the run aimed at. There are none in a run without faults. */
  readonly situations: readonly SituationGroup[];
  readonly setup: readonly (readonly [name: string, value: string])[];
  /** What the nodes of a Maelstrom test wrote to standard error. */
  readonly logs: readonly NodeLog[];
  /** The lines in which nodes reported their own failure, each after the name of its node. */
  readonly logged: readonly string[];
  /** The lines of its result that have no other place on the page, such as what was excused. */
  readonly remarks: readonly Remark[];
  /** The part of the run in which latency and availability were measured. */
  readonly span: TimeRange | null;
  /** Describes the operations in the element `columns`, which is deflated and in base64. */
  readonly packed: Omit<PackedOperations, "bytes">;
}

/** What grows with the length of a run. It follows the operations in the element `columns`, as JSON. */
export interface PageDetails {
  /** All stale reads: the index of each, and by how many milliseconds it was out of date. */
  readonly staleReads: readonly (readonly [operation: number, ms: number])[];
  /** Where each violation showed. An event that is no operation comes with its time. */
  readonly occurrences: readonly {
    readonly violation: number;
    readonly event: number;
    readonly seconds?: number;
  }[];
  readonly logs: readonly DatedLog[];
}

export interface DefectOnPage
  extends Pick<Defect, "name" | "title" | "count" | "trials" | "command"> {
  /** The command line that stops at it, or null if it has no reruns. */
  readonly shell: string | null;
  /** The address of its bug report. */
  readonly bugReport?: string;
}

export interface MessageOnPage {
  /** When the message was sent, in nanoseconds since the start of the run. */
  readonly sent: number;
  readonly from: string;
  readonly to: string;
  readonly label: string;
  /** How the message was delayed or lost. Empty if it arrived at once. */
  readonly delivery: string;
}

export interface Summary {
  readonly title: string;
  readonly what: Sentence;
  readonly why: Sentence;
}

export interface Check {
  readonly name: string;
  readonly status: Validity;
  /** Whether the verdict depends on this check. */
  readonly isRequired: boolean;
  readonly because: string;
}

export interface FaultOnPage {
  readonly id: string;
  readonly kind: string;
  /** The name of the fault in a sentence, such as `the partition "leader isolated"`. */
  readonly name: string;
  /** When the fault began and ended, in seconds since the start of the run. */
  readonly from: number;
  readonly to: number;
  readonly description: string;
  /** The name of the trial in which the fault began. Empty if the history has no trials. */
  readonly trial: string;
  readonly cuts: readonly Cut[];
  /** Nodes that were affected as a whole. */
  readonly nodes: readonly string[];
  /** Whether the fault took effect, or null if that was not recorded. */
  readonly isEffective: boolean | null;
  readonly evidence: string;
  /** The number of operations that were in progress during the fault. */
  readonly operations: number;
  readonly impact: ByKind<FaultImpact>;
  /** Why the lack of an outage does not show that requests were always served. */
  readonly doubt: ByKind<string>;
}
