/**
 * Measures kvtest's own share of a request over HTTP, against a trivial store on loopback: its
 * processor time, and its latency beside that of a plain loop.
 *
 *     npm run bench:requests [-- DIST]
 */

import { once } from "node:events";
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { Agent, request } from "node:http";
import { tmpdir } from "node:os";
import { join, resolve } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { execa } from "execa";
import { readHistory } from "../../checker/history/reader.js";
import { quantile, sortNumbers } from "../../checker/quantile.js";
import { measure } from "./checkers/measure.js";

/** It ends when its input closes. */
const STORE = `
const values = new Map();
const server = require("node:http").createServer((request, response) => {
  let body = "";
  request.on("data", (chunk) => (body += chunk)).on("end", () => {
    if (request.method === "PUT") values.set(request.url, body);
    else if (!values.has(request.url)) response.statusCode = 404;
    response.end(request.method === "PUT" ? "" : values.get(request.url));
  });
});
server.listen(0, "127.0.0.1", () => console.log(server.address().port));
process.stdin.resume().on("end", () => process.exit());`;

const DEFINITION = `database:
  name: trivial
  start: { command: node } # not used with --endpoints
  http:
    read: { path: "/kv/{key}" }
    write: { path: "/kv/{key}" }
  promises: { registers: linearizable }
`;

const RATE = 500;
const LATENCY_SECONDS = 10;
/** The difference between these two runs leaves out what starting and ending cost. */
const [FEW, MANY] = [10_000, 60_000];

const dist = resolve(process.argv[2] ?? "dist");
const folder = mkdtempSync(join(tmpdir(), "kvtest-bench-"));
const store = execa(process.execPath, ["-e", STORE]);
const port = Number((await once(store.stdout, "data"))[0]);

const createRun = (...flags: readonly string[]): readonly string[] => [
  process.execPath,
  join(dist, "src/cli/main.js"),
  ...`run --endpoints 127.0.0.1:${port} --nemesis none --seed 1`.split(" "),
  ...flags,
];

function readOperations() {
  const read = readHistory(readFileSync(join(folder, "runs/latest/history.jsonl")));
  if (!read.ok) throw new Error("the run has left no history");
  return read.history.operations;
}

/** Sends writes and reads at the rate until the signal aborts, and returns their latencies in ms. */
async function runPlainLoop(signal: AbortSignal): Promise<readonly number[]> {
  const agent = new Agent({ keepAlive: true });
  const latencies: number[] = [];
  for (let sent = 0, dueMs = performance.now(); !signal.aborted; sent++) {
    const method = sent % 2 === 0 ? "PUT" : "GET";
    const startMs = performance.now();
    request({ host: "127.0.0.1", port, path: "/kv/loop", method, agent }, (response) => {
      response.resume().on("end", () => latencies.push(performance.now() - startMs));
    }).end(method === "PUT" ? `${sent}` : undefined);

    dueMs += 1000 / RATE;
    await sleep(Math.max(0, dueMs - performance.now()));
  }
  return latencies;
}

try {
  writeFileSync(join(folder, "kvtest.config.yaml"), DEFINITION);

  const [few, many] = [FEW, MANY].map((count) => {
    const run = createRun("--rate", "max", "--operations", `${count}`, "--time-limit", "5m");
    const { cpuSeconds } = measure(run, { folder, limitSeconds: 400 });
    return { cpuSeconds, requests: readOperations().length };
  });
  const eachSeconds = (many!.cpuSeconds - few!.cpuSeconds) / (many!.requests - few!.requests);
  console.log(`a further request, with its check and report: ${(1e6 * eachSeconds).toFixed(0)} µs`);
  console.log(`a whole run of ${many!.requests} requests: ${many!.cpuSeconds.toFixed(1)} s`);

  const ended = new AbortController();
  const loop = runPlainLoop(ended.signal);
  const [node, ...words] = createRun("--rate", `${RATE}`, "--time-limit", `${LATENCY_SECONDS}s`);
  await execa(node!, words, { cwd: folder, reject: false }).finally(() => ended.abort());

  const median = (ms: readonly number[]): string => quantile(sortNumbers(ms), 0.5).toFixed(2);
  const ours = readOperations().map((op) => (op.completedTime! - op.invokedTime) / 1e6);
  console.log(
    `median at ${RATE} a second: ${median(ours)} ms; a plain loop: ${median(await loop)} ms`,
  );
} finally {
  store.stdin.end();
  rmSync(folder, { recursive: true, force: true });
}
process.exit();
