/** Nodes on remote hosts: three SSH servers on this machine. */

import { readFileSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { afterAll, beforeAll, expect, test } from "vitest";
import { explainNoNetem } from "../../nemesis/network/shared-devices.js";
import { connectHosts } from "../../src/cluster/remote-host.js";
import { freshDir, until } from "../cli/kvtest.js";
import { repeatIfBusy } from "../support/repeat-if-busy.js";
import { linesWith } from "../support/wording.js";
import { explainNoHosts, type SshHosts, startSshHosts } from "./ssh-hosts.js";

const unavailable = explainNoHosts();
if (unavailable !== null) console.log(`skipped: nodes on remote hosts: ${unavailable}`);
// CI has everything installed, so nothing is skipped there.
const can = unavailable === null || process.env["CI"] === "true";

let hosts: SshHosts;
const out = freshDir();
beforeAll(async () => {
  if (can) hosts = await startSshHosts(3);
});
afterAll(async () => {
  await hosts?.close();
  rmSync(out, { recursive: true });
});

const run = (...flags: readonly string[]) =>
  hosts.kvtest(
    "run",
    "--hosts",
    hosts.names.join(","),
    "--via",
    hosts.via,
    "--mode",
    "raft",
    "--out",
    out,
    ...flags,
  );

test.runIf(can)(
  "a run on hosts partitions, kills and pauses nodes, fetches their logs, and leaves nothing behind",
  async () => {
    const flags = ["--nemesis", "partition,kill,pause", "--time-limit", "5", "--json"];
    const ended = await repeatIfBusy(async (seed) => run(...flags, "--seed", String(seed)));
    const { exitCode, stdout, stderr } = ended;
    expect(exitCode, stderr + stdout).toBe(0);
    expect(JSON.parse(stdout)).toMatchObject({ interrupted: false });
    for (const node of ["n1", "n2", "n3"]) {
      expect(readFileSync(join(out, "latest/logs", `${node}.log`), "utf8")).toContain(
        "log recovered",
      );
    }
    const log = readFileSync(join(out, "latest/kvtest.log"), "utf8");
    expect(log).toMatch(/"a command is running","command":"[^"]*ssh /);
    expect(log).toMatch(/"a command ended","host":"db-1","command":"[^"]*nft /);
    expect(await hosts.listResources()).toEqual([]);
  },
);

test.runIf(can)(
  "when kvtest is killed during faults, the hosts kill their nodes and restore the network",
  async () => {
    const faults = join(out, "faults.yaml");
    writeFileSync(faults, "- at 0s partition n1 | n2,n3\n- at 0s bandwidth n2 > n3 bytes=50k\n");
    const running = run("--faults", faults, "--time-limit", "60", "--verbose");
    await until(
      "nodes, rules and traffic control",
      () => hosts.listResources(),
      (left) => left.filter((line) => /drop|server\/main|qdisc tbf/.test(line)).length >= 7,
    );
    // The log of a node is here while it runs, so that its lines get their times.
    await until(
      "the log of n1 has arrived",
      async () => readFileSync(join(out, "latest/logs/n1.log"), "utf8"),
      (text) => text.includes("log recovered"),
    );
    // The namespace of the hosts has no other kvtest.
    await hosts.run("pkill", "-KILL", "-f", "cli/main.js run");
    await running;
    await until(
      "nothing is left",
      () => hosts.listResources(),
      (left) => left.length === 0,
    );
  },
);

test.runIf(can)(
  "delays take effect if the hosts have netem, and are refused otherwise",
  async () => {
    const names = hosts.names.slice(0, 2);
    const faults = join(out, "delay.yaml");
    writeFileSync(faults, "- at 1s delay all latency=50ms jitter=10ms for 2s\n");
    const flags = [
      "--faults",
      faults,
      "--time-limit",
      "4",
      "--concurrency",
      "3",
      "--rate",
      "50",
      "--verbose",
      "--out",
      out,
    ];
    const { exitCode, stdout, stderr } = await repeatIfBusy(async (seed) =>
      hosts.kvtest(
        "run",
        "--hosts",
        names.join(","),
        "--via",
        hosts.via,
        ...flags,
        "--seed",
        `${seed}`,
      ),
    );
    const why = await explainNoNetem();
    expect(exitCode, stderr + stdout).toBe(why === null ? 0 : 254);
    if (why === null) expect(stderr).toMatch(/delay ends: [1-9]\d* bytes delayed on 2 of 2 links/);
    else {
      for (const name of names) {
        expect(stderr).toContain(`${name}: packets cannot be delayed: ${why}`);
      }
    }
    expect(await hosts.listResources()).toEqual([]);
  },
);

test("every host that cannot be used is reported with the reason", async () => {
  const reasons = async (via: string): Promise<readonly string[]> => {
    const error = await connectHosts(["db-1", "db-2"], via).catch((thrown: unknown) => thrown);
    return (error as AggregateError).errors.map(String);
  };
  expect(await reasons("sh -c 'echo no route to {} >&2; exit 255'")).toEqual([
    "Error: db-1: no route to db-1",
    "Error: db-2: no route to db-2",
  ]);
  expect(await reasons("env HOST={} PATH=/nowhere /bin/sh -c /bin/sh")).toMatchInlineSnapshot(`
    [
      "Error: db-1: Node.js was not found in the PATH of non-interactive shells",
      "Error: db-2: Node.js was not found in the PATH of non-interactive shells",
    ]
  `);
});

/** A server that greets everybody on its port and on a second one, and serves as a register. */
const CLOSED = `
export default {
  name: "closed",
  closed: { ports: [7500] },
  start: { command: "node", args: ["-e", \`let value = "null";
    for (const port of [{port}, 7500]) require("http").createServer(async (request, response) => {
      if (request.method === "PUT") value = await require("stream/consumers").text(request);
      response.end(request.url === "/user" ? String(process.getuid()) : value);
    }).listen(port)\`] },
  http: { read: { path: "/{key}" }, write: { path: "/{key}" } },
};`;

test.runIf(can)(
  "a closed database does not run as root, and admits neither other machines nor other users",
  async () => {
    const file = join(out, "closed.mjs");
    writeFileSync(file, CLOSED);
    const flags = [
      "run",
      "--db",
      file,
      "--hosts",
      "db-1",
      "--via",
      hosts.via,
      "--time-limit",
      "200",
      "--rate",
      "1",
      "--out",
      out,
    ];
    const running = hosts.kvtest(...flags);
    const ask = async (from: string, port: number, asUser = ""): Promise<string> => {
      const address = `${hosts.addressOf("db-1")}:${port}`;
      const script = `fetch("http://${address}/user").then((r) => r.text()).then(console.log, () => console.log("refused"))`;
      return (await hosts.inNetwork(from, `${asUser} node -e '${script}'`)).stdout;
    };
    try {
      await expect.poll(() => ask("db-1", 7500)).toBe("1");
      for (const port of [7000, 7500]) {
        expect(await ask("db-2", port)).toBe("refused");
        expect(await ask("db-1", port, "setpriv --reuid=65534")).toBe("refused");
      }
      const second = await hosts.kvtest(...flags);
      expect(second.exitCode, second.stderr).toBe(254);
      expect(linesWith(second.stderr, "7000")).toMatchInlineSnapshot(
        `"kvtest: db-1: port 7000 is in use, probably by another run; a host can serve one run at a time"`,
      );
      expect(await ask("db-2", 7000), "the second run leaves the firewall alone").toBe("refused");
    } finally {
      // The namespace of the hosts has no other kvtest.
      await hosts.run("pkill", "-INT", "-f", "cli/main.js run");
      await running;
    }
    expect(await hosts.listResources()).toEqual([]);
  },
);

test
  .runIf(can)
  .each([
    "{ command: node, args: [store.mjs, '{port}'] }",
    "{ command: ./store.mjs, args: ['{port}'] }",
  ])(
  "a node that lacks a file of the project on its host is pointed to `files`: %s",
  async (start) => {
    const project = freshDir();
    writeFileSync(join(project, "store.mjs"), "#!/usr/bin/env node\n", { mode: 0o755 });
    writeFileSync(
      join(project, "db.yaml"),
      `{ name: store, start: ${start}, http: { read: { path: "/{key}" }, write: { path: "/{key}" } } }`,
    );
    const placement = ["--hosts", hosts.names[0]!, "--via", hosts.via, "--nemesis", "none"];
    const { stderr } = await hosts.kvtest(
      "run",
      "--db",
      join(project, "db.yaml"),
      ...placement,
      "--out",
      out,
    );
    expect(stderr).toContain("add it as in `files: [");
  },
);
