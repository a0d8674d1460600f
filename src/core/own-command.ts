/** How the lines that kvtest prints call kvtest. */

import { realpathSync } from "node:fs";
import { delimiter, join } from "node:path";
import { attempt } from "es-toolkit";
import { packageFile } from "../../nemesis/host/package-file.js";

/** Without its option, npx would fetch and run whatever the registry has under that name. */
const THROUGH_NPX = "npx --no-install kvtest";

/** Gives kvtest's container the answer of the machine on which the lines will be typed. */
export const ON_PATH_VARIABLE = "KVTEST_ON_PATH";

/** Whether the user's shell finds this installation. npx adds the folders of a project only for itself. */
export function isOnPath(): boolean {
  const given = process.env[ON_PATH_VARIABLE];
  if (given !== undefined) return given === "true";

  const main = packageFile("dist/src/cli/main.js");
  return (process.env["PATH"] ?? "")
    .split(delimiter)
    .filter((folder) => !/node_modules[\\/]\.bin[\\/]?$/.test(folder))
    .some((folder) => attempt(() => realpathSync(join(folder, "kvtest")))[1] === main);
}

/** The words with which each printed command begins. */
export const KVTEST: string = isOnPath() ? "kvtest" : THROUGH_NPX;

/** Matches those words in a line of any installation, and of any release. */
export const ANY_KVTEST = /^(?:npx (?:--no-install )?)?kvtest(?= |$)/;

/** Makes a stored line that goes through npx call this installation. Earlier releases let npx fetch. */
export const adoptCommand = (line: string): string =>
  line.startsWith("npx ") ? line.replace(ANY_KVTEST, KVTEST) : line;
