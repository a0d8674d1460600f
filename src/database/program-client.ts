/**
 * A database client that is a program in any language. It reads one operation per line from stdin
 * and writes one result per line to stdout, both in JSON:
 *
 *     {"f":"connect"}                            {"type":"ok"}
 *     {"f":"read","key":"k1"}                    {"type":"ok","value":3}
 *     {"f":"write","key":"k1","value":4}         {"type":"ok"}
 *     {"f":"cas","key":"k1","from":3,"to":5}     {"type":"fail","error":"mismatch"}
 *     {"f":"transact","steps":[["r","k1",null]]} {"type":"ok","value":[["r","k1",4]]}
 *     {"f":"dump"}                               {"type":"info","error":"connection lost"}
 *
 * `fail` means that the operation had no effect and never will, `info` that this is unknown.
 * `connect` is always the first operation. A program that does not connect in advance answers `ok`.
 */

import { createInterface } from "node:readline";
import { execa, type Subprocess } from "execa";
import type { Json } from "../../checker/history/event.js";
import { createProcessTarget } from "../../nemesis/host/process-group.js";
import { addDescendants, isAlive, listProcesses } from "../../nemesis/host/processes.js";
import { describeEnd, killChild } from "../../nemesis/host/run-program.js";
import { type SharedBoundary, wrapCommand } from "../../nemesis/host/shared-boundary.js";
import { sendSignal } from "../../nemesis/host/signal.js";
import type { ProcessId, Target } from "../../nemesis/system.js";
import { isObject } from "../../checker/base/json.js";
import { labelCommand } from "../cluster/commands.js";
import type { Address } from "../core/endpoint.js";
import {
  type ChangeBatch,
  type DatabaseClient,
  DefiniteError,
  type DefiniteErrorName,
  fillTemplate,
  type LogEntry,
} from "./database-client.js";
import { ERRORS } from "../../checker/history/outcome.js";

export const CLIENT_OPERATIONS = [
  "read",
  "write",
  "delete",
  "cas",
  "transact",
  "dump",
  "watch",
  "acquireLock",
  "renewLock",
  "releaseLock",
  "addJob",
  "takeJob",
  "renewJob",
  "completeJob",
  "appendToLog",
  "readLog",
] as const;
type ClientOperation = (typeof CLIENT_OPERATIONS)[number];

/**
 * A client in any language: a program that reads requests and writes replies, one JSON object per
 * line.
 */
export interface ClientProgram {
  readonly command: string;
  /**
   * May contain {host} and {port}, the address of the client's node, and {nodes}: host:port of all,
   * with commas between.
   */
  readonly args?: readonly string[];
  readonly env?: { readonly [name: string]: string };
  /** Default: the directory of the definition. */
  readonly cwd?: string;
  /** The operations that the program supports. Default: read and write. */
  readonly operations?: readonly ClientOperation[];
}

/**
 * The programs of one client, which a fault can pause. A program that replaces a paused program
 * starts only when the pause ends.
 */
export class ClientProcesses {
  readonly target: Target;
  readonly running = new Set<Subprocess>();
  resumed: Promise<void> = Promise.resolve();

  constructor(name: string) {
    const { pause, state, processes } = createProcessTarget(name, async () => {
      const allProcesses = await listProcesses();
      const own = new Set([...this.running].flatMap(({ pid }) => pid ?? []));
      addDescendants(own, allProcesses);
      return allProcesses.filter(({ pid }) => own.has(pid));
    });

    let stopped: readonly ProcessId[] = [];
    let release = (): void => undefined;
    this.target = {
      name,
      state,
      processes,
      pause: async () => {
        this.resumed = new Promise((resolve) => {
          release = resolve;
        });
        await pause();
        stopped = await processes();
      },
      resume: async () => {
        // This also reaches the children of a program that was killed meanwhile.
        const alive = await Promise.all(stopped.map(isAlive));
        sendSignal(
          stopped.filter((_, i) => alive[i]),
          "SIGCONT",
        );
        release();
      },
    };
  }
}

interface ProgramContext {
  /** The addresses of all nodes. Default: only the client's own. */
  readonly nodes?: readonly Address[];
  readonly processes?: ClientProcesses;
  readonly boundary?: SharedBoundary;
}

/** The program is started by `connect` and killed by `close`. */
export function createProgramClient(
  program: ClientProgram,
  at: Address,
  context: ProgramContext = {},
): DatabaseClient {
  let isClosed = false;
  let running: RunningProgram | null = null;
  const send = async (request: {
    readonly f: string;
    readonly [field: string]: unknown;
  }): Promise<Json> => {
    if (running === null) {
      throw new DefiniteError("unreachable", "the client program was not started");
    }
    return parseResult(await running.ask(JSON.stringify(request)));
  };

  const { operations = ["read", "write"] } = program;
  const client: Required<Omit<DatabaseClient, "withLock">> = {
    connect: async () => {
      if (context.processes !== undefined) await context.processes.resumed;
      if (!isClosed) running = new RunningProgram(program, at, context);
      await send({ f: "connect" });
    },
    read: (key) => send({ f: "read", key }),
    write: async (key, value) => void (await send({ f: "write", key, value })),
    delete: async (key) => void (await send({ f: "delete", key })),
    cas: async (key, from, to) => void (await send({ f: "cas", key, from, to })),
    // These results are validated by the caller.
    transact: async (steps) => (await send({ f: "transact", steps })) as readonly Json[],
    dump: async () => (await send({ f: "dump" })) as { readonly [key: string]: Json },
    acquireLock: async (name, { owner, leaseMs }) =>
      (await send({ f: "acquireLock", name, owner, leaseMs })) as number | null,
    releaseLock: async (name, { owner }) => void (await send({ f: "releaseLock", name, owner })),
    renewLock: async (name, { owner, leaseMs }) =>
      void (await send({ f: "renewLock", name, owner, leaseMs })),
    addJob: (queue, job, { leaseMs }) => send({ f: "addJob", queue, job, leaseMs }),
    takeJob: async (queue, { owner, leaseMs }) =>
      (await send({ f: "takeJob", queue, owner, leaseMs })) as number | null,
    renewJob: async (queue, job, { owner, leaseMs }) =>
      void (await send({ f: "renewJob", queue, job, owner, leaseMs })),
    completeJob: async (queue, job, { owner }) =>
      void (await send({ f: "completeJob", queue, job, owner })),
    appendToLog: async (name, message) =>
      (await send({ f: "appendToLog", name, message })) as number,
    readLog: async (name, from) =>
      (await send({ f: "readLog", name, from })) as unknown as readonly LogEntry[],
    // The program is asked again and again, each time with the token of its last answer.
    async *watch(prefix, { after }) {
      let token = after;
      for (;;) {
        const batch = (await send({ f: "watch", prefix, after: token })) as unknown as ChangeBatch;
        yield batch;
        token = batch.token;
      }
    },
    close: () => {
      isClosed = true;
      running?.kill();
    },
  };

  const offered: readonly string[] = ["connect", "close", ...operations];
  return Object.fromEntries(Object.entries(client).filter(([name]) => offered.includes(name)));
}

/** The process of a client program. It has at most one request open at a time. */
class RunningProgram {
  readonly #child: Subprocess;
  #pending: {
    readonly resolve: (line: string) => void;
    readonly reject: (error: Error) => void;
  } | null = null;
  #errorOutput = "";
  /** Why the program ended, or null while it runs. */
  #ended: Error | null = null;

  constructor(
    { command, args = [], env, cwd }: ClientProgram,
    at: Address,
    { nodes = [at], processes, boundary }: ProgramContext,
  ) {
    const addresses = nodes.map(({ host, port }) => `${host}:${port}`).join();
    const fill = (word: string): string =>
      fillTemplate(word, { host: at.host, port: String(at.port), nodes: addresses });
    const filled = { command: fill(command), args: args.map(fill), env, cwd };
    const { file, words, options } = wrapCommand(filled, boundary);

    // The program ends with this process anyway, so execa need not handle signals for it.
    const child = execa(file, words, {
      ...options,
      extendEnv: false,
      buffer: false,
      reject: false,
      cleanup: false,
    });
    this.#child = child;
    labelCommand(child, [filled.command, ...filled.args]);
    processes?.running.add(child);
    child.on("exit", () => processes?.running.delete(child));
    void child.then((result) => this.#end(`the client program ended (${describeEnd(result)})`));

    child.stderr.on("data", (chunk: Buffer) => {
      this.#errorOutput = (this.#errorOutput + chunk.toString()).slice(-ERROR_OUTPUT_MAX);
    });
    createInterface({ input: child.stdout }).on("line", (line) => {
      this.#pending?.resolve(line);
      this.#pending = null;
    });
  }

  ask(line: string): Promise<string> {
    return new Promise((resolve, reject) => {
      if (this.#ended !== null) throw this.#ended;
      this.#pending = { resolve, reject };
      this.#child.stdin?.write(`${line}\n`);
    });
  }

  kill(): void {
    killChild(this.#child);
  }

  #end(reason: string): void {
    this.#ended = new Error(`${reason} ${this.#errorOutput.trim()}`.trim());
    this.#pending?.reject(this.#ended);
    this.#pending = null;
  }
}

/** When a program ends, its error quotes this many of the last characters of its stderr. */
const ERROR_OUTPUT_MAX = 500;

/**
 * Returns the value in a line that the program has written.
 * @throws DefiniteError for the result `fail`, and Error for `info` or an invalid line
 */
function parseResult(line: string): Json {
  const invalid = new Error(
    `invalid result of the client program: ${line.slice(0, 200)} (expected type ok, fail or info)`,
  );
  let result: Json;
  try {
    result = JSON.parse(line) as Json;
  } catch {
    throw invalid;
  }
  if (!isObject(result)) throw invalid;

  const { type, value = null, error = "" } = result;
  if (type === "ok") return value;
  if (type !== "fail" && type !== "info") throw invalid;
  const message = typeof error === "string" ? error : JSON.stringify(error);
  if (type === "info") throw new Error(message);
  throw new DefiniteError(isDefiniteErrorName(message) ? message : "conflict", message);
}

const isDefiniteErrorName = (name: string): name is DefiniteErrorName =>
  Object.entries(ERRORS).some(([known, { definite }]) => known === name && definite);
