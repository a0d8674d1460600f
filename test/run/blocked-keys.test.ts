/** With three copies on five nodes, an outage blocks only some keys. Quorum arithmetic says when. */

import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { expect, test } from "vitest";
import { freshDir, kvtestHere } from "../cli/kvtest.js";
import { longTest } from "../support/long-tests.js";

const RING = "--simulate --mode quorum --nodes 5 --set replicas=3 --rate 100 --seed 2";

async function runWithoutNode(writeQuorum: number) {
  const args = `run ${RING} --read-quorum 1 --write-quorum ${writeQuorum} --time-limit 7`.split(
    " ",
  );
  const dir = freshDir();
  const { exitCode, stdout } = await kvtestHere(
    [...args, "--faults", "at 500ms kill n1 for 6s", "--expect", "outage < 2s"],
    dir,
  );
  return { dir, exitCode, text: stdout.replaceAll(/\s+/g, " ") };
}

longTest(
  "keys that take no write miss a limit on outages, although other keys are served",
  async () => {
    const { exitCode, text } = await runWithoutNode(3);

    expect(exitCode).toBe(1);
    expect(text.match(/Downtime of writes[^,]*|writes of some keys stop/g)).toMatchInlineSnapshot(`
      [
        "Downtime of writes of some keys: 6.42 s",
        "writes of some keys stop",
      ]
    `);
  },
);

test("the same limit holds if every key keeps its quorum", async () => {
  expect(await runWithoutNode(2)).toMatchObject({ exitCode: 0 });
});

longTest("keys that are redirected to a dead node miss the limit too", async () => {
  const { dir } = await runWithoutNode(3);
  const file = join(dir, "runs/latest/history.jsonl");
  const events = readFileSync(file, "utf8")
    .trim()
    .split("\n")
    .map((line) => JSON.parse(line) as object);
  const redirected = events.map((event) =>
    "error" in event ? { ...event, redirectedTo: "n1" } : event,
  );
  writeFileSync(file, redirected.map((event) => `${JSON.stringify(event)}\n`).join(""));

  expect(await kvtestHere(["check", "runs/latest"], dir)).toMatchObject({ exitCode: 1 });
});
