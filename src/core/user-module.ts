/** Loads a user's TypeScript or JavaScript file without a build step. */

import { resolve } from "node:path";
import { packageFile } from "../../nemesis/host/package-file.js";

/** The default export of the file. Rejects with whatever loading it throws. */
export async function importUserModule(file: string): Promise<unknown> {
  // Imported here, because every command that accepts such a file would otherwise start 50 ms later.
  const { createJiti } = await import("jiti");
  // Makes `import ... from "kvtest"` load the running kvtest, even if it is not installed next to the file.
  const alias = {
    kvtest: packageFile("dist/src/index.js"),
    "kvtest/checker": packageFile("dist/checker/index.js"),
    "kvtest/nemesis": packageFile("dist/nemesis/index.js"),
  };
  return createJiti(import.meta.url, { alias, moduleCache: false }).import(resolve(file), { default: true });
}
