/** Lets kvtest behave in its container as it would on the machine that has started it. */

import { writeFileSync } from "node:fs";

/** The facts about the host that are passed to the container. */
export interface Outside {
  /** The width of each output that is a terminal. */
  readonly columns: { readonly stdout?: number; readonly stderr?: number };
  /** The folder in which kvtest is installed, for messages that point to its pages. */
  readonly installation: string;
  /** The file that gets the `Ending`. */
  readonly endingFile: string;
}

/** How the command has ended. An engine that fails may exit with 1, which must accuse no store. */
export interface Ending {
  exitCode?: number;
  /** The page to open in a browser, relative to the working directory. */
  page?: string;
}

export const OUTSIDE_VARIABLE = "KVTEST_HOST";

/** Null unless kvtest has started the container of this process, and has set the variable. */
export const OUTSIDE = JSON.parse(process.env[OUTSIDE_VARIABLE] ?? "null") as Outside | null;

export const ending: Ending = {};

/** The container has no terminal of its own, because that would merge the two outputs. */
export function connectToOutside({ columns, endingFile }: Outside): void {
  for (const name of ["stdout", "stderr"] as const) {
    if (columns[name] !== undefined) {
      Object.assign(process[name], { isTTY: true, columns: columns[name] });
    }
  }
  process.on("exit", (exitCode) =>
    writeFileSync(endingFile, JSON.stringify({ ...ending, exitCode })),
  );
}
