/**
 * Starts the program of a node so that all its processes can be found, in a sandbox if that is
 * wanted.
 *
 * A sandbox has its own PID, mount, IPC and UTS namespaces (namespaces(7)). A process belongs to
 * the node because it is inside, and the kernel kills everything inside when the init process ends,
 * which it does with the process that started it:
 *
 *     timeout      outside; waits for the program and ends with the same status or signal
 *       cat        init process; reads from a pipe of this process
 *       program    has the number of `timeout`, so that the numbers of nodes differ and mean the same outside
 */

import type { ChildProcess } from "node:child_process";
import { randomUUID } from "node:crypto";
import { once } from "node:events";
import { text as readAll } from "node:stream/consumers";
import { errorMessage } from "../../checker/base/text.js";
import {
  changeRoot,
  type FileBoundary,
  isWithin,
  locateEnv,
  locateRoot,
  mountBoundary,
  resolveLinks,
} from "./file-boundary.js";
import { replaceMissingLocales } from "./locale.js";
import { NODE_MARKER, NodeProcesses } from "./node-processes.js";
import { listUserOptions } from "./privileges.js";
import { readProcessId } from "./processes.js";
import { findExecutable, startDetached } from "./run-program.js";

interface Sandbox {
  readonly hostName: string;
  /** Lines that are added to /etc/hosts. Default: none. */
  readonly hosts?: string;
}

export interface ProgramOptions {
  /** The program and its arguments. */
  readonly words: readonly string[];
  /**
   * Words before those that create the sandbox, for example to enter a network namespace. Default:
   * none.
   */
  readonly prefix?: readonly string[];
  /** Words that run the program as another user, inside of everything else. Default: none. */
  readonly asUser?: readonly string[];
  /**
   * Variables that only the program gets. They are added to the environment of this process, unless
   * the boundary has layers.
   */
  readonly env?: { readonly [name: string]: string };
  readonly cwd?: string;
  /** A pipe or a file descriptor. The standard input is always a pipe. */
  readonly stdout: "pipe" | number;
  /** A pipe or a file descriptor. */
  readonly stderr: "pipe" | number;
  /**
   * The sandbox of the program. Without a sandbox, the processes are recognised by their descent.
   */
  readonly sandbox?: Sandbox;
  /** Default: the program has the files of this process. */
  readonly boundary?: FileBoundary;
  /** The words that enter the mounts of the boundary. Default: they are made for this program. */
  readonly enterMounts?: readonly string[];
}

export interface StartedProgram {
  /**
   * The child leads a process group of its own, which Ctrl-C does not reach. It ends with the
   * status or signal of the program. Its output is discarded unless it is read at once.
   */
  readonly child: ChildProcess;
  /** Resolves when the child has ended, even if other processes keep its output open. */
  readonly exited: Promise<{
    readonly code: number | null;
    readonly signal: NodeJS.Signals | null;
  }>;
  /**
   * Resolves when the program runs, or with null if it has ended already.
   * @throws NodeJS.ErrnoException if it cannot be executed
   */
  readonly members: Promise<NodeProcesses | null>;
  /** Ends the sandbox with everything in it. Must be called when the node has ended. */
  release(): void;
}

/** Ubuntu has GNU's program under another name. Its own may turn a signal into an exit code. */
export const TIMEOUT_PROGRAM = '"$(command -v gnutimeout || echo timeout)"';

/**
 * The script that starts the init process, and then the script `INSIDE`. Its arguments are that
 * script and the arguments for it. Descriptor 3 leads to this process.
 */
const OUTSIDE = `
env --ignore-signal=CHLD cat <&3 >/dev/null 2>&1 &
mount -t proc proc /proc
timeout=${TIMEOUT_PROGRAM}
(echo $(($$ - 1)) >/proc/sys/kernel/ns_last_pid)
script=$1
shift
exec "$timeout" --foreground 0 sh -ec "$script" $! "$@"`;

/**
 * The script that sets up the sandbox from within, and then runs the program. Its arguments are the
 * number of the init process ($0), the host name, lines of /etc/hosts, three paths that the program
 * will know as /etc/hosts, /proc and /dev/shm, and the command. The last two may be empty.
 */
const INSIDE = `
if hostname "$1" 2>/dev/null; then ${addHosts('"${2:-127.0.0.1 $1}"', '"$3"')}; fi
[ -z "$4" ] || mount -n --no-canonicalize --bind /proc "$4"
[ -z "$5" ] || mount -n --no-canonicalize -t tmpfs -o nosuid kvtest "$5"
echo "$0" >&3
shift 5
exec "$@" 3>&-`;

/**
 * Shell commands that add lines to /etc/hosts in this mount namespace, without a file that could be
 * left behind. `target` is where the result is mounted.
 */
export function addHosts(lines: string, target = "/etc/hosts"): string {
  return (
    `if [ -f ${target} ]; then mount -n -t tmpfs kvtest /sys; (umask 022; echo ${lines} | cat - /etc/hosts >/sys/hosts); ` +
    `mount -n --bind -o ro /sys/hosts ${target}; umount -n /sys; fi`
  );
}

/**
 * The words that run a command in a sandbox. Its descriptor 3 must be open as long as the sandbox
 * is needed.
 */
function enterSandbox(
  { hostName, hosts = "" }: Sandbox,
  boundary?: FileBoundary,
): readonly string[] {
  const namespaces = ["--pid", "--mount", "--propagation=slave", "--ipc", "--uts"];
  const shell = [
    "sh",
    "-ec",
    OUTSIDE,
    "kvtest-sandbox",
    INSIDE,
    hostName,
    hosts,
    ...locateOwnFiles(boundary),
  ];
  return ["unshare", ...listUserOptions(), ...namespaces, ...shell];
}

/** Where a sandbox mounts its own /etc/hosts, /proc and /dev/shm. It covers nothing of the boundary. */
function locateOwnFiles(boundary: FileBoundary | undefined): readonly string[] {
  if (boundary === undefined) return ["/etc/hosts", "", ""];

  const hosts = boundary.layers === undefined ? resolveLinks("/etc/hosts") : "/etc/hosts";
  return [hosts, "/proc", "/dev/shm"].map((own) =>
    boundary.mounts.some(({ path }) => isWithin(path, own) || isWithin(own, path))
      ? ""
      : locateRoot(boundary) + own,
  );
}

/** The command that runs the program inside of everything that it needs, and its environment. */
export function wrapProgram(options: Omit<ProgramOptions, "stdout" | "stderr">): {
  words: readonly string[];
  env: NodeJS.ProcessEnv;
} {
  const { words, prefix = [], asUser = [], sandbox, boundary } = options;
  const inherited =
    boundary?.layers === undefined
      ? replaceMissingLocales({ ...process.env, ...(boundary && { TMPDIR: "/tmp" }) })
      : {};
  const env: NodeJS.ProcessEnv = { ...inherited, ...options.env };

  // An ordinary user has capabilities only to set up the namespaces. A boundary drops them itself.
  const dropCapabilities =
    sandbox === undefined || process.getuid?.() === 0 ? [] : ["setpriv", "--inh-caps=-all"];
  const wrappers = [
    ...prefix,
    ...(boundary === undefined ? [] : (options.enterMounts ?? mountBoundary(boundary))),
    ...(sandbox === undefined ? [] : enterSandbox(sandbox, boundary)),
    ...(boundary === undefined ? dropCapabilities : changeRoot(boundary)),
    ...asUser,
  ];
  if (wrappers.length === 0) return { words, env };

  // The variables are passed under other names and restored last, so that they do not affect the
  // wrappers. They also stay off the command line, which every user can read.
  const renamed = Object.entries(env)
    .filter(([, value]) => value !== undefined)
    .map((pair, i) => [`KVTEST_${i}`, pair.join("=")] as const);
  const restore = [
    ...locateEnv(boundary),
    "-S",
    ["-i --", ...renamed.map(([name]) => `\${${name}}`)].join(" "),
  ];
  // `env` would take a program with "=" in its name for a variable.
  const program = words[0]?.includes("=") === true ? ["nice", "-n0", ...words] : words;
  return {
    words: [...wrappers, ...restore, ...program],
    env: { PATH: process.env["PATH"], ...Object.fromEntries(renamed) },
  };
}

export function startProgram(options: ProgramOptions): StartedProgram {
  const { cwd, stdout, stderr, sandbox } = options;
  const marker = randomUUID();
  const { words, env } = wrapProgram({
    ...options,
    env: { ...options.env, [NODE_MARKER]: marker },
  });
  // The types of execa know only the descriptors up to 9, but it passes on any.
  const outputs = [stdout, stderr] as ["pipe" | 9, "pipe" | 9];
  const child = startDetached(words[0] ?? "", words.slice(1), {
    env,
    extendEnv: false,
    cwd,
    stdio: ["pipe", ...outputs, sandbox === undefined ? "ignore" : "pipe"],
  });

  const lifeline = child.stdio[3];
  const exited: StartedProgram["exited"] = new Promise((resolve) => {
    child.once("exit", (code, signal) => resolve({ code, signal }));
  });

  const findMembers = async (): Promise<NodeProcesses | null> => {
    // The error of execa quotes the arguments, which may be secret. Its cause does not.
    if (child.pid === undefined) throw (await child).cause;
    if (lifeline === null) {
      const first = await readProcessId(child.pid);
      return first === null ? null : new NodeProcesses({ first, marker, known: [] });
    }

    const pid = await new Promise<number | null>((resolve) => {
      lifeline.once("data", (line: Buffer) => resolve(Number(line.toString())));
      // The sandbox could not be set up, unless the line arrives in the next turn.
      void exited.then(() => setImmediate(() => setImmediate(resolve, null)));
    });
    const init = pid === null ? null : await readProcessId(pid);
    return init === null
      ? null
      : new NodeProcesses({ first: init, isInit: true, marker: null, known: [] });
  };
  return { child, exited, members: findMembers(), release: () => void lifeline?.destroy() };
}

/** The programs that a sandbox needs, from coreutils and util-linux. */
const SANDBOX_PROGRAMS = ["unshare", "setpriv", "nsenter", "mount", "timeout"];

/**
 * Why programs cannot be started in a sandbox, or in what `describe` returns. Resolves with null if
 * they can. `whileRunning` gets the process that tries it.
 */
export async function explainNoSandbox(
  describe = (): Pick<ProgramOptions, "sandbox" | "boundary" | "prefix"> => ({
    sandbox: { hostName: "n1" },
  }),
  whileRunning?: (pid: number) => void,
): Promise<string | null> {
  if (process.platform !== "linux") return "namespaces require Linux";
  const missing = SANDBOX_PROGRAMS.find((program) => findExecutable(program) === null);
  if (missing !== undefined) return `${missing} is not installed`;

  let probe: StartedProgram | undefined;
  try {
    probe = startProgram({
      words: ["sh", "-c", "echo; exec cat"],
      stdout: "pipe",
      stderr: "pipe",
      ...describe(),
    });

    const { child, exited, members } = probe;
    const visit = async (): Promise<void> => {
      await once(child.stdout!, "readable");
      // If the probe has printed no line, it ended before it was inside.
      if (child.stdout!.read() !== null) whileRunning?.(child.pid!);
      child.stdin!.end();
    };
    const [printed, { code }] = await Promise.all([
      readAll(child.stderr!),
      exited,
      members,
      visit(),
    ]);
    return code === 0
      ? null
      : (/^kvtest: (.*)/m.exec(printed)?.[1] ?? printed.trim().split("\n")[0]!);
  } catch (error) {
    return errorMessage(error);
  } finally {
    probe?.child.stdin?.end();
    probe?.release();
  }
}
