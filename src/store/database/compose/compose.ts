/**
 * Translates a Compose file (Compose Specification, "Services") into the definitions of nodes.
 *
 * Each service gets a role. A replica is tested, a router takes the requests of clients, a helper
 * runs without clients and faults, a task runs once before the test, and "none" is not started.
 */

import { existsSync, readdirSync, statSync } from "node:fs";
import { dirname, join, relative, resolve } from "node:path";
import { errorMessage } from "../../../../checker/base/text.js";
import { CLIENTS, NODE_NAME } from "../../../../nemesis/system.js";
import { isImageOfProgram } from "../../../cluster/container/container.js";
import {
  listBaseImages,
  locateDockerfile,
  readDockerfile,
  readTcpPorts,
  type Stage,
} from "../../../cluster/container/dockerfile.js";
import type {
  Build,
  Container,
  LaunchTemplate,
  NodeDefinition,
  NodeRole,
} from "../../../cluster/launch.js";
import { escapeBraces } from "../../../cluster/node-definition.js";
import { UsageError } from "../../../core/usage-error.js";
import {
  type ComposeFile,
  findComposeFile,
  readComposeFile,
  type Service,
} from "./compose-file.js";
import type { Variables } from "./project-variables.js";

/** The Compose files in the subfolders of a project, down to a place such as deploy/local. */
export function listNestedComposeFiles(folder: string, depth = 2): readonly string[] {
  if (depth === 0) return [];

  let entries;
  try {
    entries = readdirSync(folder, { withFileTypes: true });
  } catch {
    // A folder that a container has written often belongs to another user.
    return [];
  }
  return entries
    .filter((entry) => entry.isDirectory() && !/^\.|^(?:node_modules|vendor)$/.test(entry.name))
    .map(({ name }) => join(folder, name))
    .flatMap((inner) =>
      [findComposeFile(inner) ?? [], listNestedComposeFiles(inner, depth - 1)].flat(),
    );
}

export interface ComposeService {
  readonly name: string;
  readonly role: NodeRole;
  /** The port for clients, or null if it is unknown. */
  readonly port: number | null;
  /** The ports of localhost that Compose would forward to the service. */
  readonly published: readonly number[];
}

/**
 * Lists the services of a Compose file, without starting anything.
 * @throws UsageError if the file cannot be translated
 */
export function listServices(file: string): readonly ComposeService[] {
  try {
    return Object.entries(translateCompose(file).nodes).map(
      ([name, { role = "replica", port, published = [] }]) => ({
        name,
        role,
        port: port ?? null,
        published,
      }),
    );
  } catch (error) {
    throw new UsageError(`cannot use ${file}:`, errorMessage(error).split("\n"));
  }
}

export interface TranslatedCompose {
  readonly nodes: { readonly [name: string]: NodeDefinition };
  /** The value of each ${VARIABLE}. */
  readonly variables: Variables;
  /** The names that ENV sets in Dockerfiles. */
  readonly imageVariables: readonly string[];
  /** Whether every service has `network_mode: host`. */
  readonly sharesLoopback: boolean;
  /** For the user: what was guessed, and what is not honoured. */
  readonly notes: readonly string[];
}

export interface ComposeOptions {
  /** Values of variables. They have precedence over the environment and `.env`. */
  readonly settings?: Variables;
  /** What the user says about services. Only their roles and readiness are read. */
  readonly corrections?: { readonly [name: string]: NodeDefinition };
  readonly programs?: Container["programs"];
}

/**
 * Translates each service into a node, or into several if it is scaled.
 * @throws with a line for each problem
 */
export function translateCompose(file: string, options: ComposeOptions = {}): TranslatedCompose {
  const { settings = {}, corrections = {}, programs } = options;
  const compose = readComposeFile(file, settings);
  const services = Object.entries(compose.services);

  const notes = new Map<string, readonly string[]>();
  const note = (text: string, name: string) =>
    notes.set(text, [...new Set(notes.get(text)).add(name)]);

  const roles = guessRoles(compose, corrections);
  const started = services.filter(([name]) => roles.get(name) !== "none");
  const listInstances = (name: string): readonly string[] => {
    const { scale, deploy } = compose.services[name]!;
    const count = scale ?? deploy?.replicas ?? 1;
    return count === 1 ? [name] : Array.from({ length: count }, (_, i) => `${name}-${i + 1}`);
  };
  // Nodes do not get the fixed addresses of their services, so those become placeholders.
  const addresses = new Map(
    started.flatMap(([name, { networks }]) => networks.addresses.map((ip) => [ip, name])),
  );
  const toTemplate = (text: string): string =>
    escapeBraces(text).replace(/(?<!\d)\d+(?:\.\d+){3}/g, (ip) =>
      addresses.has(ip) ? `{${addresses.get(ip)}.host}` : ip,
    );

  const imageVariables = new Set<string>();
  const beside = { context: dirname(resolve(file)) };
  const ownImage = findOwnImage(compose, roles, beside);

  const translateService = (name: string, service: Service): readonly NamedNode[] => {
    const role = roles.get(name)!;
    if (role !== "replica" && corrections[name]?.role === undefined) note(ROLE_NOTES[role], name);
    if (role === "none") return [[name, { role }]];

    const [refused] = service.refusedKeys;
    if (refused !== undefined) {
      throw new Error(
        `services.${name}: kvtest does not support ${refused} (expected a folder with a Dockerfile)`,
      );
    }

    // Compose builds an image once, and other services may use it by name.
    const build =
      service.build ??
      services.find(([, other]) => other.image === service.image && other.build)?.[1].build;
    if (build === undefined && service.image === undefined) {
      throw new Error(`services.${name}: expected build or image`);
    }
    const stage = build === undefined ? null : readDockerfile(build);
    const fallback = build === undefined && service.image === ownImage ? beside : undefined;
    for (const variable of Object.keys(stage?.env ?? {})) imageVariables.add(variable);

    const hostNames = [
      name,
      service.container_name,
      service.hostname,
      ...service.networks.aliases,
      ...service.linkNames,
    ].flatMap((hostName) => hostName ?? []);
    requireValidNames([...listInstances(name), ...hostNames]);

    const health = readHealthCheck(service, stage);
    const port =
      role === "task" ? undefined : (health?.port ?? guessPort(service, stage, hostNames, compose));
    if (health === null && corrections[name]?.ready === undefined) {
      note(
        "not honoured: a health check without a URL (a node is ready when its port is open)",
        name,
      );
    }
    for (const key of listIgnoredKeys(service, started)) note(`not honoured: ${key}`, name);
    const volumes = translateVolumes(service, { stage, started, note: (text) => note(text, name) });

    // A strict dependency waits for more than the start of the other service.
    const listDependencies = (isStrict: boolean): readonly string[] =>
      Object.entries(service.depends_on)
        .filter(([other, condition]) => {
          if (!roles.has(other)) {
            throw new Error(`services.${name}.depends_on: there is no service ${other}`);
          }
          return roles.get(other) !== "none" && isStrict === (condition !== "service_started");
        })
        .flatMap(([other]) => listInstances(other));

    // The schema of definitions refuses undefined fields, so they are left out.
    const node: NodeDefinition = {
      role,
      start: translateStart(service, toTemplate),
      ...(port !== undefined && { port }),
      ...(health && { ready: { http: health.path } }),
      ...(isRestarted(service) && role !== "task" && { restart: true }),
      after: listDependencies(true),
      soonAfter: listDependencies(false),
      hostNames: [...new Set(hostNames)],
      published: service.ports.flatMap(({ published }) => published || []),
      container: {
        ...(build === undefined ? { image: service.image! } : { build }),
        ...(fallback && { fallback }),
        volumes,
        ...(programs && { programs }),
      },
    };
    return listInstances(name).map((instance) => [instance, node]);
  };

  const nodes = services.flatMap(([name, service]) => translateService(name, service));
  const shown = relative(".", file);
  return {
    nodes: Object.fromEntries(inheritPorts(nodes)),
    variables: compose.variables,
    imageVariables: [...imageVariables],
    sharesLoopback: started.every(([, { network_mode }]) => network_mode === "host"),
    notes: [
      ...compose.notes.map((text) => `${shown}: ${text}`),
      ...[...notes].map(([text, names]) => `${names.join(", ")}: ${text}`),
    ],
  };
}

type NamedNode = readonly [string, NodeDefinition];
type NamedService = readonly [string, Service];

/** Throws for an unsafe name. The names become paths in the run directory and /etc/hosts lines. */
function requireValidNames(names: readonly string[]): void {
  const invalid = names.find((name) => !NODE_NAME.test(name) || name === CLIENTS);
  if (invalid === undefined) return;
  throw new Error(
    `invalid name of a service or host: ${JSON.stringify(invalid)} (expected up to 63 letters, digits and . - _ that begin with a letter or digit, and not "${CLIENTS}")`,
  );
}

function translateStart(service: Service, toTemplate: (text: string) => string): LaunchTemplate {
  const { entrypoint, command: words } = service;
  const environment = {
    ...(service.hostname && { HOSTNAME: service.hostname }),
    ...service.environment,
  };

  // With an empty entrypoint, the first word of the command is the program.
  const commandLine = [...(entrypoint ?? []), ...(words ?? [])];
  const program = entrypoint === undefined ? undefined : commandLine[0];
  const args = entrypoint === undefined ? commandLine : commandLine.slice(1);
  return {
    ...(program && { command: toTemplate(program) }),
    ...((program ?? words) !== undefined && { args: args.map(toTemplate) }),
    env: Object.fromEntries(
      Object.entries(environment).map(([key, value]) => [key, toTemplate(value)]),
    ),
    ...(service.working_dir !== undefined && { cwd: service.working_dir }),
  };
}

interface VolumeContext {
  readonly stage: Stage | null;
  readonly started: readonly NamedService[];
  /** Adds a note about the service for the user. */
  readonly note: (text: string) => void;
}

/** Maps each path in the container to its source on this machine, or to null if it starts empty. */
function translateVolumes(
  service: Service,
  { stage, started, note }: VolumeContext,
): Container["volumes"] {
  const others = started.flatMap(([, other]) => (other === service ? [] : other.volumes));
  const volumes = service.volumes.flatMap((volume) => {
    const { source, target, identity, isReadOnly } = volume;
    if (/\/(?:node_modules|\.?venv|docker\.sock)$/.test(target)) return [];
    if (!startsEmpty(volume, service, stage)) return [[target, source] as const];

    const isShared = identity !== null && others.some((other) => other.identity === identity);
    if (isShared && !isReadOnly) note(`not honoured: sharing ${target} (each node has its own)`);
    if (source !== null && existsSync(source)) {
      note(
        `${target} starts empty, without the files of this machine (with :ro, the node gets a copy)`,
      );
    }
    return [[target, null] as const];
  });
  return Object.fromEntries(volumes);
}

/**
 * Finds the image that the Dockerfile beside the Compose file stands for. Returns null unless
 * exactly one image of the replicas can be meant.
 */
function findOwnImage(
  { services }: ComposeFile,
  roles: ReadonlyMap<string, NodeRole>,
  beside: Build,
): string | null {
  const file = locateDockerfile(beside);
  const entries = Object.entries(services);
  if (
    !existsSync(file) ||
    entries.some(([, { build }]) => build && locateDockerfile(build) === file)
  ) {
    return null;
  }
  const images = entries.flatMap(([name, { image, build }]) =>
    roles.get(name) === "replica" && !build ? (image ?? []) : [],
  );

  // An image that the Dockerfile builds on is not the one that it makes.
  const bases = listBaseImages(beside);
  const [only = null, ...more] = new Set(
    images.filter((image) => !bases.includes(image) && !isImageOfProgram(image)),
  );
  return more.length === 0 ? only : null;
}

const ROLE_NOTES = {
  router:
    'taken for a router, so clients connect only there (otherwise write "role: replica" or "none" in nodes)',
  helper:
    'taken for a helper, without clients and faults (otherwise write "role: replica" in nodes)',
  task: 'taken for a task that runs once before the test (otherwise write "role: helper" or "none" in nodes)',
  none: 'left out (to start it, write "role: replica" or "helper" in nodes)',
} as const;

/** A pattern that finds any of these alternatives as a whole word in the name of a service. */
const wordIn = (words: string): RegExp => new RegExp(`(?:^|[^a-z])(?:${words})(?:[^a-z]|$)`, "i");
/** Services that test or watch the store, and are not part of it. */
const OBSERVER = wordIn(
  "test(?:s|er|ing)?|bench(?:mark)?|(?:load|perf)(?:test|gen)\\w*|perf(?:ormance)?|analy\\w+|client|cli|locust|k6|" +
    "prometheus|grafana|jaeger|zipkin|loki|cadvisor|exporter|dashboard|frontend|ui",
);
const ROUTER = wordIn(
  "router|gateway|proxy|haproxy|nginx|traefik|envoy|lb|(?:load)?balancer|coordinator",
);
const TASK = wordIn("init|setup|bootstrap|migrat\\w+|seeder");

/**
 * Guesses roles from the names of services, because Compose has none. Notes say what was guessed.
 */
function guessRoles(
  { services }: ComposeFile,
  corrections: ComposeOptions["corrections"],
): Map<string, NodeRole> {
  const entries = Object.entries(services);
  const findConditions = (name: string): readonly string[] =>
    entries.flatMap(([other, { depends_on }]) =>
      OBSERVER.test(other) ? [] : (depends_on[name] ?? []),
    );
  // Numbered services are alike, whatever they are called.
  const stem = (name: string): string => name.replace(/(?<!\d)\d+$/, "");
  const isAlone = (name: string): boolean => entries.some(([other]) => stem(other) !== stem(name));

  const guess = (name: string, { isActive, ports }: Service): NodeRole => {
    const conditions = findConditions(name);
    if (!isActive) return "none";
    if (conditions.includes("service_completed_successfully")) return "task";
    if (!isAlone(name)) return "replica";
    if (OBSERVER.test(name)) return conditions.length === 0 ? "none" : "helper";
    if (TASK.test(name) && ports.length === 0 && conditions.length === 0) return "task";
    return ROUTER.test(name) ? "router" : "replica";
  };
  const roles = new Map(
    entries.map(([name, service]) => [name, corrections?.[name]?.role ?? guess(name, service)]),
  );

  // Next to replicas that are built from source, a service with another image is a helper.
  const built = entries.filter(
    ([name, { build }]) => roles.get(name) === "replica" && build !== undefined,
  );
  for (const [name, { build, image }] of entries) {
    const isForeign =
      build === undefined && built.length > 0 && !built.some(([, other]) => other.image === image);
    if (isForeign && roles.get(name) === "replica" && corrections?.[name]?.role === undefined) {
      roles.set(name, "helper");
    }
  }
  return roles;
}

const isRestarted = ({ restart = "no", deploy }: Service): boolean =>
  !["no", "false"].includes(restart) ||
  (deploy?.restart_policy !== undefined && deploy.restart_policy.condition !== "none");

const URL_WITH_SCHEME = /https?:\/\/[\w.-]+(?::(\d+))?(\/.*)?$/s;
const ADDRESS = /(?:https?:\/\/[\w.-]+|localhost|127\.0\.0\.1)(?::(\d+))?(\/.*)?$/s;

/**
 * The port and path that a health check requests. Returns null if the check has no URL, and
 * undefined if there is no check.
 */
function readHealthCheck({ healthcheck, environment }: Service, stage: Stage | null) {
  const text = [healthcheck?.test ?? stage?.healthCheck ?? ""].flat().join(" ");
  if (text === "" || text === "NONE" || healthcheck?.disable === true) return undefined;
  // The shell of the check replaces its variables. Other forms stay, and then make no URL.
  const expanded = text.replaceAll(
    /\$(?:(\w+)|\{(\w+)(?::?-([^${}]*))?\})/g,
    (_, plain?: string, braced: string = plain!, otherwise = "") =>
      (environment[braced] ?? stage?.env[braced]) || otherwise,
  );
  // Without a scheme, only a program that speaks HTTP shows that an address is a URL.
  const address = /(?:curl|wget) /.test(expanded) ? ADDRESS : URL_WITH_SCHEME;
  const [url = null] = expanded.split(/[\s'"\\)]/).flatMap((word) => {
    const found = address.exec(word);
    return found === null ? [] : [found];
  });
  const usualPort = expanded.includes("https://") ? 443 : 80;
  return url && { port: Number(url[1] ?? usualPort), path: url[2] ?? "/" };
}

/** The entrypoint and the command of a service, or else those of its Dockerfile. */
const listCommandWords = (service: Service, stage: Stage | null): readonly string[] =>
  [service.entrypoint ?? stage?.entrypoint ?? [], service.command ?? stage?.cmd ?? []].flat();

/** Guesses the port for clients from the most specific of the places where a service names one. */
function guessPort(
  service: Service,
  stage: Stage | null,
  hostNames: readonly string[],
  { services }: ComposeFile,
) {
  const env = Object.entries({ ...stage?.env, ...service.environment });
  const command = listCommandWords(service, stage).join(" ");
  const find = (pattern: RegExp, text: string): readonly number[] =>
    [...text.matchAll(pattern)].map(([, port]) => Number(port));
  const findNamed = (name: string): readonly number[] => [
    ...find(new RegExp(String.raw`(?:^|\s)--?(?:${name})[= ](?:\S*:)?(\d{2,5})\b`, "gi"), command),
    ...env.flatMap(([key, value]) =>
      new RegExp(`^(?:${name})$`, "i").test(key) ? find(/^(?:[^,]*:)?(\d{2,5})$/g, value) : [],
    ),
  ];

  const forClients = findNamed(
    String.raw`[\w-]*(?:http|api|client|rest)(?:[-_]?(?:port|addr|address|urls))?`,
  );
  const general = findNamed(
    String.raw`(?:(?:app|node|server|service|flask_run)[-_])?port|listen(?:[-_]addr)?|addr(?:ess)?|bind|b`,
  );

  const texts = Object.values(services).flatMap((other) =>
    [Object.values(other.environment), other.command ?? []].flat(),
  );
  const hosts = [...hostNames, ...service.networks.addresses]
    .map((name) => name.replaceAll(".", "\\."))
    .join("|");
  const mentioned = find(
    new RegExp(String.raw`(?<![\w.-])(?:${hosts}):(\d{2,5})\b`, "g"),
    texts.join(" "),
  );

  const published = service.ports.map(({ target }) => target);
  const hints = [...forClients, ...general];
  if (published.length > 0) return hints.find((port) => published.includes(port)) ?? published[0];
  return [...hints, ...readTcpPorts(service.expose), ...mentioned, ...(stage?.exposed ?? [])][0];
}

/** Gives a replica without a known port the port of another node with the same image or build. */
function inheritPorts(nodes: readonly NamedNode[]): readonly NamedNode[] {
  const identify = ({ container }: NodeDefinition): string =>
    JSON.stringify(container?.build ?? container?.image);
  return nodes.map(([name, node]) => {
    const port = nodes.find(
      ([, other]) => other.port !== undefined && identify(other) === identify(node),
    )?.[1].port;
    return [name, node.role === "replica" && port !== undefined ? { port, ...node } : node];
  });
}

const PROGRAM_FILE =
  /\.(?:py|[cm]?[jt]s|go|rs|rb|java|jar|sh|conf|cfg|ini|toml|ya?ml|sql|pem|crt)$|^(?:Dockerfile|config\.)/;

/**
 * Whether a volume starts empty. A folder that the service may write to starts empty, whatever it
 * is called, unless it holds the program or its configuration.
 */
function startsEmpty(
  { source, target, isReadOnly }: Service["volumes"][number],
  service: Service,
  stage: Stage | null,
) {
  if (source === null || !existsSync(source)) return true;
  if (isReadOnly || !statSync(source).isDirectory()) return false;

  const named = listCommandWords(service, stage)
    .flatMap((word) => word.split(/[\s=]/))
    .map((word) =>
      relative(target, resolve("/", service.working_dir ?? stage?.workdir ?? "/", word)),
    );
  const isFile = (path: string): boolean => existsSync(path) && statSync(path).isFile();
  return (
    !named.some((path) => !path.startsWith("..") && isFile(join(source, path))) &&
    !readdirSync(source).some((name) => PROGRAM_FILE.test(name))
  );
}

/** Keys that change nothing that a test can see. */
const IRRELEVANT =
  /^(?:(?:build\.)?(?:x-.*|labels)|logging|tty|stdin_open|init|pull_policy|stop_\w+|develop|build\.(?:cache_\w+|no_cache|pull|tags))$/;

/** Lists what a service asks for that kvtest does not honour. */
function listIgnoredKeys(service: Service, started: readonly NamedService[]): readonly string[] {
  const others = started.map(([, other]) => other).filter((other) => other !== service);
  const { network_mode: mode, networks, deploy = {} } = service;
  const isHostMode = mode === "host" && others.every((other) => other.network_mode === mode);
  const sharesNetworks = others.every(
    (other) => other.networks.names.join() === networks.names.join(),
  );

  const ignored = service.otherKeys.filter((key) => !IRRELEVANT.test(key));
  for (const key of Object.keys(deploy)) {
    if (key !== "replicas" && key !== "restart_policy") ignored.push(`deploy.${key}`);
  }
  if (mode !== undefined && mode !== "bridge" && !isHostMode) ignored.push("network_mode");
  if (!sharesNetworks) ignored.push("separate networks");
  return ignored;
}
