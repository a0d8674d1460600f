// A store for the actions of operators: node operated-store.mjs HOST PORT DIRECTORY NAME PRIMARY
// n1 keeps a log, and the other nodes pass all requests on to it. POST /compact rewrites the log.
// VERSION=1 calls the field of a value "v". BUG switches a defect on.

import { once } from "node:events";
import * as fs from "node:fs";
import { createServer, request } from "node:http";
import { text } from "node:stream/consumers";

const [host, port, directory, name, primary] = process.argv.slice(2);
const { BUG, VERSION } = process.env;
const file = `${directory}/log`;
const timerMs = { "syncs-on-a-timer": 200, "syncs-on-a-quick-timer": 1 }[BUG];
const syncsAtOnce = BUG !== "never-syncs" && timerMs === undefined;
const values = new Map();

const format = ([key, value]) =>
  `${JSON.stringify({ key, [VERSION === "1" ? "v" : "value"]: value })}\n`;

function rewrite(entries) {
  fs.writeFileSync(`${file}.new`, entries.map(format).join(""), { flush: BUG !== "only-renames" });
  fs.renameSync(`${file}.new`, file);
}

for (const line of fs
  .readFileSync(file, { encoding: "utf8", flag: "a+" })
  .split("\n")
  .slice(0, -1)) {
  const { key, v, value = v } = JSON.parse(line);
  const isIgnored = BUG === "ignores-old-format" && VERSION !== "1" && v !== undefined;
  if (!isIgnored) values.set(key, value);
}
rewrite([...values]);

if (timerMs !== undefined) {
  const log = fs.openSync(file);
  setInterval(() => fs.fdatasyncSync(log), timerMs);
}

async function handle(method, path, body) {
  if (name !== "n1") {
    const sent = request(`http://${primary}${path}`, { method, signal: AbortSignal.timeout(1000) });
    // An error after the headers also fails the reading of the body.
    sent.on("error", () => {});
    const [response] = await once(sent.end(body), "response");
    return [response.statusCode, await text(response)];
  }
  if (method === "GET") return values.has(path) ? [200, values.get(path)] : [404, "no such key"];

  if (method === "PUT") {
    values.set(path, body);
    if (BUG === "only-renames") rewrite([...values]);
    else fs.appendFileSync(file, format([path, body]), { flush: syncsAtOnce });
  } else if (path === "/compact") {
    rewrite(BUG === "compacts-to-nothing" ? [] : [...values]);
  } else if (path === "/defragment") {
    return [200, '{"success":false}'];
  } else {
    return [404, "no such action"];
  }
  return [200, "ok"];
}

createServer((incoming, response) => {
  void text(incoming)
    .then((body) => handle(incoming.method, incoming.url, body))
    .catch(() => [503, "no answer from n1"])
    .then(([status, body]) => response.writeHead(status).end(body));
}).listen(Number(port), host);
