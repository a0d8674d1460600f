/** Texts about the progress of many runs. */

import { relative, resolve } from "node:path";
import type { FinishedTask } from "../batch/sweep/sweep-plan.js";

/** Estimates the remaining time from the runs so far. */
export class TimeEstimate {
  readonly #jobs: number;
  readonly #tookMs: number[];

  constructor(jobs: number, earlier: readonly FinishedTask[] = []) {
    this.#jobs = jobs;
    this.#tookMs = earlier.filter(({ result }) => result !== null).map(({ tookMs }) => tookMs);
  }

  get finished(): number {
    return this.#tookMs.length;
  }

  /** Counts a finished run. Returns "" after the last one. */
  left({ tookMs }: FinishedTask, all: number): string {
    this.#tookMs.push(tookMs);
    const mean = this.#tookMs.reduce((sum, ms) => sum + ms, 0) / this.#tookMs.length;
    const left = Math.max(0, all - this.finished);
    return left === 0 ? "" : `, about ${inWords((mean * left) / this.#jobs)} left`;
  }
}

export const relativePath = (path: string): string => relative(process.cwd(), resolve(path)) || ".";

const inWords = (ms: number): string => {
  const seconds = Math.ceil(ms / 1000);
  if (seconds < 90) return `${seconds} s`;
  return seconds < 5400 ? `${Math.round(seconds / 60)} min` : `${(seconds / 3600).toFixed(1)} h`;
};
