/** The settings of the reference store, and the protocol that they configure. */

import { invalidValue, toKebabCase } from "../../../checker/base/text.js";
import type { Placement } from "../../core/database.js";
import {
  choice,
  defineType,
  duration,
  findOption,
  formatValue,
  type Given,
  type Inputs,
  nameOption,
  ON_OFF,
  type Option,
  type Options,
  option,
  readMeta,
  readOptions,
  spell,
  timeRange,
  toFlag,
} from "../../core/option.js";
import { nameNodes } from "../../core/test-spec.js";
import type { GOSSIP_SETTINGS } from "./modes/gossip.js";
import type { LEADER_SETTINGS } from "./modes/leader.js";
import { MODE_OPTIONS, readModeSettings, scaleTimeout } from "./modes/mode.js";
import { findMode, MODE_NAMES, MODES, type ModeName } from "./modes/modes.js";
import type { QUORUM_SETTINGS } from "./modes/quorum.js";
import type { RAFT_SETTINGS } from "./modes/raft.js";
import type { SEQUENCER_SETTINGS } from "./modes/sequencer.js";
import { type BugName, findPlantedBug, PLANTED_BUGS } from "./server/protocol/planted-bugs.js";
import type { ProtocolConfig } from "./server/protocol/wire.js";

/** Explains an unknown mode. If the word is the value of a setting, suggests that setting. */
function explainMode(word: string): string {
  const spellings = MODE_NAMES.flatMap((mode) =>
    Object.entries(MODES[mode].settings)
      .filter(
        ([, schema]) =>
          readMeta(schema).placeholder?.includes("|") && schema.safeParse(word).data === word,
      )
      .map(([name]) => `--mode ${mode} --set ${toKebabCase(name)}=${word}`),
  );
  const expected = `expected one of ${MODE_NAMES.join(", ")}`;
  if (spellings.length === 0) return expected;
  return `${expected}; did you mean ${spellings.join(", or ")}?`;
}

const MODE = defineType<ModeName, ModeName>("<mode>", explainMode, findMode);

/** The settings of the reference store that also have flags of their own. */
export const REFERENCE_OPTIONS = {
  mode: option("leader, quorum, raft, ...", MODE, {
    default: "leader",
    group: "The reference store, without --db:",
  }),
  ...MODE_OPTIONS,
  replicationDelay: option(
    "delay every replication message by a random time in ms (default: none)",
    timeRange({ min: 0, max: 60_000 }),
  ),
};

/** The settings that all modes share. */
export const SHARED_SETTINGS = {
  quorumTimeout: option(
    "how long a node waits for its quorum; the default grows with delays above 200 ms",
    duration({ min: 1, max: 600_000 }, "ms"),
    { default: 500 },
  ),
  fsync: option("off: acknowledge writes before they are on disk", ON_OFF, { default: true }),
  bug: option(
    "run all nodes with a planted bug; kvtest run --help --all describes them",
    choice(PLANTED_BUGS.map(({ name }) => name)),
    { placeholder: "<name>" },
  ),
};

/** What `reference(...)` and `--set` take. Each mode has settings of its own. */
export type ReferenceSettings = Omit<
  Inputs<typeof REFERENCE_OPTIONS & typeof SHARED_SETTINGS>,
  "mode"
> &
  (
    | ({ readonly mode?: "leader" } & Inputs<typeof LEADER_SETTINGS>)
    | ({ readonly mode: "quorum" } & Inputs<typeof QUORUM_SETTINGS>)
    | ({ readonly mode: "gossip" } & Inputs<typeof GOSSIP_SETTINGS>)
    | ({ readonly mode: "sequencer" } & Inputs<typeof SEQUENCER_SETTINGS>)
    | ({ readonly mode: "raft" } & Inputs<typeof RAFT_SETTINGS>)
    | { readonly mode: "abd" }
  );

/** Every setting of every mode. It serves to look up names, because modes may share a name. */
const ALL: Options = Object.assign(
  {},
  SHARED_SETTINGS,
  ...MODE_NAMES.map((mode) => MODES[mode].settings),
  REFERENCE_OPTIONS,
);

export const findStoreSetting = (written: string): Option | undefined =>
  ALL[findOption(ALL, written) ?? ""];

/** A setting as on the command line: `--mode raft`, `--set fsync=off`. */
export const formatStoreSetting = (name: string, value: unknown, write = toFlag): string =>
  name in REFERENCE_OPTIONS
    ? `${write(name)} ${String(value)}`
    : `${write("set")} ${toKebabCase(name)}=${String(value)}`;

/** Lists the modes that have a setting. The list is empty if the setting belongs to no mode. */
export const findModes = (name: string): readonly ModeName[] =>
  MODE_NAMES.filter((mode) =>
    [...MODES[mode].shared, ...Object.keys(MODES[mode].settings)].includes(name),
  );

export interface StoreConfig {
  readonly nodes: readonly string[];
  readonly protocol: ProtocolConfig;
  /** Whether the store syncs every acknowledged write. */
  readonly fsync: boolean;
  /** Name of the planted bug that all nodes have. */
  readonly bug?: BugName;
  /** The settings that were given, by their names in camel case. */
  readonly given: Given;
}

export const DEFAULT_STORE_NODES = 5;

/**
 * Turns settings into the configuration of the store. Appends what is wrong to `problems`, and
 * returns a usable configuration anyway, so that the caller can report all problems at once.
 */
export function configureStore(
  settings: Given,
  { nodes = nameNodes(DEFAULT_STORE_NODES) }: Pick<Placement, "nodes">,
  problems: string[],
): StoreConfig {
  const entries = normalizeNames(settings, problems);
  const given: Given = Object.fromEntries(entries);
  if (nodes.join() !== nameNodes(nodes.length).join()) {
    problems.push(
      invalidValue(
        nameOption("nodes"),
        nodes.join(),
        "expected a number: the reference store names its nodes",
      ),
    );
  }

  const { mode: modeOption, replicationDelay: delayOption } = REFERENCE_OPTIONS;
  const { mode, replicationDelay } = readOptions(
    { mode: modeOption, replicationDelay: delayOption },
    given,
    problems,
  );
  for (const [name, value] of entries) {
    const modes = findModes(name);
    if (modes.length === 0 || modes.includes(mode)) continue;
    const modeNames =
      modes.length === 1 ? modes[0] : `${modes.slice(0, -1).join(", ")} or ${modes.at(-1)}`;
    problems.push(
      `${formatStoreSetting(name, value, spell)} requires ${spell("mode")} ${modeNames}`,
    );
  }

  const { quorumTimeout, fsync, bug } = readModeSettings(SHARED_SETTINGS, { given, problems });
  const replicationDelayMs = replicationDelay ?? null;
  const timeoutFactor = chooseTimeoutFactor(replicationDelayMs);
  const quorumTimeoutMs =
    given["quorumTimeout"] === undefined
      ? scaleTimeout(quorumTimeout, timeoutFactor)
      : quorumTimeout;
  const shared = { replicationDelayMs, quorumTimeoutMs };
  const protocol = MODES[mode].configure({
    given,
    nodes: nodes.length,
    shared,
    timeoutFactor,
    problems,
  });

  const planted = bug === undefined ? null : findPlantedBug(bug);
  if (planted !== null && planted.mode !== mode) {
    problems.push(`${spell("set")} bug=${bug} requires ${spell("mode")} ${planted.mode}`);
  }

  return {
    nodes,
    protocol,
    fsync,
    ...(planted && { bug: planted.name }),
    given,
  };
}

/** Gives each setting its name in camel case. Adds unknown settings to `problems`. */
function normalizeNames(settings: Given, problems: string[]): [string, unknown][] {
  const entries: [string, unknown][] = [];
  for (const [written, value] of Object.entries(settings)) {
    const name = findOption(ALL, written);
    if (name !== undefined) {
      if (value !== undefined) entries.push([name, value]);
      continue;
    }

    const known = Object.keys(ALL)
      .filter((setting) => !(setting in REFERENCE_OPTIONS))
      .map(toKebabCase)
      .join(", ");
    const expected = `the reference store has ${known}, other databases need ${spell("db")}`;
    problems.push(invalidValue(nameOption("set"), `${written}=${formatValue(value)}`, expected));
  }
  return entries;
}

/** The default timeouts suffice for delays up to this long. */
const DELAY_COVERED_MS = 200;

/** By how much default timeouts grow, so that configured delays alone cause no timeout. */
export function chooseTimeoutFactor(
  replicationDelayMs: ProtocolConfig["replicationDelayMs"],
): number {
  return Math.max(1, (replicationDelayMs?.[1] ?? 0) / DELAY_COVERED_MS);
}
