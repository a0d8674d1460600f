/** Hands out the trials of one test to the clusters that run them, each trial once. Pure. */

import { type Trial, dropRepeated } from "../../core/trial.js";

export interface TrialProgress {
  readonly done: number;
  readonly all: number;
  /** Those that no cluster has taken yet. */
  readonly open: number;
  /** The mean time of those that are done, with their read-backs. Null: none is. */
  readonly meanMs: number | null;
  /** The names of the trials that are not done. */
  readonly remaining: readonly string[];
}

interface Taken<Cluster> {
  readonly cluster: Cluster;
  readonly trial: Trial;
  readonly beganMs: number;
  tookMs: number | null;
}

export class TrialQueue<Cluster> {
  readonly #isWanted: (trial: Trial) => boolean;
  /** By the name of a trial and its repetition. Null: no cluster has it. */
  readonly #trials = new Map<string, Taken<Cluster> | null>();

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
    const keys = trials.map(
      ({ name }, i) => `${name} ${trials.slice(0, i).filter((one) => one.name === name).length}`,
    );
    const wanted = dropRepeated(trials.filter(this.#isWanted));
    const open = [...trials.keys()].filter(
      // A plan has the measurement only while its result is missing, and every shard needs that.
      (i) =>
        trials[i]!.measuresFailover || (wanted.includes(trials[i]!) && !this.#trials.get(keys[i]!)),
    );
    const index = open[0] ?? null;
    for (const i of open) {
      this.#trials.set(
        keys[i]!,
        i === index ? { cluster, trial: trials[i]!, beganMs: nowMs, tookMs: null } : null,
      );
    }
    return index;
  }

  hasTaken(cluster: Cluster): boolean {
    return this.#listTaken(cluster).length > 0;
  }

  /** Lets a cluster take these trials again. */
  release(isMeant: (taken: Readonly<Taken<Cluster>>) => boolean): void {
    for (const [key, taken] of this.#trials) {
      if (taken !== null && !taken.trial.measuresFailover && isMeant(taken)) {
        this.#trials.set(key, null);
      }
    }
  }

  get progress(): TrialProgress {
    const taken = this.#listTaken();
    const times = taken.flatMap(({ tookMs }) => tookMs ?? []);
    return {
      done: times.length,
      all: this.#trials.size,
      open: this.#trials.size - taken.length,
      meanMs: times.length === 0 ? null : times.reduce((sum, ms) => sum + ms) / times.length,
      remaining: [...this.#trials]
        .filter(([, one]) => one === null || one.tookMs === null)
        .map(([key]) => key.slice(0, key.lastIndexOf(" "))),
    };
  }

  /** Those of one cluster, or of all. */
  #listTaken(cluster?: Cluster): readonly Taken<Cluster>[] {
    return [...this.#trials.values()].flatMap((one) =>
      one !== null && (cluster ?? one.cluster) === one.cluster ? one : [],
    );
  }
}
