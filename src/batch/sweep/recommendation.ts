/**
 * Answers "which setting should I use?", once for all faults of a sweep. Pure.
 *
 * Settings that guarantee what is expected come first, then those that are about as available as the best of them, and of
 * these the fastest. One whose run was invalid is never recommended. A setting in which nothing was seen is named only if none is guaranteed, and is never called safe.
 */

import { formatList, formatPercent } from "../../../checker/base/text.js";
import { formatLatency } from "../../../checker/run/performance-text.js";
import { LOST, type Property, STALE } from "./properties.js";
import type { SettingSummary, SweepSummary } from "./summary.js";
import { formatAvailability } from "./sweep-text.js";

export interface Recommendation {
  /** Index of the setting that is guaranteed to do what is expected; null: there is none. */
  readonly setting: number | null;
  /** If there is none: the best one that showed no violation. */
  readonly unproven: number | null;
  /** The best of the settings that were clearly more available; null: none was. */
  readonly alternative: number | null;
  readonly title: string;
  readonly sentences: readonly string[];
}

/** The content of `sweep.json`. */
export interface SweepReport extends SweepSummary {
  readonly recommendation: Recommendation;
}

/** Smaller differences of availability, and smaller ratios of latency, are chance. */
const AVAILABILITY_MARGIN = 0.02;
const SLOWER = 1.1;

export function recommendSetting({ settings, faults, finished, planned }: SweepSummary): Recommendation {
  const working = settings.filter(({ works }) => works);
  const intact = working.filter(
    (one) => one.invalid === null && count(one, "violated") + count(one, "not measured") === 0,
  );
  const chosen = chooseBest(keepLeast(intact, (one) => count(one, "not seen")));
  const goal = describeGoal(settings[0]);
  const notes = [
    ...describeUnequalLoad(settings),
    ...(finished < planned ? [`Only ${finished} of ${planned} runs have a result.`] : []),
    ...(faults.length === 0
      ? [
          "No fault was injected, so availability and lost writes were not put to the test: add --nemesis partition,kill.",
        ]
      : []),
  ];
  if (chosen === undefined) {
    const least = chooseBest(
      keepLeast(
        keepLeast(working, (one) => count(one, "violated")),
        sumAmounts,
      ),
    );
    const isViolated = working.length > 0 && working.every((one) => count(one, "violated") > 0);
    const isInvalid = working.length > 0 && working.every((one) => one.invalid !== null);
    const [problem] = settings.flatMap(({ problems }) => problems);
    return {
      setting: null,
      unproven: null,
      alternative: null,
      title: isViolated ? `No setting gives ${goal}` : isInvalid ? "No setting is valid" : "No recommendation",
      sentences: [
        least === undefined
          ? `No setting completed its runs with successful reads and writes and without a crash${problem === undefined ? "." : `: ${problem}`}`
          : `${nameOf(least)} comes closest: ${describeRisks(least)}.`,
        ...(isInvalid && !isViolated ? ["If that is acceptable, ask for less, such as --expect fresh,durable."] : []),
        ...notes,
      ],
    };
  }
  const isGuaranteed = count(chosen, "not seen") === 0;
  const others = working.filter((one) => availabilityOf(one) > availabilityOf(chosen) + AVAILABILITY_MARGIN);
  const mostAvailable = keepMostAvailable(others);
  const alternative = chooseBest(
    keepLeast(
      keepLeast(mostAvailable, (one) => count(one, "violated") + sumAmounts(one)),
      (one) => count(one, "not seen"),
    ),
  );
  const index = settings.indexOf(chosen);
  return {
    setting: isGuaranteed ? index : null,
    unproven: isGuaranteed ? null : index,
    alternative: alternative === undefined ? null : settings.indexOf(alternative),
    title: isGuaranteed ? `Use ${chosen.name}` : `No setting guarantees ${goal}`,
    sentences: [
      isGuaranteed
        ? describeGuarantees(chosen)
        : `${nameOf(chosen)} is the best setting in which no violation of that was seen, which does not make it safe: ${describeRisks(chosen)}.`,
      ...chosen.properties
        .filter(({ isExpected, state }) => !isExpected && state === "violated")
        .map(({ name, text }) => `It has a violation that was not part of the question: ${name} (${text}).`),
      ...chosen.problems.slice(0, 1).map((problem) => `One of its runs is inconclusive: ${problem}`),
      describeCost(chosen, working, faults),
      ...(faults.length === 0 || settings.length < 2
        ? []
        : alternative === undefined
          ? ["No setting was clearly more available."]
          : [
              `${nameOf(alternative)} was more available: ${describeAvailability(alternative)}, but ${describeRisks(alternative)}.`,
            ]),
      ...notes,
    ],
  };
}

const expectedOf = ({ properties }: SettingSummary): readonly Property[] => properties.filter((one) => one.isExpected);

const count = (setting: SettingSummary, state: Property["state"]): number =>
  expectedOf(setting).filter((one) => one.state === state).length;

/** A lost write weighs as much as all reads being stale. */
const sumAmounts = (setting: SettingSummary): number =>
  expectedOf(setting).reduce((sum, { amount }) => sum + (amount ?? 0), 0);

/** An application needs both reads and writes, and an unused kind is not missed. */
const availabilityOf = ({ read, write }: SettingSummary): number =>
  Math.min(read.availability ?? write.availability ?? 0, write.availability ?? 0);

/** The time for a read and a write. */
const latencyOf = ({ read, write }: SettingSummary): number =>
  (read.latency?.p50.ms ?? 0) + (write.latency?.p50.ms ?? Number.POSITIVE_INFINITY);

function keepLeast(
  settings: readonly SettingSummary[],
  measure: (setting: SettingSummary) => number,
  margin = 0,
): readonly SettingSummary[] {
  const least = Math.min(...settings.map(measure));
  return settings.filter((one) => measure(one) <= least + margin);
}

const keepMostAvailable = (settings: readonly SettingSummary[]): readonly SettingSummary[] =>
  keepLeast(settings, (one) => -availabilityOf(one), AVAILABILITY_MARGIN);

const chooseBest = (settings: readonly SettingSummary[]): SettingSummary | undefined =>
  keepLeast(keepMostAvailable(settings), latencyOf)[0];

const nameOf = ({ name, meaning }: SettingSummary): string => (meaning === "" ? name : `${name} (${meaning})`);

const describeWish = ({ name }: Property): string =>
  name === STALE ? "fresh reads" : name === LOST ? "durable writes" : name;

const describeGoal = (setting: SettingSummary | undefined): string =>
  formatList((setting === undefined ? [] : expectedOf(setting)).map(describeWish)) || "anything";

function describeGuarantees(setting: SettingSummary): string {
  const guaranteed = expectedOf(setting).filter(({ state }) => state === "guaranteed");
  const met = expectedOf(setting).filter(({ state }) => state === "met");
  const parts = [...new Set(guaranteed.map(({ detail }) => detail))].map(
    (reason) => `${formatList(guaranteed.filter(({ detail }) => detail === reason).map(describeWish))} (${reason})`,
  );
  const claims = [
    ...(parts.length === 0 ? [] : [`guarantees ${formatList(parts)}`]),
    ...(met.length === 0 ? [] : [`met ${formatList(met.map(describeWish))} in every run`]),
  ];
  return `${nameOf(setting)} ${claims.join(", and ")}.`;
}

/** What is expected and not guaranteed. */
function describeRisks(setting: SettingSummary): string {
  const risks = expectedOf(setting).flatMap(({ name, state, text }) => {
    if (state === "guaranteed" || state === "met") return [];
    if (state === "not measured") return `${name} could not be measured`;
    const isCount = name === STALE || name === LOST;
    if (state === "not seen") return `${isCount ? name : `violations of ${name}`} are not ruled out (${text})`;
    return name === STALE ? `${text} were stale` : name === LOST ? `it lost ${text}` : `${name} was violated ${text}`;
  });
  return formatList(risks) || (setting.invalid === null ? "it is slower" : `a run was invalid (${setting.invalid})`);
}

function describeAvailability({ read, write }: SettingSummary): string {
  const [writes, reads] = [write, read].map(formatAvailability);
  if (writes === null) return "availability was not measured";
  if (writes === reads) return `reads and writes were available ${writes} of the time`;
  return `writes were available ${writes} of the time${reads === null ? "" : `, and reads ${reads}`}`;
}

/** A setting whose clients are busy sends less, which flatters its latency. */
function describeUnequalLoad(settings: readonly SettingSummary[]): readonly string[] {
  const sentBy = ({ read, write }: SettingSummary): number => Math.min(read.sent ?? 1, write.sent ?? 1);
  const [least, most] = [keepLeast(settings, sentBy)[0], keepLeast(settings, (one) => -sentBy(one))[0]];
  const lists = new Set(
    settings.filter(({ runs }) => runs > 0).map(({ trials }) => trials.map(({ name }) => name).join()),
  );
  return [
    ...(least === undefined || most === undefined || SLOWER * sentBy(least) >= sentBy(most)
      ? []
      : [
          `The settings did not get the same load: outside faults, ${formatPercent(sentBy(least))} of the due operations were sent with ${least.name}, ` +
            `and ${formatPercent(sentBy(most))} with ${most.name}. Lower --rate, or add --clients.`,
        ]),
    ...(lists.size < 2
      ? []
      : [
          "The settings differ in their nodes, leaders or failover times, and so did not get the same trials: name them with --trials.",
        ]),
  ];
}

function describeCost(chosen: SettingSummary, all: readonly SettingSummary[], faults: readonly string[]): string {
  const [fastest = chosen] = keepLeast(all, latencyOf);
  const times = (["write", "read"] as const).flatMap((kind) => {
    const [own, other] = [chosen[kind].latency?.p50, fastest[kind].latency?.p50];
    if (own === undefined) return [];
    const isSlower = other !== undefined && !other.isLowerBound && own.ms > other.ms * SLOWER;
    return `a ${kind} takes ${formatLatency(own)}${isSlower ? ` (${formatLatency(other)} with ${fastest.name})` : ""}`;
  });
  const during = faults.length === 0 ? "" : ` During ${formatList(faults, "or")}, ${describeAvailability(chosen)}.`;
  return `${times.length === 0 ? "Its latency was not measured." : `Its cost: in the median, ${formatList(times)}.`}${during}`;
}
