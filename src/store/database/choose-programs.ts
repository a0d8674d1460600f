/**
 * Chooses which programs of a database a test uses: those on PATH, in another directory
 * (`--db-bin`), or of a container image (`--db-image`).
 */

import { existsSync, mkdtempSync, readdirSync, rmSync, statSync } from "node:fs";
import { tmpdir } from "node:os";
import { delimiter, join, resolve } from "node:path";
import { mapValues } from "es-toolkit";
import { invalidValue } from "../../../checker/base/text.js";
import { findExecutable } from "../../../nemesis/host/run-program.js";
import { prepareContainers } from "../../cluster/container/container.js";
import {
  buildImage,
  type ContainerImage,
  exportImages,
  findInImage,
  listImageFolders,
  openImage,
} from "../../cluster/container/container-image.js";
import { locateDockerfile } from "../../cluster/container/dockerfile.js";
import {
  chooseImageUser,
  findProgram,
  findProgramsWith,
  ProgramError,
} from "../../cluster/installed-program.js";
import type { LaunchCommand, NodeSpec } from "../../cluster/launch.js";
import { hasContainers, resolveLaunchCommand } from "../../cluster/node-definition.js";
import { spell } from "../../core/option.js";
import type { DatabaseDefinition } from "./definition.js";
import { describePrevious } from "./node-definitions.js";

export interface ChosenPrograms {
  /** The definition, changed so that it starts the chosen programs. */
  readonly definition: DatabaseDefinition;
  readonly image: ContainerImage | null;
  /** For the user: where the programs of containers come from. */
  readonly notes?: readonly string[];
}

/** Distributions install some servers in sbin, which is often not on the PATH of a user. */
const PATH = [
  ...new Set([...(process.env["PATH"] ?? "").split(delimiter), "/usr/sbin", "/sbin"]),
].join(delimiter);

/**
 * Chooses the programs of a database. It changes PATH, which nodes and client programs inherit,
 * until the next call.
 *
 * @param say called before anything that can take long
 * @param context the folder whose Dockerfile is built if the image cannot be pulled
 * @throws ProgramError if the directory or the image does not provide the programs
 */
export async function choosePrograms(
  definition: DatabaseDefinition,
  say: (text: string) => void = () => undefined,
  context?: string,
): Promise<ChosenPrograms> {
  // The new version comes last, so that PATH is its own.
  const older = definition.attach === undefined ? describePrevious(definition) : null;
  const previous = older && (await chooseOneVersion(older, say));
  if (older !== null && previous?.definition === older) requireStartCommand(older, context);

  const chosen = await chooseOneVersion(definition, say, context);
  if (previous === null) return chosen;

  const start = (node: NodeSpec) => resolveLaunchCommand(previous.definition, node);
  return {
    ...chosen,
    definition: { ...chosen.definition, previous: { ...definition.previous, start } },
  };
}

/** Otherwise a mistake would show only when the gate comes to its test of upgrades. */
function requireStartCommand({ start }: DatabaseDefinition, folder = "."): void {
  const { command = "", cwd = "." } = typeof start === "object" ? start : {};
  if (command === "" || command.includes("{")) return;

  const isFound = command.includes("/")
    ? existsSync(resolve(folder, cwd, command))
    : findExecutable(command) !== null;
  if (!isFound) {
    throw new ProgramError(
      invalidValue("previous.start", command, "expected a program on PATH, or its path"),
    );
  }
}

async function chooseOneVersion(
  definition: DatabaseDefinition,
  say: (text: string) => void,
  context?: string,
): Promise<ChosenPrograms> {
  const { bin, image: name, attach } = definition;
  process.env["PATH"] = PATH;
  findProgramsWith(null);

  if (bin !== undefined) {
    if (statSync(bin, { throwIfNoEntry: false })?.isDirectory() !== true) {
      throw new ProgramError(`${bin} is not a directory with programs`);
    }
    process.env["PATH"] = `${resolve(bin)}${delimiter}${PATH}`;
    requireProgramsIn(bin, definition);
  }

  if (hasContainers(definition) && attach === undefined) {
    if (name !== undefined) {
      throw new ProgramError(`${name}: the containers of ${definition.name} have their own images`);
    }
    return { ...(await prepareContainers(definition, say)), image: null };
  }
  if (bin !== undefined || name === undefined || attach !== undefined) {
    return { definition, image: null };
  }

  const image = await openImage(name, say).catch((error: unknown) => {
    const canBuild =
      error instanceof ProgramError &&
      context !== undefined &&
      existsSync(locateDockerfile({ context }));
    if (!canBuild) throw error;
    say(
      `${name} was not pulled (${error.message}), so the Dockerfile beside the definition is built instead`,
    );
    return buildImage({ context }, say);
  });
  return { definition: startFromImage(definition, image), image };
}

/**
 * The environment in which another process of kvtest makes the same choices, without a container
 * engine.
 */
export const exportChoices = (): { readonly [name: string]: string } => ({
  PATH,
  ...exportImages(),
});

/**
 * Checks that the directory has the programs. Otherwise the version on PATH would be tested in
 * place of the one that the user means.
 */
function requireProgramsIn(dir: string, { name, programs = [] }: DatabaseDefinition): void {
  const commands = programs
    .map(({ command }) => command)
    .filter((command) => !command.includes("/"));
  const present = commands.filter((command) => existsSync(join(dir, command)));
  if (commands.length > 0 && present.length === 0) {
    throw new ProgramError(
      `${spell("dbBin")} ${dir}: expected a directory with ${commands.join(" or ")}`,
    );
  }

  const isProgram = (file: string): boolean => findExecutable(file) === resolve(dir, file);
  if (commands.length === 0 && !readdirSync(dir).some(isProgram)) {
    throw new ProgramError(
      `${spell("dbBin")} ${dir}: expected a directory with the programs of ${name}, but it has none`,
    );
  }

  const skipped = present.find((command) => !isProgram(command));
  if (skipped !== undefined) {
    throw new ProgramError(
      `${spell("dbBin")} ${dir}: ${skipped} is not executable (chmod +x ${join(dir, skipped)})`,
    );
  }
}

/** Changes a definition so that each node runs in the file system of the image. */
function startFromImage(definition: DatabaseDefinition, image: ContainerImage): DatabaseDefinition {
  const { name, start, programs } = definition;
  const commands =
    programs?.map(({ command }) => command) ??
    (typeof start === "object" ? [start.command ?? []].flat() : []);
  if (commands.length === 0) {
    throw new ProgramError(
      `${image.name}: the definition of ${name} does not list its programs (expected programs)`,
    );
  }

  const missing = commands.filter((command) => findInImage(image, command) === null);
  if (missing.length > 0) {
    throw new ProgramError(`${image.name} does not contain ${missing.join(", ")}`);
  }

  findProgramsWith((command) => findInImage(image, command));
  return {
    ...definition,
    // The nodes lose their own `start`, because the function below resolves their commands.
    nodes:
      definition.nodes && mapValues(definition.nodes, (node) => ({ ...node, start: undefined })),
    start: (node) => {
      const launch = resolveLaunchCommand(definition, node);
      const env = {
        LC_ALL: "C",
        ...image.env,
        PATH: listImageFolders(image).join(":"),
        ...launch.env,
      };
      return {
        ...launch,
        env,
        root: { layers: [image.root], mounts: [], user: chooseImageUser() },
      };
    },
  };
}

/** The files that the definition names: its programs, and arguments that may be files. */
export function listProgramFiles(
  { start, client, programs = [], files = [], bin }: DatabaseDefinition,
  cwd: string,
): readonly string[] {
  const launch = typeof start === "function" ? askForCommand(start) : start;
  const commands = [launch, typeof client === "object" ? client : null, ...programs].flatMap(
    (source) => source ?? [],
  );
  const from = resolve(cwd, launch?.cwd ?? ".");
  const named = commands.flatMap((source) => {
    const command = source.command ?? "";
    const args = ("args" in source && source.args) || [];
    const program = bin === undefined ? findProgram(command) : resolve(bin, command);
    return [...[command, ...args].map((word) => resolve(from, word)), program ?? ""];
  });
  return [...named, ...files.map((file) => resolve(from, file))];
}

/** Calls a `start` function with a temporary data directory, because it may write there. */
function askForCommand(start: (node: NodeSpec) => LaunchCommand): LaunchCommand | null {
  const dataDir = mkdtempSync(join(tmpdir(), "kvtest-"));
  try {
    return start({ name: "n1", index: 0, host: "127.0.0.1", port: 1, dataDir, peers: [] });
  } catch {
    return null;
  } finally {
    rmSync(dataDir, { recursive: true, force: true });
  }
}
