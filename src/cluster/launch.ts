/** How the nodes of a cluster are started, and when they are ready. */

import * as z from "zod";
import type { FileBoundary } from "../../nemesis/host/file-boundary.js";
import { NODE_NAME } from "../../nemesis/system.js";
import type { Address } from "../core/endpoint.js";
import { code, explainUnknownField, type Output, type Parsed } from "../core/fields.js";
import { quoteArgument } from "../core/quote-argument.js";
import { hideInCommand, hideSecrets } from "../core/secrets.js";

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
export interface LaunchCommand extends Pick<LaunchTemplate, "args" | "env" | "cwd"> {
  readonly command: string;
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

const word = z
  .union(
    [z.string(), z.number(), z.boolean()],
    'expected text (a placeholder needs quotes: "{port}")',
  )
  .transform(String)
  .refine((text) => !text.includes("\0"), "expected text without a null byte");
const variables = z.record(z.string().regex(/^[^=\0]+$/), word);

const port = z.int().min(1).max(65_535);
const nodeName = z
  .string()
  .regex(NODE_NAME, "expected letters, digits and . - _")
  .refine((name) => name !== "clients", "reserved name");

export const launchFields = {
  command: z
    .string()
    .regex(/^[^\0]+$/, "expected a program")
    .exactOptional(),
  args: z.array(word).exactOptional(),
  /** Added to the environment of kvtest. */
  env: variables.exactOptional(),
  /** Arguments that follow `args` at the first start only, such as --bootstrap. */
  firstArgs: z.array(word).exactOptional(),
  /** Added to `env` at the first start only. */
  firstEnv: variables.exactOptional(),
  /** The texts of files, by name, that are written to the data directory before every start. */
  files: z
    .record(z.string().regex(/^\w[\w.-]*$/, "expected the name of a file"), z.string())
    .exactOptional(),
  /** Default: the directory of the suite file. */
  cwd: word.exactOptional(),
  /**
   * The format of one node in {peers} and {nodes}. A list is several arguments. Default
   * "{name}={host}:{port}".
   */
  peer: z.union([z.string(), z.array(word)]).exactOptional(),
  /** The text between the nodes in {peers} and {nodes}. Default ",". */
  separator: z.string().exactOptional(),
};

/**
 * A launch command as a template. Its texts may contain the placeholders {name} {index} {number}
 * {host} {port} {ports.NAME} {data}, those of another node such as {n1.host}, and {peers} (the
 * other replicas) or {nodes} (all of them). An argument that is {peers...} or {nodes...} becomes
 * separate arguments. `\{` is a brace.
 */
export interface LaunchTemplate extends Parsed<typeof launchFields> {}
export const launchTemplate: z.ZodType<LaunchTemplate> = z
  .strictObject(launchFields)
  .superRefine((launch, context) => {
    const message = explainDaemonClient(launch);
    if (message !== null) context.addIssue({ code: "custom", message });
  });

const requestFields = {
  method: z
    .string()
    .regex(/^[A-Z]+$/)
    .exactOptional(),
  path: z.string().regex(/^\/[!-~]*$/),
  headers: z.record(z.string().regex(/^[\w-]+$/), word).exactOptional(),
  body: z.string().exactOptional(),
  to: z.string().exactOptional(),
};

/**
 * A command on this machine, or an HTTP request, with the placeholders of the node that has
 * started. A request goes to that node unless `to` names another, and its `method` is POST by
 * default. With `to: any`, it goes to one node after the other until one accepts it.
 */
export type AfterStart = Pick<LaunchTemplate, "peer" | "separator"> &
  (Pick<LaunchCommand, "command" | "args" | "env" | "cwd"> | Parsed<typeof requestFields>);

const { peer, separator } = launchFields;
const afterStart: z.ZodType<AfterStart> = z.union(
  [
    z.strictObject({
      command: launchFields.command.unwrap(),
      args: launchFields.args,
      env: launchFields.env,
      cwd: launchFields.cwd,
      peer,
      separator,
    }),
    z.strictObject({ ...requestFields, peer, separator }),
  ],
  'expected { command, args, env, cwd }, or a request such as { method: PUT, path: /view, body: "{nodes}" } with headers and to',
);

const readyCheck = z.union(
  [
    z.literal("tcp"),
    z.strictObject({ http: z.string().regex(/^\/[!-~]*$/) }),
    code<(at: Address) => Promise<boolean>>(),
  ],
  { error: 'expected "tcp", { http: "/path" } or a function' },
);

/**
 * A node is ready when it accepts a TCP connection, answers a GET with a status below 400, or the
 * function returns true.
 */
export type ReadyCheck = Output<typeof readyCheck>;

const probe = z.union(
  [
    z.strictObject({
      http: z.string().startsWith("/"),
      value: z.string().startsWith("/").exactOptional(),
    }),
    code<(at: Address) => Promise<number>>(),
  ],
  { error: 'expected { http: "/path", value: "/pointer" } or a function' },
);

/**
 * A GET whose response is the number, or contains it at the JSON pointer `value` (such as
 * /clock/ms); or a function. Clocks return ms since 1970, or a date string.
 */
export type Probe = Output<typeof probe>;

const hardwareFields = {
  /**
   * Wall clock. Has no effect on programs that do not read the time through the C library, such as
   * those in Go.
   */
  clock: z.literal("libfaketime").exactOptional(),
  /**
   * The clock as the node reads it. Without this, kvtest cannot confirm that a clock fault took
   * effect.
   */
  readClock: probe.exactOptional(),
};

/**
 * Which hardware faults can be injected into a node, and how. Processes, links, the disk and the
 * files of a stopped node need no configuration. libfaketime is loaded with LD_PRELOAD, so the
 * program must be dynamically linked.
 */
export interface HardwareFaultConfig extends Parsed<typeof hardwareFields> {}
export const hardware: z.ZodType<HardwareFaultConfig> = z.strictObject(hardwareFields);

/** The same configuration, with a function for each probe. */
export interface HardwareAccess extends Omit<HardwareFaultConfig, "readClock"> {
  readonly readClock?: (at: Address, timeoutMs: number) => Promise<number>;
}

export const NODE_ACTIONS = ["kill", "start", "pause", "resume"] as const;
export type NodeAction = (typeof NODE_ACTIONS)[number];

const buildFields = {
  /** The folder that COPY reads. */
  context: z.string(),
  /** Relative to the context. Default "Dockerfile". */
  dockerfile: z.string().exactOptional(),
  /** The name of a stage. Default: the last one. */
  target: word.exactOptional(),
  args: variables.exactOptional(),
};

/** What to build, with the fields of `build` in a Compose file. */
export interface Build extends Parsed<typeof buildFields> {}
const build: z.ZodType<Build> = z.strictObject(buildFields);

export const programSource = z.enum(["image", "machine"]).exactOptional();
const imageName = z.string().regex(/^\w[!-~]*$/, "expected the name of an image");

const containerFields = {
  image: imageName.exactOptional(),
  /** The Dockerfile to build. It has precedence over `image`. */
  build: build.exactOptional(),
  /** Built instead of an `image` that cannot be pulled. */
  fallback: build.exactOptional(),
  /**
   * For each absolute path inside the container, a file or folder of this machine, of which the
   * node gets a copy. Null gives an empty folder.
   */
  volumes: z.record(z.string().regex(/^\/[^\0]*$/), word.nullable()).exactOptional(),
  /**
   * Where programs come from. Default: from the image if podman or Docker can provide it, otherwise
   * from this machine.
   */
  programs: programSource,
};

/**
 * The files of a node. It may change them anywhere; the changes survive a kill, and are kept in its
 * data directory.
 */
export interface Container extends Parsed<typeof containerFields> {}
const container: z.ZodType<Container> = z.strictObject(containerFields);

/**
 * - A replica holds data.
 * - If there is a router, clients connect to the routers only.
 * - A helper runs without clients and faults.
 * - A task is a helper that runs once, to its end, before the test.
 * - A node with the role "none" is not started.
 */
const NODE_ROLES = ["replica", "router", "helper", "task", "none"] as const;

export type NodeRole = (typeof NODE_ROLES)[number];

/** The fields that a definition has for all its nodes, and that each node can replace. */
export const commonToNodes = {
  /**
   * Runs after every start of a replica. After the first start it runs when all nodes are ready,
   * and after a restart when that node is ready. {isRestart} is false at first, and then true.
   */
  afterStart: afterStart.exactOptional(),
  /** How kvtest starts a node. Not needed with `attach` or `compose`. */
  // This is not a union, because the error of a union would not say which field is wrong.
  start: z
    .unknown()
    .transform((start, context) => {
      const schema =
        typeof start === "function" ? code<(node: NodeSpec) => LaunchCommand>() : launchTemplate;
      const { data, error } = schema.safeParse(start, { error: explainUnknownField });
      for (const { path, message } of error?.issues ?? []) {
        context.addIssue({ code: "custom", path, message });
      }
      return data ?? z.NEVER;
    })
    .exactOptional(),
  /** The port on which a node listens for clients, if it is fixed and does not come from {port}. */
  port: port.exactOptional(),
  /** Default "tcp". */
  ready: readyCheck.exactOptional(),
  /**
   * Restart a node that exits, as a supervisor would. The exit still fails the test, unless
   * `mayExit` allows it. Default: false.
   */
  restart: z.boolean().exactOptional(),
};

const nodeFields = {
  ...commonToNodes,
  /** Default "replica". */
  role: z.enum(NODE_ROLES).exactOptional(),
  /** Nodes that must be ready before its first start. */
  after: z.array(z.string()).exactOptional(),
  /**
   * Like `after`, but the node waits at most 5 s, because those nodes may need this node to become
   * ready.
   */
  soonAfter: z.array(z.string()).exactOptional(),
  /** Further names under which other nodes reach this node. */
  hostNames: z.array(nodeName).exactOptional(),
  /** Ports of localhost that stand for this node in redirects. */
  published: z.array(port).exactOptional(),
  /**
   * Gives the node a file system of its own. `start.command` then replaces the ENTRYPOINT, and
   * `start.args` the CMD.
   */
  container: container.exactOptional(),
};

/** One node. What it leaves out comes from the definition of the database. */
export interface NodeDefinition extends Parsed<typeof nodeFields> {}
const node: z.ZodType<NodeDefinition> = z.preprocess(
  // In YAML, a node that is listed without any fields is null.
  (fields) => fields ?? {},
  z.strictObject(nodeFields),
);

const requiredProgramFields = {
  command: z.string().min(1),
  /** The package that contains it, such as "redis". */
  package: z.string().min(1),
  /** Another program that installs a link with this name, and cannot take its place. */
  notLinkTo: z.string().min(1).exactOptional(),
};

/** A program that must be installed. */
export interface RequiredProgram extends Parsed<typeof requiredProgramFields> {}
const requiredProgram: z.ZodType<RequiredProgram> = z.strictObject(requiredProgramFields);

/** Placeholders that kvtest fills itself. */
export const RESERVED = "name index number host port data peers nodes key value from to".split(" ");

/** Parsing makes it a text, but users may also write a number or a boolean. */
export const settingValue: z.ZodType<string | number | boolean> = word;

export const clusterFields = {
  /** Shown in reports. */
  name: z.string().min(1),
  ...commonToNodes,
  /**
   * The nodes by name, with what differs between them. With `compose`: corrections. Default: n1,
   * n2, ...
   */
  nodes: z.record(nodeName, node).exactOptional(),
  /** Names of further ports that each node gets, for {ports.NAME}. */
  ports: z.array(z.string().regex(/^[\w-]+$/, "expected a name such as raft")).exactOptional(),
  /**
   * The defaults of settings for `--set`. A setting fills {NAME} in templates; if no template has
   * that placeholder, the setting is a variable of the nodes.
   */
  settings: z
    .record(
      z
        .string()
        .regex(/^[\w-]+$/)
        .refine((name) => !RESERVED.includes(name), "kvtest fills this placeholder itself"),
      settingValue,
    )
    .exactOptional(),
  /**
   * Protects the machine from those who can reach the database. Under root, nodes run as an
   * unprivileged user. On remote hosts, a firewall admits only the nodes and clients to their port
   * and to `ports`; without the right to add it, the run is refused, unless the database
   * `hasPassword`. Default: neither.
   */
  closed: z
    .strictObject({
      ports: z.array(z.int().min(1).max(65_535)).exactOptional(),
      hasPassword: z.boolean().exactOptional(),
    })
    .exactOptional(),
  /**
   * A node that exits by itself fails the run, unless the exit has one of these `codes` and a text
   * like `log` in the last lines of its output, for example because the node fences itself. It is
   * started again after the faults.
   */
  mayExit: z
    .strictObject({
      codes: z.array(z.int().min(0).max(255)).min(1).exactOptional(),
      log: z.string().min(1).exactOptional(),
    })
    .exactOptional(),
  /**
   * Programs that `start` runs, which must be installed or in the image. Checked before anything
   * starts.
   */
  programs: z.array(requiredProgram).exactOptional(),
  /**
   * Further folders that nodes write to, relative to the definition. Each node gets a private copy.
   */
  writable: z.array(z.string().min(1)).exactOptional(),
  /**
   * Folders of which all nodes get the same copy, relative to the definition. No partition cuts
   * what they exchange there.
   */
  shared: z.array(z.string().min(1)).exactOptional(),
  /**
   * Files and folders with earlier data, relative to the working directory of a node. The node
   * starts without them.
   */
  hide: z.array(z.string().min(1)).exactOptional(),
  /**
   * npm packages that the client needs, if kvtest does not depend on them. They are checked before
   * anything starts.
   */
  packages: z.array(z.string()).exactOptional(),
};

/** The part of the definition of a database that is about its processes. */
export interface ClusterDefinition extends Parsed<typeof clusterFields> {
  /** Take the programs from this directory, before PATH. Set by `--db-bin`. */
  readonly bin?: string;
}

const DAEMON_CLIENT =
  /(?:^|[\s/;&|(])((?:docker(?:-compose)?|nerdctl|kubectl|systemctl|service)\s(?:[^;&|]{0,1000}\s)?(?:run|start|restart|up|exec|apply))\b/;

/**
 * Explains why a launch command cannot be used because it only asks a daemon to start the database;
 * null if it does not. The processes would then belong to the daemon.
 */
export function explainDaemonClient({
  command = "",
  args = [],
}: Partial<LaunchCommand>): string | null {
  const client = DAEMON_CLIENT.exec([command, ...args].join(" "))?.[1];
  if (client === undefined) return null;
  return (
    `"${client}" asks a daemon to start the database, so kvtest could not kill, pause or stop it ` +
    "(expected the database program itself, for example redis-server --port {port}; `compose` takes it from a Compose file, `image` from a container image)"
  );
}

/**
 * Describes a command for kvtest's log. Any variable may hold a secret, so only names are given.
 */
export function describeCommand({ command, args = [], cwd, env = {} }: LaunchCommand): {
  command: string;
  cwd: string | undefined;
  variables: string[];
} {
  // Secrets are hidden first, because a secret would no longer be recognised after it has been
  // quoted.
  const words = [command, ...args].map((word) => quoteArgument(hideSecrets(word)));
  return { command: hideInCommand(words.join(" ")), cwd, variables: Object.keys(env) };
}
