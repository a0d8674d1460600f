/** The smoke test with nodes that are real processes. */

import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { expect, test } from "vitest";
import { stringify } from "yaml";
import { freshDir } from "../../cli/kvtest.js";
import { askKvtest } from "../../cli/resident.js";
import { hideNumbers, linesWith } from "../../support/wording.js";

const RUN = [
  "run",
  "--db",
  "./db.yaml",
  "--time-limit",
  "1",
  "--rate",
  "100",
  "--timeout",
  "10s",
  "--quiet",
];

/** A folder with the definition of one node that runs this script. */
function createScript(script: string, more: object = {}): string {
  const dir = freshDir();
  const start = { command: process.execPath, args: ["-e", script, "{port}"] };
  const http = { read: { path: "/{key}" }, write: { path: "/{key}" } };
  writeFileSync(
    join(dir, "db.yaml"),
    stringify({ name: "notes", start, http, run: { nodes: "1" }, ...more }),
  );
  return dir;
}

test("a node that is not ready is explained with its output and its ports", async () => {
  const script =
    'require("net").createServer().listen(Number(process.argv[1]) + 1, () => console.log("serving"))';
  const { exitCode, stderr } = await askKvtest(RUN, createScript(script, { readyWithin: "5s" }));
  const [, actual, expected] =
    /last output:\n +serving\n +it listens on port (\d+), and kvtest connects to port (\d+)/.exec(
      stderr,
    ) ?? [];
  expect([exitCode, Number(actual) - Number(expected)], stderr).toEqual([254, 1]);
  expect(hideNumbers(linesWith(stderr, "readyWithin"))).toMatchInlineSnapshot(
    `"if it is only slow, allow more time with \`readyWithin\` in the definition (kvtest init: --set readyWithin=#m)"`,
  );
});

test("a node that crashes once in the smoke test fails the run", async () => {
  const script = `const data = {}, fs = require("fs");
    require("http").createServer(async (request, response) => {
      const body = await require("stream/consumers").text(request);
      if (request.url.endsWith("Pu") && !fs.existsSync("crashed")) { fs.writeFileSync("crashed", ""); process.exit(3); }
      response.end(request.method === "PUT" ? (data[request.url] = body) : data[request.url]);
    }).listen(process.argv[1])`;
  const { exitCode, stdout } = await askKvtest(RUN, createScript(script));
  expect([exitCode, stdout]).toEqual([
    1,
    expect.stringContaining("n1 exits by itself (exit code 3)"),
  ]);
});
