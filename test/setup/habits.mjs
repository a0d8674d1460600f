// A correct store: n1 has the data, and the others pass every request on. Variables give it the
// habits of other people's stores.
//   node habits.mjs NAME PORT ADDRESS-OF-N1     a node
//   node habits.mjs client ADDRESSES KEY [VALUE]   its client, which wants the addresses of all three nodes
// FOLDER: n1 appends its writes to a file there. SOCKET: the nodes talk through it. MISSING: the
// status for a missing key. ALONE: this node passes no reads on, and so never has a value. EARLY:
// so many writes come before the election.
import { appendFileSync, mkdirSync } from "node:fs";
import { createServer, request as send } from "node:http";
import { dirname } from "node:path";
import { text } from "node:stream/consumers";

const { FOLDER = process.env.TMPDIR, SOCKET, MISSING = "404", ALONE, EARLY = "0" } = process.env;
const [name, ...args] = process.argv.slice(2);
const data = new Map();
let writes = 0;

async function serve(request, response) {
  const { method, url } = request;
  const body = await text(request).catch(() => null);
  if (body === null) return;
  if (name !== "n1" && !(name === ALONE && method === "GET")) {
    send(`http://${args[1]}${url}`, { method, socketPath: SOCKET }, (reply) =>
      reply.pipe(response.writeHead(reply.statusCode)),
    )
      .on("error", (error) => response.writeHead(502).end(error.message))
      .end(body);
  } else if (method === "PUT" && ++writes <= Number(EARLY)) response.end("Hello.\nAsk me later.");
  else if (method === "PUT") {
    mkdirSync(FOLDER, { recursive: true });
    appendFileSync(`${FOLDER}/log`, `${url}\n`);
    data.set(url, body);
    response.end("OK");
  } else response.writeHead(data.has(url) ? 200 : Number(MISSING)).end(data.get(url) ?? "sorry");
}

if (name === "client") {
  const [addresses, key, body] = args;
  send(
    `http://${addresses.split(",")[2]}/${key}`,
    { method: body ? "PUT" : "GET" },
    async (reply) => {
      const answer = await text(reply);
      console.log(reply.statusCode === 404 ? "not found" : answer);
    },
  ).end(body);
} else {
  if (name === "n1" && SOCKET !== undefined) {
    mkdirSync(dirname(SOCKET), { recursive: true });
    createServer(serve).listen(SOCKET);
  }
  createServer(serve).listen(Number(args[0]));
}
