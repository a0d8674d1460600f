/**
 * One node of a cluster: starts its program, detects when it is ready, and restarts it on the same
 * port.
 */

import { statSync } from "node:fs";
import { setTimeout as sleep } from "node:timers/promises";
import { errorMessage } from "../../checker/base/text.js";
import { reportsFailure } from "../../checker/run/error-reports.js";
import { classifyEnd, hasFatalSignal, lacksPort, readCause } from "../../checker/run/exit-cause.js";
import type { NodeExit } from "../../checker/run/run-record.js";
import type { ProcessState, ProcessTarget } from "../../nemesis/host/process-group.js";
import type { Address } from "../core/endpoint.js";
import type { Log } from "../core/log.js";
import type { Suspicion } from "../core/usage-error.js";
import { findMissingDependency } from "./container/container.js";
import {
  ALLOW_MORE_TIME,
  findListeners,
  formatLastOutput,
  formatListeners,
} from "./explain-not-ready.js";
import { describeCommand, type NodeSpec } from "./launch.js";
import type { ExitStatus, NodePlacement, NodeRunner } from "./local-host.js";
import type { NodeHardware, ReadyLine } from "./node-hardware.js";
import { dropUsage, type LogPart, readExitLog, readLogEnd } from "./node-log.js";
import type { NodeProgram } from "./node-program.js";

/** How often a starting node is asked whether it is ready, and how long each answer may take. */
const POLL_INTERVAL_MS = 30;
const POLL_TIMEOUT_MS = 1000;

export interface ClusterNodeOptions {
  readonly program: NodeProgram;
  /**
   * Describes the node with the addresses that it and its peers have now. `port` may be 0 for the first
   * start. After a restart the node listens on the same port again.
   */
  readonly describe: () => NodeSpec;
  /** The link that clients use to reach the node. */
  readonly clientAddress: Address;
  readonly placement: NodePlacement;
  readonly hardware: NodeHardware;
  readonly runner: NodeRunner;
  /** Where the user finds the log when the node does not start. */
  readonly logFile: string;
  /** Whether the node runs on another machine. Default: no. */
  readonly isRemote?: boolean;
  /** The log of kvtest itself. */
  readonly log?: Log;
  /** Each start waits for this. */
  readonly beforeStart: () => Promise<void>;
  /**
   * Called with the node's port: when it is ready, or just before that if the port is known in
   * advance.
   */
  readonly onReady: (ready: ReadyLine) => Promise<void>;
  /** Called when the process has ended, for whatever reason. Its port may then be reused. */
  readonly onExit: () => void;
}

/** Matches a line of a log that is likely to say why a node did not start. */
const ERROR_LINE = /error|fatal|panic|denied|cannot|not found|no such file|usage/i;

/** Like a supervisor, kvtest does not restart a crashing program in a tight loop. */
const RESTART_DELAY_MS = 500;
/** The end of a period that has yet to begin. Like any finite one, it is for the current process only. */
const NOT_BEGUN = Number.MAX_SAFE_INTEGER;
const ASK_AGAIN_MS = 200;
/** A node with `restart` gets this many attempts to become ready for the first time. */
const FIRST_STARTS_MAX = 12;
/** strace stops a node at each call, so its start gets this many times as long. */
const TRACED_FACTOR = 4;

export const describeStatus = ({ code, signal }: ExitStatus): string => {
  if (signal !== null) return `signal ${signal}`;
  return code !== null ? `exit code ${code}` : "unknown status";
};

/** The program of a node did not start, which is not a defect of kvtest. */
export class NodeStartError extends Error {
  /**
   * For each node, the TCP ports that it listened on when the start was given up, and the port that
   * kvtest tried.
   */
  ports: {
    readonly [node: string]: { readonly open: readonly number[]; readonly expected: number };
  } = {};
}

/** A node was not ready in time. */
export class SlowStart extends NodeStartError {}

/** A node ended before it was ready, and may do better the next time. */
class EarlyExit extends NodeStartError {
  readonly status: ExitStatus;
  /** Set if it has crashed, and has not just given up, as a node does whose peers are late. */
  readonly suspicion?: Suspicion;

  constructor(message: string, status: ExitStatus, exit: NodeExit) {
    super(message);
    const hasCrashed =
      hasFatalSignal(exit) ||
      exit.log.some(reportsFailure) ||
      // A store with a fixed port can run only once on a machine.
      (readCause(exit).kind === "fatal" && !lacksPort(exit));
    if (hasCrashed) this.suspicion = { exit };
    this.status = status;
  }
}

type Allowance = Pick<NodeExit, "allowed" | "excuse">;

/** An exit of which it is not yet known whether it is allowed. */
type SeenExit = Omit<NodeExit, keyof Allowance>;

interface AllowOptions {
  /** Whether the node is only removed, which gives it no reason to panic. Default: it is harmed. */
  readonly isRemoved?: boolean;
  /** Whether the node answers now. Default: it does. */
  readonly answers?: () => Promise<boolean>;
}

/** A supervisor starts a node again and again until those that it needs are up. */
const AT_FIRST_START: Allowance = {
  allowed: "its cluster was still starting",
  excuse: "first-start",
};

export class ClusterNode {
  readonly name: string;
  readonly #options: ClusterNodeOptions;
  readonly definition: ReturnType<NonNullable<NodeProgram["describeNode"]>>;
  readonly hardware: NodeHardware;
  /** Everything that runs for the node. */
  readonly processes: ProcessTarget;
  #pid: number | null = null;
  #firstLaunch: ReturnType<NodeProgram["launch"]> | null = null;
  #ready: ReadyLine | null = null;
  #exited: Promise<ExitStatus | null> = Promise.resolve(null);
  #spawned: Promise<number> = Promise.resolve(0);
  #started: Promise<ReadyLine> | null = null;
  /** The state is "stopping" while kvtest ends the processes, and after it has ended them. */
  #state: "starting" | "running" | "stopping" = "stopping";
  #isStopped = false;
  #isSetUp = false;
  /** Aborted when the current process ends. */
  #alive = new AbortController();
  /** Where the output of the current process begins in the log. */
  #logFrom = 0;
  /** Where the log ended before the latest probe of readiness. If that has succeeded, all before is harmless. */
  #logAtProbe = 0;
  /** Whether strace follows the current process from its start. */
  #isTraced = false;
  /** Whether the current process has been ready. */
  #wasReady = false;
  /** The output of the earlier processes that were ready, and ran until kvtest ended them. */
  readonly #healthyLog: LogPart[] = [];
  /** The addresses that the node listened on when it was killed for not being ready. */
  #lastListeners: readonly Address[] = [];
  /** Why the node may exit, and until when (`performance.now`). */
  readonly #allowances = new Map<string, number>();
  /** Those of the reasons that stand for a removal. */
  readonly #removals = new Set<string>();
  /** Called when the node ends although kvtest did not stop it, or does not become ready. */
  onUnexpectedExit: ((exit: NodeExit) => void) | null = null;
  /** The exits that a restart has followed while `onUnexpectedExit` was not set. */
  readonly unreportedExits: NodeExit[] = [];
  /**
   * A start is not given up before this time of `performance.now()`, even if it exceeds the limit
   * of the program.
   */
  waitsUntilMs = 0;

  constructor(options: ClusterNodeOptions) {
    this.name = options.describe().name;
    this.#options = options;
    this.definition = options.program.describeNode?.(this.name) ?? {};
    this.hardware = options.hardware;
    this.processes = options.runner.processes;
  }

  get options(): ClusterNodeOptions {
    return this.#options;
  }

  get spec(): NodeSpec {
    return this.#options.describe();
  }

  /** How its program was first started, or null before that. */
  get firstLaunch(): ReturnType<NodeProgram["launch"]> | null {
    return this.#firstLaunch;
  }

  get ready(): ReadyLine | null {
    return this.#ready;
  }

  /** Whether its current process has become ready. */
  get isUp(): boolean {
    return this.#state === "running" && this.#pid !== null;
  }

  /** The first process, which leads a process group; null while the node is down. */
  get pid(): number | null {
    return this.#pid;
  }

  /**
   * Starts the node, unless it is running, and resolves when it is ready. If the node ends before
   * that, the error has the path of its log.
   */
  start(): Promise<ReadyLine> {
    if (this.#started !== null) return this.#started;

    const started: Promise<ReadyLine> = this.#start().catch((error: unknown) => {
      if (this.#started === started) this.#started = null;
      if (this.definition.role !== "task") {
        this.#options.log?.(
          `${this.name} did not become ready`,
          { why: errorMessage(error) },
          "warn",
        );
      }
      throw error;
    });
    this.#started = started;
    return started;
  }

  /**
   * Starts the node for the first time. A node with `restart` may end a few times, for example
   * until others are up. For a task, this resolves when the task has ended.
   */
  async startFirst(): Promise<void> {
    for (let attempt = 1; ; attempt++) {
      try {
        await this.start();
        return;
      } catch (error) {
        if (!(error instanceof EarlyExit)) throw error;
        if (this.definition.role === "task" && error.status.code === 0) return;
        if (this.definition.restart !== true || attempt === FIRST_STARTS_MAX) throw error;
        await sleep(RESTART_DELAY_MS);
        if (this.#isStopped) throw error;
      }
    }
  }

  /** Runs `afterStart` for the first start. From now on it runs after every restart too. */
  async setUp(): Promise<void> {
    this.#isSetUp = true;
    const { program } = this.#options;
    if (this.#state === "running") await program.afterStart?.(this.spec, this.#alive.signal);
  }

  /** Kills the node for good. */
  stop(): Promise<void> {
    this.#isStopped = true;
    return this.kill();
  }

  /**
   * Declares that exits are correct behaviour for `forMs`. A finite period begins only when the node
   * `answers`, because a process that has given up may take long to end.
   */
  allowExit(reason: string, forMs: number, options: AllowOptions = {}): void {
    const { isRemoved = false, answers = async (): Promise<boolean> => true } = options;
    if (isRemoved) this.#removals.add(reason);
    if (forMs === 0 || forMs === Infinity) return void this.#allowances.set(reason, forMs);

    const { signal } = this.#alive;
    const begin = async (): Promise<void> => {
      while (!signal.aborted && !(await answers())) await sleep(ASK_AGAIN_MS, null, { ref: false });
      if (signal.aborted || this.#allowances.get(reason) !== NOT_BEGUN) return;
      this.#allowances.set(reason, performance.now() + forMs);
    };
    this.#allowances.set(reason, NOT_BEGUN);
    void begin();
  }

  async #start(): Promise<ReadyLine> {
    const { program, hardware, runner, beforeStart, onReady, log } = this.#options;
    const { spec } = this;
    const startMs = performance.now();
    this.#state = "starting";
    this.#logFrom = this.#measureLog();
    this.#logAtProbe = this.#logFrom;
    this.#wasReady = false;
    // An allowance that runs out is for the process that has met the fault.
    for (const [reason, untilMs] of this.#allowances) {
      if (untilMs < Infinity) this.#allowances.delete(reason);
    }

    const plain = program.launch(spec, this.#ready);
    this.#firstLaunch ??= plain;
    const command = hardware.wrapLaunch(plain);
    const launch = program.files?.confine(this.name, command) ?? command;
    const hasReadyLine = program.readyBy === "ready line";
    log?.(`starting ${this.name}`, describeCommand(command));
    const spawn = (beforeRun?: (pid: number) => Promise<void>): Promise<number> => {
      this.#isTraced = beforeRun !== undefined;
      return runner.start({ ...launch, ...this.#options.placement, hasReadyLine, beforeRun });
    };
    this.#spawned = Promise.all([hardware.beforeStart?.(), beforeStart()]).then(([beforeRun]) =>
      spawn(beforeRun),
    );
    const pid = await this.#spawned;
    this.#pid = pid;
    this.#alive = new AbortController();
    const { signal } = this.#alive;
    this.#exited = this.#awaitEnd(pid);

    // Some databases are ready only after the other nodes have reached them, so the links need the
    // port now.
    if (!hasReadyLine) await onReady(this.#buildReadyLine(pid));
    const ready =
      typeof program.readyBy === "function"
        ? await this.#awaitHandshake(program.readyBy({ ...spec, isRestart: this.#isSetUp }), pid)
        : await this.#awaitReady(hasReadyLine ? runner.awaitReadyLine() : null, pid);
    this.#ready = ready;
    this.#wasReady = true;
    const tookMs = Math.round(performance.now() - startMs);
    log?.(`${this.name} is ready`, { port: ready.port, tookMs });

    if (this.#state === "starting") this.#state = "running";
    if (hasReadyLine) await onReady(ready);
    await Promise.all([runner.recordProcesses(), hardware.processReady?.()]);
    // `afterStart` is not awaited: it may need other nodes, which a fault still keeps away.
    if (this.#isSetUp) void program.afterStart?.({ ...spec, isRestart: true }, signal);
    return ready;
  }

  async #awaitEnd(pid: number): Promise<ExitStatus> {
    const { program, hardware, runner, onExit } = this.#options;
    const status = await runner.awaitEnd();
    hardware.processEnded(pid);
    this.#alive.abort();
    this.#pid = null;
    onExit();

    const state = this.#state;
    this.#started = null;
    program.afterEnd?.(this.name, state === "stopping" ? null : status);
    const ending = state === "stopping" ? "was stopped by kvtest" : "exited by itself";
    const level = state === "stopping" || this.definition.role === "task" ? "info" : "warn";
    this.#options.log?.(`${this.name} ${ending}`, { status: describeStatus(status) }, level);
    if (state === "stopping") {
      if (!this.#wasReady) return status;

      // A node may crash on its way down, or just before the signal of kvtest.
      const exit =
        status.signal === "SIGKILL" ? null : this.#readExit("running", describeStatus(status));
      if (exit !== null && classifyEnd(exit) !== "exit") this.#report(exit, status);
      else this.#healthyLog.push({ from: this.#logFrom, to: this.#measureLog() });
      return status;
    }

    this.#report(this.#readExit(state, describeStatus(status)), status);
    // The fault that this process has met is over, so nothing else would bring the node back.
    const isAftermath = Number.isFinite(this.#findFaultAllowance()?.[1]);
    if (state === "running" && (this.definition.restart === true || isAftermath)) {
      void this.#restartLater();
    }
    return status;
  }

  /** The size of the log, in bytes. */
  #measureLog(): number {
    return statSync(this.#options.logFile, { throwIfNoEntry: false })?.size ?? 0;
  }

  #readExit(state: NodeExit["state"], status: string): SeenExit {
    const start = state === "running" ? [{ from: this.#logFrom, to: this.#logAtProbe }] : [];
    const logged = readExitLog(this.#options.logFile, this.#logFrom, [
      ...this.#healthyLog,
      ...start,
    ]);
    return { node: this.name, state, status, ...logged };
  }

  #report(seen: SeenExit, status: ExitStatus | null): void {
    const exit = { ...seen, ...this.#findAllowance(seen, status) };
    if (this.onUnexpectedExit !== null) this.onUnexpectedExit(exit);
    else if (this.definition.restart === true) {
      // Nobody else would ever notice, because the node comes back.
      this.unreportedExits.push(this.#isSetUp ? exit : { ...exit, ...AT_FIRST_START });
    }
  }

  /**
   * Says why an exit is allowed, if it is. `status` is null if the node did not exit, but did not become
   * ready either. That a node is restarted allows nothing.
   */
  #findAllowance(exit: SeenExit, status: ExitStatus | null): Allowance {
    const end = classifyEnd(exit);
    const fits = (reason: string): boolean =>
      end === "exit" || (end === "panic" && !this.#removals.has(reason));
    const [byFault] = this.#findFaultAllowance(fits) ?? [];
    if (byFault !== undefined) return { allowed: byFault, excuse: "harmed-node" };

    const { mayExit } = this.definition;
    if (status === null || mayExit === undefined) return { allowed: null };
    const { codes, log: text } = mayExit;
    const hasCode = codes === undefined || (status.code !== null && codes.includes(status.code));
    const hasText =
      text === undefined ||
      readLogEnd(this.#options.logFile, this.#logFrom).some((line) => line.includes(text));
    return { allowed: hasCode && hasText ? "its definition allows that" : null };
  }

  /** The first reason for which a fault allows an exit now, and until when it does. */
  #findFaultAllowance(
    fits: (reason: string) => boolean = () => true,
  ): readonly [string, number] | undefined {
    return [...this.#allowances].find(
      ([reason, untilMs]) => performance.now() < untilMs && fits(reason),
    );
  }

  async #restartLater(): Promise<void> {
    await sleep(RESTART_DELAY_MS, null, { ref: false });
    // The rejection is ignored, because a failure to start is reported as an exit.
    if (this.#state === "running") await this.start().catch(() => null);
  }

  /**
   * Sends SIGKILL to everything that runs for the node and waits until it has ended. Works on
   * stopped processes too.
   */
  kill(): Promise<void> {
    return this.#stop(() => this.processes.kill());
  }

  /** Sends SIGTERM and waits until all processes have ended. */
  terminate(): Promise<void> {
    return this.#stop(() => this.processes.terminate());
  }

  async #stop(signal: () => Promise<void>): Promise<void> {
    this.#state = "stopping";
    // A restart may be in progress whose process does not exist yet.
    await this.#spawned.catch(() => null);
    await signal();
    await this.#exited;
  }

  pause(): Promise<void> {
    return this.processes.pause();
  }

  resume(): Promise<void> {
    return this.processes.resume();
  }

  state(): Promise<ProcessState> {
    return this.processes.state();
  }

  /** The TCP ports that the node listens on, or listened on when its start was given up. */
  async listPorts(): Promise<NodeStartError["ports"][string]> {
    const listeners = [...((await this.#findListeners()) ?? []), ...this.#lastListeners];
    const open = [...new Set(listeners.map(({ port }) => port))].toSorted((a, b) => a - b);
    return { open, expected: this.spec.port };
  }

  /**
   * Where the node listens. The result is null if the node is down, or on a remote host, whose
   * sockets cannot be seen from here.
   */
  async #findListeners(): Promise<readonly Address[] | null> {
    if (this.#pid === null || this.#options.isRemote === true) return null;
    return findListeners(this.processes).catch(() => null);
  }

  /**
   * Waits for the handshake of a node. If the handshake fails, all processes of the node are
   * killed.
   */
  async #awaitHandshake(handshake: Promise<void>, pid: number): Promise<ReadyLine> {
    try {
      await handshake;
      return this.#buildReadyLine(pid);
    } catch (error) {
      await this.kill();
      throw error;
    }
  }

  /**
   * Waits for `readyLine`, or polls `isReady` if that is null. If the node does not become ready,
   * all its processes are killed.
   */
  async #awaitReady(readyLine: Promise<ReadyLine> | null, pid: number): Promise<ReadyLine> {
    const { logFile, program } = this.#options;
    const over = new AbortController();

    const failure = (why: string) => {
      const log = readLogEnd(logFile, this.#logFrom, dropUsage);
      const line = log.find((text) => ERROR_LINE.test(text));
      const more = log.length === 1 && line !== undefined ? "" : formatLastOutput(log);
      const quoted = line === undefined ? "" : `: ${line}`;
      return new NodeStartError(`${this.name} ${why}; its log: ${logFile}${quoted}${more}`);
    };

    const timeout = new Promise<never>((_, reject) => {
      const giveUp = (waitedMs: number): void => {
        const moreMs = this.waitsUntilMs - performance.now();
        if (moreMs > 0) {
          late = setTimeout(giveUp, moreMs, waitedMs + moreMs);
          return;
        }
        const status = `not ready within ${Math.round(waitedMs / 100) / 10} s`;
        if (this.#state === "starting") {
          this.#report(this.#readExit("not-ready", status), null);
        }
        reject(new SlowStart(failure(`was ${status}`).message));
      };
      const limitMs = program.readyTimeoutMs * (this.#isTraced ? TRACED_FACTOR : 1);
      let late = setTimeout(giveUp, limitMs, limitMs);
      over.signal.addEventListener("abort", () => clearTimeout(late));
    });

    const ended = this.#exited.then((status) => {
      const missing =
        status?.code === 0 ? null : findMissingDependency(readLogEnd(logFile, this.#logFrom));
      if (missing !== null) throw failure(`lacks ${missing}`);
      const why = this.definition.role === "task" ? "failed" : "ended before it was ready";
      const logged = readExitLog(logFile, this.#logFrom);
      const exit: SeenExit = {
        node: this.name,
        state: "first-start",
        status: describeStatus(status!),
        ...logged,
      };
      throw new EarlyExit(failure(why).message, status!, {
        ...exit,
        ...this.#findAllowance(exit, status),
      });
    });

    try {
      if (this.definition.role === "task") return await Promise.race([timeout, ended]);
      return await Promise.race([
        readyLine ?? this.#pollUntilReady(pid, over.signal),
        timeout,
        ended,
      ]);
    } catch (error) {
      over.abort();
      if (error instanceof NodeStartError && readyLine === null) {
        const listeners = await this.#findListeners();
        this.#lastListeners = listeners ?? [];
        const problem = error instanceof SlowStart ? program.lastProblem?.(this.name) : null;
        error.message += formatListeners(listeners, this.spec, problem ?? null);
        if (error instanceof SlowStart) error.message += ALLOW_MORE_TIME;
      }
      await this.kill();
      throw error;
    } finally {
      over.abort();
    }
  }

  #buildReadyLine(pid: number): ReadyLine {
    const { port } = this.spec;
    return { ready: true, name: this.name, port, httpPort: port, pid };
  }

  async #pollUntilReady(pid: number, over: AbortSignal): Promise<ReadyLine> {
    const { program, clientAddress, runner } = this.#options;
    const { spec } = this;
    const nodeAddress = { host: spec.host, port: spec.port };
    for (;;) {
      if (!over.aborted) this.#logAtProbe = this.#measureLog();
      // After the node has ended another program may answer on its port, so check the processes
      // last.
      const answers = await program.isReady(
        { name: this.name, nodeAddress, clientAddress },
        POLL_TIMEOUT_MS,
      );
      const isUp = answers && (await this.state()) !== "gone";
      if (answers && (await runner.hasForeignListener(nodeAddress))) {
        throw new NodeStartError(
          `${this.name}: the program on port ${spec.port} is not among the processes of the start command, so kvtest cannot ` +
            "kill, pause or stop it. Start the database program itself, in the foreground and not through a daemon such as Docker",
        );
      }
      if (isUp || over.aborted) return this.#buildReadyLine(pid);
      await sleep(POLL_INTERVAL_MS);
    }
  }
}
