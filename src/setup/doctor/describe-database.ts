/** Describes the databases that `--db` accepts. */

import { readVersion } from "../../cluster/installed-program.js";
import { listMissing } from "../../cluster/packages.js";
import { listWorkloads } from "../../config/resolve-test.js";
import { readMeta } from "../../core/option.js";
import { WORKLOADS } from "../../core/workload/presets.js";
import { type DatabaseDefinition, listOperations } from "../../store/database/definition.js";
import type { KnownDatabase } from "../../store/database/known/built-in.js";

/**
 * Describes a database: its version on this machine, its workloads, its promises, its settings, and
 * options that find a violation.
 */
export async function describeDatabase(name: string, database: KnownDatabase): Promise<string> {
  const definition = database();
  const settings = listSettings(database);
  const violations = database.results.flatMap(({ flags, found }) =>
    found === null ? [] : [`${flags}  ${found}`],
  );
  const valid = database.results.flatMap(({ flags, found }) => (found === null ? [flags] : []));

  return [
    `${name}  ${await describeVersion(definition)}`,
    ...formatRows("workloads", [describeWorkloads(definition)]),
    ...formatRows("promises", [describePromises(definition)]),
    ...formatRows("settings", settings),
    ...formatRows("fails with", violations),
    ...formatRows("passes with", valid),
    "",
  ].join("\n");
}

async function describeVersion(definition: DatabaseDefinition): Promise<string> {
  const { version } = definition;
  const missing = listMissing(definition);
  if (missing.length > 0) return missing.join("; ");
  return (version === undefined ? null : await readVersion(version)) ?? "installed";
}

/** Lists the settings as `name=a|b  what it changes`, with the default value first. */
export const listSettings = ({ options }: KnownDatabase): readonly string[] =>
  Object.entries(options).map(([name, schema]) => {
    // A placeholder is enclosed in brackets, as in `<a|b>`.
    const values = readMeta(schema).placeholder?.slice(1, -1);
    return `${name}=${values}  ${schema.description}`;
  });

const listSupported = (definition: DatabaseDefinition): readonly string[] =>
  listWorkloads({
    operations: listOperations(definition),
    transactions: definition.workloads,
    scans: definition.scans,
  });

function describeWorkloads(definition: DatabaseDefinition): string {
  const workloads = listSupported(definition);

  // The basic workloads need neither special methods of the client nor scans. If the database
  // supports all of them, one phrase stands for them.
  const basic = [...WORKLOADS]
    .filter(([, preset]) => preset().methods === undefined && preset().scans !== true)
    .map(([name]) => name);

  if (!basic.every((name) => workloads.includes(name))) return workloads.join(", ");
  return [
    "all of registers and transactions",
    ...workloads.filter((name) => !basic.includes(name)),
  ].join(", ");
}

function describePromises({ promises = {}, ...definition }: DatabaseDefinition): string {
  // A promise that is absent has its default. One that is null means that nothing is promised.
  const {
    registers = "linearizable",
    transactions = "strict-serializable",
    underFaults = true,
  } = promises;
  const workloads = listSupported(definition);

  const models: string[] = [];
  if (workloads.includes("register")) models.push(`registers: ${registers ?? "nothing"}`);
  if (workloads.includes("list-append")) models.push(`transactions: ${transactions ?? "nothing"}`);
  for (const name of ["watch", "lock", "jobs", "log"] as const) {
    if (workloads.includes(name) && promises[name] !== false) models.push(name);
  }
  if (definition.run?.["workload"] === "total-queue") models.push("messages: at-least-once");

  const limit = underFaults ? "" : "; nothing after faults, when acknowledged writes may be lost";
  return models.join(", ") + limit;
}

const formatRows = (title: string, rows: readonly string[]): readonly string[] =>
  rows.map((row, i) => `  ${(i === 0 ? title : "").padEnd(11)}  ${row}`);
