/**
 * Generates the reference of commands and settings from their declarations. `vitest -u` writes the
 * pages.
 */

import { Help, type Option } from "commander";
import { test } from "vitest";
import { toKebabCase } from "../../checker/base/text.js";
import { COMMAND_GROUPS, COMMANDS } from "../../src/cli/commands.js";
import { FAULT_SETTINGS } from "../../src/config/faults.js";
import { type Options, readMeta } from "../../src/core/option.js";
import { WORKLOADS } from "../../src/core/workload/presets.js";
import { MODE_NAMES, MODES } from "../../src/store/reference/modes/modes.js";
import { SHARED_SETTINGS } from "../../src/store/reference/settings.js";
import { expectPage, formatTable, type Row } from "./pages.js";

test("the reference has every command and option", async () => {
  const entries = [
    ...COMMANDS,
    ...COMMAND_GROUPS.flatMap((group) =>
      group.commands.map((one) => ({ ...one, name: `${group.name} ${one.name}` })),
    ),
  ];
  const help = new Help();
  const describe = (option: Option): Row => [`\`${option.flags}\``, help.optionDescription(option)];
  const ofRun = (await entries[0]!.load()).options.map((option) => describe(option).join());
  const parts = [
    "# Commands and options",
    "Durations take a unit: `500ms`, `10s`, `2m`. Each command has examples in its `--help`.",
    formatTable(
      ["option of all commands", "meaning"],
      [
        [
          "`--container`",
          "allow [a container](machines.md#macos-and-windows) if the test needs Linux",
        ],
      ],
    ),
  ];
  for (const { name, summary, load } of entries) {
    const command = await load();
    const rows = command.options.filter(({ hidden }) => !hidden).map(describe);
    const own = rows.filter((row) => name === "run" || !ofRun.includes(row.join()));
    const words = command.registeredArguments.map((one) => [
      `\`${one.name()}\``,
      help.argumentDescription(one),
    ]);
    const shared = rows
      .filter((row) => !own.includes(row))
      .map(([flags = ""]) => `\`${/--[\w-]+/.exec(flags)![0]}\``);
    const others = shared.length > ofRun.length / 2 ? "most options" : shared.join(", ");
    parts.push(
      `## kvtest ${name}`,
      `${summary[0]!.toUpperCase()}${summary.slice(1)}.${others === "" ? "" : ` It shares ${others} with \`run\`.`}`,
      formatTable(["option", "meaning"], [...words, ...own]),
    );
  }
  await expectPage("commands.md", parts);
});

/** A setting that several owners declare alike has one row. */
function formatSettings(owners: readonly (readonly [string, Options])[], prefix = ""): string {
  const rows = new Map<string, { readonly cells: Row; readonly of: string[] }>();
  for (const [owner, settings] of owners) {
    for (const [name, schema] of Object.entries(settings)) {
      const { placeholder, default: usual } = readMeta(schema);
      const onOrOff = usual ? "on" : "off";
      const shown = typeof usual === "boolean" ? onOrOff : usual;
      const meaning = `${schema.description}${shown === undefined ? "" : ` (default: ${shown})`}`;
      const cells = [`\`${prefix}${toKebabCase(name)}=${placeholder}\``, meaning];
      rows.set(cells.join(), { cells, of: [...(rows.get(cells.join())?.of ?? []), owner] });
    }
  }
  const hasOwners = owners.length > 1;
  return formatTable(
    ["setting", "meaning", ...(hasOwners ? ["of"] : [])],
    [...rows.values()].map(({ cells, of }) => (hasOwners ? [...cells, of.join(", ")] : cells)),
  );
}

test("the reference has every workload and setting", async () => {
  const workloads = [...WORKLOADS];
  await expectPage("settings.md", [
    "# Settings",
    "Give these to `--set`. For those of a [known database](databases.md#known-databases), ask `kvtest doctor --db NAME`.",
    "## Workloads",
    formatTable(
      ["workload", "operations", "finds"],
      workloads.map(([name, { operations, finds }]) => [`\`${name}\``, operations, finds]),
    ),
    formatSettings(
      workloads.map(([name, { options }]) => [name, options]),
      "workload.",
    ),
    "## Faults",
    formatSettings([["faults", FAULT_SETTINGS]]),
    "## The reference store",
    formatSettings([
      ["all modes", SHARED_SETTINGS],
      ...MODE_NAMES.map((mode) => [mode, MODES[mode].settings] as const),
    ]),
  ]);
});
