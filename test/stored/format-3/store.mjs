// node store.mjs HOST PORT DIRECTORY: one node with PUT and GET /kv/KEY.
// It acknowledges a write FLUSH_MS before that is in its log, so a kill loses it unless FLUSH_MS is 0.
// After an orderly stop, it crashes once, at the first request.
import { appendFileSync, existsSync, readFileSync, rmSync } from "node:fs";
import { createServer } from "node:http";
import { text } from "node:stream/consumers";

const FLUSH_MS = 300;

const [host, port, directory] = process.argv.slice(2);
const file = `${directory}/log`;
const lines = existsSync(file) ? readFileSync(file, "utf8").split("\n").slice(0, -1) : [];
const data = new Map(lines.map((line) => JSON.parse(line)));

const stopped = `${directory}/stopped`;
process.on("SIGTERM", () => {
  appendFileSync(stopped, "");
  setTimeout(() => process.exit(0), FLUSH_MS);
});
const wasStopped = existsSync(stopped);
rmSync(stopped, { force: true });

createServer(async (request, response) => {
  if (wasStopped) throw new Error("the index is broken");
  const { method, url: key } = request;
  const value = await text(request).catch(() => null);
  if (method === "GET") return response.writeHead(data.has(key) ? 200 : 404).end(data.get(key));
  if (value === null) return response.writeHead(503).end();

  const append = () => appendFileSync(file, `${JSON.stringify([key, value])}\n`);
  if (FLUSH_MS === 0) append();
  else setTimeout(append, FLUSH_MS);
  data.set(key, value);
  return response.end("ok");
}).listen(Number(port), host);
