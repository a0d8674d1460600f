/**
 * The names by which sentences and pages refer to faults. An id such as f1 means nothing to a
 * reader.
 */

import { addTo } from "../base/lists.js";
import { memoize } from "../base/memoize.js";
import type { FaultEvent } from "../history/event.js";
import type { History } from "../history/operation.js";
import { fieldsOf, listTrials } from "./run-record.js";

/** These kinds are nouns. The others need the word "fault" after them, as in "the clock fault". */
const NOUNS = ["partition", "kill", "shutdown", "pause", "delay", "power failure", "upgrade"];

/** A kill with SIGTERM lets the node shut down, so its defects lie in other code than a crash's. */
function findKind({ f, value }: FaultEvent): string {
  const { signal, action, damage } = fieldsOf(value);
  if (fieldsOf(damage)["kind"] === "lose-unsynced") return "power failure";
  if (action === f) return `action ${f}`;
  return f === "kill" && signal === "SIGTERM" ? "shutdown" : f;
}

function nameKind(kind: string): string {
  // Jepsen's oldest nemeses only say "start" and "stop".
  if (kind === "start") return "the fault";
  return `the ${kind}${NOUNS.includes(kind) || kind.startsWith("action ") ? "" : " fault"}`;
}

/** Such as `the partition at 3.204 s`. */
export const nameFaultByTime = (kind: string, ms: number): string =>
  `${nameKind(kind)} at ${(ms / 1000).toFixed(3)} s`;

/**
 * The name of each fault that began, by its id. A fault is named after its trial if it is the only
 * fault of its kind in a named trial, as in `the partition in the trial "leader isolated"`. Otherwise it
 * is named by its time.
 */
export const nameFaults = memoize((history: History): ReadonlyMap<string, string> => {
  const trials = listTrials(history);
  const begins = history.faults.filter(({ phase }) => phase === "begin");

  // In a history without times, every time is 0.
  const hasTimes = history.faults.some(({ time }) => time > 0);
  const names = new Map(
    begins.map((begin) => {
      const { fault, time, index } = begin;
      const kind = findKind(begin);
      return [
        fault,
        hasTimes ? nameFaultByTime(kind, time / 1e6) : `${nameKind(kind)} at event ${index}`,
      ];
    }),
  );
  if (trials.length < 2) return names;

  for (const { name, from, to } of trials.filter(({ isWalk }) => !isWalk)) {
    const byKind = new Map<string, FaultEvent[]>();
    for (const begin of begins) {
      if (from < begin.index && begin.index < to) addTo(byKind, findKind(begin), begin);
    }

    for (const [kind, ofKind] of byKind) {
      // A randomly drawn trial is named after its kind of fault, which would add nothing.
      const isNamedByTrial = ofKind.length === 1 && name !== "" && name !== ofKind[0]!.f;
      if (isNamedByTrial) names.set(ofKind[0]!.fault, `${nameKind(kind)} in the trial "${name}"`);
    }
  }
  return names;
});
