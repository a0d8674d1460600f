/**
 * Answers "which setting should I use?", once for all faults of a sweep. Pure.
 *
 * Settings that guarantee what is expected come first, then those that survive the most trials, and
 * of these the fastest. One whose run was invalid is never recommended. A setting in which nothing
 * was seen is named only if none is guaranteed, and is never called safe.
 */

import { formatCount, formatList, formatPercent } from "../../../checker/base/text.js";
import type { Validity } from "../../../checker/verdict.js";
import { LOST, STALE } from "../../diagnosis/scorecard.js";
import { formatProperty, measureHarm, type Property } from "./properties.js";
import type { SettingSummary, SweepSummary } from "./summary.js";

export interface Recommendation {
  /**
   * Decides the exit code. Valid: a setting is named, and all its runs were valid. Invalid: there
   * is evidence against every setting. Unknown: the runs cannot decide.
   */
  readonly status: Validity;
  /** Index of the setting that is guaranteed to do what is expected; null: there is none. */
  readonly setting: number | null;
  /** If no setting is guaranteed, the index of the best one that showed no violation. */
  readonly unproven: number | null;
  readonly title: string;
  /** The first sentence is the reason. The page has them all. */
  readonly sentences: readonly string[];
  /** The one further sentence that matters most, for the terminal. */
  readonly caveat: string | null;
}

/** The content of `sweep.json`. */
export interface SweepReport extends SweepSummary {
  readonly recommendation: Recommendation;
}

/** Smaller ratios between the loads of two settings are chance. */
const UNEQUAL_LOAD = 1.1;

export function recommendSetting(summary: SweepSummary): Recommendation {
  const { settings, finished, planned } = summary;
  const working = settings.filter(({ works }) => works);
  const intact = working.filter(
    (one) =>
      one.invalid === null &&
      countExpected(one, "violated") + countExpected(one, "not measured") === 0,
  );
  const candidates = keepLeast(intact, (one) => countExpected(one, "not seen"));
  const chosen = chooseBest(candidates);
  if (chosen === undefined) return recommendNone(summary);

  const goal = describeGoal(settings[0]);
  const isGuaranteed = countExpected(chosen, "not seen") === 0;
  const sentences = [
    isGuaranteed
      ? describeGuarantees(chosen)
      : `${nameOf(chosen)} is the best setting in which no violation of that was seen, which does not make it safe: ${describeRisks(chosen)}.`,
  ];
  if (isGuaranteed && chosen.assumes !== null) sentences.push(chosen.assumes);
  if (candidates.length > 1) {
    const among = chosen.trials.length === 0 ? "" : " among those that survive the most failures";
    sentences.push(
      `${candidates.length} settings meet the goal equally well. This one is the fastest${among}.`,
    );
  }
  for (const property of chosen.properties) {
    if (property.isExpected || property.state !== "violated") continue;
    sentences.push(
      `It fails "${describeWish(property)}", which you did not ask for: ${describeFinding(property)}.`,
    );
  }

  const index = settings.indexOf(chosen);
  return {
    // A setting whose runs are missing may be better.
    status: chosen.unknown === null && finished >= planned ? "valid" : "unknown",
    setting: isGuaranteed ? index : null,
    unproven: isGuaranteed ? null : index,
    title: isGuaranteed
      ? `Use ${chosen.name}`
      : `Try ${chosen.name}, but no setting guarantees ${goal}`,
    sentences: [...sentences, ...listNotes(summary)],
    caveat: chooseCaveat(summary, [chosen]) ?? (isGuaranteed ? chosen.assumes : null),
  };
}

/** Explains why no setting can be recommended, and names the one that comes closest. */
function recommendNone(summary: SweepSummary): Recommendation {
  const { settings } = summary;
  const isViolated = settings.every((one) => countExpected(one, "violated") > 0);
  const isInvalid = settings.every(
    (one) => one.invalid !== null || countExpected(one, "violated") > 0,
  );
  let title = "No recommendation";
  if (isViolated) title = `No setting gives ${describeGoal(settings[0])}`;
  else if (isInvalid) title = "No setting is valid";

  const working = settings.filter(({ works }) => works);
  const leastViolated = keepLeast(working, (one) => countExpected(one, "violated"));
  const closest = chooseBest(keepLeast(leastViolated, sumHarm));
  const [problem] = settings.flatMap(({ problems }) => problems);
  const lack = settings.every(({ runs, planned, unknown }) => runs < planned && unknown === null)
    ? "has finished all its runs yet"
    : "completed its runs with successful reads and writes and without a crash";
  const ending = problem === undefined ? "." : `: ${problem}`;
  // A setting whose runs are missing may come closer.
  const scope = settings.some(({ runs, planned }) => runs < planned)
    ? "Of the settings that have finished, "
    : "";
  const sentences = [
    closest === undefined
      ? `No setting ${lack}${ending}`
      : `${scope}${nameOf(closest)} comes closest: ${describeRisks(closest)}.`,
    ...listNotes(summary),
  ];
  if (isInvalid && !isViolated) {
    sentences.push(
      "If you do not need that promise, say what you need, such as --expect fresh,durable.",
    );
  }

  const status = isInvalid ? "invalid" : "unknown";
  const caveat = chooseCaveat(summary, closest === undefined ? settings : [closest]);
  return { status, setting: null, unproven: null, title, sentences, caveat };
}

/** Chooses the note that explains the exit code, or else the first about the `named` settings. */
function chooseCaveat(summary: SweepSummary, named: readonly SettingSummary[]): string | null {
  const { settings, finished, planned } = summary;
  if (finished >= planned) return listNotes({ ...summary, settings: named })[0] ?? null;

  const incomplete = settings.filter((one) => one.runs < one.planned);
  return describeUnknown(incomplete)[0] ?? describeMissing(summary);
}

const describeMissing = ({ finished, planned }: SweepSummary): string =>
  `Only ${finished} of ${planned} runs have a result.`;

const describeUnknown = (settings: readonly SettingSummary[]): readonly string[] =>
  groupByReason(settings, "unknown").map(
    ({ names, reason }) => `A run neither passed nor failed with ${names}: ${reason}`,
  );

/** Lists the caveats that apply whether or not a setting is recommended. */
function listNotes(summary: SweepSummary): readonly string[] {
  const { settings, faults, finished, planned } = summary;
  const notes = [
    // The table does not show every check of a run, so these say why a good row is passed over.
    ...groupByReason(settings, "invalid").map(
      ({ names, reason }) => `A run was INVALID with ${names}: ${reason}.`,
    ),
    ...(summary.plan.fixed["expect"] === undefined ? describeAllowed(settings) : []),
    ...describeUnknown(settings),
    ...describeUnequalLoad(settings),
  ];
  if (finished < planned) notes.push(describeMissing(summary));
  if (faults.length === 0 && finished > 0) {
    notes.push(
      "No fault was injected, so availability and lost writes were not put to the test: add --nemesis partition,kill.",
    );
  }
  return notes;
}

const expectedOf = ({ properties }: SettingSummary): readonly Property[] =>
  properties.filter((one) => one.isExpected);

/** Counts the expected properties of a setting that are in this state. */
const countExpected = (setting: SettingSummary, state: Property["state"]): number =>
  expectedOf(setting).filter((one) => one.state === state).length;

/** In this sum, a lost write weighs as much as all reads being stale. */
const sumHarm = (setting: SettingSummary): number =>
  expectedOf(setting).reduce((sum, one) => sum + measureHarm(one), 0);

/** The time for a read and a write. */
const latencyOf = ({ read, write }: SettingSummary): number =>
  (read.latency?.p50.ms ?? 0) + (write.latency?.p50.ms ?? Number.POSITIVE_INFINITY);

/** Keeps the settings for which `measure` is least. */
function keepLeast(
  settings: readonly SettingSummary[],
  measure: (setting: SettingSummary) => number,
): readonly SettingSummary[] {
  const least = Math.min(...settings.map(measure));
  return settings.filter((one) => measure(one) <= least);
}

/** Chooses the fastest of the settings that survive the most trials. */
function chooseBest(settings: readonly SettingSummary[]): SettingSummary | undefined {
  const mostAvailable = keepLeast(
    settings,
    ({ trials }) => trials.filter(({ survives }) => !survives).length,
  );
  return keepLeast(mostAvailable, latencyOf)[0];
}

const nameOf = ({ name, meaning }: SettingSummary): string =>
  meaning === "" ? name : `${name} (${meaning})`;

const describeWish = ({ name }: Pick<Property, "name">): string => {
  if (name === STALE) return "fresh reads";
  return name === LOST ? "durable writes" : name;
};

const describeGoal = (setting: SettingSummary | undefined): string =>
  formatList((setting === undefined ? [] : expectedOf(setting)).map(describeWish)) || "anything";

function describeGuarantees(setting: SettingSummary): string {
  const guaranteed = expectedOf(setting).filter(({ state }) => state === "guaranteed");
  const met = expectedOf(setting).filter(({ state }) => state === "met");
  const reasons = [...new Set(guaranteed.map(({ guarantee }) => guarantee))].join(", and ");
  const statements = [
    ...(guaranteed.length === 0 ? [] : [`guarantees ${formatList(guaranteed.map(describeWish))}`]),
    ...(met.length === 0 ? [] : [`met ${formatList(met.map(describeWish))} in every run`]),
  ];
  return `${nameOf(setting)} ${statements.join(", and ")}${reasons === "" ? "" : `: ${reasons}`}.`;
}

/** Describes what the runs showed of a violated property. */
function describeFinding(property: Property): string {
  const { name, detail } = property;
  if (name === STALE) return `${formatProperty(property)} of the reads were stale`;
  return name === LOST ? `it lost ${formatCount(measureHarm(property), "write")}` : detail;
}

/** Describes the properties that are expected of a setting and not guaranteed. */
function describeRisks(setting: SettingSummary): string {
  // If only another promise is broken, that is the reason, and not what could still go wrong.
  const hasMetGoal =
    countExpected(setting, "violated") + countExpected(setting, "not measured") === 0;
  if (setting.invalid !== null && hasMetGoal) {
    return `its runs had ${describeGoal(setting)}, but broke another promise`;
  }

  const risks = expectedOf(setting).flatMap((property) => {
    const { name, state, detail, total } = property;
    if (state === "guaranteed" || state === "met") return [];
    if (state === "not measured") return `the runs leave "${name}" open (${detail})`;

    const isCount = property.count !== undefined;
    if (state === "not seen") {
      const unit = name === LOST ? "write" : "read";
      const among = total === undefined ? "" : ` (not seen in ${formatCount(total, unit)})`;
      return `${isCount ? name : `violations of ${name}`} are not ruled out${among}`;
    }
    return isCount ? describeFinding(property) : `${name} was violated`;
  });

  return formatList(risks) || "it is slower";
}

/**
 * Says why the same answer in the table makes the runs of one setting invalid, and not of another.
 */
function describeAllowed(settings: readonly SettingSummary[]): readonly string[] {
  const listViolated = ({ properties }: SettingSummary): readonly string[] =>
    properties.filter(({ state }) => state === "violated").map(({ name }) => name);
  const failed = new Set(settings.filter(({ invalid }) => invalid !== null).flatMap(listViolated));

  return [...failed].flatMap((property) => {
    const names = settings
      .filter((one) => one.invalid === null && listViolated(one).includes(property))
      .map(({ name }) => name);
    return names.length === 0
      ? []
      : `"${property}" failed with ${formatList(names)} too, where a run only has to keep a weaker promise. --expect sets the same goal for all settings.`;
  });
}

/** Lists each reason for this verdict once, with the names of all settings that have it. */
function groupByReason(
  settings: readonly SettingSummary[],
  verdict: "invalid" | "unknown",
): readonly { readonly names: string; readonly reason: string }[] {
  const reasons = new Set(settings.flatMap((one) => one[verdict] ?? []));
  return [...reasons].map((reason) => {
    const names = settings.filter((one) => one[verdict] === reason).map(({ name }) => name);
    return { names: formatList(names), reason };
  });
}

/** Warns if the clients of one setting were too busy to keep up, which flatters its latency. */
function describeUnequalLoad(settings: readonly SettingSummary[]): readonly string[] {
  const sentBy = ({ read, write }: SettingSummary): number =>
    Math.min(read.sent ?? 1, write.sent ?? 1);
  const least = keepLeast(settings, sentBy)[0];
  const most = keepLeast(settings, (one) => -sentBy(one))[0];
  if (least === undefined || most === undefined || UNEQUAL_LOAD * sentBy(least) >= sentBy(most)) {
    return [];
  }
  return [
    `The settings did not get the same load: even without faults, the clients could send only ${formatPercent(sentBy(least))} of it with ${least.name}, ` +
      `but ${formatPercent(sentBy(most))} with ${most.name}. Lower --rate, or raise --concurrency.`,
  ];
}
