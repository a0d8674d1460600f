/**
 * Takes programs from a container image, for databases that are not installed.
 *
 * Nodes do not run in containers. The file system of the image is copied to a cache, and every node
 * is an ordinary process that has this copy as its root directory. So faults, networks and logs are
 * the same as for installed programs, and all mounts end with the process.
 *
 * An image is untrusted: its links, permissions and environment must not affect anything outside of
 * it.
 */

import { createHash, randomUUID } from "node:crypto";
import { chmodSync, existsSync, lstatSync, mkdirSync, readlinkSync, renameSync } from "node:fs";
import { homedir } from "node:os";
import { dirname, join, relative } from "node:path";
import { attempt } from "es-toolkit";
import { execa, execaSync } from "execa";
import { errorMessage } from "../../../checker/base/text.js";
import { runAtEnd } from "../../../nemesis/host/run-at-end.js";
import { findExecutable } from "../../../nemesis/host/run-program.js";
import { explainNoSandbox } from "../../../nemesis/host/sandbox.js";
import { hideSecrets } from "../../core/secrets.js";
import { listProgramFolders, ProgramError } from "../installed-program.js";
import type { Build } from "../launch.js";
import { ARCHITECTURE, type ImageConfig, locateDockerfile, readTcpPorts } from "./dockerfile.js";

export interface ContainerImage extends ImageConfig {
  /** The name that the user gave. */
  readonly name: string;
  /** Identifies the content of the image, in 64 hexadecimal digits. */
  readonly id: string;
  /** The digest under which a registry has it. An image that was built here has none. */
  readonly digest?: string;
  /** The environment that the image sets for its programs, without PATH. */
  readonly env: { readonly [name: string]: string };
  /** The directories of its PATH. */
  readonly path: readonly string[];
  /** The copy of its file system. */
  readonly root: string;
}

export const locateCache = (): string =>
  join(process.env["XDG_CACHE_HOME"] || join(homedir(), ".cache"), "kvtest");

/** The supported engines, in the order of preference. */
export const CONTAINER_ENGINES = ["docker", "podman"];

/** The PATH of an image that sets none. */
const DEFAULT_PATH = "/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin";

/** Where kvtest's own container has a file of this machine. On Windows, C:\a becomes /c/a. */
export const toContainerPath = (path: string): string =>
  process.platform === "win32"
    ? path.replace(/^(\w):/, (_, drive: string) => `/${drive.toLowerCase()}`).replaceAll("\\", "/")
    : path;

const IMAGES_VARIABLE = "KVTEST_IMAGES";
/**
 * For each image that was asked for, the image or the reason why there is none. A parent process
 * passes its entries on with `exportImages`.
 */
const opened = new Map(
  JSON.parse(process.env[IMAGES_VARIABLE] ?? "[]") as readonly [string, ContainerImage | string][],
);

/**
 * The environment with which another process of kvtest needs no container engine for the images
 * that were asked for.
 */
export const exportImages = (): { readonly [name: string]: string } => ({
  [IMAGES_VARIABLE]: JSON.stringify([...opened]),
});

/** The images that were asked for and could be opened. */
export const listImages = (): readonly ContainerImage[] =>
  [...opened.values()].filter((image) => typeof image !== "string");

let chosenEngine: string | null = null;

/**
 * Finds the first engine that answers, and takes all later images from it. `isRootless` says that
 * root in its containers is an ordinary user outside.
 * @throws ProgramError with what to install or to start
 */
export async function chooseEngine(): Promise<{ name: string; isRootless: boolean }> {
  const problems: string[] = [];
  for (const name of CONTAINER_ENGINES) {
    const info = await withEngine(() => execa(name, ["info"], { reject: false }));
    // podman may also be installed under the name docker, but needs other options.
    if (name === "docker" && info.stdout?.includes("buildahVersion")) continue;
    if (!info.failed) {
      chosenEngine = name;
      return { name, isRootless: /^ *rootless(?:: true)?$/m.test(info.stdout) };
    }
    if (info.code !== "ENOENT") problems.push(` (${name}: ${quoteError(info)})`);
  }
  throw new ProgramError(
    `install and start Docker Desktop or podman, and kvtest can run in a container${problems.join("")}`,
  );
}

/** Opens an image, unless it was asked for before. A failure is remembered too. */
async function openOnce(key: string, open: () => Promise<ContainerImage>): Promise<ContainerImage> {
  const image =
    opened.get(key) ??
    (await withEngine(open).catch((error: unknown) => {
      if (error instanceof ProgramError) return error.message;
      throw error;
    }));
  opened.set(key, image);
  if (typeof image === "string") throw new ProgramError(image);
  return image;
}

/** This variable marks the environment of the engines that this process runs. */
const ENGINE_MARKER = "KVTEST_ENGINE";

/**
 * Without root, podman starts a process that holds its namespaces for ever. This script ends the
 * holder that has our marker.
 */
const END_PAUSE = `for file in $(grep -lzx "${ENGINE_MARKER}=$${ENGINE_MARKER}" /proc/[0-9]*/environ); do
  if grep -qzx _PODMAN_PAUSE=1 "$file"; then kill "$(basename "$(dirname "$file")")"; fi
done`;

/** Runs `work`, and arranges that no process of the engine is left when kvtest has ended. */
function withEngine<T>(work: () => T): T {
  if (process.env[ENGINE_MARKER] === undefined && process.platform !== "win32") {
    process.env[ENGINE_MARKER] = randomUUID();
    runAtEnd(END_PAUSE);
  }
  return work();
}

/**
 * Copies an image to the cache, and pulls it first if necessary. `say` is called before anything
 * that can take long.
 * @throws ProgramError if the image cannot be pulled, copied or run on this machine
 */
export const openImage = (name: string, say: (text: string) => void): Promise<ContainerImage> =>
  openOnce(name, () => copyImage(name, say));

/**
 * Builds the image of a Dockerfile and opens it. The engine keeps the latest as kvtest-build:ID.
 */
export const buildImage = (build: Build, say: (text: string) => void): Promise<ContainerImage> => {
  const portable = { ...build, context: toContainerPath(build.context) };
  const id = createHash("sha256").update(JSON.stringify(portable)).digest("hex").slice(0, 16);
  return openOnce(id, async () => {
    const file = relative(".", locateDockerfile(build));
    const tag = `localhost/kvtest-build:${id}`;
    const target = build.target === undefined ? [] : ["--target", build.target];
    const args = Object.entries(build.args ?? {}).flatMap((pair) => [
      "--build-arg",
      pair.join("="),
    ]);

    const problems: string[] = [];
    const engines = requireEngines(file);
    say(`trying to build ${file} with ${engines.join(" or ")}`);
    for (const engine of engines) {
      const words = [
        "build",
        "--force-rm",
        "--tag",
        tag,
        "--file",
        locateDockerfile(build),
        ...target,
        ...args,
        build.context,
      ];
      const problem = await execa(engine, words).then(() => null, quoteError);
      if (problem === null) return copyImage(tag, say, [engine]);
      problems.push(`${engine}: ${problem}`);
    }
    throw new ProgramError(problems.join("; "));
  });
};

async function copyImage(
  name: string,
  say: (text: string) => void,
  engines?: readonly string[],
): Promise<ContainerImage> {
  const { engine, Id, RepoDigests, Architecture, Config } = await findImage(
    name,
    say,
    engines ?? requireEngines(name),
  );

  // Elsewhere than on Linux, the programs run in the engine's machine. Node.js may be emulated, as
  // one for x64 is on Apple silicon, so only the engine knows the architecture.
  const architecture = process.platform === "linux" ? ARCHITECTURE : await askArchitecture(engine);
  if (Architecture !== architecture) {
    throw new ProgramError(
      `${name} is an image for ${Architecture}, but this machine is ${architecture}`,
    );
  }

  // On other systems than Linux, the engine later copies the files into kvtest's own container.
  const id = Id.replace(/^sha256:/, "");
  const root =
    process.platform === "linux" ? await cacheFiles({ engine, id, name }, say) : `/images/${id}`;

  const variables = (Config.Env ?? []).map((text) => {
    const at = text.indexOf("=");
    return [text.slice(0, at), text.slice(at + 1)] as const;
  });
  const { PATH: path = DEFAULT_PATH, ...env } = Object.fromEntries(variables);
  return {
    name,
    id,
    // podman also gives a digest to what it has built, and puts that under the name localhost.
    digest: RepoDigests?.find((one) => !one.startsWith("localhost/"))?.replace(/^.*@/, ""),
    env,
    path: path.split(":"),
    root,
    workdir: Config.WorkingDir || "/",
    entrypoint: Config.Entrypoint ?? [],
    cmd: Config.Cmd ?? [],
    exposed: readTcpPorts(Object.keys(Config.ExposedPorts ?? {})),
  };
}

async function askArchitecture(engine: string): Promise<string> {
  const args =
    engine === "docker"
      ? ["version", "--format", "{{.Server.Arch}}"]
      : ["info", "--format", "{{.Host.Arch}}"];
  const { stdout } = await execa(engine, args).catch((error: unknown) => {
    throw new ProgramError(`${engine} does not tell its architecture: ${quoteError(error)}`);
  });
  return stdout.trim();
}

/** Copies the files of an image to the cache, unless they are there, and returns their folder. */
async function cacheFiles(
  { engine, id, name }: { engine: string; id: string; name: string },
  say: (text: string) => void,
): Promise<string> {
  const obstacle = await explainNoSandbox();
  if (obstacle !== null) {
    throw new ProgramError(`programs of container images require user namespaces: ${obstacle}`);
  }

  const images = join(locateCache(), "images");
  mkdirSync(images, { recursive: true });
  // The files of an image are made readable for the user of its programs, but they may be
  // confidential.
  chmodSync(images, 0o700);
  const root = join(images, id, "files");
  if (!existsSync(root)) {
    say(`copying the programs of ${name} to ${dirname(root)}`);
    await exportImage(engine, id, root).catch((error: unknown) => {
      throw new ProgramError(`${name} cannot be copied: ${quoteError(error)}`);
    });
  }
  return root;
}

/** What `docker image inspect` and `podman image inspect` print. */
interface InspectedImage {
  readonly Id: string;
  readonly RepoDigests?: readonly string[] | null;
  readonly Architecture: string;
  readonly Config: {
    readonly Env?: readonly string[] | null;
    readonly WorkingDir?: string;
    readonly Entrypoint?: readonly string[] | null;
    readonly Cmd?: readonly string[] | null;
    readonly ExposedPorts?: object | null;
  };
}

/** Inspects the image with the first engine that has it. If none has, pulls it. */
async function findImage(
  name: string,
  say: (text: string) => void,
  engines: readonly string[],
): Promise<InspectedImage & { readonly engine: string }> {
  const inspect = async (engine: string) => {
    const { stdout } = await execa(engine, ["image", "inspect", name]);
    const [image] = JSON.parse(stdout) as readonly [InspectedImage];
    return { ...image, engine };
  };

  for (const engine of engines) {
    const image = await inspect(engine).catch(() => null);
    if (image !== null) return image;
  }

  const problems: string[] = [];
  for (const engine of engines) {
    try {
      say(`pulling ${name} with ${engine}`);
      await execa(engine, ["pull", name]);
      return await inspect(engine);
    } catch (error) {
      problems.push(`${engine}: ${quoteError(error)}`);
    }
  }
  throw new ProgramError(`${name} cannot be pulled: ${problems.join("; ")}`);
}

/** The ID of the image that has this name now, or null if no engine has one. It pulls nothing. */
export function findImageId(name: string): string | null {
  // The name may come from a file of results, and must not become an option.
  if (name.startsWith("-")) return null;

  for (const engine of CONTAINER_ENGINES) {
    const [, image] = attempt(() => {
      const { stdout } = withEngine(() => execaSync(engine, ["image", "inspect", name]));
      return (JSON.parse(stdout) as readonly InspectedImage[])[0];
    });
    if (image) return image.Id.replace(/^sha256:/, "");
  }
  return null;
}

function requireEngines(name: string): readonly string[] {
  if (chosenEngine !== null) return [chosenEngine];
  const engines = CONTAINER_ENGINES.filter((engine) => findExecutable(engine) !== null);
  if (engines.length === 0) {
    throw new ProgramError(`${name}: container images require docker or podman`);
  }
  return engines;
}

/** The line that says why a program failed. */
function quoteError(error: unknown): string {
  const printed = error instanceof Error && "stderr" in error ? String(error.stderr).trim() : "";
  const lines = hideSecrets(printed || errorMessage(error)).split("\n");
  return lines.find((line) => /^(?:Error|ERROR|tar:)/.test(line)) ?? lines.at(-1) ?? "";
}

/** Folders whose contents do not come from the image. */
const REPLACED_FOLDERS = ["dev", "proc", "sys", "tmp"];

/**
 * A script that creates a container and extracts its files. The container is never started, but it
 * is given a command, because some images have none. The script prints "exported" on success.
 *
 * Its arguments are the engine, the name of the container, the image and the target folder. That
 * word goes to descriptor 3, because the output of the export goes to tar. `cat` reads the padding
 * that tar leaves unread, so that the export does not fail on a closed pipe.
 */
const COPY = [
  'exec 3>&1; "$1" create --name "$2" "$3" - >/dev/null && { "$1" export "$2" && echo exported >&3; } |',
  '{ tar --extract --directory="$4" --no-same-owner --no-same-permissions --anchored',
  ...REPLACED_FOLDERS.map((folder) => `--exclude="${folder}/*"`),
  "&& cat >/dev/null; }",
].join(" ");
/**
 * A script that removes the container and the incomplete copy. It kills the copying first, because
 * podman does not end by itself when nobody reads its output.
 *
 * Its arguments are the process group of the copying, the engine, the container and the folder.
 */
const CLEAN_UP = 'kill -s KILL -- "-$1"; "$2" rm --volumes "$3"; rm -rf "$4"';

async function exportImage(engine: string, id: string, root: string): Promise<void> {
  const container = `kvtest-${randomUUID()}`;
  const incomplete = `${root}-${container}`;
  mkdirSync(incomplete, { recursive: true });
  const copying = execa("sh", ["-c", COPY, "sh", engine, container, id, incomplete], {
    detached: true,
  });
  const cleanUp = runAtEnd(CLEAN_UP, String(copying.pid), engine, container, incomplete);

  try {
    const { stdout, stderr } = await copying;
    if (stdout !== "exported") throw new Error(stderr.trim() || `${engine} export failed`);

    // The image is untrusted, so its files lose their setuid bits, and its devices are deleted. The
    // owner gets the right to write, which some distributions withhold. Neither chmod nor find
    // follows links.
    await execa("chmod", ["-R", "a-st,u+w,go-w,a+rX", incomplete]);
    const isSpecialFile = ["f", "d", "l"].flatMap((type) => ["!", "-type", type]);
    await execa("find", [incomplete, ...isSpecialFile, "-delete"]);
    renameIntoPlace(incomplete, root);
  } finally {
    cleanUp.runNow();
  }
}

/** Renames a folder, unless another process has put the same one in place in the meantime. */
function renameIntoPlace(from: string, to: string): void {
  try {
    renameSync(from, to);
  } catch (error) {
    if (!existsSync(to)) throw error;
  }
}

/** The folders of the image with programs, as PATH has them. */
export const listImageFolders = ({ root, path }: ContainerImage): readonly string[] => [
  ...listProgramFolders((folder) => locateInImage(root, folder)),
  ...path,
];

/** The path of a program inside of the image; null if the image does not contain it. */
export function findInImage(image: ContainerImage, program: string): string | null {
  const paths = program.startsWith("/")
    ? [program]
    : listImageFolders(image).map((folder) => join(folder, program));
  return paths.find((path) => locateInImage(image.root, path) !== null) ?? null;
}

/** Linux gives up on a path after this many symbolic links. */
const LINKS_MAX = 40;

/**
 * Where a path of the image is on this machine; null if it does not exist. Links are resolved
 * inside of the image.
 */
function locateInImage(root: string, path: string): string | null {
  const remaining = path.split("/");
  let reached = "/";
  let links = 0;
  while (remaining.length > 0) {
    const next = join(reached, remaining.shift()!);
    const status = lstatSync(join(root, next), { throwIfNoEntry: false });
    if (status === undefined || links > LINKS_MAX || (status.isFile() && remaining.length > 0)) {
      return null;
    }

    if (!status.isSymbolicLink()) {
      reached = next;
      continue;
    }

    links += 1;
    const target = readlinkSync(join(root, next));
    if (target.startsWith("/")) reached = "/";
    remaining.unshift(...target.split("/"));
  }
  return join(root, reached);
}
