// One node with a log of its writes. With the argument "early", it acknowledges a write just before
// it appends it. With "rewrites", it empties its log at every start, and writes it again. With
// "syncs" it does not empty it.
import { appendFileSync, existsSync, fsyncSync, openSync, readFileSync } from "node:fs";
import { createServer } from "node:http";
import { text } from "node:stream/consumers";
import { setTimeout as sleep } from "node:timers/promises";

const [port, data, order] = process.argv.slice(2);
const log = `${data}/log`;
const lines = existsSync(log) ? readFileSync(log, "utf8").split("\n").slice(0, -1) : [];
const values = new Map(lines.map((line) => JSON.parse(line)));
if (order === "rewrites" || order === "syncs") {
  const isFirstRestart = lines.length > 0 && !existsSync(`${data}/restarted`);
  const file = openSync(log, order === "rewrites" ? "w" : "a");

  // A slow disk takes a moment to find a new process, so this start syncs until it is killed.
  if (isFirstRestart) {
    appendFileSync(`${data}/restarted`, "");
    for (;;) {
      fsyncSync(file);
      await sleep(50);
    }
  }
  appendFileSync(log, lines.map((line) => `${line}\n`).join(""));
}

createServer(async (request, response) => {
  const { method, url: key } = request;
  const value = await text(request).catch(() => null);
  if (value === null) return;
  if (method !== "PUT") {
    response.writeHead(values.has(key) ? 200 : 404).end(values.get(key));
    return;
  }
  values.set(key, value);
  const append = () => appendFileSync(log, `${JSON.stringify([key, value])}\n`);
  if (order !== "early") append();
  response.end(order === "early" ? append : undefined);
}).listen(Number(port), "127.0.0.1");
