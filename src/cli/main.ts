#!/usr/bin/env node
/**
 * The entry point of the command line. Only files in this folder print.
 *
 * Everything else is imported dynamically: an old version of Node must get as far as the message
 * that says so.
 */

import module from "node:module";

/** Must equal `engines` in package.json. */
const NODE_MIN = [20, 19] as const;

/**
 * Returns an exit code if kvtest cannot start, or else null. An error in loading a module is
 * caught, because Node would exit with 1, and for kvtest that code means that a violation was
 * found.
 */
async function main(): Promise<number | null> {
  const [major = 0, minor = 0] = process.versions.node.split(".").map(Number);
  if (major < NODE_MIN[0] || (major === NODE_MIN[0] && minor < NODE_MIN[1])) {
    process.stderr.write(
      `kvtest needs Node.js ${NODE_MIN.join(".")} or newer (this is ${process.version})\n`,
    );
    return 254;
  }
  // These commands act on processes of this machine, so a container would not help.
  const [, , command = ""] = process.argv;
  if (process.platform === "win32" && ["shell", "demo", "heal"].includes(command)) {
    process.stderr.write(
      `kvtest ${command} runs on Linux and macOS. On Windows, run it in WSL 2, which \`wsl --install\` sets up\n`,
    );
    return 254;
  }

  // Node 20 does not have this function, and neither do its types.
  (module as { readonly enableCompileCache?: () => void }).enableCompileCache?.();
  try {
    const { runProgram } = await import("./program.js");
    await runProgram();
    return null;
  } catch (error) {
    process.stderr.write(`kvtest cannot be loaded: ${String(error)}\n`);
    // A failed system call, such as at the limit of open files, is no defect of kvtest.
    return error instanceof Error && "syscall" in error ? 254 : 255;
  }
}

const exitCode = await main();
if (exitCode !== null) process.exitCode = exitCode;
