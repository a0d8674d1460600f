/**
 * One run with real processes for each kind of database. Each ends after a count of operations, and
 * no client gives up waiting, so the speed of the machine does not matter.
 */

import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { expect } from "vitest";
import { freshDir, kvtest, repoRoot } from "../cli/kvtest.js";
import { oneIn } from "../support/long-tests.js";

const STORE = `
  const values = new Map();
  require("node:http").createServer(async (request, response) => {
    let body = "";
    for await (const chunk of request) body += chunk;
    if (request.method === "PUT") values.set(request.url, body);
    response.end(values.get(request.url) ?? "null");
  }).listen(process.argv[3], process.argv[2]);`;
const DEFINITION = {
  name: "notes",
  start: { command: process.execPath, args: ["store.cjs", "{host}", "{port}"] },
  http: { read: { path: "/{key}" }, write: { path: "/{key}" } },
};

oneIn(3).each([
  ["the reference store", "--nodes 3 --set quorum-timeout=5m"],
  ["an HTTP store", "--db notes.yaml --nodes 1"],
  [
    "a Maelstrom node",
    `--db maelstrom:${join(repoRoot, "test/store/maelstrom/nodes/echo.mjs")} --workload echo --nodes 1`,
  ],
])(
  "%s is valid after 200 operations, long before the time limit, and kvtest logs what it did",
  async (_, options) => {
    const dir = freshDir();
    writeFileSync(join(dir, "store.cjs"), STORE);
    writeFileSync(join(dir, "notes.yaml"), JSON.stringify(DEFINITION));
    const line = `run ${options} --operations 200 --time-limit 1h --timeout 5m --rate max --seed 1`;
    const { exitCode, stdout, stderr } = await kvtest(line.split(" "), dir);
    expect(exitCode, stdout + stderr).toBe(0);
    const [main = ""] = readFileSync(join(dir, "runs/latest/history.jsonl"), "utf8").split(
      '"f":"reverted"',
    );
    const succeeded = main.split('"type":"ok"').length - 1;
    // Each of the other clients may have had an operation open.
    expect(succeeded).toBeGreaterThanOrEqual(200);
    expect(succeeded).toBeLessThan(210);

    const log = readFileSync(join(dir, "runs/latest/kvtest.log"), "utf8");
    expect(log).toMatch(/"starting n\d","command":"[^"]+/);
    expect(log).toMatch(/"n\d was stopped by kvtest"/);
    expect(log).toContain('"measured the cluster without faults"');
    expect(log).toContain('"the verdict is valid"');
  },
);
