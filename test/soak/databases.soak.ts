/**
 * Repeats the documented runs of real databases. With UPDATE=1 it also updates the table in src/database/README.md.
 * `npm run soak -- databases -t galera` tests one of them.
 */

import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { describe, expect, test } from "vitest";
import { DATABASES } from "../../src/database/known/catalogue.js";
import { repeatUntil, isInvalid, isDecided, repoRoot } from "../cli/kvtest.js";
import { missingFor } from "../database/installed.js";
import { runDatabase } from "../database/run-database.js";

const readme = join(repoRoot, "src/database/README.md");
const HEAD = "| command | version | result | s |\n| --- | --- | --- | ---: |\n";

const commandOf = (name: string, flags: string): string => `\`kvtest run ${`--db ${name} ${flags}`.trim()}\``;
const ORDER = [...DATABASES].flatMap(([name, { results }]) => results.map((one) => commandOf(name, one.flags)));

/** Replaces the row of the command, or adds it. */
function updateTable(command: string, cells: readonly string[]): void {
  const [before = "", after = ""] = readFileSync(readme, "utf8").split(HEAD);
  const table = /^(?:\|.*\n)*/.exec(after)?.[0] ?? "";
  const rows = new Map(table.split("\n").map((row) => [row.split(" | ")[0]?.slice(2) ?? "", row]));
  rows.set(command, `| ${[command, ...cells].join(" | ")} |`);
  const sorted = ORDER.flatMap((one) => rows.get(one) ?? []);
  writeFileSync(readme, `${before}${HEAD}${sorted.join("\n")}\n${after.slice(table.length)}`);
}

describe.each([...DATABASES])("%s", (name, { results }) => {
  test.skipIf(missingFor(name)).each(results)("$flags: $found", async ({ flags, found }) => {
    const words = (flags.match(/"[^"]*"|\S+/g) ?? []).map((word) => word.replaceAll('"', ""));
    const wanted = found === null ? isDecided : isInvalid;
    const { status, because, version, seconds } = await repeatUntil(
      wanted,
      (seed) => runDatabase(seed, "--db", name, ...words),
      1,
    );
    expect(status, because).toBe(found === null ? "valid" : "invalid");
    if (process.env["UPDATE"] === "1")
      updateTable(commandOf(name, flags), [version, found === null ? "valid" : `**${found}**`, seconds.toFixed(0)]);
  });
});
