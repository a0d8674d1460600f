/** Breaks links while a fault lasts. The evidence is what the counters of the links gained. */

import { sumBy } from "es-toolkit";
import type { JsonObject } from "../../checker/base/json.js";
import type { Flap } from "../faults/flap.js";
import type { InjectionResult, LinkCounters, LinkName, Network } from "../system.js";
import type { InjectionContext } from "./injection-context.js";

/** A counter and what it counts: `["lostMessages", "messages lost"]`. */
export type Count = readonly [counter: keyof LinkCounters, what: string];

export interface LinkBreak<V> {
  /** Names the effect, such as "cut". Faults with the same effect on a link share its state. */
  readonly name: string;
  readonly network: Network;
  readonly links: readonly LinkName[];
  readonly value: V;
  readonly apply: (link: LinkName, value: V | null) => Promise<void> | undefined;
  readonly flap?: Flap | undefined;
  /** The counters that the evidence always shows. */
  readonly counts: readonly Count[];
  /** The counters that the evidence shows if they are not zero. */
  readonly otherCounts?: readonly Count[];
  /** A remark for the end of the evidence. */
  readonly remark?: string | undefined;
  /** What the history records about the fault. */
  readonly record: JsonObject;
}

/** Puts an effect on each of the links. Returns how to undo it, and how to gather its evidence. */
export async function breakLinks<V>(
  context: InjectionContext,
  {
    name,
    network,
    links,
    value,
    apply,
    flap,
    counts,
    otherCounts = [],
    remark,
    record,
  }: LinkBreak<V>,
): Promise<InjectionResult> {
  const states = links.map((link) =>
    context.sharedFault<V>(`${name} of ${link.from} > ${link.to}`, async (setting) =>
      apply(link, setting),
    ),
  );

  const wanted = [...counts, ...otherCounts].map(([counter]) => counter);
  const read = (): Promise<readonly LinkCounters[]> =>
    context.withTimeout("counters", network.counters(wanted));
  const before = await read();
  const applied = await context.apply(states, value);
  if (flap !== undefined) applied.flap(flap);

  let last: readonly LinkCounters[] | null = null;
  return {
    kind: "done",
    value: record,
    undo: async () => {
      // If the counters cannot be read, the fault is undone anyway and there is no evidence.
      last ??= await read().catch(() => before);
      await applied.undo();
    },
    evidence: async () => {
      const after = last ?? (await read());
      const gained = (link: LinkName, [counter]: Count): number =>
        readCounter(after, link, counter) - readCounter(before, link, counter);
      const total = (count: Count): number => sumBy(links, (link) => gained(link, count));
      const shown = [...counts, ...otherCounts.filter((count) => total(count) > 0)];
      const affected = links.filter((link) => shown.some((count) => gained(link, count) > 0));

      const totals = shown.map((count) => `${total(count)} ${count[1]}`).join(", ");
      const where = `on ${affected.length} of ${links.length} links${formatLinks(affected)}`;
      const ending = remark === undefined ? "" : `; ${remark}`;
      return {
        effective: affected.length > 0,
        evidence: `${totals} ${where}${applied.describeFlapping()}${ending}`,
      };
    },
  };
}

const readCounter = (
  counters: readonly LinkCounters[],
  { from, to }: LinkName,
  counter: keyof LinkCounters,
): number => Number(counters.find((link) => link.from === from && link.to === to)?.[counter] ?? 0);

/** The evidence names at most this many links. */
const LINKS_SHOWN = 6;

function formatLinks(links: readonly LinkName[]): string {
  if (links.length === 0) return "";

  const names = links.slice(0, LINKS_SHOWN).map(({ from, to }) => `${from} > ${to}`);
  if (links.length > LINKS_SHOWN) names.push("...");
  return ` (${names.join(", ")})`;
}
