/** The input of a report. */

import type { History } from "../../../checker/history/operation.js";
import type { RunVerdict } from "../../../checker/judge.js";
import type { RecordedMessage } from "../../core/message.js";
import type { RunConfig } from "../../core/test-spec.js";
import type { Trace } from "../diagnosis/trace.js";
import type { Diagnosis } from "../diagnosis/violations.js";
import type { DatedLog } from "./dated-logs.js";
import type { PageLink } from "./header.js";

export type { RunVerdict };

export interface ReportInput {
  /** The test that was run, or null for an imported history. */
  readonly config: RunConfig | null;
  readonly history: History;
  readonly verdict: RunVerdict;
  /** The result of `diagnose`, if the caller has it already. Otherwise it is computed. */
  readonly diagnosis?: Diagnosis;
  /** Messages recorded on the links. Absent if none were recorded. */
  readonly messages?: readonly RecordedMessage[];
  /** What the nodes of a Maelstrom test wrote to standard error. */
  readonly logs?: readonly NodeLog[];
  /** The requests, replies and log lines around the violations of an external database. */
  readonly traces?: readonly Trace[];
  readonly datedLogs?: readonly DatedLog[];
  /** The pages above this one. */
  readonly above?: readonly PageLink[];
  /** The addresses of the bug reports, by the signatures of their defects. */
  readonly bugReports?: ReadonlyMap<string, string>;
  /** What was assumed when an imported history was read. */
  readonly notes?: readonly string[];
  /** The title of the page if there is no config, for example the name of the file. */
  readonly title: string;
}

export interface NodeLog {
  readonly node: string;
  readonly text: string;
  /** Whether the text is the whole log. */
  readonly isComplete: boolean;
}
