/** Chooses the setting that a sweep recommends, and says why. Pure. */

import { groupBy, sortBy } from "es-toolkit";
import { formatList } from "../../checker/base/text.js";
import { quantile, sortNumbers } from "../../checker/quantile.js";
import type { Validity } from "../../checker/verdict.js";
import { LOST, STALE } from "../diagnosis/scorecard.js";
import type { Speed } from "../search/records.js";
import { findNeeded, isGuaranteed, type Property, type SettingSummary } from "./rows.js";

export interface Recommendation {
  /**
   * Decides the exit code. Valid: a setting is named, and the sweep has run to its end. Invalid: there
   * is evidence against every setting. Unknown: the runs cannot decide.
   */
  readonly status: Validity;
  /** The index of the best valid setting, or null if there is none. */
  readonly setting: number | null;
  /** Whether theory or the definition promises that it meets the goal. */
  readonly isGuaranteed: boolean;
  readonly title: string;
  /** The first sentence is the reason. */
  readonly sentences: readonly string[];
}

/**
 * Answers "which setting should I use?". Only valid settings are candidates. Those that guarantee the
 * goal come first, then those that survive the most failures, and of these the fastest. One in which
 * merely nothing was seen is never called safe.
 */
export function recommendSetting(
  settings: readonly SettingSummary[],
  interrupted: boolean,
): Recommendation {
  const listUnproven = (setting: SettingSummary): readonly Property[] =>
    listGoal(setting).filter((one) => findNeeded(one) !== "limit" && !isGuaranteed(one, settings));

  const ranks = settings
    .filter(({ status }) => status === "valid")
    .map((one) => ({
      one,
      unproven: listUnproven(one).length,
      // A setting that needs a certain node comes after all that need none.
      failures: -(one.survives?.count ?? 0) / (one.survives?.except ? 1000 : 1),
      ms: (one.read?.p50.ms ?? 0) + (one.write?.p50.ms ?? Infinity),
    }));
  const [best, ...others] = sortBy(ranks, ["unproven", "failures", "ms"]);
  const expected = settings.map(listGoal).find(({ length }) => length > 0) ?? [];
  const goal =
    formatList(expected.map(({ name }) => WISHES.get(name) ?? name)) || "what is expected";

  // The table shows why a setting is invalid, unless the reason is a crash or another promise.
  const reasons = explainSettings(
    settings.filter(
      (one) => one.hasFailed || listGoal(one).every(({ status }) => status !== "invalid"),
    ),
  );
  if (best === undefined) {
    const isRefuted = settings.every(({ status }) => status === "invalid");
    const title = reasons.length === 0 ? `No setting gives ${goal}` : "No setting is valid";
    const hasViolation = settings.some(
      ({ status, hasFailed }) => status === "invalid" && !hasFailed,
    );
    const advice = hasViolation ? ["To ask for less, name what you need with --expect."] : [];
    return {
      status: isRefuted ? "invalid" : "unknown",
      setting: null,
      isGuaranteed: false,
      title: isRefuted ? title : "No recommendation",
      sentences: [...explainSettings(settings), ...advice],
    };
  }

  const { one: chosen } = best;
  const isProven = best.unproven === 0;
  const meaning = chosen.meaning === "" ? "" : ` (${chosen.meaning})`;
  const name = settings.length === 1 ? "It" : chosen.name + meaning;
  const guarantees = new Set(listGoal(chosen).flatMap(({ guarantee }) => guarantee ?? []));
  const rivals = others.filter(
    ({ unproven, failures }) => unproven === best.unproven && failures === best.failures,
  );
  const alike = rivals.filter(({ one }) => !isFaster(chosen, one)).map(({ one }) => one.name);
  const sentences = [
    isProven
      ? `${name} ${guarantees.size > 0 ? `guarantees ${goal}: ${[...guarantees].join(", and ")}` : `met ${goal}`}.`
      : `${name} is the best setting in which no violation of that was seen, which does not make it safe.`,
    isProven && chosen.assumes,
    alike.length > 0 &&
      `No clear difference in speed from ${formatList(alike)} was measured; try a longer --time-limit.`,
    interrupted && "The sweep was interrupted, so this may still be refuted.",
    ...reasons,
  ];
  return {
    status: interrupted ? "unknown" : "valid",
    setting: settings.indexOf(chosen),
    isGuaranteed: isProven,
    title: isProven
      ? `Use ${chosen.name}`
      : `Try ${chosen.name}, but no setting guarantees ${goal}`,
    sentences: sentences.filter((text) => typeof text === "string"),
  };
}

/** What a part that is missing has found could refute any setting. `gaps` say what is wrong with the parts. */
export const withholdRecommendation = (gaps: readonly string[]): Recommendation => ({
  status: "unknown",
  setting: null,
  isGuaranteed: false,
  title: "No recommendation",
  sentences: gaps.map((gap) => `The parts are not one whole sweep: ${gap}.`),
});

const listGoal = ({ properties }: SettingSummary): readonly Property[] =>
  properties.filter(({ isExpected }) => isExpected);

const WISHES = new Map([
  [STALE, "fresh reads"],
  [LOST, "durable writes"],
]);

/** Says once for each reason which settings it keeps from being valid. */
function explainSettings(settings: readonly SettingSummary[]): string[] {
  const explained = settings.filter(({ because }) => because !== "");
  return Object.entries(groupBy(explained, ({ because }) => because)).map(([reason, own]) => {
    const verdict = own[0]!.status === "invalid" ? "Invalid" : "No verdict";
    return `${verdict} with ${formatList(own.map(({ name }) => name))}: ${reason}`;
  });
}

/** Whether the reads or the writes of `one` are faster than those of `other` by more than chance. */
const isFaster = (one: SettingSummary, other: SettingSummary): boolean =>
  (["read", "write"] as const).some(
    (kind) => boundMedian(one[kind], 1) < boundMedian(other[kind], -1),
  );

/**
 * The upper or the lower bound of a median, in ms. Whatever the distribution, the true median lies
 * within √n ranks of the median of n samples in 19 of 20 cases. Without samples it is not a number.
 */
function boundMedian(speed: Speed | null, side: 1 | -1): number {
  const sorted = sortNumbers(speed?.mediansMs ?? []);
  return sorted.length < 5 ? Number.NaN : quantile(sorted, 0.5 + side / Math.sqrt(sorted.length));
}
