/** `kvtest doctor`: tries out a definition, or reports which features work on this machine or on remote hosts. */

import { Command } from "commander";
import { checkEnvironment, type EnvironmentCheck } from "../doctor/check-environment.js";
import { invalidValue } from "../config/invalid-value.js";
import type { Flags } from "../config/option.js";
import { DATABASES } from "../database/catalogue.js";
import { ProgramError } from "../definition/installed-program.js";
import { checkHosts } from "../doctor/check-hosts.js";
import { describeDatabase } from "../doctor/describe-database.js";
import { addProjectDatabase, allowOnly, listGivenOptions } from "./given-options.js";
import { EXIT, UsageError } from "./exit.js";
import { HOST_OPTIONS, type RunFlags } from "../config/flags.js";
import { toKebabCase } from "../../checker/base/text.js";
import { choosePrograms } from "../adapter/choose-programs.js";
import { DefinitionError } from "../adapter/preflight.js";
import { REFERENCE_DB } from "../config/external-test.js";
import { RUN_OPTIONS } from "../config/run-options.js";
import { describePreflight } from "../doctor/try-database.js";
import { DATABASE_OPTIONS, defineBuiltIn, findProjectDatabase, requireSource } from "../spec/database.js";
import { startTrial } from "./start-trial.js";
import { addOptions } from "./test-options.js";
import { paint, readTerminalStyle } from "./verdict-text.js";

const MARKS = { ok: "valid", missing: "unknown", broken: "invalid" } as const;

const DEFINITION_OPTIONS = Object.fromEntries(
  Object.entries(RUN_OPTIONS).filter(([name]) => name !== "db" && DATABASE_OPTIONS.includes(toKebabCase(name))),
);

export function doctorCommand(): Command {
  return addOptions(new Command(), { ...HOST_OPTIONS, ...DEFINITION_OPTIONS })
    .option("--db [name]", "a definition file to try out, or a known database to describe; without a name: list all")
    .option("--json", "print the results as JSON")
    .addHelpText(
      "after",
      `
Examples:
  kvtest doctor
  kvtest doctor --db
  kvtest doctor --db redis
  kvtest doctor --db ./db.yaml
  kvtest doctor --hosts db-1,db-2,db-3

With a definition, also that of a kvtest.config file in this folder, it starts the cluster and runs the preflight.
Otherwise, or with --db reference, every feature of this machine is tried out; nothing is installed.
Exit codes: 0 kvtest run works, 254 something is missing or wrong, 255 kvtest failed`,
    )
    .action(
      async (
        flags: Flags<typeof HOST_OPTIONS> & { readonly db?: string | true; readonly json?: boolean },
        command: Command,
      ) => {
        const { hosts } = flags;
        if (flags.db === undefined && hosts === undefined && (await hasOwnDefinition()))
          await addProjectDatabase(command);
        const { db: named = REFERENCE_DB } = command.opts<typeof flags>();
        if (typeof named === "string" && /[./]/.test(named) && hosts === undefined)
          return tryDefinition(named, command.opts(), flags.json === true);
        const db = named === REFERENCE_DB ? null : named;
        if (db === true) {
          allowOnly(command, "db", []);
          process.stdout.write(await describeDatabases(null));
          return;
        }
        const problems = [
          ...(db === null || Object.hasOwn(DATABASES, db)
            ? []
            : [invalidValue("--db", db, `expected one of ${Object.keys(DATABASES).join(", ")}, or a file`)]),
          ...listGivenOptions(command)
            .filter((name) => name in DEFINITION_OPTIONS && (name !== "dbBin" || db === null))
            .map((name) => `--${toKebabCase(name)} requires --db with the file of a definition`),
          ...(db === null || hosts === undefined ? [] : ["--db cannot be combined with --hosts"]),
          ...(flags.via === undefined || hosts !== undefined ? [] : [`--via "${flags.via}" requires --hosts`]),
        ];
        if (problems.length > 0) throw new UsageError("invalid options:", problems);
        const { dbBin: bin } = command.opts<RunFlags>();
        if (db !== null && bin !== undefined)
          await choosePrograms({ ...defineBuiltIn(DATABASES[db]!), bin }).catch((error: unknown) => {
            throw error instanceof ProgramError ? new UsageError("invalid options:", [error.message]) : error;
          });
        const where = hosts === undefined ? "this machine" : "these hosts";
        const findings = hosts === undefined ? await checkEnvironment(db) : await checkHosts(hosts, flags.via);
        const run = db === null ? "kvtest run" : `kvtest run --db ${db}`;
        const healthy = findings.every(({ kind, status }) => kind === "useful" || status === "ok");
        process.stdout.write(
          flags.json === true
            ? `${JSON.stringify({ format: 1, healthy, findings })}\n`
            : `${db === null ? "" : `${await describeDatabases(db)}\n`}${inWords(findings, healthy, run, where)}`,
        );
        process.exitCode = healthy ? EXIT.valid : EXIT.usage;
      },
    );
}

const hasOwnDefinition = async (): Promise<boolean> =>
  /[./]/.test((await findProjectDatabase())?.options.get("db")?.[0] ?? "");

async function tryDefinition(file: string, flags: RunFlags, isJson: boolean): Promise<void> {
  const source = await requireSource(file);
  const locate = source.database !== null && "locate" in source.database ? source.database.locate : undefined;
  const given = Object.fromEntries(Object.entries(flags).filter(([name]) => name in DEFINITION_OPTIONS));
  const facts = await startTrial(source, given, async ({ cluster, preflight }, definition) => {
    const started = `${cluster.nodes.map(({ name }) => name).join(", ")} are ready`;
    const { http } = definition;
    if (http === undefined) return [started, "the client is not tried out: the preflight is for the templates in http"];
    const result = await preflight({ ...definition, http });
    if (result.mistake !== null) throw new DefinitionError(definition.name, result.mistake, locate);
    return [started, ...describePreflight(result)];
  });
  const end = `No mistake found in ${file}. kvtest doctor --db ${REFERENCE_DB} checks this machine.`;
  const text = isJson ? JSON.stringify({ format: 1, healthy: true, facts }) : `${facts.join("\n")}\n\n${end}`;
  process.stdout.write(`${text}\n`);
}

/** `only`: the name of one of them; null: all. */
async function describeDatabases(only: string | null): Promise<string> {
  const chosen = Object.entries(DATABASES).filter(([name]) => name === (only ?? name));
  return (await Promise.all(chosen.map(([name, database]) => describeDatabase(name, database)))).join("\n");
}

function inWords(findings: readonly EnvironmentCheck[], healthy: boolean, run: string, where: string): string {
  const style = readTerminalStyle();
  const width = Math.max(...findings.map(({ name }) => name.length));
  const lines = findings.flatMap(({ name, kind, status, detail, impact, install }) => {
    // Without root some things cannot be had, and kvtest run does not ask for them.
    const mark = status !== "ok" && kind === "useful" ? "unknown" : MARKS[status];
    const indent = " ".repeat(10 + width + 1);
    return [
      `${paint(style, mark, status.padEnd(8))}  ${name.padEnd(width)} ${detail}`,
      ...(impact === null ? [] : [`${indent}without it: ${impact}`]),
      ...(install === null ? [] : [`${indent}${install}`]),
    ];
  });
  const end = healthy ? `${run} works on ${where}.` : `${run} does not work on ${where} yet.`;
  return `${lines.join("\n")}\n\n${end}\n`;
}
