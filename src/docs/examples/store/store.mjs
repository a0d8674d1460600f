// A small replicated store: node store.mjs HOST PORT DIRECTORY NAME PRIMARY
// n1 is the primary, and writes a log. The others copy that log, and pass writes on to n1.
// They answer reads from their own copy, unless READS=primary.

import { appendFileSync, readFileSync } from "node:fs";
import { createServer, request as httpRequest } from "node:http";
import { json, text } from "node:stream/consumers";
import { setTimeout as sleep } from "node:timers/promises";

const [host, port, directory, name, primary] = process.argv.slice(2);
const isPrimary = name === "n1";
const file = `${directory}/log`;
const log = [];
const values = new Map();

function apply(entry) {
  log.push(entry);
  values.set(entry.path, entry.value);
}

const askPrimary = (method, path, body) =>
  new Promise((resolve, reject) => {
    const options = { method, signal: AbortSignal.timeout(1000) };
    httpRequest(`http://${primary}${path}`, options, resolve).on("error", reject).end(body);
  });

async function handle(method, path, body) {
  if (path.startsWith("/log/")) return [200, JSON.stringify(log.slice(Number(path.slice(5))))];
  if (!isPrimary && (method === "PUT" || process.env.READS === "primary")) {
    const response = await askPrimary(method, path, body);
    return [response.statusCode, await text(response)];
  }
  if (method === "GET") return values.has(path) ? [200, values.get(path)] : [404, "no such key"];
  appendFileSync(file, `${JSON.stringify({ path, value: body })}\n`);
  apply({ path, value: body });
  return [200, "ok"];
}

async function follow() {
  for (;;) {
    const entries = await askPrimary("GET", `/log/${log.length}`)
      .then(json)
      .catch(() => []);
    entries.forEach(apply);
    await sleep(50);
  }
}

for (const line of readFileSync(file, { encoding: "utf8", flag: "a+" }).split("\n").slice(0, -1)) {
  apply(JSON.parse(line));
}
if (!isPrimary) void follow();

createServer((request, response) => {
  void text(request)
    .then((body) => handle(request.method, request.url, body))
    .catch(() => [503, "no answer from n1"])
    .then(([status, body]) => response.writeHead(status).end(body));
}).listen(Number(port), host);
