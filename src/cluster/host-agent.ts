/**
 * The program that kvtest runs on a remote host. It answers calls from standard input on standard
 * output, one JSON value per line, and runs the nodes as on the machine of kvtest.
 *
 * This program, the agent, ends everything when standard input closes or nothing arrives for
 * `LEASE_MS`, because kvtest or the connection may be gone. If the agent is killed, its guardian
 * ends everything instead.
 */

import {
  chmodSync,
  closeSync,
  fstatSync,
  mkdirSync,
  openSync,
  readSync,
  writeFileSync,
} from "node:fs";
import { createServer } from "node:net";
import { networkInterfaces } from "node:os";
import { dirname, join } from "node:path";
import { createInterface } from "node:readline";
import { fileURLToPath } from "node:url";
import { createBirpc } from "birpc";
import { errorMessage } from "../../checker/base/text.js";
import type { HealResult } from "../../nemesis/heal.js";
import { readVariable } from "../../nemesis/host/node-processes.js";
import { readProcess } from "../../nemesis/host/processes.js";
import { findExecutable, runSystemTool } from "../../nemesis/host/run-program.js";
import { openUndoJournal } from "../../nemesis/index.js";
import { explainNoNetem, openSharedDevices, runTc } from "../../nemesis/network/shared-devices.js";
import { type CommandEvent, watchCommands } from "./commands.js";
import {
  cleanUpHostDirectory,
  listHostDirectories,
  undoJournalOf,
  WORKING_DIRECTORY,
} from "./host-directory.js";
import { openLocalHost, type ReplicaCommand } from "./local-host.js";

const LEASE_MS = 30_000;
const LEASE_CHECK_MS = 1_000;
const SSH_PORT = 22;
/** A log is sent in pieces of at most this size, each of which is one line of JSON. */
const READ_BYTES_MAX = 2 ** 22;

export interface HostDescription {
  /** The version of Node.js. */
  readonly version: string;
  readonly dir: string;
  readonly replica: ReplicaCommand;
  /** Address at which other machines reach the host. */
  readonly address: string;
  /** The port of the SSH server, which must stay reachable. */
  readonly controlPort: number;
  /** The names of the environment variables that its nodes inherit. */
  readonly variables: readonly string[];
}

/** Arguments and results are JSON values. */
export interface HostAgent {
  describe(): Promise<HostDescription>;
  /** Wall clock, ms since 1970. */
  now(): Promise<number>;
  /**
   * Accepts one connection on the port, and sends the other end its address as the host sees it.
   */
  reflect(port: number): Promise<void>;
  /** Writes a file in the agent's directory. `content` is in base64; `mode` has the permissions. */
  writeFile(path: string, content: string, mode: number): Promise<void>;
  /** Creates the objects "node NAME", a `NodeRunner`, and "processes NAME", its processes. */
  openNode(name: string): Promise<void>;
  /** Creates the object "hardware NAME", a `ReferenceHardware`. */
  openReferenceHardware(name: string, seed: number): Promise<void>;
  /** Runs nft. If there is input, kvtest's table is deleted at the end. */
  nft(args: readonly string[], input: string | null): Promise<string>;
  /**
   * Prepares the network devices that send to these addresses, and returns them. They are restored
   * at the end.
   */
  openSharedDevices(addresses: readonly string[]): Promise<{ readonly [address: string]: string }>;
  tc(args: readonly string[]): Promise<string>;
  /** Why packets cannot be delayed; null if they can. */
  explainNoNetem(): Promise<string | null>;
  /**
   * At most `READ_BYTES_MAX` bytes of a node's log, in base64. They start at `offset`, or at 0 if
   * the log has become shorter than that.
   */
  readLog(
    name: string,
    offset: number,
  ): Promise<{ readonly start: number; readonly bytes: string }>;
  /** Reverts what earlier agents left behind on the host. */
  heal(): Promise<readonly HealResult[]>;
}

export interface AgentFunctions {
  /** Calls a method of "agent", or of an object that it created. */
  call(object: string, method: string, args: readonly unknown[]): Promise<AgentReply>;
}

/** JSON cannot hold an Error, so a failure is its message. */
type AgentReply = { readonly value: unknown } | { readonly error: string };

/** The agent also reports the commands that it starts. */
export interface AgentEvents {
  reportCommand(event: CommandEvent): void;
}

let receive!: (line: string) => void;
const caller = createBirpc<AgentEvents, AgentFunctions>(
  { call },
  {
    post: (message) => process.stdout.write(`${JSON.stringify(message)}\n`),
    on: (listener) => void (receive = listener),
    deserialize: JSON.parse,
  },
);
watchCommands((event) => void caller.reportCommand.asEvent(event));

const dir = fileURLToPath(new URL("../../..", import.meta.url)).replace(/\/$/, "");
mkdirSync(join(dir, WORKING_DIRECTORY));
// Other users may enter the directory, because nodes may run as another user.
chmodSync(dir, 0o711);

const addresses = Object.values(networkInterfaces())
  .flatMap((ofDevice) => ofDevice ?? [])
  .filter(({ internal }) => !internal);

const journal = await openUndoJournal(undoJournalOf(dir));
const host = openLocalHost(dir, { journal, isRemote: true });
const logFileOf = (node: string): string => join(dir, "logs", `${node}.log`);
/** The entry of the journal that removes kvtest's firewall table, once there is one. */
let firewallEntry: number | null = null;

const agent: HostAgent = {
  async describe() {
    const { version } = process;
    const ssh = await findSshServer();
    const address =
      ssh?.address ?? addresses.find(({ family }) => family === "IPv4")?.address ?? "127.0.0.1";
    const controlPort = ssh?.port ?? SSH_PORT;
    const variables = Object.keys(process.env);
    return { version, dir, replica: host.replica, address, controlPort, variables };
  },
  now: async () => Date.now(),
  reflect: (port) =>
    new Promise((resolve, reject) => {
      const server = createServer((socket) => {
        socket.on("error", () => undefined);
        socket.end((socket.remoteAddress ?? "").replace(/^::ffff:/, ""));
        server.close();
      });
      server.on("error", reject);
      server.listen(port, () => resolve());
    }),
  async writeFile(path, content, mode) {
    mkdirSync(dirname(join(dir, path)), { recursive: true });
    writeFileSync(join(dir, path), content, { encoding: "base64", mode });
  },
  async openNode(name) {
    const runner = await host.openNode(name, logFileOf(name));
    objects.set(`node ${name}`, runner).set(`processes ${name}`, runner.processes);
  },
  async openReferenceHardware(name, seed) {
    objects.set(`hardware ${name}`, await host.openReferenceHardware(name, seed));
  },
  async nft(args, input) {
    const isFirst = firewallEntry === null;
    if (input !== null) firewallEntry ??= journal.begin({ undo: "firewall" });
    try {
      return await runSystemTool(findExecutable("nft") ?? "nft", args, input ?? "");
    } catch (error) {
      if (isFirst && firewallEntry !== null) {
        journal.end(firewallEntry);
        firewallEntry = null;
      }
      throw error;
    }
  },
  openSharedDevices: (wanted) => openSharedDevices(wanted, journal),
  tc: runTc,
  explainNoNetem,
  async readLog(name, offset) {
    const file = openSync(logFileOf(name), "a+");
    try {
      const { size } = fstatSync(file);
      const start = offset <= size ? offset : 0;
      const buffer = Buffer.alloc(Math.min(size - start, READ_BYTES_MAX));
      const length = readSync(file, buffer, 0, buffer.length, start);
      return { start, bytes: buffer.toString("base64", 0, length) };
    } finally {
      closeSync(file);
    }
  },
  async heal() {
    const results: HealResult[] = [];
    for (const other of listHostDirectories().filter((path) => path !== dir)) {
      const result = await cleanUpHostDirectory(other);
      if (result !== null) results.push(result);
    }
    return results;
  },
};

const objects = new Map<string, object>([["agent", agent]]);

process.title = "kvtest-host";
process.stdout.on("error", () => undefined);

let heardAtMs = performance.now();
let ending: Promise<void> | null = null;
setInterval(() => {
  if (performance.now() - heardAtMs > LEASE_MS) ending ??= end();
}, LEASE_CHECK_MS);

for await (const line of createInterface({ input: process.stdin })) {
  heardAtMs = performance.now();
  // The line needs no validation, because `remote-host.ts` wrote it.
  receive(line);
}
ending ??= end();

async function call(object: string, method: string, args: readonly unknown[]): Promise<AgentReply> {
  try {
    const methods = objects.get(object) as Record<string, AnyMethod>;
    return { value: await methods[method]!(...args) };
  } catch (error) {
    return { error: errorMessage(error) };
  }
}

type AnyMethod = (...args: readonly unknown[]) => Promise<unknown>;

async function end(): Promise<void> {
  await host.close();
  journal.close();
  await cleanUpHostDirectory(dir);
  process.exit();
}

/**
 * Where the SSH server accepted the connection of kvtest, or null if that is unknown. The ancestors
 * of this process are searched too, because sudo removes SSH_CONNECTION from its child. The address
 * must be one of this host, because without SSH the variable may come from the machine of kvtest.
 */
async function findSshServer(): Promise<{
  readonly address: string;
  readonly port: number;
} | null> {
  for (let pid = process.pid; pid > 1; pid = (await readProcess(pid))?.ppid ?? 0) {
    const [, , address, port] = readVariable(pid, "SSH_CONNECTION")?.split(" ") ?? [];
    if (addresses.some((own) => own.address === address)) {
      return { address: address!, port: Number(port) };
    }
  }
  return null;
}
