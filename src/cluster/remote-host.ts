/**
 * Hosts on which kvtest runs nodes through a command such as `ssh {}`, `docker exec -i {}` or
 * `kubectl exec -i {} --`.
 *
 * The command runs `sh` on the host. kvtest writes to its standard input: first a line that starts
 * Node.js, then the program that answers all further calls (`host-agent.ts`). So one connection is
 * enough, and nothing needs to be installed there except Node.js.
 */

import {
  appendFileSync,
  mkdirSync,
  readdirSync,
  readFileSync,
  statSync,
  truncateSync,
} from "node:fs";
import { connect } from "node:net";
import { dirname, join } from "node:path";
import { createInterface } from "node:readline";
import { text as readAll } from "node:stream/consumers";
import { setTimeout as sleep } from "node:timers/promises";
import { type BirpcReturn, createBirpc } from "birpc";
import { packageFile } from "../../nemesis/host/package-file.js";
import type { ProcessTarget } from "../../nemesis/host/process-group.js";
import { startDetached } from "../../nemesis/host/run-program.js";
import { hideSecrets } from "../core/secrets.js";
import { HostError } from "../core/usage-error.js";
import { reportCommand } from "./commands.js";
import type { AgentEvents, AgentFunctions, HostAgent, HostDescription } from "./host-agent.js";
import type { Host, NodeRunner } from "./local-host.js";
import type { ReferenceHardware } from "./reference-hardware.js";

/**
 * The default command. It asks no questions, and it ends 15 s after the host has become
 * unreachable, even if kvtest is gone too.
 */
const SSH =
  "ssh -o BatchMode=yes -o ConnectTimeout=10 -o ServerAliveInterval=5 -o ServerAliveCountMax=3 {}";

const CONNECT_TIMEOUT_MS = 30_000;
const REFLECT_TIMEOUT_MS = 5_000;
const CLOSE_TIMEOUT_MS = 20_000;
/** The interval of pings and the longest silence are both less than the lease of the agent. */
const PING_INTERVAL_MS = 5_000;
const SILENCE_MAX_MS = 20_000;
/** The clock of a host is read this often, and the reading with the fastest round trip counts. */
const CLOCK_SAMPLES = 5;
/** Logs are copied as often as a run looks at them, to give their lines a time. */
const COPY_INTERVAL_MS = 20;
/** How much of the end of standard error is kept, to explain why a connection ended. */
const STDERR_LENGTH_MAX = 2000;

export interface RemoteHost extends Host, HostDescription {
  /** The name that the user gave. */
  readonly name: string;
  readonly agent: HostAgent;
  /** Aborted when the connection ends before it is closed. */
  readonly lost: AbortSignal;
  /** The host's wall clock minus that of this machine, ms, and half of the fastest round trip. */
  readonly clock: { readonly offsetMs: number; readonly errorMs: number };
}

/**
 * Connects to all hosts, or to none. `via` is the command that runs a program on the host `{}`.
 * @throws AggregateError with a HostError for each host that failed
 */
export async function connectHosts(
  names: readonly string[],
  via = SSH,
): Promise<readonly RemoteHost[]> {
  const results = await Promise.allSettled(names.map((name) => connectHost(name, via)));
  const errors = results.flatMap((result) =>
    result.status === "rejected" ? [result.reason as unknown] : [],
  );
  const hosts = results.flatMap((result) => (result.status === "fulfilled" ? [result.value] : []));
  if (errors.length === 0) return hosts;
  await Promise.allSettled(hosts.map((host) => host.close()));
  throw new AggregateError(errors, "cannot use the hosts");
}

async function connectHost(name: string, via: string): Promise<RemoteHost> {
  const connection = await Connection.open(name, via);
  try {
    const agent = connection.createProxy<HostAgent>("agent", AGENT_METHODS);
    const description = await agent.describe();
    const clock = await measureClock(agent);
    return {
      name,
      agent,
      lost: connection.lost,
      clock,
      ...description,
      async openNode(node, logFile) {
        await agent.openNode(node);
        mkdirSync(dirname(logFile), { recursive: true });
        appendFileSync(logFile, "");
        const processes = connection.createProxy<Processes>(`processes ${node}`, PROCESSES_METHODS);
        const runner = connection.createProxy<Omit<NodeRunner, "processes">>(
          `node ${node}`,
          RUNNER_METHODS,
        );
        return {
          ...runner,
          processes: { name: node, ...processes },
          awaitEnd: () => followLog(runner.awaitEnd(), () => copyLog(agent, node, logFile)),
        };
      },
      async openReferenceHardware(node, seed) {
        await agent.openReferenceHardware(node, seed);
        return connection.createProxy<ReferenceHardware>(`hardware ${node}`, HARDWARE_METHODS);
      },
      killNow: () => connection.abandon(),
      close: () => connection.close(),
    };
  } catch (error) {
    await connection.close();
    throw error;
  }
}

/** Copies a log while its node runs. Resolves like `end`, when the last lines are here too. */
async function followLog<T>(end: Promise<T>, copy: () => Promise<void>): Promise<T> {
  let hasEnded = false;
  end.finally(() => (hasEnded = true)).catch(() => undefined);

  let isLast = false;
  while (!isLast) {
    await sleep(COPY_INTERVAL_MS);
    isLast = hasEnded;
    // A full disk must not hide the end of the node, and `end` reports a lost host.
    await copy().catch(() => undefined);
  }
  return end;
}

/** Appends to the file what it lacks of the log on the host. */
async function copyLog(agent: HostAgent, node: string, file: string): Promise<void> {
  for (;;) {
    const { start, bytes } = await agent.readLog(node, statSync(file).size);
    if (bytes === "") return;
    if (start === 0) truncateSync(file);
    appendFileSync(file, bytes, "base64");
  }
}

async function measureClock(agent: HostAgent): Promise<RemoteHost["clock"]> {
  let best = { offsetMs: 0, errorMs: Number.POSITIVE_INFINITY };
  for (let i = 0; i < CLOCK_SAMPLES; i++) {
    const wallMs = Date.now();
    const startMs = performance.now();
    const remoteMs = await agent.now();
    const errorMs = (performance.now() - startMs) / 2;
    if (errorMs < best.errorMs) best = { offsetMs: remoteMs - wallMs - errorMs, errorMs };
  }
  return best;
}

/**
 * The address of this machine as the host sees it.
 * @throws HostError if programs on the host cannot be reached
 */
export async function findOwnAddress(
  { name, address, agent }: RemoteHost,
  port: number,
): Promise<string> {
  await agent.reflect(port).catch((error: unknown) => {
    if (!String(error).includes("EADDRINUSE")) throw error;
    throw new HostError(
      `${name}: port ${port} is in use, probably by another run; a host can serve one run at a time`,
    );
  });

  const socket = connect({ host: address, port, timeout: REFLECT_TIMEOUT_MS });
  socket.on("timeout", () => socket.destroy(new Error("timeout")));
  try {
    return await readAll(socket);
  } catch (error) {
    throw new HostError(
      `${name}: this machine cannot connect to ${address}:${port}, so clients could not either`,
      { cause: error },
    );
  }
}

// The methods are listed in records, so that the compiler reports a missing one.
const AGENT_METHODS: Record<keyof HostAgent, true> = {
  describe: true,
  now: true,
  reflect: true,
  writeFile: true,
  openNode: true,
  openReferenceHardware: true,
  nft: true,
  openSharedDevices: true,
  tc: true,
  explainNoNetem: true,
  readLog: true,
  heal: true,
};
const RUNNER_METHODS: Record<Exclude<keyof NodeRunner, "processes">, true> = {
  start: true,
  awaitReadyLine: true,
  awaitEnd: true,
  recordProcesses: true,
  hasForeignListener: true,
  unmount: true,
  replaceHosts: true,
};
type Processes = Omit<ProcessTarget, "name">;
const PROCESSES_METHODS: Record<keyof Processes, true> = {
  kill: true,
  terminate: true,
  pause: true,
  resume: true,
  state: true,
  processes: true,
  starve: true,
  starvedMs: true,
};
const HARDWARE_METHODS: Record<keyof ReferenceHardware, true> = {
  setClock: true,
  setDisk: true,
  diskHits: true,
  damage: true,
  restore: true,
  wipe: true,
};

/** The first line of the loader's output, followed by the major version of Node.js. */
const HELLO = "kvtest host agent: Node.js ";
const NODE_MAJOR_MIN = 20;
const AGENT = "dist/src/cluster/host-agent.js";
/**
 * Creates a directory, writes the files of the next input line to it and becomes the agent. It must
 * fit on one line of a shell script, between single quotes.
 */
const LOADER = `
import fs from "node:fs"; import os from "node:os"; import path from "node:path";
console.log("${HELLO}" + process.versions.node.split(".")[0]);
let text = "";
process.stdin.setEncoding("utf8").on("data", function read(chunk) {
  text += chunk;
  const end = text.indexOf("\\n");
  if (end < 0) return;
  process.stdin.off("data", read).pause();
  process.stdin.unshift(text.slice(end + 1));
  const dir = fs.mkdtempSync(path.join(os.tmpdir(), "kvtest-host-"));
  for (const [name, content] of Object.entries(JSON.parse(text.slice(0, end)))) {
    fs.mkdirSync(path.dirname(path.join(dir, name)), { recursive: true });
    fs.writeFileSync(path.join(dir, name), content);
  }
  import(path.join(dir, "${AGENT}"));
});
`.replaceAll("\n", " ");

/** The files that run on hosts, with everything that they import. */
function readProgram(): { readonly [path: string]: string } {
  const root = packageFile("dist/host");
  const files = readdirSync(root, { recursive: true, encoding: "utf8" }).filter((path) =>
    path.endsWith(".js"),
  );
  return {
    "package.json": '{"type":"module"}',
    ...Object.fromEntries(
      files.map((path) => [`dist/${path}`, readFileSync(join(root, path), "utf8")]),
    ),
  };
}

/** Calls the agent on one host. */
class Connection {
  readonly #name: string;
  readonly #process: ReturnType<typeof startShell>;
  readonly #ended: Promise<null>;
  readonly #loss = new AbortController();
  #stderr = "";
  /** Null until the agent runs. */
  #rpc: BirpcReturn<AgentFunctions, AgentEvents> | null = null;
  #heardAtMs = 0;
  #isClosing = false;
  /** Why no call can be answered any more. */
  #error: HostError | null = null;

  private constructor(name: string, via: string) {
    this.#name = name;
    this.#process = startShell(via.replaceAll("{}", name));
    this.#process.stderr.on("data", (chunk: Buffer) => {
      this.#stderr = (this.#stderr + chunk.toString()).slice(-STDERR_LENGTH_MAX);
    });
    this.#ended = this.#process.then(() => {
      this.#error ??= new HostError(`${name}: ${explainEnd(this.#stderr)}`);
      this.#rpc?.$close(this.#error);
      if (!this.#isClosing) this.#loss.abort();
      return null;
    });
  }

  get lost(): AbortSignal {
    return this.#loss.signal;
  }

  static async open(name: string, via: string): Promise<Connection> {
    const connection = new Connection(name, via);
    const timeout = setTimeout(() => connection.#giveUp(CONNECT_TIMEOUT_MS), CONNECT_TIMEOUT_MS);
    try {
      await connection.#upload();
      return connection;
    } catch (error) {
      await connection.close();
      throw error;
    } finally {
      clearTimeout(timeout);
    }
  }

  async #upload(): Promise<void> {
    const { stdin, stdout } = this.#process;
    const lines = createInterface({ input: stdout });
    const greeted = new Promise<number>((resolve) => {
      lines.on("line", function read(line) {
        // A login script may print something first.
        if (!line.startsWith(HELLO)) return;
        lines.off("line", read);
        resolve(Number(line.slice(HELLO.length)));
      });
    });

    stdin.write(`exec node --input-type=module -e '${LOADER}'\n`);
    // The shell may read ahead, so the program must not follow before Node.js runs.
    const major = await Promise.race([greeted, this.#ended]);
    if (this.#error !== null) throw this.#error;
    if (Number(major) < NODE_MAJOR_MIN) {
      throw new HostError(
        `${this.#name}: Node.js ${major} is too old (expected ${NODE_MAJOR_MIN} or newer)`,
      );
    }

    // The agent writes all further lines.
    const events: AgentEvents = {
      // The event gets the time of this machine, because the clock of the host may differ.
      reportCommand: (event) =>
        reportCommand({ ...event, host: this.#name, time: new Date().toISOString() }),
    };
    this.#rpc = createBirpc<AgentFunctions, AgentEvents>(events, {
      post: (message) => stdin.write(`${JSON.stringify(message)}\n`),
      on: (receive) => void lines.on("line", receive),
      deserialize: JSON.parse,
      timeout: -1,
    });
    lines.on("line", () => (this.#heardAtMs = performance.now()));
    stdin.write(`${JSON.stringify(readProgram())}\n`);

    this.#heardAtMs = performance.now();
    const ping = setInterval(() => {
      if (performance.now() - this.#heardAtMs > SILENCE_MAX_MS) this.#giveUp(SILENCE_MAX_MS);
      void this.#call("agent", "now", []).catch(() => undefined);
    }, PING_INTERVAL_MS);
    void this.#ended.then(() => clearInterval(ping));
  }

  /** An object whose methods run on the host. */
  createProxy<T extends object>(object: string, methods: Record<keyof T, true>): T {
    const entries = Object.keys(methods).map((method) => [
      method,
      (...args: readonly unknown[]) => this.#call(object, method, args),
    ]);
    return Object.fromEntries(entries) as T;
  }

  async #call(object: string, method: string, args: readonly unknown[]): Promise<unknown> {
    if (this.#error !== null) throw this.#error;
    const reply = await this.#rpc!.call(object, method, args);
    if ("error" in reply) throw new HostError(`${this.#name}: ${reply.error}`);
    return reply.value;
  }

  #giveUp(silentMs: number): void {
    this.#error ??= new HostError(`${this.#name}: no answer for ${silentMs / 1000} s`);
    this.#process.kill("SIGKILL");
  }

  /** Closes the input of the agent without waiting. The agent then ends everything. */
  abandon(): void {
    this.#process.stdin.destroy();
  }

  /** Resolves when nothing is left on the host. */
  async close(): Promise<void> {
    this.#isClosing = true;
    this.#process.stdin.end();
    const timeout = setTimeout(() => this.#giveUp(CLOSE_TIMEOUT_MS), CLOSE_TIMEOUT_MS);
    await this.#ended;
    clearTimeout(timeout);
  }
}

function explainEnd(stderr: string): string {
  if (/node: (?:command )?not found/.test(stderr)) {
    return "Node.js was not found in the PATH of non-interactive shells";
  }
  const lines = hideSecrets(stderr).trim().split("\n");
  // Node.js prints an error before its stack trace.
  const line = lines.find((text) => text.includes("Error: ")) ?? lines.at(-1);
  return line || "the connection was closed";
}

/**
 * Starts `sh` on a host. The command is detached, because Ctrl-C in the terminal must not reach it.
 */
const startShell = (command: string) => startDetached("sh", ["-c", `exec ${command} sh`]);
