/** Parses the flags that choose the faults of a run, their schedule and their severity. */

import { FAULT_PARAMS, type FaultKind } from "../../nemesis/fault.js";
import { describeLimits, type FaultParams, isWithin, type Limits } from "../../nemesis/schedule/field.js";
import { DEFAULT_SHAPES, NODES_MIN, PARTITION_SHAPES, type PartitionShape } from "../../nemesis/schedule/grudge.js";
import { DRAWN_KINDS } from "../../nemesis/schedule/schedule.js";
import { TIMINGS, TARGETS, TRIGGERS } from "../../nemesis/schedule/schedule-options.js";
import type { NemesisConfig, RunConfig } from "./config.js";
import { findRepeatedNames, invalidValue } from "./invalid-value.js";
import {
  choice,
  createReader,
  duration,
  type Flags,
  LIST,
  type OptionSpecs,
  PAIRS,
  parseTimeRange,
  parseValue,
  someOf,
  SWITCH,
  TEXT,
} from "./option.js";

export const NEMESIS_OPTIONS = {
  nemesis: {
    type: LIST,
    placeholder: "<faults>",
    default: "none",
    help: "partition,kill,... or all",
    group: "Faults:",
  },
  faults: { type: TEXT, placeholder: "<schedule>", help: "faults from a file or an earlier run", group: "Faults:" },
  nemesisInterval: {
    type: duration({ min: 0.02, max: 86_400 }, "s"),
    help: "mean time between faults of a kind (default: a third of the run, at most 5 s)",
  },
  faultLength: {
    type: TEXT,
    placeholder: "<a..b>",
    help: "how long a fault lasts, such as 5ms..20s (default: half of the interval, at most 5 s)",
  },
  schedule: { type: choice(TIMINGS), placeholder: "<timing>", default: "intervals", help: TIMINGS.join(", ") },
  partitions: {
    type: someOf(PARTITION_SHAPES),
    placeholder: "<shapes>",
    help: `${PARTITION_SHAPES.join(",")} (default: the first ${DEFAULT_SHAPES.length} of these, if there are enough nodes)`,
  },
  target: {
    type: choice(TARGETS),
    placeholder: "<what>",
    help: "leader: aim faults at the leader; datacenter, all: kill and pause whole data centres, or all nodes at once",
  },
  between: { type: LIST, placeholder: "<a,b>", help: "partition only these two data centres" },
  after: {
    type: choice(TRIGGERS),
    placeholder: "<event>",
    help: "start each fault after an election, or right after an acknowledged write (default: half of the kills follow a write)",
  },
  allowIdleKinds: {
    type: SWITCH,
    help: "pass if one kind of fault took effect (default: each kind must)",
  },
  faultParam: {
    type: PAIRS,
    help: `severity of a fault, repeatable; a list of words or LOW..HIGH: ${[...FAULT_PARAMS.keys()].join(", ")}`,
  },
} as const satisfies OptionSpecs;

export type NemesisFlags = Flags<typeof NEMESIS_OPTIONS>;

/** `membership` removes a node and adds it again at the end of the fault. */
const FAULT_ALIASES: ReadonlyMap<string, FaultKind> = new Map([["membership", "remove"]]);

export function readNemesisFlags(
  flags: NemesisFlags,
  timeLimitMs: number,
  {
    nodes: names,
    datacenters,
    custom: own = [],
  }: Pick<RunConfig, "nodes" | "datacenters"> & Pick<NemesisConfig, "custom">,
  problems: string[],
): NemesisConfig {
  const nodes = names.length;
  const read = createReader(NEMESIS_OPTIONS, flags, problems);
  const text = read("nemesis");
  const words =
    text === "none"
      ? []
      : parseValue(
          "--nemesis",
          text,
          someOf([...DRAWN_KINDS, ...FAULT_ALIASES.keys(), ...own], 'or "all" or "none"'),
          problems,
        );
  // Every word is a fault kind or an alias; others were reported above.
  const faults = [
    ...new Set(words.map((word) => (own.includes(word) ? "custom" : (FAULT_ALIASES.get(word) ?? word)))),
  ] as readonly FaultKind[];
  const usual = DEFAULT_SHAPES.filter((shape) => NODES_MIN[shape] <= Math.max(2, nodes));
  const partitions: readonly PartitionShape[] =
    read("partitions") ?? (datacenters === undefined ? usual : ["datacenter"]);
  for (const name of ["partitions", "between"] as const)
    if (flags[name] !== undefined && !text.includes("partition"))
      problems.push(`--${name} ${flags[name]} requires --nemesis partition`);
  const breaksPeers = partitions.some((shape) => shape !== "clients");
  if (nodes < 2 && ((faults.includes("partition") && breaksPeers) || faults.includes("delay"))) {
    const or = faults.includes("delay") ? "" : ", or --partitions clients";
    problems.push(`--nemesis ${text} requires --nodes 2 or more${or} (a single node has no peers)`);
  }
  // Short runs get a fault of each kind, long runs get many.
  const intervalMs = read("nemesisInterval") ?? Math.min(5000, timeLimitMs / 3);
  if (text === "none") rejectUnusedFlags(flags, problems);
  // A delayed link would lose its distance when the fault ends.
  if (datacenters !== undefined && faults.includes("delay"))
    problems.push("--nemesis delay cannot be combined with --datacenters (use --wan-delay and --wan-jitter)");
  const custom = flags.faults === undefined ? own.filter((name) => words.includes(name)) : own;
  return {
    faults,
    ...(custom.length === 0 ? {} : { custom }),
    partitions,
    intervalMs,
    ...readBetweenFlag(flags.between, datacenters, problems),
    ...readScheduleFlags(flags, faults, problems),
  };
}

function readBetweenFlag(
  text: string | undefined,
  datacenters: RunConfig["datacenters"],
  problems: string[],
): Pick<NemesisConfig, "between"> {
  if (text === undefined) return {};
  const names = Object.keys(datacenters?.nodes ?? {});
  const [a, b, ...more] = text.split(",").map((name) => name.trim());
  if (a !== undefined && b !== undefined && a !== b && more.length === 0 && names.includes(a) && names.includes(b))
    return { between: [a, b] };
  problems.push(
    names.length < 2
      ? `--between ${text} requires --datacenters`
      : invalidValue("--between", text, `expected two of ${names.join(", ")}`),
  );
  return {};
}

/** Rejects the flags that have no effect unless faults are drawn at random. */
function rejectUnusedFlags(flags: NemesisFlags, problems: string[]): void {
  const texts = {
    "--nemesis-interval": flags.nemesisInterval,
    "--fault-length": flags.faultLength,
    "--schedule": flags.schedule,
    "--target": flags.target,
    "--after": flags.after,
    "--fault-param": flags.faultParam?.join(" "),
  };
  for (const [flag, value] of Object.entries(texts)) {
    if (value !== undefined) problems.push(`${flag} ${value} requires --nemesis`);
  }
  if (flags.allowIdleKinds === true) problems.push("--allow-idle-kinds requires --nemesis");
}

function readScheduleFlags(
  flags: NemesisFlags,
  faults: readonly FaultKind[],
  problems: string[],
): Pick<NemesisConfig, "lengthMs" | "timing" | "target" | "after" | "params" | "allowIdleKinds"> {
  if (flags.faults !== undefined && flags.nemesis !== undefined) {
    problems.push(
      `--faults ${flags.faults} cannot be combined with --nemesis ${flags.nemesis} (the file contains the whole schedule)`,
    );
  }
  const read = createReader(NEMESIS_OPTIONS, flags, problems);
  const [timing, target, after] = [read("schedule"), read("target"), read("after")];
  const params = readFaultParams(flags.faultParam ?? [], faults, problems);
  return {
    ...(flags.faultLength !== undefined && {
      lengthMs: readRange("--fault-length", flags.faultLength, { min: 1, max: 86_400_000, unit: "ms" }, problems),
    }),
    ...(timing === "intervals" ? {} : { timing }),
    ...(target === undefined ? {} : { target }),
    ...(after === undefined ? {} : { after }),
    ...(Object.keys(params).length === 0 ? {} : { params }),
    ...(flags.allowIdleKinds === true && { allowIdleKinds: true }),
  };
}

function readFaultParams(texts: readonly string[], faults: readonly FaultKind[], problems: string[]): FaultParams {
  problems.push(...findRepeatedNames("--fault-param", texts));
  const params = texts.flatMap((text) => {
    const [name = "", value = ""] = text.split("=", 2);
    const param = FAULT_PARAMS.get(name);
    if (param === undefined) {
      problems.push(
        `invalid value for --fault-param: "${text}" (expected NAME=VALUE with one of ${[...FAULT_PARAMS.keys()].join(", ")})`,
      );
      return [];
    }
    if (faults.length > 0 && !param.kinds.some((kind) => faults.includes(kind)))
      problems.push(`--fault-param ${text} requires --nemesis ${param.kinds.join(" or ")}`);
    const flag = `--fault-param ${name}`;
    return [
      [
        name,
        param.among === undefined
          ? readRange(flag, value, param.limits, problems)
          : parseValue(flag, value, someOf(param.among), problems),
      ],
    ];
  });
  return Object.fromEntries(params);
}

/** "5..200" -> [5, 200]; "5" -> [5, 5]. */
function readRange(flag: string, text: string, limits: Limits, problems: string[]): readonly [number, number] {
  const match = /^(\d+(?:\.\d+)?)(?:\.\.(\d+(?:\.\d+)?))?$/.exec(text.trim());
  const [low, high] =
    limits.unit === "ms" ? parseTimeRange(text) : [Number(match?.[1]), Number(match?.[2] ?? match?.[1])];
  if (low <= high && isWithin(low, limits) && isWithin(high, limits)) return [low, high];
  problems.push(invalidValue(flag, text, `expected LOW..HIGH or a number ${describeLimits(limits)}`));
  return [0, 0];
}
