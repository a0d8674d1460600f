/** Generates tc commands for delays and bandwidth limits, and parses their counters. Pure. */

import type { Distribution, LinkDelay } from "../system.js";

export interface TrafficShape {
  readonly delay: LinkDelay | null;
  readonly bytesPerSecond: number | null;
}

export const NO_SHAPE: TrafficShape = { delay: null, bytesPerSecond: null };

/** Distributions that netem supports. */
export const NETEM_DISTRIBUTIONS: readonly Distribution[] = [
  "constant",
  "uniform",
  "normal",
  "pareto",
];

/** The packets that are shaped. */
export interface ShapedPackets {
  readonly device: string;
  /** The class of the packets below `SHARED_ROOT`, or null for all packets of the device. */
  readonly class: number | null;
}

/**
 * Handle of the queueing discipline on devices with several classes. Packets without a class pass
 * it unchanged.
 */
export const SHARED_ROOT = "6b76:";

export const formatClass = (number: number): string => SHARED_ROOT + number.toString(16);

/**
 * The arguments of the `tc` commands that set a shape, in order. An empty shape removes everything.
 * `isShaped` says whether there is a shape now.
 */
export function formatTcCommands(
  { device, class: number }: ShapedPackets,
  { delay, bytesPerSecond }: TrafficShape,
  isShaped: boolean,
): readonly (readonly string[])[] {
  const own = number === null ? null : formatClass(number);
  const disciplines: (readonly string[])[] = [];
  if (delay !== null) disciplines.push(["netem", "limit", "10000", "delay", ...formatDelay(delay)]);
  if (bytesPerSecond !== null) disciplines.push(formatTbf(bytesPerSecond));

  const commands: (readonly string[])[] = [];
  if (isShaped && own === null) commands.push(["qdisc", "del", "dev", device, "root"]);
  if (isShaped && own !== null) commands.push(["class", "del", "dev", device, "classid", own]);
  if (own !== null && disciplines.length > 0) {
    // An HTB class must have a rate, and warns about the default quantum at this one.
    const htb = ["htb", "rate", "10gbit", "quantum", "60000"];
    commands.push(["class", "add", "dev", device, "parent", SHARED_ROOT, "classid", own, ...htb]);
  }

  // A second discipline hangs below the first.
  const handles = listHandles(number);
  const parents = [own === null ? ["root"] : ["parent", own], ["parent", `${handles[0]}1`]];
  for (const [i, discipline] of disciplines.entries()) {
    const place = ["dev", device, ...parents[i]!, "handle", handles[i]!];
    commands.push(["qdisc", "add", ...place, ...discipline]);
  }
  return commands;
}

/** The handles of the two queueing disciplines of a class, which no other class has. */
const listHandles = (number: number | null): readonly [upper: string, lower: string] => {
  const first = 2 * (number ?? 0) + 1;
  return [`${first.toString(16)}:`, `${(first + 1).toString(16)}:`];
};

const ms = (time: number): string => `${time.toFixed(3)}ms`;

function formatDelay({
  latencyMs,
  jitterMs,
  distribution = "uniform",
}: LinkDelay): readonly string[] {
  if (distribution === "constant" || jitterMs === 0) return [ms(latencyMs)];
  // Without a table netem uses a uniform distribution.
  if (distribution === "uniform") return [ms(latencyMs), ms(jitterMs)];
  // The Pareto table of netem has the mean 0 and the minimum -2/3.
  if (distribution === "pareto") {
    return [ms(latencyMs + jitterMs), ms(1.5 * jitterMs), "distribution", distribution];
  }
  return [ms(latencyMs), ms(jitterMs), "distribution", distribution];
}

/**
 * The token bucket filter that limits the bandwidth. Its burst is one packet, or the bytes of 10
 * ms.
 */
function formatTbf(bytesPerSecond: number): readonly string[] {
  const burst = Math.max(1_600, Math.round(bytesPerSecond / 100));
  const rate = `${Math.max(1, Math.round(bytesPerSecond))}bps`;
  return ["tbf", "rate", rate, "burst", String(burst), "limit", String(Math.max(16_000, burst))];
}

export interface ShapeCounters {
  readonly delayedBytes: number;
  readonly throttledBytes: number;
}

/**
 * Parses `tc -s -j qdisc show dev D`: bytes that passed netem, and bytes that passed a limit which
 * took effect.
 */
export function parseShapeCounters(
  json: string,
  { class: number }: Pick<ShapedPackets, "class">,
): ShapeCounters {
  const handles: readonly string[] = listHandles(number);
  const own = parseDisciplines(json).filter(({ handle }) => handles.includes(handle));
  const bytesOf = (kind: string): number =>
    own
      .filter(
        (discipline) =>
          discipline.kind === kind && (kind !== "tbf" || (discipline.overlimits ?? 0) > 0),
      )
      .reduce((sum, { bytes = 0 }) => sum + bytes, 0);
  return { delayedBytes: bytesOf("netem"), throttledBytes: bytesOf("tbf") };
}

interface QueueingDiscipline {
  readonly kind: string;
  /** `0:` if it is the default of the kernel. */
  readonly handle: string;
  readonly dev?: string;
  readonly root?: boolean;
  readonly bytes?: number;
  readonly overlimits?: number;
}

/** Parses `tc -j qdisc show`, whose output is trusted to have this form. */
export const parseDisciplines = (json: string): readonly QueueingDiscipline[] =>
  JSON.parse(json === "" ? "[]" : json) as readonly QueueingDiscipline[];
