// A lease service: node lease-server.mjs HOST PORT DIRECTORY NAME PRIMARY n1 knows the holder, and
// writes a log. The others pass requests on to n1. LEASE_BUG=keep-first plants a bug.

import { appendFileSync, readFileSync, renameSync, writeFileSync } from "node:fs";
import { createServer } from "node:http";

const [host, port, directory, name, primary] = process.argv.slice(2);
const log = `${directory}/log`;
const readLog = () => readFileSync(log, { encoding: "utf8", flag: "a+" }).split("\n").slice(0, -1);
const recover = () => JSON.parse(readLog().at(-1) ?? "null");
let holder = recover();

function record(next) {
  appendFileSync(log, `${JSON.stringify(next)}\n`);
  return (holder = next);
}

const handlers = {
  holder: () => holder,
  acquire: (owner) => record(holder ?? owner),
  release: (owner) => record(holder === owner ? null : holder),
  compact() {
    const entries = readLog();
    const kept = process.env.LEASE_BUG === "keep-first" ? entries[0] : entries.at(-1);
    writeFileSync(`${log}.new`, `${kept ?? "null"}\n`);
    renameSync(`${log}.new`, log);
    holder = recover();
    return entries.length;
  },
};

async function handle(path) {
  if (name !== "n1") return (await fetch(`http://${primary}${path}`)).json();
  const [, operation, owner] = path.split("/");
  return handlers[operation](owner);
}

createServer((request, response) => {
  handle(request.url).then(
    (result) => response.end(JSON.stringify(result)),
    () => response.writeHead(503).end(),
  );
}).listen(Number(port), host);
