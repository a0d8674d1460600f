/** A store logs the token of each request, and kvtest is killed. */

import { existsSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { expect, test } from "vitest";
import { RAW_LOGS_MARK } from "../../src/cluster/log-secrets.js";
import { freshDir, kvtest, until } from "../cli/kvtest.js";

const TOKEN = "tok-8Hq2LmZ71x";
const STORE = `import { createServer } from "node:http";
import { text } from "node:stream/consumers";
const values = new Map();
createServer(async (request, response) => {
  console.log("request with", request.headers.authorization);
  if (request.method === "PUT") values.set(request.url, await text(request));
  response.writeHead(values.has(request.url) ? 200 : 404).end(request.method === "GET" ? values.get(request.url) : "");
}).listen(Number(process.argv[3]), process.argv[2]);`;

test("after SIGKILL, the log of a node has its mark until it has no secret", async () => {
  const dir = freshDir();
  const request = { path: "/{key}", headers: { Authorization: "Bearer {env.STORE_ACCESS}" } };
  const start = { command: "node", args: ["store.mjs", "{host}", "{port}"] };
  const database = { name: "store", start, http: { read: request, write: request }, edgeCases: [] };
  writeFileSync(join(dir, "store.mjs"), STORE);
  writeFileSync(join(dir, ".env"), `STORE_ACCESS=${TOKEN}\n`);
  writeFileSync(join(dir, "kvtest.config.yaml"), JSON.stringify({ database }));

  const [log, mark] = ["logs/n1.log", RAW_LOGS_MARK].map((name) => join(dir, "runs/latest", name));
  const readLog = (): string => (existsSync(log!) ? readFileSync(log!, "utf8") : "");
  const running = kvtest("run --nodes 1 --nemesis none --rate 10 --time-limit 5m".split(" "), dir);
  await until("the node has logged the token", readLog, (text) => text.includes(TOKEN));
  expect(existsSync(mark!)).toBe(true);

  running.kill("SIGKILL");
  await running;
  await until(
    "the mark is gone",
    () => existsSync(mark!),
    (isThere) => !isThere,
  );
  expect(readLog()).toContain("request with Bearer");
  expect(readLog()).not.toContain(TOKEN);
});
