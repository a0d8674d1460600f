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
 * `connect` is the first operation, and comes again after `info`. A program that does not connect
 * in advance answers `ok`.
 */

import { randomUUID } from "node:crypto";
import type { Subprocess } from "execa";
import * as z from "zod";
import type { Json } from "../../../checker/history/event.js";
import { createProcessTarget } from "../../../nemesis/host/process-group.js";
import { addDescendants, isAlive, listProcesses } from "../../../nemesis/host/processes.js";
import type { SharedBoundary } from "../../../nemesis/host/shared-boundary.js";
import { sendSignal } from "../../../nemesis/host/signal.js";
import type { ProcessId, Target } from "../../../nemesis/system.js";
import type { Address } from "../../core/endpoint.js";
import type { Parsed } from "../../core/fields.js";
import {
  type ChangeBatch,
  type DatabaseClient,
  DefiniteError,
  fillTemplate,
  type LogEntry,
} from "./database-client.js";
import { ProgramPools, type ProgramRequest, RunningProgram } from "./program-pool.js";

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

const programFields = {
  command: z.string().min(1),
  /**
   * May contain {host} and {port}, the address of the client's node, and {nodes}: host:port of all,
   * with commas between.
   */
  args: z.array(z.union([z.string(), z.number()]).transform(String)).exactOptional(),
  env: z.record(z.string(), z.union([z.string(), z.number()]).transform(String)).exactOptional(),
  /** Default: the directory of the definition. */
  cwd: z.string().exactOptional(),
  /** The operations that the program supports. Default: read and write. */
  operations: z.array(z.enum(CLIENT_OPERATIONS)).min(1).exactOptional(),
};

/**
 * A client in any language: a program that reads requests and writes replies, one JSON object per
 * line.
 */
export interface ClientProgram extends Parsed<typeof programFields> {}
export const clientProgram: z.ZodType<ClientProgram> = z.strictObject(programFields);

/**
 * The programs of one client, which a fault can pause. A program that replaces a paused program
 * starts only when the pause ends.
 */
export class ClientProcesses {
  readonly id = randomUUID();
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

export interface ProgramContext {
  /** The addresses of all nodes. Default: only the client's own. */
  readonly nodes?: readonly Address[];
  /** The processes of this client, if faults can pause them. No other client gets those. */
  readonly processes?: ClientProcesses;
  readonly boundary?: SharedBoundary;
  /** Default: the client has a program of its own, which `close` kills. */
  readonly pools?: ProgramPools;
  /** Whether the client stays open for many operations. Default: no. */
  readonly hasSession?: boolean;
}

/** `connect` borrows a process of the program, and `close` gives it back. */
export function createProgramClient(
  program: ClientProgram,
  at: Address,
  context: ProgramContext = {},
): DatabaseClient {
  const { processes, pools = new ProgramPools({ size: 1 }), hasSession = false } = context;
  let isClosed = false;
  let running: RunningProgram | null = null;
  let giveBack = (): void => undefined;
  const send = async (request: ProgramRequest): Promise<Json> => {
    if (running === null) {
      throw new DefiniteError("unreachable", "the client program was not started");
    }
    return running.ask(request);
  };

  const { operations = ["read", "write"] } = program;
  const client: Required<Omit<DatabaseClient, "withLock">> = {
    connect: async () => {
      await processes?.resumed;
      if (isClosed) return;

      const key = [at.host, at.port, processes?.id].join();
      const pool = pools.find(key, () => startProgram(program, at, context));
      const borrowed = await new Promise<RunningProgram>((resolve, reject) => {
        giveBack = pool.lend({ hasSession, resolve, reject });
      });
      if (!isClosed) running = borrowed;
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
      running = null;
      giveBack();
      if (context.pools === undefined) pools.close();
    },
  };

  const offered: readonly string[] = ["connect", "close", ...operations];
  return Object.fromEntries(Object.entries(client).filter(([name]) => offered.includes(name)));
}

async function startProgram(
  { command, args = [], env, cwd }: ClientProgram,
  at: Address,
  { nodes = [at], processes, boundary }: ProgramContext,
): Promise<RunningProgram> {
  await processes?.resumed;
  const addresses = nodes.map(({ host, port }) => `${host}:${port}`).join();
  const fill = (word: string): string =>
    fillTemplate(word, { host: at.host, port: String(at.port), nodes: addresses });
  const running = new RunningProgram(
    { command: fill(command), args: args.map(fill), env, cwd },
    boundary,
  );

  const { child } = running;
  processes?.running.add(child);
  child.on("exit", () => processes?.running.delete(child));
  return running;
}
