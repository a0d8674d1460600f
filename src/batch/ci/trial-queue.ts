/** Hands out the trials of one test to the clusters that run them, each trial once. Pure. */

import { type Trial, dropRepeated, estimateDuration } from "../../core/trial.js";

export interface TrialProgress {
  readonly done: number;
  readonly all: number;
  /** The number of trials that no cluster has taken yet. */
  readonly open: number;
  /** The mean duration of the finished trials, with their read-backs. Null if none has finished. */
  readonly meanMs: number | null;
  /** How long the trials that are not done will take on one cluster. Null if none has finished. */
  readonly leftMs: number | null;
  /** The names of the trials that are not done. */
  readonly remaining: readonly string[];
  /** The names of those that some cluster runs now. */
  readonly running: readonly string[];
}

/** A trial that a cluster has taken. */
interface Taken<Cluster> {
  readonly cluster: Cluster;
  readonly trial: Trial;
  readonly beganMs: number;
  /** How long the trial took, or null until it is done. */
  tookMs: number | null;
}

/**
 * Identifies a trial across clusters: its name, and how often that name came before in the plan.
 */
function keyOf(trials: readonly Trial[], index: number): string {
  const { name } = trials[index]!;
  const repetition = trials.slice(0, index).filter((one) => one.name === name).length;
  return `${name} ${repetition}`;
}

const nameOf = (key: string): string => key.slice(0, key.lastIndexOf(" "));

export class TrialQueue<Cluster> {
  readonly #isWanted: (trial: Trial) => boolean;
  /** The trials by `keyOf`. A trial that no cluster has taken is null. */
  readonly #trials = new Map<string, Taken<Cluster> | null>();

  /** The usual duration of each trial, by the same keys. */
  readonly #usualMs = new Map<string, number>();

  constructor(isWanted: (trial: Trial) => boolean) {
    this.#isWanted = isWanted;
  }

  /**
   * Ends the trial that this cluster has, and returns the index of its next one, or null. `trials`
   * is its whole plan. That may differ from those of other clusters, if only some of them have
   * found a leader; the trials of all plans are then run.
   */
  pick(cluster: Cluster, trials: readonly Trial[], nowMs: number): number | null {
    for (const taken of this.#listTaken(cluster)) taken.tookMs ??= nowMs - taken.beganMs;

    const keys = trials.map((_, i) => keyOf(trials, i));
    const wanted = dropRepeated(trials.filter(this.#isWanted));
    const open = [...trials.keys()].filter((i) => {
      const trial = trials[i]!;
      // The trial that measures the failover time is in a plan only while that time is unknown.
      // The other trials need it, so this one is run even where it was not asked for.
      if (trial.measuresFailover) return true;
      return wanted.includes(trial) && !this.#trials.get(keys[i]!);
    });

    // The cluster takes the first open trial. The others are recorded as not taken.
    const index = open[0] ?? null;
    for (const i of open) {
      const taken =
        i === index ? { cluster, trial: trials[i]!, beganMs: nowMs, tookMs: null } : null;
      this.#trials.set(keys[i]!, taken);
      this.#usualMs.set(keys[i]!, estimateDuration([trials[i]!]));
    }
    return index;
  }

  hasTaken(cluster: Cluster): boolean {
    return this.#listTaken(cluster).length > 0;
  }

  /**
   * Makes the taken trials that `shouldRepeat` selects open again, so that a cluster repeats them.
   */
  release(shouldRepeat: (taken: Readonly<Taken<Cluster>>) => boolean): void {
    for (const [key, taken] of this.#trials) {
      if (taken !== null && !taken.trial.measuresFailover && shouldRepeat(taken)) {
        this.#trials.set(key, null);
      }
    }
  }

  get progress(): TrialProgress {
    const taken = this.#listTaken();
    const times = taken.flatMap(({ tookMs }) => tookMs ?? []);
    const remaining = [...this.#trials.keys()].filter(
      (key) => (this.#trials.get(key)?.tookMs ?? null) === null,
    );

    // Trials differ in length. Each takes its own time, and as much longer as those before did.
    const tookMs = times.reduce((sum, ms) => sum + ms, 0);
    const done = taken.filter((one) => one.tookMs !== null).map(({ trial }) => trial);
    const extraMs = Math.max(0, tookMs - estimateDuration(done)) / done.length;
    const leftMs = remaining.reduce((sum, key) => sum + this.#usualMs.get(key)! + extraMs, 0);

    return {
      done: times.length,
      all: this.#trials.size,
      open: this.#trials.size - taken.length,
      meanMs: times.length === 0 ? null : tookMs / times.length,
      leftMs: times.length === 0 ? null : leftMs,
      remaining: remaining.map(nameOf),
      running: taken.filter((one) => one.tookMs === null).map(({ trial }) => trial.name),
    };
  }

  /** Lists the trials that this cluster has taken, or that any has if it is omitted. */
  #listTaken(cluster?: Cluster): readonly Taken<Cluster>[] {
    const all = [...this.#trials.values()].filter((one) => one !== null);
    return cluster === undefined ? all : all.filter((one) => one.cluster === cluster);
  }
}
