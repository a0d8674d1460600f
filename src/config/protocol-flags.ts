/** Parses the flags that choose the replication protocol of the reference store. */

import type { ProtocolConfig } from "../replica/protocol/wire.js";
import { findPlantedBug } from "../replica/protocol/planted-bugs.js";
import { toKebabCase } from "../../checker/base/text.js";
import type { GOSSIP_SETTINGS } from "./gossip-mode.js";
import type { LEADER_SETTINGS } from "./leader-mode.js";
import { MODE_OPTIONS, type ModeInput, readSettings, scaleTimeout } from "./mode.js";
import type { QUORUM_SETTINGS } from "./quorum-mode.js";
import type { RAFT_SETTINGS } from "./raft-mode.js";
import type { SEQUENCER_SETTINGS } from "./sequencer-mode.js";
import { MODE_NAMES, type ModeName, MODES } from "./modes.js";
import { findRepeatedNames, invalidValue } from "./invalid-value.js";
import { choice, createReader, duration, type Flags, ON_OFF, type OptionSpecs, TEXT, TIME_RANGE } from "./option.js";

/** The settings of the reference store that have flags of their own. */
export const REFERENCE_OPTIONS = {
  mode: {
    type: choice(MODE_NAMES),
    placeholder: "<mode>",
    default: "leader",
    help: "leader, quorum, raft, ...",
    group: "Cluster:",
  },
  ...MODE_OPTIONS,
  replicationDelay: {
    type: TIME_RANGE,
    help: "delay every replication message by a random time in ms (default: none)",
  },
  bug: { type: TEXT, placeholder: "[name]", help: "run all nodes with a planted bug; kvtest run --bug lists them" },
} as const satisfies OptionSpecs;

/** The settings of all modes. */
export const SHARED_SETTINGS = {
  quorumTimeout: {
    type: duration({ min: 1, max: 600_000 }, "ms"),
    default: "500",
    help: "how long a node waits for its quorum; the default grows with delays above 200 ms",
  },
  fsync: { type: ON_OFF, default: "on", help: "off: acknowledge writes before they are on disk" },
} as const satisfies OptionSpecs;

type Settings = typeof SHARED_SETTINGS &
  typeof LEADER_SETTINGS &
  typeof QUORUM_SETTINGS &
  typeof GOSSIP_SETTINGS &
  typeof SEQUENCER_SETTINGS &
  typeof RAFT_SETTINGS;

/** With a field for each setting, as `expandSettings` writes them. */
export type ProtocolFlags = Flags<typeof REFERENCE_OPTIONS> & { readonly [name in keyof Settings]?: string | boolean };

/** The names of the settings without a flag of their own, in camel case. */
export const SETTING_NAMES: ReadonlySet<string> = new Set(
  [SHARED_SETTINGS, ...MODE_NAMES.map((mode) => MODES[mode].settings)].flatMap(Object.keys),
);

/** An option or a setting as on the command line: `--nodes 3`, `--set fsync=off`. */
export const toWords = (name: string, value: string): readonly string[] =>
  SETTING_NAMES.has(name) ? ["--set", `${toKebabCase(name)}=${value}`] : [`--${toKebabCase(name)}`, value];

/** The modes that have an option or a setting; none if it does not depend on the mode. */
export const findModes = (name: string): readonly ModeName[] =>
  MODE_NAMES.filter((mode) => [...MODES[mode].flags, ...Object.keys(MODES[mode].settings)].includes(name));

/** Replaces `--set name=value` by a field of that name. */
export function expandSettings<Given extends ProtocolFlags>(
  { set = [], ...flags }: Given & { readonly set?: readonly string[] },
  problems: string[],
): Omit<Given, "set"> {
  const texts = set.flatMap((text) => text.split(","));
  problems.push(...findRepeatedNames("--set", texts));
  const given: { readonly [name: string]: unknown } = flags;
  const names = [...Object.keys(REFERENCE_OPTIONS), ...SETTING_NAMES];
  const settings = texts.flatMap((text) => {
    const [, written, value] = /^\s*([^=]+)=(.*)$/.exec(text) ?? [];
    const name = names.find((known) => known === written || toKebabCase(known) === written);
    if (name === undefined || value === undefined) {
      const known = [...SETTING_NAMES].map(toKebabCase).join(", ");
      problems.push(
        invalidValue("--set", text, `expected NAME=VALUE; the reference store has ${known}, other databases need --db`),
      );
      return [];
    }
    if ((given[name] ?? value) !== value)
      problems.push(`--set ${text} contradicts --${toKebabCase(name)} ${String(given[name])} (expected one of them)`);
    return [[name, value]];
  });
  return { ...flags, ...Object.fromEntries(settings) };
}

export function readProtocolFlags(
  flags: ProtocolFlags,
  placement: Pick<ModeInput, "nodes" | "datacenters">,
  problems: string[],
): ProtocolConfig {
  const read = createReader(REFERENCE_OPTIONS, flags, problems);
  const mode = read("mode");
  for (const [name, value] of Object.entries(flags)) {
    const modes = findModes(name);
    if (value === undefined || modes.length === 0 || modes.includes(mode)) continue;
    const modeNames = modes.length === 1 ? modes[0] : `${modes.slice(0, -1).join(", ")} or ${modes.at(-1)}`;
    problems.push(`${toWords(name, String(value)).join(" ")} requires --mode ${modeNames}`);
  }
  const replicationDelayMs = read("replicationDelay") ?? null;
  const timeoutFactor = chooseTimeoutFactor(replicationDelayMs, placement.datacenters);
  const quorumTimeoutMs = readSettings(SHARED_SETTINGS, { flags, problems })("quorumTimeout");
  const shared = {
    replicationDelayMs,
    quorumTimeoutMs: flags.quorumTimeout === undefined ? scaleTimeout(quorumTimeoutMs, timeoutFactor) : quorumTimeoutMs,
  };
  return MODES[mode].parseFlags({ flags, ...placement, shared, timeoutFactor, problems });
}

/** The default timeouts suffice for delays up to this, ms. */
const DELAY_COVERED_MS = 200;

/** By how much default timeouts grow, so that configured delays alone cause no timeout. */
export function chooseTimeoutFactor(
  replicationDelayMs: ProtocolConfig["replicationDelayMs"],
  datacenters: ModeInput["datacenters"],
): number {
  const roundTripMs = Math.max(0, ...(datacenters?.roundTrips ?? []).map(({ ms }) => ms));
  const delayMs = (replicationDelayMs?.[1] ?? 0) + roundTripMs * (1 + (datacenters?.jitter ?? 0));
  return Math.max(1, delayMs / DELAY_COVERED_MS);
}

/** Checks that the planted bug exists and belongs to the mode. */
export function readBugFlag(name: string | undefined, { mode }: ProtocolConfig, problems: string[]): { bug?: string } {
  if (name === undefined) return {};
  const bug = findPlantedBug(name);
  if (bug === null) problems.push(invalidValue("--bug", name, "expected a name from the list of kvtest run --bug"));
  else if (bug.mode !== mode) problems.push(`--bug ${name} requires --mode ${bug.mode}`);
  return { bug: name };
}
