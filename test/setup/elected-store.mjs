// Correct: only the first node serves clients, and the others join it on its second port. The key
// is a member name of replies, and errors of the leader have status 200.
import { createServer } from "node:http";
import { text } from "node:stream/consumers";

const [host, port, secondPort, leader] = process.argv.slice(2);
if (leader !== undefined) await fetch(`http://${leader}`);
createServer((_, response) => response.end()).listen(secondPort, host);

const data = new Map();
function answer({ pathname, searchParams }, body) {
  if (pathname !== "/get" && pathname !== "/set") return [404, {}];
  if (leader !== undefined) return [500, { error: "not the leader" }];
  const { key = searchParams.get("key"), value } = JSON.parse(body || "{}");
  if (pathname === "/get") {
    return [200, data.has(key) ? { [key]: data.get(key) } : { error: "not found" }];
  }
  data.set(key, value);
  return [200, { status: "ok" }];
}

createServer(async (request, response) => {
  const [status, reply] = answer(
    new URL(request.url, "http://store"),
    await text(request).catch(() => ""),
  );
  response.writeHead(status).end(JSON.stringify(reply));
}).listen(port, host);
