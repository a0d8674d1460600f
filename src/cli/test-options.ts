/**
 * Turns the declared options of a test (see option.ts) into flags, and formats their help. `--help`
 * shows the common ones; `--help --mode raft` shows the options and settings of that mode, and
 * `--help --all` shows everything.
 */

import { type Command, Option } from "commander";
import { formatTable, toKebabCase } from "../../checker/base/text.js";
import { DRAWN_KINDS } from "../../nemesis/schedule/draw-faults.js";
import { FAULT_SETTINGS } from "../config/faults.js";
import { reportUnusedFields } from "../config/load.js";
import {
  NEMESIS_OPTIONS,
  normalizeOptions,
  TEST_OPTIONS,
  WORKLOAD_PREFIX,
} from "../config/options.js";
import { type GivenOptions, type Options, readMeta } from "../core/option.js";
import { findKinds } from "../core/plan/drawn-faults.js";
import type { TestSource } from "../core/resolved-test.js";
import { WORKLOADS } from "../core/workload/presets.js";
import { findMode, MODE_NAMES, MODES } from "../store/reference/modes/modes.js";
import { PLANTED_BUGS, type PlantedBug } from "../store/reference/server/protocol/planted-bugs.js";
import { findModes, SHARED_SETTINGS } from "../store/reference/settings.js";
import { UsageError, warn } from "./exit.js";
import { collectValues, filterHelp, joinValues } from "./given-options.js";
import { OUTSIDE } from "./inside-container.js";

export const OUTPUT_GROUP = "Output:";
const MORE_GROUP = "More options:";

export function addOptions(command: Command, options: Options): Command {
  for (const [name, schema] of Object.entries(options)) {
    const { placeholder = "", form } = readMeta(schema);
    const flag = new Option(`--${toKebabCase(name)} ${placeholder}`.trim(), describeOption(schema));
    if (form === "pairs") flag.argParser(collectValues);
    if (form === "list") flag.argParser(joinValues);
    command.addOption(flag);
  }
  return command;
}

/** Adds options to a command without listing them in its help. */
export const addHiddenOptions = (command: Command, options: Options): Command =>
  filterHelp(addOptions(command, options), (option) => !(option.attributeName() in options));

/**
 * The flags on the command line that are options of a test.
 * @throws UsageError for a `--set` without a name or with two values
 */
export function readTestFlags(flags: object): GivenOptions {
  const problems: string[] = [];
  const given = Object.entries(flags).filter(([name]) => name in TEST_OPTIONS);
  const options = normalizeOptions(Object.fromEntries(given), (problem) => problems.push(problem));
  if (problems.length > 0) throw new UsageError("invalid options:", problems);
  return options;
}

/** Says which fields of a suite have no effect on a command that tests its database. */
export function warnOfUnusedFields(loaded: TestSource): void {
  // Outside of the container, this has been printed already.
  if (OUTSIDE === null) reportUnusedFields(loaded, warn);
}

function describeOption(schema: Options[string]): string {
  const { default: usual } = readMeta(schema);
  const onOrOff = usual ? "on" : "off";
  const shown = typeof usual === "boolean" ? onOrOff : usual;
  return shown === undefined
    ? `${schema.description}`
    : `${schema.description} (default: ${shown})`;
}

/**
 * The flag, and the values of that flag, without which an option has no effect. The help shows such
 * an option only if its topic is on the command line.
 */
interface Topic {
  readonly flag: "mode" | "workload" | "nemesis";
  /** If this is empty, any value will do. */
  readonly values: readonly string[];
}

function findTopic(name: string): Topic | null {
  const modes = findModes(name);
  if (modes.length > 0) return { flag: "mode", values: modes };
  return name in NEMESIS_OPTIONS && name !== "nemesis" && name !== "faults"
    ? { flag: "nemesis", values: [] }
    : null;
}

function formatHeading(topic: Topic | null): string {
  if (topic === null) return MORE_GROUP;
  return topic.values.length === 0
    ? `With --${topic.flag}:`
    : `With --${topic.flag} ${topic.values.join(" or ")}:`;
}

/** Groups the options and shortens `--help`. The command must already have all its options. */
export function shortenHelp(command: Command, specs: Options, examples: string): Command {
  for (const option of command.options) {
    const name = option.attributeName();
    option.helpGroupHeading ||=
      (specs[name] && readMeta(specs[name]).group) ?? formatHeading(findTopic(name));
  }

  const isAll = (): boolean => command.args.includes("--all");
  const valuesOf = (flag: Topic["flag"]): readonly string[] =>
    command.getOptionValueSource(flag) === "cli"
      ? String(command.getOptionValue(flag)).split(",")
      : [];
  const hasTopic = (): boolean =>
    (["mode", "workload", "nemesis"] as const).some((flag) => valuesOf(flag).length > 0);

  return filterHelp(command, (option) => {
    if (isAll()) return true;
    if (!hasTopic()) return !/^(With|More) /.test(option.helpGroupHeading ?? "");
    const topic = findTopic(option.attributeName());
    return (
      topic !== null &&
      valuesOf(topic.flag).some(
        (value) => topic.values.length === 0 || topic.values.includes(findMode(value) ?? value),
      )
    );
  }).addHelpText("after", () => {
    const named = valuesOf("mode").map(findMode);
    const modes = MODE_NAMES.filter((mode) => isAll() || named.includes(mode));
    const parts = [
      ...modes.map((mode) => formatSettings(`--mode ${mode}`, MODES[mode].settings)),
      modes.length === 0 ? "" : formatSettings("all modes", SHARED_SETTINGS),
      formatBugs(modes),
      ...[...WORKLOADS]
        .filter(([name]) => "workload" in specs && (isAll() || valuesOf("workload").includes(name)))
        .map(([name, { options }]) =>
          formatSettings(`--workload ${name}`, options, WORKLOAD_PREFIX),
        ),
      "nemesis" in specs
        ? formatSettings("faults", selectFaultSettings(isAll() ? DRAWN_KINDS : valuesOf("nemesis")))
        : "",
      "nemesis" in specs && (isAll() || valuesOf("nemesis").length > 0) ? FAULTS_HELP : "",
    ];
    return parts.filter(Boolean).join("\n") || examples;
  });
}

const selectFaultSettings = (kinds: readonly string[]): Options =>
  Object.fromEntries(
    Object.entries(FAULT_SETTINGS).filter(([name]) =>
      findKinds(name).some((kind) => kinds.includes(kind)),
    ),
  );

function formatSettings(owner: string, settings: Options, prefix = ""): string {
  const lines = Object.entries(settings).map(
    ([name, schema]) =>
      `\n  --set ${prefix}${toKebabCase(name)}=${readMeta(schema).placeholder}\n      ${describeOption(schema)}`,
  );
  return lines.length === 0 ? "" : `\nSettings of ${owner}:${lines.join("")}`;
}

const FAULTS_HELP = `
Faults for --nemesis: ${DRAWN_KINDS.join(", ")}

A schedule file, faults.yaml:
  - at 2s partition n1 | n2,n3
  - at 5s heal
  - at 6s kill leader for 1s
  - at 7s promote n2
  - { at: 8s, for: 2s, delay: n1 <> n2 latency=50ms jitter=10ms }`;

/**
 * Lists the operations of each workload and the violations it finds, for `kvtest run --workload`.
 */
export function formatWorkloads(): string {
  const rows = [...WORKLOADS].map(([name, { operations, finds }]) => [name, operations, finds]);
  return `${formatTable([["WORKLOAD", "OPERATIONS", "FINDS"], ...rows]).join("\n")}\n`;
}

function formatBugs(modes: readonly string[]): string {
  const bugs: readonly PlantedBug[] = PLANTED_BUGS.filter(({ mode }) => modes.includes(mode));
  return bugs.length === 0 ? "" : `\nPlanted bugs:\n${bugs.map(describeBug).join("\n")}`;
}

const describeBug = ({
  name,
  mode,
  breaks,
  description,
  workload,
  nemesis,
  flags,
}: PlantedBug): string =>
  [
    `${name} (${mode}): breaks ${breaks}`,
    `  ${description}`,
    `  kvtest run --mode ${mode} --set bug=${name} --workload ${workload} --nemesis ${nemesis} ${flags ?? ""}`.trimEnd(),
    "",
  ].join("\n");
