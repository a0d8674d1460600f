/** Keeps track of which cluster has run which trial of a test, so that each runs once. Pure. */

import { sumBy } from "es-toolkit";
import { estimateDuration, type Trial } from "../../core/trial.js";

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
}

/** A trial that a cluster has taken. */
interface Taken<Cluster> {
  readonly cluster: Cluster;
  readonly trial: Trial;
  readonly beganMs: number;
  /** How long the trial took, or null until it is done. */
  tookMs: number | null;
}

/** Identifies a trial across plans: its name, and how often that name came before in the plan. */
function keyOf(trials: readonly Trial[], index: number): string {
  const { name } = trials[index]!;
  const repetition = trials.slice(0, index).filter((one) => one.name === name).length;
  return `${name} ${repetition}`;
}

export class TrialQueue<Cluster> {
  /** The trials that a pass needs, by `keyOf`. */
  #planned = new Map<string, Trial>();
  readonly #taken = new Map<string, Taken<Cluster>>();

  /** Sets the trials that a pass needs. A measurement may change them, but what was taken stays so. */
  plan(trials: readonly Trial[]): void {
    this.#planned = new Map(trials.map((trial, i) => [keyOf(trials, i), trial]));
  }

  /** The trials that no cluster has taken, in the order of the plan. */
  get open(): readonly Trial[] {
    return [...this.#planned].filter(([key]) => !this.#taken.has(key)).map(([, trial]) => trial);
  }

  /** Gives a trial to a cluster. If it is not among the open ones, it is not counted. */
  take(cluster: Cluster, trial: Trial, nowMs: number): void {
    const [key] =
      [...this.#planned].find(([id, one]) => one === trial && !this.#taken.has(id)) ?? [];
    if (key !== undefined) this.#taken.set(key, { cluster, trial, beganMs: nowMs, tookMs: null });
  }

  /** Ends the trial that this cluster has. */
  finish(cluster: Cluster, nowMs: number): void {
    for (const taken of this.#taken.values()) {
      if (taken.cluster === cluster) taken.tookMs ??= nowMs - taken.beganMs;
    }
  }

  /** Makes the taken trials that `shouldRepeat` selects open again. */
  release(shouldRepeat: (taken: Readonly<Taken<Cluster>>) => boolean): void {
    for (const [key, taken] of this.#taken) if (shouldRepeat(taken)) this.#taken.delete(key);
  }

  get progress(): TrialProgress {
    const { open } = this;
    const taken = [...this.#taken.values()];
    const done = taken.filter(({ tookMs }) => tookMs !== null).map(({ trial }) => trial);
    const running = taken.filter(({ tookMs }) => tookMs === null).map(({ trial }) => trial);
    const remaining = [...running, ...open];

    // Trials differ in length. Each takes its own time, and as much longer as those before did.
    const tookMs = sumBy(taken, (one) => one.tookMs ?? 0);
    const extraMs = Math.max(0, tookMs - estimateDuration(done)) / done.length;

    return {
      done: done.length,
      all: taken.length + open.length,
      open: open.length,
      meanMs: done.length === 0 ? null : tookMs / done.length,
      leftMs: done.length === 0 ? null : estimateDuration(remaining) + remaining.length * extraMs,
      remaining: remaining.map(({ name }) => name),
    };
  }
}
