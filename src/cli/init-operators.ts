/** The part of `kvtest init` that asks what operators do, and tries it. */

import { resolve } from "node:path";
import type { Command } from "commander";
import { loadDatabase } from "../config/load.js";
import { KVTEST } from "../core/own-command.js";
import { hideInMessage } from "../core/secrets.js";
import { escapeInvisible } from "../result/diagnosis/format.js";
import { describeRunError } from "../run/placement/worker.js";
import { addOperations, type Operation, type OperatorAnswers } from "../setup/init/operators.js";
import { runAside } from "../setup/init/run-aside.js";
import { type TriedOperation, tryOperation } from "../setup/init/try-operation.js";
import type { DatabaseDefinition } from "../store/database/definition.js";
import { UsageError } from "./exit.js";
import { ProgressLine } from "./progress-line.js";

export const addOperatorOptions = (command: Command): Command =>
  command
    .option("--status <command>", "asks a node about itself, such as its role and its term")
    .option("--transfer <command>", "makes the node {name} lead, or the leader step down")
    .option("--remove <command>", "removes the member {name}")
    .option("--add <command>", "adds it again, before it starts without data")
    .option("--snapshot <command>", "makes a node take a snapshot")
    .option("--previous <command>", "starts the previous version; with Compose, its image");

type Ask = (flag: keyof OperatorAnswers, message: string) => Promise<string>;

/** Asks for what the flags lack. `ask` resolves with the answer, which may be empty. */
export async function askForOperators(
  flags: OperatorAnswers & { readonly compose?: string },
  ask: Ask,
): Promise<void> {
  const askOnce: Ask = async (flag, message) => flags[flag] ?? ask(flag, message);
  await askOnce(
    "status",
    "Which command shows what a node thinks of itself, such as its role and its term? Enter: none",
  );
  await askOnce(
    "transfer",
    "Many bugs need an operator. Which command hands the lead to the node {name}? Enter: none",
  );
  if ((await askOnce("remove", "Which one removes the member {name}? Enter: none")) !== "") {
    await askOnce("add", "And which one adds it again, with the address {host}:{port}?");
  }
  await askOnce("snapshot", "Which one makes a node take a snapshot? Enter: none");
  await askOnce(
    "previous",
    flags.compose === undefined
      ? "Which command starts a node of the previous version? Enter: none"
      : "Which image has the previous version? Enter: none",
  );
}

/** Tries each operation on a cluster of its own, and prints the result. Resolves with those that work. */
export async function selectWorking(
  operations: readonly Operation[],
  definition: DatabaseDefinition,
  { dir, signal }: { readonly dir: string; readonly signal: AbortSignal },
): Promise<readonly Operation[]> {
  const logs = new Map<Operation, string>();
  const tryOne = async (operation: Operation): Promise<TriedOperation> => {
    signal.throwIfAborted();
    process.stderr.write(`\ntrying ${operation.name} on each node (Ctrl-C skips this)\n`);
    const loaded = await loadDatabase(addOperations(definition, [operation]), resolve(dir));
    if (!loaded.ok) throw new UsageError("invalid options:", loaded.problems);
    const observer = new ProgressLine(false).observeStatus();
    return runAside({
      name: "operation",
      interrupted: signal,
      ask: (place) => tryOperation(loaded.value, operation.name, { ...place, signal, observer }),
      hasFailed: ({ works, violation }) => !works || violation !== undefined,
      onLogs: (folder) => logs.set(operation, folder),
    });
  };

  const working: Operation[] = [];
  for (const operation of operations) {
    const { works, evidence, violation } = await tryOne(operation).catch(
      (error: unknown): TriedOperation => ({
        works: false,
        evidence: signal.aborted ? "interrupted" : describeRunError(error),
      }),
    );
    const lines = [
      `${operation.name}: ${works ? "works" : "left as a comment, because it did not work"}. ${evidence}`,
      ...(violation === undefined
        ? []
        : [
            `  It has found a violation, which ${KVTEST} run --nemesis ${operation.name} may show again: ${violation}`,
          ]),
      ...(logs.has(operation) ? [`  logs of the nodes: ${logs.get(operation)}`] : []),
    ];
    const text = lines.join("\n").split("\n").map(escapeInvisible).join("\n");
    process.stdout.write(hideInMessage(`${text}\n`));
    if (works) working.push(operation);
  }
  return working;
}
