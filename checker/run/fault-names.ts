/**
 * The names by which sentences and pages refer to faults. An id such as f1 means nothing to a
 * reader.
 */

import type { Json } from "../base/json.js";
import { addTo } from "../base/lists.js";
import { memoize } from "../base/memoize.js";
import type { FaultEvent } from "../history/event.js";
import type { History } from "../history/operation.js";
import { fieldsOf, listTrials, textOf } from "./run-record.js";

/** These kinds are nouns, like all of several words. The others need the word "fault" after them, as in "the clock fault". */
const NOUNS = ["partition", "kill", "shutdown", "pause", "delay", "upgrade"];

/** Whether the begin event of a fault has the damage of a power failure, which spares all that was synced. */
export function isRecordedPowerFailure(value: Json): boolean {
  const { kind } = fieldsOf(fieldsOf(value)["damage"]);
  return kind === "lose-unsynced" || kind === "torn";
}

/** A disk hangs if each call takes this long, since hardly any client waits for it. */
const HANG_MIN_MS = 30_000;

/** Says what a fault did to a disk or its files, such as "full disk". Returns null for other faults. */
export function nameDiskFault(value: Json): string | null {
  const { failure, damage } = fieldsOf(value);
  const { kind, on, delayMs } = fieldsOf(failure ?? damage);
  switch (textOf(kind) ?? "") {
    case "full":
    case "read-only":
      return `${textOf(kind)} disk`;
    case "errors":
      return on === "fsync" ? "failing syncs" : `failing ${on === "read" ? "reads" : "writes"}`;
    case "slow":
      return Number(delayMs) >= HANG_MIN_MS ? "hanging disk" : "slow disk";
    case "lose-unsynced":
      return "power failure";
    case "torn":
      return "power failure during a write";
    case "flip":
      return "flipped bit";
    case "truncate":
      return "truncated file";
    default:
      return null;
  }
}

/** A kill with SIGTERM lets the node shut down, so its defects lie in other code than a crash's. */
function findKind({ f, value }: FaultEvent): string {
  const { signal, silent, action } = fieldsOf(value);
  const ofDisk = nameDiskFault(value);
  if (ofDisk !== null) return ofDisk;
  if (action === f) return `action ${f}`;
  if (f === "new-address") return "change of address";
  if (f === "kill" && silent === true) return "silent kill";
  return f === "kill" && signal === "SIGTERM" ? "shutdown" : f;
}

function nameKind(kind: string): string {
  // Jepsen's oldest nemeses only say "start" and "stop".
  if (kind === "start") return "the fault";
  return `the ${kind}${NOUNS.includes(kind) || kind.includes(" ") ? "" : " fault"}`;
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
