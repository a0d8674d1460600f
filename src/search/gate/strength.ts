/**
 * Says how much a pass is worth. A defect that shows in the share p of the walks escapes n of them with the
 * probability (1 - p)^n (Hanley and Lippman-Hand, "If nothing goes wrong, is everything all right?", 1983). Pure.
 */

import { uniq } from "es-toolkit";
import { formatCount, formatNumber } from "../../../checker/base/text.js";
import { describeTrait, type KnownDefect } from "../../core/traits.js";
import type { SearchRecord } from "../record/records.js";
import { type WeighedTrial, weighRecords } from "../record/weigh.js";

/** A defect "could well have been missed" if at least this share of such searches would miss it. */
export const MISS_SHARE = 0.05;

/** The search that is proposed takes about this many times as long. */
const LONGER_FACTOR = 5;
const MINUTE_MS = 60_000;

/** The least k for which so many walks could well miss a defect that shows in one of k. */
export const findMissedRarity = (walks: number): number =>
  Math.ceil(1 / (1 - MISS_SHARE ** (1 / walks)));

/**
 * Short walks do not count, because they have only a step or two. Returns undefined if no walk has passed.
 * The records may be those of parts that ran side by side.
 */
export function describeStrength(
  records: readonly SearchRecord[],
  known: readonly KnownDefect[] = [],
): string | undefined {
  const drawn = weighRecords(records).trials.filter(
    ({ record, cluster }) => cluster?.record.whole === undefined && !record.isKept,
  );
  const trials = drawn.filter(({ worth }) => worth === "counts").map(({ record }) => record);
  const tookMs = records.reduce((ms, { endedMs = 0 }) => Math.max(ms, endedMs), 0);
  if (trials.length === 0 || tookMs === 0) return undefined;

  const minutes = Math.max(1, Math.round((LONGER_FACTOR * tookMs) / MINUTE_MS));
  const walks = trials.filter(({ isShort }) => !isShort).length;
  if (walks === 0) {
    return `Only the few steps that every pass needs have run, so most defects could well have been missed; try --for ${minutes}m.`;
  }

  const now = formatNumber(findMissedRarity(walks));
  const then = formatNumber(findMissedRarity((walks * minutes * MINUTE_MS) / tookMs));
  const triggers = uniq(known.flatMap(({ trigger }) => trigger ?? []));
  const overall = `${formatCount(walks, "walk")} passed. A defect that shows in only 1 of ${now} walks could well have been missed; with --for ${minutes}m, only one that shows in 1 of ${then}.`;
  return [overall, ...triggers.map((trait) => describeWalksWith(trait, drawn))].join(" ");
}

/** Only these walks can show a further defect that needs the trigger of a known one. */
function describeWalksWith(trait: string, trials: readonly WeighedTrial[]): string {
  const own = trials.filter(({ record }) => !record.isShort && record.traits?.includes(trait));
  if (own.length === 0) return `No walk had ${describeTrait(trait)}.`;

  const passed = own.filter(({ worth }) => worth === "counts").length;
  return `${formatCount(own.length, "walk")} had ${describeTrait(trait)}, and ${formatNumber(passed)} of those passed.`;
}
