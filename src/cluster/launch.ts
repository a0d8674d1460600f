/** How the nodes of a cluster are started, and when they are ready. */

import type { FileBoundary } from "../../nemesis/host/file-boundary.js";
import type { Address } from "../core/endpoint.js";
import { quoteArgument } from "../core/quote-argument.js";
import { hideInCommand, hideSecrets } from "../core/secrets.js";
import type { Build } from "./container/dockerfile.js";

/** The parameters of a node. */
export interface NodeSpec {
  /** The name of the node: n1, n2, ... */
  readonly name: string;
  /** 0 for n1, 1 for n2, ... */
  readonly index: number;
  readonly host: string;
  /** The node must listen on this port, also after a restart. */
  readonly port: number;
  /** Its further ports, by the names in `ports` of the definition. */
  readonly ports?: { readonly [name: string]: number };
  /** Whether the node has been ready before. */
  readonly isRestart?: boolean;
  /** The node's own directory. It exists before the first start and is kept across restarts. */
  readonly dataDir: string;
  /**
   * Addresses of the other nodes as seen from this one. They are links, so that the nodes can be
   * partitioned.
   */
  readonly peers: readonly (Address & Pick<NodeSpec, "name" | "ports">)[];
  /**
   * The node joins a running cluster, to which `membership.add` has added it. `peers` are its other
   * members.
   */
  readonly isJoining?: boolean;
}

/**
 * How a node is started. Faults reach everything that runs for it, also daemons that it leaves
 * behind.
 */
export interface LaunchCommand {
  readonly command: string;
  readonly args?: readonly string[];
  /** Added to the environment of kvtest. */
  readonly env?: { readonly [name: string]: string };
  /** Default: the directory of the suite file. */
  readonly cwd?: string;
  /**
   * The file system of an image or a container. With a `cwd` inside, the node sees neither the
   * project nor {data}. Set by kvtest.
   */
  readonly root?: Required<Pick<FileBoundary, "layers" | "mounts" | "user">> & {
    readonly cwd?: string;
  };
  /** Folders through which kvtest controls the node. Set by kvtest. */
  readonly writable?: readonly string[];
}

/**
 * A command on this machine, or an HTTP request, with the placeholders of the node that has
 * started. A request goes to that node unless `to` names another, and its `method` is POST by
 * default.
 */
export type AfterStart = Pick<LaunchTemplate, "peer" | "separator"> &
  (
    | Pick<LaunchCommand, "command" | "args" | "env" | "cwd">
    | {
        readonly method?: string;
        readonly path: string;
        readonly headers?: { readonly [name: string]: string };
        readonly body?: string;
        readonly to?: string;
      }
  );

/**
 * A node is ready when it accepts a TCP connection, answers a GET with a status below 400, or the
 * function returns true.
 */
export type ReadyCheck = "tcp" | { readonly http: string } | ((at: Address) => Promise<boolean>);

/**
 * Which hardware faults can be injected into a node, and how. Processes, links, the disk and the
 * files of a stopped node need no configuration. libfaketime is loaded with LD_PRELOAD, so the
 * program must be dynamically linked.
 */
export interface HardwareAccess<Probe = (at: Address, timeoutMs: number) => Promise<number>> {
  /**
   * Wall clock. Has no effect on programs that do not read the time through the C library, such as
   * those in Go.
   */
  readonly clock?: "libfaketime";
  /**
   * The clock as the node reads it. Without this, kvtest cannot confirm that a clock fault took
   * effect.
   */
  readonly readClock?: Probe;
}

export const NODE_ACTIONS = ["kill", "start", "pause", "resume"] as const;
export type NodeAction = (typeof NODE_ACTIONS)[number];

/** The part of the definition of a database that is about its processes. */
export interface ClusterDefinition {
  /** Shown in reports. */
  readonly name: string;
  /** How kvtest starts a node. Not needed with `attach` or `compose`. */
  readonly start?: LaunchTemplate | ((node: NodeSpec) => LaunchCommand);
  /**
   * The nodes by name, with what differs between them. With `compose`: corrections. Default: n1,
   * n2, ...
   */
  readonly nodes?: { readonly [name: string]: NodeDefinition };
  /** The port on which a node listens for clients, if it is fixed and does not come from {port}. */
  readonly port?: number;
  /** Names of further ports that each node gets, for {ports.NAME}. */
  readonly ports?: readonly string[];
  /**
   * The defaults of settings for `--set`. A setting fills {NAME} in templates; if no template has
   * that placeholder, the setting is a variable of the nodes.
   */
  readonly settings?: { readonly [name: string]: string | number | boolean };
  /** Default "tcp". */
  readonly ready?: ReadyCheck;
  /**
   * Runs after every start of a replica. After the first start it runs when all nodes are ready,
   * and after a restart when that node is ready.
   */
  readonly afterStart?: AfterStart;
  /**
   * Protects the machine from those who can reach the database. Under root, nodes run as an
   * unprivileged user. On remote hosts, a firewall admits only the nodes and clients to their port
   * and to `ports`; without the right to add it, the run is refused, unless the database
   * `hasPassword`. Default: neither.
   */
  readonly closed?: { readonly ports?: readonly number[]; readonly hasPassword?: boolean };
  /**
   * A node that exits by itself fails the run, unless the exit has one of these `codes` and a text
   * like `log` in the last lines of its output, for example because the node fences itself. It is
   * started again after the faults.
   */
  readonly mayExit?: { readonly codes?: readonly number[]; readonly log?: string };
  /**
   * Restart a node that exits, as a supervisor would. Without `mayExit`, every exit is then
   * allowed. Default: false.
   */
  readonly restart?: boolean;
  /**
   * Files and folders with earlier data, relative to the working directory of a node. The node
   * starts without them.
   */
  readonly hide?: readonly string[];
  /**
   * Further folders that nodes write to, relative to the definition. Each node gets a private copy.
   */
  readonly writable?: readonly string[];
  /**
   * Folders of which all nodes get the same copy, relative to the definition. No partition cuts
   * what they exchange there.
   */
  readonly shared?: readonly string[];
  /** Take the programs from this directory, before PATH. Set by `--db-bin`. */
  readonly bin?: string;
  /**
   * Programs that `start` runs, which must be installed or in the image. Checked before anything
   * starts.
   */
  readonly programs?: readonly RequiredProgram[];
  /**
   * npm packages that the client needs, if kvtest does not depend on them. They are checked before
   * anything starts.
   */
  readonly packages?: readonly string[];
}

/**
 * A launch command as a template. Its texts may contain the placeholders {name} {index} {number}
 * {host} {port} {ports.NAME} {data}, those of another node such as {n1.host}, and {peers} (the
 * other replicas) or {nodes} (all of them). An argument that is {peers...} or {nodes...} becomes
 * separate arguments. `\{` is a brace.
 */
export interface LaunchTemplate extends Partial<Omit<LaunchCommand, "root" | "writable">> {
  /** Arguments that follow `args` at the first start only, such as --bootstrap. */
  readonly firstArgs?: readonly string[];
  /** Added to `env` at the first start only. */
  readonly firstEnv?: LaunchCommand["env"];
  /** The texts of files, by name, that are written to the data directory before every start. */
  readonly files?: { readonly [name: string]: string };
  /**
   * The format of one node in {peers} and {nodes}. A list is several arguments. Default
   * "{name}={host}:{port}".
   */
  readonly peer?: string | readonly string[];
  /** The text between the nodes in {peers} and {nodes}. Default ",". */
  readonly separator?: string;
}

/**
 * - A replica holds data.
 * - If there is a router, clients connect to the routers only.
 * - A helper runs without clients and faults.
 * - A task is a helper that runs once, to its end, before the test.
 * - A node with the role "none" is not started.
 */
export const NODE_ROLES = ["replica", "router", "helper", "task", "none"] as const;

export type NodeRole = (typeof NODE_ROLES)[number];

/** One node. What it leaves out comes from the definition of the database. */
export interface NodeDefinition
  extends Pick<ClusterDefinition, "start" | "port" | "restart" | "afterStart"> {
  /** Default "replica". */
  readonly role?: NodeRole;
  readonly ready?: ReadyCheck;
  /** Nodes that must be ready before its first start. */
  readonly after?: readonly string[];
  /**
   * Like `after`, but the node waits at most 5 s, because those nodes may need this node to become
   * ready.
   */
  readonly soonAfter?: readonly string[];
  /** Further names under which other nodes reach this node. */
  readonly hostNames?: readonly string[];
  /** Ports of localhost that stand for this node in redirects. */
  readonly published?: readonly number[];
  /**
   * Gives the node a file system of its own. `start.command` then replaces the ENTRYPOINT, and
   * `start.args` the CMD.
   */
  readonly container?: Container;
}

/**
 * The files of a node. It may change them anywhere; the changes survive a kill, and are kept in its
 * data directory.
 */
export interface Container {
  readonly image?: string;
  /** The Dockerfile to build. It has precedence over `image`. */
  readonly build?: Build;
  /** Built instead of an `image` that cannot be pulled. */
  readonly fallback?: Build;
  /**
   * For each absolute path inside the container, a file or folder of this machine, of which the
   * node gets a copy. Null gives an empty folder.
   */
  readonly volumes?: { readonly [path: string]: string | null };
  /**
   * Where programs come from. Default: from the image if podman or Docker can provide it, otherwise
   * from this machine.
   */
  readonly programs?: "image" | "machine";
}

/** A program that must be installed. */
export interface RequiredProgram {
  readonly command: string;
  /** The package that contains it, such as "redis". */
  readonly package: string;
  /** Another program that installs a link with this name, and cannot take its place. */
  readonly notLinkTo?: string;
}

/**
 * Describes a command for kvtest's log. Any variable may hold a secret, so only names are given.
 */
export function describeCommand({ command, args = [], cwd, env = {} }: LaunchCommand) {
  // Secrets are hidden first, because a secret would no longer be recognised after it has been
  // quoted.
  const words = [command, ...args].map((word) => quoteArgument(hideSecrets(word)));
  return { command: hideInCommand(words.join(" ")), cwd, variables: Object.keys(env) };
}
