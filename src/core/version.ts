/** The version of this package. */

import { readFileSync } from "node:fs";
import { packageFile } from "../../nemesis/host/package-file.js";

export function readVersionOfKvtest(): string {
  const text = readFileSync(packageFile("package.json"), "utf8");
  const { version } = JSON.parse(text) as { readonly version?: unknown };
  return String(version);
}
