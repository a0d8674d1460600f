/**
 * The entries under `known`: what one accepts, how it is written from what was seen, and how it is
 * printed. Like a snapshot, kvtest writes it and a person reads it. Pure.
 */

import { difference, maxBy, minBy, union } from "es-toolkit";
import { formatCount, formatList, formatNumber } from "../../../checker/base/text.js";
import { describeTrait, type KnownDefect } from "../../core/traits.js";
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
  { defect, kinds, places, maxLost = ALL }: KnownDefect,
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
    ...(maxLost !== ALL && lost > maxLost
      ? [`with ${formatCount(lost, "write")} lost at once`]
      : []),
  ];
}

/** The value of `maxLost` for a bug that loses as much as there is. */
const ALL = "all";

/**
 * The entries that accept these observations, which have one trigger, and little else.
 * @param known may have the bound that an earlier gate has found for a loss
 */
export function createEntries(
  observations: readonly Observation[],
  trigger: string | undefined,
  known: readonly KnownDefect[] = [],
): readonly KnownDefect[] {
  const earlier = known.find((one) => one.defect === LOST_WRITES && one.trigger === trigger);
  const isUnbounded = hasOutgrownBounds(observations, earlier?.maxLost);
  const findBound = (lost: number): number | typeof ALL => (isUnbounded ? ALL : addMargin(lost));
  return joinEntries(
    observations.map(({ signature, kind, place, lost }) => ({
      defect: signature,
      kinds: hasSeveralKinds(signature) ? [kind] : undefined,
      places: place === undefined ? undefined : [place],
      maxLost: lost === undefined ? undefined : findBound(lost),
      trigger,
    })),
  );
}

/**
 * One loss of all data does not tell a bug that loses everything from one that loses the last few writes of a
 * store that has had only a few. That takes a second loss, whose bound does not hold for the larger one.
 */
function hasOutgrownBounds(all: readonly Observation[], earlier: KnownDefect["maxLost"]): boolean {
  const losses = all.flatMap(({ lost, isTotal }) => (lost === undefined ? [] : { lost, isTotal }));
  const total = losses.filter(({ isTotal }) => isTotal === true);
  const partial = losses.filter(({ isTotal }) => isTotal === false);
  const smallest = minBy(total, ({ lost }) => lost);
  if (smallest === undefined) return false;

  const first = typeof earlier === "number" ? earlier : addMargin(smallest.lost);
  const bounds = [first, ...partial.map(({ lost }) => addMargin(lost))];
  return total.some(({ lost }) => bounds.every((bound) => lost > bound));
}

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
function joinEntries(entries: readonly KnownDefect[]): readonly KnownDefect[] {
  const joined = new Map<string, KnownDefect>();
  for (const entry of entries) {
    const id = `${entry.defect} ${entry.trigger}`;
    const first = joined.get(id);
    joined.set(id, first === undefined ? entry : widen(first, entry));
  }
  return [...joined.values()];
}

/** Leaves out the kinds that another of these entries accepts without any trigger. */
function leaveOutCovered(entries: readonly KnownDefect[]): readonly KnownDefect[] {
  return entries.flatMap((entry) => {
    const { defect, kinds, maxLost, trigger } = entry;
    const wider = entries.find((one) => one.defect === defect && one.trigger === undefined);
    if (!kinds || maxLost || trigger === undefined || !wider?.kinds) return entry;

    const rest = difference(kinds, wider.kinds);
    return rest.length === 0 ? [] : { ...entry, kinds: rest };
  });
}

/** Adds entries to those of a suite. One that has the name and the trigger of an old one widens that. */
export const addEntries = (
  known: readonly KnownDefect[],
  added: readonly KnownDefect[],
): readonly KnownDefect[] =>
  leaveOutCovered(joinEntries(added)).reduce((all, entry) => {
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
    maxLost: maxBy(bounds, (bound) => (bound === ALL ? Infinity : bound)),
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
  const [seen] = createEntries(leaveOutExplained(named), entry.trigger);
  if (seen === undefined) return undefined;

  const { kinds = seen.kinds, places = seen.places, maxLost = seen.maxLost } = entry;
  const narrower = { ...entry, kinds, places, maxLost };
  return listOpenings(narrower).length < listOpenings(entry).length ? narrower : undefined;
}

/** Tells an entry from other bugs with its name, as in `wrong-answers (stale read)`. The kinds of a loss say little more. */
export const nameEntry = ({ defect, kinds, places }: KnownDefect): string =>
  describeEntry({ defect, places, kinds: defect === LOST_WRITES ? undefined : kinds });

/** Such as `lost-writes (lost write; up to 10 at once) with a restart`. */
export function describeEntry({ defect, kinds, places, maxLost, trigger }: KnownDefect): string {
  const limits = [
    kinds?.join(", "),
    places && `in ${formatList(places, "or")}`,
    maxLost === undefined ? undefined : describeBound(maxLost),
  ].filter((limit) => limit !== undefined);
  const name = limits.length === 0 ? defect : `${defect} (${limits.join("; ")})`;
  return trigger === undefined ? name : `${name} with ${describeTrait(trigger)}`;
}

const describeBound = (bound: number | typeof ALL): string =>
  bound === ALL ? "up to all data" : `up to ${formatNumber(bound)} at once`;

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
