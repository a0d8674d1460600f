/** Compares a new defect with the known ones, and writes the entries that would accept it. Pure. */

import { maxBy, uniq } from "es-toolkit";
import { formatList } from "../../checker/base/text.js";
import { describeTrait, type KnownDefect, RESTART } from "../core/traits.js";
import type { Defect, Failure } from "../diagnosis/defects.js";
import { leaveOutExplained } from "../diagnosis/kinds.js";
import {
  addEntries,
  createEntry,
  hasTrigger,
  joinEntries,
  listExcesses,
} from "../diagnosis/known-entries.js";
import type { Observation } from "../diagnosis/observations.js";
import { LOST_WRITES } from "../diagnosis/signature.js";
import { listObservations, listUnaccepted } from "./known.js";

interface NewFailures {
  readonly name: string;
  /** The trigger that the search has found for it. */
  readonly trigger: string | undefined;
  /** Its failures in the search, and in its reruns. */
  readonly found: readonly Failure[];
  readonly repeated: readonly Failure[];
}

export function compareWithKnown(
  known: readonly KnownDefect[],
  { name, trigger, found, repeated }: NewFailures,
): Pick<Defect, "entries" | "sharedTrigger" | "novelty"> {
  const unaccepted = found.flatMap((failure) => listUnaccepted(known, failure));
  // An entry with the same name comes first, because it can then be widened.
  const sharedTrigger = [...known.filter(({ defect }) => defect === name), ...known]
    .flatMap((entry) => entry.trigger ?? [])
    .find((trait) => unaccepted.every(({ traits }) => traits.includes(trait)));
  const ofName = repeated.flatMap(listObservations).filter((seen) => seen.signature === name);
  const chosen = {
    trigger: trigger ?? sharedTrigger ?? presumeRestart(known, name, [...unaccepted, ...ofName]),
  };
  const write = (seen: Observation): KnownDefect =>
    createEntry(seen, hasTrigger(chosen, seen) ? chosen.trigger : undefined);

  // A rerun may show the same bug in another way. But it must not take the trigger from the entry.
  const ofReruns = ofName.filter((seen) => hasTrigger(chosen, seen));
  const shown = [...unaccepted, ...ofReruns];
  // An implied kind with the name of the defect may show alone in the next gate.
  const isOwn = (seen: Observation): boolean =>
    !seen.isImplied || (seen.signature === name && hasTrigger(chosen, seen));
  const own = leaveOutExplained(shown.filter(isOwn)).map(write);

  // What else a violation implies needs an entry only if it came before the trigger.
  const widened = addEntries(known, own);
  const rest = found.flatMap((failure) => listUnaccepted(widened, failure)).map(write);
  return {
    entries: joinEntries([...own, ...rest]),
    sharedTrigger: trigger === undefined ? sharedTrigger : undefined,
    novelty: describeNovelty(known, name, unaccepted),
  };
}

/** No kind and no place tells two bugs with one of these names apart. */
const PLAIN_NAMES = [LOST_WRITES, "diverged-replicas", "hang"];

/**
 * A short gate has too few walks to prove a trigger. If it has seen a loss only after restarts, its entry
 * must still not accept one without any. Should the restarts have been chance, that costs one red gate.
 */
function presumeRestart(
  known: readonly KnownDefect[],
  name: string,
  observations: readonly Observation[],
): string | undefined {
  const isFirstEntry = PLAIN_NAMES.includes(name) && known.every(({ defect }) => defect !== name);
  const own = observations.filter(({ signature }) => signature === name);
  return isFirstEntry && own.every(({ traits }) => traits.includes(RESTART)) ? RESTART : undefined;
}

/** Says why no entry with its name accepts the defect. Returns undefined if there is no such entry. */
function describeNovelty(
  known: readonly KnownDefect[],
  name: string,
  unaccepted: readonly Observation[],
): string | undefined {
  const namesakes = known.filter(({ defect }) => defect === name);
  if (namesakes.length === 0) return undefined;

  const own = leaveOutExplained(unaccepted).filter(({ isImplied }) => !isImplied);
  const largest = maxBy(own, ({ lost = 0 }) => lost)?.lost;
  const ways = (own.length > 0 ? own : unaccepted).flatMap((seen) => {
    const entry = namesakes.find((one) => hasTrigger(one, seen));
    if (entry === undefined) return `without ${describeTrait(namesakes[0]!.trigger!)} before it`;
    if (seen.signature !== name) return `as ${seen.kind}`;
    return listExcesses(entry, { ...seen, lost: seen.lost && largest });
  });
  return `Unlike the known ${name}, it has shown ${formatList(uniq(ways))}.`;
}
