/** The version of this package. */

import { readFileSync } from "node:fs";
import { packageFile } from "../../nemesis/host/package-file.js";

export const readVersionOfKvtest = (): string =>
  String(
    (
      JSON.parse(readFileSync(packageFile("package.json"), "utf8")) as {
        readonly version?: unknown;
      }
    ).version,
  );
