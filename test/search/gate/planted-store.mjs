// One node with a log on disk: node planted-store.mjs HOST PORT DIRECTORY BUGS. BUGS is a list of:
//   forgets  the log is not read at a start
//   drops    from the 30th write on, every fifth new key is acknowledged and never stored
import { appendFileSync, readFileSync } from "node:fs";
import { createServer } from "node:http";
import { text } from "node:stream/consumers";

const [host, port, directory, bugs] = process.argv.slice(2);
const file = `${directory}/log`;
const lines = readFileSync(file, { encoding: "utf8", flag: "a+" }).split("\n").slice(0, -1);
const values = new Map(bugs.includes("forgets") ? [] : lines.map((line) => JSON.parse(line)));
let writes = 0;

createServer(async (request, response) => {
  const { method, url: key } = request;
  const body = await text(request).catch(() => null);
  if (body === null) return;
  if (method === "GET") {
    response.writeHead(values.has(key) ? 200 : 404).end(values.get(key));
    return;
  }

  const isDropped =
    bugs.includes("drops") && ++writes >= 30 && writes % 5 === 0 && !values.has(key);
  if (!isDropped) {
    appendFileSync(file, `${JSON.stringify([key, body])}\n`);
    values.set(key, body);
  }
  response.end("ok");
}).listen(Number(port), host);
