/** Flags of V8 for code that runs only briefly, as that of a test does. */

import { listCompilerFlags } from "../../src/core/compiler-flags.js";

const listFlags = (budget?: number): readonly string[] => [
  ...listCompilerFlags(budget),
  // The parser of HTTP is one huge function of WebAssembly.
  "--no-wasm-tier-up",
  "--no-wasm-dynamic-tiering",
];

/** A worker of vitest runs for minutes, and so gains more from optimized code than a command does. */
export const FLAGS_OF_WORKERS = listFlags(300_000);
const FLAGS_OF_PROGRAMS = listFlags();

/** Once a flag has changed, Node.js compiles its own modules anew, so a program loads those first. */
const AFTER_START_MS = 300;

const SET_FLAGS = `setTimeout(() => {
  process.getBuiltinModule("v8").setFlagsFromString("${FLAGS_OF_PROGRAMS.join(" ")}");
}, ${AFTER_START_MS}).unref();`;

/**
 * A value of NODE_OPTIONS that gives the flags to every program of Node.js. That variable does not
 * accept them itself, and a node in a sandbox might not see a file.
 */
export const OPTIONS_OF_SHORT_RUNS = `--import=data:text/javascript;base64,${btoa(SET_FLAGS)}`;
