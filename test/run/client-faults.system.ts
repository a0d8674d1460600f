/** Faults of single clients, with real sockets and processes. */

import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { expect, test } from "vitest";
import type { OpEvent } from "../../checker/history/event.js";
import { freshDir, listProcesses } from "../cli/kvtest.js";
import { askKvtest } from "../cli/resident.js";

const SERVER = `
const data = new Map();
require("node:net").createServer((socket) => {
  require("node:readline").createInterface({ input: socket }).on("error", () => {}).on("line", (line) => {
    const { f, key, value } = JSON.parse(line);
    if (f === "write") data.set(key, value);
    socket.write(JSON.stringify({ type: "ok", value: data.get(key) ?? null }) + "\\n");
  });
}).listen(Number(process.argv[3]), process.argv[2]);`;

const CLIENT = `
const [host, port] = process.argv[2].split(",")[0].split(":");
process.stdin.pipe(require("node:net").connect({ host, port, noDelay: true })).pipe(process.stdout);`;

const FAULTS =
  "at 0.5s isolate client:0 for 1s; at 2s delay client:1 latency=500ms for 1s; at 4s pause client:2 for 1s";

test.each([[[]], [["--network", "proxies"]]])(
  "a client program is cut off, delayed and paused by itself %j",
  async (flags) => {
    const dir = freshDir();
    const definition = {
      name: "lines",
      start: { command: process.execPath, args: ["server.cjs", "{host}", "{port}"] },
      client: { command: process.execPath, args: [join(dir, "client.cjs"), "{nodes}"] },
      smokeTest: false,
      run: { nodes: 1, concurrency: 4, rate: 200, timeLimit: "6s", timeout: "20s" },
    };
    for (const [name, text] of Object.entries({
      "server.cjs": SERVER,
      "client.cjs": CLIENT,
      "db.yaml": JSON.stringify(definition),
    })) {
      writeFileSync(join(dir, name), text);
    }
    const { exitCode, stdout, stderr } = await askKvtest(
      ["run", "--db", "db.yaml", "--faults", FAULTS, ...flags],
      dir,
    );
    expect(exitCode, stdout + stderr).toBe(0);
    expect(stdout).toMatch(/^ {2}faults +3 took effect(;|$)/m);
    const lines = readFileSync(join(dir, "runs/latest/history.jsonl"), "utf8").trim().split("\n");
    const events = lines.map((line) => JSON.parse(line) as OpEvent & { fault?: string });
    for (const client of [0, 1, 2]) {
      const [begin, end] = events.filter(({ fault }) => fault === `f${client + 1}`);
      const served = events.filter(
        ({ type, index }) => type === "ok" && index > begin!.index && index < end!.index,
      );
      const count = (one: number): number =>
        served.filter(({ process }) => process % 4 === one).length;
      expect(2 * count(client), `client ${client}`).toBeLessThan(count(3));
    }
    expect(listProcesses(dir)).toEqual([]);
  },
);
