/**
 * `kvtest doctor`: tries out a definition (a file that says how to start a database and how to talk
 * to it), or reports which features work on this machine or on remote hosts.
 */

import { Command } from "commander";
import { formatList, invalidValue, toKebabCase } from "../../checker/base/text.js";
import { ProgramError } from "../cluster/installed-program.js";
import {
  DATABASE_OPTIONS,
  findProjectDatabase,
  isBuiltIn,
  requireDatabase,
} from "../config/load.js";
import { HOST_OPTIONS, TEST_OPTIONS, withOptions } from "../config/options.js";
import { checkEnvironment, type EnvironmentCheck } from "../setup/doctor/check-environment.js";
import { checkHosts } from "../setup/doctor/check-hosts.js";
import { describeDatabase } from "../setup/doctor/describe-database.js";
import { describeSmokeTest } from "../setup/doctor/try-database.js";
import { tryStatus } from "../setup/doctor/try-status.js";
import { choosePrograms } from "../store/database/choose-programs.js";
import { DATABASES } from "../store/database/known/catalogue.js";
import { DefinitionError } from "../store/database/smoke-test/mistake.js";
import { REFERENCE } from "../store/reference/reference.js";
import { EXIT, UsageError } from "./exit.js";
import { addProjectDatabase, allowOnly, hideUnlessAll, listGivenOptions } from "./given-options.js";
import { addOptions, readTestFlags } from "./test-options.js";
import { tryOut } from "./try-out.js";
import { paint, readTerminalStyle } from "./verdict-text.js";

const MARKS = { ok: "valid", missing: "unknown", broken: "invalid" } as const;

/** The options of a test that belong to its database. They apply when a definition is tried out. */
const DEFINITION_OPTIONS = Object.fromEntries(
  Object.entries(TEST_OPTIONS).filter(([name]) => DATABASE_OPTIONS.includes(name)),
);

interface Flags {
  readonly hosts?: string;
  readonly via?: string;
  /** True if --db is given without a name. */
  readonly db?: string | true;
  readonly dbBin?: string;
  readonly json?: boolean;
}

export function doctorCommand(): Command {
  const doctor = addOptions(new Command(), { ...HOST_OPTIONS, ...DEFINITION_OPTIONS })
    .option(
      "--db [name]",
      "a definition file to try out, or a known database to describe; without a name: list all",
    )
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

A definition is a file that says how to start your store and talk to it. With
one, also in a kvtest.config file in this folder, doctor starts the cluster and
runs a smoke test. Otherwise, or with --db reference (kvtest's own store), it
tries out every feature of this machine. It installs nothing.
Exit codes: 0 kvtest run can start, 254 something is missing or wrong`,
    )
    .action(diagnose);
  return hideUnlessAll(doctor, ["via", ...DATABASE_OPTIONS]);
}

async function diagnose(flags: Flags, command: Command): Promise<void> {
  const { hosts } = flags;
  if (flags.db === undefined && hosts === undefined && (await hasOwnDefinition())) {
    await addProjectDatabase(command);
  }

  const { db: named = REFERENCE, dbBin: bin } = command.opts<Flags>();
  if (named === true) {
    allowOnly(command, "db", []);
    process.stdout.write(await describeDatabases(null));
    return;
  }
  const isFile = /[./]/.test(named);
  if (isFile && hosts === undefined) {
    return tryDefinition(named, command.opts(), flags.json === true);
  }

  const db = named === REFERENCE ? null : named;
  const problems = findOptionProblems(db, flags, command);
  if (problems.length > 0) throw new UsageError("invalid options:", problems);
  if (db !== null && bin !== undefined) {
    await choosePrograms({ ...DATABASES.get(db)!(), bin }).catch((error: unknown) => {
      if (error instanceof ProgramError) throw new UsageError("invalid options:", [error.message]);
      throw error;
    });
  }

  const findings =
    hosts === undefined ? await checkEnvironment(db) : await checkHosts(hosts, flags.via);
  const healthy = findings.every(({ kind, status }) => kind === "useful" || status === "ok");
  if (flags.json === true) {
    process.stdout.write(`${JSON.stringify({ format: 1, healthy, findings })}\n`);
  } else {
    const description = db === null ? "" : `${await describeDatabases(db)}\n`;
    const run = db === null ? "kvtest run" : `kvtest run --db ${db}`;
    const where = hosts === undefined ? "this machine" : "these hosts";
    process.stdout.write(description + formatFindings(findings, healthy, run, where));
  }
  process.exitCode = healthy ? EXIT.valid : EXIT.usage;
}

/** Checks the options for a check of this machine or of hosts. `db` is null for the reference. */
function findOptionProblems(db: string | null, { hosts, via }: Flags, command: Command): string[] {
  const problems: string[] = [];
  if (db !== null && !DATABASES.has(db)) {
    const known = [...DATABASES.keys()].join(", ");
    problems.push(invalidValue("--db", db, `expected one of ${known}, or a file`));
  }
  for (const name of listGivenOptions(command)) {
    if (name in DEFINITION_OPTIONS && (name !== "dbBin" || db === null)) {
      problems.push(`--${toKebabCase(name)} requires --db with the file of a definition`);
    }
  }
  if (db !== null && hosts !== undefined) problems.push("--db cannot be combined with --hosts");
  if (via !== undefined && hosts === undefined) problems.push(`--via "${via}" requires --hosts`);
  return problems;
}

/** Whether the kvtest.config file in the working directory has a database that is not built in. */
const hasOwnDefinition = async (): Promise<boolean> =>
  !isBuiltIn((await findProjectDatabase())?.loaded.database.name ?? REFERENCE);

/**
 * Starts the cluster of a definition and runs the smoke test, which sends a few requests to find
 * mistakes in the definition.
 */
async function tryDefinition(file: string, flags: object, isJson: boolean): Promise<void> {
  const loaded = withOptions(await requireDatabase(file), readTestFlags(flags));
  const facts = await tryOut(loaded, async ({ cluster, smokeTest }, { definition, locate }) => {
    const started = `${cluster.nodes.map(({ name }) => name).join(", ")} are ready`;
    const { survey, mistake } = await smokeTest(definition);
    if (mistake !== null) throw new DefinitionError(definition.name, mistake, locate);
    if (survey.results.firstWrites === undefined) {
      return [started, "the client has no read and write to try out"];
    }
    return [started, ...describeSmokeTest(survey), ...(await tryStatus(cluster))];
  });

  const end = `No mistake found in ${file}. kvtest doctor --db ${REFERENCE} checks this machine.`;
  const text = isJson
    ? JSON.stringify({ format: 1, healthy: true, facts })
    : `${facts.join("\n")}\n\n${end}`;
  process.stdout.write(`${text}\n`);
}

/** Describes the known database named `only`, or all of them if it is null. */
async function describeDatabases(only: string | null): Promise<string> {
  const chosen = [...DATABASES].filter(([name]) => name === (only ?? name));
  return (
    await Promise.all(chosen.map(([name, database]) => describeDatabase(name, database)))
  ).join("\n");
}

/** Formats a line for each finding, and then what they mean for the command `run`. */
export function formatFindings(
  findings: readonly EnvironmentCheck[],
  healthy: boolean,
  run: string,
  where: string,
): string {
  const style = readTerminalStyle();
  const width = Math.max(...findings.map(({ name }) => name.length));
  const lines = findings.flatMap(({ name, kind, status, detail, impact, install }) => {
    // A feature that is only useful is never marked as a failure, because kvtest run works without
    // it. Some such features need root.
    const mark = status !== "ok" && kind === "useful" ? "unknown" : MARKS[status];
    const indent = " ".repeat(10 + width + 1);
    return [
      `${paint(style, mark, status.padEnd(8))}  ${name.padEnd(width)} ${detail}`,
      ...(impact === null ? [] : [`${indent}without it: ${impact}`]),
      ...(install === null ? [] : [`${indent}${install}`]),
    ];
  });

  const broken = findings.filter(({ status }) => status === "broken").map(({ name }) => name);
  let end = `${run} works on ${where}.`;
  if (!healthy) end = `${run} does not work on ${where} yet.`;
  else if (broken.length > 0) {
    end = `Broken on ${where}: ${formatList(broken)}. ${run} can start, but cannot test what needs that.`;
  }
  return `${lines.join("\n")}\n\n${end}\n`;
}
