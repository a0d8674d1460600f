/** Measures whether this machine has room for another cluster, or has too many. */

import { statfsSync } from "node:fs";
import { availableParallelism } from "node:os";
import { countCores, watchFreeCores } from "./processors.js";

/** What is left of a resource, in bytes. */
type Space = { readonly [resource in "memory" | "disk space"]: number };

export interface Reading {
  /** How many times as long a computation takes as on an idle machine. */
  readonly slowdown: number;
  readonly cores: number;
  /** How many cores kvtest could have used besides, lately. */
  readonly idleCores: number;
  readonly free: Space;
  /** What was free before the first cluster started. */
  readonly freeAtFirst: Space;
}

/** For each cluster, the event-loop lag of its process of kvtest, in ms. Null while it starts. */
type Lags = readonly (number | null)[];

/** Add a cluster, keep their number, or take one away for lack of something. */
type Advice = "add" | "keep" | { readonly lack: "processor time" | keyof Space };

/**
 * Nodes that wait too long for a processor miss their heartbeats, and then only hold elections.
 * Timeouts commonly allow for ten times the usual delay, so these bounds stay well below that.
 */
const SLOWDOWN = { toAdd: 3, toRemove: 7 };
/** A process of kvtest that is late holds up the requests and faults of all its clusters. */
const LATE_MS = { toAdd: 40, toRemove: 150 };
/**
 * So many clusters may start side by side. What a cluster costs shows only when it works, so each
 * further one waits until the last has started.
 */
const CLUSTERS_PER_CORE = 4;
/**
 * Beyond so many clusters for each core, a further one needs this much idle processor time, in cores.
 * The slowdown does not show that the cores are used up, because Linux prefers a process that mostly
 * sleeps. Further clusters would then make no more outages, and only make requests time out.
 */
const SATURATION = { clustersPerCore: 2, idleCores: 0.15 };
/** The shares of the memory and the disk that stay free. Clusters grow after they were measured. */
const FREE_SHARE = { toAdd: 0.5, toRemove: 0.25 };

/** Other programs count as part of the clusters, so a machine that is busy anyway gets few. Pure. */
export function advise(reading: Reading, clusters: Lags): Advice {
  const { slowdown, cores, idleCores, free, freeAtFirst } = reading;
  const starting = clusters.filter((ms) => ms === null).length;
  const started = clusters.length - starting;
  const lateMs = Math.max(...clusters.map((ms) => ms ?? 0));
  const resources = ["memory", "disk space"] as const;

  const scarce = resources.find((name) => free[name] < FREE_SHARE.toRemove * freeAtFirst[name]);
  if (scarce !== undefined) return { lack: scarce };
  // A start needs much processor time, but only for a moment.
  const isOverloaded = slowdown > SLOWDOWN.toRemove || lateMs > LATE_MS.toRemove;
  if (isOverloaded && starting === 0) return { lack: "processor time" };

  const hasRoom = resources.every((name) => {
    const bytesEach = Math.max(0, freeAtFirst[name] - free[name]) / started;
    return free[name] - (starting + 1) * bytesEach >= FREE_SHARE.toAdd * freeAtFirst[name];
  });
  const isSaturated =
    clusters.length >= SATURATION.clustersPerCore * cores && idleCores < SATURATION.idleCores;
  const hasTime = slowdown < SLOWDOWN.toAdd && lateMs < LATE_MS.toAdd && !isSaturated;
  const mayStart = starting === 0 || (started > 0 && clusters.length < CLUSTERS_PER_CORE * cores);
  return hasRoom && hasTime && mayStart ? "add" : "keep";
}

const INTERVAL_MS = 400;
/**
 * A cluster that is taken away still checks its history. So that this takes no further one away, a
 * lack of processor time must last for so many readings.
 */
const LASTING_READINGS = 10;
/** Longer than the time slice that a process gets for having slept. */
const COMPUTATION_MS = 10;
/** The weight of the latest measurement in the average. */
const SMOOTHING = 0.3;

interface Following {
  /** A folder on the disk of the clusters. */
  readonly dir: string;
  /** Returns null if the number must not change now, as when the last change is still under way. */
  readonly listLags: () => Lags | null;
  /** Changes the number of places. The clusters that run go on. */
  readonly resize: (places: number) => void;
  readonly onWarning?: (text: string) => void;
}

/**
 * Gives a pool a place for each cluster that the machine can carry, until the returned
 * function is called.
 *
 * The slowdown is measured with a short computation. Unlike the load average, that also shows the
 * quota of a container, and the neighbours of a virtual machine.
 */
export function followMachine({ dir, listLags, resize, onWarning }: Following): () => void {
  const freeAtFirst = measureSpace(dir);
  const cores = countCores();
  const lacking = new Set<string>();
  let slowdown = 1;
  let idleCores = 0;
  const measureFreeCores = watchFreeCores();
  let overloads = 0;
  if (availableParallelism() === 1) {
    onWarning?.("this machine has one core, on which races between threads rarely show");
  }

  const timer = setInterval(() => {
    idleCores += SMOOTHING * (measureFreeCores() - idleCores);
    const clusters = listLags();
    if (clusters === null) return;

    slowdown += SMOOTHING * (measureSlowdown() - slowdown);
    const free = measureSpace(dir);
    const advice = advise({ slowdown, cores, idleCores, free, freeAtFirst }, clusters);
    if (advice === "add") resize(clusters.length + 1);
    overloads = typeof advice === "string" ? 0 : overloads + 1;
    if (typeof advice === "string") return;
    if (advice.lack === "processor time" && overloads % LASTING_READINGS !== 0) return;

    if (clusters.length > 1) resize(clusters.length - 1);
    if (lacking.has(advice.lack)) return;
    lacking.add(advice.lack);
    onWarning?.(
      `this machine is short of ${advice.lack}, so fewer clusters run, and the test tries fewer outages or takes longer`,
    );
  }, INTERVAL_MS);
  return () => clearInterval(timer);
}

function measureSlowdown(): number {
  const startMs = performance.now();
  const before = process.cpuUsage();
  for (;;) {
    const { user, system } = process.cpuUsage(before);
    const usedMs = (user + system) / 1000;
    if (usedMs >= COMPUTATION_MS) return (performance.now() - startMs) / usedMs;
  }
}

function measureSpace(dir: string): Space {
  const memory = process.availableMemory();
  try {
    const { bavail, bsize } = statfsSync(dir);
    return { memory, "disk space": bavail * bsize };
  } catch {
    // The folder is gone, which the clusters will report.
    return { memory, "disk space": 0 };
  }
}
