/**
 * Plays `kvtest run --like` on made-up stores: the real policy and the real records, but no cluster.
 * Each rerun takes a drawn virtual time, and shows each defect of the store by chance.
 */

import { range } from "es-toolkit";
import { draw } from "../../../checker/base/random.js";
import type { ResolvedTest } from "../../../src/core/resolved-test.js";
import type { TrialEnd } from "../../../src/core/trial.js";
import type { ClusterState } from "../../../src/search/pool/policy.js";
import type { ClusterSummary } from "../../../src/search/record/cluster.js";
import type { SearchRecord } from "../../../src/search/record/records.js";
import type { JobLabel } from "../../../src/search/record/trial.js";
import {
  findOpenVersion,
  judgeReruns,
  type RerunVerdict,
} from "../../../src/search/rerun/next-rerun.js";
import { createRerunPolicy, describeDefect, isRerun } from "../../../src/search/rerun/policy.js";
import type {
  DefectShape,
  Rerun,
  RerunLog,
  Variant,
  Version,
} from "../../../src/search/rerun/reruns.js";
import { listNeeds, type RerunTarget } from "../../../src/search/rerun/target.js";

/** What a rerun does. Default: it passes, and goes through a failover. */
export interface Ending {
  readonly signatures?: readonly string[];
  /** Whether it ends before its read-back, as after a crash. */
  readonly isEarly?: boolean;
  /** Whether only the final check of its cluster finds the violation. */
  readonly isLate?: boolean;
  readonly isUnknown?: boolean;
  readonly hasNoFailover?: boolean;
  readonly hasStalled?: true;
  /** Whether it only waits for the store until it is stopped. */
  readonly isParked?: boolean;
  /** For so long it is parked before it ends, and may turn out to be a hang. Default: not at all. */
  readonly parkedMs?: number;
}

interface Circumstances extends Variant {
  /** The number of reruns that its cluster has made before. */
  readonly age: number;
  /** Returns true with this probability. */
  readonly chance: (share: number) => boolean;
}

export type Store = (rerun: Circumstances) => Ending;

export const LOST = "lost-writes";
export const CORRECT: Store = () => ({});

/** Loses a write in this share of its reruns. */
export const loseWrites =
  (share: number): Store =>
  ({ chance }) =>
    chance(share) ? { signatures: [LOST] } : {};

/** A walk of so many steps, whose ends are tried first. */
export const shapeWalk = (steps: number, more: Partial<DefectShape> = {}): DefectShape => ({
  signature: LOST,
  foundWith: [LOST],
  partCount: steps,
  found: range(steps),
  likely: range(steps).map((more) => range(steps - 1 - more, steps)),
  proposeSmaller: (parts) => (parts.length > 1 ? parts.map((_, i) => parts.toSpliced(i, 1)) : []),
  hasSlowCopy: () => false,
  hasPowerWalk: false,
  turns: 3,
  listNeeds: (hits) => listNeeds(hits, ["failover"], { expectedChecks: [] }),
  ...more,
});

export interface Command {
  /** The commit of the store. Default: "old". */
  readonly code?: string;
  /** Stands for the host and the variables. Default: always the same. */
  readonly setup?: string;
  /** A rerun takes 1 s on average. Default: enough. */
  readonly forMs?: number;
  readonly clusters?: number;
  /** Default: it shortens the story at once, as a gate does. */
  readonly countsFirst?: boolean;
}

export interface Played extends RerunVerdict {
  /** The reruns of this command. */
  readonly reruns: readonly Rerun[];
  readonly isConfirmed: boolean;
}

interface Cluster {
  readonly number: number;
  readonly first: JobLabel;
  job: JobLabel;
  endsMs: number;
  ending: Ending;
  age: number;
  /** Whether it is within the `parkedMs` of its ending. It has no place then. */
  isWaiting: boolean;
  /** What its final check will find. */
  late: readonly string[];
}

/** The folder of one defect, in which one command after the other goes on. */
export class DefectFolder {
  log: RerunLog = { versions: [], reruns: [] };
  readonly #shape: DefectShape;
  readonly #seed: number;
  #draws = 0;
  #commands = 0;

  constructor(shape = shapeWalk(1), seed = 1) {
    this.#shape = shape;
    this.#seed = seed;
  }

  like(store: Store, command: Command = {}): Played {
    const { code = "old", setup = "", forMs = 3_000_000, clusters = 1 } = command;
    const shape = this.#shape;
    const searchId = String(this.#commands++);
    const state = { commit: code, sources: {}, programs: {}, host: "", folder: "" };
    const now: Version = { id: searchId, code: state, setup };
    const open = findOpenVersion(shape, this.log, now);
    const earlier = open ? this.log : { ...this.log, versions: [...this.log.versions, now] };

    // No job is drawn, so the target needs no test but its seed.
    const target = { shape, resolved: { test: { seed: 0 } } as ResolvedTest } as RerunTarget;
    const plan = {
      target,
      earlier,
      version: open ?? now,
      searchId,
      forMs,
      countsFirst: command.countsFirst,
    };
    const policy = createRerunPolicy(plan);
    const records = this.#search(policy, store, { forMs, places: clusters });

    const before = this.log.reruns.length;
    this.log = describeDefect(plan, records, []).log;
    const verdict = judgeReruns(describeDefect(plan, records, []));
    const isConfirmed = verdict.confirmation?.isConfirmed === true;
    return { ...verdict, isConfirmed, reruns: this.log.reruns.slice(before) };
  }

  #random(): number {
    return draw(this.#seed, this.#draws++, "rerun");
  }

  /** Does what `search.ts` does. */
  #search(
    policy: ReturnType<typeof createRerunPolicy>,
    store: Store,
    { forMs, places }: { readonly forMs: number; readonly places: number },
  ): readonly SearchRecord[] {
    const records: SearchRecord[] = [];
    const clusters = new Set<Cluster>();
    let nowMs = 0;
    let started = 0;

    const describe = (asking: Cluster | null) => ({
      records,
      asking: asking && toState(asking),
      others: [...clusters].filter((other) => other !== asking).map(toState),
      elapsedMs: nowMs,
      startMs: 0,
      hasViolation: false,
    });
    const begin = (job: JobLabel, age: number) => {
      if (!isRerun(job)) throw new Error("the job is no rerun");
      const ending = store({ ...job.rerun, age, chance: (share) => this.#random() < share });
      // A failure may end sooner than a pass, which must not raise the frequency.
      const tookMs = (ending.isEarly ? 200 : 500) + 1000 * this.#random();
      return {
        job,
        age,
        ending,
        isWaiting: false,
        endsMs: ending.isParked ? Infinity : nowMs + tookMs,
      };
    };
    const stop = (cluster: Cluster): void => {
      const cut = { end: cluster.ending.isParked ? "waiting" : "cut", isLast: true } as const;
      records.push({ ...toTrial(cluster), ...cut });
      clusters.delete(cluster);
    };

    for (;;) {
      const hasPlace = () => [...clusters].filter(({ isWaiting }) => !isWaiting).length < places;
      for (let job; hasPlace() && (job = policy.next(describe(null))); ) {
        clusters.add({ number: started++, first: job.label, late: [], ...begin(job.label, 0) });
      }
      const [cluster] = [...clusters].sort((a, b) => a.endsMs - b.endsMs);
      if (cluster === undefined) return records;

      nowMs = Math.min(cluster.endsMs, forMs);
      if (nowMs < forMs && cluster.ending.parkedMs !== undefined && !cluster.isWaiting) {
        cluster.isWaiting = true;
        cluster.endsMs += cluster.ending.parkedMs;
      } else if (nowMs < forMs) {
        const { signatures = [], isLate, isUnknown } = cluster.ending;
        const trial = toTrial(cluster);
        records.push(trial);
        cluster.late = [...cluster.late, ...(isLate ? signatures : [])];

        const next = trial.isLast ? null : policy.next(describe(cluster));
        if (next !== null) Object.assign(cluster, begin(next.label, cluster.age + 1));
        else {
          records.push(endCluster(cluster, [...cluster.late, ...signatures], isUnknown));
          clusters.delete(cluster);
        }
      }
      for (const other of clusters) {
        if (policy.isObsolete(toState(other), describe(null))) stop(other);
      }
    }
  }
}

const toState = ({ number, job, isWaiting }: Cluster): ClusterState => ({
  number,
  subject: job.share,
  job,
  tookMs: 0,
  isStarting: false,
  isParked: isWaiting,
  suspected: isWaiting ? "hang" : undefined,
  place: isWaiting ? "given up" : "held",
});

function toTrial({ number, job, ending }: Cluster): SearchRecord & { readonly kind: "trial" } {
  const { signatures = [], isEarly = false, isLate, isUnknown = false } = ending;
  return {
    kind: "trial",
    cluster: number,
    ...job,
    tookMs: 1000,
    effects: ["partition"],
    situations: ending.hasNoFailover ? [] : ["failover"],
    end: nameEnd(ending),
    isLast: isEarly || isUnknown || (signatures.length > 0 && !isLate),
  };
}

function nameEnd({ isEarly, hasStalled, parkedMs }: Ending): TrialEnd {
  if (isEarly) return parkedMs === undefined ? "cut" : "waiting";
  if (hasStalled) return "stalled";
  return parkedMs === undefined ? "whole" : "late";
}

function endCluster(
  { number, first }: Cluster,
  signatures: readonly string[],
  isUnknown = false,
): SearchRecord {
  const findings = signatures.map((signature) => ({
    signatures: [signature],
    violation: { signature, title: signature },
    text: { steps: [], conclusion: "", excerpt: null },
  }));
  const proven = signatures.length > 0 ? "invalid" : "valid";
  return {
    kind: "cluster",
    cluster: number,
    first,
    end: { kind: "judged" },
    status: isUnknown ? "unknown" : proven,
    because: "",
    neighbours: 1,
    summary: { dir: null, findings } as unknown as ClusterSummary,
  };
}
