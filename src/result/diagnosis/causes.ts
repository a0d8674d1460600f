/** What was in effect when a violation was seen. That need not be what the defect needs. */

import { sameJson } from "../../../checker/base/json.js";
import type { Scene } from "../../../checker/finding.js";
import type { History, Operation } from "../../../checker/history/operation.js";
import { valueWritten } from "../../../checker/model/register.js";
import { nodePhrase, type Phrase, type Sentence } from "../../../checker/sentence.js";
import type { Miss } from "../../../checker/staleness/misses.js";
import { readCutLinks } from "../../../nemesis/absent-nodes.js";
import type { RecordedMessage } from "../../core/message.js";
import { formatDuration } from "./format.js";
import { findDelivery } from "./messages.js";
import type { RecordedFault } from "./spans.js";

/** What is known about a run: its operations, faults and messages. */
export interface Recording {
  readonly history: History;
  /** Faults that are known to have had no effect are left out. */
  readonly faults: readonly RecordedFault[];
  readonly messages: readonly RecordedMessage[];
}

/** The faults that were in effect at some time of the scene. */
export const findCauses = ({ from, to }: Scene, { faults }: Recording): readonly RecordedFault[] =>
  faults.filter(
    ({ begin, end }) =>
      !begin.isUninterpreted && begin.index < to && (end?.index ?? Infinity) > from,
  );

const faultPhrase = ({ id, name }: Pick<RecordedFault, "id" | "name">): Phrase => ({
  kind: "fault",
  id,
  text: name,
});

/** The message that should have brought a write to a node, and what delayed it. */
export interface Delivery {
  readonly from: string;
  readonly to: string;
  /** When the message was sent, in nanoseconds since the start of the run. */
  readonly sent: number;
  /** When it arrived, or null if it had not arrived by the end of the run. */
  readonly arrived: number | null;
  /** The fault that cut this link meanwhile, or null if there was none. */
  readonly fault: Pick<RecordedFault, "id" | "kind" | "name"> | null;
}

/**
 * Finds the message that brought the write to the node that was read. Returns null if the message
 * is ambiguous, or arrived in time.
 */
export const findMessage = (
  { read, write }: Pick<Miss, "read" | "write">,
  { history, messages, faults }: Recording,
): Delivery | null => {
  if (read.node === null || write.node === null || read.key === null || messages.length === 0) {
    return null;
  }

  const value = valueWritten(write);
  const message = findDelivery(messages, {
    operation: write.invoked,
    key: read.key,
    value,
    from: write.node,
    to: read.node,
    before: read.invokedTime,
    // Another write of the same value at that time would have a message of the same content.
    isUnique: (until) =>
      !history.operations.some(
        (op) =>
          op.key === read.key &&
          op.invoked !== write.invoked &&
          op.type !== "fail" &&
          op.f !== "read" &&
          op.invokedTime <= until &&
          (op.type === "info" ||
            (op.completedTime ?? Number.POSITIVE_INFINITY) >= write.invokedTime) &&
          sameJson(valueWritten(op), value),
      ),
  });

  if (message === null) return null;

  const { from, to, sent, arrived } = message;
  const fault = faults.find(
    (each) =>
      each.begin.time <= read.invokedTime &&
      (each.end?.time ?? Number.POSITIVE_INFINITY) >= Math.max(sent, read.invokedTime) &&
      readCutLinks(each.done).some((link) => link.from === from && link.to === to),
  );

  return {
    from,
    to,
    sent,
    arrived,
    fault: fault === undefined ? null : { id: fault.id, kind: fault.kind, name: fault.name },
  };
};

/** Says why a write had not reached the node that was read. */
export const describeDelivery = (
  { from, to, sent, arrived, fault }: Delivery,
  write: Operation,
): Sentence => {
  const subject: Sentence = [nodePhrase(to), " had not received that write: "];
  const late = arrived === null ? null : formatDuration((arrived - sent) / 1e6);

  if (fault !== null) {
    const effect =
      late === null
        ? " had cut the link, and its replication message never arrived."
        : ` held its replication message for ${late}.`;
    return [...subject, faultPhrase(fault), effect];
  }

  if (write.completedTime !== null && sent > write.completedTime) {
    return [...subject, nodePhrase(from), " confirmed it before passing it on."];
  }
  return [
    ...subject,
    late === null
      ? "its replication message never arrived."
      : `its replication message took ${late}.`,
  ];
};
