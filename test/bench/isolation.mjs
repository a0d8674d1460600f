// Measures the CPU time to decide isolation levels. Each row is a new process.
//
//   node test/bench/isolation.mjs                 levels, from transactions in memory, then growth, from a file
//   node test/bench/isolation.mjs levels
//   node test/bench/isolation.mjs growth 10000 100000 1000000
import { spawnSync } from "node:child_process";
import {
  closeSync,
  mkdtempSync,
  openSync,
  rmSync,
  statSync,
  writeFileSync,
  writeSync,
} from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { fileURLToPath } from "node:url";

const self = fileURLToPath(import.meta.url);
const dist = (path) => import(`../../dist/checker/${path}.js`);

/**
 * Shapes of published histories. The CPU seconds of other checkers were measured on the same
 * machine while it was busy.
 */
const LEVELS = [
  [
    "monotonic atomic view (AWDIT: read committed)",
    "strong-session-monotonic-atomic-view",
    "AWDIT 0.67",
  ],
  ["read atomic", "strong-session-read-atomic", "AWDIT 1.1"],
  ["causal", "causal", "AWDIT 6.5"],
].map(([name, level, other]) => ({
  name,
  level,
  other,
  sessions: 50,
  txns: 100_000,
  ops: 10,
  keys: 10_000,
  store: "serial",
}));
LEVELS.push(
  {
    name: "serializable, BlindW-RW",
    level: "strong-session-serializable",
    other: "VeriStrong 13.3",
    sessions: 24,
    txns: 10_000,
    ops: 8,
    keys: 10_000,
    store: "serial",
  },
  {
    name: "snapshot isolation, PolySI general",
    level: "strong-session-snapshot-isolation",
    other: "VeriStrong 22.6",
    sessions: 25,
    txns: 10_000,
    ops: 8,
    keys: 10_000,
    store: "snapshots",
  },
  {
    name: "serializable, violated by snapshots",
    level: "strong-session-serializable",
    other: "",
    sessions: 25,
    txns: 10_000,
    ops: 8,
    keys: 10_000,
    store: "snapshots",
  },
);

const createRandom = (seed) => () => {
  seed = (seed + 0x6d2b79f5) | 0;
  let t = Math.imul(seed ^ (seed >>> 15), seed | 1);
  t ^= t + Math.imul(t ^ (t >>> 7), t | 61);
  return ((t ^ (t >>> 14)) >>> 0) / 4294967296;
};

/**
 * Transactions of registers in a store that executes them one by one, or with snapshot isolation.
 */
function registerEvents({ sessions, txns, ops, keys, store }) {
  const draw = createRandom(5);
  const events = [];
  const versions = Array.from({ length: keys }, () => [[0, null]]);
  const clients = Array.from({ length: sessions }, (_, process) => ({
    process,
    left: Math.floor(txns / sessions),
    step: 0,
    snapshot: 0,
    mops: [],
    type: "ok",
  }));
  let [clock, value] = [0, 0];
  const emit = (process, type, mops) =>
    events.push({
      index: events.length,
      time: events.length,
      process,
      type,
      f: "txn",
      value: mops,
    });
  const commit = (client) => {
    const isStale = ([f, key]) => f === "w" && versions[key].at(-1)[0] > client.snapshot;
    if (store === "snapshots" && client.mops.some(isStale)) return false;
    const at = store === "snapshots" ? client.snapshot : clock;
    const own = new Map();
    for (const mop of client.mops) {
      if (mop[0] === "w") own.set(mop[1], mop[2]);
      else {
        mop[2] = own.has(mop[1])
          ? own.get(mop[1])
          : versions[mop[1]].findLast(([since]) => since <= at)[1];
      }
    }
    clock++;
    for (const [key, written] of own) versions[key].push([clock, written]);
    return true;
  };
  while (clients.length > 0) {
    const at = Math.floor(draw() * clients.length);
    const client = clients[at];
    if (client.step === 0 && client.left-- === 0) clients.splice(at, 1);
    else if (client.step === 0) {
      client.mops = Array.from({ length: ops }, () => {
        const key = Math.floor(draw() * keys);
        return draw() < 0.5 ? ["r", key, null] : ["w", key, ++value];
      });
      emit(
        client.process,
        "invoke",
        client.mops.map((mop) => [...mop]),
      );
      client.snapshot = clock;
      client.step = 1;
    } else if (client.step === 1) {
      client.type = commit(client) ? "ok" : "fail";
      client.step = 2;
    } else {
      emit(client.process, client.type, client.mops);
      client.step = 0;
    }
  }
  return events;
}

/**
 * The committed transactions without their invocations, as the files of Plume and PolySI have them.
 */
const formatSessions = (events) =>
  events
    .filter(({ type }) => type === "ok")
    .map(({ process, type, f, value }) => JSON.stringify({ process, type, f, value }));

const cpuSeconds = () => (process.cpuUsage().user + process.cpuUsage().system) / 1e6;

/**
 * Runs in a child process. Reads a history, and then measures how long it takes to decide one
 * level.
 */
async function measureLevel(file, level) {
  const { readHistoryFile } = await import("../../dist/src/result/directory/history-file.js");
  const { separateWrites } = await dist("isolation/repeats");
  const { observe } = await dist("isolation/observed");
  const { decide } = await dist("isolation/decide");
  const { levelNamed } = await dist("isolation/levels");
  const read = await readHistoryFile(file, { workload: "rw-register" });
  if (!read.ok) throw new Error("not a history");
  const begin = cpuSeconds();
  const { committed } = observe(separateWrites(read.transactions));
  const prepared = cpuSeconds();
  const { kind } = decide(committed, levelNamed(level).level, 1e10);
  console.log(JSON.stringify({ kind, prepare: prepared - begin, decide: cpuSeconds() - prepared }));
}

/**
 * A strict serializable history: transactions take effect at one moment between invocation and
 * completion, 20 at a time.
 */
function generate(file, workload, txns) {
  const draw = createRandom(1);
  const [write, store, written] = [
    workload === "list-append" ? "append" : "w",
    new Map(),
    new Map(),
  ];
  const active = Array.from({ length: 10 }, (_, i) => i);
  let nextKey = 10;
  const transaction = () =>
    Array.from({ length: 1 + Math.floor(draw() * 4) }, () => {
      // Key i of ten is used twice as often as key i - 1. A key is replaced after 32 writes.
      const slot = Math.max(0, 9 + Math.floor(Math.log2(draw() + 2 ** -10)));
      if (draw() < 0.5) return ["r", active[slot], null];
      if ((written.get(active[slot]) ?? 0) >= 32) active[slot] = nextKey++;
      const value = (written.get(active[slot]) ?? 0) + 1;
      written.set(active[slot], value);
      return [write, active[slot], value];
    });
  const run = (mops) =>
    mops.map(([f, key, value]) => {
      const held = store.get(key) ?? null;
      if (f === "r") return [f, key, Array.isArray(held) ? [...held] : held];
      store.set(key, workload === "list-append" ? [...(held ?? []), value] : value);
      return [f, key, value];
    });
  const out = openSync(file, "w");
  let [lines, index, begun] = [[], 0, 0];
  const emit = (process, type, value) => {
    lines.push(JSON.stringify({ index, time: index * 40_000, process, type, f: "txn", value }));
    index++;
    if (lines.length < 20_000) return;
    writeSync(out, `${lines.join("\n")}\n`);
    lines = [];
  };
  const clients = Array.from({ length: 20 }, (_, process) => ({
    process,
    step: 0,
    mops: [],
    type: "ok",
  }));
  while (clients.length > 0) {
    const at = Math.floor(draw() * clients.length);
    const client = clients[at];
    if (client.step === 0 && begun === txns) {
      clients.splice(at, 1);
      continue;
    }
    if (client.step === 0) {
      begun++;
      client.mops = transaction();
      client.type = draw() < 0.01 ? "fail" : "ok";
      emit(client.process, "invoke", client.mops);
    } else if (client.step === 1 && client.type === "ok") client.mops = run(client.mops);
    else if (client.step === 2) emit(client.process, client.type, client.mops);
    client.step = (client.step + 1) % 3;
  }
  if (lines.length > 0) writeSync(out, `${lines.join("\n")}\n`);
  closeSync(out);
}

/** Runs in a child process. Executes the command, and writes its resource usage to stderr. */
async function command(file, workload) {
  process.on("exit", () => {
    console.error(
      JSON.stringify({
        seconds: cpuSeconds(),
        maxRssMb: Math.round(process.resourceUsage().maxRSS / 1024),
      }),
    );
  });
  process.argv = [process.argv[0], "kvtest", "check", file, "--workload", workload];
  await import("../../dist/src/cli/main.js");
}

const child = (...args) => {
  const { status, stdout, stderr } = spawnSync(process.execPath, [self, ...args], {
    encoding: "utf8",
  });
  if (status !== 0) throw new Error(stderr);
  return { stdout, stderr };
};

const row = (widths, cells) =>
  console.log(
    cells
      .map((cell, i) =>
        i === 0 ? String(cell).padEnd(widths[i]) : String(cell).padStart(widths[i]),
      )
      .join(""),
  );

/**
 * The median of five runs. Preparing includes the checks of single reads, and is needed once for
 * all levels.
 */
function levels() {
  const folder = mkdtempSync(join(tmpdir(), "kvtest-bench-"));
  const file = join(folder, "history.jsonl");
  const widths = [48, 12, 10, 10, 10, 18];
  row(widths, ["CPU s", "answer", "prepare", "decide", "together", "others"]);
  try {
    const untimed = LEVELS.slice(3, 5).map((shape) => ({
      ...shape,
      name: `${shape.name}, no times`,
    }));
    for (const shape of [...LEVELS, ...untimed]) {
      const events = registerEvents(shape);
      const lines = untimed.includes(shape)
        ? formatSessions(events)
        : events.map((event) => JSON.stringify(event));
      writeFileSync(file, lines.join("\n"));
      const runs = Array.from({ length: 5 }, () =>
        JSON.parse(child("--level", file, shape.level).stdout),
      );
      const { kind, prepare, decide } = runs.toSorted(
        (a, b) => a.prepare + a.decide - b.prepare - b.decide,
      )[2];
      const times = [prepare, decide, prepare + decide].map((seconds) => seconds.toFixed(2));
      row(widths, [shape.name, kind, ...times, shape.other]);
    }
  } finally {
    rmSync(folder, { recursive: true });
  }
}

/** CPU seconds and memory of Elle ccdee6f on Java 17 for similar files, including its start. */
const ELLE = {
  "list-append": { 10_000: "6.2 s 310 MB", 100_000: "24.8 s 1406 MB", 1_000_000: "150 s 6433 MB" },
  "rw-register": { 10_000: "4.8 s 288 MB", 100_000: "19.7 s 1910 MB" },
};

function growth(sizes) {
  const folder = mkdtempSync(join(tmpdir(), "kvtest-bench-"));
  const widths = [14, 14, 10, 10, 10, 12, 18];
  row(widths, ["workload", "transactions", "file MB", "CPU s", "peak MB", "us/txn", "Elle"]);
  try {
    for (const workload of ["list-append", "rw-register"]) {
      for (const txns of sizes) {
        const file = join(folder, `${txns}.jsonl`);
        generate(file, workload, txns);
        const { stdout, stderr } = child("--command", file, workload);
        if (!stdout.startsWith("VALID")) throw new Error(stdout);
        const { seconds, maxRssMb } = JSON.parse(stderr.trim().split("\n").at(-1));
        const size = (statSync(file).size / 1e6).toFixed(0);
        row(widths, [
          workload,
          txns,
          size,
          seconds.toFixed(2),
          maxRssMb,
          ((seconds * 1e6) / txns).toFixed(1),
          ELLE[workload][txns] ?? "",
        ]);
        rmSync(file);
      }
    }
  } finally {
    rmSync(folder, { recursive: true });
  }
}

const [mode, ...rest] = process.argv.slice(2);
if (mode === "--level") await measureLevel(...rest);
else if (mode === "--command") await command(...rest);
else if (mode === "levels") levels();
else if (mode === "growth") {
  growth(rest.length > 0 ? rest.map(Number) : [10_000, 100_000, 1_000_000]);
} else {
  levels();
  console.log();
  growth([10_000, 100_000, 1_000_000]);
}
