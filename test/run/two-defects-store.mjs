// node two-defects-store.mjs HOST PORT DIRECTORY: one node with PUT and GET /kv/KEY, and a log.
// BUGS switches on defects: "forgets" ignores the log after a kill, and "crashes" exits at the first
// request after a graceful restart.
import { appendFileSync, existsSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { createServer } from "node:http";
import { text } from "node:stream/consumers";

const [host, port, directory] = process.argv.slice(2);
const bugs = (process.env.BUGS ?? "").split(",");
const file = `${directory}/log`;
const lines = existsSync(file) ? readFileSync(file, "utf8").split("\n").slice(0, -1) : [];

// The last end chooses the defect. None follows a crash, or one walk would show both.
const exitFile = `${directory}/exit-code`;
const lastExit = existsSync(exitFile) ? readFileSync(exitFile, "utf8") : "killed";
const bug = { killed: "forgets", 0: "crashes" }[lastExit];
process.on("SIGTERM", () => process.exit(0));
process.on("exit", (code) => writeFileSync(exitFile, String(code)));
rmSync(exitFile, { force: true });

const has = (name) => bug === name && bugs.includes(name);
const data = new Map(has("forgets") ? [] : lines.map((line) => JSON.parse(line)));

createServer(async (request, response) => {
  const key = request.url;
  const body = await text(request).catch(() => null);
  if (has("crashes")) throw new Error("the index is broken");
  if (body === null) return response.writeHead(503).end();
  if (request.method === "GET") {
    return response.writeHead(data.has(key) ? 200 : 404).end(data.get(key));
  }

  appendFileSync(file, `${JSON.stringify([key, body])}\n`);
  data.set(key, body);
  return response.end("ok");
}).listen(Number(port), host);
