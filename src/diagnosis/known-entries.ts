/**
 * The entries under `known`: what one accepts, how it is written from what was seen, and how it is
 * printed. Like a snapshot, kvtest writes it and a person reads it. Pure.
 */

import { union } from "es-toolkit";
import { formatCount, formatList, formatNumber } from "../../checker/base/text.js";
import { describeTrait, type KnownDefect } from "../core/traits.js";
import { isAmongKinds, leaveOutExplained } from "./kinds.js";
import type { Observation } from "./observations.js";
import { hasSeveralKinds, isCrash, LOST_WRITES } from "./signature.js";

/** A field that the entry lacks accepts anything. */
export const accepts = (entry: KnownDefect, seen: Observation): boolean =>
  (entry.defect === seen.signature ||
    (entry.defect === LOST_WRITES && isAmongKinds(seen, ["lost write"]))) &&
  hasTrigger(entry, seen) &&
  listExcesses(entry, seen).length === 0;

export const hasTrigger = (
  { trigger }: Pick<KnownDefect, "trigger">,
  { traits }: Pick<Observation, "traits">,
): boolean => trigger === undefined || traits.includes(trigger);

/** Those observations of one failure that make it new. */
export function selectUnaccepted(
  known: readonly KnownDefect[],
  observations: readonly Observation[],
): readonly Observation[] {
  const own = observations.filter(({ isImplied }) => !isImplied);
  const accepting = known.filter((entry) => own.some((seen) => accepts(entry, seen)));
  const isAccepted = (seen: Observation): boolean =>
    known.some((entry) => accepts(entry, seen)) ||
    (seen.isImplied === true && accepting.some((entry) => hasTrigger(entry, seen)));
  const certain = observations.filter((seen) => seen.mayBe === undefined && isAccepted(seen));
  const unaccepted = observations.filter((seen) => !isAccepted(seen));
  return unaccepted.filter((seen) => leaveOutExplained([...certain, seen]).includes(seen));
}

/** In what an observation goes beyond an entry with its name, whatever the trigger of that is. */
export function listExcesses(
  { defect, kinds, places, maxLost = Infinity }: KnownDefect,
  seen: Observation,
): readonly string[] {
  const { kind, place, lost = 0 } = seen;
  // A proof that leaves its kind open may be that of a new bug. The exception is a loss whose key was
  // written again, which no read can prove.
  const isOfKind = (among: readonly string[]): boolean =>
    defect === LOST_WRITES ? isAmongKinds(seen, among) : among.includes(kind);
  const isElsewhere = places !== undefined && !places.some((one) => one === place);
  return [
    ...(kinds === undefined || isOfKind(kinds) ? [] : [`as ${kind}`]),
    ...(isElsewhere ? [`in ${place ?? "a place that was not recorded"}`] : []),
    ...(lost > maxLost ? [`with ${formatCount(lost, "write")} lost at once`] : []),
  ];
}

/** The entry that accepts this observation, and little else. */
export const createEntry = (seen: Observation, trigger: string | undefined): KnownDefect => ({
  defect: seen.signature,
  kinds: hasSeveralKinds(seen.signature) ? [seen.kind] : undefined,
  places: seen.place === undefined ? undefined : [seen.place],
  maxLost:
    seen.lost === undefined
      ? undefined
      : addMargin(seen.isTotal ? Math.max(seen.lost, ALL_WRITES) : seen.lost),
  trigger,
});

/** A bug that loses everything loses as much as a walk writes, and none writes so much. */
const ALL_WRITES = 300_000;

/** The same bug loses more in one walk than in another, so only a loss of this many times the size is new. */
const MARGIN = 3;

/** The next of 10, 20, 50, 100 and so on that leaves the margin. */
function addMargin(lost: number): number {
  for (let power = 10; ; power *= 10) {
    const bound = [power, 2 * power, 5 * power].find((one) => one >= MARGIN * lost);
    if (bound !== undefined) return bound;
  }
}

/** Joins the entries that have the same name and trigger. The first keeps its position and its note. */
export function joinEntries(entries: readonly KnownDefect[]): readonly KnownDefect[] {
  const joined = new Map<string, KnownDefect>();
  for (const entry of entries) {
    const id = `${entry.defect} ${entry.trigger}`;
    const first = joined.get(id);
    joined.set(id, first === undefined ? entry : widen(first, entry));
  }
  return [...joined.values()];
}

/** Adds entries to those of a suite. One that has the name and the trigger of an old one widens that. */
export const addEntries = (
  known: readonly KnownDefect[],
  added: readonly KnownDefect[],
): readonly KnownDefect[] =>
  joinEntries(added).reduce((all, entry) => {
    const place = all.findIndex(
      ({ defect, trigger }) => defect === entry.defect && trigger === entry.trigger,
    );
    return place === -1 ? [...all, entry] : all.with(place, widen(all[place]!, entry));
  }, known);

function widen(entry: KnownDefect, { kinds = [], places = [], maxLost }: KnownDefect): KnownDefect {
  const bounds = [entry.maxLost, maxLost].filter((bound) => bound !== undefined);
  return {
    ...entry,
    kinds: entry.kinds && union(entry.kinds, kinds),
    places: entry.places && union(entry.places, places),
    maxLost: bounds.length === 0 ? undefined : Math.max(...bounds),
  };
}

/** What an entry leaves open, so that it accepts other bugs with its name. */
function listOpenings({ defect, kinds, places, maxLost }: KnownDefect): readonly string[] {
  const mayBeCounted = defect === LOST_WRITES && (kinds?.includes("lost write") ?? true);
  return [
    ...(hasSeveralKinds(defect) && kinds === undefined ? ["of any kind"] : []),
    ...(isCrash(defect) && places === undefined ? ["in any function"] : []),
    ...(mayBeCounted && maxLost === undefined ? ["of any size"] : []),
  ];
}

/** Says why an entry is too wide to be safe. Returns null if it is not. */
export function describeWidth(entry: KnownDefect): string | null {
  const openings = listOpenings(entry);
  if (openings.length === 0) return null;
  return `The entry accepts ${entry.defect} ${formatList(openings)}, so it may hide another bug.`;
}

/** Fills in what an entry leaves open with what it has accepted. Returns undefined if there is nothing to fill in. */
export function narrowEntry(
  entry: KnownDefect,
  accepted: readonly Observation[],
): KnownDefect | undefined {
  const named = accepted.filter(({ signature }) => signature === entry.defect);
  const [seen] = joinEntries(
    leaveOutExplained(named).map((one) => createEntry(one, entry.trigger)),
  );
  if (seen === undefined) return undefined;

  const { kinds = seen.kinds, places = seen.places, maxLost = seen.maxLost } = entry;
  const narrower = { ...entry, kinds, places, maxLost };
  return listOpenings(narrower).length < listOpenings(entry).length ? narrower : undefined;
}

/** Such as `lost-writes (lost write; up to 10 at once) with a restart`. */
export function describeEntry({ defect, kinds, places, maxLost, trigger }: KnownDefect): string {
  const limits = [
    kinds?.join(", "),
    places && `in ${formatList(places, "or")}`,
    maxLost === undefined ? undefined : `up to ${formatNumber(maxLost)} at once`,
  ].filter((limit) => limit !== undefined);
  const name = limits.length === 0 ? defect : `${defect} (${limits.join("; ")})`;
  return trigger === undefined ? name : `${name} with ${describeTrait(trigger)}`;
}

/** The entries as one line of YAML. */
export const formatEntries = (entries: readonly KnownDefect[]): string =>
  `known: [${entries.map(formatEntry).join(", ")}]`;

function formatEntry({ defect, kinds, places, maxLost, trigger, note }: KnownDefect): string {
  const fields = Object.entries({
    defect,
    kinds: kinds && formatTexts(kinds),
    places: places && formatTexts(places),
    maxLost,
    trigger,
    note: note ? JSON.stringify(note) : undefined,
  });
  const given = fields.filter(([, value]) => value !== undefined);
  return `{ ${given.map(([name, value]) => `${name}: ${value}`).join(", ")} }`;
}

/** One text with commas is easier to read than a list within a list, and a suite may have either. */
const formatTexts = (texts: readonly string[]): string =>
  JSON.stringify(texts.some((text) => text.includes(",")) ? texts : texts.join(", "));
