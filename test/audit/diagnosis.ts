/** Audits the names of defects, and when and where they are said to have been seen. */

import { sentenceText } from "../../checker/sentence.js";
import type { Violation } from "../../src/result/diagnosis/violations.js";
import { isRoundedFrom, type Output, parseDuration, type Statements, state } from "./output.js";
import {
  findLosses,
  hasRegisters,
  isAcknowledged,
  listDiverged,
  listStaleReads,
} from "./recount.js";
import { contains, type Request, type Truth } from "./truth.js";

export function* auditDiagnosis(truth: Truth, { violations }: Output): Statements {
  for (const violation of violations) {
    const { pattern, title, circumstances, why } = violation;
    const text = `${title}. ${sentenceText(why)} ${circumstances}`;

    yield state(
      "diagnosis: no doubled word or mark",
      !/\b([a-z]+) \1\b|\.[;,]|[;,:] [;,.]/i.test(text),
      { text },
    );

    const exists = hasDefect(truth, pattern);
    if (exists !== null) yield state(`diagnosis: ${pattern}`, exists, { text });
    yield* auditSighting(truth, violation, text);
  }
}

/** Returns null for the defects that the audit cannot recount. */
function hasDefect(truth: Truth, pattern: string): boolean | null {
  switch (pattern) {
    case "stale read":
      return hasRegisters(truth) ? listStaleReads(truth).length > 0 : null;
    case "lost write": {
      const losses = findLosses(truth);
      return losses && losses.possible.length > 0;
    }
    case "diverged replicas":
      return truth.snapshots.some((snapshot) => listDiverged(snapshot, truth).length > 0);
    case "split brain":
      return hasSplitBrain(truth);
    default:
      return null;
  }
}

/** Whether both sides of a partition acknowledged a write of the same key. */
const hasSplitBrain = ({ periods, requests }: Truth): boolean => {
  const writes = requests.filter(isAcknowledged);
  const listCutOff = ({ to }: Request) =>
    periods.find((one) => contains(one, to))?.["cut off"] ?? [];
  const isRival = (own: Request, other: Request): boolean =>
    own.key === other.key &&
    own.answeredBy !== other.answeredBy &&
    [own, other].every((write) => listCutOff(write).includes(own.answeredBy));
  return writes.some((own) => writes.some((other) => isRival(own, other)));
};

/** Audits the time and the nodes at which a defect is said to have been seen. */
function* auditSighting(truth: Truth, { pattern }: Violation, text: string): Statements {
  const seenMs = parseDuration(text, "seen at");
  if (seenMs === null) return;

  const isAfter = (ms: number): boolean => ms <= seenMs || isRoundedFrom(seenMs, ms);
  const isBefore = (ms: number): boolean => ms >= seenMs || isRoundedFrom(seenMs, ms);
  if (text.includes("before any fault")) {
    yield state(
      "diagnosis: before any fault",
      truth.periods.every(({ fromMs }) => isBefore(fromMs)),
      { text },
    );
  }

  if (pattern !== "stale read" || !hasRegisters(truth)) return;
  const stale = listStaleReads(truth);
  if (text.includes("first seen")) {
    const isTrue =
      stale.some(({ fromMs }) => isAfter(fromMs)) && stale.every(({ toMs }) => isBefore(toMs));
    yield state("diagnosis: first stale read", isTrue, { text });
  }
  const only = /Only (.*) returned old values/.exec(text)?.[1];
  if (only !== undefined) {
    yield state(
      "diagnosis: stale nodes",
      stale.every(({ answeredBy }) => only.includes(answeredBy)),
      { text },
    );
  }
}
