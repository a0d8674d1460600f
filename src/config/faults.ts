/** The kinds of faults as values, their settings, and the options that say how they are drawn. */

import { FAULT_PARAMS } from "../../nemesis/fault.js";
import type { DrawnKind } from "../../nemesis/schedule/draw-faults.js";
import { PARTITION_PATTERNS } from "../../nemesis/schedule/grudge.js";
import { CUT_MODES, DISTRIBUTIONS } from "../../nemesis/system.js";
import {
  type Bounds,
  type Given,
  type Inputs,
  numberRange,
  type Options,
  option,
  readSettings,
  someOf,
  timeRange,
} from "../core/option.js";

/** The limits of a setting are those of the fault's own field. */
function findLimits(param: string): Bounds {
  const spec = FAULT_PARAMS.get(param);
  if (spec === undefined || spec.among !== undefined) {
    throw new Error(`${param} is not a number of a fault`);
  }
  return { min: spec.limits.min ?? 0, max: spec.limits.max ?? Number.MAX_VALUE };
}
const times = (param: string) => timeRange(findLimits(param));
const numbers = (param: string) => numberRange(findLimits(param));

/**
 * The settings of faults, by the part of their names before the dot. Each fault draws one of the
 * words of a setting, or a number of its range.
 */
const SETTINGS = {
  partition: {
    patterns: option(
      "which links are cut (default: the usual patterns that fit the number of nodes)",
      someOf(PARTITION_PATTERNS),
    ),
    modes: option("how a cut link behaves (default: drop)", someOf(CUT_MODES)),
  },
  flap: {
    time: option("how long a flapping partition or pause is on, and off", times("flap.time")),
    rate: option("share of the partitions and pauses that flap", numbers("flap.rate")),
  },
  kill: { signals: option("the signal that ends a node", someOf(["SIGKILL", "SIGTERM"])) },
  delay: {
    latency: option("delay of each message", times("delay.latency")),
    distributions: option("how delays vary", someOf(DISTRIBUTIONS)),
  },
  bandwidth: { bytes: option("bytes per second of a link", numbers("bandwidth.bytes")) },
  packet: {
    loss: option("probability that a message is lost", numbers("packet.loss")),
    duplicate: option("probability that a message arrives twice", numbers("packet.duplicate")),
    reorder: option(
      "probability that a message is swapped with the next",
      numbers("packet.reorder"),
    ),
  },
  "crash-loop": {
    up: option("how long the node runs each time", times("crash-loop.up")),
    down: option("how long it is down each time", times("crash-loop.down")),
  },
  starve: { share: option("share of a CPU that the node keeps", numbers("starve.share")) },
  clock: {
    skews: option(
      "the clock jumps once, jumps back and forth, or runs at another speed",
      someOf(["bump", "strobe", "rate"]),
    ),
    offset: option("size of a jump", times("clock.offset")),
    period: option("time between two jumps of a strobe", times("clock.period")),
    rate: option("speed of the clock; 1 is the true one", numbers("clock.rate")),
  },
  disk: {
    failures: option("how the disk fails", someOf(["full", "read-only", "errors", "slow"])),
    calls: option("the calls that fail or are slow", someOf(["write", "fsync"])),
    rate: option("share of the calls that fail", numbers("disk.rate")),
    time: option("delay of each call of a slow disk", times("disk.time")),
  },
  damage: {
    kinds: option(
      "what happens to the files of a stopped node",
      someOf(["lose-unsynced", "torn", "flip", "truncate"]),
    ),
    bits: option("number of flipped bits", numbers("damage.bits")),
    bytes: option("number of bytes that are cut off", numbers("damage.bytes")),
  },
};

/** The settings of faults, by the part of their names before the dot. */
export type FaultSettings = typeof SETTINGS;

/** The settings of faults by their whole names, such as `delay.latency`. */
export const FAULT_SETTINGS: Options = Object.fromEntries(
  Object.entries<Options>(SETTINGS).flatMap(([owner, options]) =>
    Object.entries(options).map(([name, schema]) => [`${owner}.${name}`, schema]),
  ),
);

export const isFaultSetting = (name: string): boolean =>
  name.includes(".") && Object.hasOwn(SETTINGS, name.split(".")[0]!);

/** A kind of fault that a test draws, with its settings. */
export type FaultSource = { readonly name: string; readonly set?: Given };

function defineFault<Shape extends Options>(name: DrawnKind, options: Shape) {
  return (given: Inputs<Shape> = {}): FaultSource => {
    const problems: string[] = [];
    readSettings(options, given, problems, { owner: name, prefix: `${name}.` });
    if (problems.length > 0) throw new RangeError(problems.join("\n"));
    return {
      name,
      set: Object.fromEntries(
        Object.entries(given).map(([key, value]) => [`${name}.${key}`, value]),
      ),
    };
  };
}

/**
 * The kinds of faults of kvtest. Call one with its settings, which are those of `--set` without the
 * name of the kind. Times have a unit, and may be ranges.
 * @throws RangeError if a setting is unknown or invalid
 *
 * @example
 * await runTest({ database: "etcd", nemesis: [faults.partition(), faults.delay({ latency: "50ms..1s" })] });
 */
export const faults = {
  partition: defineFault("partition", SETTINGS.partition),
  kill: defineFault("kill", SETTINGS.kill),
  pause: defineFault("pause", {}),
  delay: defineFault("delay", SETTINGS.delay),
  bandwidth: defineFault("bandwidth", SETTINGS.bandwidth),
  packet: defineFault("packet", SETTINGS.packet),
  crashLoop: defineFault("crash-loop", SETTINGS["crash-loop"]),
  rolling: defineFault("rolling", {}),
  starve: defineFault("starve", SETTINGS.starve),
  clock: defineFault("clock", SETTINGS.clock),
  disk: defineFault("disk", SETTINGS.disk),
  damage: defineFault("damage", SETTINGS.damage),
  wipe: defineFault("wipe", {}),
  remove: defineFault("remove", {}),
  promote: defineFault("promote", {}),
  upgrade: defineFault("upgrade", {}),
  newAddress: defineFault("new-address", {}),
  /** One of the `actions` of the definition. */
  action: (name: string): FaultSource => ({ name }),
};
