/** Runs a command of kvtest in this process, as if the process had been started for it. */

import type * as Program from "../../src/cli/program.js";

export interface CommandResult {
  readonly exitCode?: number | undefined;
  readonly stdout: string;
  readonly stderr: string;
}

export interface CommandLine {
  /** The file of the program, and its arguments. */
  readonly words: readonly string[];
  readonly cwd: string;
}

/** Commands must take turns, because they share the working directory and the output. */
export async function captureCommand(
  { runArguments }: typeof Program,
  { words, cwd }: CommandLine,
): Promise<CommandResult> {
  const written = { stdout: "", stderr: "" };
  const restorers = (["stdout", "stderr"] as const).map((name) => {
    const stream = process[name];
    const write = stream.write.bind(stream);
    stream.write = (text) => {
      written[name] += String(text);
      return true;
    };
    return () => void (stream.write = write);
  });

  const { argv } = process;
  const home = process.cwd();
  process.argv = [process.execPath, ...words];
  process.chdir(cwd);
  try {
    const failed = await runArguments(words.slice(1));
    // Without the last line break, like execa.
    return {
      exitCode: failed ?? Number(process.exitCode ?? 0),
      stdout: written.stdout.replace(/\n$/, ""),
      stderr: written.stderr.replace(/\n$/, ""),
    };
  } finally {
    for (const restore of restorers) restore();
    process.exitCode = undefined;
    process.argv = argv;
    process.chdir(home);
  }
}
