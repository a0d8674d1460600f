/**
 * Prepares nodes that have a file system of their own, as the services of a Compose file do. No
 * container engine runs them: they are processes in the sandboxes of kvtest, so faults, networks
 * and logs are the same as for other nodes.
 */

import { existsSync, realpathSync, statSync } from "node:fs";
import { basename, join, relative, resolve } from "node:path";
import { execa } from "execa";
import { errorMessage } from "../../../checker/base/text.js";
import { createFolder } from "../../../nemesis/host/file-boundary.js";
import { PLAIN_LOCALE, replaceMissingLocales } from "../../../nemesis/host/locale.js";
import { USER_ID } from "../../../nemesis/host/privileges.js";
import { findExecutable } from "../../../nemesis/host/run-program.js";
import { chooseImageUser, ProgramError } from "../installed-program.js";
import type {
  ClusterDefinition,
  Container,
  LaunchCommand,
  NodeDefinition,
  NodeSpec,
} from "../launch.js";
import { fillLaunchTemplate, listNodes, resolveNode } from "../node-definition.js";
import { buildOnMachine, copyFiles, describeCopies, listCopies } from "./container-build.js";
import { buildImage, type ContainerImage, openImage } from "./container-image.js";
import * as root from "./container-root.js";
import { type ImageConfig, locateDockerfile, readDockerfile } from "./dockerfile.js";

export interface PreparedContainers<Definition> {
  /** The definition, with start commands that enter the file systems of the nodes. */
  readonly definition: Definition;
  /** For the user: where the programs come from, and what was left out. */
  readonly notes: readonly string[];
}

/** What nodes with the same image or Dockerfile share. */
interface Programs {
  readonly config: ImageConfig;
  /** Null if the programs are those of this machine. */
  readonly image: ContainerImage | null;
  readonly layers: readonly string[];
  readonly notes: readonly string[];
}

type Say = (text: string) => void;

/**
 * Builds the file system of each node that has a container. The paths in the definition must be
 * absolute. `say` is called before anything that can take long.
 * @throws ProgramError if the programs, the port or a volume of a node cannot be found
 */
export async function prepareContainers<Definition extends ClusterDefinition>(
  definition: Definition,
  say: Say,
): Promise<PreparedContainers<Definition>> {
  const nodes = { ...definition.nodes };
  const shared = new Map<string, Programs>();
  const namesByNote = new Map<string, readonly string[]>();
  for (const name of listNodes(definition, "replica", "router", "helper", "task")) {
    const node = resolveNode(definition, name);
    if (node.container === undefined) continue;

    const source: Container = {
      ...(definition.bin !== undefined && { programs: "machine" }),
      ...node.container,
    };
    const key = JSON.stringify([source.build ?? source.image, source.programs]);
    const programs = shared.get(key) ?? (await findPrograms(source, say));
    shared.set(key, programs);
    for (const note of programs.notes) {
      namesByNote.set(note, [...(namesByNote.get(note) ?? []), name]);
    }

    const [exposed] = programs.config.exposed;
    const port = node.port ?? (node.role === "task" ? undefined : exposed);
    if (port === undefined && node.role !== "helper" && node.role !== "task") {
      throw new ProgramError(
        `the port of ${name} is unknown (expected "port: 8000" in the definition, or "nodes: { ${name}: { role: none } }" to leave it out)`,
      );
    }
    nodes[name] = {
      ...node,
      port,
      start: await prepareStart({ definition, name, node, programs }),
    };
  }

  const notes = [...namesByNote].map(([note, names]) => `${names.join(", ")}: ${note}`);
  return { definition: { ...definition, nodes }, notes };
}

/** Prefers the image, then the fallback Dockerfile, then the programs of this machine. */
async function findPrograms(
  { image: name = "", build, fallback, programs }: Container,
  say: Say,
): Promise<Programs> {
  let why = "";
  if (programs !== "machine") {
    try {
      const image = await (build === undefined ? openImage(name, say) : buildImage(build, say));
      const config = { ...image, env: { ...image.env, PATH: image.path.join(":") } };
      return { config, image, layers: [image.root], notes: [] };
    } catch (error) {
      const hasNoAlternative = programs === "image" && fallback === undefined;
      if (hasNoAlternative || !(error instanceof ProgramError)) throw error;
      why = ` (${error.message})`;
    }
  }

  if (build === undefined && fallback !== undefined) {
    const dockerfile = relative(".", locateDockerfile(fallback));
    const context = relative(".", fallback.context) || "this folder";
    const note = `${name} was not pulled${why}, so ${dockerfile} is built instead, from the files of ${context}`;
    const built = await findPrograms({ build: fallback, programs }, say).catch((error: unknown) => {
      throw error instanceof ProgramError ? new ProgramError(`${note}: ${error.message}`) : error;
    });
    return { ...built, notes: [note, ...built.notes] };
  }

  const note = (base: string): string =>
    `kvtest runs the programs that are installed on this machine instead of the image ${base}${why}`;
  if (build === undefined) {
    return { config: guessConfig(name), image: null, layers: [], notes: [note(name)] };
  }

  let stage;
  try {
    stage = readDockerfile(build);
  } catch (error) {
    throw new ProgramError(errorMessage(error));
  }
  const { layer, notes } = await buildOnMachine(build, stage, say);
  return { config: stage, image: null, layers: [layer], notes: [note(stage.base), ...notes] };
}

/**
 * The program and the port of some common images, by name. The program takes the options that a
 * command gives.
 */
const KNOWN_IMAGES: { readonly [name: string]: readonly [string, number] } = {
  redis: ["redis-server", 6379],
  valkey: ["valkey-server", 6379],
  etcd: ["etcd", 2379],
  nats: ["nats-server", 4222],
};

/** Whether the image is named after a common program, or after a program of this machine. */
export function isImageOfProgram(image: string): boolean {
  const { cmd, exposed } = guessConfig(image);
  return exposed.length > 0 || findExecutable(cmd[0]!) !== null;
}

/**
 * Guesses how an image starts from its name. An image usually runs the program that it is named
 * after.
 */
function guessConfig(image: string): ImageConfig {
  const name = basename(image).replace(/[:@].*/, "");
  const known = Object.hasOwn(KNOWN_IMAGES, name) ? KNOWN_IMAGES[name] : undefined;
  const [program = name, port] = known ?? [];
  return {
    env: {},
    workdir: "/",
    entrypoint: [],
    cmd: [program],
    exposed: port === undefined ? [] : [port],
  };
}

interface ContainerNode {
  readonly definition: ClusterDefinition;
  readonly name: string;
  readonly node: NodeDefinition;
  readonly programs: Programs;
}

/** Creates the layers of a node's file system, and returns the function that gives its command. */
async function prepareStart(container: ContainerNode): Promise<(spec: NodeSpec) => LaunchCommand> {
  const { definition, name, node, programs } = container;
  const volumes = Object.entries(node.container?.volumes ?? {});
  const { config, image } = programs;
  const { start: template = {} } = node;
  if (typeof template === "function") {
    throw new ProgramError(`${name} has a container, so its start must be a template`);
  }
  const workdir = resolve("/", config.workdir, template.cwd ?? ".");

  const missing = volumes.find(([, from]) => from !== null && !existsSync(from));
  if (missing !== undefined) {
    throw new ProgramError(`the volume ${missing[0]} of ${name}: ${missing[1]} does not exist`);
  }
  const copies = volumes.flatMap(([path, from]) =>
    from === null ? [] : listCopies(realpathSync(from), path),
  );
  const empty = volumes.flatMap(([path, from]) => (from === null ? [path] : [])).toSorted();

  const context = (node.container?.build ?? node.container?.fallback)?.context;
  const trees =
    image === null
      ? root.listProgramTrees(context === undefined ? [] : [join(context, "node_modules")])
      : [];
  const own = await root.findCached(
    [describeCopies(copies), empty, workdir, programs.layers, trees],
    (folder) => {
      for (const path of [...empty, workdir]) createFolder(folder, resolve(`/top${path}`));
      copyFiles(copies, join(folder, "top"));
      if (image === null) {
        root.linkMachine(join(folder, "machine"), trees, [join(folder, "top"), ...programs.layers]);
      }
    },
  );

  const layers = [
    join(own, "top"),
    ...programs.layers,
    ...(image === null ? [join(own, "machine")] : []),
  ];
  const user = image === null ? "mapped" : chooseImageUser();
  for (const layer of user === "changed" ? layers : []) {
    if (statSync(layer).uid !== USER_ID) {
      await execa("chown", ["-R", "-h", `${USER_ID}:${USER_ID}`, layer]);
    }
  }

  return (spec) => {
    const { command, args = [], env } = fillLaunchTemplate(definition, template, spec);
    const given = command === "" ? args : [command, ...args];
    const keepsCmd =
      command === "" &&
      (template.args === undefined || (image === null && isOptionsOnly(config, args)));
    const words =
      command === "" ? [...config.entrypoint, ...(keepsCmd ? config.cmd : []), ...given] : given;

    // Output that waits in a buffer is lost at a kill, and has the wrong time in the report.
    const defaults = { HOSTNAME: name, PYTHONUNBUFFERED: "1", PYTHONDONTWRITEBYTECODE: "1" };
    const merged: Variables = {
      ...defaults,
      ...(image === null && { LANG: PLAIN_LOCALE, ...root.listLocations() }),
      ...config.env,
      ...env,
    };

    const [program = "", ...rest] = image === null ? adaptToMachine(words, layers) : words;
    const mounts = [
      ...root.mountTrees(trees),
      ...empty.map((path) => ({ kind: "empty", path }) as const),
    ];
    const variables = { HOME: "/root", ...merged, PATH: `${merged["PATH"]}:${root.STAND_INS}` };
    return {
      command: program,
      args: rest,
      env: image === null ? replaceMissingLocales(variables) : variables,
      root: { layers, mounts, user, cwd: workdir },
    };
  };
}

type Variables = { readonly [name: string]: string };

/**
 * Whether a command consists only of options. The entrypoints of common images then put their
 * program in front.
 */
const isOptionsOnly = ({ entrypoint }: ImageConfig, args: readonly string[]): boolean =>
  entrypoint.length === 0 && args[0]?.startsWith("-") === true;

/**
 * Matches launchers such as `uv run` and tini. They only start the next program, in an environment
 * that was not installed.
 */
const LAUNCHER =
  /^(?:(?:uv|poetry|pipenv) run(?: --[\w-]+)*|(?:\S*\/)?(?:tini|dumb-init)(?: --)?) /;

/**
 * Removes a launcher from the front of a command, and finds a program that the image has in another
 * folder than this machine.
 */
function adaptToMachine(words: readonly string[], layers: readonly string[]): readonly string[] {
  const skipped = LAUNCHER.exec(words.join(" "))?.[0].trim().split(" ").length ?? 0;
  const [program = "", ...args] = words.slice(skipped);
  const isElsewhere =
    program.startsWith("/") &&
    !["", ...layers].some((layer) => existsSync(join(layer, program))) &&
    findExecutable(basename(program).replace(/^python$/, "python3")) !== null;
  return [isElsewhere ? basename(program) : program, ...args];
}

/** How programs report something that is not installed, and how to describe that to the user. */
const MISSING: readonly (readonly [RegExp, (name: string) => string])[] = [
  [
    /No module named '?([\w-]+)/,
    (name) =>
      `the Python module ${name} (install the store's requirements, or activate its environment)`,
  ],
  [
    /Cannot find (?:module|package) '([^'./][^']*)'/,
    (name) => `the npm package ${name} (run npm install in the store's folder)`,
  ],
  [
    /env: '([^']+)': No such file|sh: (?:\d+: )?(?:exec: )?(\S+): (?:command )?not found/,
    (name) => `the program ${name}`,
  ],
  [/loading shared libraries: ([^:]+)/, (name) => `the library ${name}`],
];

/** Names what is not installed, according to the output of a node that did not start, or null. */
export function findMissingDependency(log: readonly string[]): string | null {
  for (const [pattern, describe] of MISSING) {
    const groups = pattern.exec(log.join("\n"));
    const name = groups?.[1] ?? groups?.[2];
    if (name !== undefined) return describe(name);
  }
  return null;
}
