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
  /** Class of the packets below `SHARED_ROOT`; null: all packets of the device. */
  readonly class: number | null;
}

/**
 * Handle of the queueing discipline on devices with several classes. Packets without a class pass
 * it unchanged.
 */
export const SHARED_ROOT = "6b76:";

export const formatClass = (number: number): string => SHARED_ROOT + number.toString(16);

/**
 * Arguments of the `tc` commands, in order. An empty shape removes everything. `isShaped`: there is
 * a shape now.
 */
export function formatTcCommands(
  { device, class: number }: ShapedPackets,
  { delay, bytesPerSecond }: TrafficShape,
  isShaped: boolean,
): readonly (readonly string[])[] {
  const own = number === null ? null : formatClass(number);
  const [upper, lower] = listHandles(number);
  const disciplines = [
    ...(delay === null ? [] : [["netem", "limit", "10000", "delay", ...formatDelay(delay)]]),
    ...(bytesPerSecond === null ? [] : [formatTbf(bytesPerSecond)]),
  ];
  const remove =
    own === null
      ? ["qdisc", "del", "dev", device, "root"]
      : ["class", "del", "dev", device, "classid", own];
  // An HTB class must have a rate, and warns about the default quantum at this one.
  const create = ["class", "add", "dev", device, "parent", SHARED_ROOT, "classid", own ?? ""];
  const parents = [own === null ? ["root"] : ["parent", own], ["parent", `${upper}1`]];
  return [
    ...(isShaped ? [remove] : []),
    ...(own === null || disciplines.length === 0
      ? []
      : [[...create, "htb", "rate", "10gbit", "quantum", "60000"]]),
    ...disciplines.map((discipline, i) =>
      ["qdisc", "add", "dev", device].concat(parents[i]!, "handle", [upper, lower][i]!, discipline),
    ),
  ];
}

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

/** The burst is one packet, or the bytes of 10 ms. */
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
      .filter((one) => one.kind === kind && (kind !== "tbf" || (one.overlimits ?? 0) > 0))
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

/** Parses `tc -j qdisc show`. */
export const parseDisciplines = (json: string): readonly QueueingDiscipline[] =>
  JSON.parse(json === "" ? "[]" : json) as readonly QueueingDiscipline[]; // tc's own
