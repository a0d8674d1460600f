/**
 * Partitions of a correct store in which n2 and n3 forward all requests to n1. Every run must be
 * valid.
 */

import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { expect, test } from "vitest";
import { freshDir, kvtest, listProcesses } from "../cli/kvtest.js";
import { rounds } from "../support/rounds.js";

const SEEDS = rounds(200);

const store = String.raw`
const { createServer, request } = require("node:http");
const [port, peers] = process.argv.slice(1);
const leader = /n1=([^:]+):(\d+)/.exec(peers);
const values = new Map();
createServer((req, res) => {
  if (leader !== null && req.url !== "/health") {
    const forwarded = request({ host: leader[1], port: leader[2], path: req.url, method: req.method, timeout: 1000 }, (reply) => {
      res.writeHead(reply.statusCode);
      reply.pipe(res);
    });
    forwarded.on("timeout", () => forwarded.destroy()).on("error", () => res.destroy());
    req.pipe(forwarded);
    return;
  }
  let body = "";
  req.on("data", (part) => { body += part; }).on("end", () => {
    if (req.method === "PUT") values.set(req.url, body);
    else if (!values.has(req.url) && req.url !== "/health") res.statusCode = 404;
    res.end(req.method === "PUT" ? "" : values.get(req.url));
  });
}).listen(Number(port), "127.0.0.1");`;

const suite = `export default {
  database: {
    name: "forwarding",
    start: { command: process.execPath, args: ["-e", ${JSON.stringify(store)}, "{port}", "{peers}"] },
    ready: { http: "/health" },
    http: { read: { path: "/{key}", absent: [404] }, write: { path: "/{key}" }, greet: "/health" },
  },
  tests: [{ name: "cut", run: { nodes: 3, timeLimit: "5s", rate: 100, nemesis: "partition" }, expect: "linearizable" }],
};`;

test(`${SEEDS} seeds are valid`, async () => {
  const dir = freshDir();
  writeFileSync(join(dir, "kvtest.config.mjs"), suite);
  const failures: string[] = [];
  for (let seed = 1; seed <= SEEDS; seed++) {
    const out = join(dir, String(seed));
    const { exitCode, stdout } = await kvtest(
      ["ci", "--seed", String(seed), "--quiet", "--out", out],
      dir,
    );
    if (exitCode !== 0) failures.push(`seed ${seed}: ${stdout}`);
  }
  expect(failures).toEqual([]);
  expect(listProcesses(dir)).toEqual([]);
});
