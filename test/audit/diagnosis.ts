/** Audits the names of defects, and the faults and takeovers that their descriptions mention. */

import { sentenceText } from "../../checker/sentence.js";
import type { Violation } from "../../src/diagnosis/violations.js";
import { hasTakeover } from "./outages.js";
import { isRoundedFrom, type Output, parseDuration, type Statements, state } from "./output.js";
import {
  findLosses,
  hasRegisters,
  isAcknowledged,
  listDiverged,
  listStaleReads,
} from "./recount.js";
import { contains, overlap, type Request, spanEvents, type Truth } from "./truth.js";

export function* auditDiagnosis(truth: Truth, { violations, outages }: Output): Statements {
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
    yield* auditFaults(truth, violation, text);

    const leader = /change of the leader \((\w+)/.exec(text)?.[1];
    if (leader !== undefined) {
      const isTrue = truth.elections.slice(1).some(({ node }) => node === leader);
      yield state("diagnosis: new leader", isTrue, { text, elections: truth.elections });
    }

    const awayMs = parseDuration(text, "takeover from [^(]*\\([a-z ]+ at");
    if (awayMs !== null) {
      const isTrue = outages.some(
        (one) => isRoundedFrom(awayMs, one.fromMs) && hasTakeover(truth, one),
      );
      yield state("diagnosis: takeover", isTrue, { text });
    }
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

/** Audits the time, the trial and the nodes at which a defect is said to have been seen. */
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

  const named = truth.trials.filter(({ name }) => text.includes(`in the trial "${name}"`));
  if (named.length > 0) {
    yield state(
      "diagnosis: trial",
      named.some(({ fromMs, toMs }) => isAfter(fromMs) && isBefore(toMs)),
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

/** A named fault did to the nodes what is said, and it did so before the example was complete. */
function* auditFaults(
  truth: Truth,
  { checker, why, time, operations }: Violation,
  text: string,
): Statements {
  const proof = truth.requests.filter(({ from }) => operations.includes(from));
  // A finding that states no time is about the whole trial that it names.
  const trials = truth.trials.filter(
    ({ name }) => truth.trials.length === 1 || text.includes(`seen in the trial "${name}"`),
  );
  const evidence = text.includes("seen at") ? proof : [...proof, ...trials];
  const seenMs = Math.max(
    time / 1e6,
    parseDuration(text, "seen at") ?? 0,
    ...evidence.map(({ toMs }) => toMs),
  );

  for (const [i, phrase] of why.entries()) {
    if (typeof phrase === "string" || phrase.kind !== "fault") continue;

    const [begin, end] = truth.events.filter(
      (event) => "fault" in event && event.fault === phrase.id,
    );
    const span = spanEvents(begin!, end);
    const isInTime = (text.includes("after the end of") ? span.toMs : span.fromMs) <= seenMs;
    yield state("diagnosis: time of a fault", isInTime, { text, span, seenMs });

    // A run ends with the trial from which the database does not recover.
    if (checker === "recovered" && text.includes("Faults in that time")) {
      yield state("diagnosis: fault of a recovery", overlap(span, truth.trials.at(-1)!), { text });
    }

    const effect = /^ \(.*?\)/.exec(sentenceText(why.slice(i + 1)))?.[0] ?? "";
    const nodes = truth.test.nodes.filter((node) => effect.includes(node));
    const how = (["down", "paused", "cut off"] as const).find((word) => effect.includes(word));
    if (how !== undefined) {
      const isTrue = truth.periods.some(
        (period) => overlap(period, span) && nodes.every((node) => period[how].includes(node)),
      );
      yield state("diagnosis: nodes of a fault", isTrue, { text, span });
    }
  }
}
