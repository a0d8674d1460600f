/** `kvtest cluster shell`: an interactive client for a cluster started by `kvtest cluster start`. */

import { existsSync, readFileSync, writeFileSync } from "node:fs";
import { homedir } from "node:os";
import { join } from "node:path";
import { createInterface, type Interface } from "node:readline";
import { Command } from "commander";
import { invalidValue } from "../../checker/base/text.js";
import { duration, parseValue } from "../option.js";
import { listClusters, connectControl } from "../reference/shell/channel.js";
import { parseCommand, SHELL_COMMANDS } from "../reference/shell/command.js";
import { completeLine } from "../reference/shell/complete.js";
import { ShellSession } from "../reference/shell/session.js";
import { EXIT, UsageError } from "./exit.js";

interface Flags {
  readonly cluster?: string;
  readonly timeout: string;
}

const HISTORY_MAX = 1000;

export function shellCommand(): Command {
  return new Command()
    .argument("[node]", "node to connect to (default: the first)")
    .option("--cluster <id>", "id that kvtest cluster start printed; required if several clusters run")
    .option("--timeout <ms>", "how long to wait for a reply", "2000")
    .addHelpText(
      "after",
      `
Commands:
${Object.values(SHELL_COMMANDS)
  .map(({ form, does }) => `  ${form.padEnd(20)}${does}`)
  .join("\n")}

Examples:
  kvtest cluster start --mode quorum --nodes 3
  kvtest cluster shell n1                    in another terminal; Tab completes
  printf 'put x 1\\nkill n1\\nget x\\n' | kvtest cluster shell n1

Commands from a pipe are executed in order; an invalid line stops the shell.
Exit codes: 0, 254 invalid input or no cluster, 255 kvtest failed`,
    )
    .action(async (node: string | undefined, flags: Flags) => {
      process.exitCode = await shell(node, flags);
    });
}

async function shell(node: string | undefined, flags: Flags): Promise<number> {
  const problems: string[] = [];
  const timeoutMs = parseValue("--timeout", flags.timeout, duration({ min: 10, max: 600_000 }, "ms"), problems) ?? 0;
  const id = await chooseCluster(flags.cluster, problems);
  if (id === null || problems.length > 0) throw new UsageError("cannot open a shell:", problems);
  const control = await connectControl(id);
  try {
    const { nodes, title } = await control.request({ do: "nodes" });
    const names = nodes.map(({ name }) => name);
    const at = node ?? names[0] ?? "";
    if (!names.includes(at))
      throw new UsageError("cannot open a shell:", [`no node ${at} (expected one of ${names.join(", ")})`]);
    const session = new ShellSession({ control, at, timeoutMs });
    try {
      return await (process.stdin.isTTY ? runInteractively(session, names, title) : runScript(session, names));
    } finally {
      session.close();
    }
  } finally {
    control.close();
  }
}

async function chooseCluster(requested: string | undefined, problems: string[]): Promise<string | null> {
  const up = await listClusters();
  const [first] = up;
  if (requested !== undefined && up.includes(requested)) return requested;
  if (first === undefined)
    problems.push("no cluster is running (start one with kvtest cluster start in another terminal)");
  else if (requested !== undefined)
    problems.push(invalidValue("--cluster", requested, `expected one of ${up.join(", ")}`));
  else if (up.length > 1) problems.push(`several clusters are running (add --cluster with one of ${up.join(", ")})`);
  return requested === undefined && up.length === 1 && first !== undefined ? first : null;
}

/** Interactive use: reports an invalid line and reads the next one. */
async function runInteractively(session: ShellSession, names: readonly string[], title: string): Promise<number> {
  const past = join(homedir(), ".kvtest_history");
  const history = existsSync(past) ? readFileSync(past, "utf8").split("\n").filter(Boolean) : [];
  const lines = createInterface({
    input: process.stdin,
    output: process.stdout,
    history: history.toReversed(),
    historySize: HISTORY_MAX,
    completer: (line: string) => completeLine(line, { nodes: names, keys: session.keys }),
  });
  process.stdout.write(`${title}\nType help for the commands, quit to leave.\n`);
  const prompt = (): void => {
    lines.setPrompt(`${session.at}> `);
    lines.prompt();
  };
  prompt();
  for await (const line of lines) {
    if (line.trim() !== "") history.push(line.trim());
    const parsed = parseCommand(line, names);
    if (parsed.ok && parsed.command.kind === "quit") break;
    print(parsed.ok ? await session.do(parsed.command) : [parsed.problem]);
    prompt();
  }
  lines.close();
  writeFileSync(past, `${history.slice(-HISTORY_MAX).join("\n")}\n`, { mode: 0o600 });
  return EXIT.valid;
}

/** Scripts stop at the first invalid line, because the following ones depend on it. */
async function runScript(session: ShellSession, names: readonly string[]): Promise<number> {
  const lines: Interface = createInterface({ input: process.stdin });
  let number = 0;
  for await (const line of lines) {
    number++;
    const parsed = parseCommand(line, names);
    if (!parsed.ok) throw new UsageError(`line ${number}: ${JSON.stringify(line.trim())}`, [parsed.problem]);
    if (parsed.command.kind === "quit") break;
    print(await session.do(parsed.command));
  }
  return EXIT.valid;
}

const print = (lines: readonly string[]): void => void process.stdout.write(lines.map((line) => `${line}\n`).join(""));
