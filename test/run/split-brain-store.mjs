// A primary with backups that has split brain: the next node takes over after TAKEOVER_MS of silence,
// and a primary that is cut off goes on answering. Without a takeover the store is linearizable.
// node split-brain-store.mjs NAME PORT PEERS. PUT and GET /kv/KEY.
// BACKUPS=redirect: backups answer 307. Otherwise they pass requests on.
import http from "node:http";
import { text } from "node:stream/consumers";

const [name, port, peerList] = process.argv.slice(2);
const peers = Object.fromEntries(peerList.split(",").map((peer) => peer.split("=")));
const names = [...new Set([name, ...Object.keys(peers)])].sort((a, b) => a.localeCompare(b));
const takeoverMs = Number(process.env.TAKEOVER_MS ?? 700);
let state = { term: 1, primary: names[0], values: {} };
let heardAt = Infinity;

const post = (node, path, body) =>
  fetch(`http://${peers[node]}${path}`, {
    method: "POST",
    body: JSON.stringify(body),
    signal: AbortSignal.timeout(500),
  }).then((reply) => reply.json());

setInterval(() => {
  const successor = names[(names.indexOf(state.primary) + 1) % names.length];
  if (name === successor && Date.now() - heardAt > takeoverMs) {
    state = { ...state, term: state.term + 1, primary: name };
    console.log(`TOOK OVER in term ${state.term}`);
  }
  if (state.primary !== name) return;
  for (const node of names) if (node !== name) post(node, "/state", state).catch(() => {});
}, 100);

function execute({ method, key, body }) {
  if (state.primary !== name) return [503, "not the primary"];
  if (method === "GET") return key in state.values ? [200, state.values[key]] : [404, null];
  state.values[key] = body;
  return [200, null];
}

async function answer(incoming, outgoing) {
  const body = JSON.parse((await text(incoming)) || "null");
  if (incoming.url === "/execute") return [200, execute(body)];
  if (incoming.url === "/state") {
    if (body.term >= state.term) [state, heardAt] = [body, Date.now()];
    return [200, null];
  }

  const request = { method: incoming.method, key: incoming.url.slice("/kv/".length), body };
  if (state.primary === name) return execute(request);
  if (process.env.BACKUPS !== "redirect") return post(state.primary, "/execute", request);
  outgoing.setHeader("location", `http://${peers[state.primary]}${incoming.url}`);
  return [307, null];
}

http
  .createServer(async (incoming, outgoing) => {
    const [status, value] = await answer(incoming, outgoing).catch((error) => [503, error.message]);
    outgoing.writeHead(status).end(JSON.stringify(value));
  })
  .listen(Number(port));
