/**
 * Repeats the runs of real databases that `kvtest doctor --db NAME` lists.
 * `npm run soak -- databases -t galera` tests one of them.
 */

import { describe, expect, test } from "vitest";
import { DATABASES } from "../../src/database/known/catalogue.js";
import { isDecided, isInvalid, repeatUntil } from "../cli/kvtest.js";
import { missingFor } from "../database/installed.js";
import { runDatabase } from "../database/run-database.js";

describe.each([...DATABASES])("%s", (name, { results }) => {
  test.skipIf(missingFor(name)).each(results)("$flags: $found", async ({ flags, found }) => {
    const words = (flags.match(/"[^"]*"|\S+/g) ?? []).map((word) => word.replaceAll('"', ""));
    const wanted = found === null ? isDecided : isInvalid;
    const { status, because } = await repeatUntil(
      wanted,
      (seed) => runDatabase(seed, "--db", name, ...words),
      1,
    );
    expect(status, because).toBe(found === null ? "valid" : "invalid");
  });
});
