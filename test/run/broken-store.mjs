#!/usr/bin/env node
// A linearizable store (ABD: every operation uses a majority) with an HTTP interface. DEFECT
// switches on one defect; `broken-stores.ts` lists them. With EVENTUAL, nodes answer reads from
// their own state.
import { appendFileSync, existsSync, readFileSync, writeFileSync } from "node:fs";
import { createServer } from "node:http";
import { connect } from "node:net";
import { createInterface } from "node:readline";
import { text } from "node:stream/consumers";
import { setTimeout as sleep } from "node:timers/promises";
import { parseArgs } from "node:util";

const option = { type: "string" };
const {
  name,
  port,
  data,
  peers: list,
} = parseArgs({ options: { name: option, port: option, data: option, peers: option } }).values;
const has = (defect, node = name) => process.env.DEFECT === defect && name === node;
const isEventual =
  process.env.EVENTUAL !== undefined || has("never-catches-up") || has("repairs-only-at-restart");
const peers =
  has("never-joins", "n3") || list === "" ? [] : list.split(",").map((peer) => peer.split("=")[1]);
const log = `${data}/log`;
const isRestarted = existsSync(log);

function panic() {
  console.error("panic: index out of range");
  process.exit(2);
}
if (isRestarted && has("panics-at-restart")) panic();
if (isRestarted && has("panics-at-first-restart") && !existsSync(`${data}/again`)) {
  writeFileSync(`${data}/again`, "");
  panic();
}

/** Key -> [counter, writer, value]. */
const state = new Map();
const NOTHING = [0, "", null];
const isNewer = (a, b) => a[0] > b[0] || (a[0] === b[0] && a[1] > b[1]);
const lines =
  isRestarted && !has("forgets") ? readFileSync(log, "utf8").split("\n").slice(0, -1) : [];
if (has("loses-last-writes")) {
  // They must leave the file too, or a later restart would bring them back.
  lines.splice(-30);
  writeFileSync(log, lines.map((line) => `${line}\n`).join(""));
}
for (const line of lines) {
  const [key, entry] = JSON.parse(line);
  state.set(key, has("corrupts-at-restart") ? [entry[0], entry[1], entry[2] + 1] : entry);
}
appendFileSync(log, "");

const usedAt = new Map();
function load(key) {
  if (has("expires-keys") && Date.now() - usedAt.get(key) > 3000) state.delete(key);
  usedAt.set(key, Date.now());
  return state.get(key) ?? NOTHING;
}
function store(key, entry) {
  if (!isNewer(entry, load(key))) return null;
  appendFileSync(log, `${JSON.stringify([key, entry])}\n`);
  state.delete(key);
  state.set(key, entry);
  if (has("evicts-keys") && state.size > 20) state.delete(state.keys().next().value);
  return null;
}
const LOCAL = {
  load,
  store,
  merge: (entries) => entries.map(([key, entry]) => store(key, entry)).length,
};

/** Peers upgrade a connection to lines of JSON, which costs much less than HTTP. */
const sockets = new Map();
const pending = new Map();
let calls = 0;
const readLines = (socket, onLine) => {
  socket.setNoDelay().on("error", () => undefined);
  createInterface({ input: socket })
    .on("line", (line) => line.endsWith("]") && onLine(JSON.parse(line)))
    .on("error", () => undefined);
};
function call(peer, message) {
  if (sockets.get(peer)?.writable !== true) {
    const socket = connect(Number(peer.split(":")[1]), peer.split(":")[0]);
    socket.write(
      "GET /peer HTTP/1.1\r\nHost: peer\r\nConnection: upgrade\r\nUpgrade: lines\r\n\r\n",
    );
    readLines(socket, ([id, answer]) => pending.get(id)?.(answer));
    sockets.set(peer, socket);
  }
  const [id, socket] = [calls++, sockets.get(peer)];
  socket.write(`${JSON.stringify([id, Date.now() + TIMEOUT_MS, ...message])}\n`);
  return new Promise((resolve, reject) => {
    pending.set(id, resolve);
    setTimeout(reject, TIMEOUT_MS, NO_ANSWER);
  }).finally(() => pending.delete(id));
}
const TIMEOUT_MS = has("splits-its-brain") ? 100 : 600;
const NO_ANSWER = new Error("no answer");

let hasLostQuorum = false;
/** The answers of this node and of one other one, which is a majority of three. */
async function askMajority(f, ...args) {
  const own = LOCAL[f](...args);
  if (peers.length === 0) return [own];
  try {
    return [own, await Promise.any(peers.map((peer) => call(peer, [f, ...args])))];
  } catch (error) {
    hasLostQuorum = true;
    if (has("panics-without-quorum")) panic();
    if (has("splits-its-brain")) return [own];
    throw error;
  }
}
const findNewest = (entries) => entries.reduce((a, b) => (isNewer(b, a) ? b : a));

const cache = new Map();
async function read(key) {
  if (has("reads-nothing")) return null;
  if (isEventual) return load(key)[2];
  if (has("caches-reads") && Date.now() - cache.get(key)?.at < 300) return cache.get(key).value;
  const answers = await askMajority("load", key);
  const newest = findNewest(answers);
  if (answers.some((entry) => isNewer(newest, entry))) await askMajority("store", key, newest);
  cache.set(key, { at: Date.now(), value: newest[2] });
  return newest[2];
}

let [writes, writesOfRun] = [0, 0];
async function write(key, value) {
  writesOfRun += Number(!key.includes("probe"));
  const isReadOnly =
    (has("turns-read-only") && writesOfRun > 30) ||
    (has("read-only-after-restart") && isRestarted) ||
    (has("read-only-after-partition") && hasLostQuorum);
  if (isReadOnly) throw new Error("read-only");
  if (has("drops-one-write-in-100") && !key.includes("probe") && writesOfRun % 100 === 20) return;
  const [counter] = findNewest(await askMajority("load", key));
  // Concurrent writes may get the same counter. If the rest were equal too, each replica would keep
  // the one that it got first.
  await askMajority("store", key, [counter + 1, `${name} ${process.pid} ${++writes}`, value]);
}

const repairs = has("repairs-only-at-restart")
  ? isRestarted
  : isEventual && !has("never-catches-up");
if (repairs) for (const peer of peers) void keepRepairing(peer);

/**
 * Sends a peer what it has not confirmed, one batch at a time. The whole state at an interval would
 * swamp a busy machine.
 */
async function keepRepairing(peer) {
  const confirmed = new WeakSet();
  for (; ; await sleep(100)) {
    const batch = [...state].filter(([, entry]) => !confirmed.has(entry)).slice(0, 100);
    const isMerged =
      batch.length > 0 && (await call(peer, ["merge", batch]).catch(() => null)) !== null;
    if (isMerged) for (const [, entry] of batch) confirmed.add(entry);
  }
}

let served = 0;
const server = createServer(async (incoming, response) => {
  const reply = (status, value = null) => response.writeHead(status).end(JSON.stringify(value));
  try {
    const body = await text(incoming);
    if (incoming.url === "/health") return reply(200);
    // Requests before the run do not count.
    const isLate = (served += Number(!incoming.url.includes("probe"))) > 20;
    if (isLate && (has("all-panic") || has("one-panics", "n2"))) panic();
    if (isLate && has("exits-quietly", "n1")) process.exit(0);
    if (isLate && (has("all-hang") || has("one-hangs", "n3"))) return null;
    if (has("deadlocks-without-quorum") && hasLostQuorum) return null;
    if (
      (has("only-one-serves") && name !== "n1") ||
      (has("unreadable-after-restart") && isRestarted)
    ) {
      return reply(500);
    }
    const key = has("confuses-keys") ? incoming.url.slice(-1) : incoming.url.slice("/kv/".length);
    if (has("dies-of-large-values") && body.length > 10_000) panic();
    if (incoming.method === "PUT") return reply(200, await write(key, JSON.parse(body)));
    const value = await read(key);
    return reply(value === null ? 404 : 200, value);
  } catch (error) {
    return reply(503, error.message);
  }
});
server.on("upgrade", (_, socket, head) => {
  socket.unshift(head);
  readLines(socket, ([id, expires, f, ...args]) => {
    // What a partition held back for too long is lost, as if each request had its own connection.
    if (Date.now() < expires && !has("never-joins", "n3")) {
      socket.write(`${JSON.stringify([id, LOCAL[f](...args)])}\n`);
    }
  });
});
if (isRestarted && has("hangs-at-restart")) setInterval(() => undefined, 1000);
else if (isRestarted && has("restarts-slowly")) {
  setTimeout(() => server.listen(Number(port), "127.0.0.1"), 11_000);
} else server.listen(Number(port), "127.0.0.1");
