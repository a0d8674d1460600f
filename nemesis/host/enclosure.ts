/**
 * The namespaces in which the programs of one node run, one after the other: the mounts of its
 * boundary, its sandbox, or both. Making them is most of the work of a start. And unmounting an
 * overlay syncs the whole file system, which would delay a kill, and leave nothing for a power
 * failure to lose.
 *
 * A sandbox has its own PID, mount and UTS namespaces (namespaces(7)). A process belongs to the
 * node because it is inside, and the kernel kills everything inside when the init process ends,
 * which it does with this process:
 *
 *     cat          init process; reads from a pipe of this process
 *     timeout      outside; waits for the program and ends with the same status or signal
 *       program    has the number of `timeout`, so that the numbers of nodes differ and mean the same outside
 */

import { once } from "node:events";
import { readFileSync, statSync, writeFileSync } from "node:fs";
import { resolve } from "node:path";
import { text as readAll } from "node:stream/consumers";
import type { ResultPromise } from "execa";
import type { ProcessId } from "../system.js";
import {
  type FileBoundary,
  isWithin,
  locateRoot,
  mountBoundary,
  resolveLinks,
} from "./file-boundary.js";
import { listInSandbox } from "./node-processes.js";
import { canChangeUser, listUserOptions } from "./privileges.js";
import { readProcessId } from "./processes.js";
import { findExecutable, startDetached } from "./run-program.js";

export interface EnclosureOptions {
  /** Words that come first, for example to enter a network namespace. Default: none. */
  readonly prefix?: readonly string[];
  /** Without a sandbox, the processes are recognised by their descent. */
  readonly sandbox?: {
    readonly hostName: string;
    /** Lines that are added to /etc/hosts. Default: none. */
    readonly hosts?: string;
  };
  /** Default: the programs have the files of this process. */
  readonly boundary?: FileBoundary;
}

/** Ubuntu has GNU's program under another name. Its own may turn a signal into an exit code. */
export const TIMEOUT_PROGRAM = '"$(command -v gnutimeout || echo timeout)"';

/** The descriptor with which the init process of a sandbox keeps its /etc/hosts open. */
const HOSTS_DESCRIPTOR = 4;

/** Ends a line of /etc/hosts that a sandbox with lines of its own leaves out, because it could contradict them. */
export const ONLY_OUTSIDE = "# outside of sandboxes";

const ADD_OWN_HOSTS = addHosts('"${2:-127.0.0.1 $1}"', {
  target: '"$3"',
  filter: `sed -e "\${2:+/${ONLY_OUTSIDE}/d}"`,
  keepsOpen: true,
});

/**
 * Sets up a sandbox, and becomes its init process. The arguments are the host name, lines of
 * /etc/hosts, and three paths that programs will know as /etc/hosts, /proc and /dev/shm. The last
 * two may be empty. It prints its number as the outside knows it.
 */
const SET_UP = `
read -r pid _ </proc/self/stat
mount -n -t proc proc /proc
if { hostname "$1" || echo "$1" >/proc/sys/kernel/hostname; } 2>/dev/null; then ${ADD_OWN_HOSTS}; fi
[ -z "$4" ] || mount -n --no-canonicalize --bind /proc "$4"
[ -z "$5" ] || mount -n --no-canonicalize -t tmpfs -o nosuid kvtest "$5"
echo "$pid"
exec env --ignore-signal=CHLD cat`;

/** Why a sandbox would get neither its name nor its lines of /etc/hosts, or null. Only root can do without the program. */
export const explainNoHostName = (): string | null =>
  process.platform === "linux" && findExecutable("hostname") === null && !canChangeUser()
    ? "each node needs a host name of its own, and the program hostname is not installed"
    : null;

/**
 * Starts a program in a sandbox. The arguments are the path of /dev/shm, the working directory and
 * the command. As in a container, each start finds /dev/shm empty. A line on descriptor 3 says that
 * the program is inside.
 */
const START = `
for file in \${1:+"$1"/* "$1"/.[!.]* "$1"/..?*}; do
  [ -e "$file" ] || [ -L "$file" ] || continue
  umount -n --lazy "$1"
  mount -n --no-canonicalize -t tmpfs -o nosuid kvtest "$1"
  break
done
cd "$2"
shift 2
timeout=${TIMEOUT_PROGRAM}
(echo $(($$ - 1)) >/proc/sys/kernel/ns_last_pid)
exec "$timeout" --foreground 0 sh -c 'echo >&3; exec "$@" 3>&-' kvtest-sandbox "$@"`;

/**
 * Shell commands that add lines to /etc/hosts in this mount namespace, without a file that could be
 * left behind.
 */
export function addHosts(lines: string, options: HostsOptions = {}): string {
  const { target = "/etc/hosts", filter = "cat", keepsOpen = false } = options;
  const open = keepsOpen ? `exec ${HOSTS_DESCRIPTOR}>>/sys/hosts; ` : "";
  return (
    `if [ -f ${target} ]; then mount -n -t tmpfs kvtest /sys; (umask 022; { echo ${lines}; ${filter} /etc/hosts; } >/sys/hosts); ` +
    `mount -n --bind -o ro /sys/hosts ${target}; ${open}umount -n --lazy /sys; fi`
  );
}

interface HostsOptions {
  /** Where the result is mounted. Default: /etc/hosts. */
  readonly target?: string;
  /** The command that prints the lines of a file that stay. Default: all stay. */
  readonly filter?: string;
  /** Whether the shell keeps the file open as `HOSTS_DESCRIPTOR`, through which it can be changed. Default: no. */
  readonly keepsOpen?: boolean;
}

export class Enclosure {
  readonly options: EnclosureOptions;
  /** The process that keeps the namespaces. In a sandbox it is the init process. */
  readonly keeper: ProcessId;
  readonly #child: ResultPromise;
  readonly #identity: string;
  /** The lines that /etc/hosts has now. */
  #hosts: string | undefined;

  private constructor(options: EnclosureOptions, child: ResultPromise, keeper: ProcessId) {
    this.options = options;
    this.keeper = keeper;
    this.#child = child;
    this.#identity = identify(options);
    this.#hosts = options.sandbox?.hosts;
  }

  /** @throws if this machine does not allow it */
  static async open({ prefix, sandbox, boundary }: EnclosureOptions): Promise<Enclosure> {
    const options = { prefix, sandbox, boundary };
    const [file, ...words] = listKeeperWords(options);
    const child = startDetached(file!, words, { cwd: "/" });
    const printed = readAll(child.stderr).catch(() => "");
    const [line] = await Promise.race([once(child.stdout, "data"), child.then(() => [])]);
    const keeper = line === undefined ? null : await readProcessId(Number(String(line)));
    if (keeper === null) {
      const text = (await printed).trim() || `${file} could not be started`;
      throw new Error(/^kvtest: (.*)/m.exec(text)?.[1] ?? text.split("\n")[0]!);
    }

    // The keeper ends with this process, which therefore need not wait for it.
    child.stdout.destroy();
    child.stderr.destroy();
    child.unref();
    return new Enclosure(options, child, keeper);
  }

  /** Whether programs with these options can still start here. */
  fits(options: EnclosureOptions): boolean {
    return this.#isOpen && identify(options) === this.#identity;
  }

  /**
   * Replaces the lines that were added to /etc/hosts. Programs may be reading it, so it is written over
   * and never emptied.
   */
  replaceHosts(hosts: string): void {
    if (hosts === this.#hosts) return;

    // A sandbox has no file of its own if its image or this machine has none.
    const path = `/proc/${this.keeper.pid}/fd/${HOSTS_DESCRIPTOR}`;
    if (this.#hosts === undefined || !this.#isOpen) return;
    if (statSync(path, { throwIfNoEntry: false }) === undefined) return;

    const old = readFileSync(path, "utf8");
    writeFileSync(path, old.replace(this.#hosts, hosts).padEnd(old.length, "\n"), { flag: "r+" });
    this.#hosts = hosts;
  }

  get #isOpen(): boolean {
    return this.#child.exitCode === null && this.#child.signalCode === null;
  }

  /** Whether the kernel knows of no program in the sandbox. */
  isEmpty(): boolean {
    return this.options.sandbox === undefined || listInSandbox(this.keeper.pid).length <= 1;
  }

  /** The words that run the rest of a command inside. A sandbox needs descriptor 3 to be open. */
  enter(cwd: string, first: readonly string[] = []): readonly string[] {
    const { prefix = [], sandbox, boundary } = this.options;
    const asUser = listUserOptions().length === 0 ? [] : ["--user", "--preserve-credentials"];
    const nsenter = [...prefix, "nsenter", `--target=${this.keeper.pid}`, ...asUser, "--mount"];
    if (sandbox === undefined) return [...nsenter, "--", ...first];

    // A boundary changes the working directory itself.
    const places = [locateOwnFiles(boundary)[2]!, boundary === undefined ? resolve(cwd) : "/"];
    const shell = ["sh", "-ec", START, "kvtest-sandbox", ...places];
    return [...nsenter, "--uts", "--pid", "--no-fork", "--", ...first, ...shell];
  }

  /** Ends everything in the sandbox. The mounts last until the last program in them has ended. */
  async close(): Promise<void> {
    this.#child.ref();
    this.#child.stdin?.end();
    await this.#child;
  }
}

/** The command of the keeper. It prints its number, and ends with its input. */
function listKeeperWords({ prefix = [], sandbox, boundary }: EnclosureOptions): readonly string[] {
  const outer = [...prefix, ...(boundary === undefined ? [] : mountBoundary(boundary))];
  if (sandbox === undefined) return [...outer, "sh", "-c", "echo $$; exec cat"];

  // A program that enters a user namespace keeps its capabilities only if it is root there.
  const asRoot = listUserOptions().length === 0 ? [] : ["--user", "--map-root-user"];
  const namespaces = ["--pid", "--fork", "--mount", "--propagation=slave", "--uts"];
  const { hostName, hosts = "" } = sandbox;
  const shell = ["sh", "-ec", SET_UP, "kvtest-sandbox", hostName, hosts];
  return [...outer, "unshare", ...asRoot, ...namespaces, ...shell, ...locateOwnFiles(boundary)];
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

/** A folder that was removed and made again is another one, and a mount would still show the old. */
function identify({ prefix, sandbox, boundary }: EnclosureOptions): string {
  const inodes = boundary?.mounts.map(
    ({ path, from = path }) => statSync(from, { throwIfNoEntry: false })?.ino,
  );
  return JSON.stringify([prefix, sandbox, boundary, inodes]);
}
