/**
 * Defines the types of cycles (G0, G1c, G-single, ...): the allowed edges, the required edges, and the arrangement of
 * anti-dependencies.
 *
 * A history with a cycle of one type usually has others as well. The order of the search and the implications between
 * anomalies select the most informative ones.
 */

import { ANTI_DEPENDENCIES, PREDICATES, PROCESS, REALTIME, RW, WR, WRP, WW, WWP } from "./edges.js";

export interface CycleSpec {
  readonly type: string;
  /** Allowed kinds other than anti-dependencies. */
  readonly plain: number;
  /** Allowed anti-dependencies. */
  readonly anti: number;
  /** none: no anti-dependency; one: exactly one; nonadjacent: two or more, never two in a row; any: two or more. */
  readonly mode: "none" | "one" | "nonadjacent" | "any";
  /** Each of these sets must have at least one edge in the cycle. */
  readonly required: readonly number[];
}

const SUFFIXES = { "": 0, "-process": PROCESS, "-realtime": REALTIME } as const;
const ITEM = WW | WR;
const ALL = WW | WR | WWP | WRP;

/** The kinds of cycles, the gravest first. */
export const BASES: readonly CycleSpec[] = [
  { type: "G0", plain: WW | WWP, anti: 0, mode: "none", required: [] },
  { type: "G1c", plain: ALL, anti: 0, mode: "none", required: [WR | WRP] },
  { type: "G-single-item", plain: ITEM, anti: RW, mode: "one", required: [] },
  { type: "G-single", plain: ALL, anti: ANTI_DEPENDENCIES, mode: "one", required: [PREDICATES] },
  { type: "G-nonadjacent-item", plain: ITEM, anti: RW, mode: "nonadjacent", required: [] },
  { type: "G-nonadjacent", plain: ALL, anti: ANTI_DEPENDENCIES, mode: "nonadjacent", required: [PREDICATES] },
  { type: "G2-item", plain: ITEM, anti: RW, mode: "any", required: [] },
  { type: "G2", plain: ALL, anti: ANTI_DEPENDENCIES, mode: "any", required: [PREDICATES] },
];

const specs = new Map<string, CycleSpec>();
for (const base of BASES) {
  for (const [suffix, kind] of Object.entries(SUFFIXES)) {
    const required = kind === 0 ? base.required : [...base.required, kind];
    specs.set(base.type + suffix, { ...base, type: base.type + suffix, plain: base.plain | kind, required });
  }
}

/** The most informative types first, as in Elle. Types that an earlier finding implies are not searched. */
const ORDER = [
  "G-single-item G0 G-nonadjacent-item G-single-item-process G1c G-nonadjacent-item-process G-single",
  "G-single-item-realtime G2-item G-nonadjacent G-nonadjacent-item-realtime G2 G0-process G1c-process G-single-process",
  "G2-item-process G-nonadjacent-process G2-process G0-realtime G1c-realtime G-single-realtime G2-item-realtime",
  "G-nonadjacent-realtime G2-realtime",
]
  .join(" ")
  .split(" ");

export const CYCLE_SPECS: readonly CycleSpec[] = ORDER.flatMap((type) => specs.get(type) ?? []);
