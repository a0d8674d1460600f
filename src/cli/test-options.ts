/**
 * The declared options as flags, and their help. `--help` shows the common ones; `--help --mode raft` shows the options and
 * settings of that mode, and `--help --all` shows everything.
 */

import { type Command, Option } from "commander";
import { formatTable, toKebabCase } from "../../checker/base/text.js";
import { DRAWN_KINDS } from "../../nemesis/schedule/schedule.js";
import { invalidValue } from "../config/invalid-value.js";
import { MODE_NAMES, MODES } from "../config/modes.js";
import { NEMESIS_OPTIONS } from "../config/nemesis-flags.js";
import type { OptionSpec, OptionSpecs } from "../config/option.js";
import { findModes, SHARED_SETTINGS } from "../config/protocol-flags.js";
import { WORKLOAD_FLAGS } from "../config/workload-flags.js";
import { type PlantedBug, PLANTED_BUGS } from "../replica/protocol/planted-bugs.js";
import { WORKLOADS } from "../workload/workload.js";
import { UsageError } from "./exit.js";
import { collectValues, filterHelp, joinValues } from "./given-options.js";

export const OUTPUT_GROUP = "Output:";
const MORE_GROUP = "More options:";

export function addOptions(command: Command, specs: OptionSpecs): Command {
  for (const [name, spec] of Object.entries(specs)) {
    const { type, alias, no, placeholder = type.placeholder } = spec;
    const flag = toKebabCase(name);
    const option = new Option(
      `${alias === undefined ? "" : `--${alias}, `}--${flag} ${placeholder}`.trim(),
      describe(spec),
    );
    if (type.form === "repeated") option.argParser(collectValues);
    if (type.form === "list") option.argParser(joinValues);
    command.addOption(option);
    if (no !== undefined) command.option(`--no-${flag}`, no);
  }
  return command;
}

const describe = (spec: OptionSpec): string =>
  spec.default === undefined ? spec.help : `${spec.help} (default: ${spec.default})`;

/** The flag and its values that an option requires. */
interface Topic {
  readonly flag: "mode" | "workload" | "nemesis";
  /** Empty: any value. */
  readonly values: readonly string[];
}

function topicOf(name: string): Topic | null {
  const modes = findModes(name);
  if (modes.length > 0) return { flag: "mode", values: modes };
  const workloads = WORKLOAD_FLAGS.get(name);
  if (workloads !== undefined) return { flag: "workload", values: [...workloads.keys()] };
  return name in NEMESIS_OPTIONS && name !== "nemesis" && name !== "faults" ? { flag: "nemesis", values: [] } : null;
}

function headingOf(topic: Topic | null): string {
  if (topic === null) return MORE_GROUP;
  return topic.values.length === 0 ? `With --${topic.flag}:` : `With --${topic.flag} ${topic.values.join(" or ")}:`;
}

/** Groups the options and shortens `--help`. To be called when the command has all its options. */
export function shortenHelp(command: Command, specs: OptionSpecs, examples: string): Command {
  for (const option of command.options) {
    const name = option.attributeName();
    option.helpGroupHeading ||= specs[name]?.group ?? headingOf(topicOf(name));
  }
  const isAll = (): boolean => command.args.includes("--all");
  const valuesOf = (flag: Topic["flag"]): readonly string[] =>
    command.getOptionValueSource(flag) === "cli" ? String(command.getOptionValue(flag)).split(",") : [];
  const hasTopic = (): boolean => (["mode", "workload", "nemesis"] as const).some((flag) => valuesOf(flag).length > 0);
  return filterHelp(command, (option) => {
    if (isAll()) return true;
    if (!hasTopic()) return !/^(With|More) /.test(option.helpGroupHeading ?? "");
    const topic = topicOf(option.attributeName());
    return (
      topic !== null && valuesOf(topic.flag).some((value) => topic.values.length === 0 || topic.values.includes(value))
    );
  }).addHelpText("after", () => {
    const modes = MODE_NAMES.filter((mode) => isAll() || valuesOf("mode").includes(mode));
    const parts = [
      ...modes.map((mode) => formatSettings(`--mode ${mode}`, MODES[mode].settings)),
      modes.length === 0 ? "" : formatSettings("all modes", SHARED_SETTINGS),
      "nemesis" in specs && (isAll() || valuesOf("nemesis").length > 0) ? FAULTS_HELP : "",
    ];
    return parts.filter(Boolean).join("\n") || examples;
  });
}

function formatSettings(owner: string, settings: OptionSpecs): string {
  const lines = Object.entries(settings).map(
    ([name, spec]) => `\n  --set ${toKebabCase(name)}=${spec.type.placeholder}\n      ${describe(spec)}`,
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

/** What clients do, and which violations that finds. `kvtest run --workload` prints this list. */
export function formatWorkloads(): string {
  const rows = Object.entries(WORKLOADS).map(([name, { operations, finds }]) => [name, operations, finds]);
  return `${formatTable([["WORKLOAD", "OPERATIONS", "FINDS"], ...rows]).join("\n")}\n`;
}

/** `mode`: only the bugs of this mode. */
export function formatBugs(mode: string | undefined): string {
  const bugs: readonly PlantedBug[] = PLANTED_BUGS.filter((bug) => bug.mode === (mode ?? bug.mode));
  if (bugs.length === 0)
    throw new UsageError("invalid options:", [
      invalidValue("--mode", mode ?? "", `expected one of ${MODE_NAMES.join(", ")}`),
    ]);
  return bugs.map(describeBug).join("\n");
}

const describeBug = ({ name, mode, breaks, description, workload, nemesis, flags, shows }: PlantedBug): string =>
  [
    `${name} (${mode}): breaks ${breaks}${shows === "cluster" ? "" : ", but only with a rare order of events"}`,
    `  ${description}`,
    `  kvtest run --mode ${mode} --bug ${name} --workload ${workload} --nemesis ${nemesis} ${flags ?? ""}`.trimEnd(),
    "",
  ].join("\n");
