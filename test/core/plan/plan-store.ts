import { loadDatabase } from "../../../src/config/load.js";
import { withOptions } from "../../../src/config/options.js";
import { requireResolved } from "../../../src/config/resolve-test.js";
import type { ResolvedTest } from "../../../src/core/resolved-test.js";

/** Plans a test of an HTTP store whose definition has these further fields. */
export async function planStore(
  definition: object,
  options: object = { trials: "all" },
  seed = 1,
): Promise<ResolvedTest> {
  const http = { read: { path: "/{key}" }, write: { path: "/{key}" } };
  const start = { command: "store", args: ["{port}", "{data}", "{peers}"] };
  const loaded = await loadDatabase({ name: "store", start, http, ...definition }, ".");
  if (!loaded.ok) throw new Error(loaded.problems.join("; "));
  return requireResolved(withOptions(loaded.value, { network: "proxies", ...options }), seed);
}
