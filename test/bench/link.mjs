// Measures the overhead of a link without faults: clients send requests to an echo server in
// another process, directly and through a link, in alternating rounds. The link is used through its
// Unix socket, as the nodes of the reference store do on Linux; and through its port, as all others
// do. Run it after a build:
//
//   node test/bench/link.mjs [connections] [rounds] [milliseconds per round]
//
// `SERVER_US` simulates the work of a store: the server is busy for so many microseconds before
// each reply.

import { spawn } from "node:child_process";
import { once } from "node:events";
import { connect } from "node:net";
import { CLIENTS, openLinks } from "../../dist/nemesis/index.js";

const [connections = 10, rounds = 5, roundMs = 1_000] = process.argv.slice(2).map(Number);
const workUs = Number(process.env["SERVER_US"] ?? 0);
const body = `${JSON.stringify({ id: 1, op: "write", key: "k1", value: 12345 })}\n`;

const program = `
  const { createServer } = require("node:net");
  const server = () => createServer({ noDelay: true }, (socket) => {
    socket.on("error", () => {});
    socket.on("data", (bytes) => {
      for (const end = performance.now() + ${workUs} / 1000; performance.now() < end; );
      socket.write(bytes);
    });
  });
  const path = "\\0kvtest-bench-" + process.pid;
  server().listen(0, "127.0.0.1", function () {
    const { port } = this.address();
    if (process.platform === "linux") server().listen({ path }, () => process.send({ port, path }));
    else process.send({ port });
  });
  process.on("message", () => process.send({ cpu: process.cpuUsage() }));
  process.on("disconnect", () => process.exit());
`;
const server = spawn(process.execPath, ["-e", program], {
  stdio: ["ignore", "inherit", "inherit", "ipc"],
});
const [{ port, path }] = await once(server, "message");
const direct = { host: "127.0.0.1", port };
const tcp = await openLinks({ nodes: ["n1"] });
await tcp.setUpstream("n1", direct);
const dialerOf = (address) => () => connect({ ...address, noDelay: true });
const routes = {
  direct: dialerOf(direct),
  "port, node over TCP": dialerOf(tcp.address(CLIENTS, "n1")),
};
const unix = path === undefined ? null : await openLinks({ nodes: ["n1"], unixSockets: true });
if (unix !== null) {
  await unix.setUpstream("n1", { ...direct, path });
  routes["direct over Unix"] = dialerOf({ ...direct, path });
  routes["Unix, node over Unix"] = dialerOf(unix.address(CLIENTS, "n1"));
}

/** CPU time of client, relay and server together, in milliseconds. */
async function cpuMs() {
  server.send("cpu");
  const [{ cpu }] = await once(server, "message");
  const client = process.cpuUsage();
  return (cpu.user + cpu.system + client.user + client.system) / 1_000;
}

async function round(dial) {
  const sockets = await Promise.all(
    Array.from({ length: connections }, async () => {
      const socket = dial();
      await once(socket, "connect");
      return socket;
    }),
  );
  const latenciesMs = [];
  const before = await cpuMs();
  const start = performance.now();
  await Promise.all(
    sockets.map(
      (socket) =>
        new Promise((resolve) => {
          let sent = performance.now();
          socket.on("data", () => {
            const now = performance.now();
            latenciesMs.push(now - sent);
            if (now - start >= roundMs) {
              resolve(null);
              return;
            }
            sent = now;
            socket.write(body);
          });
          socket.write(body);
        }),
    ),
  );
  const wallMs = performance.now() - start;
  const cpu = (await cpuMs()) - before;
  for (const socket of sockets) socket.destroy();
  latenciesMs.sort((a, b) => a - b);
  const quantile = (q) =>
    latenciesMs[Math.min(latenciesMs.length - 1, Math.floor(q * latenciesMs.length))];
  return {
    rate: (latenciesMs.length / wallMs) * 1_000,
    p50: quantile(0.5),
    p99: quantile(0.99),
    cpuUs: (cpu / latenciesMs.length) * 1_000,
  };
}

const median = (list) => list.toSorted((a, b) => a - b)[Math.floor(list.length / 2)];
const results = Object.fromEntries(Object.keys(routes).map((route) => [route, []]));
for (const dial of Object.values(routes)) await round(dial);
for (let i = 0; i < rounds; i++) {
  for (const [route, dial] of Object.entries(routes)) results[route].push(await round(dial));
}
const of = (route, name) => median(results[route].map((result) => result[name]));
console.log(
  `${connections} connections, ${rounds} rounds of ${roundMs} ms, server works ${workUs} us; medians`,
);
for (const route of Object.keys(routes)) {
  const ratio = (name) => (of(route, name) / of("direct", name)).toFixed(2);
  console.log(
    `${route.padEnd(20)}  ${Math.round(of(route, "rate"))} ops/s (x${ratio("rate")})  p50 ${of(route, "p50").toFixed(3)} ms  ` +
      `p99 ${of(route, "p99").toFixed(3)} ms (${(of(route, "p99") - of("direct", "p99")).toFixed(3)} more)  ` +
      `${of(route, "cpuUs").toFixed(1)} us CPU per operation (x${ratio("cpuUs")})`,
  );
}
await tcp.close();
await unix?.close();
server.disconnect();
