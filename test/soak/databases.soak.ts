/**
 * Repeats the runs of real databases that `kvtest doctor --db NAME` lists.
 * `npm run soak -- databases -t galera` tests one of them.
 */

import { describe, expect, test } from "vitest";
import { DATABASES } from "../../src/store/database/known/catalogue.js";
import { missingFor } from "../store/database/installed.js";
import { runDatabase } from "../store/database/run-database.js";
import { expectFoundInMost, isInvalid } from "../support/measure-rate.js";
import { repeatIfBusy } from "../support/repeat-if-busy.js";

describe.each([...DATABASES])("%s", (name, { results }) => {
  test.skipIf(missingFor(name)).each(results)("$flags: $found", async ({ flags, found }) => {
    const words = (flags.match(/"[^"]*"|\S+/g) ?? []).map((word) => word.replaceAll('"', ""));
    const run = (seed: number) => runDatabase(seed, "--db", name, ...words);
    const { status, because } =
      found === null ? await repeatIfBusy(run) : await expectFoundInMost(run, isInvalid);
    expect(status, because).toBe(found === null ? "valid" : "invalid");
  });
});
