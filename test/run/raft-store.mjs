#!/usr/bin/env node
// A small Raft store: PUT, GET, DELETE /kv/KEY, POST /cas/KEY {from,to}. Followers pass writes on,
// and read their own copy at the leader's index. node raft-store.mjs NAME PORT DIR PEERS. BUGS=a,b
// switches defects on; each prints "FIRED name" when its wrong branch is first taken. ELECT_MS: the
// shortest election timeout. PREFER: the node that stands first. ASK_MS: how long a leader with
// "reads-without-quorum" waits for the others all the same. /block and /elect are hooks for scripts.
import { randomUUID } from "node:crypto";
import fs from "node:fs";
import http from "node:http";
import { setTimeout as sleep } from "node:timers/promises";

const [me, port, dir, list] = process.argv.slice(2),
  env = process.env;
const peers = Object.fromEntries(list.split(",").map((p) => p.split("="))),
  others = Object.keys(peers),
  QUORUM = ((others.length + 1) >> 1) + 1;
const bugs = new Set((env.BUGS ?? "").split(",")),
  fired = new Set(),
  say = (...a) => console.log(new Date().toISOString(), ...a);
const bug = (name, when = true) =>
  bugs.has(name) && when && (fired.has(name) || (fired.add(name), say("FIRED", name)), true);
const ELECT = Number(env.ELECT_MS ?? 700),
  COMPACT = Number(env.COMPACT ?? 1000),
  BEAT = 100,
  BATCH = Number(env.BATCH ?? 200),
  agent = new http.Agent({ keepAlive: true });
const SLOTS = 64,
  IDLE = 3000,
  BOOT = randomUUID().slice(0, 8);
let blocked = [];
const bodyOf = (s) =>
  new Promise((ok, no) => {
    const p = [];
    s.on("data", (d) => p.push(d))
      .on("end", () => ok(Buffer.concat(p).toString()))
      .on("error", no);
  });
const call = (node, path, body, ms = 500) =>
  new Promise((ok, no) => {
    if (blocked.includes(node) || blocked.includes(path)) {
      setTimeout(no, 20, new Error("blocked"));
      return;
    }
    const r = http.request(
      `http://${peers[node]}${path}`,
      { method: "POST", agent, headers: { from: me } },
      (s) =>
        bodyOf(s).then((t) => (s.statusCode === 200 ? ok(JSON.parse(t)) : no(new Error(t))), no),
    );
    const t = setTimeout(() => r.destroy(new Error("timeout")), ms);
    r.on("error", no)
      .on("close", () => clearTimeout(t))
      .end(JSON.stringify(body));
  });
const waiting = new Set(),
  wake = () => waiting.forEach((w) => w());
const until = (test, ms) =>
  test() ||
  new Promise((ok) => {
    const end = (v) => {
        waiting.delete(w);
        clearTimeout(t);
        ok(v);
      },
      w = () => test() && end(true),
      t = setTimeout(end, ms, false);
    waiting.add(w);
  });

let term = 0,
  vote = null,
  log = [],
  base = 0,
  baseTerm = 0,
  commit = 0,
  applied = 0,
  kv = new Map(),
  leader = null,
  heard = Date.now(),
  patience = 0;
let sessions = {},
  saving = false,
  changed = Date.now();
const last = () => base + log.length,
  termAt = (i) => (i === base ? baseTerm : log[i - base - 1]?.t),
  pending = new Map();
function save(name, text) {
  const fd = fs.openSync(`${dir}/new`, "w");
  fs.writeFileSync(fd, text);
  fs.fsyncSync(fd);
  fs.closeSync(fd);
  fs.renameSync(`${dir}/new`, `${dir}/${name}`);
  const d = fs.openSync(dir, "r");
  fs.fsyncSync(d);
  fs.closeSync(d);
}
const load = (name) =>
    fs.existsSync(`${dir}/${name}`) ? fs.readFileSync(`${dir}/${name}`, "utf8") : "",
  lines = (es) => es.map((e) => JSON.stringify(e) + "\n").join("");
const saveVote = () => save("vote", JSON.stringify({ term, vote }));
let wal;
const rewrite = () => {
  save("wal", lines(log));
  if (wal) fs.closeSync(wal);
  wal = fs.openSync(`${dir}/wal`, "a");
};
function append(es) {
  log.length = es[0].i - base - 1;
  log.push(...es);
  fs.appendFileSync(wal, lines(es));
  fs.fdatasyncSync(wal);
}
const snapshot = () => ({
  base: applied,
  baseTerm: termAt(applied),
  kv: [...kv],
  sessions: structuredClone(sessions),
});
function compact(s, onDisk = false) {
  if (!onDisk) save("snapshot", JSON.stringify(s));
  log = termAt(s.base) === s.baseTerm ? log.slice(s.base - base) : [];
  ({ base, baseTerm } = s);
  rewrite();
}
function checkpoint() {
  // copies the state now and writes it out later, off the path of the request
  if (saving) return;
  const s = snapshot();
  saving = true;
  setTimeout(() => {
    saving = false;
    if (s.base > base) {
      compact(
        bug("snapshot-mislabelled", applied > s.base)
          ? { ...s, base: applied, baseTerm: termAt(applied) }
          : s,
      );
    }
  }, 50);
}
if (load("vote")) ({ term, vote } = JSON.parse(load("vote")));
if (load("snapshot")) {
  const s = JSON.parse(load("snapshot"));
  ({ base, baseTerm, sessions } = s);
  kv = new Map(s.kv);
  commit = applied = base;
}
let forked = false;
for (const e of load("wal")
  .split("\n")
  .slice(0, -1)
  .map((l) => JSON.parse(l))) {
  if (e.i <= base) {
    log.length = 0;
    forked = e.i === base && e.t !== baseTerm;
    continue;
  }
  if (forked) continue;
  if (e.i > last() + 1) throw new Error(`missing log entry [last: ${last()}, next: ${e.i}]`);
  log.length = e.i - base - 1;
  log.push(e);
}
rewrite();
function execute(c) {
  const ok = !("from" in c) || (kv.get(c.k) ?? null) === c.from;
  if (ok && c.v === null) kv.delete(c.k);
  else if (ok) kv.set(c.k, c.v);
  return ok;
}
function once(c) {
  // a forwarded change carries its sender's session, its number, and the lowest number still
  // awaited
  if (!c.id) return execute(c);
  const { boot, from, n, low } = c.id,
    name =
      bug("session-survives-restart", from in sessions && sessions[from].boot !== boot) ||
      bugs.has("session-survives-restart")
        ? from
        : `${from}/${boot}`;
  const s = (sessions[name] ??= { boot, low: 0, done: {} });
  if (n < s.low) return true; // answered long ago
  s.done[n] ??= execute(c);
  s.low = Math.max(s.low, low);
  for (const old of Object.keys(s.done)) if (old < s.low) delete s.done[old];
  return s.done[n];
}
function advance(to) {
  for (commit = Math.max(commit, to); applied < commit; ) {
    const { t, c } = log[++applied - base - 1],
      ok = !c || once(c),
      p = pending.get(applied);
    changed = Date.now();
    if (p) {
      if (p.t === t) p.result = ok;
      else if (bug("ack-by-index")) p.result = true;
      else p.result = "lost";
    }
  }
  if (applied - base >= COMPACT) checkpoint();
  wake();
}
const rest = () => {
  heard = Date.now();
  patience = ELECT * (env.PREFER && env.PREFER !== me ? 2.5 + Math.random() : 1 + Math.random());
};
function see(t) {
  if (t > term) {
    if (leader === me) say("steps down");
    term = t;
    vote = leader = null;
    saveVote();
    wake();
  }
}
let match = {},
  round = 0,
  sent = 0,
  acked = {},
  first = 0,
  ticks = 0,
  ackTick = {};
const most = (own, of) =>
  [own, ...others.map((n) => of[n] ?? -Infinity)].sort((a, b) => b - a)[QUORUM - 1];
async function elect() {
  rest();
  const t = ++term;
  vote = me;
  leader = null;
  saveVote();
  let votes = 1;
  await Promise.all(
    others.map(async (n) => {
      const r = await call(n, "/vote", {
        t,
        from: me,
        last: last(),
        lastTerm: termAt(last()),
      }).catch(() => null);
      if (r) see(r.term);
      if (!r?.granted || term !== t || ++votes !== QUORUM) return;
      leader = me;
      match = {};
      acked = {};
      ackTick = {};
      say("LEADS", t);
      append([{ i: last() + 1, t }]);
      first = last();
      for (const o of others) void replicate(o, t);
      wake();
    }),
  );
}
async function replicate(node, t) {
  for (let has = last(); term === t; ) {
    const [r0, c0, k0] = [round, commit, ticks];
    sent = round;
    try {
      const r = await (has < base
        ? call(node, "/install", { t, from: me, s: snapshot() }, 3000)
        : call(node, "/append", {
            t,
            from: me,
            prev: has,
            prevTerm: termAt(has),
            entries: log.slice(has - base, has - base + BATCH),
            commit,
          }));
      see(r.term);
      if (term !== t) return;
      has = r.has;
      acked[node] = r0;
      ackTick[node] = k0;
      if (r.ok) {
        match[node] = has;
        const n = most(last(), match);
        if (n > commit && termAt(n) === t) advance(n);
      }
      wake();
      await until(() => term !== t || last() > has || round > r0 || commit > c0, BEAT);
    } catch {
      await sleep(50);
    }
  }
}
let busy = 0;
const admitted = (work) => async (m) => {
  // the leader works on at most SLOTS requests at once
  if (leader !== me) throw new Error("not the leader");
  if (busy >= SLOTS) throw new Error("too many requests");
  busy++;
  try {
    const r = await work(m);
    busy--;
    return r;
  } catch (e) {
    if (!bug("slots-leak")) busy--;
    throw e;
  }
};
async function propose(c) {
  const needless = () => !("from" in c) && !c.again && (kv.get(c.k) ?? null) === c.v; // changes nothing, so it needs no entry
  if (needless()) {
    if (!bug("no-op-unconfirmed")) await readIndex();
    if (needless()) return true;
  }
  if (leader !== me) throw new Error("not the leader");
  const i = last() + 1,
    p = { t: term };
  pending.set(i, p);
  append([{ i, t: term, c }]);
  wake();
  await until(() => "result" in p || (leader !== me && !bugs.has("ack-by-index")), 1500);
  if (pending.get(i) === p) pending.delete(i);
  if (typeof p.result !== "boolean") throw new Error("not committed in time");
  return p.result;
}
let asked = null;
async function readIndex() {
  const t = term;
  if (
    leader !== me ||
    (!bug("read-before-noop", commit < first) && !(await until(() => commit >= first, 1000)))
  ) {
    throw new Error("not the leader");
  }
  let index = commit;
  if (bug("reads-without-quorum")) {
    const r = ++round;
    if (env.ASK_MS) await until(() => most(r, acked) >= r, Number(env.ASK_MS));
    return index;
  }
  if (term === t && bug("reads-when-long-alone", (ticks - most(ticks, ackTick)) * 20 > 5000)) {
    return index;
  }
  const open = asked?.t === t && most(round, acked) < asked.r; // reads share a round of heartbeats that has not left yet
  if (open && bug("read-joins-old-round", asked.index < index)) index = asked.index;
  else if (!open || sent >= asked.r) asked = { t, r: ++round, index };
  const { r } = asked;
  wake();
  if (!(await until(() => term !== t || most(r, acked) >= r, 1000)) || term !== t) {
    throw new Error("no quorum");
  }
  return index;
}
async function atLeader(path, body, ms) {
  if (!(await until(() => leader !== null, 500))) throw new Error("no leader");
  if (leader === me) return RPC[path](body);
  return path === "/propose" ? forward(leader, body, ms) : call(leader, path, body, ms);
}
let serial = 0;
const awaited = new Set();
async function forward(to, c, ms) {
  // sends once more if the connection broke; once() drops the double
  const n = ++serial;
  awaited.add(n);
  const id = { from: me, boot: BOOT, n, low: Math.min(...awaited) };
  try {
    return await call(to, "/propose", { ...c, id }, ms).catch((e) =>
      e.code === "ECONNRESET"
        ? call(to, "/propose", { ...c, id, again: true }, ms)
        : Promise.reject(e),
    );
  } finally {
    awaited.delete(n);
  }
}
async function change(c) {
  try {
    return await atLeader("/propose", c, 1700);
  } catch (e) {
    const t = term;
    if (
      !bugs.has("retry-at-new-leader") ||
      !(await until(() => term > t && leader !== null, 1700)) ||
      !bug("retry-at-new-leader")
    ) {
      throw e;
    }
    return atLeader("/propose", c, 1700);
  }
}
const RPC = {
  "/propose": admitted(propose),
  "/index": admitted(readIndex),
  "/elect": async () => (await elect(), leader === me),
  "/block": (l) => (blocked = l),
  "/vote": (m) => {
    see(m.t);
    const covers = (t) => m.lastTerm > t || (m.lastTerm === t && m.last >= last());
    const fresh =
      covers(termAt(last())) ||
      bug("empty-log-has-no-term", m.t === term && covers(log.at(-1)?.t ?? 0));
    const granted = m.t === term && (vote ?? m.from) === m.from && fresh;
    if (granted) {
      vote = m.from;
      saveVote();
      rest();
    }
    return { term, granted };
  },
  "/append": (m) => {
    see(m.t);
    if (m.t < term) return { term };
    leader = m.from;
    rest();
    if (m.prev < base || termAt(m.prev) !== m.prevTerm) {
      return { term, has: m.prev < base ? base : Math.min(commit, m.prev - 1) };
    }
    const at = m.entries.findIndex((e) => termAt(e.i) !== e.t);
    if (at >= 0) append(m.entries.slice(at));
    const checked = m.prev + m.entries.length,
      upTo = Math.min(m.commit, last());
    advance(
      bug("commits-unchecked-tail", upTo > Math.max(checked, commit))
        ? upTo
        : Math.min(upTo, checked),
    );
    return { term, ok: true, has: m.prev + m.entries.length };
  },
  "/install": ({ t, from, s }) => {
    see(t);
    if (t < term) return { term };
    leader = from;
    rest();
    if (s.base > commit) {
      const next = new Map(s.kv);
      kv = bug(
        "snapshot-merged",
        [...kv.keys()].some((k) => !next.has(k)),
      )
        ? new Map([...kv, ...next])
        : next;
      sessions = s.sessions;
      compact({ ...s, kv: [...kv] }, bug("snapshot-not-saved"));
      commit = applied = base;
      wake();
    }
    return { term, ok: true, has: s.base };
  },
};
http
  .createServer(async (q, s) => {
    const reply = (status, value = null) => s.writeHead(status).end(JSON.stringify(value));
    try {
      const text = await bodyOf(q);
      if (blocked.includes(q.headers.from)) return reply(503, "blocked");
      if (RPC[q.url]) return reply(200, await RPC[q.url](JSON.parse(text)));
      if (q.url === "/status") return reply(200, { leader, term, leads: leader === me });
      let k = decodeURIComponent(q.url.replace(/^\/\w+\//, ""));
      if (bug("nfc-keys", k !== k.normalize("NFC"))) k = k.normalize("NFC");
      if (q.method === "POST") {
        const { from, to } = JSON.parse(text);
        return reply((await change({ k, from, v: to })) ? 200 : 409);
      }
      if (q.method !== "GET") {
        return (
          await change({ k, v: q.method === "DELETE" ? null : JSON.parse(text) }), reply(200)
        );
      }
      const index = await atLeader("/index", null, 1000);
      if (!(await until(() => applied >= index, 1000))) throw new Error("behind");
      return kv.has(k) ? reply(200, kv.get(k)) : reply(404);
    } catch (e) {
      return reply(503, e.message);
    }
  })
  .listen(Number(port));
rest();
setInterval(() => {
  ticks++;
  if (applied > base && Date.now() - changed > IDLE) checkpoint();
  if (leader !== me && Date.now() - heard > patience) void elect();
  else if (leader === me) rest();
}, 20);
