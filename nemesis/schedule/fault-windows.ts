/**
 * Plans when faults of a kind begin and end. Pure: the same options give the same windows.
 *
 * `intervals`: every kind has its own timeline of alternating fault and calm. `cycle`: one fault at a time, the kinds
 * in turn. `mix`: like cycle, but other kinds may join. `phases`: each kind has its own part of the run.
 */

import { interpolate, interpolateScale, createDraw, shuffle } from "./draw.js";
import type { FaultKind } from "../fault.js";
import { listScheduledKinds, type ScheduleOptions } from "./schedule-options.js";

export interface FaultWindow {
  readonly atMs: number;
  readonly forMs: number;
}

const FAULT_MAX_MS = 5_000;
/** Minimum length of a fault, if its interval is long enough. */
const FAULT_MIN_MS = 1_000;
/** Probability that another kind joins a window in a mix. */
const JOIN_RATE = 0.35;

/** Returns at least one window for every requested kind. */
export function planWindows(kind: FaultKind, options: ScheduleOptions): readonly FaultWindow[] {
  const { timing = "intervals" } = options;
  if (timing === "phases") return planPhase(kind, options);
  if (timing === "cycle")
    return planJointTimeline(options).filter(
      (_, i) => drawTurn(kind, options) === i % listScheduledKinds(options).length,
    );
  if (timing === "mix")
    return planJointTimeline(options).flatMap((window, i) => planMixedWindow(kind, options, window, i));
  return planTimeline(kind, options);
}

/** Ends the last fault before the end of the run: 15 % of the run, at most 5 s. */
export const lastFaultEndMs = (durationMs: number): number =>
  Math.floor(durationMs - Math.min(0.15 * durationMs, 5_000));

/** Alternates fault and calm. The first fault begins within the first 12 % of the run. */
function planTimeline(
  place: string,
  options: Pick<ScheduleOptions, "durationMs" | "intervalMs" | "lengthMs" | "seed">,
): FaultWindow[] {
  const { durationMs, lengthMs, seed } = options;
  const intervalMs = Math.max(20, Math.min(options.intervalMs, 0.6 * durationMs));
  const endMs = lastFaultEndMs(durationMs);
  const windows: FaultWindow[] = [];
  let startMs = interpolate(0.04, 0.12, createDraw(seed, 0, place)("first")) * Math.min(durationMs, 2 * intervalMs);
  for (let i = 0; ; i++) {
    const pick = createDraw(seed, i, place);
    const gapMs = intervalMs * interpolate(0.7, 1.3, pick("gap"));
    const usualMs = Math.max(gapMs * interpolate(0.35, 0.6, pick("length")), Math.min(FAULT_MIN_MS, 0.6 * gapMs));
    const wantedMs =
      lengthMs === undefined ? Math.min(usualMs, FAULT_MAX_MS) : interpolateScale(lengthMs, pick("length"));
    const atMs = Math.round(startMs);
    const forMs = Math.floor(Math.min(wantedMs, endMs - atMs));
    if (i > 0 && forMs < 0.5 * wantedMs) return windows;
    windows.push({ atMs, forMs });
    startMs += Math.max(gapMs, forMs + 0.3 * gapMs);
  }
}

/**
 * One timeline for all kinds, with room for each at least once. The factor 0.55 allows for the longest gaps that can be
 * drawn.
 */
function planJointTimeline(options: ScheduleOptions): readonly FaultWindow[] {
  const intervalMs = Math.min(options.intervalMs, (0.55 * options.durationMs) / listScheduledKinds(options).length);
  const longestMs = (0.6 * options.durationMs) / listScheduledKinds(options).length;
  const [low, high] = (options.lengthMs ?? []).map((ms) => Math.min(ms, longestMs));
  const lengthMs = low === undefined || high === undefined ? undefined : ([low, high] as const);
  return planTimeline("joint", { ...options, intervalMs, lengthMs });
}

/** Position of a kind in the random order of kinds. */
const drawTurn = (kind: FaultKind, options: ScheduleOptions): number =>
  shuffle(listScheduledKinds(options), createDraw(options.seed, 0, "joint"), "kinds").indexOf(kind);

function planMixedWindow(
  kind: FaultKind,
  options: ScheduleOptions,
  window: FaultWindow,
  index: number,
): readonly FaultWindow[] {
  if (index % listScheduledKinds(options).length === drawTurn(kind, options)) return [window];
  const pick = createDraw(options.seed, index, `joint/${kind}`);
  if (pick("joins") >= JOIN_RATE) return [];
  const forMs = Math.ceil(window.forMs * interpolate(0.5, 1, pick("length")));
  return [{ atMs: Math.floor(window.atMs + (window.forMs - forMs) * pick("start")), forMs }];
}

function planPhase(kind: FaultKind, options: ScheduleOptions): readonly FaultWindow[] {
  const durationMs = options.durationMs / listScheduledKinds(options).length;
  const startMs = Math.round(drawTurn(kind, options) * durationMs);
  return planTimeline(kind, { ...options, durationMs }).map(({ atMs, forMs }) => ({ atMs: startMs + atMs, forMs }));
}

/** The parts of a window outside of the others. Each of those counts as 10 % longer, because a restart takes time. */
export function subtractWindows(window: FaultWindow, others: readonly FaultWindow[]): FaultWindow[] {
  let pieces = [{ from: window.atMs, to: window.atMs + window.forMs }];
  for (const { atMs, forMs } of others) {
    const [from, to] = [atMs, Math.ceil(atMs + 1.1 * forMs)];
    pieces = pieces.flatMap((piece) => [
      { from: piece.from, to: Math.min(piece.to, from) },
      { from: Math.max(piece.from, to), to: piece.to },
    ]);
    pieces = pieces.filter((piece) => piece.to > piece.from);
  }
  return pieces.map(({ from, to }) => ({ atMs: from, forMs: to - from }));
}

export const findLongest = (windows: readonly FaultWindow[]): FaultWindow | null =>
  windows.reduce<FaultWindow | null>((best, next) => (best !== null && best.forMs >= next.forMs ? best : next), null);
