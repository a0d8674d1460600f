/**
 * Keeps the processes of a client program, and lends them to clients. kvtest opens a client for
 * each probe and after each timeout, and a process for each of those would stall the machine.
 */

import { createInterface } from "node:readline";
import { execa, type Subprocess } from "execa";
import { isObject, type Json, parseData } from "../../../checker/base/json.js";
import { describeEnd, killChild } from "../../../nemesis/host/run-program.js";
import { type SharedBoundary, wrapCommand } from "../../../nemesis/host/shared-boundary.js";
import { REAL_TIME, type Time } from "../../../nemesis/time.js";
import { sleep } from "../../../nemesis/timeout.js";
import { labelCommand } from "../../cluster/commands.js";
import type { LaunchCommand } from "../../cluster/launch.js";
import { cutOutsideSecrets } from "../../core/secrets.js";
import { awaitConnected, CONNECT_TIMEOUT_MS, REFUSED_DELAY_MS } from "./adapter-client.js";
import { DefiniteError, isDefiniteErrorName } from "./database-client.js";

interface PoolOptions {
  /** The most programs for one node, besides those that clients keep for their sessions. */
  readonly size: number;
  /** Called for the first program of each node that exits with an error. */
  readonly onCrash?: (why: string) => void;
  /** Default: the real time. */
  readonly time?: Time;
}

/** The pools of one cluster. */
export class ProgramPools {
  readonly #options: PoolOptions;
  readonly #pools = new Map<string, ProgramPool>();
  #isClosed = false;

  constructor(options: PoolOptions) {
    this.#options = options;
  }

  /** The pool with this key. A new pool gets its programs from `start`. */
  find(key: string, start: () => Promise<RunningProgram>): ProgramPool {
    if (this.#isClosed) throw new Error("the cluster has stopped");
    if (!this.#pools.has(key)) this.#pools.set(key, new ProgramPool(start, this.#options));
    return this.#pools.get(key)!;
  }

  /** Kills all programs. */
  close(): void {
    this.#isClosed = true;
    for (const pool of this.#pools.values()) pool.close();
  }
}

interface Borrower {
  /** Whether the client keeps its program for many operations, so that nobody can wait for it. */
  readonly hasSession: boolean;
  readonly resolve: (program: RunningProgram) => void;
  readonly reject: (error: unknown) => void;
}

/** The programs of one node. */
class ProgramPool {
  readonly #start: () => Promise<RunningProgram>;
  readonly #size: number;
  #onCrash: PoolOptions["onCrash"];
  readonly #time: Time;
  readonly #lent = new Map<Borrower, RunningProgram>();
  /** The programs that no client has, the latest last. Some may still owe an answer. */
  #free: RunningProgram[] = [];
  #waiting: Borrower[] = [];
  /** Since when each program has been silent, or has had only unknown outcomes. */
  readonly #failingSinceMs = new WeakMap<RunningProgram, number>();
  /** When a stuck program was last killed, or null if the node has served a request since. */
  #replacedAtMs: number | null = null;
  /** Whether that program has no successor yet. The others may be as stuck as it was. */
  #needsNewProgram = false;
  #isConnecting = false;
  #isClosed = false;

  constructor(
    start: () => Promise<RunningProgram>,
    { size, onCrash, time = REAL_TIME }: PoolOptions,
  ) {
    this.#start = start;
    this.#size = size;
    this.#onCrash = onCrash;
    this.#time = time;
  }

  /** Gives the borrower a connected program, as soon as there is one. Returns how to end that. */
  lend(borrower: Borrower): () => void {
    this.#waiting.push(borrower);
    this.#serve();
    return () => this.#takeBack(borrower);
  }

  close(): void {
    this.#isClosed = true;
    this.#refuse(new Error("the cluster has stopped"));
    for (const program of [...this.#free, ...this.#lent.values()]) program.kill();
  }

  #takeBack(borrower: Borrower): void {
    const program = this.#lent.get(borrower);
    this.#lent.delete(borrower);
    this.#waiting = this.#waiting.filter((other) => other !== borrower);
    if (program === undefined) return borrower.reject(new Error("the client was closed"));

    const update = (): void => {
      if (program.state === "ready") {
        this.#failingSinceMs.delete(program);
        this.#replacedAtMs = null;
      } else {
        this.#noteFailure(program);
      }
      this.#serve();
    };
    this.#free.push(program);
    // A late answer is dropped. Until it has come, it could be taken for that of another request.
    if (program.state === "busy") program.onLateAnswer = update;
    update();
  }

  #serve(): void {
    while (this.#waiting.length > 0) {
      const index = this.#free.findLastIndex(({ state }) => state === "ready");
      if (index < 0) return this.#provide();

      const [program] = this.#free.splice(index, 1);
      const borrower = this.#waiting.shift()!;
      this.#lent.set(borrower, program!);
      borrower.resolve(program!);
    }
  }

  /** Gets one more program ready. Only one connects at a time, which spreads the cost of starts. */
  #provide(): void {
    if (this.#isConnecting) return;

    for (const program of this.#free) if (program.state === "busy") this.#replaceIfStuck(program);
    this.#free = this.#free.filter(({ state }) => state !== "ended");

    const unconnected = this.#free.findLast(({ state }) => state === "unconnected");
    const returning = [...this.#lent.keys()].filter(({ hasSession }) => !hasSession).length;
    const hasRoom = this.#free.length + returning < this.#size;
    if (hasRoom && (unconnected === undefined || this.#needsNewProgram)) {
      this.#needsNewProgram = false;
      void this.#connect();
    } else if (unconnected !== undefined) {
      void this.#connect(unconnected);
    } else if (returning === 0) {
      this.#refuse(new Error("all client programs of this node still wait for an earlier reply"));
    }
  }

  /** Connects a free program, or else a new one. */
  async #connect(existing?: RunningProgram): Promise<void> {
    this.#isConnecting = true;
    let program = existing;
    try {
      program ??= await this.#start();
      program.onCrash = (why) => {
        this.#onCrash?.(why);
        this.#onCrash = undefined;
      };
      if (existing === undefined) this.#free.push(program);
      if (this.#isClosed) program.kill();
      await awaitConnected(
        program.ask({ f: "connect" }).then(() => undefined),
        this.#time,
      );
    } catch (error) {
      if (program?.state === "busy") program.kill();
      if (program?.state === "unconnected") this.#noteFailure(program);
      this.#refuse(error);
      // A program that exits whenever its node is down would otherwise be started without a pause.
      if (program?.state === "ended") await sleep(REFUSED_DELAY_MS, this.#time);
    }
    this.#isConnecting = false;
    this.#serve();
  }

  #noteFailure(program: RunningProgram): void {
    if (!this.#failingSinceMs.has(program)) this.#failingSinceMs.set(program, this.#time.nowMs());
    this.#replaceIfStuck(program);
  }

  /**
   * A program may hang, or never connect again. That must not look like an endless outage. In a true
   * outage all programs fail, so one new program at a time finds out which it is.
   */
  #replaceIfStuck(program: RunningProgram): void {
    const nowMs = this.#time.nowMs();
    const failingSinceMs = this.#failingSinceMs.get(program) ?? nowMs;
    const sinceMs = Math.max(failingSinceMs, this.#replacedAtMs ?? failingSinceMs);
    if (nowMs - sinceMs < CONNECT_TIMEOUT_MS) return;

    program.kill();
    this.#replacedAtMs = nowMs;
    this.#needsNewProgram = true;
  }

  #refuse(error: unknown): void {
    for (const { reject } of this.#waiting.splice(0)) reject(error);
  }
}

export interface ProgramRequest {
  readonly f: string;
  readonly [field: string]: unknown;
}

/** When a program ends, its error quotes this many of the last characters of its stderr. */
const ERROR_OUTPUT_MAX = 500;

/** The process of a client program. It has at most one request open at a time. */
export class RunningProgram {
  readonly child: Subprocess;
  /** After an unknown outcome a program is unconnected, because its connection may be broken. */
  state: "unconnected" | "ready" | "busy" | "ended" = "unconnected";
  /** Called once, when the open request is answered. */
  onLateAnswer: (() => void) | null = null;
  /** Called if the program exits by itself, with an error. */
  onCrash: PoolOptions["onCrash"];
  #pending: {
    readonly f: string;
    readonly resolve: (value: Json) => void;
    readonly reject: (error: Error) => void;
  } | null = null;
  #ending = "the client program was ended";

  constructor(launch: LaunchCommand, boundary?: SharedBoundary) {
    const { file, words, options } = wrapCommand(launch, boundary);

    // The program ends with this process anyway, so execa need not handle signals for it.
    const child = execa(file, words, {
      ...options,
      extendEnv: false,
      buffer: false,
      reject: false,
      cleanup: false,
    });
    this.child = child;
    labelCommand(child, [launch.command, ...(launch.args ?? [])]);

    let errorOutput = "";
    child.stderr.on("data", (chunk: Buffer) => {
      errorOutput = (errorOutput + chunk.toString()).slice(-ERROR_OUTPUT_MAX);
    });
    void child.then((result) => {
      const why = `the client program ended (${describeEnd(result)}) ${errorOutput.trim()}`.trim();
      if (this.state !== "ended" && Number(result.exitCode) > 0) this.onCrash?.(why);
      return this.kill(why);
    });
    createInterface({ input: child.stdout }).on("line", (line) => this.#receive(line));
  }

  /**
   * Sends a request, and resolves with the value of its result.
   * @throws DefiniteError for the result `fail`; Error for `info`, an invalid line or an exit
   */
  ask(request: ProgramRequest): Promise<Json> {
    return new Promise((resolve, reject) => {
      if (this.state === "ended") throw new Error(this.#ending);
      this.state = "busy";
      this.#pending = { f: request.f, resolve, reject };
      this.child.stdin?.write(`${JSON.stringify(request)}\n`);
    });
  }

  kill(why = this.#ending): void {
    this.state = "ended";
    this.#ending = why;
    this.#pending?.reject(new Error(why));
    this.#pending = null;
    killChild(this.child);
  }

  #receive(line: string): void {
    if (this.#pending === null) return;

    const result = parseData(line);
    const { type, value = null, error = "" } = isObject(result) ? result : {};
    if (type !== "ok" && type !== "fail" && type !== "info") {
      // The true result may follow, and would be taken for that of the next request.
      return this.kill(
        `invalid result of the client program: ${cutOutsideSecrets(line, 200)} (expected type ok, fail or info)`,
      );
    }

    const { f, resolve, reject } = this.#pending;
    const message = typeof error === "string" ? error : JSON.stringify(error);
    if (type === "ok") resolve(value);
    else if (type === "info") reject(new Error(message));
    else reject(new DefiniteError(isDefiniteErrorName(message) ? message : "conflict", message));

    const isRefusal = type === "fail" && f !== "connect" && message !== "unreachable";
    this.state = type === "ok" || isRefusal ? "ready" : "unconnected";
    this.#pending = null;

    const { onLateAnswer } = this;
    this.onLateAnswer = null;
    onLateAnswer?.();
  }
}
