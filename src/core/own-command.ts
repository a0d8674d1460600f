/** Writes the commands of kvtest that its output has. Until then they are data. */

import { realpathSync } from "node:fs";
import { delimiter, join } from "node:path";
import { attempt } from "es-toolkit";
import { toKebabCase } from "../../checker/base/text.js";
import { packageFile } from "../../nemesis/host/package-file.js";
import { quoteArgument } from "./quote-argument.js";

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

/** The options that say where a store is. A command needs them beside the directory of a run. */
export const STORE_OPTIONS = ["db", "dbBin", "dbImage", "hosts", "via"] as const;
export type StoreOptions = { readonly [name in (typeof STORE_OPTIONS)[number]]?: string };

/** Such as `kvtest shell --db store.yaml --like runs/1`. `rest` are the words after the options of the store. */
export function formatCommand(
  verb: string,
  store: StoreOptions,
  ...rest: readonly string[]
): string {
  const options = STORE_OPTIONS.flatMap((name) =>
    store[name] === undefined ? [] : [`--${toKebabCase(name)}`, store[name]],
  );
  return [KVTEST, verb, ...[...options, ...rest].map(quoteArgument)].join(" ");
}
