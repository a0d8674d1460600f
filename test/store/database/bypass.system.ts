/** A partition counts only if it separated the nodes. */

import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { expect, test } from "vitest";
import { createBypassWatcher } from "../../../nemesis/network/bypass.js";
import { findFreePorts } from "../../../src/cluster/free-ports.js";
import { freshDir } from "../../cli/kvtest.js";
import { HAS_NAMESPACES } from "../../cli/ordinary-user.js";
import { hideNumbers } from "../../support/wording.js";
import { runDatabase } from "./run-database.js";

async function isolateLeader(way: string, ...flags: readonly string[]) {
  const [port = 0] = await findFreePorts(3);
  const file = join(freshDir(), "db.yaml");
  const args = [
    join(import.meta.dirname, "fixture/heartbeat.mjs"),
    way,
    port,
    "{index}",
    "{host}",
    "{port}",
    "{peers}",
  ];
  const start = { command: process.execPath, args, peer: "http://{host}:{port}" };
  const http = { read: { path: "/{key}" }, write: { path: "/{key}" } };
  writeFileSync(file, JSON.stringify({ name: "heartbeat", start, http, edgeCases: [] }));
  const run = [
    "--db",
    file,
    "--nodes",
    "2",
    "--time-limit",
    "5",
    "--rate",
    "50",
    "--timeout",
    "200",
  ];
  // The first partition is effective, which must not hide that the second is not.
  return runDatabase(
    1,
    ...run,
    "--faults",
    "at 0s cut clients > n2 for 500ms; at 1s isolate n1 for 3500ms",
    ...flags,
  );
}

test.each([
  [
    "second-port",
    /not separated, because n2 had a TCP connection to n1 \(127.0.0.1:\d+ > 127.0.0.1:\d+\)/,
  ],
  ["own-address", /not separated, because n2 had a TCP connection to n1/],
  ["udp", /not separated, because n\d and n\d use UDP/],
  [
    "short-connections",
    /could not confirm the partition, because n1 accepted short|n2 had a TCP connection to n1/,
  ],
])(
  "with proxies, a partition that heartbeats go around is not effective: %s",
  async (way, message) => {
    const { exitCode, because } = await isolateLeader(way, "--network", "proxies");
    expect([exitCode, because]).toEqual([2, expect.stringMatching(message)]);
    expect(because).toContain("use --network namespaces");
  },
);

test.runIf(HAS_NAMESPACES).each(["second-port", "udp"])(
  "by default, a partition cuts heartbeats too: %s",
  async (way) => {
    const { exitCode, because } = await isolateLeader(way);
    expect([exitCode, because]).toEqual([1, expect.stringContaining("not linearizable")]);
  },
);

test("a store that uses only its links passes, although a node connects to a second port of its own", async () => {
  const { exitCode, because } = await isolateLeader("none", "--network", "proxies");
  expect(exitCode, because).toBe(0);
});

test("a partition is not confirmed if the processes of the nodes cannot be examined", async () => {
  const nodes = ["n1", "n2"].map((name) => ({
    name,
    port: 1,
    processes: () => Promise.reject(new Error("no ps")),
  }));
  const watch = createBypassWatcher(nodes, "advice")([{ from: "n1", to: "n2" }]);
  watch.stop();
  expect(hideNumbers((await watch.explain())!)).toMatchInlineSnapshot(
    `"kvtest could not confirm the partition, because the connections of the nodes cannot be seen on this machine (it needs /proc or lsof, and nodes of the same user): advice"`,
  );
});
