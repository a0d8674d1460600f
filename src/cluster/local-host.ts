/** Runs the processes of nodes on this machine. `host-agent.ts` does the same for a remote host. */

import type { ChildProcess } from "node:child_process";
import { closeSync, existsSync, mkdirSync, openSync, readFileSync, writeFileSync } from "node:fs";
import { dirname, join, resolve } from "node:path";
import { createInterface } from "node:readline";
import { finished } from "node:stream/promises";
import { setTimeout as sleep } from "node:timers/promises";
import { errorMessage } from "../../checker/base/text.js";
import { Enclosure, type EnclosureOptions } from "../../nemesis/host/enclosure.js";
import { attempt } from "../../nemesis/host/file-boundary.js";
import type { NodeProcesses } from "../../nemesis/host/node-processes.js";
import { packageFile } from "../../nemesis/host/package-file.js";
import { canChangeUser } from "../../nemesis/host/privileges.js";
import type { ProcessTarget } from "../../nemesis/host/process-group.js";
import {
  type ProgramOptions,
  type StartedProgram,
  startProgram,
} from "../../nemesis/host/sandbox.js";
import { killProcesses } from "../../nemesis/host/signal.js";
import { listensAt, listSockets, readSocketTable } from "../../nemesis/host/sockets.js";
import { NO_UNDO_JOURNAL } from "../../nemesis/host/undo-journal.js";
import { createProcessTarget, type UndoJournal } from "../../nemesis/index.js";
import { REAL_TIME } from "../../nemesis/time.js";
import { poll } from "../../nemesis/timeout.js";
import type { Address } from "../core/endpoint.js";
import { HostError } from "../core/usage-error.js";
import { labelCommand } from "./commands.js";
import { Guardian } from "./guardian.js";
import type { LaunchCommand } from "./launch.js";
import { limitLog } from "./log-limit.js";
import type { ReadyLine } from "./node-hardware.js";
import { removeKeysOfRun } from "./private-keys.js";
import { createReferenceHardware, type ReferenceHardware } from "./reference-hardware.js";
import { prepareWithoutRoot } from "./without-root.js";

/**
 * How often a node whose first process has ended is asked whether anything else still runs for it.
 */
const END_POLL_INTERVAL_MS = 50;
/**
 * How long output may stay open after the end of all known processes. Without a sandbox, unknown
 * processes may have inherited the output.
 */
const OUTPUT_END_MS = 2_000;

/** A machine that runs nodes. */
export interface Host {
  /**
   * The command that starts the reference store on the host. Its configuration follows as the last
   * argument.
   */
  readonly replica: ReplicaCommand;
  /** Directory on the host with the nodes' files: `data/NODE/`, `logs/NODE.log`, `hardware/`. */
  readonly dir: string;
  /**
   * Creates the data directory of a node, and the runner of its processes. Their output is appended
   * to `logFile`, which is on this machine.
   */
  openNode(name: string, logFile: string): Promise<NodeRunner>;
  /** Opens the hardware faults of a reference-store node. `seed` decides how files are damaged. */
  openReferenceHardware(name: string, seed: number): Promise<ReferenceHardware>;
  /** Kills all nodes synchronously. */
  killNow(): void;
  /** Kills all nodes. */
  close(): Promise<void>;
}

export interface ReplicaCommand {
  readonly command: string;
  readonly program: string;
}

/** Where a node runs on its host. */
export type NodePlacement = Pick<EnclosureOptions, "prefix" | "sandbox">;

export interface NodeLaunch extends LaunchCommand, NodePlacement, Pick<ProgramOptions, "boundary"> {
  /** The data directory, if it is not the whole folder of the node. */
  readonly dataDir?: string;
  /**
   * Contents of files that must exist, by absolute path. Existing files are kept. Default: none.
   */
  readonly files?: { readonly [path: string]: string };
  /** Whether the program must not have root's rights to files. Default: false. */
  readonly withoutRoot?: boolean;
  /** Whether the program prints a ready line on stdout. Otherwise its stdout goes to the log. */
  readonly hasReadyLine: boolean;
  /** For a program on this machine: its first process waits for this before it does anything. */
  readonly beforeRun?: (pid: number) => Promise<void>;
  /**
   * For a program on this machine that talks over its standard streams. `open` gets them before any
   * output can be lost. Standard error goes to the log, unless `hasStderr`.
   */
  readonly pipes?: { readonly hasStderr: boolean; open(child: ChildProcess): void };
}

/**
 * Runs the program of one node. Arguments and results are JSON values, because the node may be on a
 * remote host.
 */
export interface NodeRunner {
  /** Everything that runs for the node. */
  readonly processes: ProcessTarget;
  /** Resolves with the number of the first process, which leads a process group. */
  start(launch: NodeLaunch): Promise<number>;
  /** Never resolves if the program ends without a ready line. */
  awaitReadyLine(): Promise<ReadyLine>;
  /**
   * Records the processes that the node has by now. Daemons among them may not be recognisable
   * later.
   */
  recordProcesses(): Promise<void>;
  /**
   * Resolves when nothing runs for the node any more; the first process may end before the others.
   */
  awaitEnd(): Promise<ExitStatus>;
  /**
   * Whether a process that does not belong to the node listens at this address of the host. False
   * if that is unknown.
   */
  hasForeignListener(at: Address): Promise<boolean>;
  /**
   * Releases the mounts and the sandbox of the node, which stay from one start to the next, as soon as
   * nothing runs in them. An overlay does not notice changes from outside, so this must follow each of them.
   */
  unmount(): Promise<void>;
  /** Replaces the `hosts` of the node's sandbox, for the programs that run in it and for all later ones. */
  replaceHosts(hosts: string): Promise<void>;
}

/** How the first process of a node ended. Both fields are null if it only started the others. */
export type ExitStatus = { readonly code: number | null; readonly signal: string | null };

const NO_STATUS: ExitStatus = { code: null, signal: null };

interface LocalHostOptions {
  /** Records each process while it is running. Default: not recorded. */
  readonly journal?: UndoJournal;
  /** Whether kvtest runs on another machine, so that `dir` is removed at the end. */
  readonly isRemote?: boolean;
}

let sharedGuardian: Guardian | null = null;

/** From now on, one guardian watches all clusters of this process. The caller must close it. */
export function shareGuardian(label: string): Guardian {
  sharedGuardian = new Guardian(label);
  return sharedGuardian;
}

export function openLocalHost(
  dir: string,
  { journal = NO_UNDO_JOURNAL, isRemote = false }: LocalHostOptions = {},
): Host {
  const guardian = sharedGuardian ?? new Guardian(dir, { dir, isRemote });
  sharedGuardian?.watchDirectory(dir, true);
  mkdirSync(join(dir, "logs"), { recursive: true });
  const runners: NodeRunner[] = [];
  return {
    replica: {
      command: process.execPath,
      program: packageFile("dist/src/store/reference/server/main.js"),
    },
    dir,
    async openNode(name, logFile) {
      const dataDir = resolve(dir, "data", name);
      mkdirSync(dataDir, { recursive: true });
      const runner = createNodeRunner(name, { dataDir, logFile, guardian, journal });
      runners.push(runner);
      return runner;
    },
    openReferenceHardware: async (name, seed) =>
      createReferenceHardware({
        file: join(dir, "hardware", name),
        dataDir: join(dir, "data", name),
        seed,
      }),
    killNow: () => guardian.killAll(),
    async close() {
      await Promise.all(runners.map((runner) => runner.unmount()));
      if (guardian !== sharedGuardian) return guardian.close();
      removeKeysOfRun(dir);
      guardian.watchDirectory(dir, false);
    },
  };
}

interface RunnerOptions {
  readonly dataDir: string;
  readonly logFile: string;
  readonly guardian: Guardian;
  readonly journal: UndoJournal;
}

export function createNodeRunner(
  name: string,
  { dataDir, logFile, guardian, journal }: RunnerOptions,
): NodeRunner {
  let pid: number | null = null;
  let members: NodeProcesses | null = null;
  let readyLine: Promise<ReadyLine> = new Promise(() => undefined);
  let ended: Promise<ExitStatus> = Promise.resolve(NO_STATUS);
  let undoEntries: number[] = [];
  /** The enclosure for the next start. */
  let kept: Enclosure | null = null;
  /** The enclosure of the latest start. */
  let latest: Enclosure | null = null;
  let replacedHosts: string | null = null;
  const listMembers = async () => (await members?.list()) ?? [];
  const processes = createProcessTarget(name, listMembers, { journal });

  const record = (): void => {
    if (members === null || pid === null) return;
    const { identity } = members;
    guardian.watch(pid, identity);
    // A sandbox ends by itself, so it needs no entry in the journal.
    if (identity.isInit !== true) {
      undoEntries.push(journal.begin({ undo: "end", processes: identity.known }));
    }
  };

  const unmount = async (): Promise<void> => {
    const enclosure = kept;
    kept = null;
    if (pid === null) await enclosure?.close();
  };

  const enclose = async (options: EnclosureOptions): Promise<Enclosure | undefined> => {
    if (kept?.fits(options) === false) void unmount();
    if (options.sandbox === undefined && options.boundary === undefined) return undefined;
    kept ??= await Enclosure.open(options);
    latest = kept;
    if (replacedHosts !== null) kept.replaceHosts(replacedHosts);
    return kept;
  };

  const awaitEnd = async (
    program: StartedProgram,
    enclosure: Enclosure | undefined,
    firstPid: number,
    hasPipes: boolean,
  ): Promise<ExitStatus> => {
    const { code, signal } = await program.exited;

    // Nothing can talk to the other processes of a node whose pipes have closed.
    if (hasPipes) await killProcesses(listMembers);
    const isAlone = (await processes.state()) === "gone";
    while ((await processes.state()) !== "gone") await sleep(END_POLL_INTERVAL_MS);

    // A process that forks faster than it is found ends with its sandbox.
    if (enclosure?.isEmpty() === false) await enclosure.close();
    if (hasPipes) await readRemainingOutput(program.child);
    guardian.forget(firstPid);
    for (const entry of undoEntries) journal.end(entry);
    undoEntries = [];
    pid = null;
    if (enclosure !== kept) void enclosure?.close();
    return code === 0 && !isAlone ? NO_STATUS : { code, signal };
  };

  return {
    processes,
    async start({
      command,
      args = [],
      cwd = ".",
      files = {},
      withoutRoot = false,
      hasReadyLine,
      pipes,
      beforeRun,
      ...where
    }) {
      if (pid !== null) throw new Error(`${name} is already running`);

      for (const [path, text] of Object.entries(files)) {
        if (existsSync(path)) continue;
        mkdirSync(dirname(path), { recursive: true });
        writeFileSync(path, text, { mode: withoutRoot ? 0o600 : 0o666 });
      }

      const user = withoutRoot ? changeUser(where.dataDir ?? dataDir, resolve(cwd), where) : {};
      const explainFailure = (error: unknown): HostError =>
        new HostError(`${name} could not be started in ${cwd}: ${errorMessage(error)}`, {
          cause: error,
        });
      const enclosure = await enclose({ ...where, ...user }).catch((error) =>
        Promise.reject(explainFailure(error)),
      );

      // The log is opened before the program starts, so that a failure leaves no process behind.
      const endLimit = limitLog(logFile);
      const log = openSync(logFile, "a");
      const words = [command, ...args];
      const program = startProgram({
        ...where,
        ...user,
        enclosure,
        first: beforeRun && WAIT,
        words,
        cwd,
        stdout: hasReadyLine || pipes !== undefined ? "pipe" : log,
        stderr: pipes?.hasStderr === true ? "pipe" : log,
      });
      closeSync(log);

      labelCommand(program.child, null);
      pipes?.open(program.child);
      const { pid: started = null, stdout } = program.child;
      pid = started;
      if (started !== null) guardian.watch(started, { group: started });
      if (hasReadyLine) readyLine = readReadyLine(stdout ?? null);
      if (beforeRun && started !== null) await release(program.child, beforeRun);

      members = await program.members.catch((error: unknown) => {
        endLimit();
        throw explainFailure(error);
      });
      // A process that got no number has made `program.members` reject above.
      ended = awaitEnd(program, enclosure, started!, pipes !== undefined).finally(endLimit);
      record();
      return started!;
    },
    awaitReadyLine: () => readyLine,
    async recordProcesses() {
      await members?.list();
      record();
    },
    awaitEnd: () => ended,
    unmount,
    async replaceHosts(hosts) {
      replacedHosts = hosts;
      if (pid !== null || latest === kept) latest?.replaceHosts(hosts);
    },
    async hasForeignListener(at) {
      if (members?.identity.isInit === true) return false;
      const isTaken = (): boolean =>
        readSocketTable("self", ["TCP"]).some((socket) => listensAt(socket, at));
      if (!isTaken()) return false;

      const pids = (await processes.processes()).map((member) => member.pid);
      const [own] = (await listSockets([pids])) ?? [];
      // The node may have closed its own listener meanwhile.
      return own?.some((socket) => listensAt(socket, at)) === false && isTaken();
    },
  };
}

/** The words that run the rest of a command once a line has come, and never if kvtest ends before.
 * They follow the entry into the user namespace, because some systems allow ptrace only in there. */
const WAIT = ["/bin/sh", "-c", 'read -r _ && exec "$@"', "kvtest-wait"];
const WAIT_BEGINS_WITHIN_MS = 5000;

/** Calls `beforeRun` once the child has come to `WAIT`, and then lets it go on. */
async function release(
  { pid, stdin }: ChildProcess,
  beforeRun: (pid: number) => Promise<void>,
): Promise<void> {
  const findWait = async (): Promise<boolean | null> => {
    const words = attempt(() => readFileSync(`/proc/${pid}/cmdline`, "latin1"), null);
    return words !== null && (words.startsWith(WAIT.join("\0")) || null);
  };
  await poll(WAIT_BEGINS_WITHIN_MS, findWait, REAL_TIME, 2);
  await beforeRun(pid!).finally(() => stdin?.write("\n"));
}

async function readRemainingOutput({ stdout, stderr }: ChildProcess): Promise<void> {
  const outputs = [stdout, stderr].filter((stream) => stream !== null);
  const read = Promise.allSettled(outputs.map((stream) => finished(stream, { writable: false })));
  await Promise.race([read, sleep(OUTPUT_END_MS, null, { ref: false })]);
  for (const stream of outputs) stream.destroy();
}

/** Returns the options that start a program without root's rights to files. */
function changeUser(
  dataDir: string,
  cwd: string,
  { env, boundary, writable }: Partial<ProgramOptions> & Pick<LaunchCommand, "writable">,
): Partial<ProgramOptions> {
  const asUser = prepareWithoutRoot(dataDir, cwd, writable);
  if (asUser.length === 0) return {};

  // For an image, and for root in a user namespace, the boundary changes the user.
  const user = boundary?.user ?? (canChangeUser() ? undefined : "mapped");
  if (boundary !== undefined && user !== undefined) return { boundary: { ...boundary, user } };
  return { asUser, env: { TMPDIR: "/tmp", HOME: dataDir, ...env } };
}

/** Never resolves if the stream ends without a ready line. */
const readReadyLine = (stdout: NodeJS.ReadableStream | null): Promise<ReadyLine> =>
  new Promise((onReady) => {
    if (stdout === null) return;
    createInterface({ input: stdout }).on("line", (line) => {
      const ready = parseReadyLine(line);
      if (ready !== null) onReady(ready);
    });
  });

function parseReadyLine(line: string): ReadyLine | null {
  try {
    const parsed = JSON.parse(line) as Partial<ReadyLine>;
    const { ready, name, port, httpPort, pid, path } = parsed;
    if (
      ready !== true ||
      name === undefined ||
      port === undefined ||
      httpPort === undefined ||
      pid === undefined
    ) {
      return null;
    }
    return { ready, name, port, httpPort, pid, path };
  } catch {
    return null;
  }
}
