import { readFile } from "node:fs/promises";
import { join } from "node:path";
import { expect, test } from "vitest";
import { FAULT_KINDS } from "../../nemesis/fault.js";
import { NODES_MIN } from "../../nemesis/schedule/grudge.js";
import { readSchedule } from "../../nemesis/schedule/read-schedule.js";

const docs = join(import.meta.dirname, "../../src/docs");

test("every statement in the table of faults is a valid schedule", async () => {
  const page = await readFile(join(docs, "faults.md"), "utf8");
  const table = page.slice(page.indexOf("| fault |"), page.indexOf("## Schedules"));
  const statements = [...table.matchAll(/`([a-z-]+ [^`]+)`/g)].map(([, text = ""]) =>
    text.replace("\\|", "|"),
  );
  const isValid = (text: string) =>
    readSchedule(`at 1s ${text}`, { nodes: ["n1", "n2", "n3"], durationMs: 20_000 }).ok;
  expect(statements.length).toBeGreaterThan(20);
  expect(statements.filter((text) => !isValid(text))).toEqual([]);
});

test("the documentation lists every fault, and every pattern with its minimum number of nodes", async () => {
  const page = await readFile(join(docs, "faults.md"), "utf8");
  for (const kind of FAULT_KINDS) expect(page).toMatch(new RegExp(`\\| \`${kind}\` +\\|`));
  for (const [pattern, least] of Object.entries(NODES_MIN)) {
    expect(page).toMatch(new RegExp(`\\| \`${pattern}\` +\\|.*\\| ${least} +\\|`));
  }
});
