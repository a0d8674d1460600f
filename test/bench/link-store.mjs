// Measures the overhead of links for real stores: clients use one cluster with links and one
// without (`--network direct`) in alternating rounds. First they send operations as fast as
// possible, and then at half of that rate, to measure the link without waiting for the processor.
// Run it after a build, on a quiet machine:
//
//   node test/bench/link-store.mjs [milliseconds per round] [rounds]
//
// An operation of the reference store uses several links, because its replicas also communicate
// through links. An external database (redis, etcd) is a single process here, and only its clients
// use a link.

import { spawn, spawnSync } from "node:child_process";
import { once } from "node:events";
import { mkdtempSync, readFileSync, rmSync } from "node:fs";
import { Agent, request } from "node:http";
import { connect, createServer } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { CLIENTS, openLinks } from "../../dist/nemesis/index.js";
import { configureStore } from "../../dist/src/store/reference/settings.js";
import { startReferenceCluster } from "../../dist/src/store/reference/start-cluster.js";

const [roundMs = 2_000, rounds = 5] = process.argv.slice(2).map(Number);
const KEYS = 10;
const scratch = mkdtempSync(join(tmpdir(), "kvtest-bench-"));

const quantile = (sorted, q) =>
  sorted[Math.min(sorted.length - 1, Math.floor(q * sorted.length))] ?? Number.NaN;
const median = (list) => list.toSorted((a, b) => a - b)[Math.floor(list.length / 2)];

/** User and system time of a process, in microseconds. */
function cpuUsOf(pid) {
  const stat = readFileSync(`/proc/${pid}/stat`, "utf8");
  const fields = stat.slice(stat.lastIndexOf(")") + 2).split(" ");
  return (Number(fields[11]) + Number(fields[12])) * 10_000;
}

/**
 * `dial()` opens a client, and its `act(n)` executes the nth operation. `pids` are the processes of
 * the store. `rate` is the number of operations of all clients per second; null: no limit.
 */
async function round({ dial, pids }, clients, rate) {
  const opened = await Promise.all(Array.from({ length: clients }, (_, client) => dial(client)));
  const latenciesMs = [];
  const own = process.cpuUsage();
  const before = pids.reduce((sum, pid) => sum + cpuUsOf(pid), 0);
  const begin = performance.now();
  const end = begin + roundMs;
  await Promise.all(
    opened.map(async ({ act }, client) => {
      const everyMs = rate === null ? 0 : (1_000 * clients) / rate;
      for (let n = 0; performance.now() < end; n++) {
        const waitMs = begin + everyMs * (n + client / clients) - performance.now();
        if (waitMs > 0) await new Promise((resolve) => setTimeout(resolve, waitMs));
        const startMs = performance.now();
        await act(n);
        latenciesMs.push(performance.now() - startMs);
      }
    }),
  );
  const wallMs = performance.now() - begin;
  const used = process.cpuUsage(own);
  const after = pids.reduce((sum, pid) => sum + cpuUsOf(pid), 0);
  for (const { close } of opened) close();
  latenciesMs.sort((a, b) => a - b);
  return {
    rate: (latenciesMs.length / wallMs) * 1_000,
    p50: quantile(latenciesMs, 0.5),
    p99: quantile(latenciesMs, 0.99),
    cpuUs: (used.user + used.system + after - before) / latenciesMs.length,
  };
}

async function compare(title, targets, clients) {
  for (const target of Object.values(targets)) await round(target, clients, null);
  const rate = await compareAt(title, targets, clients, null);
  await compareAt("  at half of that rate", targets, clients, rate / 2);
}

/** Returns the direct rate. */
async function compareAt(title, targets, clients, rate) {
  const names = Object.keys(targets);
  const results = Object.fromEntries(names.map((target) => [target, []]));
  for (let i = 0; i < rounds; i++) {
    for (const target of names) results[target].push(await round(targets[target], clients, rate));
  }
  const of = (target, name) => median(results[target].map((result) => result[name]));
  for (const target of names.slice(1)) {
    const both = (name, digits) =>
      `${of("direct", name).toFixed(digits)} ${of(target, name).toFixed(digits)}`;
    console.log(
      `${title.padEnd(44)} ${String(clients).padStart(3)} clients, ${target.padEnd(19)} ops/s ${both("rate", 0)} (x${(of(target, "rate") / of("direct", "rate")).toFixed(2)})  ` +
        `p50 ${both("p50", 2)}  p99 ${both("p99", 2)} (${(of(target, "p99") - of("direct", "p99")).toFixed(2)} ms more)  us CPU per operation ${both("cpuUs", 0)}`,
    );
  }
  return of("direct", "rate");
}

async function measureReferenceStore(flags, clientCounts) {
  const problems = [];
  const { nodes, protocol } = configureStore(flags, {}, problems);
  if (problems.length > 0) throw new Error(problems.join("\n"));
  const clusters = {};
  const targets = {};
  try {
    for (const [target, network] of /** @type {const} */ ([
      ["direct", "direct"],
      ["linked", "proxies"],
    ])) {
      const dir = mkdtempSync(join(scratch, `${target}-`));
      const cluster = await startReferenceCluster({
        nodes,
        protocol,
        fsync: true,
        seed: 1,
        dir,
        network,
        recordMessages: true,
      });
      clusters[target] = cluster;
      const home = (client) =>
        protocol.mode === "leader" ? nodes[0] : nodes[client % nodes.length];
      targets[target] = {
        pids: cluster.nodes.map(({ pid }) => pid),
        async dial(client) {
          const at = await cluster.dial(home(client), 2_000);
          if (at.kind !== "open") throw new Error(at.why);
          return {
            act: (n) => {
              const key = `k${(client + n) % KEYS}`;
              return at.connection.request(
                n % 2 === 0 ? { op: "read", key } : { op: "write", key, value: n },
                5_000,
              );
            },
            close: () => at.connection.close(),
          };
        },
      };
    }
    for (const clients of clientCounts) {
      await compare(`reference store, ${nodes.length} nodes, ${protocol.mode}`, targets, clients);
    }
  } finally {
    for (const cluster of Object.values(clusters)) await cluster.stop();
  }
}

async function freePort() {
  const server = createServer().listen(0, "127.0.0.1");
  await once(server, "listening");
  const { port } = /** @type {import("node:net").AddressInfo} */ (server.address());
  await new Promise((resolve) => void server.close(resolve));
  return port;
}

const isInstalled = (program) => spawnSync("sh", ["-c", `command -v ${program}`]).status === 0;

/** `args(port)` returns the arguments of the program, and `client(dial)` opens a client. */
async function measureExternalDatabase(title, program, args, client, clientCounts) {
  if (!isInstalled(program)) {
    console.log(`${title}: skipped, because ${program} is not installed`);
    return;
  }
  const port = await freePort();
  const child = spawn(program, await args(port), {
    stdio: "ignore",
    cwd: mkdtempSync(join(scratch, `${program}-`)),
  });
  // Also kills the program if the benchmark is interrupted.
  const kill = () => child.kill("SIGKILL");
  process.once("exit", kill);
  const address = { host: "127.0.0.1", port };
  const links = await openLinks({ nodes: ["n1"] });
  try {
    await links.setUpstream("n1", address);
    for (let tries = 0; ; tries++) {
      const socket = connect(address);
      const isUp = await new Promise((resolve) => {
        socket.on("connect", () => resolve(true));
        socket.on("error", () => resolve(false));
      });
      socket.destroy();
      if (isUp) break;
      if (tries > 200) throw new Error(`${program} does not listen`);
      await new Promise((resolve) => setTimeout(resolve, 50));
    }
    const target = (dial) => ({ pids: [child.pid], dial: () => client(dial) });
    const dialAt = (at) => target(() => connect({ ...at, noDelay: true }));
    const targets = {
      direct: dialAt(address),
      linked: dialAt(links.address(CLIENTS, "n1")),
    };
    for (const clients of clientCounts) await compare(title, targets, clients);
  } finally {
    await links.close();
    kill();
    await once(child, "exit");
    process.off("exit", kill);
  }
}

const command = (...words) =>
  `*${words.length}\r\n${words.map((word) => `$${word.length}\r\n${word}\r\n`).join("")}`;

/** Sends one command at a time, and waits for its reply. */
async function redisClient(dial) {
  const socket = dial();
  await once(socket, "connect");
  return {
    act: (n) =>
      new Promise((resolve, reject) => {
        socket.once("data", resolve).once("error", reject);
        socket.write(
          n % 2 === 0 ? command("INCR", "a") : command("SET", `k${n % KEYS}`, String(n)),
        );
      }).finally(() => socket.removeAllListeners("error").on("error", () => undefined)),
    close: () => socket.destroy(),
  };
}

const base64 = (text) => Buffer.from(text).toString("base64");

/** Uses the JSON gateway of etcd, with one connection per client. */
async function etcdClient(dial) {
  const agent = new Agent({ keepAlive: true, maxSockets: 1 });
  agent.createConnection = dial;
  const post = (path, body) =>
    new Promise((resolve, reject) => {
      const text = JSON.stringify(body);
      const call = request(
        { path, agent, method: "POST", headers: { "content-length": Buffer.byteLength(text) } },
        (response) => response.resume().on("end", resolve),
      );
      call.on("error", reject).end(text);
    });
  return {
    act: (n) =>
      n % 2 === 0
        ? post("/v3/kv/range", { key: base64(`k${n % KEYS}`) })
        : post("/v3/kv/put", { key: base64(`k${n % KEYS}`), value: base64(String(n)) }),
    close: () => agent.destroy(),
  };
}

const redisArgs = async (port) => [
  "--port",
  String(port),
  "--appendonly",
  "yes",
  "--appendfsync",
  "always",
];

for (const signal of ["SIGINT", "SIGTERM"]) process.once(signal, () => process.exit(255));
try {
  console.log(
    `medians of ${rounds} rounds of ${roundMs} ms in turn; half reads, half writes; direct and linked`,
  );
  await measureReferenceStore({}, [10, 50]);
  await measureReferenceStore({ mode: "quorum" }, [10, 50]);
  const etcdArgs = async (port) => {
    const at = `http://127.0.0.1:${port}`;
    const peer = `http://127.0.0.1:${await freePort()}`;
    const peers = [
      "--listen-peer-urls",
      peer,
      "--initial-advertise-peer-urls",
      peer,
      "--initial-cluster",
      `default=${peer}`,
    ];
    return [
      "--data-dir",
      "data",
      "--listen-client-urls",
      at,
      "--advertise-client-urls",
      at,
      ...peers,
    ];
  };
  await measureExternalDatabase(
    "etcd, one process, synced",
    "etcd",
    etcdArgs,
    etcdClient,
    [10, 50],
  );
  await measureExternalDatabase(
    "redis, one process, synced",
    "redis-server",
    redisArgs,
    redisClient,
    [10, 50],
  );
} finally {
  rmSync(scratch, { recursive: true, force: true });
}
