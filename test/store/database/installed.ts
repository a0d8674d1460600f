/** Detects whether the programs of a database are installed. */

import { findMissingPrograms } from "../../../src/cluster/installed-program.js";
import { DATABASES } from "../../../src/store/database/known/catalogue.js";
import { HAS_NAMESPACES } from "../../cli/ordinary-user.js";

/**
 * True if the tests of the database must be skipped. CI has all programs, so nothing is skipped
 * there.
 */
export function missingFor(name: string): boolean {
  const database = DATABASES.get(name);
  if (database === undefined) throw new Error(`${name} is not built in`);
  const missingPrograms = findMissingPrograms(database().programs);
  const missing = [
    ...missingPrograms.map(({ command }) => command),
    ...(HAS_NAMESPACES ? [] : ["namespaces"]),
  ];
  if (missing.length === 0) return false;
  console.log(`skipped: ${name} needs ${missing.join(", ")}`);
  return process.env["CI"] !== "true";
}
