/** Reads the bundled scripts of the pages. */

import { readFile } from "node:fs/promises";
import { packageFile } from "../../nemesis/host/package-file.js";

/** page: the report; viewer and checker: the page that checks a file, and its worker. */
export type Bundle = "page" | "viewer" | "checker";

/** @throws Error if the bundle does not exist (`npm run build` creates it) */
export const readBundle = (name: Bundle): Promise<string> =>
  readFile(packageFile(`dist/src/report/${name}.bundle.js`), "utf8");
