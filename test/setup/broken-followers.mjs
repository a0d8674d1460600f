// Every node should serve clients: followers forward to n1, and n1 copies its writes to them. Both
// are broken: requests between nodes go to a wrong path. So followers answer everything with 500,
// and hold no data.
import { appendFileSync, existsSync, readFileSync } from "node:fs";
import { createServer } from "node:http";
import { text } from "node:stream/consumers";

const [name, port, dir, ...peers] = process.argv.slice(2);
const file = `${dir}/log`;
const data = new Map(
  existsSync(file)
    ? readFileSync(file, "utf8")
        .split("\n")
        .map((line) => line.split(" "))
    : [],
);
const call = (peer) =>
  fetch(`http://${peer}/wrong`, { signal: AbortSignal.timeout(500) }).then(
    (r) => r.text(),
    () => {},
  );

createServer(async (request, response) => {
  const { method, url } = request;
  if (url === "/wrong") return response.writeHead(404).end();
  if (name !== "n1") return (await call(peers[0]), response.writeHead(500).end("internal error"));
  if (method === "GET") return response.writeHead(data.has(url) ? 200 : 404).end(data.get(url));
  const body = await text(request).catch(() => null);
  if (body === null) return response.destroy();
  appendFileSync(file, `${url} ${body}\n`);
  data.set(url, body);
  peers.forEach(call);
  return response.end("ok");
}).listen(port);
