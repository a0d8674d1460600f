/** Which part of a search this process is: from --shard, or from the environment of its job. */

import { nameOption, spell } from "../../core/option.js";

/** Part `index`, from 0, of `count`. */
export interface Part {
  readonly index: number;
  readonly count: number;
}

export const PARTS_MAX = 100_000;

const COUNT_VARIABLE = "KVTEST_SHARDS";

/**
 * The services that start the same command as several parallel jobs, with the environment variables
 * for the index of this job and for the number of jobs. Some count from 0 and others from 1. The
 * index modulo the count is right for both.
 */
const JOB_RUNNERS = [
  ["Slurm", "SLURM_ARRAY_TASK_ID", "SLURM_ARRAY_TASK_COUNT"],
  ["GitLab", "CI_NODE_INDEX", "CI_NODE_TOTAL"],
  ["Buildkite", "BUILDKITE_PARALLEL_JOB", "BUILDKITE_PARALLEL_JOB_COUNT"],
  ["CircleCI", "CIRCLE_NODE_INDEX", "CIRCLE_NODE_TOTAL"],
  ["Kubernetes", "JOB_COMPLETION_INDEX", COUNT_VARIABLE],
] as const;

/** The only part of a search that is not divided. */
export const WHOLE: Part = { index: 0, count: 1 };

/**
 * Reads the part from `flag`, where "3/16" is the third of 16 parts, or else from `env`. Returns null
 * if neither names one. If it is invalid, appends to `problems` instead of guessing.
 */
export function readPart(
  flag: string | undefined,
  env: { readonly [name: string]: string | undefined },
  problems: string[],
): Part | null {
  if (flag !== undefined) {
    const [, index = 0, count = 0] = /^(\d+)\/(\d+)$/.exec(flag)?.map(Number) ?? [];
    if (index >= 1 && index <= count && count <= PARTS_MAX) return { index: index - 1, count };

    const limit = count > PARTS_MAX ? `, with at most ${PARTS_MAX} parts` : "";
    problems.push(
      `invalid value for ${nameOption("shard")}: "${flag}" (expected k/n, such as 3/16${limit})`,
    );
    return null;
  }

  const runner = JOB_RUNNERS.find(([, index]) => env[index]);
  if (runner === undefined) return null;

  const [name, indexName, countName] = runner;
  const countFrom = env[COUNT_VARIABLE] ? COUNT_VARIABLE : countName;
  const readNumber = (variable: string): number => Number(env[variable] || Number.NaN);
  const index = readNumber(indexName);
  const count = readNumber(countFrom);

  // A greater index comes from an array with gaps, such as one that repeats a single task.
  if (isCount(index, 0) && isCount(count, 1) && index <= count) {
    return { index: index % count, count };
  }

  const countText = env[countFrom] ? `"${env[countFrom]}"` : "not set";
  problems.push(
    `${name} sets ${indexName}=${env[indexName]}, but ${countFrom} is ${countText} (set ${COUNT_VARIABLE} to the number of parts, or pass ${spell("shard")} k/n)`,
  );
  return null;
}

const isCount = (value: number, min: number): boolean =>
  Number.isInteger(value) && value >= min && value <= PARTS_MAX;

/**
 * Like `readPart`, for a command that a CI server may run in jobs which it has numbered for another
 * purpose. The user must ask for the part to be read from the environment.
 */
export const readWantedPart = (flag: string | undefined, problems: string[]): Part | null =>
  readPart(flag, process.env[COUNT_VARIABLE] ? process.env : {}, problems);

/** Each part searches with seeds of its own. This distance exceeds those that one part uses. */
const SEEDS_PER_PART = 1_000_003;

export const findSeedOfPart = (seed: number, { index }: Part): number =>
  (seed + index * SEEDS_PER_PART) % 2 ** 32;
