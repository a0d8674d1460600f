/** Finds files of this package, from its sources, from the built files or from a bundle of them. */

import { existsSync } from "node:fs";
import { dirname, join } from "node:path";
import { fileURLToPath } from "node:url";

/**
 * Locates a file of this package. `path` is relative to the directory of package.json, for example
 * `dist/src/cli/main.js`.
 */
export function packageFile(path: string): string {
  let root = dirname(fileURLToPath(import.meta.url));
  while (!existsSync(join(root, "package.json")) && dirname(root) !== root) root = dirname(root);
  return join(root, path);
}
