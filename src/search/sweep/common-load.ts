/**
 * Gives the measurements of a sweep the same light load. If each found its own, a busy moment would
 * give one setting fewer requests than another, and so shorter latencies.
 */

import { omitBy } from "es-toolkit";
import type { Setting } from "../../config/axes.js";
import type { Measurements } from "../../core/observer.js";
import type { ResolvedTest } from "../../core/resolved-test.js";
import { findHighestRate } from "../../run/rate.js";

/** Settings that differ only in quorums and in settings of their database get the same load. */
const nameGroup = (values: Setting): string =>
  JSON.stringify(omitBy(values, (_, field) => /^set |Quorum$/.test(field)));

export class CommonLoad {
  /** What the first measured cluster of each group has sustained. */
  readonly #sustained = new Map<string, number | null>();

  /** Keeps what a run with a light load has found out, if it is the first of its group. */
  note(values: Setting, { baseline }: Measurements): void {
    const group = nameGroup(values);
    if (baseline && !this.#sustained.has(group)) this.#sustained.set(group, baseline.rate);
  }

  /** Gives a test with a light load the rate of its group, and the baseline that keeps it at that rate. */
  fit(values: Setting, resolved: ResolvedTest): Measurements & { readonly resolved: ResolvedTest } {
    const { test } = resolved;
    const sustained = this.#sustained.get(nameGroup(values));
    if (!test.nemesis.lightLoad || test.rate === null || sustained === undefined) {
      return { resolved };
    }

    const rate = Math.min(test.rate, findHighestRate(test, sustained ?? Infinity));
    return {
      resolved: { ...resolved, test: { ...test, rate } },
      baseline: { rate: sustained, leader: null },
    };
  }
}
