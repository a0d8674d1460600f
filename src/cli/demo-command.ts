/** `kvtest demo`: runs a scenario on a real cluster, step by step. */

import { Command } from "commander";
import { KVTEST } from "../core/own-command.js";
import { runScenario } from "../debug/shell/run-scenario.js";
import {
  formatConclusion,
  formatScenarioPart,
  formatScenarioStep,
  formatScenarioTitle,
} from "../debug/shell/scenario-text.js";
import { SCENARIOS } from "../store/reference/shell/scenarios.js";
import { EXIT, UsageError } from "./exit.js";
import { handleShutdown } from "./signals.js";

interface Flags {
  readonly json?: boolean;
}

export function demoCommand(): Command {
  return new Command()
    .argument("[name]", "demonstration (default: list all)")
    .option("--json", "print the results as JSON")
    .addHelpText(
      "after",
      `
Demonstrations:
${formatScenarioList()}
Examples:
  kvtest demo eventual
  kvtest demo conflict --json

Every step can be repeated by hand in kvtest shell.`,
    )
    .action(async (name: string | undefined, flags: Flags) => {
      process.exitCode =
        name === undefined ? printList(flags) : await runNamedScenario(name, flags);
    });
}

const formatScenarioList = (): string =>
  SCENARIOS.map(({ name, title }) => `  ${name.padEnd(20)}${title}\n`).join("");

function printList({ json }: Flags): number {
  const entries = SCENARIOS.map(({ name, title }) => ({ name, title }));
  process.stdout.write(
    json === true
      ? `${JSON.stringify(entries)}\n`
      : `${formatScenarioList()}\nRun one: ${KVTEST} demo eventual\n`,
  );
  return EXIT.valid;
}

async function runNamedScenario(name: string, { json }: Flags): Promise<number> {
  const scenario = SCENARIOS.find((candidate) => candidate.name === name);
  if (scenario === undefined) {
    const known = SCENARIOS.map((candidate) => candidate.name).join(", ");
    throw new UsageError("unknown demonstration:", [`${name}: expected one of ${known}`]);
  }

  const print = (text: string): void => {
    if (json !== true) process.stdout.write(text);
  };
  const shutdown = handleShutdown(() => undefined);
  try {
    print(formatScenarioTitle(scenario));
    const result = await runScenario(scenario, {
      signal: shutdown.signal,
      onPart: (part) => print(formatScenarioPart(part)),
      onStep: (step, number) => print(formatScenarioStep(step, number)),
    });
    print(formatConclusion(result));
    if (json === true) process.stdout.write(`${JSON.stringify(result)}\n`);
    return result.asExpected ? EXIT.valid : EXIT.unknown;
  } finally {
    shutdown.release();
  }
}
