/**
 * No program of a definition reaches the sockets of the machine or changes the files of the user.
 */

import { once } from "node:events";
import {
  chmodSync,
  cpSync,
  existsSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  rmSync,
  writeFileSync,
} from "node:fs";
import { createServer } from "node:net";
import { join } from "node:path";
import { execa } from "execa";
import { expect, onTestFinished, test } from "vitest";
import { addDescendants, isAlive, listProcesses } from "../../nemesis/host/processes.js";
import { freshDir, program } from "../cli/kvtest.js";
import { HAS_NAMESPACES, kvtestAsUser } from "../cli/ordinary-user.js";

const RUN = [
  "run",
  "--db",
  "db.yaml",
  "--nodes",
  "1",
  "--concurrency",
  "2",
  "--rate",
  "10",
  "--timeout",
  "20000",
];
const SHORT = ["--time-limit", "2", "--expect", "linearizable"];

const kvtestAsThisUser = (args: readonly string[], home: string) =>
  execa(process.execPath, [program, ...args], { cwd: home, env: { HOME: home }, reject: false });

/** A home folder with a project, and sockets of the user's own servers in several places. */
async function createMachine() {
  const home = freshDir();
  cpSync(join(import.meta.dirname, "fixture/nosy-store.mjs"), join(home, "store.mjs"));
  writeFileSync(join(home, "customer"), "precious");
  // Only root can write outside of the folders that programs get their own versions of.
  const folders = ["/tmp", ...(process.getuid?.() === 0 ? ["/run", "/var/lib"] : [])].map(
    (parent) => {
      const folder = mkdtempSync(join(parent, "kvtest-a,b:"));
      chmodSync(folder, 0o755);
      onTestFinished(() => rmSync(folder, { recursive: true }));
      return folder;
    },
  );
  const paths = [...[home, ...folders].map((folder) => join(folder, "s")), `${folders[0]}.socket`];
  const reached: string[] = [];
  const listen = async (path: string): Promise<string> => {
    const server = createServer((socket) => {
      reached.push(path);
      socket.destroy();
    }).listen({ path, writableAll: !path.startsWith("\0") });
    onTestFinished(() => void server.close());
    await once(server, "listening");
    return path;
  };
  await Promise.all(paths.map(listen));
  const define = (definition: object): void =>
    writeFileSync(
      join(home, "db.yaml"),
      JSON.stringify({ name: "nosy", edgeCases: [], ...definition }),
    );
  return { home, paths, reached, listen, define };
}

const describeShell = (paths: readonly string[], address = "{host}:{port}") => ({
  read: {
    run: `node store.mjs request ${address} {key} - ${paths.join(" ")}`,
    absent: [{ text: "none" }],
  },
  write: {
    run: `node store.mjs request ${address} {key} {value} ${paths.join(" ")}`,
    ok: [{ reply: "{value}" }],
  },
});

const describeStart = (paths: readonly string[]) => ({
  command: "node",
  args: ["store.mjs", "serve", "{port}", "{data}/s", "-", ...paths],
});

function expectUnchanged(home: string): void {
  expect(readFileSync(join(home, "customer"), "utf8")).toBe("precious");
  expect(existsSync(join(home, ".history"))).toBe(false);
}

test.runIf(HAS_NAMESPACES).each([
  ["an ordinary user", "namespaces", kvtestAsUser],
  ["an ordinary user", "proxies", kvtestAsUser],
  ["this user", "namespaces", kvtestAsThisUser],
])(
  "nodes, tasks, steps, versions and shell clients stay inside, for %s with %s",
  async (_, network, kvtest) => {
    const { home, paths, reached, listen, define } = await createMachine();
    const version = ["node", "store.mjs", "version", "-", "-", "-", ...paths];
    // With proxies, and for the version, abstract sockets are as reachable as the ports of this
    // machine.
    if (network === "namespaces") paths.push((await listen(`\0${home}`)).replace("\0", "@"));
    const request = (address: string) => [
      "store.mjs",
      "request",
      address,
      "greeting",
      "hello",
      ...paths,
    ];
    define({
      start: describeStart(paths),
      nodes: {
        setup: {
          role: "task",
          start: { command: "node", args: ["store.mjs", "version", "-", "-", "-", ...paths] },
        },
        n1: {},
      },
      // It succeeds only through the node's own socket.
      afterStart: { command: "node", args: request("{data}/s") },
      version,
      shell: describeShell(paths),
    });
    const { exitCode, stdout, stderr } = await kvtest(
      [...RUN, ...SHORT, "--network", network],
      home,
    );
    expect(exitCode, stdout + stderr).toBe(0);
    expect(readFileSync(join(home, "runs/latest/config.json"), "utf8")).toContain(
      '"version": "7.7"',
    );
    expect(reached).toEqual([]);
    expectUnchanged(home);
    expect(readdirSync(join(home, "runs/latest"))).not.toContain(".clients");
  },
);

test.runIf(HAS_NAMESPACES)(
  "a client program stays inside, and can resolve the name of its node",
  async () => {
    const { home, paths, reached, define } = await createMachine();
    define({
      start: describeStart([]),
      client: { command: "node", args: ["store.mjs", "client", "n1:{port}", "-", "-", ...paths] },
    });
    const { exitCode, stdout, stderr } = await kvtestAsUser([...RUN, ...SHORT], home);
    expect(exitCode, stdout + stderr).toBe(0);
    expect(reached).toEqual([]);
    expectUnchanged(home);
  },
);

test.runIf(HAS_NAMESPACES)("the shell client of a running cluster changes no files", async () => {
  const { home, define } = await createMachine();
  const elsewhere = freshDir();
  const store = execa("node", [join(home, "store.mjs"), "serve", "0", "s"], {
    cwd: elsewhere,
    env: { HOME: elsewhere },
    reject: false,
  });
  onTestFinished(() => void store.kill());
  const [port] = (await once(store.stdout, "data")) as [Buffer];
  define({ attach: { endpoints: [`127.0.0.1:${Number(port)}`] }, shell: describeShell([]) });
  const { exitCode, stdout, stderr } = await kvtestAsUser([...RUN, ...SHORT], home);
  expect(exitCode, stdout + stderr).toBe(0);
  expectUnchanged(home);
});

test.runIf(HAS_NAMESPACES)(
  "without a boundary the same programs do all that, and kvtest says so",
  async () => {
    const { home, paths, reached, define } = await createMachine();
    define({ start: describeStart([]), shell: describeShell(paths) });
    const { stderr } = await kvtestAsUser([...RUN, ...SHORT], home, { deniesNamespaces: true });
    expect(stderr).toContain("clients and nodes can change your files");
    expect(new Set(reached)).toEqual(new Set(paths));
    expect(readFileSync(join(home, "customer"), "utf8")).toBe("overwritten");
  },
);

test.runIf(HAS_NAMESPACES).each(["namespaces", "proxies"])(
  "a client ends when kvtest is killed, with %s",
  async (network) => {
    const { home, define } = await createMachine();
    define({ start: describeStart([]), client: { command: "sleep", args: ["600"] } });
    const running = kvtestAsUser([...RUN, "--network", network], home);
    onTestFinished(() => void running.kill("SIGKILL"));
    const listClients = async () => {
      const all = await listProcesses();
      const pids = new Set([running.pid]);
      addDescendants(pids, all);
      return all.filter(({ pid, name }) => pids.has(pid) && name === "sleep");
    };
    await expect.poll(listClients).not.toEqual([]);
    const clients = await listClients();
    running.kill("SIGKILL");
    await expect.poll(() => Promise.all(clients.map(isAlive))).not.toContain(true);
  },
);
