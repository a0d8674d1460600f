/** Reads the lines of a shell from a terminal or a script, and prints what they return. */

import { existsSync, readFileSync, writeFileSync } from "node:fs";
import { homedir } from "node:os";
import { join } from "node:path";
import { createInterface, type Interface } from "node:readline";
import { listCommands, parseCommand } from "../debug/shell/commands.js";
import { completeLine } from "../debug/shell/complete.js";
import type { StoreSession } from "../debug/shell/store-session.js";
import { escapeInvisible } from "../result/diagnosis/format.js";
import { UsageError } from "./exit.js";

/** How many of the lines that the user typed are kept for the next shell. */
const HISTORY_MAX = 1000;

export const print = (lines: readonly string[]): void =>
  void process.stdout.write(lines.map((line) => `${escapeInvisible(line)}\n`).join(""));

/** Runs the shell until its input ends, the user quits, or the signal is aborted. */
export async function runPrompt(session: StoreSession, signal: AbortSignal): Promise<void> {
  try {
    if (process.stdin.isTTY) print(["Type help for the commands, quit to leave."]);
    await (process.stdin.isTTY ? runInteractively(session, signal) : runScript(session, signal));
  } finally {
    // A pipe that stays open would keep the process alive.
    process.stdin.destroy();
  }
}

/** Reads commands from a terminal. An invalid line is reported, and the shell goes on. */
async function runInteractively(session: StoreSession, signal: AbortSignal): Promise<void> {
  const { nodes, keys, hasStory } = session;
  const commands = listCommands(hasStory);
  const historyFile = join(homedir(), ".kvtest_history");
  const history = existsSync(historyFile)
    ? readFileSync(historyFile, "utf8").split("\n").filter(Boolean)
    : [];
  const lines = createInterface({
    input: process.stdin,
    output: process.stdout,
    history: history.toReversed(),
    historySize: HISTORY_MAX,
    completer: (line: string) => completeLine(line, { nodes, keys, commands }),
    signal,
  });

  let isOpen = true;
  lines.once("close", () => (isOpen = false));
  // Readline takes Ctrl-C for a key. As a signal, it also ends a command that is under way.
  lines.on("SIGINT", () => process.emit("SIGINT", "SIGINT"));
  const prompt = (): void => {
    lines.setPrompt(`${session.at}> `);
    if (isOpen) lines.prompt();
  };

  try {
    prompt();
    for await (const line of lines) {
      if (line.trim() !== "") history.push(line.trim());
      const parsed = parseCommand(line, nodes, hasStory);
      if (parsed.ok && parsed.command.kind === "quit") break;

      if (!parsed.ok) print([parsed.problem]);
      else if (parsed.command.kind === "exec") {
        print(await lendTerminal(lines, () => session.do(parsed.command)));
      } else print(await session.do(parsed.command));
      prompt();
    }
  } finally {
    lines.close();
    writeFileSync(historyFile, `${history.slice(-HISTORY_MAX).join("\n")}\n`, { mode: 0o600 });
  }
}

/** Meanwhile the keys belong to another program. So does Ctrl-C, with which a debugger stops its target. */
async function lendTerminal<T>(lines: Interface, work: () => Promise<T>): Promise<T> {
  const listeners = process.listeners("SIGINT");
  const ignore = (): void => undefined;
  process.on("SIGINT", ignore);
  for (const listener of listeners) process.off("SIGINT", listener);
  lines.pause();
  process.stdin.setRawMode(false);
  try {
    return await work();
  } finally {
    for (const listener of listeners) process.on("SIGINT", listener);
    process.off("SIGINT", ignore);
    process.stdin.setRawMode(true);
    lines.resume();
  }
}

/**
 * Reads commands from a pipe or file. Stops at the first invalid line, because the following lines
 * may depend on it.
 */
async function runScript(session: StoreSession, signal: AbortSignal): Promise<void> {
  let number = 0;
  for await (const line of createInterface({ input: process.stdin, signal })) {
    number++;
    const parsed = parseCommand(line, session.nodes, session.hasStory);
    if (!parsed.ok) {
      throw new UsageError(`line ${number}: ${JSON.stringify(line.trim())}`, [parsed.problem]);
    }
    if (parsed.command.kind === "quit" || signal.aborted) break;
    print(await session.do(parsed.command));
  }
}
