/** Anomalies that single reads prove, and the committed transactions of a history. */

import { type Committed, committedTransactions } from "./committed.js";
import { InferredAnomalies } from "./inferred-anomaly.js";
import { checkListInternal } from "./list-internal.js";
import { checkListReads } from "./list-reads.js";
import { withoutOwnWrites } from "./own-writes.js";
import { checkRows } from "./predicates.js";
import { checkRegisterReads } from "./register-reads.js";
import type { Separated } from "./repeats.js";
import { checkDirtyUpdates, checkLostUpdates } from "./updates.js";
import { type VersionLists, versionLists } from "./version-lists.js";
import { type Writers, writersOf } from "./writers.js";

export interface Observed {
  readonly findings: InferredAnomalies;
  readonly writers: Writers;
  /** The internal anomalies in which a transaction did not see its own write. */
  readonly missedOwnWrites: InferredAnomalies;
  readonly committed: Committed;
  /** Empty for registers. */
  readonly decidingReaders: VersionLists["decidingReaders"];
}

export const observe = ({ history, sources }: Separated): Observed => {
  const findings = new InferredAnomalies();
  const writers = writersOf(history);
  const { history: others, missed } = withoutOwnWrites(history, writers);

  if (history.workload === "rw-register") {
    checkRegisterReads(history, writers, findings);
    checkRows(history, findings);
    checkLostUpdates(history, writers, findings, sources);
    return {
      findings,
      writers,
      missedOwnWrites: missed,
      committed: committedTransactions(others, writers, null, sources),
      decidingReaders: new Map(),
    };
  }

  const versions = versionLists(others, writers);
  checkListReads(others, writers, versions, findings);
  checkListInternal(history, writers, versions, findings);
  checkDirtyUpdates(history, writers, versions, findings);
  checkLostUpdates(history, writers, findings);
  return {
    findings,
    writers,
    missedOwnWrites: missed,
    committed: committedTransactions(others, writers, versions),
    decidingReaders: versions.decidingReaders,
  };
};
