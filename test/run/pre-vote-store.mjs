// A Raft key-value store (pre-vote, check-quorum, ReadIndex reads, chunked snapshots). Usage: node
// pre-vote-store.mjs NAME PORT DATADIR n2=host:port,n3=host:port BUGS=a,b switches defects on; each
// prints "FIRED name" when it is reached. Their models, and the situations that they need:
// - commits-stale-tail (Copycat 265): a deposed leader with unreplicated writes catches up from the
//   log.
// - ids-repeat (TiKV 4764): a node restarts soon after its first writes, and a write waits while it
//   replays them.
// - skips-timed-out-write (ArcadeDB 4790): a write at the leader commits after its timeout.
// - snapshot-in-memory (ZooKeeper 3642): a node restarts between a received snapshot and its own
//   next one.
// - transfer-resumes (LogCabin 174): a follower restarts between two chunks of a snapshot, within
//   one term.
// - forgets-vote (Zeebe 5356): a rival's request reaches the voter between the winner's first probe
//   and its first entry.
// - stale-entry-cache (CockroachDB 36353): a leader whose tail was overwritten leads again, while a
//   follower lacks those entries.
// - unknown-is-refused (ScyllaDB 7258): a leader steps down with a recent compare-and-set in
//   flight.

import { randomBytes } from "node:crypto";
import fs from "node:fs";
import http from "node:http";

const [me, port, dir, peerList = ""] = process.argv.slice(2);
const HEARTBEAT = 100,
  ELECTION = 600,
  QUORUM_TIMEOUT = 2000,
  REQUEST_TIMEOUT = 1000,
  LINK_TIMEOUT = 1500;
const SNAPSHOT_EVERY = 1000,
  TRAILING = 200,
  CHUNK = 8192,
  BATCH_BYTES = 256 * 1024;
const now = () => performance.now();
const peers = peerList
  .split(",")
  .filter(Boolean)
  .map((text) => {
    const [, name, host, port] = text.match(/^(.+)=(.+):(\d+)$/);
    return { name, host, port, outbox: [], socket: null };
  });
const peerNamed = (name) => peers.find((p) => p.name === name);
const majority = ((peers.length + 1) >> 1) + 1;
const quorumValue = (own, field) =>
  [own, ...peers.map((p) => p[field])].sort((a, b) => b - a)[majority - 1];

const bugs = new Set((process.env.BUGS ?? "").split(",")),
  reported = new Set();
const bug = (name) => bugs.has(name);
function fired(name) {
  if (!reported.has(name)) fs.writeSync(1, `FIRED ${name}\n`);
  reported.add(name);
}

// ---- State and storage ----
let term = 0,
  votedFor = null,
  role = "follower",
  leader = null,
  votes,
  forgottenVote;
let leaderSeen = -Infinity,
  electionAt = 0;
let base = { index: 0, term: 0 },
  log = []; // entries { index, term, cmd } after base
let snapshot = { index: 0, term: 0, text: "[]" },
  incoming = null;
let data = new Map(),
  applied = 0; // entries are applied as soon as they are known committed
let logFd,
  unwritten = "";
const wireCache = new Map(); // index -> encoded command
const lastIndex = () => base.index + log.length;
const entryAt = (i) => log[i - base.index - 1];
const termAt = (i) => (i === base.index ? base.term : entryAt(i)?.term);
const line = (value) => JSON.stringify(value) + "\n";
const readRecords = (name) =>
  !fs.existsSync(`${dir}/${name}`)
    ? []
    : // a torn last line is dropped
      fs
        .readFileSync(`${dir}/${name}`, "utf8")
        .split("\n")
        .slice(0, -1)
        .map((s) => JSON.parse(s));

function replaceFile(name, records) {
  fs.writeFileSync(`${dir}/tmp`, records.map(line).join(""), { flush: true });
  fs.renameSync(`${dir}/tmp`, `${dir}/${name}`);
  const fd = fs.openSync(dir, "r");
  fs.fsyncSync(fd);
  fs.closeSync(fd);
}
const saveVote = () => replaceFile("vote", [{ term, votedFor }]);
function rewriteLog() {
  replaceFile("log", [base, ...log]);
  if (logFd) fs.closeSync(logFd);
  logFd = fs.openSync(`${dir}/log`, "a");
  unwritten = "";
}
function append(entry) {
  // supersedes everything from entry.index on
  if (entry.index <= lastIndex()) {
    log.length = entry.index - base.index - 1;
    if (!bug("stale-entry-cache")) wireCache.clear();
  }
  log.push(entry);
  unwritten += line(entry);
}
function restore(snap) {
  snapshot = snap;
  data = new Map(JSON.parse(snap.text));
  applied = snap.index;
  wireCache.clear();
  if (bug("snapshot-in-memory") && base.index > snap.index) {
    fired("snapshot-in-memory");
    applied = base.index;
    snapshot = { ...base, text: snap.text };
  } else if (termAt(snap.index) !== snap.term) {
    base = { index: snap.index, term: snap.term };
    log = [];
  }
  rewriteLog();
}
function compact() {
  snapshot = { index: applied, term: termAt(applied), text: JSON.stringify([...data]) };
  replaceFile("snapshot", [snapshot]);
  const index = applied - TRAILING;
  [base, log] = [{ index, term: termAt(index) }, log.slice(index - base.index)];
  for (const i of wireCache.keys()) if (i <= index) wireCache.delete(i);
  rewriteLog();
}
function recover() {
  fs.mkdirSync(dir, { recursive: true });
  for (const saved of readRecords("vote")) ({ term, votedFor } = saved);
  const [header, ...entries] = readRecords("log");
  base = header ?? base;
  entries.forEach(append);
  restore(readRecords("snapshot")[0] ?? snapshot);
}

// ---- Client requests and the state machine (keys and values are latin1 byte strings) ----
const boot = randomBytes(6).toString("base64url");
const pending = new Map(),
  abandoned = new Set(),
  refused = new Set();
let writeCount = 0,
  readCount = 0;

function submit(cmd, res) {
  if (cmd.op === "get") cmd.id = `${boot}r${++readCount}`;
  else if (bug("ids-repeat")) Object.assign(cmd, { id: `${me}w${++writeCount}`, boot });
  else cmd.id = `${boot}w${++writeCount}`;
  pending.set(cmd.id, {
    cmd,
    res,
    deadline: now() + REQUEST_TIMEOUT,
    sentTo: null,
    readIndex: Infinity,
  });
  wake();
}
function answer(id, status, body = "") {
  const request = pending.get(id);
  if (!request) return;
  pending.delete(id);
  request.res.statusCode = status;
  request.res.end(body, "latin1");
}
function execute({ op, key, value, from }) {
  if (op === "cas" && data.get(key) !== from) return 409;
  if (op === "delete") data.delete(key);
  else data.set(key, value);
  return 200;
}
function commitThrough(index) {
  while (applied < index) {
    const { cmd } = entryAt(++applied);
    if (!cmd) continue;
    if (abandoned.delete(cmd.id)) {
      const old = data.get(cmd.key);
      if (old !== cmd.value && (cmd.op !== "cas" || old === cmd.from)) {
        fired("skips-timed-out-write");
      }
      continue;
    }
    const status = execute(cmd);
    if (refused.delete(cmd.id) && status === 200) fired("unknown-is-refused");
    if (bug("ids-repeat") && pending.has(cmd.id) && cmd.boot !== boot) fired("ids-repeat");
    answer(cmd.id, status);
  }
  if (applied - snapshot.index >= SNAPSHOT_EVERY) compact();
}
function dispatchRequests() {
  // each request is handed to a leader at most once
  if (!leader || (leader !== me && !peerNamed(leader).socket)) return;
  const writes = [],
    ids = [];
  for (const [id, request] of pending) {
    if (request.sentTo) continue;
    request.sentTo = leader;
    if (request.cmd.op === "get") ids.push(id);
    else writes.push(request.cmd);
  }
  if (writes.length || ids.length) send(peerNamed(leader), { type: "requests", writes, ids });
}

// ---- Elections ----
let round = 0,
  reads = [],
  termStart = 0;
const resetElection = () => {
  electionAt = now() + ELECTION * (1 + Math.random());
};

function becomeFollower(newTerm) {
  if (role === "leader") {
    resetElection();
    for (const [id, { cmd, sentTo }] of pending) {
      if (sentTo !== me) continue;
      if (bug("unknown-is-refused") && cmd.op === "cas") {
        refused.add(id);
        answer(id, 409);
      } else answer(id, 503);
    }
  }
  role = "follower";
  leader = null;
  reads = [];
  if (newTerm > term) {
    term = newTerm;
    votedFor = null;
    saveVote();
  }
}
function follow(p) {
  if (role !== "follower") becomeFollower(term);
  if (bug("forgets-vote") && leader !== p.name && votedFor) {
    forgottenVote = term;
    votedFor = null;
  }
  leader = p.name;
  leaderSeen = now();
  resetElection();
}
function campaign(pre) {
  role = pre ? "precandidate" : "candidate";
  leader = null;
  votes = new Set();
  if (!pre) {
    term++;
    votedFor = me;
    saveVote();
  }
  resetElection();
  const ask = { type: pre ? "prevote" : "vote", last: lastIndex(), lastTerm: termAt(lastIndex()) };
  for (const p of peers) send(p, ask);
  countVote(me);
}
function countVote(name) {
  if (votes.add(name).size < majority) return;
  if (role === "precandidate") return campaign(false);
  role = "leader";
  leader = me;
  termStart = lastIndex() + 1;
  console.log(`leader in term ${term}`);
  for (const p of peers) {
    Object.assign(p, {
      next: termStart,
      match: -1,
      attempt: 0,
      round: 0,
      heard: now(),
      sentAt: -Infinity,
      transfer: null,
    });
  }
  propose(null);
}
const upToDate = (m) => (m.lastTerm - termAt(lastIndex()) || m.last - lastIndex()) >= 0;

// ---- Replication: one batch in flight per follower; empty appends probe and detect loss ----
function propose(cmd) {
  append({ index: lastIndex() + 1, term, cmd });
  wireCache.set(lastIndex(), JSON.stringify(cmd));
}
function encodedCommand(i) {
  const text = wireCache.get(i) ?? JSON.stringify(entryAt(i).cmd);
  if (bug("stale-entry-cache") && text !== JSON.stringify(entryAt(i).cmd)) {
    fired("stale-entry-cache");
  }
  return text;
}
function replicate(p) {
  const due = now() - p.sentAt >= HEARTBEAT;
  if (p.next <= base.index) {
    if (!due) return;
    if (!p.transfer?.offset) p.transfer = { snap: snapshot, offset: 0 };
    const { snap, offset } = p.transfer;
    send(p, {
      type: "chunk",
      index: snap.index,
      lastTerm: snap.term,
      offset,
      text: snap.text.slice(offset, offset + CHUNK),
      size: snap.text.length,
    });
  } else {
    const prev = p.next - 1,
      entries = [];
    for (
      let bytes = 0;
      p.match === prev && p.next <= lastIndex() && bytes < BATCH_BYTES;
      p.next++
    ) {
      const text = encodedCommand(p.next);
      entries.push([termAt(p.next), text]);
      bytes += text.length;
    }
    if (!due && !entries.length && p.sentRound === round && p.sentCommit === applied) return;
    const quiet = !due && !entries.length && p.sentRound === round; // only news of a commit
    send(p, {
      type: "append",
      prev,
      prevTerm: termAt(prev),
      entries,
      commit: applied,
      round,
      attempt: p.attempt,
      quiet,
      termStart,
    });
    p.sentRound = round;
    p.sentCommit = applied;
    if (quiet) return;
  }
  p.sentAt = now();
}

const handlers = {
  prevote(p, m) {
    if (role !== "leader" && now() - leaderSeen >= ELECTION && upToDate(m)) {
      send(p, { type: "prevoted", asked: m.term });
    }
  },
  prevoted(p, m) {
    if (role === "precandidate" && m.asked === term) countVote(p.name);
  },
  vote(p, m) {
    if ((votedFor && votedFor !== p.name) || !upToDate(m)) return;
    if (forgottenVote === term) fired("forgets-vote");
    votedFor = p.name;
    saveVote();
    resetElection();
    send(p, { type: "voted" });
  },
  voted(p) {
    if (role === "candidate") countVote(p.name);
  },
  newerTerm() {},
  requests(p, m) {
    if (role !== "leader") return;
    m.writes.forEach(propose);
    if (m.ids.length) {
      reads.push({ p, ids: m.ids, round: ++round, index: Math.max(applied, termStart) });
    }
  },
  readable(p, m) {
    for (const id of m.ids) if (pending.has(id)) pending.get(id).readIndex = m.index;
  },
  append(p, m) {
    follow(p);
    const reply = (ok, index) =>
      m.quiet || send(p, { type: "appended", ok, index, round: m.round, attempt: m.attempt });
    if (m.prev > lastIndex()) return reply(false, lastIndex());
    if (m.prev >= base.index && termAt(m.prev) !== m.prevTerm) {
      return reply(false, Math.min(applied, m.prev - 1));
    }
    let index = m.prev;
    for (const [entryTerm, text] of m.entries) {
      if (++index <= base.index || termAt(index) === entryTerm) continue;
      if (bug("commits-stale-tail") && index <= applied) fired("commits-stale-tail");
      append({ index, term: entryTerm, cmd: JSON.parse(text) });
    }
    commitThrough(Math.min(m.commit, bug("commits-stale-tail") ? lastIndex() : index));
    if (bug("commits-stale-tail") && applied >= m.termStart && termAt(applied) < term) {
      fired("commits-stale-tail");
    }
    return reply(true, index);
  },
  appended(p, m) {
    if (role !== "leader") return;
    p.heard = now();
    p.round = Math.max(p.round, m.round);
    if (m.ok) {
      p.match = Math.max(p.match, m.index);
      p.next = Math.max(p.next, p.match + 1);
    } else if (m.attempt === p.attempt) {
      p.attempt++;
      p.next = Math.max(p.match, m.index) + 1;
      p.sentAt = -Infinity;
    }
  },
  chunk(p, m) {
    follow(p);
    if (m.index > applied) {
      const id = `${term}/${m.index}`;
      if (incoming?.id !== id) incoming = { id, text: "" };
      if (bug("transfer-resumes") && m.offset > incoming.text.length) {
        fired("transfer-resumes");
        throw new Error("snapshot chunk beyond the bytes received");
      }
      if (m.offset === incoming.text.length) incoming.text += m.text;
      if (incoming.text.length < m.size) {
        return send(p, { type: "chunked", index: m.index, offset: incoming.text.length });
      }
      const snap = { index: m.index, term: m.lastTerm, text: incoming.text };
      incoming = null;
      if (!bug("snapshot-in-memory")) replaceFile("snapshot", [snap]);
      restore(snap);
    }
    send(p, { type: "chunked", index: m.index, done: true });
  },
  chunked(p, m) {
    if (role !== "leader") return;
    p.heard = now();
    if (p.transfer?.snap.index !== m.index || p.transfer.offset === m.offset) return;
    p.sentAt = -Infinity;
    if (!m.done) {
      p.transfer.offset = m.offset;
      return;
    }
    p.transfer = null;
    p.match = Math.max(p.match, m.index);
    p.next = p.match + 1;
  },
};
function receive(p, m) {
  if (m.term > term && m.type !== "prevote") becomeFollower(m.term);
  if (m.term < term) {
    if (m.type !== "prevoted") return send(p, { type: "newerTerm" });
  }
  handlers[m.type](p, m);
}

// ---- Main loop: no message leaves before the log is on disk ----
let awake = false;
function wake() {
  if (!awake) {
    awake = true;
    setImmediate(step);
  }
}
function send(p, m) {
  // no peer means this node
  m.term = term;
  if (p) p.outbox.push(m);
  else handlers[m.type](p, m);
}
function step() {
  awake = false;
  dispatchRequests();
  if (unwritten) {
    fs.writeFileSync(logFd, unwritten);
    fs.fdatasyncSync(logFd);
    unwritten = "";
  }
  if (role === "leader") {
    const stored = quorumValue(lastIndex(), "match"),
      confirmed = quorumValue(round, "round");
    if (stored >= termStart) commitThrough(stored);
    while (reads[0]?.round <= confirmed) {
      const { p, ids, index } = reads.shift();
      send(p, { type: "readable", ids, index });
    }
    peers.forEach(replicate);
  }
  for (const [id, { cmd, readIndex }] of pending) {
    if (readIndex <= applied) answer(id, data.has(cmd.key) ? 200 : 404, data.get(cmd.key));
  }
  for (const p of peers) {
    if (p.outbox.length && p.socket?.writableLength < 8e6) {
      p.socket.write(p.outbox.map(line).join(""));
    }
    p.outbox = [];
  }
}
function tick() {
  for (const [id, request] of pending) {
    if (request.deadline > now()) break;
    if (bug("skips-timed-out-write") && request.sentTo === me && request.cmd.op !== "get") {
      abandoned.add(id);
    }
    answer(id, 503);
  }
  if (role !== "leader") {
    if (now() >= electionAt) campaign(true);
  } else if (now() - quorumValue(now(), "heard") > QUORUM_TIMEOUT) becomeFollower(term);
  wake();
}

// ---- Network: one upgraded connection per direction; the receiver sends only keep-alives ----
function connect(p) {
  const req = http.request({
    host: p.host,
    port: p.port,
    path: `/peer/${me}`,
    agent: false,
    headers: { connection: "upgrade", upgrade: "raft" },
  });
  const watchdog = setTimeout(drop, LINK_TIMEOUT);
  let dropped = false;
  function drop() {
    if (dropped) return;
    dropped = true;
    clearTimeout(watchdog);
    (p.socket ?? req).destroy();
    p.socket = null;
    setTimeout(connect, 100, p);
  }
  req
    .on("error", drop)
    .on("upgrade", (_, socket) => {
      p.socket = socket
        .setNoDelay()
        .on("error", drop)
        .on("close", drop)
        .on("data", () => watchdog.refresh());
      watchdog.refresh();
    })
    .end();
}
function accept(req, socket) {
  const p = peerNamed(req.url.slice("/peer/".length));
  socket.on("error", () => {}).on("end", () => socket.destroy());
  if (!p) {
    socket.destroy();
    return;
  }
  socket.write("HTTP/1.1 101 Switching Protocols\r\nConnection: upgrade\r\nUpgrade: raft\r\n\r\n");
  socket.setTimeout(10000, () => socket.destroy());
  const decoder = new TextDecoder();
  let rest = "",
    ackedAt = 0;
  socket.on("data", (bytes) => {
    if (now() - ackedAt > 200) {
      ackedAt = now();
      socket.write("\n");
    }
    const lines = decoder.decode(bytes, { stream: true }).split("\n");
    lines[0] = rest + lines[0];
    rest = lines.pop();
    for (const text of lines) if (text) receive(p, JSON.parse(text));
    wake();
  });
}
function parseCommand(req, body) {
  const [, kind, path] = req.url.match(/^\/(kv|cas)\/([^?]*)/);
  const key = path.replace(/%([0-9a-f]{2})/gi, (_, hex) => String.fromCharCode(parseInt(hex, 16)));
  const jsonBytes = (value) => Buffer.from(JSON.stringify(value)).toString("latin1");
  switch (`${req.method} ${kind}`) {
    case "GET kv":
      return { op: "get", key };
    case "PUT kv":
      return { op: "put", key, value: body.toString("latin1") };
    case "DELETE kv":
      return { op: "delete", key };
    case "POST cas": {
      const { from, to } = JSON.parse(body);
      return { op: "cas", key, from: jsonBytes(from), value: jsonBytes(to) };
    }
    default:
      throw new Error("bad request");
  }
}
function serve(req, res) {
  if (req.url === "/status") {
    res.end(line({ role, term, leader, applied }));
    return;
  }
  const parts = [];
  req
    .on("data", (part) => parts.push(part))
    .on("end", () => {
      try {
        submit(parseCommand(req, Buffer.concat(parts)), res);
      } catch {
        res.writeHead(400).end();
      }
    });
}

recover();
resetElection();
http
  .createServer({ keepAliveTimeout: 120000 }, serve)
  .on("upgrade", accept)
  .listen(Number(port), "0.0.0.0");
peers.forEach(connect);
setInterval(tick, 25);
setInterval(() => peers.forEach((p) => p.socket?.write("\n")), 250);
