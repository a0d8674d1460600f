/** Chooses the setting that a sweep recommends, and says why. Pure. */

import { groupBy, partition, sortBy, sumBy } from "es-toolkit";
import { formatCount, formatList } from "../../../checker/base/text.js";
import type { Validity } from "../../../checker/verdict.js";
import { LOST, STALE } from "../../result/diagnosis/scorecard.js";
import { failsLess, isFaster } from "./figures.js";
import {
  explainFlaws,
  type Flaw,
  findNeeded,
  isGuaranteed,
  LINEARIZABLE,
  type Property,
  type SettingSummary,
} from "./rows.js";

export interface Recommendation {
  /**
   * Decides the exit code. Valid: a setting is named, and the sweep has run to its end. Invalid: there
   * is evidence against every setting. Unknown: the runs cannot decide.
   */
  readonly status: Validity;
  /** The index of the best valid setting, or null if there is none. */
  readonly setting: number | null;
  /** If no setting is valid: the index of the one that comes closest, unless none has run. */
  readonly closest?: number;
  /** The folder of a run whose report tells the story against that setting, if there is one. */
  readonly story?: string;
  /** Whether theory or the definition promises that it meets the goal. */
  readonly isGuaranteed: boolean;
  readonly title: string;
  /** The first sentence is the reason. */
  readonly sentences: readonly string[];
}

/**
 * Answers "which setting should I use?". Only valid settings are candidates. One in which merely
 * nothing was seen is never called safe.
 */
export function recommendSetting(
  settings: readonly SettingSummary[],
  interrupted: boolean,
): Recommendation {
  const expected = settings.map(listGoal).find(({ length }) => length > 0) ?? [];
  const goal =
    formatList(expected.map(({ name }) => WISHES.get(name) ?? name)) || "what is expected";
  const valid = settings.filter(({ status }) => status === "valid");
  const [chosen] = listBest(valid, settings);
  if (chosen === undefined) return explainNone(settings, goal);

  const isProven = countUnproven(chosen, settings) === 0;
  const meaning = chosen.meaning === "" ? "" : ` (${chosen.meaning})`;
  const name = settings.length === 1 ? "It" : chosen.name + meaning;
  const guarantees = new Set(listGoal(chosen).flatMap(({ guarantee }) => guarantee ?? []));
  const rivals = settings.filter((one) => one !== chosen && one.status !== "invalid" && one.write);
  const alike = rivals.filter((one) => listBest([chosen, one], settings).length === 2);
  const others = formatList(alike.map((one) => one.name));
  const sentences = [
    isProven
      ? `${name} ${guarantees.size > 0 ? `guarantees ${goal}: ${[...guarantees].join(", and ")}` : `met ${goal}`}.`
      : `${name} is the best setting that no run has refuted, which does not make it safe.`,
    isProven && chosen.assumes,
    ...explainChoice(chosen, narrowDown(valid, settings), isProven ? `guarantee ${goal}` : null),
    ...explainLacks(chosen, settings, isProven),
    alike.length > 0 && `No difference in speed from ${others} was measured beyond the spread.`,
    interrupted && "The sweep was interrupted, so this may still be refuted.",
    ...explainSettings(settings.filter(needsReason)),
  ];
  return {
    status: interrupted ? "unknown" : "valid",
    setting: settings.indexOf(chosen),
    isGuaranteed: isProven,
    title: isProven
      ? `Use ${chosen.name}`
      : `Try ${chosen.name}, but no setting is known to guarantee ${goal}`,
    sentences: sentences.filter((text) => typeof text === "string"),
  };
}

const countUnproven = (setting: SettingSummary, all: readonly SettingSummary[]): number =>
  listGoal(setting).filter((one) => findNeeded(one) !== "limit" && !isGuaranteed(one, all)).length;

/** The table shows why a setting is invalid, unless the reason is a crash or another promise. */
const needsReason = (setting: SettingSummary): boolean =>
  setting.hasFailed || listGoal(setting).every(({ status }) => status !== "invalid");

/** A setting that needs a certain node comes after all that need none. */
const rateSurvival = ({ survives }: SettingSummary): number =>
  (survives?.count ?? 0) / (survives?.except ? 1000 : 1);

const sumLatencies = ({ read, write }: SettingSummary): number =>
  (read?.p50.ms ?? 0) + (write?.p50.ms ?? Infinity);

type IsBetter = (one: SettingSummary, other: SettingSummary) => boolean;

/**
 * The best of the candidates, and those that do not differ from it. What they guarantee comes first, then
 * the requests that fail without faults, the nodes that may be down, and the speed. Chance decides nothing:
 * of those that are left, the first has the fewest failed requests, or else is the first of the sweep.
 */
export function listBest(
  candidates: readonly SettingSummary[],
  all: readonly SettingSummary[],
): readonly SettingSummary[] {
  return sortBy(narrowDown(candidates, all).at(-1)!.kept, [({ requests }) => requests.failed]);
}

/** What one criterion has made of the settings that the earlier ones had left. */
interface Round {
  readonly criterion: "guarantees" | "failures" | "survival" | "measured" | "speed";
  readonly kept: readonly SettingSummary[];
  readonly dropped: readonly SettingSummary[];
}

function narrowDown(
  candidates: readonly SettingSummary[],
  all: readonly SettingSummary[],
): readonly Round[] {
  const criteria: readonly (readonly [Round["criterion"], IsBetter])[] = [
    ["guarantees", (one, other) => countUnproven(one, all) < countUnproven(other, all)],
    ["failures", (one, other) => failsLess(one.requests, other.requests)],
    ["survival", (one, other) => rateSurvival(one) > rateSurvival(other)],
    ["measured", (one, other) => one.write !== null && other.write === null],
    [
      "speed",
      (one, other) =>
        sumLatencies(one) < sumLatencies(other) &&
        (isFaster(one.write, other.write) || isFaster(one.read, other.read)),
    ],
  ];

  const rounds: Round[] = [];
  for (const [criterion, isBetter] of criteria) {
    const left = rounds.at(-1)?.kept ?? candidates;
    const [dropped, kept] = partition(left, (one) => left.some((other) => isBetter(other, one)));
    rounds.push({ criterion, kept, dropped });
  }
  return rounds;
}

/**
 * A sentence for each fact that has put the chosen setting before another valid one.
 * @param guarantee what it has in common with the others of the first round, or null if nothing is guaranteed
 */
function explainChoice(
  chosen: SettingSummary,
  rounds: readonly Round[],
  guarantee: string | null,
): readonly string[] {
  const name = (some: readonly SettingSummary[]): string => formatList(some.map((one) => one.name));
  const equals = rounds[0]!.kept;

  const describe = ({ criterion, kept, dropped }: Round): string => {
    if (criterion === "guarantees") return `Less of that is guaranteed with ${name(dropped)}.`;
    if (criterion === "failures") {
      return `Without faults, more requests failed with ${name(dropped)}.`;
    }
    if (criterion === "measured") return `No write was timed with ${name(dropped)}.`;
    if (criterion === "speed") {
      return `Without faults, ${name(dropped)} ${dropped.length === 1 ? "was" : "were"} slower.`;
    }

    const { count } = chosen.survives!;
    const rivals = kept.length + dropped.length;
    const among =
      guarantee !== null && rivals === equals.length
        ? `Of the ${rivals} valid settings that ${guarantee}`
        : `Of the best ${rivals} settings`;
    const others = kept.filter((one) => one !== chosen).map((one) => one.name);
    const who =
      others.length === 0
        ? "it is the only one that was"
        : `only ${formatList(["it", ...others])} were`;
    const needsNone = dropped.some(({ survives }) => (survives?.count ?? 0) >= count);
    return `${among}, ${who} seen to survive ${formatCount(count, "node")} down${needsNone ? " without needing a certain node" : ""}.`;
  };
  return rounds.filter(({ dropped }) => dropped.length > 0).map(describe);
}

/** Says what the chosen setting does not give: what a run has refuted, and what nothing guarantees. */
function explainLacks(
  { properties }: SettingSummary,
  all: readonly SettingSummary[],
  isProven: boolean,
): readonly string[] {
  const main = properties.filter(({ name }) => name === LINEARIZABLE || WISHES.has(name));
  const refuted = main
    .filter(({ status }) => status === "invalid")
    .map(({ name }) => (name === LINEARIZABLE ? "is not linearizable" : `has ${name}`));
  const open = main
    .filter((one) => isProven && one.status !== "invalid" && !isGuaranteed(one, all))
    .map(({ name }) => WISHES.get(name) ?? "linearizability");
  return [
    ...(refuted.length > 0 ? [`It ${formatList(refuted)}, as its runs have shown.`] : []),
    ...(open.length > 0 ? [`It is not known to guarantee ${formatList(open)}.`] : []),
  ];
}

/** Says what each setting lacks, and which comes closest. What all of them lack is said once. */
function explainNone(settings: readonly SettingSummary[], goal: string): Recommendation {
  const tested = settings.filter(
    ({ properties, flaws }) => flaws.length > 0 || properties.some(({ answer }) => answer !== "?"),
  );
  const isShared = ({ name }: Flaw): boolean =>
    tested.length > 1 && tested.every(({ flaws }) => flaws.some((flaw) => flaw.name === name));
  const shared = tested[0]?.flaws.filter(isShared) ?? [];
  const remaining = settings.map((one) => {
    const own = one.flaws.filter((flaw) => !isShared(flaw));
    return one.flaws.length === 0 ? one : { ...one, because: explainFlaws(own) };
  });

  const [closest] = listBest(keepLeast(keepLeast(tested, weighFlaws), sumShares), settings);
  const isRefuted = settings.every(({ status }) => status === "invalid");
  const title = settings.some(needsReason) ? "No setting is valid" : `No setting gives ${goal}`;
  const every = tested.length < settings.length ? "Every setting that ran" : "Every setting";
  return {
    status: isRefuted ? "invalid" : "unknown",
    setting: null,
    closest: closest && settings.indexOf(closest),
    story: closest?.flaws.find(({ example }) => example)?.example,
    isGuaranteed: false,
    title: isRefuted ? title : "No recommendation",
    sentences: [
      ...explainShared(shared, every),
      ...explainSettings(remaining, shared.length > 0),
      ...(closest && settings.length > 1 ? [describeClosest(closest)] : []),
      ...(closest ? adviseOnLess(closest) : []),
    ],
  };
}

function keepLeast(
  settings: readonly SettingSummary[],
  measure: (setting: SettingSummary) => number,
): readonly SettingSummary[] {
  const least = Math.min(...settings.map(measure));
  return settings.filter((one) => measure(one) === least);
}

/** If all settings have stale reads, the one that waits for the fewest nodes must not win by its speed. */
const sumShares = ({ flaws }: SettingSummary): number => sumBy(flaws, ({ share = 0 }) => share);

/** Linearizability counts for less, because a setting with stale reads lacks that too. */
const weighFlaws = ({ flaws }: SettingSummary): number =>
  sumBy(flaws, ({ name }) => (name === LINEARIZABLE ? 0.5 : 1));

/** A crash is a bug with any setting. A violation is one only if some of the settings should prevent it. */
function explainShared(shared: readonly Flaw[], every: string): readonly string[] {
  const failures = shared.flatMap(({ failure }) => failure ?? []);
  const names = shared.filter(({ failure }) => !failure).map(({ name }) => `"${name}"`);
  const ofProperties = `${every} violated ${formatList(names)}. If one of them should prevent that, it is a bug of the store.`;
  return [
    ...failures.map(
      (failure) => `${every} has the same failure, which is a bug of the store: ${failure}`,
    ),
    ...(names.length > 0 ? [ofProperties] : []),
  ];
}

const describeClosest = ({ name, flaws }: SettingSummary): string =>
  flaws.length === 0
    ? `${name} comes closest: no run of it violated what is expected.`
    : `${name} comes closest, by the kinds of its violations and by how often they showed.`;

/** The checks that `--expect` takes by their names, and that every table of registers has. */
const PLAIN_CHECKS = ["fresh", "durable", "converges"];

/** Names what could be expected instead. Nothing excuses a crash. */
function adviseOnLess({ name, status, hasFailed, properties }: SettingSummary): readonly string[] {
  const kept = PLAIN_CHECKS.filter((check) =>
    properties.some(
      (one) => one.checker === check && one.status !== "invalid" && one.answer !== "?",
    ),
  );
  if (status !== "invalid" || hasFailed || kept.length === 0) return [];

  const isOpen = properties.some(
    (one) => kept.includes(one.checker ?? "") && one.status === "unknown",
  );
  const doubt = isOpen ? " That was not tested to the end, and may still be refuted." : "";
  return [
    `To ask only for what no run with ${name} has violated, use --expect ${kept.join()}.${doubt}`,
  ];
}

/**
 * Adds that the store may not read the `undeclared` variables that the sweep has varied. If no setting
 * has behaved differently, all of them may be the same, so none is recommended.
 */
export function doubtUndeclared(
  recommendation: Recommendation,
  settings: readonly SettingSummary[],
  undeclared: readonly string[],
): Recommendation {
  if (undeclared.length === 0) return recommendation;

  const doubt = `The definition does not name ${formatList(undeclared)}, so the store may have run with its own values in every row.`;
  const advice = `Write {${undeclared[0]}} where its value belongs, or list it under "env" if the store reads that variable.`;
  const areAlike =
    settings.every(({ status }) => status === "valid") &&
    listBest(settings, settings).length === settings.length;
  if (!areAlike) {
    return { ...recommendation, sentences: [...recommendation.sentences, doubt, advice] };
  }
  return {
    status: "unknown",
    setting: null,
    isGuaranteed: false,
    title: "No recommendation",
    sentences: ["No setting behaved differently from the others.", doubt, advice],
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

/** The properties that are named after their violation, by what a user wants of them. */
export const WISHES = new Map([
  [STALE, "fresh reads"],
  [LOST, "durable writes"],
]);

/** Says once for each reason which settings it keeps from being valid. */
function explainSettings(settings: readonly SettingSummary[], isFurther = false): string[] {
  const explained = settings.filter(({ because }) => because !== "");
  return Object.entries(groupBy(explained, ({ because }) => because)).map(([reason, own]) => {
    const invalid = isFurther ? "Besides," : "Invalid";
    const verdict = own[0]!.status === "invalid" ? invalid : "No verdict";
    return `${verdict} with ${formatList(own.map(({ name }) => name))}: ${reason}`;
  });
}
