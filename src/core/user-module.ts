/** Loads a user's TypeScript or JavaScript file without a build step. */

import { Session } from "node:inspector";
import { resolve } from "node:path";
import { fileURLToPath } from "node:url";
import { packageFile } from "../../nemesis/host/package-file.js";
import { recordInput } from "./inputs.js";

/** The default export of the file, or all its exports. Rejects with whatever loading it throws. */
export async function importUserModule(
  file: string,
  wanted: "default" | "all" = "default",
): Promise<unknown> {
  recordInput(file);
  recordInput(listLoadedScripts);
  // Imported here, because every command that accepts such a file would otherwise start 50 ms
  // later.
  const { createJiti } = await import("jiti");
  // Makes `import ... from "kvtest"` load the running kvtest, even if it is not installed next to
  // the file.
  const alias = {
    kvtest: packageFile("dist/src/index.js"),
    "kvtest/checker": packageFile("dist/checker/index.js"),
    "kvtest/nemesis": packageFile("dist/nemesis/index.js"),
  };
  return createJiti(import.meta.url, { alias, moduleCache: false }).import(
    resolve(file),
    wanted === "all" ? {} : { default: true },
  );
}

/**
 * The files of all code in this process, so also those that a user's file imports. Only the
 * debugger knows them.
 */
function listLoadedScripts(): readonly string[] {
  const paths: string[] = [];
  const session = new Session();
  session.connect();
  session.on("Debugger.scriptParsed", ({ params: { url } }) => {
    if (url.startsWith("file:")) paths.push(fileURLToPath(url));
  });
  // In its own process, the debugger reports all scripts before the call returns.
  session.post("Debugger.enable");
  session.disconnect();
  return paths;
}
