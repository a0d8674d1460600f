/**
 * Divides the failures of a search into defects, by their signatures and their triggers. Pure.
 *
 * Each walk has only some traits, so the search is an experiment on them, and nothing need be rerun.
 */

import { difference, intersection, minBy, partition, uniq } from "es-toolkit";
import type { KnownDefect } from "../../core/traits.js";
import {
  type Failure,
  listDistinct,
  type TrialCount,
  type Trigger,
} from "../../result/diagnosis/defects.js";
import { sortByHarm } from "../../result/diagnosis/signature.js";
import type { ClusterSummary } from "./cluster.js";
import { computeLuck } from "./fisher.js";
import { isKnown } from "./known.js";
import type { SearchRecord } from "./records.js";
import { selectClusters, type Weighed, type WeighedTrial, weighRecords } from "./weigh.js";

/** The failures of one run that have one signature, and that the suite does not accept. */
export interface Sighting {
  readonly run: ClusterSummary;
  readonly failures: readonly Failure[];
  /** The most harmful of them. */
  readonly failure: Failure;
  /** The position of their signature among the defects of that run. */
  readonly place: number;
}

/** One run may have a known and a new failure with the same signature. */
export const listSightings = (
  runs: readonly ClusterSummary[],
  known: readonly KnownDefect[],
): readonly Sighting[] =>
  runs.flatMap((run) =>
    listDistinct(run.findings).flatMap(({ violation: { signature } }, place) => {
      const failures = run.findings.filter(
        (one) => one.violation.signature === signature && !isKnown(known, one),
      );
      return failures[0] === undefined ? [] : { run, failures, failure: failures[0], place };
    }),
  );

/** The failures of one defect that the suite does not accept. */
export interface FailureGroup {
  readonly signature: string;
  readonly trigger?: Trigger;
  /** Without a trigger: the traits that would be its triggers if luck could not explain their counts. */
  readonly suspects: readonly Trigger[];
  /** The triggers that it has lacked: those of known defects and of earlier groups with this signature. */
  readonly without: readonly string[];
  /** The number of trials on clusters that had had none of those. */
  readonly trials: number;
  readonly sightings: readonly Sighting[];
}

/** A trial that could have shown a certain signature. */
interface Walk {
  readonly traits: readonly string[];
  readonly hasFailed: boolean;
}

/** Lists the new defects, the most harmful first. Reruns must not be among the records. */
export function groupFailures(
  records: readonly SearchRecord[],
  known: readonly KnownDefect[] = [],
): readonly FailureGroup[] {
  const weighed = weighRecords(records);
  const all = listSightings(listFailedRuns(weighed), known);
  const avoided = weighed.trials.flatMap(({ record: { avoids = [], suspects = [] } }) =>
    difference(avoids, suspects),
  );

  return sortByHarm(uniq(all.map(({ failure }) => failure.violation.signature))).flatMap(
    (signature) => {
      const own = all.filter(({ failure }) => failure.violation.signature === signature);
      // A failure may have the trigger of a known defect, and be new for its kind, its place or its size.
      const given = known
        .flatMap(({ defect, trigger }) => (defect === signature ? (trigger ?? []) : []))
        .filter((trait) => own.every(({ failure }) => !failure.traits?.includes(trait)));
      const walks = listWalks(weighed, signature, own).filter(({ traits }) =>
        lacksAll(traits, given),
      );
      const triggers = findTriggers(walks, (trait, traits) =>
        avoided.includes(trait) ? TRIGGER_RISK : TRIGGER_RISK / traits,
      );

      // A failure belongs to the first trigger that it has had. The last group has those without any.
      return [...triggers, undefined].flatMap((trigger, place) => {
        const without = [...given, ...triggers.slice(0, place).map(({ trait }) => trait)];
        const sightings = own.filter(
          ({ failure: { traits = [] } }) =>
            lacksAll(traits, without) && (!trigger || traits.includes(trigger.trait)),
        );
        const trials = weighed.trials.filter(({ record }) =>
          lacksAll(record.traits ?? [], without),
        ).length;
        if (sightings.length === 0) return [];

        const rest = trigger ? [] : walks.filter(({ traits }) => lacksAll(traits, without));
        return { signature, trigger, suspects: findTriggers(rest), without, trials, sightings };
      });
    },
  );
}

const lacksAll = (traits: readonly string[], others: readonly string[]): boolean =>
  !others.some((one) => traits.includes(one));

const listFailedRuns = (weighed: Weighed): readonly ClusterSummary[] =>
  selectClusters(weighed, "failed").flatMap(({ record }) => record.summary ?? []);

/** Leaves out the trials that were not drawn, those that another defect has ended, and those after which a failure is passed over. */
function listWalks(
  { trials }: Weighed,
  signature: string,
  sightings: readonly Sighting[],
): readonly Walk[] {
  const byRun = new Map(sightings.map((one) => [one.run, one]));
  return trials.flatMap((trial): Walk | [] => {
    const { traits, accepted = [], isKept } = trial.record;
    if (!traits || isKept || accepted.includes(signature)) return [];

    const run = trial.cluster?.record.summary;
    const sighting = run && byRun.get(run);
    if (sighting && isShownBy(trial, sighting)) {
      // What the rest of the walk has done after the violation is not to blame for it.
      return { traits: intersection(traits, sighting.failure.traits ?? traits), hasFailed: true };
    }
    const hasPassed = trial.worth === "counts" || trial.worth === "unchecked";
    return hasPassed ? { traits, hasFailed: false } : [];
  });
}

function isShownBy({ record, worth, cluster }: WeighedTrial, { failures }: Sighting): boolean {
  if (cluster?.record.whole === undefined) return worth === "shows-defect";
  return failures.some(({ trials }) => trials.includes(cluster.trials.indexOf(record)));
}

/** The chance that one look at the walks finds a trigger where there is none. A search looks many times. */
const TRIGGER_RISK = 0.02;

/** "Far more often": a trait that only makes a defect somewhat likelier would not keep it away. */
const RATIO_MIN = 3;

/**
 * The largest chance of luck with which a trait counts, if so many are compared. The risk is divided among
 * them. One that the search has avoided has passed that test, and stays until the counts speak against it.
 */
type FindRisk = (trait: string, traits: number) => number;

/**
 * Takes the trait that explains the failures best, sets its walks aside, and asks again. Two triggers of one
 * signature blur each other, so each must stand out from the walks that have none.
 *
 * @param findRisk Default: luck is no objection.
 */
function findTriggers(
  walks: readonly Walk[],
  findRisk: FindRisk = () => Infinity,
): readonly Trigger[] {
  const best = findUnlikeliest(walks, findRisk);
  if (best === undefined) return [];

  const later = findTriggers(
    walks.filter(({ traits }) => !traits.includes(best.trait)),
    findRisk,
  );
  const rest = later.at(-1)?.without ?? best.without;
  const isFarMore = best.with.count * rest.trials >= RATIO_MIN * rest.count * best.with.trials;
  return isFarMore ? [best, ...later] : [];
}

/** The trait whose failures luck explains least, unless it does explain them. */
function findUnlikeliest(walks: readonly Walk[], findRisk: FindRisk): Trigger | undefined {
  const count = (some: readonly Walk[]): TrialCount => ({
    count: some.filter(({ hasFailed }) => hasFailed).length,
    trials: some.length,
  });
  const compared = uniq(walks.flatMap(({ traits }) => traits)).map((trait) => {
    const [having, lacking] = partition(walks, ({ traits }) => traits.includes(trait));
    const a = count(having);
    const b = count(lacking);
    const luck = computeLuck(
      { hits: a.count, reruns: a.trials },
      { hits: b.count, reruns: b.trials },
    );
    return { luck, trigger: { trait, with: a, without: b } };
  });

  const unlikely = compared.filter(
    ({ luck, trigger }) =>
      trigger.with.count > 0 && luck <= findRisk(trigger.trait, compared.length),
  );
  return minBy(unlikely, ({ luck }) => luck)?.trigger;
}
