/** What each test has shown from commit to commit. Pure. */

import { groupBy, sortBy, uniqBy } from "es-toolkit";
import * as z from "zod";
import { formatDuration } from "../../../checker/base/text.js";
import { findDetails } from "../../../checker/checks.js";
import type { RunVerdict } from "../../../checker/judge.js";
import { quantile, sortNumbers } from "../../../checker/quantile.js";
import { OPERATION_KINDS } from "../../../checker/run/performance-details.js";
import { type Validity, worstValidity } from "../../../checker/verdict.js";
import { type Commit, commitSchema } from "../../core/commit.js";
import { validity } from "../diagnosis/result-schemas.js";

const ms = z.number().nonnegative();
const latencySchema = z.object({ kind: z.enum(["read", "write"]), p50: ms, p99: ms });
export type RunLatency = Readonly<z.output<typeof latencySchema>>;

const testSchema = z.object({
  name: z.string(),
  status: validity,
  defects: z.array(z.object({ name: z.string(), isKnown: z.boolean() })).readonly(),
  /** How long each failover took. */
  failoversMs: z.array(ms).readonly(),
  /** Those of each cluster that had a load. */
  latencies: z.array(latencySchema).readonly(),
});
export type TestFacts = Readonly<z.output<typeof testSchema>>;

export const resultFactsSchema = z.object({
  /** The name of its folder. */
  id: z.string(),
  startedAt: z.string(),
  commit: commitSchema.optional(),
  tests: z.array(testSchema).readonly(),
});
/** What the history keeps of a run or a suite. */
export type ResultFacts = Readonly<z.output<typeof resultFactsSchema>>;

/** The latencies outside of faults. Inside, they depend on which faults were drawn. */
export function listLatencies({ verdicts }: Pick<RunVerdict, "verdicts">): readonly RunLatency[] {
  const details = findDetails(verdicts, "statistics");
  return OPERATION_KINDS.flatMap((kind) => {
    const figures = details?.[kind];
    const latency = (figures?.duringFaults ? figures.outsideFaults : figures)?.latency;
    return latency ? { kind, p50: latency.p50.ms, p99: latency.p99.ms } : [];
  });
}

/** Some times, in ms. */
export interface Spread {
  readonly count: number;
  readonly least: number;
  readonly median: number;
  readonly most: number;
  /** Of latencies, where each time is the median of a cluster: the median of their 99th percentiles. */
  readonly p99?: number;
}

export const FIGURES = {
  failover: "failover",
  read: "latency of reads",
  write: "latency of writes",
} as const;
export type Figure = keyof typeof FIGURES;

/** All results of one test at one commit. */
export interface CommitRow {
  readonly commit: Commit | undefined;
  /** The folders of those results, the oldest first. */
  readonly results: readonly string[];
  readonly status: Validity;
  readonly defects: readonly {
    readonly name: string;
    readonly isKnown: boolean;
    /** "seen" if no earlier commit has a verdict. */
    readonly change: "seen" | "new" | "still there" | "no longer seen";
  }[];
  readonly figures: { readonly [figure in Figure]: Spread | null };
}

export interface TestHistory {
  readonly name: string;
  /** The newest commit comes first. */
  readonly rows: readonly CommitRow[];
}

type Entry = TestFacts & Omit<ResultFacts, "tests">;

/** The test that has run last comes first. */
export function listHistories(results: readonly ResultFacts[]): readonly TestHistory[] {
  const entries = sortBy(results, ["startedAt", "id"]).flatMap(({ tests, ...result }) =>
    tests.map((test): Entry => ({ ...result, ...test })),
  );
  return uniqBy(entries.toReversed(), ({ name }) => name).map(({ name }) => ({
    name,
    rows: listRows(entries.filter((entry) => entry.name === name)).toReversed(),
  }));
}

function listRows(entries: readonly Entry[]): readonly CommitRow[] {
  // Changes that are not committed may differ from one result to the next, and so may unknown code.
  const groups = Object.values(
    groupBy(entries, ({ commit, id }) =>
      commit === undefined || commit.isModified ? `result ${id}` : `commit ${commit.id}`,
    ),
  );
  // An old commit may be tested late, as in a bisection.
  const ordered = sortBy(groups, [([first]) => first!.commit?.time ?? first!.startedAt]);

  let open: TestFacts["defects"] | null = null;
  return ordered.map((group) => {
    const seen = uniqBy(
      group.toReversed().flatMap(({ defects }) => defects),
      ({ name, isKnown }) => `${name} ${isKnown}`,
    );
    const hasVerdict = group.some(({ status }) => status !== "unknown");
    const before = open;
    const has = (defects: TestFacts["defects"], name: string): boolean =>
      defects.some((one) => one.name === name);
    const gone = (before ?? []).filter(({ name }) => !has(seen, name));
    if (hasVerdict) open = seen;
    else if (seen.length > 0) open = [...seen, ...gone];

    // A defect that has been accepted since is still there. One that is new beside a known one is not that one.
    const describe = ({ name, isKnown }: TestFacts["defects"][number]): "still there" | "new" =>
      before!.some((one) => one.name === name && (isKnown || !one.isKnown)) ? "still there" : "new";
    return {
      commit: group[0]!.commit,
      results: [...new Set(group.map(({ id }) => id))],
      status: worstValidity(group),
      defects: [
        ...seen.map((defect) => ({
          ...defect,
          change: before === null ? ("seen" as const) : describe(defect),
        })),
        ...(hasVerdict ? gone : []).map((defect) => ({
          ...defect,
          change: "no longer seen" as const,
        })),
      ],
      figures: {
        failover: measureSpread(group.flatMap(({ failoversMs }) => failoversMs)),
        read: measureLatency(group, "read"),
        write: measureLatency(group, "write"),
      },
    };
  });
}

function measureSpread(timesMs: readonly number[]): Spread | null {
  if (timesMs.length === 0) return null;
  const sorted = sortNumbers(timesMs);
  return {
    count: sorted.length,
    least: sorted[0]!,
    median: quantile(sorted, 0.5),
    most: sorted.at(-1)!,
  };
}

function measureLatency(group: readonly Entry[], wanted: RunLatency["kind"]): Spread | null {
  const latencies = group.flatMap((entry) => entry.latencies).filter(({ kind }) => kind === wanted);
  const spread = measureSpread(latencies.map(({ p50 }) => p50));
  return spread && { ...spread, p99: measureSpread(latencies.map(({ p99 }) => p99))!.median };
}

/** Such as `1.2 s (900 ms to 1.5 s)`, or `4 ms, p99 30 ms`. */
export function formatSpread({ least, median, most, p99 }: Spread): string {
  const [from, to] = [least, most].map(formatDuration);
  const range = from === to ? "" : ` (${from!} to ${to!})`;
  return `${formatDuration(median)}${range}${p99 === undefined ? "" : `, p99 ${formatDuration(p99)}`}`;
}

/** Such as `new: lost-writes (known)`. */
export const formatChange = ({ name, isKnown, change }: CommitRow["defects"][number]): string =>
  `${change}: ${name}${isKnown ? " (known)" : ""}`;
