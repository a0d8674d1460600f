/** Compares a new defect with the known ones, and writes the entries that would accept it. Pure. */

import { groupBy, maxBy, partition, uniq } from "es-toolkit";
import { formatList } from "../../../checker/base/text.js";
import { describeTrait, type KnownDefect, RESTART } from "../../core/traits.js";
import type { Defect, Failure } from "../../result/diagnosis/defects.js";
import { leaveOutExplained } from "../../result/diagnosis/kinds.js";
import {
  accepts,
  addEntries,
  createEntries,
  hasTrigger,
  listExcesses,
} from "../../result/diagnosis/known-entries.js";
import type { Observation } from "../../result/diagnosis/observations.js";
import { LOST_WRITES } from "../../result/diagnosis/signature.js";
import { listObservations, listUnaccepted } from "./known.js";

interface NewFailures {
  readonly name: string;
  /** The trigger that the search has found for it. */
  readonly trigger: string | undefined;
  /** Its failures in the search, and in its reruns. */
  readonly found: readonly Failure[];
  readonly repeated: readonly Failure[];
  /** The entries for the more harmful defects of its gate. */
  readonly beside: readonly KnownDefect[];
}

export function compareWithKnown(
  known: readonly KnownDefect[],
  { name, trigger, found, repeated, beside }: NewFailures,
): Pick<Defect, "entries" | "sharedTrigger" | "novelty"> {
  const unaccepted = found.flatMap((failure) => listUnaccepted(known, failure));
  // An entry with the same name comes first, because it can then be widened.
  const ofKnown = listTriggers([...known.filter(({ defect }) => defect === name), ...known]);
  const sharedTrigger = findCommonTrait(ofKnown, unaccepted);

  // A rerun may show the same bug in another way. But it must not take the trigger from the entry,
  // and a shortened walk has had less to lose.
  const own = { trigger: trigger ?? sharedTrigger };
  const ofReruns = repeated
    .flatMap(listObservations)
    .filter((seen) => seen.signature === name && hasTrigger(own, seen) && !seen.isTotal);
  // An implied kind with the name of the defect may show alone in the next gate.
  const shown = [...unaccepted, ...ofReruns].filter(
    (seen) => !seen.isImplied || (seen.signature === name && hasTrigger(own, seen)),
  );

  const candidates = [...listTriggers([own]), ...ofKnown, ...listTriggers(beside)];
  const write = (some: readonly Observation[]): readonly KnownDefect[] =>
    partition(some, (seen) => hasTrigger(own, seen)).flatMap((part) =>
      writeEntries(part, candidates, known),
    );
  // What a lost write explains needs no entry that would also accept it from another bug.
  const ofLosses = beside.filter((entry) =>
    shown.some((seen) => seen.mayBe && accepts(entry, seen)),
  );
  const unexplained = shown.filter((seen) => !ofLosses.some((entry) => accepts(entry, seen)));
  const entries = [...ofLosses, ...write(leaveOutExplained(unexplained))];
  // What else a violation implies needs an entry only if it came before the trigger.
  const rest = found.flatMap((failure) => listUnaccepted(addEntries(known, entries), failure));
  return {
    entries: addEntries(entries, write(rest)),
    sharedTrigger: trigger === undefined ? sharedTrigger : undefined,
    novelty: describeNovelty(known, name, unaccepted),
  };
}

const listTriggers = (entries: readonly Pick<KnownDefect, "trigger">[]): readonly string[] =>
  entries.flatMap(({ trigger }) => trigger ?? []);

const findCommonTrait = (
  candidates: readonly string[],
  observations: readonly Observation[],
): string | undefined =>
  candidates.find((trait) => observations.every(({ traits }) => traits.includes(trait)));

/**
 * Each kind gets the first of these triggers without which it has never shown. So the old reads that one bug
 * leaves after a restart are not accepted at all times, only because a race has the same name.
 */
function writeEntries(
  observations: readonly Observation[],
  candidates: readonly string[],
  known: readonly KnownDefect[],
): readonly KnownDefect[] {
  const byKind = groupBy(observations, ({ signature, kind }) => `${signature} ${kind}`);
  return Object.values(byKind).flatMap((alike) => {
    const isPlain = PLAIN_NAMES.includes(alike[0]!.signature);
    const trigger = findCommonTrait(isPlain ? [...candidates, RESTART] : candidates, alike);
    return createEntries(alike, trigger, known);
  });
}

/**
 * No kind and no place tells two bugs with one of these names apart, and a short gate has too few walks to
 * find a trigger. So if it has seen one only after restarts, its entry accepts none without. That claims no
 * cause: should the restarts have been chance, it costs one red gate.
 */
const PLAIN_NAMES = [LOST_WRITES, "diverged-replicas", "hang"];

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
